//! Byzantine nodes, which send false messages to their peers.
//!
//! A false message persists in its receivers' state, so a node that was ever Byzantine is considered
//! Byzantine for the whole test. All Byzantine faults in a generated schedule therefore affect the same
//! nodes.

use ordalia_history::FaultEffect;
use ordalia_node::byzantine::Strategy;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, Variant, weighted};
use crate::fault::label::targets_label;
use crate::{Injection, Roles, Targets};

/// Makes nodes Byzantine until the fault is healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Byzantine {
    /// The nodes that become Byzantine.
    pub targets: Targets,
    /// What the nodes do to their messages.
    pub strategy: Strategy,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "byzantine",
    about: "makes nodes lie to their peers; affects as many nodes as the target tolerates, or one more \
         with --beyond-assumptions",
    evidence: "a message sent by a node while it was Byzantine",
    effects: &[FaultEffect::Byzantine],
    hazards: &[FailureMode::Byzantine],
    traits: &[],
    variants: &[
        Variant::new("random", 2, "alters one number in each message"),
        Variant::new("flip", 2, "flips one bit in each message"),
        Variant::new("delay", 2, "sends messages half a second late"),
        Variant::new("silent", 2, "sends no messages"),
        Variant::new(
            "equivocate",
            2,
            "sends one version of a message to half of the peers, and a different one to the rest",
        ),
        Variant::new("replay", 2, "sends stale messages in place of current ones"),
        Variant::new("collude", 2, "makes all Byzantine nodes send the same false message"),
        Variant::new("forge", 2, "forges view changes and timestamps, if the target uses them"),
    ],
    table: &[
        weighted("random", 1, 500, 2000),
        weighted("flip", 1, 500, 2000),
        weighted("delay", 1, 1000, 3000),
        weighted("silent", 1, 500, 2000),
        weighted("equivocate", 2, 1000, 3000),
        weighted("replay", 1, 1000, 3000),
        weighted("collude", 1, 500, 2000),
        weighted("forge", 2, 1000, 3000),
    ],
    sample: |variant, sampler| {
        let strategy = serde_json::from_value(variant.into()).expect("every variant names a strategy");
        Byzantine { targets: Targets::Nodes(sampler.byzantine_nodes()), strategy }.into()
    },
};

impl Definition for Byzantine {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(|nodes| Injection::Byzantine { nodes, strategy: self.strategy })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        format!("byzantine {}: {:?}", targets_label(&self.targets, resolved), self.strategy).to_lowercase()
    }
}
