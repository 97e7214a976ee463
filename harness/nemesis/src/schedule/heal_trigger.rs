//! An event that heals a fault early.

use std::fmt;

use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

/// The trigger that heals a fault: `{"trigger":"new-leader","node":"n2","delay_ms":5}`. If it never fires,
/// the fault lasts for its full duration.
///
/// This lets a fault release held messages at exactly the moment when they can do harm, such as when their receiver is
/// re-elected. A fixed duration would rarely hit that moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HealTrigger {
    /// The trigger's name: a built-in one such as `new-leader`, or one that the target declares. Only firings after the
    /// fault has begun count.
    pub trigger: String,
    /// The node that must fire the trigger. Absent for any node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// The delay after the trigger, in milliseconds.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub delay_ms: u64,
    /// How many times the trigger must fire. Only `acknowledged` and `disk-write` support a count above 1.
    #[serde(default = "once", skip_serializing_if = "is_once")]
    pub count: u64,
}

pub(crate) fn is_zero(number: &u64) -> bool {
    *number == 0
}

fn once() -> u64 {
    1
}

fn is_once(count: &u64) -> bool {
    *count == 1
}

impl HealTrigger {
    /// Heals the fault as soon as any node fires `trigger`.
    pub fn new(trigger: &str) -> Self {
        Self { trigger: trigger.to_owned(), node: None, delay_ms: 0, count: 1 }
    }

    /// Heals the fault as soon as `node` fires `trigger`.
    pub fn at(node: NodeId, trigger: &str) -> Self {
        Self { node: Some(node), ..Self::new(trigger) }
    }

    /// Returns true if a firing at `node` counts.
    pub(crate) fn accepts(&self, node: NodeId) -> bool {
        self.node.is_none_or(|expected| expected == node)
    }

    /// Returns the trigger with two nodes swapped.
    pub(crate) fn swapped(&self, one: NodeId, other: NodeId) -> Self {
        let swap = |node| match node {
            _ if node == one => other,
            _ if node == other => one,
            _ => node,
        };
        Self { node: self.node.map(swap), ..self.clone() }
    }
}

impl fmt::Display for HealTrigger {
    /// `until new-leader`, `until acknowledged ×2`, or `until 5 ms after snapshot at n2`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.delay_ms {
            0 => write!(f, "until {}", self.trigger)?,
            delay_ms => write!(f, "until {delay_ms} ms after {}", self.trigger)?,
        }
        if self.count > 1 {
            write!(f, " ×{}", self.count)?;
        }
        self.node.map_or(Ok(()), |node| write!(f, " at {node}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Pause, Schedule, Targets, TimedFault};

    fn schedule(node: u16) -> Schedule {
        let pause = TimedFault::new(5, 90, Pause::new(Targets::Nodes(vec![NodeId::new(1)])));
        let until = HealTrigger { delay_ms: 7, ..HealTrigger::at(NodeId::new(node), "snapshot") };
        Schedule::new(3, None, vec![pause.until(until)])
    }

    fn label(schedule: &Schedule) -> String {
        schedule.faults[0].label(None)
    }

    #[test]
    fn heal_trigger_round_trips_and_is_validated() {
        assert_eq!(label(&schedule(3)), "pause n1 until 7 ms after snapshot at n3");
        assert_eq!(Schedule::from_json(&schedule(3).to_json(), "s.json").unwrap(), schedule(3));
        assert!(schedule(4).check().unwrap_err().to_string().contains("refers to node n4"));
    }

    #[test]
    fn heal_trigger_follows_node_swaps_and_removals() {
        let led = Schedule { leader: Some(NodeId::new(1)), ..schedule(3) }.led_by(Some(NodeId::new(3)));
        assert_eq!(label(&led), "pause n3 until 7 ms after snapshot at n1");
        assert_eq!(
            label(&schedule(3).without_node(NodeId::new(2))),
            "pause n1 until 7 ms after snapshot at n2"
        );
        assert_eq!(label(&schedule(3).without_node(NodeId::new(3))), "pause n1");
    }
}
