//! The writes that were acknowledged or failed during the load phase.

use std::ops::Range;

use ordalia_history::verdict::only_reads;
use ordalia_history::{FaultEffect, FaultWindow, Outcome};
use ordalia_node::NodeId;
use ordalia_store::record::{CLIENT_ASSERTION, CLIENT_ENDED, CLIENT_EXCEPTION};

use crate::run::StreamedRun;

/// How long a write may stay in the operating system's cache. Linux writes dirty pages back after 30 s.
const AT_RISK_NS: u64 = 30_000_000_000;

/// Errors that originate in the client program rather than in a node.
const CLIENT_ERRORS: [&str; 3] = [CLIENT_ASSERTION, CLIENT_ENDED, CLIENT_EXCEPTION];

/// A completed write. Times are in nanoseconds since the start of the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Write {
    pub completed_ns: u64,
    pub invoked_ns: u64,
    /// The node that received the write, if recorded.
    pub node: Option<NodeId>,
}

pub(super) struct Writes {
    /// The writes in order of acknowledgement.
    acknowledged: Vec<Write>,
    /// The writes that ended in a server error or a timeout, in order of invocation.
    failed: Vec<Write>,
    /// Whether any client attempted a write during the load. If none did, the workload is read-only, and faults count
    /// towards coverage even though no data is at risk.
    has_attempts: bool,
    pub load_end_ns: u64,
}

impl Writes {
    pub fn new(run: &StreamedRun<'_>) -> Self {
        let load_end_ns = run.info.phases.first().map_or(u64::MAX, |load| load.end_ns);
        let mut acknowledged = Vec::new();
        let mut failed = Vec::new();
        let mut has_attempts = false;
        run.history.each(&mut |operation| {
            if only_reads(&operation.f, &operation.input) {
                return;
            }
            has_attempts |= operation.is_client() && operation.invoked_ns <= load_end_ns;
            let Some(completed_ns) = operation.completed_ns.filter(|ns| *ns <= load_end_ns) else { return };
            let node = operation.node.as_deref().and_then(|name| name.parse().ok());
            let write = Write { completed_ns, invoked_ns: operation.invoked_ns, node };
            if operation.outcome == Outcome::Ok {
                acknowledged.push(write);
            } else if !operation.is_refused() && !CLIENT_ERRORS.iter().any(|kind| operation.has_error(kind)) {
                failed.push(write);
            }
        });
        acknowledged.sort_unstable();
        Self { acknowledged, failed, has_attempts, load_end_ns }
    }

    /// Returns the failed writes that were invoked within a time span.
    pub fn failed_within(&self, span_ns: Range<u64>) -> impl Iterator<Item = &Write> {
        let start = self.failed.partition_point(|write| write.invoked_ns < span_ns.start);
        self.failed[start..].iter().take_while(move |write| write.invoked_ns < span_ns.end)
    }

    /// The time of the first acknowledgement.
    pub fn first_ns(&self) -> Option<u64> {
        self.acknowledged.first().map(|write| write.completed_ns)
    }

    /// The writes that were acknowledged within a time span.
    pub fn within(&self, span_ns: Range<u64>) -> &[Write] {
        let start = self.count_before(span_ns.start);
        &self.acknowledged[start..self.count_before(span_ns.end).max(start)]
    }

    /// Returns whether any write acknowledged in a time span satisfies `is_counted`. Always true for a read-only
    /// workload.
    pub fn any_within(&self, span_ns: Range<u64>, is_counted: impl Fn(&Write) -> bool) -> bool {
        !self.has_attempts || self.within(span_ns).iter().any(is_counted)
    }

    /// Returns the acknowledged writes that a fault could lose. A power loss threatens recent writes, and a kill
    /// threatens all earlier ones. Other faults also threaten the writes made while they are active.
    pub fn at_risk(&self, window: &FaultWindow) -> &[Write] {
        if window.has(FaultEffect::LosesUnsyncedData) {
            self.within(window.start_ns.saturating_sub(AT_RISK_NS)..window.start_ns)
        } else if window.has(FaultEffect::KeepsDown) {
            self.within(0..window.start_ns)
        } else {
            self.within(0..window.end_ns.unwrap_or(u64::MAX))
        }
    }

    /// Returns whether a fault put data at risk. Always true for a read-only workload.
    pub fn is_exposed_to(&self, window: &FaultWindow) -> bool {
        !self.has_attempts || !self.at_risk(window).is_empty()
    }

    fn count_before(&self, time_ns: u64) -> usize {
        self.acknowledged.partition_point(|write| write.completed_ns < time_ns)
    }
}
