//! Checks that a target can run a test with the given settings, before anything is started.

use ordalia_nemesis::{FaultKind, TimedFault};
use ordalia_node::NodeInfo;
use ordalia_store::plan::{Concurrency, unknown};

use crate::target::{Target, TargetError, TargetInfo};
use crate::{RunError, TestSettings};

/// Validates the settings before anything is started.
///
/// # Errors
/// Fails if the target does not support the settings or they contradict each other.
pub fn check_test(target: &dyn Target, settings: &TestSettings) -> Result<(), RunError> {
    check_results(settings).map_err(RunError::Settings)?;
    check_sizes(settings).map_err(RunError::Settings)?;

    if settings.plan.rotate_leaders {
        let checked = check_rotate_leaders(target, settings.schedule.nodes);
        checked.map_err(|why| RunError::Settings(format!("rotate-leaders: {why}")))?;
        if settings.plan.direct {
            let why = "rotate-leaders: requires proxies, which --set direct=true disables";
            return Err(RunError::Settings(why.to_owned()));
        }
    }

    let info = target.info();
    if settings.plan.is_deterministic() && !info.site.is_here() {
        let why = "--engine deterministic: requires locally started nodes, not remote hosts, containers or an \
             already running system";
        return Err(RunError::Settings(why.to_owned()));
    }
    let in_engine = settings.plan.is_deterministic().then_some("the deterministic engine has its own clock");
    if let Some(why) =
        info.site.obstacle_to_compression().or(in_engine).filter(|_| settings.plan.is_compressed())
    {
        return Err(RunError::Settings(format!("--compress-time: {why}")));
    }
    let stores_values = ["write", "read"].iter().all(|request| NodeInfo::includes(&info.supports, request));
    if settings.plan.has_preload() && !stores_values {
        let why = format!(
            "--preload requires write and read requests, which {} does not support",
            info.settings.name
        );
        return Err(RunError::Settings(why));
    }
    for fault in &settings.schedule.faults {
        check_fault(&info, fault, settings.plan.direct).map_err(RunError::Settings)?;
    }
    Ok(())
}

/// Checks that the results path is valid UTF-8, because nodes receive their file paths as strings.
fn check_results(settings: &TestSettings) -> Result<(), String> {
    match std::path::absolute(&settings.results) {
        Ok(path) if path.to_str().is_none() => {
            Err(format!("expected a UTF-8 path for the results directory, found {path:?}"))
        }
        _ => Ok(()),
    }
}

/// Checks the numbers of nodes, clients and hosts.
fn check_sizes(settings: &TestSettings) -> Result<(), String> {
    let nodes = settings.schedule.nodes;
    let clients = settings.threads();
    if nodes == 0 || !(1..=Concurrency::MAX).contains(&clients) {
        let expected = format!("expected at least one node, and 1 to {} clients", Concurrency::MAX);
        return Err(format!("{expected}, found {nodes} and {clients}"));
    }

    let hosts = settings.plan.hosts.len();
    if hosts > 0 && hosts < usize::from(nodes) {
        return Err(format!("--hosts: expected a host for each of the {nodes} nodes, found {hosts}"));
    }
    settings.schedule.check_fits(settings.plan.nodes.unwrap_or(nodes)).map_err(|error| error.to_string())
}

/// Checks that a fault can be injected, and that its triggers can be observed.
fn check_fault(target: &TargetInfo, fault: &TimedFault, is_direct: bool) -> Result<(), String> {
    let name = fault.name();
    let kind = fault.fault.kind();
    if !target.faults.contains(&kind) {
        return Err(format!("{name} is a {kind} fault, which {} does not support", target.settings.name));
    }

    let triggers = target.triggers();
    let mut observable: Vec<&str> = triggers.iter().map(String::as_str).collect();
    observable.extend([TimedFault::NEW_LEADER, TimedFault::SERVED, TimedFault::ACKNOWLEDGED]);
    // Disk writes are observable only on local nodes. A partition round may use the trigger anyway, because it falls
    // back to acknowledged writes.
    if target.site.is_here() || fault.round.is_some() {
        observable.push(TimedFault::DISK_WRITE);
    }
    // Allow the message trigger only for link faults. A real network only reports traffic counts per link, which is too
    // coarse to time a node fault.
    if kind.is_of_links() {
        observable.push(TimedFault::MESSAGE);
    }
    if let Some(trigger) = fault.triggers().find(|name| !observable.contains(name)) {
        let is_declared = target.fault_model.triggers.iter().any(|declared| declared.name == trigger);
        let why = if is_declared || TimedFault::SIMULATED_TRIGGERS.contains(&trigger) {
            "this trigger cannot be observed in real processes; use the simulator: ordalia sim".to_owned()
        } else {
            unknown("trigger", trigger, observable)
        };
        return Err(format!("{name} waits for {trigger}: {why}"));
    }

    if is_direct && kind.is_of_links() {
        return Err(format!("{name} is a {kind} fault, which requires proxies between the nodes"));
    }
    Ok(())
}

/// Checks that leadership can be rotated in a cluster of this size.
///
/// # Errors
/// Fails unless at least three nodes elect a single leader and links can be cut. The error explains what was
/// expected.
pub fn check_rotate_leaders(target: &dyn Target, nodes: u16) -> Result<(), TargetError> {
    let groups = target.layout().groups(nodes);
    match ordalia_node::NodeGroup::electing(&groups).len() {
        0 => Err(TargetError::Config(
            "expected a target with a leader, such as a target file with [leader]".to_owned(),
        )),
        found @ 1..3 => {
            Err(TargetError::Config(format!("expected at least 3 nodes that elect a leader, found {found}")))
        }
        _ if !target.info().faults.contains(&FaultKind::Partition) => {
            Err(TargetError::Config("expected a target that supports partitions".to_owned()))
        }
        _ => Ok(()),
    }
}
