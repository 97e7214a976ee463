//! Metrics that only some workloads have, such as the time until a crash is detected.

use serde::{Deserialize, Serialize};

use crate::verdict::{History, MetricUnit};

/// Whether higher or lower values of the metric are better.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum MetricDirection {
    /// Higher values are better.
    Higher,
    /// Lower values are better.
    Lower,
    /// Neither higher nor lower values are better.
    Neither,
}

/// A metric measured by a checker. It appears in reports, and as a row or curve in comparisons.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Metric {
    /// The metric's name in files and on the command line, such as `detection_ms`.
    pub name: String,
    /// The title of the metric in tables and plots.
    pub title: String,
    /// The unit of the metric's values.
    pub unit: MetricUnit,
    /// Whether higher or lower values of the metric are better.
    pub better: MetricDirection,
    /// The value, in the metric's unit. Non-finite metrics, such as the mean of an empty sample, are omitted
    /// from the verdict.
    pub value: f64,
}

impl Metric {
    /// Creates a metric for which lower values are better.
    pub fn cost(name: &str, title: &str, unit: MetricUnit, value: f64) -> Self {
        Self { name: name.to_owned(), title: title.to_owned(), unit, better: MetricDirection::Lower, value }
    }

    /// Creates a metric for which higher values are better.
    pub fn quality(name: &str, title: &str, unit: MetricUnit, value: f64) -> Self {
        Self { better: MetricDirection::Higher, ..Self::cost(name, title, unit, value) }
    }
}

/// The number of messages that nodes sent during the load phase, by purpose. Includes messages to crashed
/// nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NetworkMessageCounts {
    /// The number of messages sent to handle client requests.
    pub operation: u64,
    /// The number of messages sent for elections.
    pub election: u64,
    /// The number of messages sent for heartbeats and repair.
    pub maintenance: u64,
}

/// The run data passed to [`Checker::metrics`](crate::verdict::Checker::metrics).
#[derive(Clone, Copy, Debug)]
pub struct MetricInputs<'a> {
    /// The history of the run.
    pub history: &'a History,
    /// The number of nodes in the run.
    pub nodes: u16,
    /// The duration of the load phase, in nanoseconds.
    pub load_ns: u64,
    /// The run's message counts; `None` unless the run was simulated, because only the simulator counts
    /// messages.
    pub messages: Option<NetworkMessageCounts>,
}

impl MetricInputs<'_> {
    /// Returns the operations named `f` that were invoked during the load phase.
    pub fn load<'a>(&'a self, f: &'a str) -> impl Iterator<Item = &'a crate::Operation> {
        self.history
            .operations
            .iter()
            .filter(move |operation| operation.f == f && operation.invoked_ns < self.load_ns)
    }

    /// Divides the message count selected by `some` by `number`. The result is not finite if messages were
    /// not counted.
    pub fn messages_per(&self, number: usize, some: fn(&NetworkMessageCounts) -> u64) -> f64 {
        self.messages.map_or(f64::NAN, |counts| some(&counts) as f64 / number as f64)
    }
}
