//! The `[compose]` and `[running]` tables, for nodes that are not started by a `command`.

use std::num::NonZeroU16;

use ordalia_store::plan::ValueError;
use serde::Deserialize;

use super::Words;

/// Runs the services in a Compose file as nodes.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct ComposeSpec {
    pub file: String,
    pub nodes: Vec<ServiceSpec>,
    /// The services that must run to completion before the test starts. If this key is omitted, Ordalia
    /// infers them.
    pub jobs: Option<Vec<String>>,
    /// Lets the services open connections to other networks, such as the internet.
    #[serde(default)]
    pub outbound: bool,
}

/// A service, written as `NAME`, or as `NAME:PORT` if its client port differs from the top-level `port`.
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

/// Describes a cluster that is already running. All commands run on the controller's machine.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct RunningSpec {
    pub addresses: Vec<String>,
    pub stop: Option<Words>,
    pub start: Option<Words>,
    /// The command that cuts a link. In link commands, the usual placeholders refer to the receiver, and the
    /// `peer_…` placeholders refer to the sender.
    pub cut: Option<Words>,
    pub heal: Option<Words>,
    pub reaches: Option<Words>,
}

impl RunningSpec {
    /// The placeholders available in a node's commands.
    pub const NODE_PLACEHOLDERS: &[&str] = &["id", "number", "index", "host", "port", "client", "directory"];

    /// The placeholders that refer to the sender in link commands.
    pub const PEER_PLACEHOLDERS: &[&str] =
        &["peer_id", "peer_number", "peer_index", "peer_host", "peer_port", "peer_client"];
}
