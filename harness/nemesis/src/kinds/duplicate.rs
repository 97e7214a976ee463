//! Messages between nodes arrive twice.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, weighted};
use crate::fault::label::{links_label, percent};
use crate::{Injection, Link, LinkChange, Roles};

/// Duplicates messages on links.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Duplicate {
    /// The directed links on which messages are duplicated.
    pub links: Vec<Link>,
    /// The probability that a message is duplicated, 0 to 1.
    pub probability: f64,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "duplicate",
    about: "duplicates messages between nodes",
    evidence: "messages that were delivered twice",
    effects: &[FaultEffect::DuplicatesMessages],
    hazards: &[FailureMode::Loss],
    traits: &[],
    variants: &[],
    table: &[weighted("", 1, 500, 3000)],
    sample: |_, sampler| {
        Duplicate { links: sampler.links(), probability: sampler.percent(&[5, 20, 50]) }.into()
    },
};

impl Definition for Duplicate {
    fn resolve(&self, _: &Roles, _: &[NodeId]) -> Option<Injection> {
        Some(Injection::Links { links: self.links.clone(), change: LinkChange::Duplicate(self.probability) })
    }

    fn label(&self, _: Option<&Injection>) -> String {
        format!("duplicate {} {}", percent(self.probability), links_label(&self.links))
    }

    fn check(&self) -> Result<(), ParameterError> {
        crate::schedule::check::probability(self.probability)
    }
}
