//! Which faults a test can have: they must be possible, in the simulator or with real processes, and the target must
//! claim to tolerate them.

use ordalia_nemesis::{AllowedFaults, FaultKind, Schedule};
use ordalia_node::{NodeConfig, NodeId, ReconfigureRequest};
use ordalia_store::plan::TestPlan;
#[cfg(feature = "real")]
use {
    ordalia_nemesis::Injector,
    ordalia_runner::placement::installed_program,
    ordalia_runner::target::{Target, TargetInfo, Transport},
};

use crate::Error;
use crate::catalog::{SimulatorCapabilities, TargetEntry};

/// The faults that a target can have in the simulator.
pub(crate) fn simulated(entry: &TargetEntry, plan: &TestPlan) -> AllowedFaults {
    let topology = &entry.topology;
    let max_nodes = (topology.sizes)().iter().copied().max().unwrap_or(2);
    let nodes = NodeId::all(max_nodes);
    let has_neighbours = |id: &NodeId| {
        let nodes = nodes.clone();
        let options = plan.options.clone();
        let bugs = Default::default();
        !(topology.neighbours)(&NodeConfig { id: *id, nodes, options, bugs }).is_empty()
    };
    let assumes = (topology.fault_model)(&plan.options).assumes;
    let groups = (topology.groups)(max_nodes, &plan.options);

    // Start with the faults that the simulator can inject, and remove those that do not apply to this target.
    let SimulatorCapabilities { faults: mut kinds, mut support, .. } = entry.simulator.abilities();
    kinds.retain(|kind| topology.has_records || !kind.is_of_disks());
    // Membership faults need a target that lists `ReconfigureRequest` explicitly. Accepting any request is not enough.
    let changes_members = entry.info.supports.contains(&ReconfigureRequest::TYPE);
    kinds.retain(|kind| changes_members || *kind != FaultKind::Membership);
    if changes_members {
        support.declared.push(FaultKind::Membership);
    }

    AllowedFaults::new(&kinds, assumes, nodes.iter().any(has_neighbours))
        .supporting(support)
        .with_groups(groups)
        .beyond(plan.beyond_assumptions)
}

/// The faults that a target can have with real processes. `default_nodes` is its default number of nodes.
#[cfg(feature = "real")]
pub(crate) fn real(target: &dyn Target, default_nodes: u16, plan: &TestPlan) -> AllowedFaults {
    let nodes = NodeId::all(plan.nodes.unwrap_or_default().max(default_nodes));
    let has_links = nodes.iter().any(|node| !target.layout().neighbours(*node, &nodes).is_empty());
    let groups = target.layout().groups(u16::try_from(nodes.len()).unwrap_or(u16::MAX));
    let mut info = target.info();
    if lacks_packet_queue(&info, plan) {
        // A randomized test does without these faults, unless the user names them.
        info.support.on_request.extend(Injector::kinds(&[Injector::PacketQueue]));
    }
    AllowedFaults::new(&info.faults, info.fault_model.assumes, has_links)
        .supporting(info.support)
        .with_groups(groups)
        .beyond(plan.beyond_assumptions)
}

/// Whether a randomized test would need iptables to delay packets, and this machine does not have it.
#[cfg(feature = "real")]
pub(super) fn lacks_packet_queue(info: &TargetInfo, plan: &TestPlan) -> bool {
    let has_router =
        info.wiring.transport == Transport::Packets && info.site.is_here() && !plan.is_deterministic();
    plan.randomize && has_router && installed_program("iptables-nft").is_none()
}

/// Checks that the target supports all faults of a recorded schedule.
///
/// # Errors
/// Fails if a fault is not supported. The message names the first one.
pub(crate) fn check_schedule(allowed: &AllowedFaults, schedule: &Schedule) -> Result<(), Error> {
    allowed.check_schedule(schedule).map_err(|(timed, why)| {
        Error::setting("schedule", format!("{} is a {}: {why}", timed.name(), timed.fault.kind()))
    })
}
