//! The facts of a finding: what a report needs to draw it.

use serde::{Deserialize, Serialize};

use crate::{Operation, Value};

/// An inclusive time interval, in nanoseconds since the start of the load phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Interval {
    /// The time of the earliest event that the finding depends on.
    pub start_ns: u64,
    /// The time at which the finding becomes evident.
    pub end_ns: u64,
}

/// The operations, nodes, key, times and values that support a finding.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FindingEvidence {
    /// The invocation indices of the operations that support the finding, most important first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<u64>,
    /// The cited operation whose result is incorrect. Absent if no single operation is at fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wrong: Option<u64>,
    /// The cited operation whose effect the incorrect one should have seen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed: Option<u64>,
    /// The names of the nodes that the finding concerns, or that served its operations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// The object's key. Absent if the test has a single object or the finding involves several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The interval that the finding covers. Absent if it has no associated time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<Interval>,
    /// The expected values. Long or deeply nested values are truncated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expected: Vec<Value>,
    /// The incorrect values that were observed. Long or deeply nested values are truncated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub found: Vec<Value>,
}

impl FindingEvidence {
    /// Adds an operation, with its node and its times.
    pub fn add_operation(&mut self, operation: &Operation) {
        add_once(&mut self.operations, operation.invoke_index);
        if let Some(node) = &operation.node {
            self.add_node(node);
        }
        self.add_time(operation.invoked_ns);
        if let Some(ns) = operation.completed_ns {
            self.add_time(ns);
        }
    }

    /// Adds a node by name, unless it is already present.
    pub fn add_node(&mut self, name: &str) {
        add_once(&mut self.nodes, name.to_owned());
    }

    /// Extends the interval to include the given time, in nanoseconds since the start of the load phase.
    pub fn add_time(&mut self, ns: u64) {
        let known = self.interval.unwrap_or(Interval { start_ns: ns, end_ns: ns });
        self.interval = Some(Interval { start_ns: known.start_ns.min(ns), end_ns: known.end_ns.max(ns) });
    }

    /// Merges in other evidence. For single-valued fields, such as the incorrect operation, the existing
    /// value is kept.
    pub fn merge(&mut self, other: Self) {
        for index in other.operations {
            add_once(&mut self.operations, index);
        }
        for node in other.nodes {
            add_once(&mut self.nodes, node);
        }
        for value in other.expected {
            add_once(&mut self.expected, value);
        }
        for value in other.found {
            add_once(&mut self.found, value);
        }
        if let Some(Interval { start_ns, end_ns }) = other.interval {
            self.add_time(start_ns);
            self.add_time(end_ns);
        }
        self.wrong = self.wrong.or(other.wrong);
        self.missed = self.missed.or(other.missed);
        self.key = self.key.take().or(other.key);
    }
}

fn add_once<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}
