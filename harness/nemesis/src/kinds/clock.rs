//! Clocks jump ahead, and run fast or slow.
//!
//! With a fast clock, a node believes too early that the lease of another node has expired. With a slow clock, it
//! uses its own lease for too long.

use ordalia_history::FaultEffect;
use ordalia_node::{Hazard, NodeId};
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo, Variant, weighted};
use crate::label::targets_label;
use crate::{Injection, Roles, Targets};

/// Makes clocks jump ahead and run fast or slow. The end restores their rate. A clock is never set back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Clock {
    /// The nodes whose clocks are changed.
    pub targets: Targets,
    /// How far each clock jumps ahead, in milliseconds.
    #[serde(default)]
    pub jump_ms: u64,
    /// The drift until the end, in parts per million. Negative for a slow clock.
    #[serde(default)]
    pub drift_ppm: i64,
}

/// The largest jump of a clock: a day.
const MAX_JUMP_MS: u64 = 86_400_000;
/// The drift of the slowest clock, which has one tenth of the normal rate.
const MIN_DRIFT_PPM: i64 = -900_000;
/// The drift of the fastest clock, which has twice the normal rate.
const MAX_DRIFT_PPM: i64 = 1_000_000;

pub(crate) const INFO: KindInfo = KindInfo {
    name: "clock",
    about: "clocks of nodes jump ahead and run fast or slow (simulator only)",
    evidence: "a running node whose clock was changed",
    effects: &[FaultEffect::MovesClock],
    hazards: &[Hazard::Clock],
    traits: &[],
    variants: &[
        Variant::new("drift", 1, "by up to 20 %, with jumps of up to 2 s"),
        Variant::new("broken", 1, "at a tenth of the right speed; only if it is named"),
    ],
    table: &[
        weighted("drift", 2, 500, 3000),
        weighted("drift", 1, 100, 500),
        weighted("broken", 0, 2000, 3000),
    ],
    draw: |variant, draw| {
        let targets = draw.some_targets();
        if variant == "broken" {
            return Clock { targets, jump_ms: 0, drift_ppm: -900_000 }.into();
        }
        let jump_ms = draw.one_of(&[0, 0, 20, 100, 300, 1000, 2000]);
        let percent = draw.one_of(&[0, 1, 5, 10, 20]) as i64;
        let drift_ppm = if draw.rng.one_in(2) { percent * 10_000 } else { percent * -10_000 };
        let jump_ms = if (jump_ms, drift_ppm) == (0, 0) { 500 } else { jump_ms };
        Clock { targets, jump_ms, drift_ppm }.into()
    },
};

impl Definition for Clock {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let nodes = self.targets.resolve(roles)?;
        Some(Injection::Clock { nodes, jump_ms: self.jump_ms, drift_ppm: self.drift_ppm })
    }

    /// For example `clock of n2 runs 5% fast and jumps 300 ms ahead`.
    fn label(&self, resolved: Option<&Injection>) -> String {
        let percent = self.drift_ppm.unsigned_abs() as f64 / 10_000.0;
        let rate = if self.drift_ppm > 0 { "fast" } else { "slow" };
        let what = match (self.jump_ms, self.drift_ppm) {
            (0, _) => format!("runs {percent}% {rate}"),
            (jump_ms, 0) => format!("jumps {jump_ms} ms ahead"),
            (jump_ms, _) => format!("runs {percent}% {rate} and jumps {jump_ms} ms ahead"),
        };
        format!("clock of {} {what}", targets_label(&self.targets, resolved))
    }

    fn check(&self) -> Result<(), String> {
        let Self { jump_ms, drift_ppm, .. } = self;
        let possible = *jump_ms <= MAX_JUMP_MS && (MIN_DRIFT_PPM..=MAX_DRIFT_PPM).contains(drift_ppm);
        if possible && (*jump_ms, *drift_ppm) != (0, 0) {
            return Ok(());
        }
        Err(format!(
            "expected jump_ms up to {MAX_JUMP_MS} and drift_ppm from {MIN_DRIFT_PPM} to {MAX_DRIFT_PPM}, and not both 0; found jump_ms {jump_ms} and drift_ppm {drift_ppm}"
        ))
    }
}
