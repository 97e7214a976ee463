//! Messages between nodes overtake each other.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, weighted};
use crate::fault::label::{links_label, percent};
use crate::{Injection, Link, LinkChange, Roles};

/// Reorders messages on links.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reorder {
    /// The directed links on which messages are reordered.
    pub links: Vec<Link>,
    /// The probability that later messages overtake a message, 0 to 1.
    pub probability: f64,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "reorder",
    about: "reorders messages between nodes",
    evidence: "messages delivered out of order",
    effects: &[FaultEffect::ReordersMessages],
    hazards: &[FailureMode::Reorder],
    traits: &[],
    variants: &[],
    table: &[weighted("", 1, 500, 3000)],
    sample: |_, sampler| {
        Reorder { links: sampler.links(), probability: sampler.percent(&[5, 20, 50]) }.into()
    },
};

impl Definition for Reorder {
    fn resolve(&self, _: &Roles, _: &[NodeId]) -> Option<Injection> {
        Some(Injection::Links { links: self.links.clone(), change: LinkChange::Reorder(self.probability) })
    }

    fn label(&self, _: Option<&Injection>) -> String {
        format!("reorder {} {}", percent(self.probability), links_label(&self.links))
    }

    fn check(&self) -> Result<(), ParameterError> {
        crate::schedule::check::probability(self.probability)
    }
}
