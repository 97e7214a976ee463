//! Faults that target a node group, such as `kill:cache` or `pause:metadata:leader`.
//!
//! The fault is generated like any other of its kind, and its nodes are then replaced with nodes from the
//! group. A link fault affects all links between those nodes and the rest of the cluster.

use std::fmt;

use ordalia_node::{NodeGroup, NodeId};

use crate::fault::links::both_ways;
use crate::generate::sampler::FaultSampler;
use crate::{Fault, FaultKind, NodeSelection, PartitionShape, Role, Targets, UnsupportedFaultError};

/// The kinds that cannot target a group, because they have their own rules for selecting nodes.
const UNTARGETABLE_KINDS: [FaultKind; 5] = [
    FaultKind::RestartAll,
    FaultKind::Byzantine,
    FaultKind::Membership,
    FaultKind::Upgrade,
    FaultKind::Custom,
];

/// A request to inject one fault kind into one node group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupFault {
    /// The fault kind to inject.
    pub kind: FaultKind,
    /// The name of the targeted group.
    pub group: String,
    /// Which of the group's nodes are affected. If `None`, each fault samples one of the possible selections.
    pub selection: Option<NodeSelection>,
}

impl GroupFault {
    /// Parses `KIND:GROUP` or `KIND:GROUP:SELECTION`. Returns `None` if any part is unknown.
    pub(crate) fn parse(text: &str, groups: &[NodeGroup]) -> Option<Self> {
        let (kind, rest) = text.split_once(':')?;
        let kind = *FaultKind::ALL.iter().find(|known| known.name() == kind)?;
        let (group, selection) = match rest.split_once(':') {
            Some((group, name)) => {
                (group, Some(NodeSelection::ALL.into_iter().find(|known| known.name() == name)?))
            }
            None => (rest, None),
        };
        let group = groups.iter().find(|known| known.name == group)?;
        Some(Self { kind, group: group.name.clone(), selection })
    }

    /// Lists every valid group fault of this kind, in the syntax that [`GroupFault::parse`] accepts.
    pub(crate) fn known(kind: FaultKind, groups: &[NodeGroup]) -> Vec<String> {
        let mut known = Vec::new();
        for group in groups {
            for selection in [None].into_iter().chain(NodeSelection::ALL.map(Some)) {
                let group_fault = Self { kind, group: group.name.clone(), selection };
                if group_fault.check(groups).is_ok() {
                    known.push(group_fault.to_string());
                }
            }
        }
        known
    }

    /// Checks that this fault is possible in a cluster with these groups.
    pub(crate) fn check(&self, groups: &[NodeGroup]) -> Result<(), UnsupportedFaultError> {
        let reject = |why| Err(UnsupportedFaultError::Group { fault: self.to_string(), why });
        let has_own_leader = groups.iter().any(|group| group.name == self.group && group.has_own_leader());
        if UNTARGETABLE_KINDS.contains(&self.kind) {
            return reject("this fault kind cannot target a group");
        }
        if self.lacks_clients(groups) {
            return reject("this group serves no clients");
        }
        match self.selection {
            Some(NodeSelection::Leader) if !has_own_leader => reject(
                "this group has no leader of its own; in a target file, its role requires a `leader` \
                 probe",
            ),
            Some(NodeSelection::Leader) if !self.can_follow_leader() => {
                reject("a partition is the only network fault that can target a leader")
            }
            _ => Ok(()),
        }
    }

    /// Returns true if this is a fault on the clients of a group that has none.
    pub(crate) fn lacks_clients(&self, groups: &[NodeGroup]) -> bool {
        let serving = NodeGroup::for_clients(groups);
        let mut nodes = groups.iter().filter(|group| group.name == self.group).flat_map(|group| &group.nodes);
        self.kind == FaultKind::ClientCut && !nodes.any(|node| serving.contains(node))
    }

    /// Returns true if this kind can target whichever node is the leader at run time. Among link faults, only a
    /// partition can, because the others have their links fixed when they are generated.
    fn can_follow_leader(&self) -> bool {
        !self.kind.is_of_links() || self.kind == FaultKind::Partition
    }

    /// Returns the selections to sample from for this group in a cluster of `cluster_size` nodes. Empty if
    /// none is possible.
    pub(crate) fn selections(&self, group: &NodeGroup, cluster_size: usize) -> Vec<NodeSelection> {
        let size = group.nodes.len();
        let is_possible = |selection: &NodeSelection| match selection {
            // A link fault needs a node at the other end.
            _ if size == 0 || (self.kind.is_of_links() && cluster_size < 2) => false,
            NodeSelection::One => true,
            NodeSelection::Minority | NodeSelection::Majority => size >= 3,
            NodeSelection::All => size < cluster_size || !self.kind.is_of_links(),
            NodeSelection::Leader => group.has_own_leader() && self.can_follow_leader(),
        };
        let requested = NodeSelection::ALL
            .into_iter()
            .filter(|selection| self.selection.is_none_or(|own| own == *selection));
        requested.filter(is_possible).collect()
    }
}

impl fmt::Display for GroupFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind, self.group)?;
        match self.selection {
            Some(selection) => write!(f, ":{}", selection.name()),
            None => Ok(()),
        }
    }
}

/// Replaces a generated fault's nodes or links with a selection from a group.
pub(crate) fn retarget(
    fault: &mut Fault,
    group: &NodeGroup,
    selection: NodeSelection,
    sampler: &mut FaultSampler,
) {
    let targets = match selection {
        NodeSelection::Leader => Targets::Role(Role::Leader),
        _ => Targets::Nodes(sampler.select(&group.nodes, selection, usize::MAX)),
    };
    // Discard the sampled shape, so that the partition cuts off exactly the selected nodes.
    if let Fault::Partition(partition) = fault {
        partition.shape = PartitionShape::Leader;
    }
    set_targets(fault, targets, &sampler.nodes);
}

/// Replaces a fault's targets. A link fault gets all links between the targets and the rest of `cluster`.
pub(crate) fn set_targets(fault: &mut Fault, targets: Targets, cluster: &[NodeId]) {
    // If the target is a role, leave the links empty. They are resolved when the fault starts.
    let mut links = Vec::new();
    if let Targets::Nodes(selected) = &targets {
        let others: Vec<NodeId> = cluster.iter().copied().filter(|node| !selected.contains(node)).collect();
        links = both_ways(selected, &others);
    }

    if let Fault::Partition(partition) = fault {
        partition.hub = None;
        partition.shape = match &targets {
            Targets::Role(_) if partition.shape.can_follow_leader() => partition.shape,
            Targets::Role(_) => PartitionShape::Leader,
            Targets::Nodes(selected) if selected.len() == 1 => PartitionShape::One,
            Targets::Nodes(selected) if 2 * selected.len() > cluster.len() => PartitionShape::Majority,
            Targets::Nodes(_) => PartitionShape::Minority,
        };
    }
    if let Some(own) = fault.links_mut() {
        *own = links;
    }
    if let Some(own) = fault.targets_mut() {
        *own = targets;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AllowedFaults, ClusterUnderTest, FaultSelection, Schedule, generate_for};

    /// `app` is n1 and n2, `metadata` is n3 to n5 and elects a leader, and `cache` is n6.
    fn groups() -> Vec<NodeGroup> {
        let nodes = NodeId::all(6);
        vec![
            NodeGroup { takes_clients: true, ..NodeGroup::new("app", nodes[..2].to_vec()) },
            NodeGroup { elects: true, ..NodeGroup::new("metadata", nodes[2..5].to_vec()) },
            NodeGroup::new("cache", nodes[5..].to_vec()),
        ]
    }

    fn parse(faults: &str) -> Result<FaultSelection, String> {
        FaultSelection::parse_for(faults, &AllowedFaults::everything().with_groups(groups()))
            .map_err(|error| error.to_string())
    }

    fn schedule(faults: &str) -> Schedule {
        let cluster = ClusterUnderTest { groups: groups(), ..ClusterUnderTest::new(6) };
        let schedule = generate_for(1, &cluster, 60_000, &parse(faults).unwrap());
        assert!(schedule.faults.len() > 10 && schedule.check().is_ok(), "{faults}: {schedule:?}");
        schedule
    }

    #[test]
    fn group_fault_hits_only_its_group() {
        for timed in schedule("kill:cache").faults {
            assert_eq!(timed.label(None), "cache: kill n6");
        }
    }

    #[test]
    fn fault_can_target_a_group_leader() {
        for timed in schedule("partition:metadata:leader").faults {
            assert_eq!(timed.label(None), "metadata: partition leader");
        }
    }

    #[test]
    fn link_fault_separates_the_group_from_other_nodes() {
        let nodes = NodeId::all(6);
        for timed in schedule("delay:app:all").faults {
            assert_eq!(timed.fault.links(), both_ways(&nodes[..2], &nodes[2..]));
        }
    }

    #[test]
    fn client_faults_pick_only_nodes_that_serve_clients() {
        let cluster = ClusterUnderTest { groups: groups(), ..ClusterUnderTest::new(6) };
        let serving = NodeId::all(2);
        for list in ["client-cut", "client-cut:reset", "client-cut:leader"] {
            let schedule = generate_for(1, &cluster, 120_000, &FaultSelection::parse(list).unwrap());
            assert!(!schedule.faults.is_empty());
            for mut timed in schedule.faults {
                let Some(Targets::Nodes(nodes)) = timed.fault.targets_mut() else { panic!("{timed:?}") };
                assert!(nodes.iter().all(|node| serving.contains(node)), "{nodes:?}");
            }
        }
        assert!(GroupFault::parse("client-cut:cache", &groups()).unwrap().check(&groups()).is_err());
    }

    #[test]
    fn plain_and_group_faults_are_both_sampled() {
        let faults = schedule("kill,kill:cache").faults;
        assert!(
            faults.iter().any(|timed| timed.group.is_none())
                && faults.iter().any(|timed| timed.group.is_some())
        );
    }

    #[test]
    fn every_group_fault_round_trips_and_generates_a_valid_schedule() {
        let cluster = ClusterUnderTest { groups: groups(), ..ClusterUnderTest::new(6) };
        for name in FaultKind::ALL.iter().flat_map(|kind| GroupFault::known(*kind, &groups())) {
            let selection = parse(&name).unwrap();
            assert_eq!(selection.to_string(), name);
            assert_eq!(generate_for(1, &cluster, 20_000, &selection).check(), Ok(()), "{name}");
        }
    }

    #[test]
    fn leaderless_group_rejects_leader_faults() {
        assert!(parse("kill:cache:leader").unwrap_err().contains("no leader of its own"));
    }

    #[test]
    fn unknown_group_error_lists_known_groups() {
        assert!(parse("kill:cahce").unwrap_err().contains("kill:cache"));
    }
}
