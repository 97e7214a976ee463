//! The schedule file format.

pub(crate) mod check;
pub(crate) mod file;
pub(crate) mod heal_trigger;
pub(crate) mod led_by;
pub(crate) mod request;
mod resized;
pub(crate) mod wait;
pub(crate) mod without_node;

use heal_trigger::is_zero;
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use crate::{Fault, FaultRequest, HealTrigger, Injection, Role, RoundPart};

/// A fault with its timing.
///
/// Most faults begin at `at_ms`. A fault with a trigger instead starts waiting at `at_ms`, and begins
/// `trigger_delay_ms` after the trigger fires. It still ends by `at_ms + for_ms`, and is skipped if it has not begun by
/// then. Its role is resolved when the trigger fires, so with the `new-leader` trigger, `leader` means the new leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimedFault {
    /// The fault's zero-based position in the schedule, in chronological order.
    pub id: u64,
    /// When the fault begins, or begins to wait for its trigger, in milliseconds since the start of the load.
    pub at_ms: u64,
    /// The time from `at_ms` until the fault is healed, in milliseconds.
    pub for_ms: u64,
    /// The condition that this fault and all later ones wait for. Absent if the fault starts at a fixed
    /// offset from the earlier ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<crate::WaitCondition>,
    /// The fault's part in a series of rounds. Absent if the fault is not in a round.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round: Option<RoundPart>,
    /// The node that the faults in this [stage](crate::WaitCondition) assume to be the leader. If another node is the
    /// leader when the wait for recovery ends, the two nodes are swapped in all of those faults. This field applies
    /// only to a fault that [waits](Self::wait) for recovery, or that is a [round's partition](RoundPart::Next).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<NodeId>,
    /// The number of extra operations that clients send to the [leader](Self::leader) when the fault begins. Always 0
    /// unless the fault is a [round's partition](RoundPart::Next).
    #[serde(default, skip_serializing_if = "is_zero")]
    pub requests: u64,
    /// The trigger to wait for: a built-in one such as [`TimedFault::NEW_LEADER`], or one that the target declares.
    /// Absent if the fault does not wait.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<String>,
    /// The node at which the trigger must fire. Absent if any node will do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger_node: Option<NodeId>,
    /// The delay after the trigger, in milliseconds. 0 without a trigger.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub trigger_delay_ms: u64,
    /// The trigger that heals the fault early. Absent if the fault lasts for its full duration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<HealTrigger>,
    /// The group that the fault targets. The `leader` role and the `new-leader` trigger refer to the group's
    /// own leader if it has one, and to the main leader otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The variant that the fault was generated from, such as `all`. Absent unless several variants of its
    /// kind were requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// The source location of a fault from a script, such as `faults.toml:7`. Unlike the triggers of a generated fault,
    /// the triggers of a scripted fault are required to fire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// The fault's kind, targets and parameters.
    #[serde(flatten)]
    pub fault: Fault,
}

/// A test's faults in chronological order, as stored in `schedule.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Schedule {
    /// The format version, currently 1.
    pub version: u32,
    /// The cluster size that the schedule was created for.
    pub nodes: u16,
    /// The seed from which the schedule was generated. Absent in a handwritten schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// The leader that the faults assume. If a different node is the leader when the load starts, the two are
    /// swapped in all faults; see [`Schedule::led_by`]. Absent if node ids are used literally.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<NodeId>,
    /// In a real run, how long the client load continues after the last fault, in milliseconds. If set, the test's time
    /// limit is only an estimate, because the faults wait for recoveries and for late failovers. If absent, the load
    /// stops at the time limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tail_ms: Option<u64>,
    /// What the schedule was generated to test. Absent for handwritten and shrunk schedules, and for faults that the
    /// simulator sampled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<FaultRequest>,
    /// The faults, sorted by `at_ms` and numbered from 0.
    pub faults: Vec<TimedFault>,
}

impl TimedFault {
    /// A trigger that fires when a node becomes the leader in a higher term than any leader had at `at_ms`. Available
    /// in any cluster with a leader.
    pub const NEW_LEADER: &str = "new-leader";

    /// A trigger that fires when a node that no fault affects has served many consecutive requests, including a write.
    /// Available for all targets that run as real processes.
    pub const SERVED: &str = "served";

    /// A trigger that fires when a node acknowledges a write that was invoked after the fault began to wait. Available
    /// for all targets.
    pub const ACKNOWLEDGED: &str = "acknowledged";

    /// A trigger that fires when a node writes to disk and then sends a message, such as a vote or an acknowledgement.
    /// Available for simulated nodes and local processes.
    pub const DISK_WRITE: &str = "disk-write";

    /// The triggers that can be [counted](HealTrigger::count).
    pub const COUNTED_TRIGGERS: [&str; 2] = [Self::ACKNOWLEDGED, Self::DISK_WRITE];

    /// A trigger that fires when a message is sent. For a link fault, the response to the message must travel over an
    /// affected link; for other faults, an affected node must be the sender. Available only in the simulator.
    pub const MESSAGE: &str = "message";

    /// A trigger that fires when a node has restarted. Available only in the simulator.
    pub const RESTART: &str = "restart";

    /// The triggers that are available only in the simulator.
    pub const SIMULATED_TRIGGERS: [&str; 2] = [Self::MESSAGE, Self::RESTART];

    /// Creates a fault without a trigger. [`Schedule::new`] assigns its id.
    pub fn new(at_ms: u64, for_ms: u64, fault: impl Into<Fault>) -> Self {
        Self {
            id: 0,
            at_ms,
            for_ms,
            wait: None,
            round: None,
            leader: None,
            requests: 0,
            trigger: None,
            trigger_node: None,
            trigger_delay_ms: 0,
            until: None,
            group: None,
            variant: None,
            origin: None,
            fault: fault.into(),
        }
    }

    /// Makes the fault wait for a trigger, and for `delay_ms` after it.
    #[must_use]
    pub fn on(self, trigger: &str, delay_ms: u64) -> Self {
        Self { trigger: Some(trigger.to_owned()), trigger_delay_ms: delay_ms, ..self }
    }

    /// Heals the fault early if the given trigger fires.
    #[must_use]
    pub fn until(self, until: HealTrigger) -> Self {
        Self { until: Some(until), ..self }
    }

    /// Returns the fault's name for use in messages: `fault 3`, or `the step at faults.toml:7`.
    pub fn name(&self) -> String {
        match &self.origin {
            Some(origin) => format!("the step at {origin}"),
            None => format!("fault {}", self.id),
        }
    }

    /// Iterates over the triggers that start and end the fault.
    pub fn triggers(&self) -> impl Iterator<Item = &str> {
        self.trigger.iter().chain(self.until.as_ref().map(|until| &until.trigger)).map(String::as_str)
    }

    /// Returns the trigger that the fault waits for, unless it is [`TimedFault::NEW_LEADER`]. If the trigger
    /// never fires, the fault is skipped.
    pub fn target_trigger(&self) -> Option<&str> {
        self.trigger.as_deref().filter(|trigger| *trigger != Self::NEW_LEADER)
    }

    /// Like [`Fault::label`], but includes the group and triggers: `partition leader (n3) on new-leader`, or
    /// `kill n2 150 ms after new-leader`.
    pub fn label(&self, resolved: Option<&Injection>) -> String {
        let label = match &self.group {
            Some(group) => format!("{group}: {}", self.fault.label(resolved)),
            None => self.fault.label(resolved),
        };
        let label = match (&self.trigger, self.trigger_delay_ms) {
            (None, _) => label,
            (Some(trigger), 0) => format!("{label} on {trigger}"),
            (Some(trigger), delay_ms) => format!("{label} {delay_ms} ms after {trigger}"),
        };
        let label = match self.trigger_node {
            Some(node) => format!("{label} at {node}"),
            None => label,
        };
        match &self.until {
            Some(until) => format!("{label} {until}"),
            None => label,
        }
    }

    /// Returns simpler faults for the shrinker to try, such as the same fault without its trigger or on fewer links.
    pub fn simpler(&self) -> Vec<Self> {
        let can_begin = self.trigger.is_some() && self.fault.role() != Some(Role::Trigger);
        let immediate = can_begin.then(|| Self {
            trigger: None,
            trigger_node: None,
            trigger_delay_ms: 0,
            ..self.clone()
        });
        // Keep a round's heal trigger: without it, the round would be a different test rather than a simpler one.
        let full_duration =
            (self.until.is_some() && self.round.is_none()).then(|| Self { until: None, ..self.clone() });
        let faults = self.fault.definition().simpler().into_iter();
        immediate
            .into_iter()
            .chain(full_duration)
            .chain(faults.map(|fault| Self { fault, ..self.clone() }))
            .collect()
    }

    /// Returns the latest time at which the fault is healed, in milliseconds since the start of the load.
    pub fn end_ms(&self) -> u64 {
        self.at_ms.saturating_add(self.for_ms)
    }

    /// Multiplies the fault's start time and duration by `factor`.
    pub fn stretch(&mut self, factor: u64) {
        self.at_ms = self.at_ms.saturating_mul(factor);
        self.for_ms = self.for_ms.saturating_mul(factor);
    }
}

impl Schedule {
    /// The current format version.
    pub const VERSION: u32 = 1;

    /// Creates a schedule. The faults may be in any order: they are sorted by time and numbered.
    pub fn new(nodes: u16, seed: Option<u64>, mut faults: Vec<TimedFault>) -> Self {
        faults.sort_by_key(|fault| fault.at_ms);
        for (id, fault) in (0..).zip(&mut faults) {
            fault.id = id;
        }
        Self { version: Self::VERSION, nodes, seed, leader: None, tail_ms: None, request: None, faults }
    }

    /// Creates a schedule with no faults.
    pub fn empty(nodes: u16) -> Self {
        Self::new(nodes, None, Vec::new())
    }

    /// Returns when the last fault is healed, in milliseconds since the start of the load, or 0 if there are
    /// no faults.
    pub fn end_ms(&self) -> u64 {
        self.faults.iter().map(TimedFault::end_ms).max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Crash, Kill, Targets};

    fn kill_leader() -> TimedFault {
        TimedFault::new(5, 90, Kill { targets: Targets::Role(Role::Leader) })
    }

    #[test]
    fn trigger_is_serialized_only_if_set() {
        let plain = r#"{"id":0,"at_ms":5,"for_ms":90,"kind":"kill","targets":{"role":"leader"}}"#;
        assert_eq!(serde_json::to_string(&kill_leader()).unwrap(), plain);
        let waits = r#"{"id":0,"at_ms":5,"for_ms":90,"trigger":"new-leader","trigger_delay_ms":7,"kind":"kill","targets":{"role":"leader"}}"#;
        let waiting = kill_leader().on(TimedFault::NEW_LEADER, 7);
        assert_eq!(serde_json::to_string(&waiting).unwrap(), waits);
        for (text, fault) in [(plain, kill_leader()), (waits, waiting)] {
            assert_eq!(serde_json::from_str::<TimedFault>(text).unwrap(), fault);
        }
    }

    #[test]
    fn a_label_names_the_trigger() {
        assert_eq!(kill_leader().label(None), "kill leader");
        let immediate = kill_leader().on(TimedFault::NEW_LEADER, 0);
        assert_eq!(immediate.label(None), "kill leader on new-leader");
        let later = kill_leader().on("append", 70);
        assert_eq!(later.label(None), "kill leader 70 ms after append");
    }

    #[test]
    fn simpler_drops_the_trigger_or_reduces_parameters() {
        let crash = |after| Crash::new(Targets::Role(Role::Leader), after);
        let timed = |after| TimedFault::new(5, 90, crash(after));
        assert_eq!(timed(5).on("append", 7).simpler(), [timed(5), timed(2).on("append", 7)]);
        assert!(timed(0).simpler().is_empty());
        let at_trigger = Kill { targets: Targets::Role(Role::Trigger) };
        assert!(TimedFault::new(5, 90, at_trigger).on("append", 7).simpler().is_empty());
    }
}
