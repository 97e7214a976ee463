//! The tests of a search, as an endless source of jobs for the pool.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use ordalia_campaign::pool::{self, JobSource};
use ordalia_campaign::{CheckerVerdict, Checkpoint, not_valid};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::RunVerdict;
use ordalia_runner::{ControllerLog, Observer};
use ordalia_store::plan::span;
use ordalia_store::record::{DiskFull, RunDirectory, RunInfo, has_room_for};
use tokio::sync::watch;

use super::admission::Admission;
use super::planner::{Attempt, Goal, Limits, Magnitude, Planner, TestChoice};
use super::summary::SearchGoals;
use super::{Search, SearchTestResult, SearchWatcher};
use crate::Error;
use crate::resume::{ResumeOptions, StoredBatch};
use crate::run::{RealTest, TestSpace, vary_cluster};

/// The kind of the checkpoint of a search.
const CHECKPOINT_KIND: &str = "search";

/// How many unknown runs are kept.
const MAX_KEPT_UNKNOWN: usize = 10;

/// A node may store this many times the length of its values, counting logs, snapshots and the copies for power losses.
const WRITE_AMPLIFICATION: u64 = 10;

/// How long a deterministic test may continue after the end of the budget.
const OVERTIME: Duration = Duration::from_secs(20);

pub(super) struct TestSource<'a> {
    search: &'a Search<'a>,
    /// Where the runs are stored: the directory of results, or the work directory of a shard.
    directory: &'a Path,
    watcher: SearchWatcher<'a>,
    checkpoint: Checkpoint<SearchTestResult>,
    /// Opens the journals of this search.
    batch: StoredBatch<'a>,
    /// `None` if the user has given the number of jobs.
    admission: Option<Admission>,
    /// The seeds and the choices of the tests that are running.
    running: BTreeMap<u64, TestChoice>,
    /// The finished tests, including any from earlier processes.
    tests: Vec<SearchTestResult>,
    /// Why the first test could not be completed, as long as no test has a verdict.
    first_failure: Option<Error>,
    next_seed: u64,
    /// The first seed that is not run, if there is one.
    end_seed: Option<u64>,
    /// What the clusters of the tests so far call for.
    expected: SearchGoals,
    time_before: Duration,
    /// Tells the running tests to stop.
    cancel: watch::Sender<bool>,
    /// Stops the running tests, but lets their findings be proven and cross-checked.
    stop: watch::Sender<bool>,
}

/// A test that has ended.
pub(super) struct FinishedTest {
    /// Whether the search has cut the test short.
    was_stopped: bool,
    /// The directory of its run, which may exist even if the test has failed.
    run: Option<PathBuf>,
    verdict: Result<RunVerdict, Error>,
}

impl<'a> TestSource<'a> {
    /// Opens the journal, and takes over the tests of earlier processes.
    pub fn new(
        search: &'a Search<'a>,
        first_seed: u64,
        end_seed: Option<u64>,
        resume: ResumeOptions<'a>,
        watcher: SearchWatcher<'a>,
    ) -> Result<Self, Error> {
        let mut system = search.catalog.fingerprint([&search.plan]);
        // The verdicts in the journal depend on it.
        system.add_value(
            "the list of accepted findings",
            serde_json::to_vec(&search.policy).map_err(Error::harness)?,
        );
        let batch = resume.batch(CHECKPOINT_KIND, &(&search.plan, end_seed), system, watcher.note)?;
        let batch = batch.with_time_limit(Some(search.time))?;
        let (mut checkpoint, tests) = batch.open::<SearchTestResult>()?;
        checkpoint.lock()?;

        let time_before = Duration::from_millis(tests.last().map_or(0, |last| last.after_ms));
        if !tests.is_empty() {
            let count = many(tests.len(), "test");
            let time = span::text(Duration::from_secs(time_before.as_secs()));
            (watcher.note)(&format!("resuming after {count} in {time}; --fresh starts over"));
        }
        // Unless a seed was specified, this process picked a different first seed from the earlier ones.
        let next_seed = match tests.iter().map(|tested| tested.seed).min() {
            Some(lowest) if search.plan.seeds.is_empty() => lowest,
            _ => first_seed,
        };
        Ok(Self {
            search,
            directory: resume.directory,
            watcher,
            checkpoint,
            batch,
            admission: (!search.has_given_jobs).then(|| Admission::new(search.jobs)),
            running: BTreeMap::new(),
            tests,
            first_failure: None,
            next_seed,
            end_seed,
            expected: SearchGoals::new(&search.first, &TestSpace::new(search.catalog, search.first.given())?),
            time_before,
            cancel: watch::Sender::new(false),
            stop: watch::Sender::new(false),
        })
    }

    /// Counts a calibration as a test, unless an earlier process has done so.
    pub fn after(mut self, calibration: SearchTestResult) -> Result<Self, Error> {
        if self.tests.is_empty() {
            self.checkpoint.add(&calibration)?;
            self.tests.push(calibration);
            (self.watcher.on_test)(&self.tests);
        }
        Ok(self)
    }

    /// Runs tests until the search ends, and returns all of them with what the search was expected to try.
    pub fn run(mut self) -> Result<(Vec<SearchTestResult>, SearchGoals), Error> {
        let cancelled = self.cancel.subscribe();
        let stopped = self.stop.subscribe();
        let threads = self.search.jobs;
        let ran = pool::run(&mut self, threads, |test| run_test(test, &stopped, &cancelled));
        crate::results::repair_links(self.directory)?;
        ran?;
        if let Some(failure) = self.first_failure.take() {
            return Err(failure);
        }

        if self.has_finding() {
            // `removed.jsonl` still has the command of each test whose run was not kept.
            self.checkpoint.finish()?;
        } else if !*self.watcher.interrupted.borrow() {
            self.batch.note_exhausted(self.search.time)?;
        }
        Ok((self.tests, self.expected))
    }

    fn elapsed(&self) -> Duration {
        self.time_before.saturating_add(self.search.started.elapsed())
    }

    /// A native test has a time limit, but one in the deterministic engine can take any amount of real time.
    fn is_overdue(&self) -> bool {
        self.search.plan.is_deterministic() && self.elapsed() > self.search.time.saturating_add(OVERTIME)
    }

    fn has_finding(&self) -> bool {
        self.tests.iter().any(|tested| tested.verdict == Verdict::Invalid)
    }

    /// Whether a test has a violation of which no run was kept yet. A search that keeps going could otherwise fill the disk.
    fn has_new_finding(&self, tested: &SearchTestResult) -> bool {
        let known = Vec::from_iter(
            self.tests.iter().flat_map(|earlier| &earlier.violations).map(CheckerVerdict::title),
        );
        let is_new = |violation: &CheckerVerdict| {
            !self.search.policy.keeps_going || !known.contains(&violation.title())
        };
        tested.violations.iter().any(is_new)
    }

    /// The next seed that has no result. Tests that were running when an earlier process ended are run again.
    fn take_seed(&mut self) -> Option<u64> {
        while self.tests.iter().any(|tested| tested.seed == self.next_seed) {
            self.next_seed = self.next_seed.wrapping_add(1);
        }
        let seed = self.next_seed;
        if self.end_seed.is_some_and(|end| seed >= end) {
            return None;
        }
        self.next_seed = seed.wrapping_add(1);
        Some(seed)
    }

    /// Chooses what the next test of a space covers.
    fn choose(&self, space: &TestSpace) -> TestChoice {
        let finished =
            self.tests.iter().map(|tested| Attempt { choice: &tested.choice, result: Some(tested) });
        let running = self.running.values().map(|choice| Attempt { choice, result: None });
        let jobs = self.search.jobs as u64;
        let limits = Limits {
            remaining: self.search.time.saturating_sub(self.elapsed()),
            nodes: self.search.first.settings().schedule.nodes,
            may_choose_times: self.search.has_open_times,
            may_choose_volume: self.search.plan.preload.is_none(),
            has_room_for: &|bytes| {
                has_room_for(self.directory, bytes.saturating_mul(WRITE_AMPLIFICATION * jobs))
            },
        };
        Planner { space, attempts: &Vec::from_iter(finished.chain(running)), limits }.choose()
    }

    /// Plans the test of a seed.
    fn plan_test(&mut self, seed: u64) -> Result<(RealTest, TestChoice), Error> {
        let Search { catalog, first, .. } = self.search;
        let given = first.given().with_seed(seed);
        let space = TestSpace::new(catalog, &given)?;
        self.expected.goals.extend(Goal::all(&space));
        // The options of a built-in target vary, and with them the faults that it tolerates.
        self.expected.left_out.retain(|reason| space.left_out.contains(reason));

        let wanted = self.choose(&space);
        for choice in wanted.simplifications() {
            let mut plan = choice.apply(&space);
            if self.expected.chooses_faults {
                vary_cluster(catalog, &mut plan)?;
            }
            if let Ok(test) = first.with_plan(catalog, &plan) {
                return Ok((test, choice));
            }
        }

        // The user's settings leave no room for this choice. The faults that a seed samples adapt to them.
        let test = first.with_plan(catalog, &given)?;
        let plan = &test.settings().plan;
        let faults = plan.faults.iter().flat_map(|names| names.split(',')).map(str::to_owned).collect();
        let workload = plan.workload.clone().unwrap_or_default();
        let magnitude = wanted.magnitude.filter(|magnitude| matches!(magnitude, Magnitude::ValueProbe(_)));
        Ok((test, TestChoice { workload, faults, magnitude, is_replaced: true, ..wanted }))
    }

    /// Removes the run of a test. Without a verdict, the test was stopped early.
    fn discard(&self, test: &RealTest, run: Option<&Path>, verdict: Option<Verdict>) -> Result<(), Error> {
        let Some(name) = run.and_then(|run| run.strip_prefix(self.directory).ok()) else {
            return Ok(());
        };
        let why = match verdict {
            Some(Verdict::Invalid) => "a search has another run with its finding",
            Some(_) => "a search found no new violation in it",
            None => "a search stopped it early",
        };
        let command = Some(test.settings().command.clone());
        crate::results::remove(self.directory, &name.to_string_lossy(), verdict, command, why)?;
        Ok(())
    }
}

impl JobSource for TestSource<'_> {
    type Job = Box<RealTest>;
    type Outcome = FinishedTest;
    type Error = Error;

    fn tick(&mut self, has_failed: bool) {
        let is_done = !self.tests.iter().all(|tested| self.search.continues_after(tested));
        if has_failed || *self.watcher.interrupted.borrow() || is_done {
            self.cancel.send_replace(true);
            self.stop.send_replace(true);
        } else if self.is_overdue() && !self.stop.send_replace(true) {
            (self.watcher.note)("the budget is exhausted; stopping the tests that have no finding");
        }
    }

    fn next_job(&mut self) -> Result<Option<Self::Job>, Error> {
        if *self.stop.borrow() {
            return Ok(None);
        }
        if self.admission.as_mut().is_some_and(|admission| !admission.admits(self.running.len())) {
            return Ok(None);
        }
        // Even if the calibration has used up the budget, the user gets one test.
        let is_first = self.tests.is_empty() && self.running.is_empty();
        if self.elapsed() >= self.search.time && !is_first {
            return Ok(None);
        }
        let Some(seed) = self.take_seed() else { return Ok(None) };
        let (test, choice) = self.plan_test(seed)?;
        self.running.insert(seed, choice);
        Ok(Some(Box::new(test.stored_in(self.directory))))
    }

    fn finish(&mut self, test: Self::Job, ended: FinishedTest) -> Result<(), Error> {
        let info = ended.run.as_deref().and_then(read_info);
        if let Some(admission) = &mut self.admission {
            if !info.as_ref().is_some_and(was_overloaded) {
                admission.note_calm();
            } else if let Some(limit) = admission.note_overload(self.running.len()) {
                let tests = many(limit, "test");
                (self.watcher.note)(&format!(
                    "the machine was overloaded; now running at most {tests} at a time"
                ));
            }
        }
        let choice = self.running.remove(&test.settings().seed()).expect("every job is noted when it starts");
        if let Some(run) = ended.run.as_deref().and_then(|run| RunDirectory::open(run).ok()) {
            ControllerLog::append(
                &run,
                test.target(),
                &format!("the search had chosen this test for: {choice}"),
            );
        }

        // A test that was cancelled proves nothing, unless it has found a violation all the same.
        let is_counted = |checked: &CheckerVerdict| {
            checked.verdict == Verdict::Invalid && !self.search.policy.accepts(checked)
        };
        let is_invalid =
            ended.verdict.as_ref().is_ok_and(|verdict| not_valid(verdict).iter().any(is_counted));
        if (ended.was_stopped || *self.cancel.borrow()) && !is_invalid {
            return self.discard(&test, ended.run.as_deref(), None);
        }

        let settings = test.settings();
        let mut tested = SearchTestResult::new(settings.seed(), choice, span::in_ms(self.elapsed()));
        tested.preload_rate = info.and_then(|info| info.preload_rate);
        match ended.verdict {
            Ok(verdict) => {
                tested.add_verdict(&verdict, &self.search.policy);
                tested.add_triggers(&verdict, settings);
                tested.note_limit(Some(&verdict));
                self.first_failure = None;
            }
            Err(failure) => {
                if let Some(full) = DiskFull::diagnose(&failure, self.directory) {
                    return Err(full.into());
                }
                // One start may be too slow on a busy machine. If the first two tests fail, the cause is more likely in the target file.
                if let Some(first) = self.first_failure.take() {
                    return Err(first);
                }
                tested.why = Some(failure.to_string());
                tested.note_limit(None);
                if self.tests.is_empty() {
                    self.first_failure = Some(failure);
                }
            }
        }

        let unknown_before = self.tests.iter().filter(|earlier| earlier.is_inconclusive()).count();
        let is_kept =
            self.has_new_finding(&tested) || (tested.is_inconclusive() && unknown_before < MAX_KEPT_UNKNOWN);
        if is_kept {
            tested.run = ended.run;
        } else {
            self.discard(&test, ended.run.as_deref(), Some(tested.verdict))?;
        }

        // A resumed search must not take a broken target file for one that has worked.
        if self.first_failure.is_none() {
            self.checkpoint.add(&tested)?;
        }
        self.tests.push(tested);
        (self.watcher.on_test)(&self.tests);
        Ok(())
    }
}

/// Reads the description of a run. `None` if the run failed before it wrote one.
fn read_info(run: &Path) -> Option<RunInfo> {
    crate::run::info_of(&RunDirectory::open(run).ok()?).ok()
}

/// True if the controller of a run could not run for more than a twentieth of its time.
fn was_overloaded(info: &RunInfo) -> bool {
    let stalled_ns: u64 = info.stalls.iter().map(|stall| stall.end_ns.saturating_sub(stall.start_ns)).sum();
    info.phases.last().is_some_and(|phase| stalled_ns > phase.end_ns / 20)
}

/// Learns the directory of a run.
struct DirectoryObserver(OnceLock<PathBuf>);

impl Observer for DirectoryObserver {
    fn directory(&self, root: &Path) {
        self.0.get_or_init(|| root.to_owned());
    }
}

fn run_test(
    test: &RealTest,
    stopped: &watch::Receiver<bool>,
    cancelled: &watch::Receiver<bool>,
) -> FinishedTest {
    let observer = DirectoryObserver(OnceLock::new());
    let directory = test.record(&observer, stopped);
    let was_stopped = *stopped.borrow();
    let concluded = directory.and_then(|directory| test.conclude(directory, &observer, cancelled));
    let verdict = concluded.map(|(_, verdict)| verdict);
    FinishedTest { run: observer.0.into_inner(), verdict, was_stopped }
}
