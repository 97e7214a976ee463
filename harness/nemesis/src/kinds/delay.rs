//! Messages between nodes arrive late.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, Variant, swept, weighted};
use crate::fault::label::links_label;
use crate::schedule::check::MAX_DELAY_MS;
use crate::{Injection, Link, LinkChange, Roles};

/// Delays messages on links.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Delay {
    /// The directed links on which messages are delayed.
    pub links: Vec<Link>,
    /// Milliseconds added to every message.
    pub delay_ms: u64,
    /// The maximum random extra delay, in milliseconds.
    #[serde(default)]
    pub jitter_ms: u64,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "delay",
    about: "delays messages between nodes",
    evidence: "messages sent over a delayed link",
    effects: &[FaultEffect::DelaysMessages, FaultEffect::Lingers],
    hazards: &[FailureMode::Delay],
    traits: &[],
    variants: &[
        Variant::new("both-ways", 2, "in both directions"),
        Variant::new(
            "one-way",
            2,
            "in one direction only: requests arrive on time but responses are late, or vice versa",
        ),
    ],
    table: &[weighted("both-ways", 1, 500, 3000), swept("one-way", 2, 500, 3000)],
    sample: |variant, sampler| {
        if variant == "one-way" {
            let links = sampler.links_one_way();
            return Delay { links, delay_ms: sampler.one_of(&[100, 300, 1000]), jitter_ms: 0 }.into();
        }
        let links = sampler.links();
        let delay_ms = sampler.one_of(&[5, 20, 50, 100, 200]);
        let jitter_ms = sampler.one_of(&[0, delay_ms / 2, delay_ms * 2]);
        Delay { links, delay_ms, jitter_ms }.into()
    },
};

impl Definition for Delay {
    fn resolve(&self, _: &Roles, _: &[NodeId]) -> Option<Injection> {
        let change = LinkChange::Delay { delay_ms: self.delay_ms, jitter_ms: self.jitter_ms };
        Some(Injection::Links { links: self.links.clone(), change })
    }

    fn label(&self, _: Option<&Injection>) -> String {
        let min_ms = self.delay_ms;
        let max_ms = self.delay_ms.saturating_add(self.jitter_ms);
        let span = if min_ms == max_ms { min_ms.to_string() } else { format!("{min_ms}–{max_ms}") };
        format!("delay {span} ms {}", links_label(&self.links))
    }

    fn check(&self) -> Result<(), ParameterError> {
        match self.delay_ms.max(self.jitter_ms) {
            0..=MAX_DELAY_MS => Ok(()),
            found => Err(ParameterError::OutOfRange(format!(
                "expected delay_ms and jitter_ms up to {MAX_DELAY_MS}, found {found}"
            ))),
        }
    }
}
