//! Reads the key of each of the first writes under a new leader from every node, the old leader first.
//!
//! A deposed leader gives a stale answer only until it learns of its successor, and only for a key that the successor has
//! written. A light load hardly ever asks it for that key in that time.

use std::collections::VecDeque;

use ordalia_node::NodeId;

use crate::Op;

/// How many writes are read back after each change of the leader.
const WRITES: u32 = 3;

/// Chooses these reads. It knows only which writes were acknowledged, and which node says that it leads.
#[derive(Clone, Debug)]
pub struct AimedReads {
    nodes: Vec<NodeId>,
    leader: Option<NodeId>,
    old_leader: Option<NodeId>,
    /// How many more writes are read back under this leader.
    writes_left: u32,
    due: VecDeque<(Op, NodeId)>,
}

impl AimedReads {
    /// For clients of these nodes, of which `leader` leads at first.
    pub fn new(nodes: Vec<NodeId>, leader: Option<NodeId>) -> Self {
        Self { nodes, leader, old_leader: None, writes_left: 0, due: VecDeque::new() }
    }

    /// Notes an acknowledged write that `read` would show, and the node that leads now.
    pub fn note_write(&mut self, read: &Op, leader: Option<NodeId>) {
        if leader.is_some() && leader != self.leader {
            (self.old_leader, self.leader, self.writes_left) = (self.leader, leader, WRITES);
            // They would delay the reads that matter now.
            self.due.clear();
        }
        let Some(left) = self.writes_left.checked_sub(1) else { return };
        self.writes_left = left;
        let mut nodes = self.nodes.clone();
        nodes.sort_by_key(|node| Some(*node) != self.old_leader);
        self.due.extend(nodes.into_iter().map(|node| (read.clone(), node)));
    }

    /// Takes the next read that is due, with its node.
    pub(crate) fn take(&mut self) -> Option<(Op, NodeId)> {
        self.due.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::Value;

    use super::*;

    /// The numbers of the nodes that are asked after a write under this leader.
    fn asked(aim: &mut AimedReads, leader: Option<u16>) -> Vec<usize> {
        aim.note_write(&Op { f: "read", key: None, value: Value::Null }, leader.map(NodeId::new));
        std::iter::from_fn(|| aim.take()).map(|(_, node)| node.index() + 1).collect()
    }

    #[test]
    fn the_first_writes_under_a_new_leader_are_read_from_the_old_one_first() {
        let mut aim = AimedReads::new(NodeId::all(3), Some(NodeId::new(3)));
        assert!(asked(&mut aim, Some(3)).is_empty() && asked(&mut aim, None).is_empty());
        (0..WRITES).for_each(|_| assert_eq!(asked(&mut aim, Some(2)), [3, 1, 2]));
        assert!(asked(&mut aim, Some(2)).is_empty());
        assert_eq!(asked(&mut aim, Some(1)), [2, 1, 3]);
    }
}
