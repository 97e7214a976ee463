//! Byzantine nodes, which send false messages to their peers.
//!
//! A false message stays in the state of its receivers. So a node that was Byzantine once counts as Byzantine for the
//! whole test, and all Byzantine faults of a drawn schedule affect the same nodes.

use ordalia_history::FaultEffect;
use ordalia_node::byzantine::Strategy;
use ordalia_node::{Hazard, NodeId};
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo, Variant, weighted};
use crate::label::targets_label;
use crate::{Injection, Roles, Targets};

/// Makes nodes Byzantine. After the end they are honest again.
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
    about: "nodes send false messages to their peers: as many as the target tolerates, and one more with --beyond-assumptions",
    evidence: "a message of a node while it was Byzantine",
    effects: &[FaultEffect::Byzantine],
    hazards: &[Hazard::Byzantine],
    traits: &[],
    variants: &[
        Variant::new("random", 2, "one number of each message is wrong"),
        Variant::new("flip", 2, "one bit of each message is flipped"),
        Variant::new("delay", 2, "messages are sent half a second late"),
        Variant::new("silent", 2, "nothing is sent"),
        Variant::new("equivocate", 2, "half of the peers hear something else than the others"),
        Variant::new("replay", 2, "what was true earlier is sent again"),
        Variant::new("collude", 2, "all Byzantine nodes send the same false message"),
        Variant::new("forge", 2, "view changes and time stamps are made up, where the target has them"),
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
    draw: |variant, draw| {
        let strategy = serde_json::from_value(variant.into()).unwrap_or(Strategy::Random);
        Byzantine { targets: Targets::Nodes(draw.byzantine_nodes()), strategy }.into()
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
