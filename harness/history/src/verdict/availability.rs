//! `availability`: for how much of the time did the system answer?
//!
//! A consistent system may be unavailable during faults, so the verdict is never invalid. It is unknown if no
//! operation was ever answered.

use std::time::Duration;

use serde::Serialize;

use crate::verdict::{Budget, Checker, Judgement, Verdict, View};
use crate::{FaultWindow, Operation, Outcome, fault_windows, nanos};

/// Measures the fraction of operations that were ok, and the gaps in which clients waited and none was
/// answered. A refusal because of the object's state is an answer.
#[derive(Clone, Copy, Debug)]
pub struct Availability {
    /// The minimum length of a gap.
    pub min_gap: Duration,
}

impl Default for Availability {
    /// Reports gaps of at least half a second.
    fn default() -> Self {
        Self { min_gap: Duration::from_millis(500) }
    }
}

/// A time span in which some client waited and none was answered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Gap {
    /// When a client began to wait, or the last answer before it, in nanoseconds since the start of the load.
    pub start_ns: u64,
    /// The next answer, or the last event of any client.
    pub end_ns: u64,
    /// The numbers of the faults that were active during the gap.
    pub during_faults: Vec<u64>,
}

impl Gap {
    /// The length of the gap, in nanoseconds.
    pub fn length_ns(&self) -> u64 {
        self.end_ns.saturating_sub(self.start_ns)
    }
}

impl Checker for Availability {
    fn name(&self) -> &str {
        "availability"
    }

    fn judge(&self, seen: &View<'_>, _budget: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Valid);
        let operations = &*seen.operations;
        let answered = operations.iter().filter(|operation| operation.is_answered()).count();
        let ok = operations.iter().filter(|operation| operation.outcome == Outcome::Ok).count();
        if answered == 0 {
            judgement
                .unknown("nothing-answered", format!("none of {} operations was answered", operations.len()));
        }
        let faults = fault_windows(seen.events);
        let gaps = gaps(operations, &faults, self.min_gap);
        let min_gap_ns = nanos(self.min_gap);
        let length = Gap::length_ns;
        let calm = gaps.iter().filter(|gap| gap.during_faults.is_empty());
        judgement.detail("ok_fraction", fraction(ok, operations.len()));
        judgement.detail("answered_fraction", fraction(answered, operations.len()));
        judgement.detail("min_gap_ns", min_gap_ns);
        judgement.detail("longest_gap_ns", gaps.iter().map(length).max().unwrap_or(0));
        judgement.detail("unavailable_ns", gaps.iter().map(length).sum::<u64>());
        judgement.detail("unavailable_without_fault_ns", calm.map(length).sum::<u64>());
        judgement.detail("gaps", gaps);
        judgement
    }
}

/// The fraction; `None` if the whole is 0.
fn fraction(part: usize, whole: usize) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

fn overlaps(fault: &FaultWindow, gap: &Gap) -> bool {
    fault.start_ns < gap.end_ns && fault.end_ns.is_none_or(|end| end > gap.start_ns)
}

/// The events of waiting clients. At equal times answers come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    Answered,
    GaveUp,
    Invoked,
}

/// The time spans of at least `min_gap` in which some client waited and none was answered, each with the
/// faults that were active.
pub fn gaps(operations: &[Operation], faults: &[FaultWindow], min_gap: Duration) -> Vec<Gap> {
    let mut gaps = unanswered(operations, nanos(min_gap));
    for gap in &mut gaps {
        let overlapping = faults.iter().filter(|fault| overlaps(fault, gap));
        gap.during_faults = overlapping.map(|fault| fault.fault).collect();
    }
    gaps
}

/// The time spans from the start of waiting to the next answer, if they are long enough.
fn unanswered(operations: &[Operation], min_gap_ns: u64) -> Vec<Gap> {
    let mut changes: Vec<(u64, Change)> = Vec::with_capacity(2 * operations.len());
    for operation in operations {
        changes.push((operation.invoked_ns, Change::Invoked));
        if let Some(completed) = operation.completed_ns {
            // An answer at the same time as its request comes after it.
            let at = completed.max(operation.invoked_ns.saturating_add(1));
            changes.push((at, if operation.is_answered() { Change::Answered } else { Change::GaveUp }));
        }
    }
    changes.sort_unstable();
    let mut gaps = Vec::new();
    let mut close = |since: Option<u64>, end_ns: u64| {
        if let Some(start_ns) = since.filter(|start| end_ns.saturating_sub(*start) >= min_gap_ns.max(1)) {
            gaps.push(Gap { start_ns, end_ns, during_faults: Vec::new() });
        }
    };
    let (mut open, mut since) = (0usize, None);
    for (time, change) in &changes {
        match change {
            Change::Invoked => {
                open += 1;
                since = since.or(Some(*time));
            }
            // A client that gave up was not answered, so the gap continues.
            Change::GaveUp => open = open.saturating_sub(1),
            Change::Answered => {
                open = open.saturating_sub(1);
                close(since, *time);
                since = (open > 0).then_some(*time);
            }
        }
    }
    close(since, changes.last().map_or(0, |(time, _)| *time));
    gaps
}
