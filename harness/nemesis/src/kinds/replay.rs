//! Old messages between nodes are delivered again.
//!
//! Each link captures a few early messages and redelivers them when the fault is healed, possibly in a later term or to
//! a node that has forgotten them. Like duplication, this violates at-most-once delivery.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, weighted};
use crate::fault::label::{links_label, percent};
use crate::fault::links::halves;
use crate::{Fault, Injection, Link, LinkChange, Roles};

/// Captures some messages on the given links, and redelivers them when healed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replay {
    /// The directed links on which messages are delivered again.
    pub links: Vec<Link>,
    /// The probability that a message is captured, from 0 to 1. Each link captures only a few.
    pub probability: f64,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "replay",
    about: "redelivers old messages between nodes",
    evidence: "messages that were captured and redelivered",
    effects: &[FaultEffect::DuplicatesMessages, FaultEffect::DelaysMessages],
    hazards: &[FailureMode::Loss, FailureMode::Delay],
    traits: &[],
    variants: &[],
    table: &[weighted("", 1, 500, 3000)],
    sample: |_, sampler| {
        Replay { links: sampler.links(), probability: sampler.percent(&[5, 20, 100]) }.into()
    },
};

impl Definition for Replay {
    fn resolve(&self, _: &Roles, _: &[NodeId]) -> Option<Injection> {
        Some(Injection::Links { links: self.links.clone(), change: LinkChange::Replay(self.probability) })
    }

    fn label(&self, _: Option<&Injection>) -> String {
        format!("replay {} {}", percent(self.probability), links_label(&self.links))
    }

    fn check(&self) -> Result<(), ParameterError> {
        crate::schedule::check::probability(self.probability)
    }

    fn simpler(&self) -> Vec<Fault> {
        let halves = halves(&self.links).into_iter();
        halves.map(|links| Fault::from(Self { links, ..self.clone() })).collect()
    }
}
