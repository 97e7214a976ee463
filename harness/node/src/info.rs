//! The description of a target: its name, requests, options and bugs.

use serde::de::DeserializeOwned;

use crate::{Body, Draw, ErrorCode, Refusal};

/// An option of a target on the command line, such as `--reads lease`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OptionInfo {
    /// The name, without dashes.
    pub name: &'static str,
    /// The possible values; empty if it takes any number or any text, as its default shows.
    pub values: &'static [&'static str],
    /// The value that the option has if it is not given, as on the command line.
    pub default: &'static str,
    /// The values from which the simulator draws. Without them it always uses the default.
    pub draw: Option<Draw>,
    /// Values that reach rare code, such as one entry in a message, but are too slow for a high load. The simulator draws them
    /// only for tests with few operations and fast links.
    pub extremes: &'static [&'static str],
    /// A description in one line.
    pub about: &'static str,
}

/// A bug that can be planted with `--bug`, to test that the checkers find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BugInfo {
    /// The name to pass to `--bug`.
    pub name: &'static str,
    /// What is wrong, in one line.
    pub about: &'static str,
    /// The options, by name and value, that are needed to find it. Empty if the defaults suffice.
    pub with: &'static [(&'static str, &'static str)],
}

/// The description of a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeInfo {
    /// The target's name on the command line.
    pub name: &'static str,
    /// A description in one line.
    pub about: &'static str,
    /// The types of request that the target supports, or [`ANY_REQUEST`](Self::ANY_REQUEST).
    pub supports: &'static [&'static str],
    /// The options that the target adds to the command line.
    pub options: &'static [OptionInfo],
    /// The bugs that can be planted in the target.
    pub bugs: &'static [BugInfo],
}

impl NodeInfo {
    /// The entry of [`supports`](Self::supports) that stands for all types. With it, no workload is refused before the
    /// test, and the node refuses the requests that it cannot parse.
    pub const ANY_REQUEST: &str = "*";

    /// The description of a node that declares nothing: it has no options and no bugs, and gets every request that it
    /// can parse.
    pub const UNDECLARED: Self = Self {
        name: "node",
        about: "a node without a description",
        supports: &[Self::ANY_REQUEST],
        options: &[],
        bugs: &[],
    };

    /// Whether a list such as [`supports`](Self::supports) includes a type of request.
    pub fn includes(supports: &[impl AsRef<str>], kind: &str) -> bool {
        supports.iter().any(|supported| [kind, Self::ANY_REQUEST].contains(&supported.as_ref()))
    }
    /// Parses the request of a client.
    ///
    /// # Errors
    /// Fails with the refusal for the client if the target does not support this type of request, or if it is malformed.
    pub fn read<R: DeserializeOwned>(&self, body: &Body) -> Result<R, Refusal> {
        self.read_with(body, Body::read)
    }

    /// Like [`Self::read`], with the given parser.
    pub(crate) fn read_with<R>(
        &self,
        body: &Body,
        parse: fn(&Body) -> Result<R, crate::BodyError>,
    ) -> Result<R, Refusal> {
        let kind = body.kind();
        if !Self::includes(self.supports, kind) {
            let text = format!("{} supports no requests of type {kind:?}", self.name);
            return Err(Refusal::new(ErrorCode::NotSupported, text));
        }
        parse(body).map_err(|error| Refusal::new(ErrorCode::MalformedRequest, format!("{kind}: {error}")))
    }
}

/// The description of a target with owned names. Unlike a [`NodeInfo`], it can be made at run time, such as from a file.
#[derive(Clone, Debug, Default)]
pub struct Declaration {
    /// The target's name on the command line.
    pub name: String,
    /// A description of the target in one line.
    pub about: String,
    /// The types of request that the target supports, or [`NodeInfo::ANY_REQUEST`].
    pub supports: Vec<String>,
    /// The target's own options.
    pub options: Vec<DeclaredOption>,
    /// The bugs that can be planted. Only a target that is compiled into the program has any.
    pub bugs: &'static [BugInfo],
}

/// An option of a [`Declaration`].
#[derive(Clone, Debug)]
pub struct DeclaredOption {
    /// The name of the option, without dashes.
    pub name: String,
    /// The possible values; empty if the option takes any number or any text, as its default shows.
    pub values: Vec<String>,
    /// The value that is used if none is given.
    pub default: String,
    /// A description of the option in one line.
    pub about: String,
}

impl DeclaredOption {
    /// Whether the option takes a number. Otherwise it takes one of its values, or a text that the target checks.
    pub fn takes_number(&self) -> bool {
        self.values.is_empty() && self.default.parse::<u64>().is_ok()
    }
}

impl From<OptionInfo> for DeclaredOption {
    fn from(OptionInfo { name, values, default, about, .. }: OptionInfo) -> Self {
        let values = values.iter().map(ToString::to_string).collect();
        Self { name: name.into(), values, default: default.into(), about: about.into() }
    }
}

impl From<NodeInfo> for Declaration {
    fn from(NodeInfo { name, about, supports, options, bugs }: NodeInfo) -> Self {
        let supports = supports.iter().map(ToString::to_string).collect();
        let options = options.iter().copied().map(DeclaredOption::from).collect();
        Self { name: name.into(), about: about.into(), supports, options, bugs }
    }
}
