//! Conflict-free replicated data types: grow-only sets and a counter.
//!
//! Source: Marc Shapiro, Nuno Preguiça, Carlos Baquero, Marek Zawirski, *A Comprehensive Study of Convergent
//! and Commutative Replicated Data Types*, INRIA RR-7506, 2011, §3.1 (G-Counter, PN-Counter) and §3.3
//! (G-Set).
//!
//! An update is a small piece of state that is merged by taking a union or a maximum, so reordering and
//! duplication are harmless. The counter keeps two grow-only totals per node, one for increments and one for
//! decrements.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{NodeId, Time, Value};
use ordalia_vocabulary::replicated::ReplicaResponse;
use serde::{Deserialize, Serialize};

use super::{Bug, Bugs};

/// A part of the state. Values are kept as JSON text, because sets need an order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Update {
    /// A broadcast message.
    Message(String),
    /// An element of the set.
    Element(String),
    /// A node's total increments and total decrements.
    Totals(i64, i64),
    /// A timestamp and the counter's full value, used by the `lww-clock` bug.
    Latest(u64, i64),
}

/// The data of one node.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Replica {
    messages: BTreeSet<String>,
    elements: BTreeSet<String>,
    totals: BTreeMap<NodeId, (i64, i64)>,
    latest: Option<(u64, i64)>,
}

impl Replica {
    /// Creates the update that adds `delta` to the counter on behalf of `node`.
    pub fn add(&self, node: NodeId, delta: i32, now: Time, bugs: Bugs) -> Update {
        let delta = i64::from(delta);
        if bugs.has(Bug::LwwClock) {
            return Update::Latest(now.as_nanos(), self.counter().unwrap_or(0) + delta);
        }
        let before = if bugs.has(Bug::RedeliveredAdd) { None } else { self.totals.get(&node) };
        let (added, subtracted) = before.copied().unwrap_or_default();
        Update::Totals(added + delta.max(0), subtracted - delta.min(0))
    }

    pub fn merge(&mut self, origin: NodeId, update: &Update, bugs: Bugs) {
        match update {
            Update::Message(text) => drop(self.messages.insert(text.clone())),
            Update::Element(text) => drop(self.elements.insert(text.clone())),
            Update::Totals(added, subtracted) => {
                let join = if bugs.has(Bug::RedeliveredAdd) { i64::saturating_add } else { i64::max };
                let totals = self.totals.entry(origin).or_default();
                *totals = (join(totals.0, *added), join(totals.1, *subtracted));
            }
            Update::Latest(clock, value) => self.latest = self.latest.max(Some((*clock, *value))),
        }
    }

    pub fn read(&self) -> ReplicaResponse {
        let list = |set: &BTreeSet<String>| {
            set.iter().filter_map(|text| serde_json::from_str::<Value>(text).ok()).collect()
        };
        let value = if self.elements.is_empty() { self.counter().into() } else { list(&self.elements) };
        ReplicaResponse::ReadOk { messages: list(&self.messages), value }
    }

    fn counter(&self) -> Option<i64> {
        let sum =
            self.totals.values().map(|(added, subtracted)| added - subtracted).reduce(i64::saturating_add);
        sum.or(self.latest.map(|(_, value)| value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The counters after all sequences of six updates in which each of four occurs: all orders, with repetitions.
    fn counters(bug: &str) -> BTreeSet<Option<i64>> {
        let bugs = Bugs::among(&[bug.to_owned()].into());
        let mut origins: [Replica; 2] = Default::default();
        let updates = [(1, 5), (1, -2), (2, 7), (1, 1)].map(|(node, delta)| {
            let node = NodeId::new(node);
            let update = origins[node.index()].add(node, delta, Time::ZERO, bugs);
            origins[node.index()].merge(node, &update, bugs);
            (node, update)
        });
        let sequences =
            (0..4_usize.pow(6)).map(|digits| [0, 2, 4, 6, 8, 10].map(|shift| (digits >> shift) & 3));
        let counter = |sequence: [usize; 6]| {
            let mut replica = Replica::default();
            for at in sequence {
                replica.merge(updates[at].0, &updates[at].1, bugs);
            }
            replica.counter()
        };
        sequences.filter(|sequence| (0..4).all(|at| sequence.contains(&at))).map(counter).collect()
    }

    #[test]
    fn order_and_repetition_do_not_matter() {
        assert_eq!(counters("none"), [Some(11)].into());
        assert_eq!(counters("lww-clock"), [Some(7)].into());
        assert!(counters("redelivered-add").len() > 1);
    }
}
