//! The description of a target: its name, requests, options and bugs.

use serde::de::DeserializeOwned;

use crate::{Body, ErrorCode, ErrorReply, OptionDistribution};

/// A target's command-line option, such as `--reads lease`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OptionInfo {
    /// The name, without dashes.
    pub name: &'static str,
    /// The allowed values. If empty, the option accepts any number or any string, depending on its default.
    pub values: &'static [&'static str],
    /// The default value, in command-line syntax.
    pub default: &'static str,
    /// The distribution that the simulator samples from. If `None`, it always uses the default.
    pub distribution: Option<OptionDistribution>,
    /// Values that exercise rare code paths but are too slow under heavy load, such as one entry per message.
    /// The simulator samples them only for tests with few operations and fast links.
    pub extremes: &'static [&'static str],
    /// A one-line description.
    pub about: &'static str,
}

/// A bug that can be planted with `--bug`, to test that the checkers find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BugInfo {
    /// The name to pass to `--bug`.
    pub name: &'static str,
    /// A one-line description of the bug.
    pub about: &'static str,
    /// The option names and values required to expose the bug. Empty if the defaults suffice.
    pub with: &'static [(&'static str, &'static str)],
}

/// The description of a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeInfo {
    /// The target's name on the command line.
    pub name: &'static str,
    /// A one-line description.
    pub about: &'static str,
    /// The request types that the target supports, or [`ANY_REQUEST`](Self::ANY_REQUEST).
    pub supports: &'static [&'static str],
    /// The options that the target adds to the command line.
    pub options: &'static [OptionInfo],
    /// The bugs that can be planted in the target.
    pub bugs: &'static [BugInfo],
}

impl NodeInfo {
    /// A wildcard entry for [`supports`](Self::supports). No workload is rejected up front; instead, the node
    /// rejects any request that it cannot parse.
    pub const ANY_REQUEST: &str = "*";

    /// The default description: the node has no options or bugs, and receives every request that it can
    /// parse.
    pub const UNDECLARED: Self = Self {
        name: "node",
        about: "a node without a description",
        supports: &[Self::ANY_REQUEST],
        options: &[],
        bugs: &[],
    };

    /// Returns true if a list such as [`supports`](Self::supports) includes the given request type.
    pub fn includes(supports: &[impl AsRef<str>], kind: &str) -> bool {
        supports.iter().any(|supported| [kind, Self::ANY_REQUEST].contains(&supported.as_ref()))
    }
    /// Parses a client's request.
    ///
    /// # Errors
    /// Fails with the error to send to the client if the request is unsupported or malformed.
    pub fn read<R: DeserializeOwned>(&self, body: &Body) -> Result<R, ErrorReply> {
        self.read_with(body, Body::read)
    }

    /// Like [`Self::read`], with the given parser.
    pub(crate) fn read_with<R>(
        &self,
        body: &Body,
        parse: fn(&Body) -> Result<R, crate::BodyError>,
    ) -> Result<R, ErrorReply> {
        let kind = body.kind();
        if !Self::includes(self.supports, kind) {
            let text = format!("{} supports no requests of type {kind:?}", self.name);
            return Err(ErrorReply::new(ErrorCode::NotSupported, text));
        }
        parse(body).map_err(|error| ErrorReply::new(ErrorCode::MalformedRequest, format!("{kind}: {error}")))
    }
}

/// An owned description of a target. Unlike a [`NodeInfo`], it can be created at run time, for example from a
/// file.
#[derive(Clone, Debug, Default)]
pub struct TargetDeclaration {
    /// The target's name on the command line.
    pub name: String,
    /// A one-line description of the target.
    pub about: String,
    /// The request types that the target supports, or [`NodeInfo::ANY_REQUEST`].
    pub supports: Vec<String>,
    /// The target-specific options.
    pub options: Vec<DeclaredOption>,
    /// The bugs that can be planted. Empty unless the target is compiled into the binary.
    pub bugs: &'static [BugInfo],
}

/// An option of a [`TargetDeclaration`].
#[derive(Clone, Debug)]
pub struct DeclaredOption {
    /// The name of the option, without dashes.
    pub name: String,
    /// The allowed values. If empty, the option accepts any number or any string, depending on its default.
    pub values: Vec<String>,
    /// The value that is used if none is given.
    pub default: String,
    /// A one-line description of the option.
    pub about: String,
}

impl DeclaredOption {
    /// Returns true if the option is numeric. Otherwise it accepts one of its listed values, or a string that
    /// the target validates.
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

impl From<NodeInfo> for TargetDeclaration {
    fn from(NodeInfo { name, about, supports, options, bugs }: NodeInfo) -> Self {
        let supports = supports.iter().map(ToString::to_string).collect();
        let options = options.iter().copied().map(DeclaredOption::from).collect();
        Self { name: name.into(), about: about.into(), supports, options, bugs }
    }
}
