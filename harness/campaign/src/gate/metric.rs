//! The metrics of a run that are compared with a baseline.

use serde::{Deserialize, Serialize};

use crate::JobResult;
use ordalia_store::metrics::comparison::MetricUnit;
use ordalia_store::metrics::statistics::median;

/// How a run's conditions compare with the baseline's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Conditions {
    /// The run has virtual time, or the same machine under the same load.
    Same,
    /// The run has another machine, or a busier one.
    Different,
}

ordalia_node::named! {
    /// A metric that is compared with a baseline.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Metric {
        /// The fraction of operations that received a response, from 0 to 1.
        ResponseRate = "response rate",
        /// The median recovery time after the faults and heals of a run, in milliseconds.
        RecoveryMs = "recovery",
        /// The 99th percentile of the latency of ok operations, from their invocation, in milliseconds.
        P99Ms = "p99 latency",
        /// The mean lateness of the controller's timers, in milliseconds. It shows whether the machine was busier
        /// than when the baseline was recorded.
        ControllerDelayMs = "controller delay",
    }
}

impl Metric {
    /// The metrics that describe the system under test. Only these can have a regression.
    pub(crate) const OF_SYSTEM: [Self; 3] = [Self::ResponseRate, Self::RecoveryMs, Self::P99Ms];

    /// Returns this metric's value for a run, or `None` if it was not measured.
    pub fn measure(self, run: &JobResult) -> Option<f64> {
        let metrics = run.metrics.as_ref()?;
        match self {
            Self::ResponseRate => {
                (metrics.ok + metrics.fail + metrics.info > 0).then_some(metrics.response_rate)
            }
            Self::RecoveryMs => {
                let recoveries = metrics.after.iter().filter_map(|after| after.recovery_ms);
                median(&recoveries.collect::<Vec<_>>())
            }
            Self::P99Ms => Some(metrics.latency?.invocation.p99_us / 1000.0),
            Self::ControllerDelayMs => Some(metrics.controller_delay_us? as f64 / 1000.0),
        }
    }

    /// By how much `now` is worse than `before`, in the metric's unit. Negative if it is better.
    pub(crate) fn worsening(self, before: f64, now: f64) -> f64 {
        match self {
            Self::ResponseRate => before - now,
            Self::RecoveryMs | Self::P99Ms | Self::ControllerDelayMs => now - before,
        }
    }

    /// The minimum change that is reported, given the value before. Smaller changes are ignored, even if they are
    /// significant.
    pub(crate) fn min_change(self, before: f64, conditions: Conditions) -> f64 {
        match (self, conditions) {
            // The fraction of requests without a response grows with restart time, so it is as noisy as a
            // duration.
            (Self::ResponseRate, Conditions::Same) => (before.min(1.0 - before) * 0.25).max(0.02),
            (Self::ResponseRate, Conditions::Different) => (1.0 - before).max(0.2).min(before / 2.0),
            (Self::RecoveryMs, Conditions::Same) => (before * 0.25).max(200.0),
            (Self::RecoveryMs, Conditions::Different) => (before * 3.0).max(1_000.0),
            (Self::P99Ms, Conditions::Same) => (before * 0.25).max(5.0),
            (Self::P99Ms, Conditions::Different) => (before * 3.0).max(100.0),
            // On an idle machine the delay is the resolution of the timers, about 1 ms, and hardly varies.
            (Self::ControllerDelayMs, Conditions::Same) => (before * 0.1).max(0.1),
            (Self::ControllerDelayMs, Conditions::Different) => before.max(2.0),
        }
    }

    /// Formats a value with its unit.
    pub fn text(self, value: f64) -> String {
        match self {
            Self::ResponseRate => MetricUnit::Fraction.text(value),
            Self::RecoveryMs | Self::P99Ms | Self::ControllerDelayMs => MetricUnit::Milliseconds.text(value),
        }
    }
}
