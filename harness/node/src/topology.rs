//! A type-erased description of a whole cluster.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    ClusterSizeError, ExternalService, FaultModel, InvariantInfo, Node, NodeConfig, NodeGroup, NodeId,
    TheoreticalCost,
};

/// A function that creates a cluster's external service from options, bugs and a seed.
pub type ExternalServiceFactory =
    fn(&BTreeMap<String, String>, &BTreeSet<String>, u64) -> Option<Box<dyn ExternalService>>;

/// A function that checks whether a number of nodes is valid with these options.
pub type ClusterSizeValidator = fn(u16, &BTreeMap<String, String>) -> Result<(), ClusterSizeError>;

/// The [`Node`] functions that describe a whole cluster, for code that does not know the node type.
#[derive(Clone, Copy, Debug)]
pub struct Topology {
    /// Divides a cluster into groups; see [`Node::groups`].
    pub groups: fn(u16, &BTreeMap<String, String>) -> Vec<NodeGroup>,
    /// Lists the peers of a node; see [`Node::neighbours`].
    pub neighbours: fn(&NodeConfig) -> Vec<NodeId>,
    /// Returns the assumptions and triggers for the given options; see [`Node::fault_model`].
    pub fault_model: fn(&BTreeMap<String, String>) -> FaultModel,
    /// Creates the service that the nodes call; see [`Node::external_service`].
    pub external_service: ExternalServiceFactory,
    /// Validates a cluster size; see [`Node::check_size`].
    pub check_size: ClusterSizeValidator,
    /// Lists the cluster sizes that sweeps sample from; see [`Node::sizes`].
    pub sizes: fn() -> &'static [u16],
    /// Returns the predicted metrics; see [`Node::theory`].
    pub theory: fn(f64, &BTreeMap<String, String>) -> Vec<TheoreticalCost>,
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
