//! The periods in which a system is not expected to make progress because of faults.

use std::ops::Range;

use ordalia_history::FaultEffect;

use crate::run::StreamedRun;

/// The minimum time allowed for recovering from a fault, in milliseconds.
const MIN_RECOVERY_MS: u64 = 500;

/// Effects that can outlast their fault indefinitely: a skewed clock may set a timer far in the future, and a
/// membership change alters the quorum.
const LASTING_EFFECTS: [FaultEffect; 2] = [FaultEffect::MovesClock, FaultEffect::ChangesMembers];

/// A fault or a node exit, together with the recovery that follows it.
struct Disturbance {
    /// The fault's ID in the schedule, or `None` for a node exit.
    fault: Option<u64>,
    span_ns: Range<u64>,
}

/// The disturbances in a run, ordered by start time.
pub(super) struct Disturbances(Vec<Disturbance>);

impl Disturbances {
    pub fn new(run: &StreamedRun<'_>) -> Self {
        let recovery_ms = run.info.plan.system_timing().unwrap_or_default().recovery_ms.max(MIN_RECOVERY_MS);
        let recovered_ns = |end_ns: u64| end_ns.saturating_add(recovery_ms.saturating_mul(1_000_000));

        let mut all = Vec::new();
        for window in run.history.faults() {
            let timed = run.schedule.faults.get(window.fault as usize);
            let is_lasting = timed.is_some_and(|timed| timed.fault.is_lasting())
                || LASTING_EFFECTS.iter().any(|effect| window.has(*effect));
            let end_ns = match window.end_ns {
                Some(end_ns) if !is_lasting => recovered_ns(end_ns),
                _ => u64::MAX,
            };
            all.push(Disturbance { fault: Some(window.fault), span_ns: window.start_ns..end_ns });
        }
        for death in &run.info.deaths {
            all.push(Disturbance { fault: None, span_ns: death.time..u64::MAX });
        }
        for restart in &run.info.restarts {
            all.push(Disturbance { fault: None, span_ns: restart.time..recovered_ns(restart.time) });
        }
        all.sort_by_key(|disturbance| disturbance.span_ns.start);
        Self(all)
    }

    /// Returns the undisturbed parts of a time span, in order. The `ignored` fault does not count as a disturbance.
    pub fn gaps(&self, span_ns: Range<u64>, ignored: Option<u64>) -> Vec<Range<u64>> {
        let mut gaps = Vec::new();
        let mut start_ns = span_ns.start;
        for disturbance in self.0.iter().take_while(|other| other.span_ns.start < span_ns.end) {
            if ignored.is_some() && disturbance.fault == ignored {
                continue;
            }
            if start_ns < disturbance.span_ns.start {
                gaps.push(start_ns..disturbance.span_ns.start);
            }
            start_ns = start_ns.max(disturbance.span_ns.end);
        }
        if start_ns < span_ns.end {
            gaps.push(start_ns..span_ns.end);
        }
        gaps
    }
}
