//! Clients are cut off from nodes that can still reach their peers.
//!
//! A request may take effect even though its response is lost, so a client library that retries may execute
//! it twice.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo, Trait, weighted};
use crate::label::targets_label;
use crate::selection::{self, NodeSelection};
use crate::{Injection, Roles, Targets};

/// Cuts all clients off from some nodes until the fault is healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientCut {
    /// The nodes that no client can reach.
    pub targets: Targets,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "client-cut",
    about: "cuts clients off from some nodes (real processes only)",
    evidence: "a dropped request or response",
    effects: &[FaultEffect::CutsClients],
    hazards: &[FailureMode::Cut],
    traits: &[Trait::OnRequest],
    variants: &selection::VARIANTS,
    table: &[
        weighted("leader", 2, 500, 2500),
        weighted("one", 2, 500, 2500),
        weighted("minority", 1, 500, 2500),
        weighted("majority", 1, 300, 1500),
        weighted("all", 1, 300, 1000),
    ],
    draw: |variant, draw| ClientCut { targets: draw.targets(NodeSelection::named(variant)) }.into(),
};

impl Definition for ClientCut {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(Injection::CutClients)
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        format!("cut clients from {}", targets_label(&self.targets, resolved))
    }
}
