//! The metrics of a run that are compared with a baseline.

use ordalia_judge::FailoverOutcome;
use ordalia_store::metrics::MetricKind;
use ordalia_store::metrics::comparison::MetricDirection;
use ordalia_store::metrics::comparison::MetricUnit::{Fraction, Microseconds, Milliseconds};
use ordalia_store::metrics::statistics::median;
use serde::{Deserialize, Serialize};

use crate::Row;
use crate::gate::change::Scale;

ordalia_node::named! {
    /// A metric that is compared with a baseline.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Metric {
        /// The fraction of steady-state requests that ended in an error, from 0 to 1.
        ErrorRate = "error rate",
        /// The fraction of due failovers that did not happen, from 0 to 1.
        MissedFailovers = "missed failovers",
        /// The fraction of all operations that received a response, from 0 to 1.
        ResponseRate = "response rate",
        /// The median recovery time after the faults and heals of a run, in milliseconds.
        RecoveryMs = "recovery time",
        /// The median latency in the steady state, in milliseconds.
        P50Ms = "median latency",
        /// The 99th percentile of the latency in the steady state, in milliseconds.
        P99Ms = "p99 latency",
    }
}

impl Metric {
    /// Returns this metric's value for a run, or `None` if it was not measured.
    pub fn measure(self, run: &Row) -> Option<f64> {
        let metrics = run.metrics.as_ref()?;
        // A run whose faults never pause has no steady state.
        let latency =
            metrics.steady.map(|steady| steady.latency).or(metrics.latency.map(|all| all.invocation));
        match self {
            Self::ErrorRate => Some(metrics.steady?.error_rate),
            Self::MissedFailovers => {
                let attempts = &run.coverage.as_ref()?.failover_attempts;
                let due = attempts
                    .iter()
                    .filter(|attempt| attempt.outcome != FailoverOutcome::Inconclusive)
                    .count();
                let missed = attempts.iter().filter(|attempt| attempt.is_miss()).count();
                (due > 0).then(|| missed as f64 / due as f64)
            }
            Self::ResponseRate => {
                (metrics.ok + metrics.fail + metrics.info > 0).then_some(metrics.response_rate)
            }
            Self::RecoveryMs => {
                let recoveries = metrics.after.iter().filter_map(|after| after.recovery_ms);
                median(&recoveries.collect::<Vec<_>>())
            }
            Self::P50Ms => Some(latency?.p50_us / 1000.0),
            Self::P99Ms => Some(latency?.p99_us / 1000.0),
        }
    }

    pub(super) fn scale(self) -> Scale {
        match self {
            Self::ErrorRate => Scale::fraction(0.01, 0.03),
            Self::MissedFailovers => Scale::fraction(0.05, 0.25),
            Self::ResponseRate => Scale::fraction(0.05, 0.15).inverted(),
            Self::RecoveryMs => Scale::ratio(Milliseconds, 200.0, 1.5, 2.5),
            Self::P50Ms => Scale { is_strict: true, ..Scale::ratio(Milliseconds, 0.5, 1.25, 1.75) },
            Self::P99Ms => Scale::ratio(Milliseconds, 5.0, 1.5, 3.0),
        }
    }
}

/// What a cell's metrics are compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Basis {
    /// Interleaved runs of the base commit.
    Base,
    /// A baseline from this machine, or in virtual time.
    SameMachine,
    /// A baseline from another machine.
    OtherMachine,
}

/// A metric of any workload, or of one.
#[derive(Clone, Debug)]
pub(super) enum Quantity {
    General(Metric),
    Workload(MetricKind),
    /// The 10th percentile of the latency in the steady state, in milliseconds. A busy machine adds the same delay to the medians
    /// of the base and the head, which shrinks their ratio. The fastest requests escape most of that delay.
    P10Ms,
}

impl Quantity {
    /// Returns the headline metrics of the runs' workload that have a better direction, and then the general metrics.
    pub fn all<'a>(runs: impl Iterator<Item = &'a Row>) -> Vec<Self> {
        let mut kinds = MetricKind::all(runs.filter_map(|run| run.metrics.as_deref()));
        kinds.retain(|kind| {
            kind.is_of_workload() && kind.is_headline && kind.better != MetricDirection::Neither
        });
        kinds
            .into_iter()
            .map(Self::Workload)
            .chain(Metric::ALL.map(Self::General))
            .chain([Self::P10Ms])
            .collect()
    }

    pub fn name(&self) -> &str {
        match self {
            Self::General(metric) => metric.name(),
            Self::Workload(kind) => &kind.title,
            Self::P10Ms => "p10 latency",
        }
    }

    pub fn measure(&self, run: &Row) -> Option<f64> {
        match self {
            Self::General(metric) => metric.measure(run),
            Self::Workload(kind) => kind.of(run.metrics.as_ref()?).filter(|value| *value >= 0.0),
            Self::P10Ms => Some(run.metrics.as_ref()?.steady?.p10_us? / 1000.0),
        }
    }

    /// Returns true if a slower or busier machine makes the quantity worse.
    pub fn depends_on_machine(&self) -> bool {
        !matches!(self, Self::General(Metric::ErrorRate | Metric::MissedFailovers))
    }

    /// Returns how the quantity is compared, or `None` if it cannot be.
    pub fn scale(&self, basis: Basis) -> Option<Scale> {
        Some(match (self, basis) {
            // Requests fail for as long as a node takes to restart.
            (Self::General(Metric::ResponseRate), Basis::OtherMachine) => {
                Scale::fraction(0.2, 0.35).inverted()
            }
            (_, Basis::OtherMachine) if self.depends_on_machine() => return None,
            (Self::General(Metric::P50Ms) | Self::P10Ms, Basis::Base) => {
                Scale { is_strict: true, ..Scale::ratio(Milliseconds, 0.1, 1.2, 1.5) }
            }
            (Self::P10Ms, _) => return None,
            (Self::General(metric), _) => metric.scale(),
            (Self::Workload(kind), _) => {
                let scale = match kind.unit {
                    Fraction => Scale::fraction(0.05, 0.15),
                    Milliseconds => Scale::ratio(kind.unit, 5.0, 1.5, 2.5),
                    Microseconds => Scale::ratio(kind.unit, 5_000.0, 1.5, 2.5),
                    _ => Scale::ratio(kind.unit, 2.0, 1.5, 2.5),
                };
                if kind.better == MetricDirection::Higher { scale.inverted() } else { scale }
            }
        })
    }
}
