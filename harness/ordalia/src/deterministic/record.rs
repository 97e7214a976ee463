//! Runs a test in the engine and stores the run, and proves a finding by running it again.

use std::path::Path;
use std::{fs, io};

use anyhow::Context;
use ordalia_deterministic::{self as engine, Records, Settings, TerminationReason, copy_directory};
use ordalia_generator::Workload;
use ordalia_runner::placement::{ScratchDirectory, copy_redacted_logs};
use ordalia_runner::target::Target;
use ordalia_runner::{NoopObserver, Observer, RecordedTest, TestSettings, create_run};
use ordalia_store::record::{
    Capture, Commit, ConfinedPath, DeterministicRunInfo, RecordError, Redactor, ReplayOutcome, RunDirectory,
    RunInfo, read_json, write_json,
};
use tokio::sync::watch;

use super::job::{Job, engine_directory};
use super::replay::OriginalRun;
use super::session::Session;
use super::{environment, timeline};
use crate::Error;
use crate::run::{as_usage, runtime};

/// The file of the [`Inputs`](ordalia_deterministic::Inputs), in the directory of the engine.
const INPUTS: &str = "inputs.json";

/// Reads what a stored run depends on.
pub(crate) fn read_inputs(run: &RunDirectory) -> Result<engine::Inputs, RecordError> {
    read_json(&engine_directory(run).join(INPUTS), "the run's inputs")
}

/// Runs a test without checking it. With an `original`, that run's job is used, and the two runs are compared.
/// Otherwise the guests also receive the environment variables named in `extra_variables`.
///
/// # Errors
/// Fails like [`run_test`](ordalia_runner::run_test). A failure of the engine is no error: the run records it.
pub(crate) fn record(
    target: &dyn Target,
    workload: &dyn Workload,
    test: &TestSettings,
    original: Option<&OriginalRun>,
    extra_variables: &[String],
    observer: &dyn Observer,
    interrupted: &watch::Receiver<bool>,
) -> Result<RecordedTest, Error> {
    let (run, planned) = create_run(target, workload, test).map_err(as_usage)?;
    observer.directory(run.root());
    runtime()?.block_on(target.setup().build(run.root())).map_err(Error::usage_from)?;

    // Only the build shows that the sources of a program have changed.
    let rebuilt = original.map(OriginalRun::changed_inputs).unwrap_or_default();
    if !rebuilt.is_empty() {
        observer.note(&format!(
            "this is a new test rather than a replay, because after the build {}",
            rebuilt.join(", ")
        ));
    }
    let original = if rebuilt.is_empty() { original } else { None };

    let mut job = match original {
        Some(original) => original.job.clone(),
        None => Job::new(test, extra_variables, &target.inspector().secrets())?,
    };
    let records = engine_directory(&run);
    records.create_dir_all().map_err(RecordError::at(&records))?;
    let expected_trace = original.and_then(OriginalRun::expected_trace);
    // The engine records the nodes' output and traffic verbatim, so those records must stay out of the run.
    let scratch = ScratchDirectory::new()?;
    let raw_records = scratch.path();
    let mut settings = Settings { expected_trace, ..job.settings(raw_records)? };
    let session = loop {
        job.breakpoints.clone_from(&settings.breakpoints);
        write_json(&records.join(Job::FILE), &job)?;
        let session = Session::run(&settings, Some(run.root()), observer, interrupted)?;
        if original.is_some() || session.was_interrupted || !settings.learn(&session.summary.ending) {
            break session;
        }
        let why = session.engine_failure().unwrap_or_default();
        observer.note(&format!("{why}; restarting the test with a breakpoint in that loop"));
    };
    let withheld_variables = withheld_variables(&session, &settings, test);
    if !withheld_variables.is_empty() {
        observer.note(&format!(
            "the deterministic engine withheld environment variables that the program seems to use: {}; to \
             pass one, mention its name in the target file",
            withheld_variables.join(", ")
        ));
    }
    for spin in &session.summary.long_spins {
        observer.note(&spin.to_string());
    }

    let mut capture = take_capture(&session)?;
    let mut info = collect(&session, &run, planned)?;
    let load_start_ns = info.determinism.as_ref().and_then(|recorded| recorded.load_start_ns);
    let mut determinism = DeterministicRunInfo {
        load_start_ns,
        withheld_variables,
        ..describe(&session, settings.expected_trace.is_some())
    };
    if let Some(original) = original {
        original.annotate(&mut determinism);
    }
    info.determinism = Some(determinism);
    run.write_info(&info)?;
    write_json(&records.join(INPUTS), &session.summary.inputs)?;
    fs::copy(Records(raw_records).trace(), Records(records.path()).trace())
        .context("cannot store the engine's trace")?;
    // Without a load there is nothing to relate the logs to.
    if let Some(load_start_ns) = load_start_ns {
        let capture = capture.get_or_insert_with(|| Capture::new(load_start_ns));
        timeline::write(&run, &info, raw_records, capture, &session.redactor)?;
        capture.finish(&run, &session.redactor, info.plan.capture)?;
    }
    match session.failure {
        Some(failure) => Err(with_engine_hint(&failure, &session.summary.refused_calls)),
        None => Ok(RecordedTest { directory: run, capture, key_limit: None }),
    }
}

/// Removes the capture from the guest's run, so that it is not copied out with the other files.
pub(super) fn take_capture(session: &Session) -> Result<Option<Capture>, RecordError> {
    session.run_directory().map_or(Ok(None), |inside| Capture::take_from(&ConfinedPath::new(inside)))
}

/// Adds to the failure of a test that the engine may have caused it.
fn with_engine_hint(failure: &Error, refused_calls: &[String]) -> Error {
    let refused = if refused_calls.is_empty() {
        String::new()
    } else {
        format!(", which rejected {}", refused_calls.join(", "))
    };
    let text = format!(
        "{failure}\nthis happened in the deterministic engine{refused}; try the test without --engine deterministic"
    );
    if matches!(failure, Error::Usage(_)) { Error::usage(text) } else { anyhow::Error::msg(text).into() }
}

/// The names of the variables that the guests did not receive, although they seem to use them.
fn withheld_variables(session: &Session, settings: &Settings, test: &TestSettings) -> Vec<String> {
    let Ok(target_file) = fs::canonicalize(&test.plan.target) else { return Vec::new() };
    let directories = [&settings.working_directory, target_file.parent().unwrap_or(&target_file)];
    environment::withheld(session.summary.inputs.files.keys(), &directories, &settings.environment)
}

/// Copies the guest's run into the stored one, and returns its record with what only this process knows.
fn collect(session: &Session, run: &RunDirectory, planned: RunInfo) -> Result<RunInfo, Error> {
    if let Some(inside) = session.run_directory() {
        copy_run(&inside, run.root(), &session.redactor).context("cannot copy the run out of the engine")?;
    }
    // A run that the engine has ended early still gets a verdict and a report.
    for file in [run.history(), run.faults()] {
        file.open_to_append().map_err(RecordError::at(&file))?;
    }
    let recorded = RunInfo::read(&run.run_json())?;
    let mut info = RunInfo {
        command: planned.command,
        started: planned.started,
        commit: Commit::of(&planned.plan),
        unoptimised: false,
        ..recorded
    };
    info.set_budget(&planned.plan.budget());
    Ok(info)
}

/// Copies a guest's run. If it has secrets, node logs are redacted and node data is left out, as in a native run.
fn copy_run(from: &Path, to: &Path, redactor: &Redactor) -> io::Result<()> {
    if redactor.is_empty() {
        return copy_directory(from, to);
    }
    // The runner has already redacted its own records, which are the top-level files.
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    copy_redacted_logs(&from.join("nodes"), &to.join("nodes"), redactor)
}

/// `was_compared` is true if the engine had the trace of another run.
fn describe(session: &Session, was_compared: bool) -> DeterministicRunInfo {
    let summary = &session.summary;
    let (failure, repetition) = match &summary.ending {
        TerminationReason::Failed(engine::Failure::Diverged { .. } | engine::Failure::Aborted)
            if was_compared && session.was_interrupted =>
        {
            (None, Some(ReplayOutcome::Interrupted))
        }
        TerminationReason::Failed(difference @ engine::Failure::Diverged { .. }) => {
            (None, Some(ReplayOutcome::Differs(difference.to_string())))
        }
        _ if session.was_interrupted => (session.engine_failure(), Some(ReplayOutcome::Interrupted)),
        _ => (session.engine_failure(), was_compared.then_some(ReplayOutcome::Exact)),
    };
    let digest = format!("{:016x}", summary.digest);
    DeterministicRunInfo {
        calls: summary.calls,
        digest,
        stall_odds: summary.stall_odds,
        load_start_ns: None,
        failure,
        repetition,
        refused_calls: summary.refused_calls.clone(),
        withheld_variables: Vec::new(),
        cross_check: None,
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
) -> Result<bool, Error> {
    let mut info = RunInfo::read(&run.run_json())?;
    let determinism = info.determinism.get_or_insert_default();
    // A replay was already compared with its original as it ran, and an interrupted run cannot be replayed.
    if determinism.repetition.is_some() {
        return Ok(false);
    }
    observer.phase("rerunning the test to confirm that it reproduces");
    let records = engine_directory(run);
    let job: Job = read_json(&records.join(Job::FILE), "an engine job")?;
    let scratch = ScratchDirectory::new()?;
    let expected_trace = Some(std::path::absolute(Records(records.path()).trace())?);
    let settings = Settings { expected_trace, ..job.settings(scratch.path())? };

    let second = describe(&Session::run(&settings, None, &NoopObserver, interrupted)?, true);
    determinism.repetition = second.failure.map(ReplayOutcome::Differs).or(second.repetition);
    let differs = matches!(determinism.repetition, Some(ReplayOutcome::Differs(_)));
    run.write_info(&info)?;
    Ok(differs)
}
