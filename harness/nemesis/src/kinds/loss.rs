//! Messages between nodes are lost.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, weighted};
use crate::fault::label::{links_label, percent};
use crate::{Injection, Link, LinkChange, Roles};

/// Drops messages on the given links.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Loss {
    /// The directed links on which messages are lost.
    pub links: Vec<Link>,
    /// The probability that a message is lost, 0 to 1.
    pub probability: f64,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "loss",
    about: "drops messages between nodes",
    evidence: "dropped messages",
    effects: &[FaultEffect::LosesMessages],
    hazards: &[FailureMode::Loss],
    traits: &[],
    variants: &[],
    table: &[weighted("", 1, 500, 3000)],
    sample: |_, sampler| {
        Loss { links: sampler.links(), probability: sampler.percent(&[1, 5, 10, 20, 40]) }.into()
    },
};

impl Definition for Loss {
    fn resolve(&self, _: &Roles, _: &[NodeId]) -> Option<Injection> {
        Some(Injection::Links { links: self.links.clone(), change: LinkChange::Loss(self.probability) })
    }

    fn label(&self, _: Option<&Injection>) -> String {
        format!("loss {} {}", percent(self.probability), links_label(&self.links))
    }

    fn check(&self) -> Result<(), ParameterError> {
        crate::schedule::check::probability(self.probability)
    }
}
