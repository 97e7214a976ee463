//! The cluster for which a schedule is generated.

use std::time::Duration;

use ordalia_node::{NodeGroup, NodeId};

/// The cluster for which a schedule is generated.
#[derive(Clone, Debug)]
pub struct ClusterUnderTest {
    /// The groups of the cluster's nodes. Each node is in one group.
    pub groups: Vec<NodeGroup>,
    /// Whether a partition may be confined to the first group, if there are several. False if that group's members
    /// exchange no messages, because splitting them would have no effect.
    pub within_first: bool,
    /// The names of the triggers that faults may wait for.
    pub triggers: Vec<String>,
    /// Whether a fault may also wait for a disk write. Those of containers and remote nodes cannot be seen.
    pub shows_disk_writes: bool,
    /// The minimum election timeout, if known. Presets scale their durations to it.
    pub election_timeout: Option<Duration>,
    /// The number of nodes that a Byzantine fault affects.
    pub byzantine_nodes: u16,
}

impl ClusterUnderTest {
    /// Creates a single-group cluster with a leader, but no triggers or election timeout.
    pub fn new(nodes: u16) -> Self {
        let groups = NodeGroup::all_electing(nodes);
        Self {
            groups,
            within_first: true,
            triggers: Vec::new(),
            shows_disk_writes: true,
            election_timeout: None,
            byzantine_nodes: 1,
        }
    }

    /// Like [`ClusterUnderTest::new`], but with three triggers and the election timeout that the fault tables assume.
    #[cfg(test)]
    pub(crate) fn electing(nodes: u16) -> Self {
        let triggers = ["election", "append", "snapshot"].map(str::to_owned).into();
        Self { triggers, election_timeout: Some(Duration::from_millis(300)), ..Self::new(nodes) }
    }

    /// Returns the nodes of each non-empty replica set.
    pub(crate) fn members(&self) -> Vec<Vec<NodeId>> {
        NodeGroup::replica_sets(&self.groups).into_iter().map(|set| set.nodes).collect()
    }

    /// Returns the number of nodes.
    pub fn size(&self) -> u16 {
        let size: usize = self.groups.iter().map(|group| group.nodes.len()).sum();
        u16::try_from(size).expect("node ids are 16-bit, and each node is in one group")
    }

    pub(crate) fn has_leader(&self) -> bool {
        self.groups.iter().any(|group| group.elects)
    }
}
