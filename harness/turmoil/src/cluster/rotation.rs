//! In the final phase of some seeds, each node leads in turn. So clients also see the state of the followers.

use std::time::Duration;

use ordalia::node::NodeId;
use ordalia_nemesis::{CutMode, Link, LinkChange};

use super::{Cluster, Result};

/// The number under which the network knows the cuts. No fault of a schedule has it.
const CUT: u64 = u64::MAX;

/// How many election timeouts the cluster gets to replace its leader.
const TIMEOUTS: u32 = 10;

/// How often the leader is replaced for one node.
const ATTEMPTS: usize = 5;

impl Cluster<'_> {
    /// Tries to let each other node lead, and then the present leader again, and calls `read` after each.
    pub(super) fn lead_in_turn(&mut self, read: impl Fn(&mut Self) -> Result) -> Result {
        // One of two nodes cannot be elected without the other.
        let timeout = self.election_timeout.filter(|_| self.settings.nodes > 2);
        let Some((timeout, first)) = timeout.zip(self.leader()) else { return Ok(()) };
        for node in NodeId::all(self.settings.nodes).into_iter().filter(|node| *node != first).chain([first])
        {
            for _ in 0..ATTEMPTS {
                if let Some(leader) = self.leader().filter(|leader| *leader != node && self.is_ready()) {
                    self.replace(leader, node, timeout.saturating_mul(TIMEOUTS))?;
                }
            }
            if !self.is_ready() {
                break;
            }
            // A follower may answer by itself, so only reads that go to the leader show its state.
            let leader = self.leader();
            self.clients.routing.prefer(leader);
            read(self)?;
            self.clients.routing.prefer(None);
        }
        Ok(())
    }

    /// Until there is a new leader, cuts all links but those between `hub` and the other followers.
    fn replace(&mut self, leader: NodeId, hub: NodeId, limit: Duration) -> Result {
        let links = Link::for_succession(&NodeId::all(self.settings.nodes), leader, hub);
        self.network.change(&links, CUT, Some(LinkChange::Cut(CutMode::Drop)));
        self.wait_until(limit, |cluster| cluster.leader().is_some_and(|now| now != leader))?;
        self.network.change(&links, CUT, None);
        self.wait_until(self.settings.liveness, Self::is_ready)
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.view().roles().leader
    }
}
