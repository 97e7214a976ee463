//! The faults that a test requests. Calibration injects no others.
//!
//! Any other fault could destroy data that the user has not put at risk, and a violation under it would be
//! irrelevant to the test.

use ordalia_nemesis::{FaultKind, FaultSelection, NodeSelection, Role, Roles, Schedule};
use ordalia_node::{NodeGroup, NodeId};

/// The nodes that one fault of a calibration hits.
#[derive(Clone, Copy, Debug)]
pub(super) enum Victims<'a> {
    /// The current leader among these nodes.
    Leader(&'a [NodeId]),
    /// All of these nodes at once.
    Nodes(&'a [NodeId]),
}

/// Permission to inject one kind of fault.
#[derive(Debug)]
struct Request {
    kind: FaultKind,
    /// The nodes that the fault may hit.
    nodes: Vec<NodeId>,
    /// How many of them it hits. `None` allows every selection.
    selection: Option<NodeSelection>,
}

/// The faults that a test requests.
#[derive(Debug)]
pub(super) struct RequestedFaults {
    requests: Vec<Request>,
    /// True for a system that Ordalia did not start. Its calibration uses only the exact variants and nodes that were requested.
    is_exact: bool,
}

impl RequestedFaults {
    /// The faults that a list such as `kill:cache,partition` requests.
    pub(super) fn from_selection(selection: &FaultSelection, groups: &[NodeGroup], is_exact: bool) -> Self {
        let cluster = cluster(groups);
        let mut requests = Vec::new();
        for (&kind, variants) in &selection.kinds {
            if variants.is_empty() {
                requests.push(Request { kind, nodes: cluster.clone(), selection: None });
            }
            for variant in variants {
                requests.push(Request {
                    kind,
                    nodes: cluster.clone(),
                    selection: Some(node_selection(kind, variant)),
                });
            }
        }
        for aim in &selection.group_faults {
            for group in groups.iter().filter(|group| group.name == aim.group) {
                requests.push(Request {
                    kind: aim.kind,
                    nodes: group.nodes.clone(),
                    selection: aim.selection,
                });
            }
        }
        // The sequences of a preset hit varying parts of the cluster.
        let presets = FaultSelection {
            presets: selection.presets.clone(),
            allowed_in_presets: selection.allowed_in_presets.clone(),
            ..FaultSelection::none()
        };
        for kind in presets.all_kinds() {
            requests.push(Request { kind, nodes: cluster.clone(), selection: Some(NodeSelection::Minority) });
        }
        Self { requests, is_exact }
    }

    /// The faults that a script requests.
    pub(super) fn from_script(schedule: &Schedule, groups: &[NodeGroup], is_exact: bool) -> Self {
        let cluster = cluster(groups);
        let mut requests = Vec::new();
        for timed in &schedule.faults {
            let kind = timed.fault.kind();
            if timed.fault.role() == Some(Role::Leader) {
                let nodes = NodeGroup::electing_for(groups, timed.group.as_deref());
                requests.push(Request { kind, nodes, selection: Some(NodeSelection::Leader) });
                continue;
            }

            let injection = timed.fault.resolve(&Roles::default(), &cluster);
            let nodes = injection.map(|injection| injection.removed(&cluster)).unwrap_or_default();
            if is_exact || (nodes.len() > 1 && !kind.is_of_links()) {
                requests.push(Request { kind, nodes, selection: Some(NodeSelection::All) });
                continue;
            }
            // The seed may have chosen the node, and the timing must suit every seed.
            for set in NodeGroup::replica_sets(groups) {
                if nodes.is_empty() || nodes.iter().any(|node| set.nodes.contains(node)) {
                    requests.push(Request { kind, nodes: set.nodes, selection: Some(NodeSelection::One) });
                }
            }
        }
        Self { requests, is_exact }
    }

    /// The first of `kinds` that may hit these victims.
    pub(super) fn first_of(&self, kinds: &[FaultKind], victims: Victims<'_>) -> Option<FaultKind> {
        let is_requested = |kind: &FaultKind| {
            self.requests
                .iter()
                .any(|request| request.kind == *kind && request.covers(victims, self.is_exact))
        };
        kinds.iter().copied().find(is_requested)
    }
}

impl Request {
    fn covers(&self, victims: Victims<'_>, is_exact: bool) -> bool {
        let (Victims::Leader(nodes) | Victims::Nodes(nodes)) = victims;
        if !nodes.iter().all(|node| self.nodes.contains(node)) {
            return false;
        }
        let is_single = matches!(victims, Victims::Leader(_) | Victims::Nodes([_]));
        match self.selection {
            None => true,
            Some(NodeSelection::One) => is_single,
            Some(NodeSelection::Leader) => matches!(victims, Victims::Leader(_)),
            Some(NodeSelection::All) => {
                matches!(victims, Victims::Nodes(nodes) if nodes.len() == self.nodes.len())
            }
            // A fault of several nodes causes the same failovers as the fault of a single one.
            Some(NodeSelection::Minority | NodeSelection::Majority) => is_single && !is_exact,
        }
    }
}

/// How many nodes a variant hits. The other shapes of a partition cut off a part of the cluster, and the other variants of a power
/// loss hit all of it.
fn node_selection(kind: FaultKind, variant: &str) -> NodeSelection {
    let other = if kind.is_of_links() { NodeSelection::Minority } else { NodeSelection::All };
    NodeSelection::ALL.into_iter().find(|selection| selection.name() == variant).unwrap_or(other)
}

/// All nodes of the groups.
pub(super) fn cluster(groups: &[NodeGroup]) -> Vec<NodeId> {
    groups.iter().flat_map(|group| group.nodes.iter().copied()).collect()
}
