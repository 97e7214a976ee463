//! Replays a stored run exactly, either to the end or up to a given time.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;
use std::{env, fs};

use anyhow::Context;
use ordalia_checker::TestVerdict;
use ordalia_deterministic::{Failure, Inputs, Records, Settings, TerminationReason, copy_directory};
use ordalia_report::FindingSummary;
use ordalia_runner::Observer;
use ordalia_runner::placement::ScratchDirectory;
use ordalia_store::plan::{TestPlan, ValueError, span};
use ordalia_store::record::{
    CrossCheck, DeterministicRunInfo, ReplayOutcome, RunDirectory, create_directory, read_json,
};
use tokio::sync::watch;

use super::job::{Job, engine_directory};
use super::record::{read_inputs, take_capture};
use super::session::Session;
use crate::Error;
use crate::run::info_of;

/// A stored run of the deterministic engine.
#[derive(Debug)]
pub struct OriginalRun {
    run: RunDirectory,
    pub(super) job: Job,
    cross_check: Option<CrossCheck>,
    inputs: Inputs,
    changes: Vec<String>,
    /// Whether the replay has other options than the job, which then must not be run.
    has_other_options: bool,
}

/// The point at which a replay stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplayStopPoint {
    /// This time after the start of the load.
    Time(Duration),
    /// The end of the violation that the report shows, such as the completion of a stale read.
    Finding,
}

/// The artefacts left by a stopped replay.
#[derive(Debug)]
pub struct StoppedReplay {
    /// The time since the start of the load.
    pub at: Duration,
    /// The directory with the history so far, and with the files of each node in `nodes`.
    pub directory: PathBuf,
    /// The private directory in `$TMPDIR` that has the core files. The user removes it.
    pub private: PathBuf,
    /// The executable path, if known, and the core file of each node process.
    pub cores: Vec<(Option<PathBuf>, PathBuf)>,
}

impl FromStr for ReplayStopPoint {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        if text == "finding" {
            return Ok(Self::Finding);
        }
        span::parse(text).map(Self::Time).map_err(|_| {
            ValueError::Invalid(format!("expected `finding` or a time such as 3.2s, found {text:?}"))
        })
    }
}

impl OriginalRun {
    /// Reads a run and compares its inputs with the local machine. `plan` is the plan that
    /// [replays](crate::run::replay_plan) it. Returns `None` if the run did not use the engine, or if the plan
    /// has a different seed.
    ///
    /// # Errors
    /// Fails if the run's files cannot be read.
    pub fn open(directory: &Path, plan: &TestPlan) -> Result<Option<Self>, Error> {
        let run = RunDirectory::open(directory)?;
        let info = info_of(&run)?;
        if !plan.is_deterministic() || plan.seeds != info.seed.into() {
            return Ok(None);
        }
        let Some(determinism) = info.determinism else {
            return Ok(None);
        };
        let records = engine_directory(&run);
        let mut job: Job = read_json(&records.join(Job::FILE), "an engine job")?;
        let inputs = read_inputs(&run)?;

        // The user has agreed to the programs of the plan, and so must get no others. With other options, the job is not run.
        let stored = &job.test.plan;
        if stored.target != plan.target {
            let file = records.join(Job::FILE);
            return Err(Error::usage(format!("{}: expected the same target as in run.json", file.display())));
        }

        let mut changes = inputs.changes();
        let has_other_options = stored.options != plan.options;
        if has_other_options {
            changes.push("the options of the target have changed".to_owned());
        }
        let program = env::current_exe()?;
        if !inputs.files.contains_key(&program) && determinism.failure.is_none() {
            changes.push(format!("the run was recorded by a binary other than {}", program.display()));
        }
        let here = env::current_dir()?;
        if job.working_directory != here {
            changes.push(format!("the working directory was {}", job.working_directory.display()));
            job.working_directory = here;
        }
        for name in
            job.passed_variables.symmetric_difference(&job.mentioned_variables().into_keys().collect())
        {
            let state = if job.passed_variables.contains(name) { "is no longer set" } else { "was not set" };
            changes.push(format!("the environment variable {name} {state}"));
        }
        let asked = plan.executable.as_ref().map(fs::canonicalize).transpose()?;
        if asked != stored.executable.as_ref().and_then(|path| fs::canonicalize(path).ok()) {
            changes.push("the nodes use a different --executable".to_owned());
        }
        if (stored.fail_fast, stored.rotate_leaders, stored.targeted_reads, stored.capture)
            != (plan.fail_fast, plan.rotate_leaders, plan.targeted_reads, plan.capture)
        {
            changes.push("the test settings have changed".to_owned());
        }
        if determinism.failure.is_some()
            || determinism.repetition.is_some_and(|repetition| repetition != ReplayOutcome::Exact)
        {
            changes.push("the stored run was interrupted, or the engine failed during it".to_owned());
        }
        Ok(Some(Self { run, job, cross_check: determinism.cross_check, inputs, changes, has_other_options }))
    }

    /// Returns one line per change since the run. If there are any, the run may not reproduce exactly.
    pub fn changes(&self) -> &[String] {
        &self.changes
    }

    /// The inputs of the run that differ at this moment, one line each.
    pub(super) fn changed_inputs(&self) -> Vec<String> {
        self.inputs.changes()
    }

    /// Adds to the record of a replay what this run knows: its cross-check, or a possible cause of a difference.
    pub(super) fn annotate(&self, replay: &mut DeterministicRunInfo) {
        match &mut replay.repetition {
            Some(ReplayOutcome::Exact) => replay.cross_check.clone_from(&self.cross_check),
            Some(ReplayOutcome::Differs(why)) => {
                why.extend(self.possible_changes().map(|changes| format!("; {changes}")));
            }
            _ => {}
        }
    }

    /// Names the inputs that the user has changed, or may have. `None` if only the engine can be the cause of a difference.
    pub fn possible_changes(&self) -> Option<String> {
        if !self.changes.is_empty() {
            return Some(self.changes.join(", "));
        }
        let names = Vec::from_iter(self.job.passed_variables.iter().cloned()).join(", ");
        (!names.is_empty())
            .then(|| format!("first check these environment variables, whose values are not stored: {names}"))
    }

    pub(super) fn expected_trace(&self) -> Option<PathBuf> {
        std::path::absolute(Records(engine_directory(&self.run).path()).trace()).ok()
    }

    /// Replays the run up to a given time, and saves the nodes' files in a new directory under the run's `stopped`
    /// directory. Nothing can redact a core file, so those stay outside of the results, as do the files of a target
    /// with secrets.
    ///
    /// # Errors
    /// Fails if the replay diverges or ends before that time.
    pub fn stop(
        &self,
        at: ReplayStopPoint,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<StoppedReplay, Error> {
        if self.has_other_options {
            return Err(Error::usage("--stop-at: expected the options of the stored run"));
        }
        let at = match at {
            ReplayStopPoint::Time(time) => time,
            ReplayStopPoint::Finding => self.time_of_finding()?,
        };
        let load_start_ns = info_of(&self.run)?.determinism.and_then(|determinism| determinism.load_start_ns);
        let load_start_ns =
            load_start_ns.ok_or_else(|| Error::usage("--stop-at: this run never reached the load phase"))?;
        let stop_at_ns = Some(load_start_ns.saturating_add(u64::try_from(at.as_nanos()).unwrap_or(u64::MAX)));

        let scratch = ScratchDirectory::new()?;
        let settings = Settings {
            stop_at_ns,
            expected_trace: self.expected_trace(),
            ..self.job.settings(scratch.path())?
        };
        let session = Session::run(&settings, None, observer, interrupted)?;
        if let Some(why) = session.engine_failure() {
            let why = format!("the run cannot be stopped at {}: {why}", span::text(at));
            let has_diverged =
                matches!(session.summary.ending, TerminationReason::Failed(Failure::Diverged { .. }));
            if has_diverged && let Some(changes) = self.possible_changes() {
                return Err(Error::usage(format!(
                    "{why}; {changes}. Replay the run without --stop-at, and then stop the new run"
                )));
            }
            return Err(anyhow::Error::msg(why).into());
        }
        let inside =
            if session.summary.ending == TerminationReason::Stopped { session.run_directory() } else { None };
        let inside = inside
            .ok_or_else(|| Error::usage(format!("--stop-at: the run ended before {}", span::text(at))))?;

        let private = tempfile::Builder::new()
            .prefix("ordalia-stopped-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()?;
        let directory = if session.redactor.is_empty() {
            let parent = self.run.file("stopped");
            parent.join(create_directory(&parent, &format!("{}ms", at.as_millis()))?).path().to_owned()
        } else {
            private.path().to_owned()
        };
        take_capture(&session)?;
        copy_directory(&inside, &directory).context("cannot copy the nodes' files")?;
        let cores = Records(private.path()).cores();
        fs::rename(Records(scratch.path()).cores(), &cores).context("cannot move the core files")?;
        let mut cores = Vec::from_iter(fs::read_dir(cores)?.flatten().map(|entry| entry.path()));
        cores.sort();

        // A core file is named like `n2-PROGRAM-57.core`, and its program is among the inputs.
        let program_of = |core: &Path| {
            let (_, rest) = core.file_name()?.to_str()?.split_once('-')?;
            let (name, _) = rest.rsplit_once('-')?;
            session.summary.inputs.files.keys().find(|path| path.ends_with(name)).cloned()
        };
        let cores = cores.into_iter().map(|core| (program_of(&core), core)).collect();
        Ok(StoppedReplay { at, directory, private: private.keep(), cores })
    }

    fn time_of_finding(&self) -> Result<Duration, Error> {
        let verdict: TestVerdict = read_json(&self.run.verdict(), "a verdict")?;
        // The finding is the one with which the report begins.
        let story = read_json::<FindingSummary>(&self.run.file(FindingSummary::FILE), "a finding").ok();
        let finding = story.and_then(|story| verdict.checkers.get(&story.checker)?.main_finding());
        let end_ns = finding.and_then(|finding| finding.facts.interval).map(|interval| interval.end_ns);
        let why = "--stop-at finding: the run has no violation with a timestamp; specify a time such as 3.2s";
        end_ns.map(Duration::from_nanos).ok_or_else(|| Error::usage(why))
    }
}
