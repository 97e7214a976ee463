//! Shrinks a real run, and shows by experiment which of its faults the finding needs.
//!
//! Smaller tests are run with real processes, several at a time. The smallest one that fails is then repeated, with all of its
//! faults and without each. Their outcomes go to a journal in the directory `shrink` of the run, and the choice of tests depends
//! on nothing else. So the same call continues where an earlier one has stopped.

mod candidate;
mod strategy;
#[cfg(test)]
mod tests;
mod trials;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use candidate::{Candidate, Failing, Traced};
use ordalia_checker::{TestVerdict, Verdict};
use ordalia_history::verdict::Judgement;
use ordalia_history::verdict::text::many;
use ordalia_report::Story;
use ordalia_store::plan::{TestPlan, span};
use ordalia_store::record::{
    Control, DirectoryLock, Experiment, RecordError, Repeats, RunDirectory, Stale, inside, read_json,
    write_json,
};
use serde::Serialize;
use strategy::{Stop, Strategy};
use tokio::sync::watch;
use trials::RealTrials;

use crate::run::RealTest;
use crate::{Catalog, Error};

/// The directory of the trials, in that of the run.
const DIRECTORY: &str = "shrink";

/// The directory of results in the commands that repeat trials.
const RESULTS: &str = "results";

/// The share of the time in which tests are made smaller. The rest is for the repetitions.
const MINIMIZING: f64 = 0.7;

/// The size of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Size {
    /// The number of its faults.
    pub faults: usize,
    /// The length of its load, in milliseconds.
    pub time_limit_ms: u64,
    /// The number of its clients.
    pub concurrency: usize,
}

/// What happens while a run is shrunk.
#[derive(Clone, Copy, Debug)]
pub enum Progress<'a> {
    /// So many trials of an earlier call are not run again.
    Resumed(usize),
    /// The trials of earlier calls are discarded, for this reason.
    Discarded(&'a Stale),
    /// A trial has ended.
    Tried {
        /// The number of trials so far.
        count: usize,
        /// The size of its test.
        size: Size,
        /// The numbers that its faults have in the run that is shrunk.
        faults: &'a [u64],
        /// How long its faults last together.
        fault_time: Duration,
        /// How often this test has run now, from 1 on.
        tries: usize,
        /// Whether it has the finding.
        fails: bool,
        /// Why it has neither failed nor passed, if so.
        undecided: Option<&'a str>,
    },
    /// The smallest test is repeated from now on.
    Blaming {
        /// The size of that test.
        size: Size,
        /// The expected duration of the repetitions, unless their first results are inconclusive.
        estimate: Duration,
    },
    /// The smallest test of a deterministic run is tried with ordinary processes from now on.
    Confirming,
}

/// Why shrinking has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum End {
    /// No smaller test has failed, and all repetitions were run.
    Complete,
    /// The time was over before that.
    OutOfTime,
    /// The user has interrupted it.
    Interrupted,
}

/// The result of shrinking.
#[derive(Clone, Debug, Serialize)]
pub struct Shrunk {
    /// The size of the run that was shrunk.
    pub before: Size,
    /// The size of the smallest test that has failed.
    pub after: Size,
    /// The number of tests that were run, with those of earlier calls.
    pub trials: usize,
    /// Why it has ended.
    pub end: End,
    /// A failing run of the smallest test. It is the run itself if no smaller test has failed.
    pub run: PathBuf,
    /// The repetitions, with the numbers that the faults have in the run that was shrunk.
    pub experiment: Experiment,
    /// The labels of the faults in the run that was shrunk, by their numbers. A smaller test may have other nodes or fewer links.
    pub origins: BTreeMap<u64, String>,
}

/// A failing real run that is to be shrunk.
pub struct Shrink<'a> {
    catalog: &'a Catalog,
    run: &'a RunDirectory,
    plan: TestPlan,
    nodes: u16,
    checker: String,
    /// The kind of the finding. Another violation of the same checker may have another cause.
    kind: String,
    original: Failing,
    /// The test of the run itself. [Consent to its hazards](RealTest::allow_hazards) applies to the smaller tests too.
    pub first: RealTest,
    jobs: usize,
}

impl<'a> Shrink<'a> {
    /// Reads the finding of a run. `plan` [repeats](crate::run::repeated) the run, and `jobs` is as for [`RealTest::jobs`].
    ///
    /// # Errors
    /// Fails if the run has no violation, if its files cannot be read, or if its test cannot be run here.
    pub fn new(
        catalog: &'a Catalog,
        run: &'a RunDirectory,
        plan: TestPlan,
        jobs: Option<usize>,
    ) -> Result<Self, Error> {
        let verdict: TestVerdict = read_json(&run.verdict(), "a verdict; `report` writes one")?;
        if verdict.valid != Verdict::Invalid {
            return Err(Error::usage(format!(
                "{}: expected an invalid run, but this one is {}",
                run.root().display(),
                verdict.valid
            )));
        }
        // The finding is the one with which the report begins.
        catalog.render(run)?;
        let Story { checker, .. } = read_json(&run.file(Story::FILE), "a finding")?;
        // Each trial has its final phase, in which a checker may find what the run has found earlier.
        let plan = TestPlan { fail_fast: false, ..plan };
        let first = RealTest::new(catalog, &plan, Path::new(RESULTS))?;
        let schedule = trials::as_it_happened(run, &first.settings().schedule)?;
        let pace = plan.pace().unwrap_or_default();
        let settings = first.settings().workload();
        let faults =
            schedule.faults.iter().map(|timed| Traced { origin: timed.id, timed: timed.clone() }).collect();
        let test = Candidate {
            faults,
            leader: None,
            time_limit_ms: span::in_ms(plan.time_limit()),
            concurrency: settings.threads,
            first_write_ms: pace.first_write_ms,
            recovery_ms: pace.planned_recovery_ms(),
        };
        let finding = verdict.checkers.get(&checker).and_then(Judgement::main_finding);
        let (kind, interval) =
            finding.map(|finding| (finding.kind.clone(), finding.facts.interval)).unwrap_or_default();
        let original = trials::failing(run, &test, interval)?;
        Ok(Self {
            catalog,
            run,
            plan,
            nodes: settings.nodes,
            checker,
            kind,
            original,
            jobs: first.jobs(jobs)?,
            first,
        })
    }

    /// The checker and the kind of the finding, such as `linearizable` and `stale-read`.
    pub fn finding(&self) -> (&str, &str) {
        (&self.checker, &self.kind)
    }

    /// Removes the trials of earlier calls.
    ///
    /// # Errors
    /// Fails if another process is shrinking the run, or if the files cannot be removed.
    pub fn forget(&self) -> Result<(), Error> {
        if self.run.file(DIRECTORY).exists() {
            crate::results::remove(self.run.root(), DIRECTORY, None, None, "it was shrunk anew")?;
        }
        let file = self.run.file(Experiment::FILE);
        Ok(file.remove().map_err(RecordError::at(&file))?)
    }

    /// Shrinks for about `time`, or until `interrupted` becomes true. Then writes the result, and the reports of the run and of
    /// the smallest test.
    ///
    /// # Errors
    /// Fails if the first tests cannot be run, if another process is shrinking the run, or if a file cannot be written.
    pub fn run(
        &self,
        time: Duration,
        interrupted: watch::Receiver<bool>,
        on_progress: &dyn Fn(Progress<'_>),
    ) -> Result<Shrunk, Error> {
        let directory = self.run.file(DIRECTORY);
        let begun = Instant::now();
        directory.create_dir_all().map_err(RecordError::at(&directory))?;
        let _lock = DirectoryLock::new(directory.path())?;
        let mut trials = RealTrials::open(self, directory.path().to_owned(), interrupted, on_progress)?;
        let mut strategy = Strategy::new(self.original.clone(), self.nodes);
        trials.deadline = begun.checked_add(time.mul_f64(MINIMIZING));
        let mut stop = strategy.minimize(&mut trials).err();
        if matches!(stop, None | Some(Stop::OutOfTime)) {
            let per_round = trials.overhead + Duration::from_millis(strategy.test.time_limit_ms);
            let estimate = per_round.saturating_mul(strategy.rounds_to_blame(self.jobs));
            on_progress(Progress::Blaming { size: (&strategy.test).into(), estimate });
            trials.deadline = begun.checked_add(time);
            stop = strategy.blame(&mut trials).err().or(stop);
        }
        let mut ordinary = None;
        if self.plan.deterministic && matches!(stop, None | Some(Stop::OutOfTime)) {
            on_progress(Progress::Confirming);
            match trials.confirm(&strategy.smallest.test) {
                Ok(repeats) => ordinary = Some(repeats),
                Err(reason) => stop = Some(reason),
            }
        }
        // The strategy has not seen the finished trials of an interrupted round, and one of them may become the smallest test.
        if !matches!(stop, Some(Stop::Interrupted)) {
            trials.clean_up(&strategy.smallest)?;
        }
        let end = match stop {
            None => End::Complete,
            Some(Stop::OutOfTime) => End::OutOfTime,
            Some(Stop::Interrupted) => End::Interrupted,
            Some(Stop::Broken(failure)) => return Err(failure),
        };
        let (run, experiment) = self.store(&strategy, ordinary, directory.path())?;
        let before = (&self.original.test).into();
        let after = (&strategy.test).into();
        let faults = self.original.test.faults.iter();
        let origins = faults.map(|fault| (fault.origin, fault.timed.label(None))).collect();
        Ok(Shrunk { before, after, trials: trials.count(), end, run, experiment, origins })
    }

    /// Writes the experiment to the run and to the smallest one, and returns the latter's directory with the former's experiment.
    fn store(
        &self,
        strategy: &Strategy,
        ordinary: Option<Repeats>,
        directory: &Path,
    ) -> Result<(PathBuf, Experiment), Error> {
        let Strategy { smallest, test, repeats, controls, .. } = strategy;
        let control = |(at, Traced { timed, .. }): (usize, &Traced)| Control {
            fault: at as u64,
            kind: timed.fault.name().to_owned(),
            label: timed.label(None),
            at_ms: timed.at_ms,
            for_ms: timed.for_ms,
            without: controls.get(at).copied().unwrap_or_default(),
        };
        let mut experiment = Experiment {
            checker: self.checker.clone(),
            time_limit_ms: test.time_limit_ms,
            concurrency: test.concurrency,
            faults: smallest.test.faults.iter().enumerate().map(control).collect(),
            rotate_leaders: self.plan.rotate_leaders,
            repeats: *repeats,
            ordinary,
            smallest: None,
        };
        let mut root = self.run.root().to_owned();
        // With other --jobs, an earlier call may have taken another way, and removed this run.
        let stored = smallest
            .run
            .as_ref()
            .and_then(|name| Some((name, RunDirectory::open(&inside(directory, name).ok()?).ok()?)));
        if let Some((name, run)) = stored {
            self.write(&run, &experiment)?;
            root = directory.join(name);
            experiment.smallest = Some(format!("{DIRECTORY}/{name}"));
        }
        for (control, fault) in experiment.faults.iter_mut().zip(&smallest.test.faults) {
            control.fault = fault.origin;
        }
        self.write(self.run, &experiment)?;
        Ok((root, experiment))
    }

    fn write(&self, run: &RunDirectory, experiment: &Experiment) -> Result<(), Error> {
        let run = run.locked()?;
        write_json(&run.file(Experiment::FILE), experiment)?;
        Ok(self.catalog.render(&run).map(drop)?)
    }
}

impl From<&Candidate> for Size {
    fn from(test: &Candidate) -> Self {
        Self { faults: test.faults.len(), time_limit_ms: test.time_limit_ms, concurrency: test.concurrency }
    }
}

/// `2 faults in 6.5s with 9 clients`
impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = span::text(Duration::from_millis(self.time_limit_ms));
        write!(f, "{} in {time} with {}", many(self.faults, "fault"), many(self.concurrency, "client"))
    }
}
