//! Helpers for nodes that embed a member of the ensemble. The first nodes of the cluster are members; the others
//! communicate only with members.

use std::collections::BTreeMap;

use ordalia_node::{ClusterSizeError, NodeConfig, NodeGroup, NodeId, StartError};

use crate::options;

/// Returns the members of the ensemble.
///
/// # Errors
/// Fails if the `ensemble` option is not a valid number of nodes.
pub fn members(config: &NodeConfig) -> Result<Vec<NodeId>, StartError> {
    Ok(options::members(&config.nodes, options::ensemble(&config.options)?).to_vec())
}

/// Returns a node's peers. Members communicate with all nodes, and other nodes only with members.
pub fn neighbours(config: &NodeConfig) -> Vec<NodeId> {
    let members = members(config).unwrap_or_else(|_| config.nodes.clone());
    let is_member = members.contains(&config.id);
    config.peers().filter(|peer| is_member || members.contains(peer)).collect()
}

/// Returns the cluster's node groups: the ensemble, and the remaining nodes under the name `others`. Only one
/// group serves clients, and it is always the ensemble if there are no other nodes.
pub fn groups(
    nodes: u16,
    options: &BTreeMap<String, String>,
    others: &'static str,
    others_take_clients: bool,
) -> Vec<NodeGroup> {
    let ids = NodeId::all(nodes);
    // An invalid value is rejected when the nodes start.
    let ensemble = options::ensemble(options).unwrap_or(3);
    let members = options::members(&ids, ensemble);
    let rest = ids.get(members.len()..).unwrap_or_default().to_vec();
    let takes_clients = rest.is_empty() || !others_take_clients;
    let mut groups =
        vec![NodeGroup { takes_clients, elects: true, ..NodeGroup::new("ensemble", members.to_vec()) }];
    if !rest.is_empty() {
        groups.push(NodeGroup { takes_clients: others_take_clients, ..NodeGroup::new(others, rest) });
    }
    groups
}

/// Checks that there are nodes outside the ensemble, for targets that require them.
///
/// # Errors
/// Fails if all nodes are ensemble members. The message specifies the expected number of nodes.
pub fn check_others(
    nodes: u16,
    options: &BTreeMap<String, String>,
    other: &str,
) -> Result<(), ClusterSizeError> {
    let ensemble = options::ensemble(options).unwrap_or(3);
    if u64::from(nodes) > ensemble {
        return Ok(());
    }
    let min_nodes = ensemble.saturating_add(1);
    Err(ClusterSizeError::Unsupported(format!(
        "expected at least {min_nodes} nodes, {ensemble} for the ensemble and one {other}; found {nodes}"
    )))
}
