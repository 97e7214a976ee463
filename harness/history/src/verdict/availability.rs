//! `availability`: measures how much of the time the system was responsive.
//!
//! A consistent system may be unavailable during faults, so the verdict is never invalid. It is unknown if no
//! operation ever received a response.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::verdict::details::Details;
use crate::verdict::{Budget, Checker, HistoryView, Judgement, OperationSource, Verdict};
use crate::{FaultWindow, Operation, Outcome, nanos};

/// Measures the fraction of operations that succeeded, and the gaps during which clients were waiting but
/// none received a response. A rejection based on the object's state counts as a response.
#[derive(Clone, Copy, Debug)]
pub struct AvailabilityChecker {
    /// The minimum length of a gap.
    pub min_gap: Duration,
}

impl Default for AvailabilityChecker {
    /// Reports gaps of at least half a second.
    fn default() -> Self {
        Self { min_gap: Duration::from_millis(500) }
    }
}

/// An interval during which at least one client was waiting and none received a response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AvailabilityGap {
    /// When a client started waiting, or the time of the last response before the gap, in nanoseconds since
    /// the start of the load phase.
    pub start_ns: u64,
    /// The time of the next response or, if there is none, of the last client event.
    pub end_ns: u64,
    /// The numbers of the faults that were active during the gap.
    pub during_faults: Vec<u64>,
}

impl AvailabilityGap {
    /// Returns the length of the gap in nanoseconds.
    pub fn length_ns(&self) -> u64 {
        self.end_ns.saturating_sub(self.start_ns)
    }
}

impl Checker for AvailabilityChecker {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn judge(&self, history: &HistoryView<'_>, _budget: &Budget) -> Judgement {
        self.judge_source(history)
    }

    fn judge_in_passes(&self, source: &dyn OperationSource) -> Option<Judgement> {
        Some(self.judge_source(source))
    }
}

impl AvailabilityChecker {
    /// The name of the checker in verdicts.
    pub const NAME: &str = "availability";

    fn judge_source(&self, source: &dyn OperationSource) -> Judgement {
        let mut total = 0;
        let mut answered = 0;
        let mut ok = 0;
        let mut gaps = AvailabilityGapFinder::new(self.min_gap);
        source.each_of_clients(&mut |operation| {
            total += 1;
            answered += usize::from(operation.received_response());
            ok += usize::from(operation.outcome == Outcome::Ok);
            gaps.add(operation);
        });
        let mut judgement = Judgement::new(Verdict::Valid);
        if answered == 0 {
            judgement.unknown("no-responses", format!("no operation received a response ({total} invoked)"));
        }

        let gaps = gaps.finish(&source.faults());
        let min_gap_ns = nanos(self.min_gap);
        let length = AvailabilityGap::length_ns;
        let calm = gaps.iter().filter(|gap| gap.during_faults.is_empty());
        judgement.detail("ok_fraction", fraction(ok, total));
        judgement.detail("response_rate", fraction(answered, total));
        judgement.detail("unavailable_ns", gaps.iter().map(length).sum::<u64>());
        judgement.detail("unavailable_without_fault_ns", calm.map(length).sum::<u64>());
        let longest_gap_ns = gaps.iter().map(length).max().unwrap_or(0);
        judgement.set(&AvailabilityGapSummary { min_gap_ns, longest_gap_ns, gaps });
        judgement
    }
}

/// The fraction; `None` if the whole is 0.
fn fraction(part: usize, whole: usize) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

fn overlaps(fault: &FaultWindow, gap: &AvailabilityGap) -> bool {
    fault.start_ns < gap.end_ns && fault.end_ns.is_none_or(|end| end > gap.start_ns)
}

/// How a client stops waiting. Responses sort first when times are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum WaitEnd {
    Answered,
    GaveUp,
}

/// Finds intervals of at least a minimum length during which clients were waiting and none received a
/// response.
#[derive(Debug)]
pub struct AvailabilityGapFinder {
    min_gap_ns: u64,
    /// The completions of the operations that are open at the last invocation, the earliest first.
    endings: BinaryHeap<Reverse<(u64, WaitEnd)>>,
    /// The number of clients that wait, including those that never get a completion.
    waiting: usize,
    /// The start of the current period without a response.
    since_ns: Option<u64>,
    now_ns: u64,
    gaps: Vec<AvailabilityGap>,
}

impl AvailabilityGapFinder {
    /// Creates an empty collector that ignores gaps shorter than `min_gap`.
    pub fn new(min_gap: Duration) -> Self {
        let min_gap_ns = nanos(min_gap).max(1);
        Self {
            min_gap_ns,
            endings: BinaryHeap::new(),
            waiting: 0,
            since_ns: None,
            now_ns: 0,
            gaps: Vec::new(),
        }
    }

    /// Adds the next client operation, in invocation order.
    pub fn add(&mut self, operation: &Operation) {
        self.end_until(operation.invoked_ns);
        self.waiting += 1;
        self.now_ns = operation.invoked_ns;
        self.since_ns.get_or_insert(operation.invoked_ns);
        if let Some(completed_ns) = operation.completed_ns {
            // A response with the same timestamp as its request is ordered after it.
            let at_ns = completed_ns.max(operation.invoked_ns.saturating_add(1));
            self.endings.push(Reverse((
                at_ns,
                if operation.received_response() { WaitEnd::Answered } else { WaitEnd::GaveUp },
            )));
        }
    }

    /// Returns the gaps in chronological order, each with the faults that were active.
    pub fn finish(mut self, faults: &[FaultWindow]) -> Vec<AvailabilityGap> {
        self.end_until(u64::MAX);
        self.close_span();
        for gap in &mut self.gaps {
            let overlapping = faults.iter().filter(|fault| overlaps(fault, gap));
            gap.during_faults = overlapping.map(|fault| fault.fault).collect();
        }
        self.gaps
    }

    /// Takes the completions up to and including this time.
    fn end_until(&mut self, until_ns: u64) {
        while let Some(&Reverse((at_ns, ending))) = self.endings.peek().filter(|next| next.0.0 <= until_ns) {
            self.endings.pop();
            self.waiting -= 1;
            self.now_ns = at_ns;
            // A client that gave up received no response, so the gap continues.
            if ending == WaitEnd::Answered {
                self.close_span();
                self.since_ns = (self.waiting > 0).then_some(at_ns);
            }
        }
    }

    fn close_span(&mut self) {
        let end_ns = self.now_ns;
        if let Some(start_ns) = self.since_ns.filter(|start| end_ns.saturating_sub(*start) >= self.min_gap_ns)
        {
            self.gaps.push(AvailabilityGap { start_ns, end_ns, during_faults: Vec::new() });
        }
    }
}

/// The periods during which clients were waiting and none received a response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AvailabilityGapSummary {
    /// The minimum length of a gap. Shorter ones are ignored.
    pub min_gap_ns: u64,
    /// The length of the longest gap; 0 if there is none.
    pub longest_gap_ns: u64,
    /// All gaps, in chronological order.
    pub gaps: Vec<AvailabilityGap>,
}

impl Details for AvailabilityGapSummary {}
