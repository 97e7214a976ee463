//! The metrics of a run that are compared with a baseline.

use ordalia_judge::FailoverOutcome;
use ordalia_store::metrics::comparison::MetricUnit::Milliseconds;
use ordalia_store::metrics::statistics::median;
use serde::{Deserialize, Serialize};

use crate::JobResult;
use crate::gate::change::{Scale, Transform};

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
    pub fn measure(self, run: &JobResult) -> Option<f64> {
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
            Self::ResponseRate => Scale { transform: Transform::Negation, ..Scale::fraction(0.05, 0.15) },
            Self::RecoveryMs => Scale::ratio(Milliseconds, 200.0, 1.5, 2.5),
            Self::P50Ms => Scale::ratio(Milliseconds, 0.5, 1.25, 1.75),
            Self::P99Ms => Scale::ratio(Milliseconds, 5.0, 1.5, 3.0),
        }
    }

    /// Returns true if the metric is a duration, which cannot be compared between machines.
    pub(super) fn is_duration(self) -> bool {
        self.scale().unit == Milliseconds
    }

    /// Returns how much a busier or different machine could worsen the score of a metric whose baseline value is `before`.
    /// `delay_ms` is how much later than in the baseline the controller's timers fired, on average.
    pub(super) fn machine_allowance(self, before: f64, delay_ms: f64) -> f64 {
        // A busy machine gives a process a smaller share of a processor, and makes it wait for its turn.
        let slower = before * (2.0 + 2.0 * delay_ms);
        let worst = match self {
            Self::ErrorRate | Self::MissedFailovers => before,
            // Requests fail for as long as a node takes to restart.
            Self::ResponseRate => before - (1.0 - before).max(0.2).min(before / 2.0),
            Self::RecoveryMs => slower + 1_000.0,
            Self::P50Ms => slower + 2.0 + 3.0 * delay_ms,
            Self::P99Ms => slower + 100.0,
        };
        let transform = self.scale().transform;
        transform.score(worst) - transform.score(before)
    }
}
