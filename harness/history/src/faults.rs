//! Faults in a history: the events of the nemesis, and the time spans between them.
//!
//! Each fault has up to four events of type `info`. Their `f` is the kind of fault (`kill`, `partition`, …),
//! and their value is `{"fault": 3, "phase": "started", "label": "kill n2", …}`, with the phases of
//! [`FaultPhase`]. The first event has `"effects": ["ends-process", "keeps-down"]` (see [`FaultEffect`]), and
//! `"nodes": ["n2"]` if the fault targets nodes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Event, FaultEffect, Process};

/// The phase of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FaultPhase {
    /// Injection has started.
    Start,
    /// The fault is active.
    Started,
    /// Healing has started.
    Heal,
    /// The fault is no longer active.
    Healed,
}

/// The interval during which a fault was active.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultWindow {
    /// The fault's number in its schedule.
    pub fault: u64,
    /// The fault kind, such as `kill`, for display only. Use [`FaultWindow::has`] to find out what the fault
    /// does.
    pub kind: String,
    /// The fault's effects. Empty if they are unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<FaultEffect>,
    /// The label used in reports, such as `kill n2`.
    pub label: String,
    /// The nodes that the fault targets. Empty if it affects links, or was skipped.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// When injection started, in nanoseconds since the start of the load phase.
    pub start_ns: u64,
    /// When the fault was healed, in nanoseconds since the start of the load phase; `None` if it never was.
    pub end_ns: Option<u64>,
}

impl FaultWindow {
    /// Returns whether the fault has the given effect.
    pub fn has(&self, effect: FaultEffect) -> bool {
        self.effects.contains(&effect)
    }

    /// Returns whether the fault only terminates or pauses its nodes, leaving all other nodes, links and
    /// disks unaffected.
    pub fn only_stops_its_nodes(&self) -> bool {
        use FaultEffect::{EndsProcess, InterruptsStep, KeepsDown, LosesUnsyncedData, Pauses};
        let stops = |effect: &FaultEffect| {
            matches!(effect, EndsProcess | KeepsDown | InterruptsStep | LosesUnsyncedData | Pauses)
        };
        !self.effects.is_empty() && self.effects.iter().all(stops)
    }

    /// Returns whether the fault starts by killing its nodes.
    pub fn kills_at_start(&self) -> bool {
        self.has(FaultEffect::KeepsDown) || self.has(FaultEffect::StopsCluster)
    }

    /// Returns whether the fault was active at any time between `from_ns` and `to_ns`, inclusive.
    pub fn overlaps(&self, from_ns: u64, to_ns: u64) -> bool {
        self.start_ns <= to_ns && self.end_ns.is_none_or(|end_ns| end_ns >= from_ns)
    }
}

/// Builds the value of a nemesis event, without nodes or effects.
pub fn fault_event_value(fault: u64, phase: FaultPhase, label: &str) -> Value {
    json!({"fault": fault, "phase": phase, "label": label})
}

/// The fields of every nemesis event of a fault.
#[derive(Deserialize)]
struct Mark {
    fault: u64,
    phase: FaultPhase,
    #[serde(default)]
    label: String,
    #[serde(default)]
    nodes: Vec<String>,
    effects: Option<Vec<FaultEffect>>,
}

/// Returns all fault windows in a history, ordered by start time.
///
/// A window starts at the fault's first event and ends at its `healed` event. If no nemesis event has this
/// format, the events are interpreted as Jepsen nemesis operations.
pub fn fault_windows(events: &[Event]) -> Vec<FaultWindow> {
    let mut windows = FaultWindowTracker::default();
    for event in events {
        windows.add(event);
    }
    windows.finish()
}

/// Computes the same windows as [`fault_windows`], one event at a time.
#[derive(Debug, Default)]
pub struct FaultWindowTracker {
    windows: Vec<FaultWindow>,
    /// The position of each window, by the number of its fault.
    positions: BTreeMap<u64, usize>,
    /// The nemesis events of other tools.
    foreign: Vec<Event>,
}

impl FaultWindowTracker {
    /// Adds the next history event.
    pub fn add(&mut self, event: &Event) {
        if event.process != Process::Nemesis {
            return;
        }
        let Ok(Mark { fault, phase, label, nodes, effects }) = Mark::deserialize(&event.value) else {
            self.foreign.push(event.clone());
            return;
        };
        let at = *self.positions.entry(fault).or_insert(self.windows.len());
        if at == self.windows.len() {
            let kind = event.f.to_string();
            let start_ns = event.time;
            let effects = effects.unwrap_or_else(|| FaultEffect::for_unrecorded(&kind).to_vec());
            self.windows.push(FaultWindow {
                fault,
                kind,
                effects,
                label: String::new(),
                nodes,
                start_ns,
                end_ns: None,
            });
        }
        // If a fault targets a role, its label is complete only after the node is known.
        if !label.is_empty() {
            self.windows[at].label = label;
        }
        if phase == FaultPhase::Healed {
            self.windows[at].end_ns = Some(event.time);
        }
    }

    /// Returns the windows, ordered by start time.
    pub fn finish(self) -> Vec<FaultWindow> {
        if self.windows.is_empty() { crate::jepsen_faults::windows(&self.foreign) } else { self.windows }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::EventType;

    fn nemesis(time: u64, phase: FaultPhase, label: &str) -> Event {
        Event {
            index: time,
            time,
            process: Process::Nemesis,
            kind: EventType::Info,
            f: "kill".into(),
            key: None,
            value: fault_event_value(3, phase, label),
            error: None,
            node: None,
            intended: None,
        }
    }

    #[test]
    fn recorded_effects_count_and_the_name_only_without_them() {
        let mut event = nemesis(10, FaultPhase::Start, "kill n1");
        let unrecorded = fault_windows(std::slice::from_ref(&event)).remove(0);
        assert!(unrecorded.has(FaultEffect::KeepsDown) && unrecorded.only_stops_its_nodes());
        event.value["effects"] = json!(["pauses", "melts"]);
        let recorded = fault_windows(&[event]).remove(0);
        assert_eq!(recorded.effects, [FaultEffect::Pauses, FaultEffect::Unknown]);
        assert!(!recorded.only_stops_its_nodes());
    }

    #[test]
    fn a_fault_window_lasts_from_start_to_healed() {
        let events = [
            nemesis(10, FaultPhase::Start, "kill leader"),
            nemesis(12, FaultPhase::Started, "kill leader (n2)"),
            nemesis(30, FaultPhase::Heal, ""),
        ];
        let open = fault_windows(&events);
        assert_eq!((open[0].start_ns, open[0].end_ns), (10, None));
        assert_eq!(open[0].label, "kill leader (n2)");
        let healed = [&events[..], &[nemesis(35, FaultPhase::Healed, "")]].concat();
        assert_eq!(fault_windows(&healed)[0].end_ns, Some(35));
    }
}
