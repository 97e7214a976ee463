//! Unavailability and recovery after each fault and each heal.

use ordalia_history::verdict::{AvailabilityGap, ResponsesAfterFaults, recoveries};
use ordalia_history::{FaultEffect, FaultWindow};
use serde::{Deserialize, Serialize};

/// The start or the heal of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FaultTransition {
    /// The fault began.
    Start,
    /// The fault was healed.
    Heal,
}

/// Unavailability and recovery after the start or the heal of a fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FaultImpact {
    /// The fault's number in its schedule.
    pub fault: u64,
    /// The kind: `kill`, `partition`, …
    pub kind: String,
    /// The label with resolved roles: `kill leader (n2)`.
    pub label: String,
    /// Whether this is about the start or the heal.
    pub phase: FaultTransition,
    /// The time of the start or heal, in milliseconds since the start of the load.
    pub at_ms: f64,
    /// The total unavailability between this event and the next fault start or heal, in milliseconds.
    pub unavailable_ms: f64,
    /// The time until the first response to an operation invoked after this event, in milliseconds. For a
    /// heal, it is measured from the end of the last active fault. `None` if the next fault started first.
    /// For a power loss or a crash point, which strikes some time after its start, it is the length of the outage.
    pub recovery_ms: Option<f64>,
}

/// The metrics after all starts and heals, in order of time. `gaps` are the unavailable time spans.
pub(crate) fn after(
    windows: &[FaultWindow],
    responses: &ResponsesAfterFaults,
    gaps: &[AvailabilityGap],
    end_ns: u64,
) -> Vec<FaultImpact> {
    let mut marks: Vec<(u64, FaultTransition, &FaultWindow, Option<u64>)> = Vec::new();
    for (window, recovery) in windows.iter().zip(recoveries(windows, responses)) {
        let recovery_ns = delayed_outage_ns(window, gaps).or_else(|| after_start(window, windows, responses));
        marks.push((window.start_ns, FaultTransition::Start, window, recovery_ns));
        marks.extend(window.end_ns.map(|end| (end, FaultTransition::Heal, window, recovery.recovery_ns)));
    }
    marks.sort_by_key(|(time, mark, window, _)| (*time, *mark, window.fault));
    let until =
        marks.iter().skip(1).map(|(time, ..)| *time).chain([end_ns.max(marks.last().map_or(0, |m| m.0))]);
    let until: Vec<u64> = until.collect();
    let measured = marks.iter().zip(until);
    measured
        .map(|((time, mark, window, recovery_ns), until)| FaultImpact {
            fault: window.fault,
            kind: window.kind.clone(),
            label: window.label.clone(),
            phase: *mark,
            at_ms: milliseconds(*time),
            unavailable_ms: milliseconds(within(gaps, *time, until)),
            recovery_ms: recovery_ns.map(milliseconds),
        })
        .collect()
}

/// The time from a fault's start to the first reply to an operation that was invoked after it. `None` if another
/// fault began before.
fn after_start(
    window: &FaultWindow,
    windows: &[FaultWindow],
    responses: &ResponsesAfterFaults,
) -> Option<u64> {
    let answered = responses.first_from(window.start_ns)?;
    let later = |other: &&FaultWindow| other.start_ns > window.start_ns && other.fault != window.fault;
    let next = windows.iter().filter(later).map(|other| other.start_ns).min();
    next.is_none_or(|next| answered <= next).then(|| answered - window.start_ns)
}

/// The length of the outage caused by a fault that waits for its moment, such as a power loss that waits for a write. The node
/// keeps responding until then, which is no recovery.
fn delayed_outage_ns(window: &FaultWindow, gaps: &[AvailabilityGap]) -> Option<u64> {
    if !window.has(FaultEffect::LosesUnsyncedData) && !window.has(FaultEffect::InterruptsStep) {
        return None;
    }
    let active_ns = window.start_ns..window.end_ns?;
    let gap = gaps.iter().find(|gap| active_ns.contains(&gap.start_ns))?;
    Some(gap.length_ns())
}

/// The total length of the gaps between two times.
fn within(gaps: &[AvailabilityGap], from: u64, until: u64) -> u64 {
    gaps.iter().map(|gap| gap.end_ns.min(until).saturating_sub(gap.start_ns.max(from))).sum()
}

fn milliseconds(ns: u64) -> f64 {
    ns as f64 / 1e6
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn the_recovery_from_a_power_loss_covers_its_delayed_outage() {
        let window = json!({
            "fault": 0, "kind": "power-loss", "label": "", "effects": ["loses-unsynced-data"], "start_ns": 0, "end_ns": 900_000_000,
        });
        let windows = [from_value(window).unwrap()];
        let gaps = [AvailabilityGap { start_ns: 300_000_000, end_ns: 800_000_000, during_faults: vec![0] }];
        let impacts = after(&windows, &ResponsesAfterFaults::after(&windows), &gaps, 1_000_000_000);
        assert_eq!(impacts[0].recovery_ms, Some(500.0));
    }
}
