//! Limits the bandwidth of links between nodes.
//!
//! On a jammed link, messages first queue up. The queue then drains, so for a while every message that arrives is
//! stale.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, Variant, swept, weighted};
use crate::fault::label::links_label;
use crate::schedule::heal_trigger::is_zero;
use crate::{Fault, Injection, Link, LinkChange, Roles};

/// Limits the bandwidth of links.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bandwidth {
    /// The directed links whose bandwidth is limited.
    pub links: Vec<Link>,
    /// Bytes per second on each link.
    pub bytes_per_s: u64,
    /// How long each link stalls after its first message, in milliseconds.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub jam_ms: u64,
}

/// The maximum jam duration: one hour.
const MAX_JAM_MS: u64 = 3_600_000;

pub(crate) const INFO: KindInfo = KindInfo {
    name: "bandwidth",
    about: "limits the bandwidth between nodes",
    evidence: "messages sent over a throttled link",
    effects: &[FaultEffect::DelaysMessages],
    hazards: &[FailureMode::Delay],
    traits: &[],
    variants: &[
        Variant::new("steady", 2, "applies a constant limit"),
        Variant::new("jam", 2, "stalls the links at first, so that their queues fill up and then drain"),
    ],
    table: &[weighted("steady", 1, 500, 3000), swept("jam", 1, 1000, 3000)],
    sample: |variant, sampler| {
        let links = sampler.links();
        if variant == "jam" {
            let jam_ms = sampler.one_of(&[100, 300, 800]);
            return Bandwidth { links, bytes_per_s: sampler.one_of(&[64_000, 256_000]), jam_ms }.into();
        }
        let bytes_per_s = sampler.one_of(&[4_000, 16_000, 64_000, 256_000]);
        Bandwidth { links, bytes_per_s, jam_ms: 0 }.into()
    },
};

impl Definition for Bandwidth {
    fn resolve(&self, _: &Roles, _: &[NodeId]) -> Option<Injection> {
        let Self { bytes_per_s, jam_ms, .. } = *self;
        let change = match jam_ms {
            0 => LinkChange::Bandwidth(bytes_per_s),
            _ => LinkChange::Jam { bytes_per_s, jam_ms },
        };
        Some(Injection::Links { links: self.links.clone(), change })
    }

    fn label(&self, _: Option<&Injection>) -> String {
        let jam = if self.jam_ms > 0 { format!(" after {} ms", self.jam_ms) } else { String::new() };
        format!("bandwidth {} B/s{jam} {}", self.bytes_per_s, links_label(&self.links))
    }

    fn check(&self) -> Result<(), ParameterError> {
        match self.bytes_per_s {
            0 => Err(ParameterError::OutOfRange(
                "expected a bandwidth of at least 1 byte per second, found 0; use a partition instead"
                    .to_owned(),
            )),
            _ if self.jam_ms > MAX_JAM_MS => Err(ParameterError::OutOfRange(format!(
                "expected jam_ms up to {MAX_JAM_MS}, found {}",
                self.jam_ms
            ))),
            _ => Ok(()),
        }
    }

    fn simpler(&self) -> Vec<Fault> {
        let steady = Self { jam_ms: 0, ..self.clone() };
        if self.jam_ms > 0 { vec![steady.into()] } else { Vec::new() }
    }
}
