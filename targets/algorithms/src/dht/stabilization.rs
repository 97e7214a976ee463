//! Maintains a node's neighbours using `stabilize` and `notify` (§5.1) and a successor list (§5.2).
//!
//! A node periodically notifies its successor. The response contains that node's predecessor, which may be a
//! new node between the two. An unresponsive successor is replaced by the next in the list. The predecessor
//! list determines which keys a node stores.

use std::time::Duration;

use ordalia_node::{NodeId, Time};

use crate::dht::circle::{Circle, is_between, position};

/// The interval of all repairs.
pub(crate) const TICK: Duration = Duration::from_millis(100);

/// The time after which a silent successor counts as crashed. A predecessor has a tick less, so that it is not passed on by then.
const SILENCE: Duration = Duration::from_millis(400);

/// The nearest nodes in both directions. Neither list is empty. In a small ring, they end with the node itself.
#[derive(Debug)]
pub(crate) struct Neighbours {
    id: NodeId,
    length: usize,
    pub successors: Vec<NodeId>,
    pub predecessors: Vec<NodeId>,
    successor_heard: Time,
    predecessor_heard: Time,
}

impl Neighbours {
    pub fn new(id: NodeId, circle: &Circle, replicas: usize, now: Time) -> Self {
        Self {
            id,
            length: replicas + 1,
            successors: circle.from(position(id).wrapping_add(1)).take(replicas + 1).collect(),
            predecessors: circle.from(position(id)).rev().take(replicas + 1).collect(),
            // A real process needs some time to connect.
            successor_heard: now + TICK * 2,
            predecessor_heard: now,
        }
    }

    pub fn successor(&self) -> NodeId {
        self.successors[0]
    }

    pub fn predecessor(&self) -> NodeId {
        self.predecessors[0]
    }

    /// Replaces the successor if it is silent, and returns the one that was skipped.
    pub fn skip_silent(&mut self, circle: &Circle, now: Time) -> Option<NodeId> {
        if now.since(self.successor_heard) <= SILENCE {
            return None;
        }
        let silent = self.successors.remove(0);
        self.successors.retain(|node| *node != self.id);
        if self.successors.is_empty() {
            self.successors
                .extend(circle.from(position(silent).wrapping_add(1)).find(|node| *node != self.id));
        }
        self.successor_heard = now;
        Some(silent)
    }

    pub fn on_notify(&mut self, from: NodeId, theirs: Vec<NodeId>, now: Time) {
        let is_as_near =
            from == self.predecessor() || is_between(position(from), self.predecessor(), self.id);
        if is_as_near || now.since(self.predecessor_heard) > SILENCE - TICK {
            self.predecessors = self.list([vec![from], theirs].concat());
            self.predecessor_heard = now;
        }
    }

    pub fn on_response(&mut self, from: NodeId, predecessor: NodeId, theirs: Vec<NodeId>, now: Time) {
        if from == self.successor() {
            let nearer = Some(predecessor).filter(|node| is_between(position(*node), self.id, from));
            self.successors = self.list(nearer.into_iter().chain([from]).chain(theirs).collect());
            self.successor_heard = now;
        }
    }

    fn list(&self, mut nodes: Vec<NodeId>) -> Vec<NodeId> {
        let once_round = nodes.iter().position(|node| *node == self.id).map_or(usize::MAX, |at| at + 1);
        nodes.truncate(self.length.min(once_round));
        nodes
    }
}
