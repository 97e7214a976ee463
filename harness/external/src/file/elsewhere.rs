//! The tables for nodes that no `command` starts: `[compose]` and `[running]`.

use std::num::NonZeroU16;

use ordalia_store::plan::ValueError;
use serde::Deserialize;

use super::Words;

/// The nodes are services of a Compose file.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct ComposeSpec {
    pub file: String,
    pub nodes: Vec<ServiceSpec>,
    /// The services that must end before the test begins. If this is absent, they are guessed.
    pub jobs: Option<Vec<String>>,
}

/// `NAME`, or `NAME:PORT` for a service whose clients do not use the `port` of the description.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(try_from = "String")]
pub(crate) struct ServiceSpec {
    pub name: String,
    pub port: Option<NonZeroU16>,
}

impl TryFrom<String> for ServiceSpec {
    type Error = ValueError;

    fn try_from(text: String) -> Result<Self, ValueError> {
        let Some((name, port)) = text.split_once(':') else { return Ok(Self { name: text, port: None }) };
        let port = port.parse().map_err(|_| {
            ValueError::Invalid(format!("expected a service such as db1 or db1:8080, found {text:?}"))
        })?;
        Ok(Self { name: name.to_owned(), port: Some(port) })
    }
}

/// The nodes run already. All commands run on the controller's machine.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct RunningSpec {
    pub addresses: Vec<String>,
    pub stop: Option<Words>,
    pub start: Option<Words>,
    /// These have the placeholders of the receiver, and as `peer_…` those of the sender.
    pub cut: Option<Words>,
    pub heal: Option<Words>,
    pub reaches: Option<Words>,
}

impl RunningSpec {
    /// The placeholders of a node in its commands.
    pub const OF_NODE: &[&str] = &["id", "number", "index", "host", "port", "client", "directory"];

    /// The same for the sender of a link.
    pub const OF_PEER: &[&str] =
        &["peer_id", "peer_number", "peer_index", "peer_host", "peer_port", "peer_client"];
}
