//! Looks up the names of a plan in the catalog. All commands check plans here.

use crate::script::Script;
use ordalia_nemesis::{ClusterUnderTest, CustomKind};
use ordalia_node::NodeGroup;
use std::path::Path;
use std::sync::Arc;

use ordalia_generator::unsupported;
use ordalia_nemesis::Schedule;
use ordalia_node::TargetDeclaration;
use ordalia_store::format::SCHEDULE;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{TargetSettings, read_generated_text, read_text};

#[cfg(feature = "real")]
use crate::catalog::RunnableTarget;
use crate::catalog::{TargetEntry, WorkloadDescriptor, check_bugs};
use crate::{Catalog, Error};

/// The settings of a plan whose names were looked up, apart from its target.
pub(crate) struct ResolvedPlan {
    pub workload: Arc<WorkloadDescriptor>,
    /// The recorded schedule, if the plan names one.
    pub schedule: Option<Schedule>,
    /// The number of nodes, if the plan or its schedule has one.
    pub nodes: Option<u16>,
}

/// Looks up the names of a simulated plan, and checks that its values are possible and fit together.
///
/// # Errors
/// Fails if a name is unknown, or a value is not possible. The message says what is possible.
pub(crate) fn resolve_simulated(
    catalog: &Catalog,
    plan: &TestPlan,
) -> Result<(TargetEntry, ResolvedPlan), Error> {
    let target = catalog.find_target(&plan.target)?;
    if plan.executable.is_some() {
        let why = "--executable requires real processes; the simulator can only run this build";
        return Err(Error::setting("target", why));
    }
    #[cfg(feature = "real")]
    if let Some((name, value)) = target.chosen_store(plan).map(|store| store.option) {
        return Err(Error::setting(
            "options",
            format!("--{name} {value} requires real processes: use ordalia run"),
        ));
    }
    let info = target.info.into();
    check_bugs(&info, &plan.bugs)?;
    catalog.check_options(&info, &plan.options)?;
    let check_size = |nodes| target.check_size(nodes, &plan.options);
    let cluster = |nodes: Option<u16>| {
        let nodes = nodes.unwrap_or(target.nodes);
        target.check_size(nodes, &plan.options)?;
        Ok(((target.topology.groups)(nodes, &plan.options), Vec::new()))
    };
    let resolved = settings(catalog, plan, &info, target.workload(), &check_size, &cluster)?;
    check_own(&target, plan, resolved.nodes)?;
    Ok((target, resolved))
}

/// Looks up the names of a simulated or real plan, and checks that its values are possible and fit together.
///
/// # Errors
/// Fails if a name is unknown, or a value is not possible. The message says what is possible.
#[cfg(feature = "real")]
pub(crate) fn resolve(catalog: &Catalog, plan: &TestPlan) -> Result<(RunnableTarget, ResolvedPlan), Error> {
    if plan.is_simulated() {
        return resolve_simulated(catalog, plan).map(|(own, resolved)| (RunnableTarget::Own(own), resolved));
    }
    let target = catalog.startable_with(&plan.target, &plan.options)?;
    target.check(catalog, &plan.options, &plan.bugs)?;
    let check_size = |nodes| target.check_size(nodes, &plan.options);
    let completed = TestPlan { nodes: plan.nodes, ..target.with_defaults(plan.clone()) };
    let cluster = |nodes: Option<u16>| {
        let nodes = nodes.unwrap_or(target.nodes());
        target.check_size(nodes, &plan.options)?;
        let made = target.make(&completed)?;
        Ok((made.layout().groups(nodes), made.info().support.custom))
    };
    let resolved = settings(catalog, &completed, &target.info(), target.workload(), &check_size, &cluster)?;
    match &target {
        RunnableTarget::Own(own) => check_own(own, plan, resolved.nodes)?,
        other if plan.byzantine_nodes.is_some() => {
            return Err(Error::usage(format!(
                "byzantine-nodes: {} does not support Byzantine faults",
                other.info().name
            )));
        }
        _ => {}
    }
    Ok((target, resolved))
}

/// Returns the groups and the custom faults of a cluster with this size, or with the default size of its target.
type Cluster<'a> = &'a dyn Fn(Option<u16>) -> Result<(Vec<NodeGroup>, Vec<CustomKind>), Error>;

/// Checks the workload, the claim, the load, the schedule and the number of nodes, for a target of any kind.
fn settings(
    catalog: &Catalog,
    plan: &TestPlan,
    info: &TargetDeclaration,
    default_workload: &str,
    check_size: &dyn Fn(u16) -> Result<(), Error>,
    cluster: Cluster<'_>,
) -> Result<ResolvedPlan, Error> {
    let name = plan.workload.as_deref().unwrap_or(default_workload);
    if name.is_empty() && default_workload.is_empty() {
        return Err(Error::setting("workload", without_default_workload(catalog, info)));
    }
    let workload = catalog.find_workload(name)?;
    if let Some(request) = unsupported(&workload.requires, &info.supports) {
        let possible = catalog.workloads_for(info);
        let target = &info.name;
        let workload = &workload.name;
        let why = format!(
            "{target} does not support {request} requests, which {workload} requires; supported \
             workloads: {possible}"
        );
        return Err(Error::setting("workload", why));
    }
    if let Some(claim) = &plan.claim {
        super::claim::check(catalog, &workload.name, workload.example().as_ref(), claim)?;
    }

    // A recorded schedule gives the number of nodes, unless the plan has its own. Then the schedule must fit that number.
    let schedule = plan.schedule.as_deref().map(|path| read_schedule(path, plan, cluster)).transpose()?;
    let nodes = plan.nodes.or(schedule.as_ref().map(|schedule| schedule.nodes));
    TestPlan { nodes, ..plan.clone() }.check().map_err(Error::Usage)?;
    plan.load_shape().check().map_err(Error::usage_from)?;
    if let Some(nodes) = nodes {
        check_size(nodes)?;
        if let Some(schedule) = &schedule {
            schedule.check_fits(nodes).map_err(|error| Error::setting_from("schedule", error))?;
        }
    }
    Ok(ResolvedPlan { workload, schedule, nodes })
}

/// Checks that the workload can write values of the size that the user has `given`. A size that comes from a default or from the
/// seed is dropped instead, because nobody has asked for it with this workload.
///
/// # Errors
/// Fails with the names of the workloads that support value sizes.
pub(crate) fn check_value_size(
    catalog: &Catalog,
    given: &TestPlan,
    workload: &WorkloadDescriptor,
) -> Result<(), Error> {
    if given.value_size.is_none() || workload.supports_value_size() {
        return Ok(());
    }
    let supporting = catalog.workloads().iter().filter(|other| other.supports_value_size());
    let names = Vec::from_iter(supporting.map(|other| other.name.as_str()));
    let mut why = format!("the {} workload does not support --value-size; omit it", workload.name);
    if !names.is_empty() {
        why += &format!(", or use one of these workloads: {}", names.join(", "));
    }
    Err(Error::setting("value-size", why))
}

/// Says that no usual workload fits the requests of a target, and which others do.
fn without_default_workload(catalog: &Catalog, info: &TargetDeclaration) -> String {
    let target = &info.name;
    let offered = info.supports.join(", ");
    let possible = catalog.workloads_for(info);
    if possible.is_empty() {
        format!(
            "no workload matches the requests that {target} supports: {offered}; `ordalia list \
             requests` shows which requests each workload needs"
        )
    } else {
        format!("{target} has no default workload for its requests; choose one with --workload: {possible}")
    }
}

/// Checks that the nodes of this program accept their options, and tolerate the requested number of Byzantine nodes.
fn check_own(own: &TargetEntry, plan: &TestPlan, nodes: Option<u16>) -> Result<(), Error> {
    let name = own.info.name;
    let nodes = nodes.unwrap_or(own.nodes);

    // Another executable may accept other options, so only the options for this build are checked here.
    if plan.executable.is_none() && !plan.options.is_empty() {
        let settings =
            TargetSettings { name: plan.target.clone(), options: plan.options.clone(), bugs: Vec::new() };
        (own.check_options)(settings, nodes).map_err(|why| Error::setting_from("options", why))?;
    }

    let Some(byzantine) = plan.byzantine_nodes else { return Ok(()) };
    let tolerated = (own.topology.fault_model)(&plan.options).assumes.byzantine_nodes.count(nodes);
    if byzantine > nodes {
        return Err(Error::usage(format!(
            "byzantine-nodes: expected at most {nodes} (the cluster size), found {byzantine}"
        )));
    }
    if byzantine > tolerated && !plan.beyond_assumptions {
        return Err(Error::usage(format!(
            "byzantine-nodes: {name} tolerates {tolerated} of {nodes} nodes, found {byzantine}; --beyond-assumptions allows more"
        )));
    }
    Ok(())
}

/// Reads a recorded schedule or a script. Invalid content is a usage error, whereas an I/O error is a failure of the harness.
fn read_schedule(path: &Path, plan: &TestPlan, cluster: Cluster<'_>) -> Result<Schedule, Error> {
    let text = if Script::is_script(path) { read_text(path) } else { read_generated_text(path) };
    let text = text.map_err(|error| {
        if error.is_bad_content() { Error::setting_from("schedule", error) } else { Error::harness(error) }
    })?;
    let name = path.display().to_string();
    if !Script::is_script(path) {
        let text =
            SCHEDULE.upgrade(path, text.as_bytes()).map_err(|why| Error::setting_from("schedule", why))?;
        return Schedule::from_json(&String::from_utf8_lossy(&text), &name)
            .map_err(|error| Error::setting_from("schedule", error));
    }

    let script = Script::parse(&text, &name).map_err(|why| Error::setting_from("schedule", why))?;
    let (groups, custom) = cluster(plan.nodes.or(script.nodes))?;
    let under_test = ClusterUnderTest { groups, ..ClusterUnderTest::new(1) };
    let timing = plan.system_timing().unwrap_or_default();
    let seed = plan.seeds.get(0).unwrap_or_default();
    let schedule = Schedule::from_steps(&script.steps, &under_test, &custom, &timing, seed);
    let mut schedule = schedule.map_err(|error| Error::setting_from("schedule", error))?;
    schedule.leader = script.leader;
    schedule.check().map_err(|error| Error::setting("schedule", format!("{name}: {error}")))?;
    Ok(schedule)
}
