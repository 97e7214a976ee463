//! The result of a simulated test, with the same records as a real one.

use std::ops::Range;

use ordalia_history::Event;
use ordalia_store::record::{DiskTotals, FaultRecord, LinkTotals, RunInfo, StatusSample};
use serde::{Deserialize, Serialize};

use crate::TraceEvent;

/// The records of a simulated test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SimRun {
    /// The settings, phases and node deaths, as in `run.json`. The caller adds the version, the command and the name
    /// of the workload.
    pub info: RunInfo,
    /// The history. Times are relative to the start of the load phase.
    pub events: Vec<Event>,
    /// The fault log.
    pub faults: Vec<FaultRecord>,
    /// Node statuses, sampled five times per second. Unless full statuses were requested, this contains only
    /// the voters' roles.
    pub status: Vec<StatusSample>,
    /// Message counts per link.
    pub links: Vec<LinkTotals>,
    /// The number of commits on the disk of each node.
    pub disks: Vec<DiskTotals>,
    /// The trace, which is empty unless requested. Times are relative to the start of the simulation.
    pub trace: Vec<TraceEvent>,
    /// The times between which the trace of a long stored run lacks most events.
    #[serde(skip)]
    pub trace_gap: Option<Range<u64>>,
    /// The start of the load, in nanoseconds since the start of the simulation.
    pub load_start_ns: u64,
    /// A checksum over all events in order. Equal runs have equal checksums.
    pub digest: u64,
    /// The amount of virtual time, events, messages and operations that was simulated.
    pub effort: SimStats,
    /// What the nodes printed. Only an engine that runs in another process records it, together with the trace.
    #[serde(skip)]
    pub output: String,
}

/// How much was simulated in a test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SimStats {
    /// Virtual time, in nanoseconds.
    pub virtual_ns: u64,
    /// The number of events that the simulator handled.
    pub events: u64,
    /// The number of messages that nodes received.
    pub messages: u64,
    /// The number of operations that clients invoked.
    pub operations: u64,
}

/// Describes the first difference between two runs, or returns `None` if they are identical. If both have
/// traces, the description identifies the event.
pub fn first_difference(first: &SimRun, second: &SimRun) -> Option<String> {
    let events = first.trace.iter().zip(&second.trace).enumerate();
    if let Some((at, (in_first, in_second))) = events.into_iter().find(|(_, (left, right))| left != right) {
        return Some(format!(
            "event {at} differs: {in_first:?} in the first run, {in_second:?} in the second"
        ));
    }
    if first.trace.len() != second.trace.len() {
        return Some(format!(
            "the first run has {} events, the second {}",
            first.trace.len(),
            second.trace.len()
        ));
    }
    let parts = [
        ("the histories", first.events == second.events),
        ("the faults", first.faults == second.faults),
        ("the node statuses", first.status == second.status),
        ("the link totals", first.links == second.links),
        ("the checksums", first.digest == second.digest),
    ];
    let part = parts.iter().find(|(_, same)| !same).map(|(what, _)| *what);
    part.or_else(|| (first != second).then_some("the run records")).map(|what| format!("{what} differ"))
}
