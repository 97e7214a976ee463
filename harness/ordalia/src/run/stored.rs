//! Reads the settings of a stored run from its `run.json`, and converts them to a plan.

use std::path::Path;
use std::time::Duration;

use ordalia_nemesis::Schedule;
use ordalia_store::plan::{Engine, TestPlan};
use ordalia_store::record::{
    ConfinedPath, PlacementKind, RecordError, RunDirectory, RunInfo, TargetSettings, read_json,
};

use crate::{Catalog, Error};

/// The workload name for runs whose operations were issued interactively.
pub const INTERACTIVE: &str = "interactive";

/// Reads the settings of a stored run, and checks that their values are valid.
///
/// # Errors
/// Fails if the file cannot be read. A run from a newer version of Ordalia, or with impossible values, is a usage error.
pub fn info_of(directory: &RunDirectory) -> Result<RunInfo, Error> {
    read_info(&directory.run_json())
}

/// Reads and checks a `run.json`, as [`info_of`] does.
pub fn read_info(file: &ConfinedPath) -> Result<RunInfo, Error> {
    let info = RunInfo::read(file)?;
    plan_of(&info).check().map_err(|why| Error::usage(format!("{}: {why}", file.display())))?;
    Ok(info)
}

/// A plan with only this target.
pub(crate) fn target_of(settings: &TargetSettings) -> TestPlan {
    let TargetSettings { name: target, options, bugs } = settings.clone();
    TestPlan { target, options, bugs, ..TestPlan::default() }
}

/// Returns the plan that replays a stored run, excluding its faults.
pub fn plan_of(info: &RunInfo) -> TestPlan {
    let TargetSettings { name, options, bugs } = info.target.clone();
    let hosts = info.placed.iter().filter(|placed| placed.kind == PlacementKind::Hosts);
    TestPlan {
        target: info.target_file.clone().unwrap_or(name),
        options,
        bugs,
        hosts: hosts.flat_map(|placed| placed.places.clone()).collect(),
        // A run from a stranger must not choose a program to execute.
        executable: None,
        // Faults of an interactive run are repeated under the usual load.
        workload: (info.workload != INTERACTIVE).then(|| info.workload.clone()),
        nodes: Some(info.nodes),
        seeds: info.seed.into(),
        // The settings have already been randomized, and the run's schedule contains its faults.
        randomize: false,
        schedule_checksum: None,
        after: None,
        beyond_assumptions: !info.beyond_assumptions.is_empty(),
        ..info.plan.without_conflicts_of("schedule")
    }
}

/// Like [`plan_of`], but if the run was told to repeat earlier tests, the plan repeats the run's own copies of them.
pub(crate) fn plan_in(run: &RunDirectory, info: &RunInfo) -> TestPlan {
    TestPlan { after: info.plan.after.is_some().then(|| run.root().to_owned()), ..plan_of(info) }
}

/// Returns the command that replays a run from an external [simulator](crate::catalog::Simulator) against the
/// service's real build. The command uses `FILE.toml` as a placeholder for the target file, which also sets
/// the bugs and options.
///
/// # Errors
/// Fails if the directory does not contain a run.
pub fn command_for_file(catalog: &Catalog, directory: &Path) -> Result<String, Error> {
    let plan = TestPlan {
        target: "FILE.toml".to_owned(),
        bugs: Vec::new(),
        options: Default::default(),
        ..replay_plan(directory)?
    };
    Ok(super::printable(catalog, plan).command("ordalia").to_string())
}

/// Returns the plan that replays a stored run with real processes and the same fault schedule.
///
/// # Errors
/// Fails if the directory does not contain a run.
pub fn replay_plan(directory: &Path) -> Result<TestPlan, Error> {
    let directory = RunDirectory::open(directory)?;
    let info = info_of(&directory)?;

    // The plan holds an ordinary path, which is later opened like a path from the user. So the file is first opened here,
    // through the confined path.
    let schedule = directory.schedule();
    schedule.open().map_err(RecordError::at(&schedule))?;
    let plan = TestPlan { schedule: Some(schedule.path().to_owned()), ..plan_in(&directory, &info) };
    if !info.simulated {
        return Ok(plan);
    }
    let plan = TestPlan { engine: None, ..plan.with_engine(Engine::Native) };

    // Faults continue while operations are in flight. A shrunk test may rely on that, but real operations
    // finish at different times.
    let faults: Schedule = read_json(&schedule, "a fault schedule")?;
    let time_limit = Some(Duration::from_millis(info.time_limit_ms().max(faults.end_ms())));
    // Limits for virtual time are not useful for real processes.
    Ok(TestPlan { time_limit, liveness: None, check_time: None, check_memory: None, ..plan })
}
