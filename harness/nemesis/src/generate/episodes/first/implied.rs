//! The outages of single nodes that a list of faults or a script implies.

use std::collections::BTreeSet;

use ordalia_node::{NodeGroup, NodeId};

use crate::generate::agenda::REMOVING_KINDS;
use crate::{FaultKind, FaultSelection, GroupFault, NodeSelection, Role, Roles, Schedule, TimedFault};

/// The nodes that a fault takes away.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Victims {
    /// The leader among these nodes.
    Leader(Vec<NodeId>),
    /// All of these nodes. Empty if the fault isolates none, or chooses them when it starts.
    Nodes(Vec<NodeId>),
}

impl Victims {
    /// Returns the nodes that the fault may hit.
    pub(super) fn candidates(self) -> Vec<NodeId> {
        let (Self::Leader(nodes) | Self::Nodes(nodes)) = self;
        nodes
    }
}

pub(super) fn victims(timed: &TimedFault, groups: &[NodeGroup]) -> Victims {
    if timed.fault.role() == Some(Role::Leader) {
        return Victims::Leader(NodeGroup::electing_for(groups, timed.group.as_deref()));
    }
    let mut cluster = Vec::from_iter(groups.iter().flat_map(|group| group.nodes.iter().copied()));
    cluster.sort_unstable();
    let injection = timed.fault.resolve(&Roles::default(), &cluster);
    Victims::Nodes(injection.map(|injection| injection.removed(&cluster)).unwrap_or_default())
}

/// Adds the outage of one node to each fault that hits a varying part of the cluster, because both cause the same failovers.
pub(super) fn with_single_nodes(selection: &FaultSelection) -> FaultSelection {
    let mut wider = selection.clone();
    let in_presets = BTreeSet::from_iter(
        selection
            .presets
            .iter()
            .flat_map(|preset| preset.kinds_within(selection.allowed_in_presets.as_ref())),
    );
    let parts = [NodeSelection::One, NodeSelection::Minority, NodeSelection::Majority];
    for kind in REMOVING_KINDS {
        let hits_part = |variant: &&str| {
            let is_other_shape = kind.is_of_links() && *variant != NodeSelection::Leader.name();
            is_other_shape || parts.iter().any(|part| part.name() == *variant)
        };
        if in_presets.contains(&kind) || selection.kinds.get(&kind).into_iter().flatten().any(hits_part) {
            add_variant(&mut wider, kind, NodeSelection::One);
        }
    }
    for fault in &selection.group_faults {
        if fault.selection.is_some_and(|own| parts.contains(&own)) {
            add_group(&mut wider, fault.kind, &fault.group, NodeSelection::One);
            add_group(&mut wider, fault.kind, &fault.group, NodeSelection::Leader);
        }
    }
    wider
}

/// Returns the list of faults that has the outages of a script. The seed may have chosen a node, and the timing must suit every
/// seed, so one node stands for any of its replicas.
pub(super) fn selection_of(script: &Schedule, groups: &[NodeGroup]) -> FaultSelection {
    let mut selection = FaultSelection::none();
    let main = NodeGroup::electing(groups);
    for timed in &script.faults {
        let kind = timed.fault.kind();
        if !REMOVING_KINDS.contains(&kind) || timed.outage().is_none() {
            continue;
        }
        let role_of = |nodes: &[NodeId]| groups.iter().find(|group| group.nodes == nodes);
        match victims(timed, groups) {
            Victims::Leader(electing) => match role_of(&electing) {
                Some(group) if electing != main => {
                    add_group(&mut selection, kind, &group.name, NodeSelection::Leader);
                }
                _ => add_variant(&mut selection, kind, NodeSelection::Leader),
            },
            Victims::Nodes(nodes) if nodes.len() == usize::from(script.nodes) && !kind.is_of_links() => {
                add_variant(&mut selection, kind, NodeSelection::All);
            }
            Victims::Nodes(nodes) if nodes.is_empty() || groups.len() == 1 => {
                add_variant(&mut selection, kind, NodeSelection::One);
            }
            Victims::Nodes(nodes) => match role_of(&nodes) {
                Some(group) if nodes.len() > 1 => {
                    add_group(&mut selection, kind, &group.name, NodeSelection::All)
                }
                _ => add_replicas(&mut selection, kind, &nodes, groups),
            },
        }
    }
    selection
}

/// Adds the outage of one node in each replica set that has some of these `nodes`.
fn add_replicas(selection: &mut FaultSelection, kind: FaultKind, nodes: &[NodeId], groups: &[NodeGroup]) {
    let sets = NodeGroup::replica_sets(groups);
    for set in sets.iter().filter(|set| nodes.iter().any(|node| set.nodes.contains(node))) {
        if set.nodes == NodeGroup::electing(groups) {
            add_variant(selection, kind, NodeSelection::Leader);
        }
        for group in groups.iter().filter(|group| group.nodes.iter().any(|node| set.nodes.contains(node))) {
            add_group(selection, kind, &group.name, NodeSelection::One);
        }
    }
}

fn add_variant(selection: &mut FaultSelection, kind: FaultKind, nodes: NodeSelection) {
    if !selection.includes(kind, nodes.name()) {
        selection.kinds.entry(kind).or_default().insert(nodes.name());
    }
}

fn add_group(selection: &mut FaultSelection, kind: FaultKind, group: &str, nodes: NodeSelection) {
    selection.group_faults.push(GroupFault { kind, group: group.to_owned(), selection: Some(nodes) });
}
