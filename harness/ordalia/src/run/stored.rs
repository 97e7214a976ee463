//! Reads the settings of a stored run from its `run.json`, and converts them to a plan.

use std::path::Path;
use std::time::Duration;

use ordalia_nemesis::Schedule;
use ordalia_store::plan::{Concurrency, Mode, Rate, TestPlan};
use ordalia_store::record::{
    ConfinedPath, PlacementKind, RecordError, RunDirectory, RunInfo, TargetSettings, read_json,
};
use serde::Deserialize;

use crate::Failure;

/// The name of the workload of a run whose operations were made by a person.
pub const INTERACTIVE: &str = "interactive";

/// The member that every version of `run.json` has.
#[derive(Deserialize)]
struct Versioned {
    version: String,
}

/// The settings of a stored run, with possible values.
///
/// # Errors
/// Fails if the file cannot be read. A run in the format of another version, or with impossible values, is a usage error.
pub fn info_of(directory: &RunDirectory) -> Result<RunInfo, Failure> {
    read_info(&directory.run_json())
}

/// Reads and checks a `run.json`, as [`info_of`] does.
pub fn read_info(file: &ConfinedPath) -> Result<RunInfo, Failure> {
    let own = env!("CARGO_PKG_VERSION");
    let info = read_json(file, "the settings of a run");
    if let Ok(Versioned { version }) = read_json(file, "a version")
        && info.is_err()
        && version != own
    {
        return Err(Failure::usage(format!(
            "{}: expected the settings of a run in the format of version {own}, found those of version {version}",
            file.display()
        )));
    }
    let info = info?;
    plan_of(&info).check().map_err(|why| Failure::usage(format!("{}: {why}", file.display())))?;
    Ok(info)
}

/// A plan with only this target.
pub(crate) fn target_of(settings: &TargetSettings) -> TestPlan {
    let TargetSettings { name: target, options, bugs } = settings.clone();
    TestPlan { target, options, bugs, ..TestPlan::default() }
}

/// The plan of a stored run, without its faults.
pub fn plan_of(info: &RunInfo) -> TestPlan {
    TestPlan {
        mode: if info.simulated { Mode::Sim } else { Mode::Real },
        // Faults of an interactive run are repeated under the usual load.
        workload: Some(info.workload.clone()).filter(|name| name != INTERACTIVE),
        nodes: Some(info.nodes),
        concurrency: Some(Concurrency::Total(info.concurrency)),
        rate: Some(Rate(info.rate)),
        keys: info.keys,
        value_bytes: info.value_bytes,
        max_txn_length: info.max_txn_length,
        max_writes_per_key: info.max_writes_per_key,
        time_limit: Some(Duration::from_millis(info.time_limit_ms)),
        client_timeout: Some(Duration::from_millis(info.client_timeout_ms)),
        liveness: info.liveness_ms.map(Duration::from_millis),
        check_time: info.check_time_ms.map(Duration::from_millis),
        check_memory: info.check_memory_bytes,
        fail_fast: info.fail_fast,
        leaders_in_turn: info.leaders_in_turn,
        aimed_reads: info.aimed_reads,
        direct: !info.simulated && !info.proxied && !info.namespaces && info.placed.is_none(),
        hosts: info
            .placed
            .iter()
            .filter(|it| it.kind == PlacementKind::Hosts)
            .flat_map(|it| it.places.clone())
            .collect(),
        target: info.target_file.as_ref().unwrap_or(&info.target.name).clone(),
        beyond_assumptions: !info.beyond_assumptions.is_empty(),
        seeds: info.seed.into(),
        ..target_of(&info.target)
    }
}

/// The command that repeats the stored run of an [engine](crate::catalog::Engine) with the real build of its service. It has
/// `FILE.toml` in place of the target file, which also gives that build its bugs and options.
///
/// # Errors
/// Fails if the directory has no run.
pub fn command_for_file(directory: &Path) -> Result<String, Failure> {
    let plan = TestPlan {
        target: "FILE.toml".to_owned(),
        bugs: Vec::new(),
        options: Default::default(),
        ..repeated(directory)?
    };
    Ok(plan.command("ordalia").to_string())
}

/// The plan that repeats a stored run with real processes and the same fault schedule.
///
/// # Errors
/// Fails if the directory has no run.
pub fn repeated(directory: &Path) -> Result<TestPlan, Failure> {
    let directory = RunDirectory::open(directory)?;
    let info = info_of(&directory)?;
    // A plan has an ordinary path, which is later opened like one that the user has named.
    let schedule = directory.schedule();
    schedule.open().map_err(RecordError::at(&schedule))?;
    let plan = TestPlan { mode: Mode::Real, schedule: Some(schedule.path().to_owned()), ..plan_of(&info) };
    if !info.simulated {
        return Ok(plan);
    }
    // Faults go on while operations are open. A shrunk test may rely on that, but real operations end at other times.
    let faults: Schedule = read_json(&schedule, "a fault schedule")?;
    let time_limit = Some(Duration::from_millis(info.time_limit_ms.max(faults.end_ms())));
    // Limits for virtual time are not useful for real processes.
    Ok(TestPlan { time_limit, liveness: None, check_time: None, check_memory: None, ..plan })
}
