//! Methods common to all faults. Most delegate to the fault's kind, which is defined in `kinds/`.

pub(crate) mod clause;
pub(crate) mod definition;
pub(crate) mod kind;
pub(crate) mod label;
pub(crate) mod links;
pub(crate) mod parts;
pub(crate) mod selection;

use ordalia_history::FaultEffect;
use ordalia_node::NodeId;
use serde_json::{Map, Value};

use crate::{Fault, Injection, Role, Roles, Targets, UnsyncedDataLoss, Upgrade};

impl Fault {
    /// Returns the name of the fault kind, or the target-defined name of a custom fault.
    pub fn name(&self) -> &str {
        match self {
            Self::Custom(custom) => &custom.name,
            other => other.kind().name(),
        }
    }

    /// Returns the name under which this fault is counted when judging coverage. This is usually [`Self::name`], but
    /// variants that test something different get their own name: a rolling restart does not count as an upgrade.
    pub fn evidence_name(&self) -> &str {
        match self {
            Self::Upgrade(Upgrade { to: None, .. }) => "upgrade:restart",
            Self::Pause(pause) if pause.stall_ms.is_some() => "pause:thread",
            other => other.name(),
        }
    }

    /// Returns the fault's effects, as recorded in the history. These are usually the effects of its kind, but some
    /// parameters change them: for example, a rolling restart keeps the version, and a crash may lose data.
    pub fn effects(&self) -> &'static [FaultEffect] {
        match self {
            Self::Upgrade(Upgrade { to: None, .. }) => &[FaultEffect::EndsProcess],
            Self::Crash(crash) if crash.loses.is_some() => {
                &[FaultEffect::EndsProcess, FaultEffect::InterruptsStep, FaultEffect::LosesUnsyncedData]
            }
            Self::Pause(pause) if pause.stall_ms.is_some() => &[FaultEffect::StallsThreads],
            // Omit `KeepsDown`, because the nodes keep running while the fault waits for a file to grow.
            Self::PowerLoss(loss) if loss.loses == UnsyncedDataLoss::Growth => {
                &[FaultEffect::EndsProcess, FaultEffect::LosesUnsyncedData]
            }
            other => other.kind().effects(),
        }
    }

    /// Resolves the fault to an injection, given the cluster's nodes and roles. Returns `None` if no node is
    /// known to have the targeted role; retry once the roles are known.
    pub fn resolve(&self, roles: &Roles, nodes: &[NodeId]) -> Option<Injection> {
        self.definition().resolve(roles, nodes)
    }

    /// Returns a short label, such as `kill n2 n3` or `kill leader (n2)`. The label includes the node once
    /// the role is resolved.
    pub fn label(&self, resolved: Option<&Injection>) -> String {
        self.definition().label(resolved)
    }

    /// Returns the role that must be resolved before the fault can start.
    pub fn role(&self) -> Option<Role> {
        match self.targets() {
            Some(Targets::Role(role)) => Some(*role),
            _ => self.definition().role(),
        }
    }

    /// Merges two faults into one with the effects of both, if possible.
    pub fn joined(&self, other: &Self) -> Option<Self> {
        self.definition().joined(other)
    }

    /// Returns the number of steps needed to heal the injection: one per node if the fault heals node by node, and
    /// otherwise one.
    pub(crate) fn steps_to_end(&self, injection: &Injection) -> u64 {
        if !self.definition().ends_in_turn() {
            return 1;
        }
        injection.nodes().expect("only node faults heal node by node").len().max(1) as u64
    }

    /// Returns the fault's fields, as they appear in a schedule file.
    pub(crate) fn to_json_fields(&self) -> Map<String, Value> {
        let Ok(Value::Object(fields)) = serde_json::to_value(self) else {
            unreachable!("a fault serializes to a JSON object")
        };
        fields
    }

    /// Returns true if the fault corrupts stored data, which may keep its nodes down permanently.
    pub fn is_lasting(&self) -> bool {
        self.definition().is_lasting()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::links::both_ways;
    use crate::{Clock, CutMode, Disk, DiskFault, Kill, Link, LinkChange, Partition, PartitionShape};

    fn cut_leader(links: Vec<Link>) -> Fault {
        Fault::from(Partition { shape: PartitionShape::Leader, links, mode: CutMode::Drop, hub: None })
    }

    #[test]
    fn rolling_restart_keeps_the_version() {
        let effects =
            |to| Fault::from(Upgrade { targets: Targets::Nodes(NodeId::all(3)), to, when: None }).effects();
        assert_eq!(effects(None), [FaultEffect::EndsProcess]);
        assert!(effects(Some(crate::Version::New)).contains(&FaultEffect::ChangesVersion));
    }

    #[test]
    fn unknown_role_does_not_resolve() {
        let nodes = NodeId::all(3);
        let kill = Fault::from(Kill { targets: Targets::Role(Role::Leader) });
        assert_eq!(kill.resolve(&Roles::default(), &nodes), None);
        let roles = Roles { leader: Some(nodes[1]), ..Roles::default() };
        assert_eq!(kill.resolve(&roles, &nodes), Some(Injection::Kill(vec![nodes[1]])));
        assert_eq!(cut_leader(vec![]).resolve(&Roles::default(), &nodes), None);
    }

    #[test]
    fn trigger_and_leader_roles_resolve_separately() {
        let nodes = NodeId::all(3);
        let roles = Roles { leader: Some(nodes[1]), trigger: Some(nodes[2]), message: None };
        let full = Fault::from(Disk { targets: Targets::Role(Role::Trigger), fault: DiskFault::Full });
        assert_eq!(full.role(), Some(Role::Trigger));
        let expected = Injection::Disk { nodes: vec![nodes[2]], fault: DiskFault::Full };
        assert_eq!(full.resolve(&roles, &nodes), Some(expected));
        let clock = Fault::from(Clock {
            targets: Targets::Role(Role::Leader),
            jump_ms: 5,
            drift_ppm: -7,
            strobe_ms: 0,
        });
        let expected = Injection::Clock { nodes: vec![nodes[1]], jump_ms: 5, drift_ppm: -7, strobe_ms: 0 };
        assert_eq!(clock.resolve(&roles, &nodes), Some(expected));
    }

    #[test]
    fn a_leader_partition_cuts_the_leader_both_ways() {
        let nodes = NodeId::all(3);
        let roles = Roles { leader: Some(nodes[1]), ..Roles::default() };
        let Some(Injection::Links { links, change }) = cut_leader(vec![]).resolve(&roles, &nodes) else {
            panic!("not resolved");
        };
        let shown: Vec<String> = links.iter().map(Link::to_string).collect();
        assert_eq!(shown, ["n1→n2", "n2→n1", "n2→n3", "n3→n2"]);
        assert_eq!(change, LinkChange::Cut(CutMode::Drop));
    }

    #[test]
    fn a_leader_partition_with_given_links_needs_no_leader() {
        let nodes = NodeId::all(3);
        let pinned = cut_leader(both_ways(&nodes[..1], &nodes[1..]));
        assert!(pinned.resolve(&Roles::default(), &nodes).is_some());
        assert_eq!(pinned.role(), None);
    }
}
