//! The events of sensors, their leader and agents, prepared for the checkers.
//!
//! Events of different nodes are ordered by time. A boundary is a time at which a sensor's session ended or may have
//! ended: every `session` event, and every event with outcome `info`. When a process ends, its open events get this
//! outcome.

use std::collections::BTreeMap;

use ordalia_checker::Message;
use ordalia_checker::wording::{actor, node};
use ordalia_history::{Operation, Outcome};
use serde::Serialize;

use crate::shared::operations::{number, text};

/// The round and the sensor of a finding, as far as they are known. The plot of the rounds marks them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Location<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) round: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) sensor: Option<&'a str>,
}

/// A `measure`, `wait` or `increment` event.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step<'a> {
    pub(super) sensor: &'a str,
    pub(super) round: u64,
    pub(super) operation: &'a Operation,
}

impl<'a> Step<'a> {
    /// The round and the sensor of the step.
    pub(super) fn location(&self) -> Location<'a> {
        Location { round: Some(self.round), sensor: Some(self.sensor) }
    }

    pub(super) fn is(&self, f: &str, outcome: Outcome) -> bool {
        self.operation.f == f && self.operation.outcome == outcome
    }
}

/// The events of all sensors.
#[derive(Debug, Default)]
pub(super) struct NodeEvents<'a> {
    /// All steps, in order of invocation.
    pub(super) steps: Vec<Step<'a>>,
    /// The releases of each round that did not fail, in order of invocation.
    pub(super) releases: BTreeMap<u64, Vec<&'a Operation>>,
    /// The start times of each sensor's steps, with their rounds, in order.
    rounds: BTreeMap<&'a str, Vec<(u64, u64)>>,
    /// The boundaries of each sensor, in order.
    boundaries: BTreeMap<&'a str, Vec<u64>>,
    /// The times by which each sensor's process had ended or may have ended, in order.
    restarts: BTreeMap<&'a str, Vec<u64>>,
    /// The last round that may have been released before the history begins.
    before: Option<u64>,
}

impl<'a> NodeEvents<'a> {
    pub(super) fn new(operations: &'a [Operation]) -> Self {
        let mut node_events = Self::default();
        for operation in operations {
            let round = number(operation, "round");
            let who = sensor(operation);
            match (operation.f.as_str(), round, who) {
                ("measure" | "wait" | "increment", Some(round), Some(sensor)) => {
                    node_events.steps.push(Step { sensor, round, operation });
                    node_events.rounds.entry(sensor).or_default().push((operation.invoked_ns, round));
                }
                ("release", Some(round), _) if operation.outcome != Outcome::Fail => {
                    node_events.releases.entry(round).or_default().push(operation);
                }
                _ => {}
            }
            if let Some(who) = who {
                node_events.boundaries.entry(who).or_default().extend(boundary(operation));
            }
        }
        for times in node_events.boundaries.values_mut() {
            times.sort_unstable();
        }
        node_events.restarts = restarts(operations);
        node_events.before = node_events.released_before();
        node_events
    }

    /// Finds the last round released before the history begins, from the first step of each sensor. A sensor that first
    /// measures a round has passed the previous one. A sensor that first does another step may have passed the same
    /// round.
    fn released_before(&self) -> Option<u64> {
        // Find the start and the round of the earliest release in the history.
        let first_release = self
            .releases
            .iter()
            .flat_map(|(round, releases)| releases.iter().map(|release| (release.invoked_ns, *round)))
            .min();

        // Only steps before that release can show what was released before the history begins.
        let mut passed_rounds: BTreeMap<&str, Option<u64>> = BTreeMap::new();
        for step in &self.steps {
            if first_release.is_none_or(|(time, _)| step.operation.invoked_ns < time) {
                let is_measurement = step.operation.f == "measure";
                let passed_round = if is_measurement { step.round.checked_sub(1) } else { Some(step.round) };
                passed_rounds.entry(step.sensor).or_insert(passed_round);
            }
        }
        if passed_rounds.is_empty() {
            first_release.and_then(|(_, round)| round.checked_sub(1))
        } else {
            passed_rounds.into_values().flatten().max()
        }
    }

    /// Returns true if the round cannot have been released before the history begins, so that its release must be recorded.
    pub(super) fn on_record(&self, round: u64) -> bool {
        self.before.is_none_or(|before| round > before)
    }

    /// The first release of a round.
    pub(super) fn first_release(&self, round: u64) -> Option<&'a Operation> {
        self.releases.get(&round).and_then(|releases| releases.first()).copied()
    }

    /// The round of the sensor's last step up to a time.
    pub(super) fn round_at(&self, sensor: &str, time_ns: u64) -> Option<u64> {
        let begun = self.rounds.get(sensor)?;
        let at = begun.partition_point(|(time, _)| *time <= time_ns).checked_sub(1)?;
        begun.get(at).map(|(_, round)| *round)
    }

    /// The sensor with its round at a time.
    pub(super) fn location_at(&self, sensor: &'a str, time_ns: u64) -> Location<'a> {
        Location { round: self.round_at(sensor, time_ns), sensor: Some(sensor) }
    }

    /// Returns true if the sensor has no boundary after `after_ns` and up to `until_ns`, so that it kept its session.
    pub(super) fn unbroken(&self, sensor: &str, after_ns: u64, until_ns: u64) -> bool {
        let Some(times) = self.boundaries.get(sensor) else { return true };
        let next = times.partition_point(|time| *time <= after_ns);
        times.get(next).is_none_or(|time| *time > until_ns)
    }

    /// Returns true if the sensor's process may have ended, and so lost its memory, after `after_ns` and up to `until_ns`.
    pub(super) fn restarted(&self, sensor: &str, after_ns: u64, until_ns: u64) -> bool {
        let times = self.restarts.get(sensor).map_or(&[][..], Vec::as_slice);
        let next = times.partition_point(|time| *time <= after_ns);
        times.get(next).is_some_and(|time| *time <= until_ns)
    }
}

/// Returns the times by which the process of each sensor may have ended, in order.
///
/// A process ended when an event has the error `crashed`, or when a session was opened although the end of the earlier
/// one was not observed.
fn restarts(operations: &[Operation]) -> BTreeMap<&str, Vec<u64>> {
    let mut restarts: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    let mut is_over: BTreeMap<&str, bool> = BTreeMap::new();
    for operation in operations {
        let Some(who) = sensor(operation) else { continue };
        let crashed = operation.has_error("crashed");
        let ended = match (operation.f.as_str(), text(operation, "state")) {
            ("session", Some("opened")) => {
                let saw_end = is_over.insert(who, false) == Some(true);
                if saw_end { None } else { Some(operation.invoked_ns) }
            }
            ("session", _) => {
                is_over.insert(who, true);
                None
            }
            _ if crashed => operation.completed_ns,
            _ => None,
        };
        restarts.entry(who).or_default().extend(ended);
    }
    for times in restarts.values_mut() {
        times.sort_unstable();
    }
    restarts
}

/// Returns the time at which the session of the sensor ended or may have ended, if the event shows such a time.
fn boundary(operation: &Operation) -> Option<u64> {
    match (operation.f.as_str(), operation.outcome) {
        ("session", _) => Some(operation.invoked_ns),
        (_, Outcome::Info) => operation.completed_ns,
        _ => None,
    }
}

pub(super) fn sensor(operation: &Operation) -> Option<&str> {
    text(operation, "sensor")
}

/// Returns the sensor's name, falling back to the process name.
pub(super) fn name(operation: &Operation) -> Message {
    sensor(operation).map_or_else(|| actor(operation), node)
}

/// The round and sensor of an event, as far as it has them.
pub(super) fn location(operation: &Operation) -> Location<'_> {
    Location { round: number(operation, "round"), sensor: sensor(operation) }
}

/// `, in round 12`, or nothing if the round is not known.
pub(super) fn in_round(location: Location<'_>) -> String {
    location.round.map_or(String::new(), |round| format!(", in round {round}"))
}
