//! Nodes are restarted one at a time, with either the same software version or a different one.
//!
//! A node keeps its version after the fault, so the cluster usually runs mixed versions between faults.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, Trait, Variant, weighted};
use crate::fault::label::targets_label;
use crate::generate::sampler::FaultSampler;
use crate::{Injection, Roles, Targets};

/// Restarts nodes one at a time, at even intervals over the fault's duration. The last restart happens when
/// the fault ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Upgrade {
    /// The nodes, in the order in which they are restarted.
    pub targets: Targets,
    /// The version to run after the restart. If `None`, each node keeps its version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Version>,
    /// The moment at which each node is shut down. If `None`, it is shut down under load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<ShutdownMoment>,
}

/// An unusual moment at which to shut a node down. Clients stop sending requests until the node is ready again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ShutdownMoment {
    /// The node is shut down twice: once while it is idle, and again right after it restarts, before it receives any
    /// request.
    Idle,
    /// The node is first killed and restarted, and then shut down as soon as it has recovered.
    AfterRecovery,
}

/// One of the two versions of a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Version {
    /// The version that all nodes start with.
    Old,
    /// The version that nodes are upgraded to.
    New,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "upgrade",
    about: "restarts nodes one at a time with a different software version",
    evidence: "a node running a different version or, for upgrade:restart, a new process",
    effects: &[FaultEffect::EndsProcess, FaultEffect::ChangesVersion],
    hazards: &[FailureMode::Restart],
    traits: &[Trait::OnRequest, Trait::Declared],
    variants: &[
        Variant::new(
            "up",
            1,
            "upgrades some nodes, or just restarts them if all nodes already run the new version",
        ),
        Variant::new(
            "down",
            1,
            "downgrades some nodes, or upgrades them if all nodes still run the old version",
        ),
        Variant::new(
            "restart",
            1,
            "performs a rolling restart of all nodes, which works with any target (opt-in)",
        ),
        Variant::new(
            "idle-restart",
            1,
            "pauses the clients, and restarts each node cleanly twice in a row (opt-in)",
        ),
        Variant::new(
            "early-restart",
            1,
            "kills each node, and restarts it cleanly as soon as it has recovered (opt-in)",
        ),
    ],
    table: &[
        weighted("up", 2, 500, 2500),
        weighted("down", 1, 500, 2500),
        weighted("restart", 0, 1000, 3000),
        weighted("idle-restart", 0, 300, 1500),
        weighted("early-restart", 0, 300, 1500),
    ],
    sample: |variant, sampler| {
        let to = match variant {
            "down" if !sampler.upgraded.is_empty() => Some(Version::Old),
            "up" | "down" if sampler.upgraded.len() < sampler.nodes.len() => Some(Version::New),
            _ => None,
        };
        let when = match variant {
            "idle-restart" => Some(ShutdownMoment::Idle),
            "early-restart" => Some(ShutdownMoment::AfterRecovery),
            _ => None,
        };
        Upgrade { targets: Targets::Nodes(sample_nodes(to, sampler)), to, when }.into()
    },
};

/// Samples some of the nodes not yet running this version, or all nodes for a restart.
fn sample_nodes(to: Option<Version>, sampler: &mut FaultSampler) -> Vec<NodeId> {
    let mut nodes = sampler.rng.shuffled(&sampler.nodes);
    let Some(to) = to else { return nodes };
    nodes.retain(|node| sampler.upgraded.contains(node) == (to == Version::Old));
    assert!(!nodes.is_empty(), "some node still runs the other version");
    nodes.truncate(1 + sampler.rng.index(nodes.len()));
    match to {
        Version::Old => sampler.upgraded.retain(|node| !nodes.contains(node)),
        Version::New => sampler.upgraded.extend(&nodes),
    }
    nodes
}

impl Definition for Upgrade {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(|nodes| Injection::Restart { nodes, to: self.to, when: self.when })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let what = match (self.to, self.when) {
            (Some(Version::New), _) => "upgrade",
            (Some(Version::Old), _) => "downgrade",
            (None, None) => "rolling restart of",
            (None, Some(ShutdownMoment::Idle)) => "idle restart of",
            (None, Some(ShutdownMoment::AfterRecovery)) => "kill, recovery and restart of",
        };
        format!("{what} {}", targets_label(&self.targets, resolved))
    }

    fn check(&self) -> Result<(), ParameterError> {
        if self.to.is_some() && self.when.is_some() {
            return Err(ParameterError::OutOfRange("expected either `to` or `when`, found both".to_owned()));
        }
        Ok(())
    }

    fn ends_in_turn(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::{Fault, FaultSelection, generate};

    #[test]
    fn generated_upgrades_track_node_versions() {
        for seed in 0..50 {
            let schedule = generate(seed, 5, 30_000, &FaultSelection::parse("upgrade").unwrap());
            let mut upgraded = BTreeSet::new();
            let mut versions = Vec::new();
            for timed in schedule.faults {
                let Fault::Upgrade(Upgrade { targets: Targets::Nodes(nodes), to, .. }) = timed.fault else {
                    panic!()
                };
                assert!(nodes.into_iter().all(|node| match to {
                    Some(Version::New) => upgraded.insert(node),
                    Some(Version::Old) => upgraded.remove(&node),
                    None => upgraded.len() == 5,
                }));
                versions.push(to);
            }
            assert!(
                versions[0] == Some(Version::New) && versions.contains(&Some(Version::Old)),
                "{versions:?}"
            );
        }
    }
}
