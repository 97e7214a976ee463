//! The metrics of one run.

use std::time::Duration;

use ordalia_history::Outcome;
use ordalia_history::verdict::{AvailabilityGap, Metric, OperationSource, ResponsesAfterFaults};
use serde::{Deserialize, Serialize};

use crate::metrics::elections::Elections;
use crate::metrics::faults::{FaultImpact, after};
use crate::metrics::latency::Latency;
use crate::metrics::load::Load;
use crate::metrics::steady::{SteadyState, SteadyStateMeter};
use crate::record::{DiskTotals, LinkTotals, RunInfo, StatusSample};

/// The minimum length of an unavailable time span. Verdicts use half a second, but most elections are shorter, and
/// metrics must show them.
pub const MIN_GAP: Duration = Duration::from_millis(100);

/// The maximum median start delay before a run is considered saturated.
pub const MAX_MEDIAN_LAG: Duration = Duration::from_millis(250);

/// The parts of a recorded run from which the metrics are computed.
#[derive(Clone, Copy)]
pub struct RunRecord<'a> {
    /// The settings and phases of the run.
    pub info: &'a RunInfo,
    /// The operations and the faults. Node events are left out of all metrics.
    pub history: &'a dyn OperationSource,
    /// The status of the nodes, in order of time. May be empty.
    pub status: &'a [StatusSample],
    /// The totals of the run's links. Empty if unknown.
    pub links: &'a [LinkTotals],
    /// The totals of the run's disks. Empty if unknown.
    pub disks: &'a [DiskTotals],
    /// The metrics that the workload's checkers have measured.
    pub workload: &'a [Metric],
}

/// The metrics for one run. Unless stated otherwise, they cover client operations in the load phase and
/// exclude the final phase.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Metrics {
    /// The workload's own metrics, the most important first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workload: Vec<Metric>,
    /// Whether a violation or an error ended the load early. Such a run says nothing about performance.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stopped_early: bool,
    /// The number of operations that succeeded.
    pub ok: u64,
    /// Operations that certainly had no effect.
    pub fail: u64,
    /// The number of operations with an unknown outcome.
    pub info: u64,
    /// The duration of the load phase in seconds. This equals the time limit unless the load ended early.
    pub load_s: f64,
    /// The throughput: successful operations per second of the load.
    pub ok_per_s: f64,
    /// The latency of the ok operations. `None` if there were none.
    pub latency: Option<Latency>,
    /// The latency at each of the [`PERCENTILES`](super::PERCENTILES), in microseconds. At a fixed rate, it counts from the intended
    /// start. Empty if no operation succeeded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub percentiles_us: Vec<f64>,
    /// The error rate and latency between faults. `None` if too few requests were sent then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steady: Option<SteadyState>,
    /// Total unavailability in milliseconds: the sum of all periods of at least [`MIN_GAP`] in which a client
    /// was waiting and no client received a response. A rejection caused by the object's state counts as a
    /// response.
    pub unavailable_ms: u64,
    /// The longest unavailable time span, in milliseconds. 0 if there was none.
    pub longest_outage_ms: u64,
    /// The fraction of the load phase during which the system was available, from 0 to 1. Zero if no
    /// operation received a response.
    pub availability: f64,
    /// The fraction of operations that received a response, from 0 to 1. Clients that are rejected
    /// immediately send more requests, so this is lower than availability for a system that fails fast.
    pub response_rate: f64,
    /// Unavailability and recovery after each fault and each heal, in order of time.
    pub after: Vec<FaultImpact>,
    /// The recovery time of the cluster after all faults were healed, in milliseconds. `None` if the run ended
    /// before.
    pub heal_ms: Option<u64>,
    /// Inter-node messages per ok operation over the whole run. If the run recorded its traffic, this is
    /// instead node and service messages per invoked operation.
    pub messages_per_op: Option<f64>,
    /// Bytes between the nodes per ok operation, over the whole run.
    pub bytes_per_op: Option<f64>,
    /// Fsyncs of all nodes per ok operation, over the whole run.
    pub fsyncs_per_op: Option<f64>,
    /// Whether the number of fsyncs is a lower bound, because a node was killed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fsyncs_at_least: bool,
    /// The increase of the highest term during the load, which is the number of elections that began. `None` for
    /// systems without terms.
    pub elections: Option<u64>,
    /// The mean lateness of the controller's timers over the whole run, in microseconds. This reflects the
    /// machine rather than the system under test. `None` in virtual time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller_delay_us: Option<u64>,
}

impl Metrics {
    /// Returns true if the clients could not keep their rate: half of the successful operations were late by more than
    /// [`MAX_MEDIAN_LAG`]. The throughput is then the limit of the system or of the clients, and latencies include queueing.
    pub fn is_saturated(&self) -> bool {
        let Some(Latency { invocation, intended: Some(intended) }) = &self.latency else { return false };
        intended.p50_us - invocation.p50_us > MAX_MEDIAN_LAG.as_micros() as f64
    }
}

/// Computes a run's metrics.
pub fn metrics(run: &RunRecord<'_>) -> Metrics {
    let faults = run.history.faults();
    let mut load = Load::new(run.info, run.history.operation_count());
    let mut steady = SteadyStateMeter::new(run.info, &faults, run.history.operation_count());
    // These are of the whole run: the last faults are healed after the load, and the final phase shows the recovery.
    let mut responses = ResponsesAfterFaults::after(&faults);
    let mut all_ok = 0_u64;
    run.history.each_of_clients(&mut |operation| {
        load.add(operation);
        steady.add(operation);
        responses.add(operation);
        all_ok += u64::from(operation.outcome == Outcome::Ok);
    });
    let mut elections = Elections::new(run.info);
    for sample in run.status {
        elections.add(sample);
    }

    let length_ns = load.length_ns();
    let latency = load.latency();
    let percentiles_us = load.percentiles_us();
    // A finite workload also ends early, but it has then done all of its work.
    let stopped_early = load.is_short() && (run.info.was_cut_short || run.info.ended_early.is_some());
    let Load { ok, fail, info, answered, gaps, .. } = load;
    let load_s = length_ns as f64 / 1e9;
    let outages = gaps.finish(&faults);
    let lengths = || outages.iter().map(AvailabilityGap::length_ns);
    // The last outage can outlast the load.
    let in_load = |gap: &AvailabilityGap| gap.end_ns.min(length_ns).saturating_sub(gap.start_ns);
    let unavailable_in_load_ns: u64 = outages.iter().map(in_load).sum();
    // A total of 0 means that it was not counted.
    let per_op = |total: u64| (total > 0 && all_ok > 0).then(|| total as f64 / all_ok as f64);
    Metrics {
        workload: run.workload.to_vec(),
        stopped_early,
        percentiles_us,
        ok,
        fail,
        info,
        load_s,
        ok_per_s: ok as f64 / load_s,
        latency,
        steady: steady.finish(),
        unavailable_ms: lengths().sum::<u64>() / 1_000_000,
        longest_outage_ms: lengths().max().unwrap_or(0) / 1_000_000,
        availability: if answered == 0 {
            0.0
        } else {
            1.0 - unavailable_in_load_ns as f64 / length_ns as f64
        },
        response_rate: answered as f64 / (ok + fail + info).max(1) as f64,
        after: after(&faults, &responses, &outages, length_ns),
        heal_ms: run.info.heal.as_ref().map(|heal| heal.took_ms),
        messages_per_op: match run.info.traffic {
            Some(traffic) => traffic.server_messages_per_op(),
            None => per_op(run.links.iter().map(|link| link.messages).sum()),
        },
        bytes_per_op: per_op(run.links.iter().map(|link| link.bytes).sum()),
        fsyncs_per_op: per_op(run.disks.iter().map(|disk| disk.fsyncs).sum()),
        fsyncs_at_least: run.disks.iter().any(|disk| disk.at_least),
        elections: elections.count(),
        controller_delay_us: run.info.controller_delay_us,
    }
}
