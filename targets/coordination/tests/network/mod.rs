//! An ensemble as a test cluster.

use ordalia_coordination::{Coordination, Ensemble};
use ordalia_node::NodeId;
use ordalia_sim::testing::{ObservedEvent, TestCluster};

pub type Network = TestCluster<Coordination>;
pub type Observation = ObservedEvent<Coordination>;

/// The member of the ensemble at this node, if it runs.
pub fn member(network: &Network, id: NodeId) -> Option<&Ensemble> {
    network.node(id)?.member()
}

/// The leader of the highest term.
pub fn leader(network: &Network) -> Option<NodeId> {
    let leads = |(id, node): (NodeId, Option<&Coordination>)| {
        let raft = node?.member()?.raft();
        (raft.is_leader() && !network.is_paused(id)).then(|| (raft.term(), id))
    };
    network.nodes().filter_map(leads).max().map(|(_, id)| id)
}
