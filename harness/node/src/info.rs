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
    /// The default value.
    pub default: &'static str,
    /// The values from which the simulator draws. Without them it always uses the default.
    pub draw: Option<Draw>,
    /// A description in one line.
    pub about: &'static str,
}

/// A bug that can be planted with `--bug`, to test that the checkers find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BugInfo {
    /// The name.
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
    /// The types of request that it supports.
    pub supports: &'static [&'static str],
    /// Its own options.
    pub options: &'static [OptionInfo],
    /// The bugs that can be planted in it.
    pub bugs: &'static [BugInfo],
}

impl NodeInfo {
    /// Parses the request of a client.
    ///
    /// # Errors
    /// The target does not support this type of request, or the request is malformed. The client gets this refusal.
    pub fn read<R: DeserializeOwned>(&self, body: &Body) -> Result<R, Refusal> {
        let kind = body.kind();
        if !self.supports.contains(&kind) {
            let text = format!("{} supports no requests of type {kind:?}", self.name);
            return Err(Refusal::new(ErrorCode::NotSupported, text));
        }
        body.read().map_err(|error| Refusal::new(ErrorCode::MalformedRequest, format!("{kind}: {error}")))
    }
}
