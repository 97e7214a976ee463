//! What a system was exposed to: which operations overlapped which faults, and the largest sizes and durations.
//!
//! Everything is measured from the run's records rather than its settings, so a setting with no effect is not counted.

use std::collections::BTreeMap;

use ordalia_history::verdict::{only_reads, operation_kind};
use ordalia_history::{FaultEffect, FaultWindow, Outcome, Value};
use serde::{Deserialize, Serialize};

use super::faults::EffectiveFaults;
use crate::run::StreamedRun;

/// An operation overlaps a fault if its response arrives during the fault, or at most this long before it starts.
const LEAD_NS: u64 = 1_000_000_000;

/// The operation and fault combinations, sizes and durations that one or more runs exercised.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exposure {
    /// The number of effective faults that overlapped a response, keyed by operation type and then by fault name.
    pub faults_by_operation: BTreeMap<String, BTreeMap<String, u64>>,
    /// The size of the largest acknowledged value, in bytes.
    pub value_bytes: u64,
    /// The total size of the values written in one run, including the preload, in bytes.
    pub written_bytes: u64,
    /// The number of small keys that one run has preloaded.
    #[serde(default)]
    pub keys: u64,
    /// The longest time that a node was down, paused or partitioned, in nanoseconds.
    pub outage_ns: u64,
    /// The longest process uptime under load, in nanoseconds.
    pub process_age_ns: u64,
}

impl Exposure {
    /// Measures the exposure of a run whose load phase ended at `load_end_ns`.
    pub(super) fn measure(run: &StreamedRun<'_>, faults: &EffectiveFaults<'_>, load_end_ns: u64) -> Self {
        let mut exposure = Self { value_bytes: run.info.largest_value_bytes.unwrap_or(0), ..Self::default() };
        if run.info.preload_error.is_none() {
            exposure.written_bytes = run.info.plan.preload.map_or(0, |preload| preload.0);
            exposure.keys = run.info.plan.preload_keys.unwrap_or(0);
        }

        let mut responses_ns = BTreeMap::<String, Vec<u64>>::new();
        run.history.each_of_clients(&mut |operation| {
            let Some(time_ns) = operation.completed_ns else { return };
            if !operation.received_response() {
                return;
            }
            let kind = operation_kind(&operation.f, &operation.input);
            responses_ns.entry(kind.to_owned()).or_default().push(time_ns);
            if operation.outcome == Outcome::Ok && !only_reads(&operation.f, &operation.input) {
                let bytes = written_bytes(&operation.f, &operation.input);
                exposure.written_bytes = exposure.written_bytes.saturating_add(bytes);
            }
        });

        for (operation, mut times_ns) in responses_ns {
            times_ns.sort_unstable();
            let counts = exposure.faults_by_operation.entry(operation).or_default();
            for fault in faults.counted().filter(|fault| overlaps(&times_ns, &fault.window, load_end_ns)) {
                *counts.entry(fault.timed.fault.evidence_name().to_owned()).or_default() += 1;
            }
        }
        for fault in faults.counted().filter(|fault| fault.timed.outage().is_some()) {
            let length_ns = fault.active_ns.end.min(load_end_ns).saturating_sub(fault.active_ns.start);
            exposure.outage_ns = exposure.outage_ns.max(length_ns);
        }
        exposure.process_age_ns = process_age_ns(run, faults, load_end_ns);
        exposure
    }

    /// Merges in another run's exposure, summing the counts and keeping the larger of each size and duration.
    pub fn add(&mut self, other: &Self) {
        for (operation, faults) in &other.faults_by_operation {
            let counts = self.faults_by_operation.entry(operation.clone()).or_default();
            for (fault, count) in faults {
                let total = counts.entry(fault.clone()).or_default();
                *total = total.saturating_add(*count);
            }
        }
        self.value_bytes = self.value_bytes.max(other.value_bytes);
        self.written_bytes = self.written_bytes.max(other.written_bytes);
        self.keys = self.keys.max(other.keys);
        self.outage_ns = self.outage_ns.max(other.outage_ns);
        self.process_age_ns = self.process_age_ns.max(other.process_age_ns);
    }
}

/// Returns whether any response arrived during a fault or just before it. `responses_ns` must be sorted.
fn overlaps(responses_ns: &[u64], fault: &FaultWindow, load_end_ns: u64) -> bool {
    let first = responses_ns.partition_point(|time_ns| *time_ns < fault.start_ns.saturating_sub(LEAD_NS));
    responses_ns.get(first).is_some_and(|time_ns| *time_ns <= fault.end_ns.unwrap_or(load_end_ns))
}

/// Returns the size of the value that an operation writes, or of the largest value if it is a transaction.
fn written_bytes(f: &str, input: &Value) -> u64 {
    match input {
        // A cas is `[expected, new]`, and writes only the new value.
        Value::Array(arguments) if f == "cas" => arguments.last().map_or(0, |value| written_bytes("", value)),
        Value::Array(parts) => parts.iter().map(|part| written_bytes("", part)).max().unwrap_or(0),
        Value::String(text) => text.len() as u64,
        Value::Null => 0,
        other => other.to_string().len() as u64,
    }
}

/// Returns the longest uptime of any process during the load phase.
pub(super) fn process_age_ns(run: &StreamedRun<'_>, faults: &EffectiveFaults<'_>, load_end_ns: u64) -> u64 {
    let windows = Vec::from_iter(faults.effective.iter().map(|fault| &fault.window));
    let nodes = ordalia_node::NodeId::all(run.info.nodes);
    nodes.iter().map(|node| longest_uptime_ns(&node.to_string(), &windows, load_end_ns)).max().unwrap_or(0)
}

/// Returns the longest part of the load phase in which no fault killed `node`. `faults` must be sorted by start time.
fn longest_uptime_ns(node: &str, faults: &[&FaultWindow], load_end_ns: u64) -> u64 {
    let mut longest_ns = 0;
    let mut started_ns = 0;
    for fault in faults {
        if fault.has(FaultEffect::EndsProcess) && fault.nodes.iter().any(|target| target == node) {
            longest_ns = longest_ns.max(fault.start_ns.min(load_end_ns).saturating_sub(started_ns));
            started_ns = started_ns.max(fault.end_ns.unwrap_or(load_end_ns));
        }
    }
    longest_ns.max(load_end_ns.saturating_sub(started_ns))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const SECOND: u64 = 1_000_000_000;

    fn kill(node: &str, start_s: u64, end_s: u64) -> FaultWindow {
        FaultWindow {
            fault: 0,
            kind: "kill".to_owned(),
            effects: vec![FaultEffect::EndsProcess],
            label: String::new(),
            nodes: vec![node.to_owned()],
            start_ns: start_s * SECOND,
            end_ns: Some(end_s * SECOND),
        }
    }

    #[test]
    fn response_overlaps_a_fault_only_during_or_just_before_it() {
        let is_met = |time_s: u64| overlaps(&[time_s * SECOND], &kill("n1", 5, 7), 20 * SECOND);
        assert_eq!([3, 4, 7, 8].map(is_met), [false, true, true, false]);
    }

    #[test]
    fn uptime_ignores_restarts_of_other_nodes() {
        let faults = [&kill("n1", 2, 3), &kill("n2", 5, 6), &kill("n1", 9, 10)];
        assert_eq!(longest_uptime_ns("n1", &faults, 12 * SECOND), 6 * SECOND);
    }

    #[test]
    fn cas_writes_only_its_new_value() {
        assert_eq!(written_bytes("cas", &json!(["a long value", "new"])), 3);
    }
}
