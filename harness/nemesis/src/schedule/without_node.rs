//! Removes a node from a schedule, for shrinking.

use ordalia_node::NodeId;
use serde_json::Value;

use crate::{Fault, Schedule, TimedFault};

impl Schedule {
    /// Removes a node from the schedule. The highest-numbered node takes over the freed id, so no other node is
    /// renumbered. Faults left with no nodes or links are dropped.
    #[must_use]
    pub fn without_node(&self, node: NodeId) -> Self {
        let last = NodeId::new(self.nodes);
        let nodes = self.nodes - 1;
        let smaller = |timed: &TimedFault| {
            let mut timed = timed.clone();
            timed.swap_nodes(node, last);
            timed.fault = without(&timed.fault, last)?;
            timed.until.take_if(|until| until.node == Some(last));
            Self::new(nodes, None, vec![timed.clone()]).check().is_ok().then_some(timed)
        };
        let leader = self
            .leader
            .filter(|leader| *leader != node)
            .map(|leader| if leader == last { node } else { leader });
        Self { leader, ..Self::new(nodes, None, self.faults.iter().filter_map(smaller).collect()) }
    }
}

fn without(fault: &Fault, node: NodeId) -> Option<Fault> {
    let mut value = Value::Object(fault.to_json_fields());
    remove(&mut value, &Value::from(node.to_string()));
    serde_json::from_value(value).ok()
}

/// Removes a node from every node list, and its links from every link list.
fn remove(value: &mut Value, node: &Value) {
    match value {
        Value::Array(items) => {
            items.retain(|item| item != node && item.as_array().is_none_or(|link| !link.contains(node)))
        }
        Value::Object(members) => {
            for member in members.values_mut() {
                remove(member, node);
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
    fn last_node_takes_over_the_removed_id() {
        let schedule = |text| Schedule::from_json(text, "schedule").unwrap();
        let large = schedule(
            r#"{"version":1,"nodes":4,"leader":"n4","faults":[
            {"id":0,"at_ms":1,"for_ms":9,"kind":"kill","targets":{"nodes":["n2"]}},
            {"id":1,"at_ms":2,"for_ms":9,"kind":"partition","shape":"one-way","links":[["n4","n1"],["n4","n2"]]},
            {"id":2,"at_ms":3,"for_ms":9,"kind":"pause","targets":{"nodes":["n2","n3"]}}]}"#,
        );
        let small = schedule(
            r#"{"version":1,"nodes":3,"leader":"n2","faults":[
            {"id":0,"at_ms":2,"for_ms":9,"kind":"partition","shape":"one-way","links":[["n2","n1"]]},
            {"id":1,"at_ms":3,"for_ms":9,"kind":"pause","targets":{"nodes":["n3"]}}]}"#,
        );
        assert_eq!(large.without_node(NodeId::new(2)), small);
    }

    #[test]
    fn removing_a_node_keeps_most_faults() {
        let large =
            generate(1, 7, 300_000, &FaultSelection::parse_for("all", &AllowedFaults::everything()).unwrap());
        for node in NodeId::all(7) {
            let small = large.without_node(node);
            assert!(small.faults.iter().all(|timed| timed.fault.fits(6)));
            assert!(small.faults.len() > large.faults.len() * 3 / 4, "{node}: {}", small.faults.len());
        }
    }
}
