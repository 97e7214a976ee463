//! Detects relayed requests that the network delivers twice.
//!
//! Writes within a session carry a sequence number, but a relayed request has only the agent's request
//! number, so members remember those numbers. Otherwise a `cas` could be executed twice and fail the second
//! time, and the agent would return whichever response arrived first. The numbers are lost on restart, so
//! each write is addressed to a single incarnation of a member.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_node::NodeId;

/// The maximum of numbers remembered per node.
const MAX_REMEMBERED: usize = 4096;

/// The numbers of an agent rise from a random start. So one that is at most this far below a forgotten one is older than that.
const SAME_START: u64 = 1 << 32;

/// The recently seen numbers, by node.
#[derive(Debug, Default)]
pub(super) struct Duplicates {
    of: BTreeMap<NodeId, (BTreeSet<u64>, VecDeque<u64>)>,
    /// The last number that was forgotten.
    forgotten: BTreeMap<NodeId, u64>,
}

impl Duplicates {
    /// Records a request number. Returns false if it was seen before or is too old to tell.
    pub fn is_first(&mut self, from: NodeId, id: u64) -> bool {
        let (seen, order) = self.of.entry(from).or_default();
        let below = self.forgotten.get(&from).and_then(|forgotten| forgotten.checked_sub(id));
        if below.is_some_and(|below| below < SAME_START) || !seen.insert(id) {
            return false;
        }
        order.push_back(id);
        if order.len() > MAX_REMEMBERED
            && let Some(eldest) = order.pop_front()
        {
            seen.remove(&eldest);
            self.forgotten.insert(from, eldest);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_remembered_per_node() {
        let mut duplicates = Duplicates::default();
        assert!(duplicates.is_first(NodeId::new(4), 7));
        assert!(!duplicates.is_first(NodeId::new(4), 7));
        assert!(duplicates.is_first(NodeId::new(5), 7));
        assert!((0..10_000).filter(|id| *id != 7).all(|id| duplicates.is_first(NodeId::new(4), id)));
        assert_eq!(duplicates.of[&NodeId::new(4)].0.len(), MAX_REMEMBERED);
        assert!(
            !duplicates.is_first(NodeId::new(4), 7),
            "it is forgotten, but older than all that are known"
        );
    }
}
