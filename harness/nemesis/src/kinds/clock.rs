//! Clock skew: clocks jump, or run fast or slow.
//!
//! A node with a fast clock concludes too early that another node's lease has expired. A node with a slow
//! clock uses its own lease for too long.
//!
//! A built-in node has a single monotonic clock, which follows forward jumps but not backward ones. For any
//! other program, only the wall clock is skewed, and it is corrected when the fault is healed.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, Variant, weighted};
use crate::fault::label::targets_label;
use crate::{Fault, Injection, Roles, Targets};

/// Makes clocks jump, or run fast or slow. Healing restores their rate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Clock {
    /// The nodes whose clocks are changed.
    pub targets: Targets,
    /// How far each clock jumps ahead, in milliseconds. Negative for a jump back.
    #[serde(default)]
    pub jump_ms: i64,
    /// The drift while the fault is active, in parts per million. Negative for a slow clock.
    #[serde(default)]
    pub drift_ppm: i64,
    /// If nonzero, the jump is alternately reverted and reapplied at this interval, in milliseconds.
    #[serde(default, skip_serializing_if = "crate::fault::parts::is_zero")]
    pub strobe_ms: u64,
}

/// The maximum clock jump: one day.
const MAX_JUMP_MS: u64 = 86_400_000;
/// The minimum drift: a tenth of the normal rate.
const MIN_DRIFT_PPM: i64 = -900_000;
/// The maximum drift: twice the normal rate.
const MAX_DRIFT_PPM: i64 = 1_000_000;

pub(crate) const INFO: KindInfo = KindInfo {
    name: "clock",
    about: "makes node clocks jump, or run fast or slow",
    evidence: "a running node that read its skewed clock",
    effects: &[FaultEffect::MovesClock],
    hazards: &[FailureMode::Clock],
    traits: &[],
    variants: &[
        Variant::new("drift", 1, "drifts by up to 20%, with jumps of up to 2 s"),
        Variant::new("broken", 1, "runs at a tenth of normal speed (opt-in)"),
        Variant::new("back", 1, "jumps back by up to a minute (opt-in for built-in targets)"),
        Variant::new("strobe", 1, "jumps back and forth many times per second (opt-in for built-in targets)"),
        Variant::new("far", 1, "jumps forward by up to an hour (opt-in)"),
    ],
    table: &[
        weighted("drift", 2, 500, 3000),
        weighted("drift", 1, 100, 500),
        weighted("broken", 0, 2000, 3000),
        weighted("back", 0, 500, 2000),
        weighted("strobe", 0, 500, 2000),
        weighted("far", 0, 500, 2000),
    ],
    sample: |variant, sampler| {
        let unskewed = Clock { targets: sampler.some_targets(), jump_ms: 0, drift_ppm: 0, strobe_ms: 0 };
        let mut ms = |choices: &[u64]| sampler.one_of(choices) as i64;
        Fault::from(match variant {
            "broken" => Clock { drift_ppm: MIN_DRIFT_PPM, ..unskewed },
            "back" => Clock { jump_ms: -ms(&[100, 1000, 5000, 60_000]), ..unskewed },
            "strobe" => {
                Clock { jump_ms: ms(&[100, 1000, 2000]), strobe_ms: ms(&[1, 10, 100]) as u64, ..unskewed }
            }
            "far" => Clock { jump_ms: ms(&[10_000, 60_000, 3_600_000]), ..unskewed },
            _ => {
                let jump_ms = ms(&[0, 0, 20, 100, 300, 1000, 2000]);
                let percent = ms(&[0, 1, 5, 10, 20]);
                let drift_ppm = if sampler.rng.one_in(2) { percent * 10_000 } else { percent * -10_000 };
                Clock {
                    jump_ms: if (jump_ms, drift_ppm) == (0, 0) { 500 } else { jump_ms },
                    drift_ppm,
                    ..unskewed
                }
            }
        })
    },
};

impl Definition for Clock {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let Self { jump_ms, drift_ppm, strobe_ms, .. } = *self;
        Some(Injection::Clock { nodes: self.targets.resolve(roles)?, jump_ms, drift_ppm, strobe_ms })
    }

    /// For example, `clock of n2 runs 5% fast and jumps 300 ms ahead`.
    fn label(&self, resolved: Option<&Injection>) -> String {
        let percent = self.drift_ppm.unsigned_abs() as f64 / 10_000.0;
        let rate = if self.drift_ppm > 0 { "fast" } else { "slow" };
        let jump_ms = self.jump_ms.unsigned_abs();
        let way = if self.jump_ms > 0 { "ahead" } else { "back" };
        let jumps = match self.strobe_ms {
            0 => format!("jumps {jump_ms} ms {way}"),
            strobe_ms => format!("jumps {jump_ms} ms to and fro every {strobe_ms} ms"),
        };
        let what = match (self.jump_ms, self.drift_ppm) {
            (0, _) => format!("runs {percent}% {rate}"),
            (_, 0) => jumps,
            _ => format!("runs {percent}% {rate} and {jumps}"),
        };
        format!("clock of {} {what}", targets_label(&self.targets, resolved))
    }

    fn check(&self) -> Result<(), ParameterError> {
        let Self { jump_ms, drift_ppm, .. } = self;
        let possible =
            jump_ms.unsigned_abs() <= MAX_JUMP_MS && (MIN_DRIFT_PPM..=MAX_DRIFT_PPM).contains(drift_ppm);
        if possible && (*jump_ms, *drift_ppm) != (0, 0) {
            return Ok(());
        }
        Err(ParameterError::OutOfRange(format!(
            "expected jump_ms up to {MAX_JUMP_MS} and drift_ppm from {MIN_DRIFT_PPM} to {MAX_DRIFT_PPM}, and not both 0; found jump_ms {jump_ms} and drift_ppm {drift_ppm}"
        )))
    }
}
