//! Clocks jump, and run fast or slow.
//!
//! With a fast clock, a node believes too early that the lease of another node has expired. With a slow clock, it
//! uses its own lease for too long.
//!
//! A built-in node has one clock, which is monotonic: it follows every step ahead, and none back. Of any other program only the
//! wall clock is changed, and the end of the fault sets it right again.

use ordalia_history::FaultEffect;
use ordalia_node::{Hazard, NodeId};
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo, ParameterError, Variant, weighted};
use crate::label::targets_label;
use crate::{Fault, Injection, Roles, Targets};

/// Makes clocks jump and run fast or slow. The end restores their rate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Clock {
    /// The nodes whose clocks are changed.
    pub targets: Targets,
    /// How far each clock jumps ahead, in milliseconds. Negative for a jump back.
    #[serde(default)]
    pub jump_ms: i64,
    /// The drift until the end, in parts per million. Negative for a slow clock.
    #[serde(default)]
    pub drift_ppm: i64,
    /// Unless this is 0, the jump is taken back and repeated after so many milliseconds each.
    #[serde(default, skip_serializing_if = "crate::parts::is_zero")]
    pub strobe_ms: u64,
}

/// The largest jump of a clock: a day.
const MAX_JUMP_MS: u64 = 86_400_000;
/// The drift of the slowest clock, which has one tenth of the normal rate.
const MIN_DRIFT_PPM: i64 = -900_000;
/// The drift of the fastest clock, which has twice the normal rate.
const MAX_DRIFT_PPM: i64 = 1_000_000;

pub(crate) const INFO: KindInfo = KindInfo {
    name: "clock",
    about: "clocks of nodes jump, and run fast or slow",
    evidence: "a running node that has read its wrong clock",
    effects: &[FaultEffect::MovesClock],
    hazards: &[Hazard::Clock],
    traits: &[],
    variants: &[
        Variant::new("drift", 1, "by up to 20 %, with jumps of up to 2 s"),
        Variant::new("broken", 1, "at a tenth of the right speed; only if it is named"),
        Variant::new("back", 1, "a jump back by up to a minute; for built-in targets only if it is named"),
        Variant::new(
            "strobe",
            1,
            "jumps to and fro, many times a second; for built-in targets only if it is named",
        ),
        Variant::new("far", 1, "a jump ahead by up to an hour; only if it is named"),
    ],
    table: &[
        weighted("drift", 2, 500, 3000),
        weighted("drift", 1, 100, 500),
        weighted("broken", 0, 2000, 3000),
        weighted("back", 0, 500, 2000),
        weighted("strobe", 0, 500, 2000),
        weighted("far", 0, 500, 2000),
    ],
    draw: |variant, draw| {
        let right = Clock { targets: draw.some_targets(), jump_ms: 0, drift_ppm: 0, strobe_ms: 0 };
        let mut ms = |choices: &[u64]| draw.one_of(choices) as i64;
        Fault::from(match variant {
            "broken" => Clock { drift_ppm: MIN_DRIFT_PPM, ..right },
            "back" => Clock { jump_ms: -ms(&[100, 1000, 5000, 60_000]), ..right },
            "strobe" => {
                Clock { jump_ms: ms(&[100, 1000, 2000]), strobe_ms: ms(&[1, 10, 100]) as u64, ..right }
            }
            "far" => Clock { jump_ms: ms(&[10_000, 60_000, 3_600_000]), ..right },
            _ => {
                let jump_ms = ms(&[0, 0, 20, 100, 300, 1000, 2000]);
                let percent = ms(&[0, 1, 5, 10, 20]);
                let drift_ppm = if draw.rng.one_in(2) { percent * 10_000 } else { percent * -10_000 };
                Clock {
                    jump_ms: if (jump_ms, drift_ppm) == (0, 0) { 500 } else { jump_ms },
                    drift_ppm,
                    ..right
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

    /// For example `clock of n2 runs 5% fast and jumps 300 ms ahead`.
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
