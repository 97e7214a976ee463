//! Metrics that only some workloads have, such as the time until a crash is detected.

use serde::{Deserialize, Serialize};

use crate::verdict::{History, Unit};

/// Whether higher or lower values of the metric are better.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Better {
    /// Higher values are better.
    Higher,
    /// Lower values are better.
    Lower,
    /// Neither higher nor lower values are better.
    Neither,
}

/// A metric that a checker has measured. Reports show it, and comparisons have a row or a curve for it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Metric {
    /// The name of the metric in files and on the command line: `detection_ms`.
    pub name: String,
    /// The title of the metric in tables and plots.
    pub title: String,
    /// The unit of the metric's values.
    pub unit: Unit,
    /// Whether higher or lower values of the metric are better.
    pub better: Better,
    /// The value, in the metric's unit. A metric that is not finite, such as the mean of nothing, is left out of the verdict.
    pub value: f64,
}

impl Metric {
    /// A metric that should be low.
    pub fn cost(name: &str, title: &str, unit: Unit, value: f64) -> Self {
        Self { name: name.to_owned(), title: title.to_owned(), unit, better: Better::Lower, value }
    }

    /// A metric that should be high.
    pub fn quality(name: &str, title: &str, unit: Unit, value: f64) -> Self {
        Self { better: Better::Higher, ..Self::cost(name, title, unit, value) }
    }
}

/// The messages that nodes sent during the load, by their purpose. Those to crashed nodes count too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageCounts {
    /// The number of messages sent for requests of clients.
    pub operation: u64,
    /// The number of messages sent for elections.
    pub election: u64,
    /// The number of messages sent for heartbeats and repair.
    pub maintenance: u64,
}

/// A run, for [`Checker::metrics`](crate::verdict::Checker::metrics).
#[derive(Clone, Copy, Debug)]
pub struct Measured<'a> {
    /// The history of the run.
    pub history: &'a History,
    /// The number of nodes in the run.
    pub nodes: u16,
    /// The length of the run's load, in nanoseconds.
    pub load_ns: u64,
    /// The numbers of messages in the run; `None` unless it was simulated, because only the simulator counts them.
    pub messages: Option<MessageCounts>,
}

impl Measured<'_> {
    /// The operations with this name that were invoked during the load.
    pub fn load<'a>(&'a self, f: &'a str) -> impl Iterator<Item = &'a crate::Operation> {
        self.history
            .operations
            .iter()
            .filter(move |operation| operation.f == f && operation.invoked_ns < self.load_ns)
    }

    /// Some of the messages, divided by a number. Not finite if they were not counted.
    pub fn messages_per(&self, number: usize, some: fn(&MessageCounts) -> u64) -> f64 {
        self.messages.map_or(f64::NAN, |counts| some(&counts) as f64 / number as f64)
    }
}
