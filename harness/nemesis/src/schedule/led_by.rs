//! Adapts a schedule to the actual leader.
//!
//! Most faults name specific nodes, but their effect depends on which of those nodes is the leader. A rerun with real
//! processes may elect a different leader, so the same node ids would amount to a different test.
//!
//! Shrinking can also change the leader by removing earlier faults, so a shrunk schedule records the leader that it
//! assumes. The runner swaps that node with the actual leader (`Schedule::led_by`). Applying the same swap to every
//! fault preserves the relationships between them.

use ordalia_node::NodeId;
use serde_json::Value;

use crate::{Fault, Schedule, TimedFault};

impl Schedule {
    /// Returns the schedule with `leader` and the [assumed leader](Self::leader) swapped. If either is
    /// `None`, the schedule is unchanged.
    #[must_use]
    pub fn led_by(&self, leader: Option<NodeId>) -> Self {
        let mut schedule = self.clone();
        if let Some((assumed, leader)) = self.leader.zip(leader) {
            schedule.leader = Some(leader);
            for timed in &mut schedule.faults {
                timed.swap_nodes(assumed, leader);
            }
        }
        schedule
    }
}

impl TimedFault {
    /// Swaps two nodes wherever the fault names them.
    pub(crate) fn swap_nodes(&mut self, one: NodeId, other: NodeId) {
        self.fault = swapped(&self.fault, one, other);
        self.until = self.until.as_ref().map(|until| until.swapped(one, other));
        for node in self.leader.iter_mut().chain(&mut self.trigger_node) {
            if *node == one {
                *node = other;
            } else if *node == other {
                *node = one;
            }
        }
    }
}

/// Returns the fault with two nodes swapped. Operates on the fault's JSON, so new kinds need no extra code.
pub(crate) fn swapped(fault: &Fault, one: NodeId, other: NodeId) -> Fault {
    let mut value = Value::Object(fault.to_json_fields());
    swap(&mut value, &one.to_string(), &other.to_string());
    // This fails only for a NaN probability, which validation reports.
    serde_json::from_value(value).unwrap_or_else(|_| fault.clone())
}

fn swap(value: &mut Value, one: &str, other: &str) {
    match value {
        Value::String(name) if name == one => other.clone_into(name),
        Value::String(name) if name == other => one.clone_into(name),
        Value::Array(items) => {
            for item in items.iter_mut() {
                swap(item, one, other);
            }
        }
        // Skip `name`, because a custom fault may be named like a node.
        Value::Object(members) => {
            for (_, member) in members.iter_mut().filter(|(key, _)| *key != "name") {
                swap(member, one, other);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AllowedFaults, FaultSelection, generate};

    #[test]
    fn assumed_and_actual_leaders_are_swapped() {
        let text = r#"{"version":1,"nodes":3,"leader":"n1","faults":[
            {"id":0,"at_ms":1,"for_ms":9,"kind":"partition","shape":"one-way","links":[["n1","n2"],["n1","n3"]]},
            {"id":1,"at_ms":2,"for_ms":9,"kind":"kill","targets":{"nodes":["n3"]}}]}"#;
        let schedule = Schedule::from_json(text, "schedule").unwrap();
        let led = schedule.led_by(Some(NodeId::new(3)));
        let expected = text.replace("n1", "?").replace("n3", "n1").replace('?', "n3");
        assert_eq!(led, Schedule::from_json(&expected, "expected").unwrap());
        assert_eq!(Schedule::from_json(&led.to_json(), "stored").unwrap(), led);
        assert_eq!(schedule.led_by(None), schedule);
        let error =
            Schedule::from_json(&text.replace(r#""leader":"n1""#, r#""leader":"n4""#), "s").unwrap_err();
        assert!(error.to_string().contains("expected one of the 3 nodes, found n4"), "{error}");
    }

    #[test]
    fn swap_is_valid_and_reversible_for_every_kind() {
        let selection = FaultSelection::parse_for("all", &AllowedFaults::everything()).unwrap();
        let schedule = Schedule { leader: Some(NodeId::new(1)), ..generate(1, 5, 300_000, &selection) };
        let led = schedule.led_by(Some(NodeId::new(4)));
        assert_eq!((led.check(), led.faults == schedule.faults), (Ok(()), false));
        assert_eq!(led.led_by(schedule.leader), schedule);
    }
}
