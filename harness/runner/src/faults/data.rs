//! Keeps faults away from files that do not belong to the test.
//!
//! A custom data directory may contain data that predates the test. Sparing only the older files would not protect it:
//! a node appends to those files, and may truncate or replace them when it recovers from a fault. So the nodes run on
//! copies of their directories instead.

use std::io;
use std::path::{Component, Path, PathBuf};

use ordalia_nemesis::{Fault, Schedule, Upgrade};
use ordalia_node::NodeId;

use super::supervised;
use crate::placement::{MachineRequest, MachineResponse};
use crate::world::World;
use crate::{RunError, TestSettings};

/// Returns whether the schedule has a fault that modifies data directories or makes writes to them fail.
pub(super) fn is_modified(world: &World<'_>, schedule: &Schedule) -> bool {
    let replaces_members = schedule.faults.iter().any(|timed| matches!(timed.fault, Fault::Membership(_)));
    let clears_data = replaces_members && world.target.administrator().is_some();
    clears_data || supervised::intercept_options(schedule, world).is_some_and(|intercept| intercept.files)
}

/// Checks that no data directory contains the target file, the run or another node's data.
pub(super) async fn check_exclusive(world: &World<'_>) -> Result<(), RunError> {
    let check = async |node: NodeId, others| {
        let resolved = resolve(world, node, others).await;
        resolved.map_err(|why| RunError::Settings(format!("cannot inject these faults into {node}: {why}")))
    };
    let mut local = Vec::new();
    for &node in &world.nodes {
        let data = check(node, Vec::new()).await?;
        if world.environment(node).host_directory.is_none() {
            local.push((node, data));
        }
    }
    for &node in &world.nodes {
        let others = local.iter().filter(|(other, _)| *other != node).map(|(_, data)| data.clone());
        check(node, others.collect()).await?;
    }
    Ok(())
}

/// Returns the canonical path of a node's data directory. Fails if that directory contains the target file, the run
/// directory or one of the `foreign` paths.
async fn resolve(world: &World<'_>, node: NodeId, mut foreign: Vec<PathBuf>) -> io::Result<PathBuf> {
    match world.environment(node).uploads() {
        Some(uploads) => foreign.push(uploads),
        None => foreign.extend_from_slice(&world.info.data.foreign),
    }
    foreign.extend(world.directories[&node].ancestors().map(Path::to_owned));
    let data = world.launches[&node].data_directory.clone();
    match world.placement.send_request(node, MachineRequest::CheckData { data, foreign }).await? {
        MachineResponse::Path(data) => Ok(data),
        other => Err(io::Error::other(format!("expected a path, found {other:?}"))),
    }
}

/// Replaces data directories outside the run directory with copies if the test's faults could damage existing data.
/// Returns notes for the user. Must be called before any node starts.
///
/// # Errors
/// Fails if a directory cannot be replaced, unless the user has consented to damage.
pub(crate) async fn protect_existing(
    world: &World<'_>,
    settings: &TestSettings,
) -> Result<Vec<String>, RunError> {
    // The deterministic engine needs no copies, because it keeps all writes in memory.
    if settings.plan.is_deterministic() || !is_at_risk(world, &settings.schedule) {
        return Ok(Vec::new());
    }
    let directories = custom_directories(world);
    let mut has_data = false;
    for &(node, data) in &directories {
        let response = world.placement.send_request(node, MachineRequest::HasData(data.to_owned())).await;
        has_data |= !matches!(response, Ok(MachineResponse::Holds(false)));
    }
    if !has_data {
        return Ok(Vec::new());
    }

    // Empty directories are replaced too, so that all nodes are restored to the same point in time.
    let mut notes = Vec::new();
    for (node, data) in directories {
        let data = data.display();
        notes.push(match use_working_copy(world, node).await {
            Ok(()) => format!("{node} runs on a copy of {data}; the original is restored after the test"),
            Err(why) if settings.allows_hazards => {
                format!("faults may damage {data}, which cannot be replaced with a copy: {why}")
            }
            Err(why) => {
                return Err(RunError::Settings(format!(
                    "these faults could damage {node}'s existing data in {data}, which cannot be replaced with \
                     a copy: {why}\nchoose another `data` directory, clear it with a `reset` command, or use \
                     `run --yes` to allow the damage"
                )));
            }
        });
    }
    Ok(notes)
}

/// Returns whether a fault could damage data, directly or through a node's reaction. A new version may migrate the data
/// irreversibly, and a clock jump may make it expire.
fn is_at_risk(world: &World<'_>, schedule: &Schedule) -> bool {
    let upgrades = super::has(schedule, |fault| matches!(fault, Fault::Upgrade(Upgrade { to: Some(_), .. })));
    let intercept = supervised::intercept_options(schedule, world).unwrap_or_default();
    upgrades || intercept.steps || intercept.clock || is_modified(world, schedule)
}

async fn use_working_copy(world: &World<'_>, node: NodeId) -> io::Result<()> {
    let data = resolve(world, node, Vec::new()).await?;
    world.placement.send_request(node, MachineRequest::UseWorkingCopy(data)).await.map(drop)
}

/// Returns the data directories outside the run directory, each with the first node that uses it.
fn custom_directories<'w>(world: &'w World<'_>) -> Vec<(NodeId, &'w Path)> {
    let mut directories = Vec::new();
    for (&node, launch) in &world.launches {
        let data = launch.data_directory.as_path();
        let is_in_run = data
            .strip_prefix(&world.directories[&node])
            .is_ok_and(|rest| rest.components().all(|part| part != Component::ParentDir));
        let is_local = world.environment(node).host_directory.is_none();
        let is_listed = is_local && directories.iter().any(|(_, listed)| *listed == data);
        if !is_in_run && !is_listed {
            directories.push((node, data));
        }
    }
    directories
}
