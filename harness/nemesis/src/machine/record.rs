//! Fault records: what each fault did, with evidence.

use ordalia_history::numbers::bounded;
use ordalia_history::{
    Event, EventType, FaultEffect, FaultPhase, FaultWindow, FaultWindowTracker, Process, fault_event_value,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Evidence, Injection};

/// One phase of a fault: a line of `faults.jsonl`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FaultRecord {
    /// Nanoseconds since the start of the load.
    #[serde(deserialize_with = "bounded")]
    pub time: u64,
    /// The fault's id in the schedule.
    pub fault: u64,
    /// The name of the fault's kind, such as `kill` or `partition`.
    pub kind: String,
    /// The phase that the fault has reached. A skipped fault has only a `healed` phase.
    pub phase: FaultPhase,
    /// A description with resolved roles: `kill leader (n2)`.
    pub label: String,
    /// The fault's effects. Only its first record includes them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<FaultEffect>,
    /// The [`Injection`] as JSON in the `start` phase, and null otherwise.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub resolved: Value,
    /// Whether the fault took effect, if this phase shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective: Option<bool>,
    /// The evidence for `effective`, such as exit signals, or counters before and after.
    #[serde(default, skip_serializing_if = "Evidence::is_empty")]
    pub evidence: Evidence,
    /// Why the fault could not be injected or healed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl FaultRecord {
    /// Converts this record to a history event with index 0.
    pub fn event(&self) -> Event {
        let mut value = fault_event_value(self.fault, self.phase, &self.label);
        let is_resolved = !self.resolved.is_null() && self.resolved.get("links").is_none();
        let injection = if is_resolved { Injection::deserialize(&self.resolved).ok() } else { None };
        if let Some(nodes) = injection.as_ref().and_then(Injection::nodes) {
            value["nodes"] = json!(nodes);
        }
        if !self.effects.is_empty() {
            value["effects"] = json!(self.effects);
        }
        let time = self.time;
        let process = Process::Nemesis;
        let kind = EventType::Info;
        let f = self.kind.as_str().into();
        Event::new(0, time, process, kind, f, value)
    }

    /// Returns the time window in which each fault was active, exactly as it would be derived from the history.
    pub fn windows(records: &[Self]) -> Vec<FaultWindow> {
        let mut windows = FaultWindowTracker::default();
        for record in records {
            windows.add(&record.event());
        }
        windows.finish()
    }
}
