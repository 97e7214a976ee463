//! The options of the target.

use std::collections::BTreeMap;

use ordalia_node::{BugInfo, NodeConfig, NodeId, OptionDistribution, OptionInfo, StartError, joined};
use ordalia_vocabulary::coordination::CoordinationRequest;
use ordalia_vocabulary::kv::KvRequest;
use ordalia_vocabulary::leader::LeaderRequest;
use ordalia_vocabulary::recipes::RecipeRequest;

use crate::bugs::{self, Bugs};
use crate::ensemble::Settings;

const ENSEMBLE: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::OneOf(&["4", "5"])),
    ..OptionInfo::new(
        "ensemble",
        "3",
        "the number of nodes that replicate the tree; the rest are agents, which serve clients",
    )
};

/// The options of both the Raft core and the service. Heartbeats are reads, so sessions expire if the leader
/// admits too few reads.
pub const INFO: &[OptionInfo] = joined!(ordalia_raft::options::INFO_FOR_TIMELY_READS, &[ENSEMBLE]);

/// The bugs that can be planted in the Raft core or the service.
pub const BUGS: &[BugInfo] = joined!(ordalia_raft::bugs::INFO, bugs::INFO);

/// The types of request that a member of the ensemble supports.
pub const MEMBERS_SUPPORT: &[&str] =
    joined!(KvRequest::TYPES, CoordinationRequest::TYPES, LeaderRequest::TYPES);

/// The types of request that the service supports; recipes need an agent.
pub const SUPPORTS: &[&str] = joined!(MEMBERS_SUPPORT, RecipeRequest::TYPES);

/// Returns the ensemble's members, which are the first `ensemble` nodes.
pub fn members(nodes: &[NodeId], ensemble: u64) -> &[NodeId] {
    usize::try_from(ensemble).ok().and_then(|count| nodes.get(..count)).unwrap_or(nodes)
}

/// Returns the ensemble size.
///
/// # Errors
/// Fails if the `ensemble` option is not a positive number.
pub fn ensemble(options: &BTreeMap<String, String>) -> Result<u64, StartError> {
    ENSEMBLE.read_number(options, 1..)
}

/// Parses the options and planted bugs for the service and the Raft core from a node's configuration.
///
/// # Errors
/// Fails if a value is invalid. The message lists the expected values.
pub fn parse(config: &NodeConfig) -> Result<Settings, StartError> {
    Ok(Settings { core: ordalia_raft::options::parse(config)?, bugs: Bugs::among(&config.bugs) })
}
