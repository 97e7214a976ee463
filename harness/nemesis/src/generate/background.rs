//! Background faults for randomized tests. They leave every node available, so they can run continuously.
//!
//! Clock skew and administrative operations rarely do harm on their own, so they run alongside the other faults. If
//! they took turns with those faults instead, a short test would have few of each, and hardly any overlap.

use crate::generate::rng::Rng;
use crate::moves::{SingleFaults, Span};
use crate::{ClusterUnderTest, FaultKind, FaultSelection, TimedFault};

/// The first RNG stream. Each kind uses a separate one.
const FIRST_STREAM: u64 = 201;

/// When background faults start if there are no other faults, in milliseconds.
const LEAD_MS: u64 = 300;

/// The time allotted to a one-off custom fault, including its repetitions, in milliseconds.
const EVENT_MS: u64 = 500;

/// The range of clock fault durations, in milliseconds.
const CLOCK_MS: (u64, u64) = (400, 1_200);

/// If a fault would end less than this many milliseconds before the end of its [stage](stages), it is extended to the
/// end.
const SHORTEST_MS: u64 = 200;

/// Splits a selection into foreground and background faults. Returns `None` if there are no background faults.
pub(super) fn split(selection: &FaultSelection) -> Option<(FaultSelection, FaultSelection)> {
    // Fixed-duration faults and group faults always stay in the foreground.
    if !selection.is_randomized || selection.fixed_ms.is_some() {
        return None;
    }
    let mut foreground = selection.clone();
    let mut background = FaultSelection {
        kinds: [].into(),
        group_faults: Vec::new(),
        presets: [].into(),
        needs_failover: false,
        ..selection.clone()
    };
    background.kinds.extend(foreground.kinds.remove_entry(&FaultKind::Clock));

    (background.custom, foreground.custom) =
        selection.custom.iter().cloned().partition(|custom| custom.is_event);
    if !background.custom.is_empty() {
        background.kinds.entry(FaultKind::Custom).or_default();
    }
    if foreground.custom.is_empty() {
        foreground.kinds.remove(&FaultKind::Custom);
    }
    (!background.is_none()).then_some((foreground, background))
}

/// Returns back-to-back faults of each kind in `selection`, to run alongside the sorted `foreground` faults. If
/// `foreground` is empty, they cover most of the load phase.
pub(super) fn accompany(
    foreground: &[TimedFault],
    seed: u64,
    cluster: &ClusterUnderTest,
    duration_ms: u64,
    selection: &FaultSelection,
) -> Vec<TimedFault> {
    let stages = stages(foreground, duration_ms);
    let mut faults = Vec::new();
    for (stream, &kind) in (FIRST_STREAM..).zip(selection.kinds.keys()) {
        let mut singles = SingleFaults::new(cluster, selection, Rng::new(seed, stream));
        for stage in &stages {
            let mut start_ms = stage.start_ms;
            while start_ms < stage.end_ms()
                && let Some((_, row)) = singles.sample(|other| other == kind)
            {
                let wanted_ms = match kind {
                    FaultKind::Clock => singles.rng().between(CLOCK_MS.0, CLOCK_MS.1),
                    _ => EVENT_MS,
                };
                let is_last = start_ms + wanted_ms + SHORTEST_MS > stage.end_ms();
                let span =
                    Span::between(start_ms, if is_last { stage.end_ms() } else { start_ms + wanted_ms });
                faults.push(singles.make(kind, row, span));
                start_ms = span.end_ms() + 1;
            }
        }
    }
    faults
}

/// Returns the schedule's *stages*: the periods between its waits. A wait lasts until all earlier faults have ended, so
/// each background fault must stay within one stage.
fn stages(foreground: &[TimedFault], duration_ms: u64) -> Vec<Span> {
    let Some(end_ms) = foreground.iter().map(TimedFault::end_ms).max() else {
        return vec![Span::between(LEAD_MS, LEAD_MS.max(duration_ms.saturating_mul(4) / 5))];
    };
    let mut bounds = vec![foreground[0].at_ms];
    bounds.extend(foreground[1..].iter().filter(|timed| timed.wait.is_some()).map(|timed| timed.at_ms));
    bounds.push(end_ms);
    bounds.array_windows().map(|&[start, end]| Span::between(start, end)).collect()
}

#[cfg(test)]
mod tests {
    use crate::{GuaranteedFaults, Schedule, SystemTiming, generate};

    use super::*;

    fn schedule(faults: &str, seed: u64) -> Schedule {
        let selection = FaultSelection {
            is_randomized: true,
            timing: Some(SystemTiming::default()),
            agenda: GuaranteedFaults::Brief,
            ..FaultSelection::parse(faults).unwrap()
        };
        generate(seed, 3, 20_000, &selection)
    }

    fn of_kind(schedule: &Schedule, kind: FaultKind) -> Vec<&TimedFault> {
        schedule.faults.iter().filter(|timed| timed.fault.kind() == kind).collect()
    }

    #[test]
    fn every_partition_overlaps_a_clock_fault() {
        for seed in 0..20 {
            let schedule = schedule("partition,clock", seed);
            for cut in of_kind(&schedule, FaultKind::Partition) {
                let overlaps = |clock: &&TimedFault| clock.at_ms < cut.end_ms() && cut.at_ms < clock.end_ms();
                assert!(of_kind(&schedule, FaultKind::Clock).iter().any(overlaps), "seed {seed}");
            }
        }
    }

    #[test]
    fn no_background_fault_spans_a_wait() {
        let schedule = schedule("partition,clock", 1);
        for waiting in schedule.faults.iter().filter(|timed| timed.wait.is_some()) {
            let earlier = &schedule.faults[..waiting.id as usize];
            assert!(earlier.iter().all(|timed| timed.end_ms() <= waiting.at_ms));
        }
    }

    #[test]
    fn a_background_fault_is_still_required() {
        let request = schedule("partition,clock", 1).request.unwrap();
        assert!(request.faults.iter().any(|fault| fault.kind == FaultKind::Clock));
    }
}
