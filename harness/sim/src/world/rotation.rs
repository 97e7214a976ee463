//! In the final phase, each node leads in turn and answers the final reads.
//!
//! Usually only the leader answers from its state. So a follower can have a wrong one for the whole test, and no client sees it.

use ordalia_history::nanos;
use ordalia_nemesis::{CutMode, Link, LinkChange};
use ordalia_node::NodeId;

use super::World;

/// The number under which the cut links are known to the network. No fault of a schedule has it.
const CUT: u64 = u64::MAX;

/// How many election timeouts the cluster gets to replace its leader.
const TIMEOUTS: u64 = 10;

/// How often the leader is replaced for one node. Among three nodes, the other follower wins half of the elections.
const ATTEMPTS: usize = 5;

impl World<'_> {
    /// Lets each other node lead, and then the present leader again, and calls `read` under each. The last round shows a
    /// write that only the node before it has. No client is active while links are cut.
    pub(super) fn lead_in_turn(&mut self, read: impl Fn(&mut Self)) {
        let timeout = (self.topology.fault_model)(&self.settings.target.options).election_timeout;
        let Some((timeout, first)) = timeout.zip(self.leader()) else { return };
        let can_run = |node: &NodeId| *node != first && !self.nodes[node.index()].disk.is_damaged();
        let others = Vec::from_iter(self.electing.iter().copied().filter(can_run));
        // One of two nodes cannot be elected without the other.
        if others.len() < 2 {
            return;
        }
        for node in others.into_iter().chain([first]) {
            for _ in 0..ATTEMPTS {
                let leader = self.leader().filter(|leader| *leader != node && self.is_ready());
                leader.inspect(|leader| self.replace(*leader, node, nanos(timeout).saturating_mul(TIMEOUTS)));
            }
            if self.stop_reason.is_some() || !self.is_ready() {
                return;
            }
            // A follower may answer by itself, so only reads that go to the leader show its state.
            let leader = self.leader();
            self.clients.routing.prefer(leader);
            read(self);
            self.clients.routing.prefer(None);
        }
    }

    /// Until there is a new leader, cuts all links but those between `hub` and the other followers.
    fn replace(&mut self, leader: NodeId, hub: NodeId, limit_ns: u64) {
        let links = Link::for_succession(&Vec::from_iter(self.electing.iter().copied()), leader, hub);
        for link in &links {
            self.network.change(*link, CUT, LinkChange::Cut(CutMode::Reject));
        }
        self.wait_until(limit_ns, |world| world.leader().is_some_and(|now| now != leader));
        // A link that resets its connections holds no messages.
        for link in &links {
            drop(self.network.restore(*link, CUT));
        }
        self.wait_until(nanos(self.settings.liveness), |world| world.is_ready());
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.cluster_view().roles().leader
    }
}
