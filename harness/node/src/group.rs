//! The groups of nodes of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use crate::{ExternalService, FaultModel, InvariantInfo, Node, NodeConfig, NodeId, Theory};

/// A group of nodes of a cluster with the same task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// The name that reports show, such as `ensemble`.
    pub name: &'static str,
    /// The members of the group, in ascending order.
    pub nodes: Vec<NodeId>,
    /// Whether clients may send requests to the group. The first group with `true` gets all clients.
    pub takes_clients: bool,
    /// Whether a node may refuse requests that another one serves, as followers do that do not forward to their leader.
    /// Otherwise a run is valid only if each node that takes clients serves each kind of operation at the end.
    pub followers_refuse: bool,
    /// Whether the members elect a leader. Only such groups are asked for their leader, and must agree on one before the
    /// cluster counts as settled.
    pub elects: bool,
}

impl Group {
    /// Creates a single group of all nodes, which take clients and elect a leader.
    pub fn of_all(nodes: u16) -> Vec<Self> {
        vec![Self {
            name: "nodes",
            nodes: NodeId::all(nodes),
            takes_clients: true,
            followers_refuse: false,
            elects: true,
        }]
    }

    /// Creates a single group of all nodes, which take clients and have no leader.
    pub fn of_equals(nodes: u16) -> Vec<Self> {
        Self::of_all(nodes).into_iter().map(|group| Self { elects: false, ..group }).collect()
    }

    /// Creates two groups without clients and leaders: `first` has the first `size` nodes, and `second` has the others.
    pub fn split(nodes: u16, (first, size): (&'static str, u16), second: &'static str) -> (Self, Self) {
        let (head, tail) = NodeId::all(nodes).into_iter().partition(|node| node.number() <= size);
        let group =
            |name, nodes| Self { name, nodes, takes_clients: false, followers_refuse: false, elects: false };
        (group(first, head), group(second, tail))
    }

    /// The nodes that clients send requests to: those of the first group that takes clients, or else all.
    pub fn for_clients(groups: &[Self]) -> Vec<NodeId> {
        let takes = groups.iter().find(|group| group.takes_clients && !group.nodes.is_empty());
        let everyone = || groups.iter().flat_map(|group| group.nodes.iter().copied()).collect();
        takes.map_or_else(everyone, |group| group.nodes.clone())
    }

    /// The nodes that elect a leader, in order.
    pub fn electing(groups: &[Self]) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = groups
            .iter()
            .filter(|group| group.elects)
            .flat_map(|group| group.nodes.iter().copied())
            .collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }
}

/// A function that makes the external service of a cluster from options, bugs and a seed.
pub type MakeExternalService =
    fn(&BTreeMap<String, String>, &BTreeSet<String>, u64) -> Option<Box<dyn ExternalService>>;

/// A function that checks whether a number of nodes is valid with these options.
pub type CheckSize = fn(u16, &BTreeMap<String, String>) -> Result<(), String>;

/// The functions of [`Node`] that describe a whole cluster, for code that does not know the type of the node.
#[derive(Clone, Copy, Debug)]
pub struct Topology {
    /// Divides a cluster into groups; see [`Node::groups`].
    pub groups: fn(u16, &BTreeMap<String, String>) -> Vec<Group>,
    /// Lists the peers of a node; see [`Node::neighbours`].
    pub neighbours: fn(&NodeConfig) -> Vec<NodeId>,
    /// Returns the assumptions and triggers for some options; see [`Node::fault_model`].
    pub fault_model: fn(&BTreeMap<String, String>) -> FaultModel,
    /// Creates the service that the nodes call; see [`Node::external_service`].
    pub external_service: MakeExternalService,
    /// Checks a number of nodes; see [`Node::check_size`].
    pub check_size: CheckSize,
    /// Lists the cluster sizes that sweeps draw from; see [`Node::sizes`].
    pub sizes: fn() -> &'static [u16],
    /// Returns the predicted metrics; see [`Node::theory`].
    pub theory: fn(f64, &BTreeMap<String, String>) -> Vec<Theory>,
    /// The descriptions of [`Node::invariants`].
    pub invariants: fn() -> Vec<InvariantInfo>,
    /// False if [`Node::Record`] is `()`. Such a node stores no records.
    pub has_records: bool,
}

impl Topology {
    /// Collects the functions of the node type `N`.
    pub const fn new<N: Node>() -> Self {
        Self {
            groups: N::groups,
            neighbours: N::neighbours,
            fault_model: N::fault_model,
            external_service: N::external_service,
            check_size: N::check_size,
            sizes: N::sizes,
            theory: N::theory,
            invariants: invariants::<N>,
            has_records: size_of::<N::Record>() > 0,
        }
    }
}

fn invariants<N: Node>() -> Vec<InvariantInfo> {
    N::invariants().into_iter().flat_map(|invariant| invariant.infos).collect()
}
