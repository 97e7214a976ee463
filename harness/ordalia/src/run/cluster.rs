//! The properties of a cluster that determine the faults and the load of its tests.

use ordalia_nemesis::{AllowedFaults, ClusterUnderTest};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_runner::target::Target;
use ordalia_store::plan::TestPlan;

use super::scope;
use crate::catalog::{RunnableTarget, TargetEntry};

/// Describes one target's cluster, or what the sides of a comparison have in common.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    /// The supported faults.
    pub scope: AllowedFaults,
    /// The topology, with the election timeout and the number of Byzantine nodes that the target declares.
    pub under_test: ClusterUnderTest,
    /// True if a target file describes the system, which may then have a leader that Ordalia cannot see.
    pub is_external: bool,
    /// True if a custom workload, model or checker sees the values.
    pub has_programs: bool,
    /// The target's note, which may explain why a fault is not possible.
    pub note: Option<String>,
}

impl Cluster {
    /// Describes `nodes` real processes of a target whose default size is `default_nodes`.
    pub fn real(target: &dyn Target, nodes: u16, default_nodes: u16, plan: &TestPlan) -> Self {
        let scope = scope::real(target, default_nodes.max(nodes), plan);
        let info = target.info();
        let groups = target.layout().groups(nodes);
        let cluster = ClusterUnderTest {
            within_first: has_inner_links(target, &groups, nodes),
            groups,
            triggers: info.triggers(),
            shows_disk_writes: info.site.is_here(),
            election_timeout: info.fault_model.election_timeout,
            byzantine_nodes: scope.byzantine_nodes(nodes),
        };
        let is_external = target.probes().is_some();
        Self {
            scope,
            under_test: cluster,
            is_external,
            has_programs: !info.programs.is_empty(),
            note: info.note,
        }
    }

    /// Describes `nodes` simulated nodes of a built-in target.
    pub fn simulated(entry: &TargetEntry, nodes: u16, plan: &TestPlan) -> Self {
        let scope = scope::simulated(entry, plan);
        let model = (entry.topology.fault_model)(&plan.options);
        let cluster = ClusterUnderTest {
            within_first: true,
            groups: (entry.topology.groups)(nodes, &plan.options),
            triggers: model.triggers.iter().map(|trigger| trigger.name.to_owned()).collect(),
            election_timeout: model.election_timeout,
            byzantine_nodes: scope.byzantine_nodes(nodes),
            shows_disk_writes: true,
        };
        Self { scope, under_test: cluster, is_external: false, has_programs: false, note: None }
    }

    /// Returns what one or more clusters of `nodes` nodes have in common. If their groups differ, all nodes form one group.
    pub fn common(clusters: &[Self], nodes: u16) -> Self {
        let mut common = clusters[0].clone();
        if clusters.iter().any(|cluster| cluster.scope != common.scope) {
            common.scope =
                AllowedFaults::common(&Vec::from_iter(clusters.iter().map(|cluster| &cluster.scope)));
        }
        let under_test = &mut common.under_test;
        if clusters.iter().any(|cluster| cluster.under_test.groups != under_test.groups) {
            let have_leaders =
                clusters.iter().all(|cluster| !NodeGroup::electing(&cluster.under_test.groups).is_empty());
            under_test.groups =
                if have_leaders { NodeGroup::all_electing(nodes) } else { NodeGroup::all_leaderless(nodes) };
        }
        for other in &clusters[1..] {
            under_test.within_first |= other.under_test.within_first;
            under_test.triggers.retain(|trigger| other.under_test.triggers.contains(trigger));
            under_test.election_timeout = under_test.election_timeout.max(other.under_test.election_timeout);
            under_test.byzantine_nodes = under_test.byzantine_nodes.min(other.under_test.byzantine_nodes);
            common.is_external |= other.is_external;
            common.has_programs |= other.has_programs;
        }
        common
    }
}

/// Returns the cluster size for a plan that specifies none: one node per host if the target allows that, and otherwise the
/// target's default.
pub(crate) fn default_nodes(entry: &RunnableTarget, plan: &TestPlan) -> u16 {
    if let Ok(hosts) = u16::try_from(plan.hosts.len())
        && (1..=TestPlan::MAX_PROCESSES).contains(&hosts)
        && entry.check_size(hosts, &plan.options).is_ok()
    {
        return hosts;
    }
    entry.nodes()
}

/// Whether the nodes of the first group are connected to each other.
fn has_inner_links(target: &dyn Target, groups: &[NodeGroup], nodes: u16) -> bool {
    let node_ids = NodeId::all(nodes);
    let sets = NodeGroup::replica_sets(groups);
    let first = sets.first().map_or(&[][..], |group| &group.nodes);
    let is_linked =
        |node: &NodeId| target.layout().neighbours(*node, &node_ids).iter().any(|peer| first.contains(peer));
    first.iter().any(is_linked)
}
