//! Observes whether followers serve clients while the cluster is healthy.
//!
//! A target with a leader need not declare whether its followers reject requests. If they all served requests before
//! the first fault, then a follower that rejects one at the end of the run has either failed to rejoin or cannot read
//! its data.

use std::collections::BTreeSet;

use ordalia_driver::FollowerCapabilities;
use ordalia_node::NodeId;

/// Tracks which nodes served requests before the first fault.
#[derive(Debug, Default)]
pub(crate) struct Followers {
    reads: Responses,
    writes: Responses,
    is_frozen: bool,
}

/// The responses to either reads or writes.
#[derive(Debug, Default)]
struct Responses {
    serving: BTreeSet<NodeId>,
    /// Whether a request failed after some node had served one. This happens if each node serves only some shards.
    has_failures: bool,
}

impl Responses {
    fn are_served_by(&self, nodes: &[NodeId]) -> bool {
        !self.has_failures && nodes.iter().all(|node| self.serving.contains(node))
    }
}

impl Followers {
    /// Records whether a node served a request.
    pub(crate) fn note(&mut self, node: NodeId, is_read: bool, is_served: bool) {
        if self.is_frozen {
            return;
        }
        let responses = if is_read { &mut self.reads } else { &mut self.writes };
        if is_served {
            responses.serving.insert(node);
        } else {
            responses.has_failures |= !responses.serving.is_empty();
        }
    }

    /// Ignores all later responses.
    pub(crate) fn freeze(&mut self) {
        self.is_frozen = true;
    }

    /// Returns those `nodes` that served nothing before the first fault, although another node did. `None` until that fault.
    pub(crate) fn refusing(&self, nodes: &[NodeId]) -> Option<Vec<NodeId>> {
        let has_failures = self.reads.has_failures || self.writes.has_failures;
        let has_served =
            |node: &NodeId| self.reads.serving.contains(node) || self.writes.serving.contains(node);
        self.is_frozen
            .then(|| nodes.iter().copied().filter(|node| has_failures && !has_served(node)).collect())
    }

    /// Returns the kinds of request that all of `nodes` have served.
    pub(crate) fn service(&self, nodes: &[NodeId]) -> FollowerCapabilities {
        let reads = self.reads.are_served_by(nodes);
        let has_no_reads = self.reads.serving.is_empty();
        FollowerCapabilities {
            reads,
            whole_load: self.writes.are_served_by(nodes) && (reads || has_no_reads),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two nodes that have each served a read and a write.
    fn forwarding() -> Followers {
        let mut followers = Followers::default();
        for node in NodeId::all(2) {
            followers.note(node, true, true);
            followers.note(node, false, true);
        }
        followers
    }

    #[test]
    fn rejections_after_the_first_fault_are_ignored() {
        let mut followers = forwarding();
        followers.freeze();
        followers.note(NodeId::new(2), true, false);
        assert_eq!(
            followers.service(&NodeId::all(2)),
            FollowerCapabilities { reads: true, whole_load: true }
        );
    }

    #[test]
    fn follower_that_rejects_writes_must_still_serve_reads() {
        let mut followers = forwarding();
        followers.note(NodeId::new(2), false, false);
        assert_eq!(
            followers.service(&NodeId::all(2)),
            FollowerCapabilities { reads: true, whole_load: false }
        );
    }

    #[test]
    fn a_node_that_serves_nothing_is_named_at_the_first_fault() {
        let mut followers = forwarding();
        followers.note(NodeId::new(3), false, false);
        assert_eq!(followers.refusing(&NodeId::all(3)), None);
        followers.freeze();
        assert_eq!(followers.refusing(&NodeId::all(3)), Some(vec![NodeId::new(3)]));
    }

    #[test]
    fn nothing_is_inferred_unless_every_node_has_served() {
        assert_eq!(forwarding().service(&NodeId::all(3)), FollowerCapabilities::default());
    }
}
