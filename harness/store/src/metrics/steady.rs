//! The steady state of a run: the requests that a node received after it had recovered, while no fault was active.
//!
//! How many requests a fault disturbs depends on how quickly the machine restarts a process. Leaving them out gives an error rate
//! that can be compared between machines, and latencies that vary little between runs.

use std::collections::BTreeMap;

use ordalia_history::verdict::Interval;
use ordalia_history::{FaultWindow, Name, Operation, Outcome};
use serde::{Deserialize, Serialize};

use crate::metrics::{Latencies, Quantiles};
use crate::record::{CLIENT_ENDED, RunInfo};

/// A steady state with fewer requests is too short to measure.
const MIN_REQUESTS: u64 = 10;

/// A longer sequence of errors at one node is an outage, which availability measures. Only its first errors count here.
const MAX_CONSECUTIVE_ERRORS: u64 = 3;

/// Timeouts count as errors only if the client timeout is this many times the median latency and the p99 latency. On a machine
/// that is merely slow, successful requests come close to the timeout as well.
const MEDIAN_HEADROOM: f64 = 10.0;
const P99_HEADROOM: f64 = 2.0;

/// The requests in the load phase that overlapped no fault, at nodes that had served a request since the previous fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SteadyState {
    /// The fraction of these requests that ended in an error, from 0 to 1. A rejection caused by the object's state is not an
    /// error.
    pub error_rate: f64,
    /// The latency of those that succeeded, from their invocation.
    pub latency: Quantiles,
    /// The 10th percentile of that latency, in microseconds. The fastest requests are the least affected by a busy machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p10_us: Option<f64>,
}

/// A node that has recovered from the latest fault.
struct RecoveredNode {
    /// When its first request succeeded, in nanoseconds since the start of the load.
    since_ns: u64,
    consecutive_errors: u64,
}

/// Computes a [`SteadyState`] from operations in order of invocation.
pub(super) struct SteadyStateMeter<'a> {
    info: &'a RunInfo,
    load_end_ns: u64,
    /// The faults that have not started yet, in order.
    upcoming: &'a [FaultWindow],
    /// The latest end of any fault that has started.
    healed_ns: u64,
    recovered: BTreeMap<Option<Name>, RecoveredNode>,
    responses: u64,
    errors: u64,
    timeouts: u64,
    latencies: Latencies,
}

impl<'a> SteadyStateMeter<'a> {
    /// Creates a meter for a run with these faults and this many operations.
    pub fn new(info: &'a RunInfo, faults: &'a [FaultWindow], operations: usize) -> Self {
        Self {
            info,
            load_end_ns: info.phases.first().map_or(u64::MAX, |load| load.end_ns),
            upcoming: faults,
            healed_ns: 0,
            recovered: BTreeMap::new(),
            responses: 0,
            errors: 0,
            timeouts: 0,
            latencies: Latencies::for_run(operations),
        }
    }

    pub fn add(&mut self, operation: &Operation) {
        let Some(span) = self.undisturbed_span(operation) else { return };
        let Some(node) = self.recovered.get_mut(&operation.node) else {
            if operation.outcome == Outcome::Ok {
                let node = RecoveredNode { since_ns: span.end_ns, consecutive_errors: 0 };
                self.recovered.insert(operation.node.clone(), node);
            }
            return;
        };
        if span.start_ns < node.since_ns {
            return;
        }

        let latency_ns = span.end_ns.saturating_sub(span.start_ns);
        if operation.received_response() {
            node.consecutive_errors = 0;
            self.responses += 1;
            if operation.outcome == Outcome::Ok {
                self.latencies.add(latency_ns);
            }
            return;
        }

        node.consecutive_errors += 1;
        if node.consecutive_errors > MAX_CONSECUTIVE_ERRORS || operation.has_error(CLIENT_ENDED) {
            return;
        }
        if latency_ns / 1_000_000 < self.info.client_timeout_ms() {
            self.errors += 1;
        } else if self.info.stalled_ns(span) == 0 {
            self.timeouts += 1;
        }
    }

    /// Returns an operation's time span, unless it overlaps a fault or the end of the load.
    fn undisturbed_span(&mut self, operation: &Operation) -> Option<Interval> {
        while let [fault, later @ ..] = self.upcoming
            && fault.start_ns <= operation.invoked_ns
        {
            self.healed_ns = self.healed_ns.max(fault.end_ns.unwrap_or(u64::MAX));
            self.recovered.clear();
            self.upcoming = later;
        }
        let span = Interval { start_ns: operation.invoked_ns, end_ns: operation.completed_ns? };
        let next_fault_ns = self.upcoming.first().map_or(u64::MAX, |fault| fault.start_ns);
        (span.start_ns >= self.healed_ns && span.end_ns <= next_fault_ns.min(self.load_end_ns))
            .then_some(span)
    }

    /// Returns `None` if the steady state had too few requests.
    pub fn finish(self) -> Option<SteadyState> {
        let latency = Quantiles::new(&self.latencies)?;
        let min_timeout_us = f64::max(MEDIAN_HEADROOM * latency.p50_us, P99_HEADROOM * latency.p99_us);
        let has_headroom = min_timeout_us <= 1e3 * self.info.client_timeout_ms() as f64;
        let errors = if has_headroom { self.errors + self.timeouts } else { self.errors };
        let requests = self.responses + errors;
        let p10_us = self.latencies.quantiles([0.1]).map(|[ns]| ns as f64 / 1e3);
        (requests >= MIN_REQUESTS).then(|| SteadyState {
            error_rate: errors as f64 / requests as f64,
            latency,
            p10_us,
        })
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::{History, OperationSource};
    use ordalia_history::{Event, EventType, Process};

    use super::*;

    /// The error rate of 101 consecutive requests, of which the first is sent during a fault.
    fn error_rate(fails: impl Fn(u64) -> bool) -> f64 {
        let mut events = Vec::new();
        for number in 0..=100 {
            let outcome = if fails(number) { EventType::Fail } else { EventType::Ok };
            for (index, kind) in [(2 * number, EventType::Invoke), (2 * number + 1, outcome)] {
                events.push(Event::new(index, index, Process::Client(0), kind, "write".into(), 1.into()));
            }
        }
        let fault = serde_json::json!({"fault": 0, "kind": "kill", "label": "", "start_ns": 0, "end_ns": 1});
        let faults = [serde_json::from_value(fault).unwrap()];
        let info = RunInfo::default();
        let mut meter = SteadyStateMeter::new(&info, &faults, 101);
        History::new(events).unwrap().each(&mut |operation| meter.add(operation));
        meter.finish().unwrap().error_rate
    }

    /// The error rate with a client timeout of 1 s, if every tenth request hangs and every ninth takes `tail_ms`.
    fn error_rate_with_hangs(tail_ms: u64) -> f64 {
        let mut events = Vec::new();
        for number in 0..=100 {
            let (latency_ms, outcome) = match number {
                _ if number % 10 == 5 => (1_000, EventType::Info),
                _ if number % 9 == 0 => (tail_ms, EventType::Ok),
                _ => (5, EventType::Ok),
            };
            let start_ms = 2_000 * number;
            for (index, ms, kind) in
                [(2 * number, start_ms, EventType::Invoke), (2 * number + 1, start_ms + latency_ms, outcome)]
            {
                events.push(Event::new(
                    index,
                    ms * 1_000_000,
                    Process::Client(number),
                    kind,
                    "write".into(),
                    1.into(),
                ));
            }
        }
        let mut info = RunInfo::default();
        info.plan.client_timeout = Some(std::time::Duration::from_secs(1));
        let mut meter = SteadyStateMeter::new(&info, &[], 101);
        History::new(events).unwrap().each(&mut |operation| meter.add(operation));
        meter.finish().unwrap().error_rate
    }

    #[test]
    fn hangs_count_unless_successful_requests_approach_the_timeout() {
        assert_eq!([300, 700].map(error_rate_with_hangs), [0.1, 0.0]);
    }

    #[test]
    fn sporadic_errors_count() {
        assert_eq!(error_rate(|number| number % 10 == 5), 10.0 / 99.0);
    }

    #[test]
    fn errors_during_a_slow_restart_do_not_count() {
        assert_eq!(error_rate(|number| (1..60).contains(&number)), 0.0);
    }

    #[test]
    fn an_outage_counts_as_a_few_errors() {
        assert_eq!(error_rate(|number| (20..62).contains(&number)), 3.0 / 60.0);
    }
}
