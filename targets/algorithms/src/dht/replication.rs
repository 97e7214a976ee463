//! Replicates each key to its owner and the next r−1 nodes.
//!
//! Source: DHash's local and global maintenance, in Josh Cates, *Robust and Efficient Data Management for a
//! Distributed Hash Table*, MIT 2003, with a checksum in place of Merkle trees.
//!
//! A node compares the keys that it shares with its successor, and the two exchange any that are missing.
//! This populates new nodes and replaces the copies lost in a crash. A key that a node is no longer
//! responsible for is *handed off* to its predecessor, and removed only once the predecessor has stored it.

use std::collections::BTreeMap;

use ordalia_node::{Effects, GlobalClusterState, Invariant, InvariantInfo, Key, NodeId, Value};
use serde::{Deserialize, Serialize};

use crate::dht::circle::{Position, hash, is_between};
use crate::dht::{Bug, Dht, Message};

pub(crate) type Store = BTreeMap<(Position, Key), Value>;
type Items = Vec<((Position, Key), Value)>;

/// A key replication message.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReplicationMessage {
    /// To the successor: the checksum of the keys from this node to the sender.
    Compare(NodeId, u32),
    /// The response to `Compare` if the checksums differ: the node at the start of the range, and the
    /// sender's keys in that range.
    Differs(NodeId, Items),
    /// To the successor: the keys that it lacks.
    Copy(Items),
    /// To the predecessor: keys that the sender no longer keeps.
    HandOff(Items),
    /// The response to `HandOff`: the keys that the sender has accepted.
    Taken(Vec<(Position, Key)>),
}

impl Dht {
    pub(crate) fn repair_copies(&mut self, out: &mut Effects<Self>) {
        if self.replicas > 1 {
            let after = self.predecessor(self.replicas - 1);
            let compare = ReplicationMessage::Compare(after, self.checksum(after, self.id));
            out.send(self.neighbours.successor(), Message::Replication(compare));
        }
        let foreign = self.items(|(position, _)| !self.keeps(*position));
        if !foreign.is_empty() {
            out.send(
                self.neighbours.predecessor(),
                Message::Replication(ReplicationMessage::HandOff(foreign)),
            );
        }
    }

    pub(crate) fn on_replication(
        &mut self,
        from: NodeId,
        message: ReplicationMessage,
        out: &mut Effects<Self>,
    ) {
        let response = match message {
            ReplicationMessage::Compare(after, checksum) if checksum == self.checksum(after, from) => return,
            ReplicationMessage::Compare(after, _) => ReplicationMessage::Differs(
                after,
                self.items(|(position, _)| is_between(*position, after, from)),
            ),
            ReplicationMessage::Differs(after, theirs) => {
                let is_missing =
                    |name: &(Position, Key)| theirs.binary_search_by(|(other, _)| other.cmp(name)).is_err();
                let missing = self.items(|name| is_between(name.0, after, self.id) && is_missing(name));
                self.take_from_successor(theirs);
                ReplicationMessage::Copy(missing)
            }
            ReplicationMessage::Copy(items) => return self.store.extend(items),
            ReplicationMessage::HandOff(items) => {
                let names = items.iter().map(|(name, _)| name.clone()).collect();
                self.take_from_successor(items);
                ReplicationMessage::Taken(names)
            }
            ReplicationMessage::Taken(mut names) => {
                names.retain(|(position, _)| !self.keeps(*position));
                for name in &names {
                    self.store.remove(name);
                }
                return;
            }
        };
        out.send(from, Message::Replication(response));
    }

    fn take_from_successor(&mut self, items: Items) {
        if !self.bugs.has(Bug::HandoffLost) {
            self.store.extend(items);
        }
    }

    /// The node that is so many steps before this one, or this one if the ring is smaller.
    fn predecessor(&self, steps: usize) -> NodeId {
        self.neighbours.predecessors.get(steps - 1).copied().unwrap_or(self.id)
    }

    fn keeps(&self, at: Position) -> bool {
        self.neighbours.predecessors.len() < self.replicas
            || (1..=self.replicas).any(|steps| is_between(at, self.predecessor(steps), self.id))
    }

    fn items(&self, is_wanted: impl Fn(&(Position, Key)) -> bool) -> Items {
        self.store
            .iter()
            .filter(|(name, _)| is_wanted(name))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    }

    fn checksum(&self, after: NodeId, until: NodeId) -> u32 {
        let range = self.store.keys().filter(|(position, _)| is_between(*position, after, until));
        range.fold(0, |sum, (_, key)| sum.wrapping_add(hash(key)))
    }
}

const COPIES_PLACED: InvariantInfo = InvariantInfo {
    name: "copies-placed",
    source: "Stoica et al. 2001, §5.2",
    about: "each key is eventually stored on its owner and the owner's next successors, and nowhere else",
    otherwise: "the key may not survive further crashes",
};

pub(crate) fn copies_placed() -> Invariant<Dht> {
    Invariant::eventually(COPIES_PLACED, |cluster: &dyn GlobalClusterState<Dht>| {
        for (id, node) in cluster.nodes() {
            for name @ (position, key) in node.store.keys() {
                let keepers = || node.circle.from(*position).take(node.replicas);
                let lacks = |keeper: &NodeId| {
                    cluster.node(*keeper).is_some_and(|node| !node.store.contains_key(name))
                };
                if let Some(keeper) = keepers().find(lacks) {
                    return Err(format!("{keeper} should store key {key}, but never received it from {id}"));
                }
                if keepers().all(|keeper| keeper != id) {
                    return Err(format!("{id} never handed off key {key}"));
                }
            }
        }
        Ok(())
    })
}
