//! Faults on the connections between clients and nodes. The nodes can still reach their peers.
//!
//! A request may take effect even though its response is lost, so a client library that retries may execute
//! it twice.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, Trait, Variant, weighted};
use crate::fault::label::targets_label;
use crate::fault::selection::{self, NodeSelection};
use crate::{Injection, Roles, Targets};

/// Disrupts the connections from all clients to some nodes until the fault is healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientCut {
    /// The nodes whose client connections are affected.
    pub targets: Targets,
    /// If set, the connections are reset several times per second. Otherwise their traffic is blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resets: Option<ConnectionResets>,
}

/// When a [`ClientCut`] resets connections. Clients can reconnect immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConnectionResets {
    /// At arbitrary times, including while a connection is idle.
    Anytime,
    /// After the node has received a request, and before the client has received the response.
    BeforeResponse,
}

const RESET: &str = "reset";
const LOST_RESPONSE: &str = "lost-response";

const VARIANTS: &[Variant] = &{
    let [one, minority, majority, all, leader] = selection::VARIANTS;
    let reset = Variant::new(RESET, 1, "repeatedly resets all client connections (opt-in)");
    let about =
        "repeatedly delivers requests, and resets their connections before the responses arrive (opt-in)";
    [one, minority, majority, all, leader, reset, Variant::new(LOST_RESPONSE, 1, about)]
};

pub(crate) const INFO: KindInfo = KindInfo {
    name: "client-cut",
    about: "cuts or resets the connections between clients and nodes (real processes only)",
    evidence: "a client connection that was blocked or reset",
    effects: &[FaultEffect::CutsClients],
    hazards: &[FailureMode::Cut],
    traits: &[Trait::OnRequest],
    variants: VARIANTS,
    table: &[
        weighted("leader", 2, 500, 2500),
        weighted("one", 2, 500, 2500),
        weighted("minority", 1, 500, 2500),
        weighted("majority", 1, 300, 1500),
        weighted("all", 1, 300, 1000),
        weighted(RESET, 0, 500, 1500),
        weighted(LOST_RESPONSE, 0, 500, 1500),
    ],
    sample: |variant, sampler| {
        let (selection, resets) = match variant {
            RESET => (NodeSelection::All, Some(ConnectionResets::Anytime)),
            LOST_RESPONSE => (NodeSelection::All, Some(ConnectionResets::BeforeResponse)),
            _ => (NodeSelection::named(variant), None),
        };
        ClientCut { targets: sampler.serving_targets(selection), resets }.into()
    },
};

impl Definition for ClientCut {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let nodes = self.targets.resolve(roles)?;
        Some(match self.resets {
            Some(resets) => Injection::ResetClients { nodes, resets },
            None => Injection::CutClients(nodes),
        })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let targets = targets_label(&self.targets, resolved);
        match self.resets {
            None => format!("cut clients from {targets}"),
            Some(ConnectionResets::Anytime) => format!("reset client connections to {targets}"),
            Some(ConnectionResets::BeforeResponse) => format!("lose responses from {targets}"),
        }
    }
}
