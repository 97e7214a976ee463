//! Looks up the names of a plan in the catalog. All commands check plans here.

use std::io::ErrorKind;
use std::path::Path;

use ordalia_generator::{WorkloadInfo, unsupported};
use ordalia_nemesis::Schedule;
use ordalia_runner::load_shape;
use ordalia_store::plan::{Mode, TestPlan};
use ordalia_store::record::{RecordError, TargetSettings, read_text};

use crate::Catalog;
use crate::Failure;
use crate::catalog::Startable;

/// A plan whose names were looked up.
pub(crate) struct Resolved {
    /// The target.
    pub target: Startable,
    /// The workload.
    pub workload: WorkloadInfo,
    /// The recorded schedule.
    pub schedule: Option<Schedule>,
    /// The number of nodes, if the plan or its schedule has one.
    pub nodes: Option<u16>,
}

/// Looks up the names of a plan, and checks that its values are possible and fit together.
///
/// # Errors
/// A name is unknown, or a value is not possible. The message says what is possible.
pub(crate) fn resolve(catalog: &Catalog, plan: &TestPlan) -> Result<Resolved, Failure> {
    let target = match plan.mode {
        Mode::Sim => Startable::Own(catalog.find_target(&plan.target)?),
        Mode::Real => catalog.startable_with(&plan.target, &plan.options)?,
    };
    if plan.mode == Mode::Sim && plan.executable.is_some() {
        let why = "--executable needs real processes; the simulator can only run this build";
        return Err(Failure::wrong("target", why));
    }
    if let (Mode::Sim, Startable::Own(own)) = (plan.mode, target)
        && let Some((name, value)) = own.chosen_store(plan).map(|store| store.option)
    {
        return Err(Failure::wrong("options", format!("--{name} {value} needs real processes: ordalia run")));
    }
    target.check(catalog, &plan.options, &plan.bugs)?;
    let workload = catalog.find_workload(plan.workload.as_deref().unwrap_or(target.workload()))?;
    if let Some(request) = unsupported(workload.requires, target.info().supports) {
        let possible = catalog.workloads_for(target.info());
        let (target, workload) = (target.info().name, workload.name);
        let why = format!(
            "{target} does not support {request} requests, which {workload} requires; it can run: {possible}"
        );
        return Err(Failure::wrong("workload", why));
    }
    let schedule = plan.schedule.as_deref().map(read_schedule).transpose()?;
    let nodes = plan.nodes.or(schedule.as_ref().map(|schedule| schedule.nodes));
    TestPlan { nodes, ..target.with_usual(plan.clone()) }.check().map_err(Failure::Usage)?;
    load_shape(plan).check().map_err(Failure::usage)?;
    if let Some(nodes) = nodes {
        target.check_size(nodes, &plan.options)?;
        let fits = schedule.iter().try_for_each(|schedule| schedule.check_fits(nodes));
        fits.map_err(|error| Failure::wrong("schedule", error.to_string()))?;
    }
    if let (Startable::Own(own), None, false) = (target, &plan.executable, plan.options.is_empty()) {
        let settings =
            TargetSettings { name: plan.target.clone(), options: plan.options.clone(), bugs: Vec::new() };
        (own.check_options)(settings, nodes.unwrap_or(own.nodes))
            .map_err(|why| Failure::wrong("options", why))?;
    }
    check_liars(&target, plan, nodes.unwrap_or(target.nodes()))?;
    Ok(Resolved { target, workload, schedule, nodes })
}

/// Checks that the cluster has the requested number of liars, and tolerates them.
fn check_liars(target: &Startable, plan: &TestPlan, nodes: u16) -> Result<(), Failure> {
    let Some(liars) = plan.liars else { return Ok(()) };
    let name = target.info().name;
    let Startable::Own(own) = target else {
        return Err(Failure::usage(format!("--liars: the nodes of {name} cannot lie")));
    };
    let tolerated = (own.topology.fault_model)(&plan.options).assumes.liars.of(nodes);
    if liars > nodes {
        return Err(Failure::usage(format!(
            "--liars: expected at most the {nodes} nodes of the cluster, found {liars}"
        )));
    }
    if liars > tolerated && !plan.beyond_assumptions {
        return Err(Failure::usage(format!(
            "--liars: {name} tolerates {tolerated} of {nodes} nodes, found {liars}; --beyond-assumptions allows more"
        )));
    }
    Ok(())
}

/// Reads a recorded schedule. A file with another content is wrong usage; one that cannot be read is not.
fn read_schedule(path: &Path) -> Result<Schedule, Failure> {
    let text = read_text(path).map_err(|error| {
        let cannot_read =
            matches!(&error, RecordError::Io { source, .. } if source.kind() != ErrorKind::InvalidData);
        if cannot_read { Failure::from(error) } else { Failure::wrong("schedule", error.to_string()) }
    })?;
    let schedule = Schedule::from_json(&text, &path.display().to_string());
    schedule.map_err(|error| Failure::wrong("schedule", error.to_string()))
}
