//! Runs a test in the engine and stores the run, and proves a finding by running it again.

use anyhow::Context;
use ordalia_deterministic::{self as engine, Ending, Records, Settings, copy_directory};
use ordalia_generator::Workload;
use ordalia_runner::target::Target;
use ordalia_runner::{Observer, Silent, TestSettings, create_run};
use ordalia_store::record::{
    Determinism, RecordError, Repetition, RunDirectory, RunInfo, read_json, write_json,
};
use tokio::sync::watch;

use super::job::{Job, engine_directory};
use super::repeat::Original;
use super::session::Session;
use super::timeline;
use crate::Failure;
use crate::run::{as_usage, runtime};

/// The file of the [`Inputs`](ordalia_deterministic::Inputs), in the directory of the engine.
const INPUTS: &str = "inputs.json";

/// Reads what a stored run depends on.
pub(crate) fn read_inputs(run: &RunDirectory) -> Result<engine::Inputs, RecordError> {
    read_json(&engine_directory(run).join(INPUTS), "the inputs of the run")
}

/// Runs a test without checking it. With an `original`, that run's job is used, and the two runs are compared.
///
/// # Errors
/// Fails like [`run_test`](ordalia_runner::run_test). A failure of the engine is no error: the run records it.
pub(crate) fn record(
    target: &dyn Target,
    workload: &dyn Workload,
    test: &TestSettings,
    original: Option<&Original>,
    observer: &dyn Observer,
    interrupted: &watch::Receiver<bool>,
) -> Result<RunDirectory, Failure> {
    let (run, planned) = create_run(target, workload, test).map_err(as_usage)?;
    observer.directory(run.root());
    runtime()?.block_on(target.setup().build(run.root())).map_err(Failure::usage)?;

    let job = match original {
        Some(original) => original.job.clone(),
        None => Job::new(test)?,
    };
    let records = engine_directory(&run);
    records.create_dir_all().map_err(RecordError::at(&records))?;
    write_json(&records.join(Job::FILE), &job)?;
    let expected_trace = original.and_then(Original::expected_trace);
    let settings = Settings { expected_trace, ..job.settings(records.path())? };
    let session = Session::run(&settings, Some(run.root()), observer, interrupted)?;

    let mut info = collect(&session, &run, planned)?;
    let load_start_ns = info.determinism.as_ref().and_then(|recorded| recorded.load_start_ns);
    info.determinism =
        Some(Determinism { load_start_ns, ..describe(&session, settings.expected_trace.is_some()) });
    run.write_info(&info)?;
    write_json(&records.join(INPUTS), &session.summary.inputs)?;
    timeline::write(&run, &info)?;
    match session.failure {
        Some(failure) => Err(failure),
        None => Ok(run),
    }
}

/// Copies the guest's run into the stored one, and returns its record with what only this process knows.
fn collect(session: &Session, run: &RunDirectory, planned: RunInfo) -> Result<RunInfo, Failure> {
    if let Some(inside) = session.run_directory() {
        copy_directory(&inside, run.root()).context("cannot copy the run out of the engine")?;
    }
    // A run that the engine has ended early still gets a verdict and a report.
    for file in [run.history(), run.faults()] {
        file.open_to_append().map_err(RecordError::at(&file))?;
    }
    let recorded = RunInfo::read(&run.run_json())?;
    let mut info =
        RunInfo { command: planned.command, started: planned.started, unoptimised: false, ..recorded };
    info.set_budget(&planned.plan.budget());
    Ok(info)
}

/// `was_compared` is true if the engine had the trace of another run.
fn describe(session: &Session, was_compared: bool) -> Determinism {
    let summary = &session.summary;
    let (failure, repetition) = match &summary.ending {
        Ending::Failed(engine::Failure::Diverged { .. }) if session.was_interrupted => {
            (None, Some(Repetition::Interrupted))
        }
        Ending::Failed(difference @ engine::Failure::Diverged { .. }) => {
            (None, Some(Repetition::Differs(difference.to_string())))
        }
        _ if session.was_interrupted => (session.engine_failure(), Some(Repetition::Interrupted)),
        _ => (session.engine_failure(), was_compared.then_some(Repetition::Exact)),
    };
    let digest = format!("{:016x}", summary.digest);
    Determinism {
        calls: summary.calls,
        digest,
        stall_odds: summary.stall_odds,
        load_start_ns: None,
        failure,
        repetition,
    }
}

/// Runs a stored run of the engine again, and records whether the two are the same. Returns
/// true if they differ, so that the run must be judged again.
///
/// # Errors
/// Fails if the files of the run cannot be read or written.
pub(crate) fn prove(
    run: &RunDirectory,
    observer: &dyn Observer,
    interrupted: &watch::Receiver<bool>,
) -> Result<bool, Failure> {
    let mut info = RunInfo::read(&run.run_json())?;
    let determinism = info.determinism.get_or_insert_default();
    if determinism.repetition == Some(Repetition::Interrupted) {
        return Ok(false);
    }
    observer.phase("running the test again, to prove that it repeats");
    let records = engine_directory(run);
    let job: Job = read_json(&records.join(Job::FILE), "the job of the engine")?;
    let scratch = tempfile::tempdir()?;
    let expected_trace = Some(std::path::absolute(Records(records.path()).trace())?);
    let settings = Settings { expected_trace, ..job.settings(scratch.path())? };

    let second = describe(&Session::run(&settings, None, &Silent, interrupted)?, true);
    determinism.repetition = second.failure.map(Repetition::Differs).or(second.repetition);
    let differs = matches!(determinism.repetition, Some(Repetition::Differs(_)));
    run.write_info(&info)?;
    Ok(differs)
}
