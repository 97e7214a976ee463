//! Hands a cluster from one test to the next.
//!
//! A cluster is kept if its test has passed, and it serves the next test if a new one would be set up in the same way. That test
//! uses keys of its own, and also reads back the cluster's preload. Its run records the earlier tests, because a finding may
//! need them.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ordalia_checker::Verdict;
use ordalia_judge::RunVerdict;
use ordalia_nemesis::FaultKind;
use ordalia_node::NodeId;
use ordalia_runner::placement::ScratchDirectory;
use ordalia_runner::{InterceptOptions, NoopObserver, Observer, SharedCluster, TestSettings, lock};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{RecordError, RunDirectory};
use tokio::sync::watch;

use super::RealTest;
use super::earlier::EarlierTests;
use crate::Error;
use crate::guest::{Guest, NoClock, Outcome, Pace};

/// The most tests on one cluster. This bounds its data and its logs, and the time that it takes to repeat them all.
const MAX_TESTS: usize = 10;
/// Each test's keys begin at a multiple of this number.
const KEY_BLOCK: u64 = 1_000;

/// Holds the cluster that waits for the next test of a batch. Clones share it.
#[derive(Clone)]
pub(crate) struct Keeper {
    /// The directory of results, which the nodes' files must share a disk with.
    results: PathBuf,
    /// What later tests are likely to need intercepted.
    spare: InterceptOptions,
    state: Arc<Mutex<State>>,
}

struct State {
    idle: Option<Cluster>,
    is_closed: bool,
}

/// A cluster in a guest. Dropping it stops the nodes and removes their files.
pub(super) struct Cluster {
    guest: Guest,
    files: ScratchDirectory,
    /// The settings of its first test.
    first: TestSettings,
    intercept: InterceptOptions,
    max_rate: Option<u64>,
    /// The first key of the next test. `None` if the nodes have stopped.
    first_key: Option<u64>,
    earlier: EarlierTests,
}

impl Keeper {
    /// Creates a keeper for tests that are made from `first`.
    pub fn new(first: &RealTest, results: &Path) -> Self {
        let info = first.target().info();
        let files =
            first.settings().has_sampled_kinds && info.support.declared.contains(&FaultKind::PowerLoss);
        let spare =
            InterceptOptions { files, directories: files && !info.data.keeps_names, ..Default::default() };
        // A user who limits the keys in this way may have a system that knows no others.
        let state = State { idle: None, is_closed: first.declared().max_writes_per_key.is_some() };
        Self { results: results.to_owned(), spare, state: Arc::new(Mutex::new(state)) }
    }

    /// Stops the waiting cluster, and gives every later test a new one.
    pub fn close(&self) {
        let _idle = std::mem::replace(&mut *lock(&self.state), State { idle: None, is_closed: true });
    }

    /// Returns the waiting cluster if it suits a test, or else a new one. `None` if no later test could use that.
    pub(super) fn cluster_for(&self, test: &RealTest, pace: Option<Pace>) -> Result<Option<Cluster>, Error> {
        let (idle, is_closed) = {
            let mut state = lock(&self.state);
            (state.idle.take(), state.is_closed)
        };
        let needed = test.settings().needed_interception(test.target());
        // Stalls intercept every message, which would slow later tests down. Crash points begin with the first start, and rounds
        // need the short logs and quick restarts of a new cluster.
        let has_rounds = test.settings().schedule.faults.iter().any(|timed| timed.round.is_some());
        if is_closed || needed.stalls || needed.steps || has_rounds || test.obstacle_to_sharing().is_some() {
            return Ok(None);
        }
        if let Some(cluster) = idle.filter(|cluster| cluster.suits(test.settings(), needed, pace)) {
            return Ok(Some(cluster));
        }
        if !test.settings().leaves_usable_cluster() {
            return Ok(None);
        }
        // If the clock is impossible, so is the test's own, which then says why.
        Ok(Cluster::start(test, needed.union(self.spare), pace, &self.results)?.ok())
    }

    fn offer(&self, cluster: Cluster) {
        let mut state = lock(&self.state);
        let _unused = if state.is_closed { Some(cluster) } else { state.idle.replace(cluster) };
        // Stopping a cluster takes a while, so the lock is released first.
        drop(state);
    }
}

impl Cluster {
    /// Starts the guest. The nodes start with its first test. Returns the reason if it cannot have a clock for this pace.
    fn start(
        first: &RealTest,
        intercept: InterceptOptions,
        pace: Option<Pace>,
        results: &Path,
    ) -> Result<Result<Self, NoClock>, Error> {
        let files = match first.target().inspector().has_secrets() {
            true => ScratchDirectory::new()?,
            false => ScratchDirectory::inside(results)?,
        };
        // The test that measures the timing is slower than those that follow it.
        let max_rate =
            pace.map(|pace| if pace.waits_for_slowness { TestPlan::MAX_CLOCK_RATE } else { pace.max_rate });
        Ok(Guest::start(max_rate)?.map(|guest| Self {
            guest,
            files,
            first: first.settings().clone(),
            intercept,
            max_rate,
            first_key: Some(0),
            earlier: EarlierTests::default(),
        }))
    }

    fn suits(&self, test: &TestSettings, needed: InterceptOptions, pace: Option<Pace>) -> bool {
        let setup = |TestSettings { plan, schedule, .. }: &TestSettings| {
            let preload = (plan.preload.map_or(0, |preload| preload.0), plan.preload_keys);
            (schedule.nodes, plan.options.clone(), plan.direct, preload)
        };
        let has_clock = match (self.max_rate, pace) {
            (Some(max_rate), Some(pace)) => pace.max_rate <= max_rate,
            (own, pace) => own.is_none() && pace.is_none(),
        };
        setup(&self.first) == setup(test) && has_clock && self.intercept.union(needed) == self.intercept
    }

    /// Runs a test with these settings, and notes it for the later ones.
    pub(super) fn record(
        &mut self,
        test: &RealTest,
        settings: &TestSettings,
        pace: Option<Pace>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Outcome, Error> {
        let first_key = self.first_key.take().expect("only a running cluster is given a test");
        let shared =
            SharedCluster { directory: self.files.path().to_owned(), intercept: self.intercept, first_key };
        let settings = TestSettings { cluster: Some(shared), ..settings.clone() };
        let outcome =
            self.guest.record((test.target(), test.workload()), &settings, pace, observer, interrupted)?;
        if let Outcome::Recorded(recorded) = &outcome {
            self.earlier.store_in(&recorded.directory)?;
            self.earlier.add(&recorded.directory)?;
            self.first_key = recorded.key_limit.map(|limit| (limit + 1).next_multiple_of(KEY_BLOCK));
        }
        Ok(outcome)
    }

    /// Stops the nodes, and moves their data to a run. The data of a system with secrets is never stored.
    fn leave_data_in(self, run: &RunDirectory, test: &RealTest) -> Result<(), Error> {
        let Self { guest, files, .. } = self;
        drop(guest);
        if test.target().inspector().has_secrets() {
            return Ok(());
        }
        for node in NodeId::all(test.settings().schedule.nodes) {
            let stored = run.node(node);
            let own = files.path().join("nodes").join(node.to_string());
            // A node that has never started has no directory.
            for entry in fs::read_dir(own).into_iter().flatten() {
                let entry = entry?;
                let moved = stored.join(entry.file_name());
                if !moved.exists() {
                    stored
                        .create_dir_all()
                        .and_then(|()| fs::rename(entry.path(), moved.path()))
                        .map_err(RecordError::at(&moved))?;
                }
            }
        }
        Ok(())
    }
}

impl RealTest {
    /// Lets this test, and those that are made from it, share their clusters.
    pub(crate) fn kept_by(mut self, keeper: &Keeper) -> Self {
        self.keeper = Some(keeper.clone());
        self
    }

    /// The sum of the time limits of this test and of those that it repeats first.
    pub(crate) fn load_time(&self) -> Duration {
        self.earlier
            .iter()
            .chain([self])
            .map(|test| test.settings().plan.time_limit())
            .fold(Duration::ZERO, Duration::saturating_add)
    }

    /// Returns why this test needs a cluster of its own, if it does.
    pub(super) fn obstacle_to_sharing(&self) -> Option<&'static str> {
        let TestSettings { plan, schedule, .. } = self.settings();
        let info = self.target().info();
        let is_external = self.target().probes().is_some() && !info.skips_calibration;
        if !self.can_be_guest() {
            Some("only the command line can keep a cluster")
        } else if plan.is_deterministic() || plan.capture {
            Some("the deterministic engine and --capture need a new cluster")
        } else if !is_external
            || !info.site.is_here()
            || !self.target().setup().custom_data(schedule.nodes).is_empty()
        {
            Some("it needs a target file whose nodes are local servers with their files in {data}")
        } else if self.workload().key_limit(0).is_none() {
            Some("its workload needs an empty cluster")
        } else {
            None
        }
    }

    /// Starts a cluster, and repeats the tests of the `after` setting on it.
    pub(super) fn repeat_earlier_tests(
        &self,
        pace: Option<Pace>,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Result<Cluster, NoClock>, Error> {
        let own = self.settings();
        let needs =
            self.earlier.iter().chain([self]).map(|test| test.settings().needed_interception(test.target()));
        let intercept = needs.fold(InterceptOptions::default(), InterceptOptions::union);
        let mut cluster = match Cluster::start(self, intercept, pace, &own.results)? {
            Ok(cluster) => cluster,
            impossible => return Ok(impossible),
        };
        let results = ScratchDirectory::inside(&own.results)?;
        for (number, test) in (1..).zip(self.earlier.iter()) {
            observer.phase(&format!("repeating earlier test {number} of {}", self.earlier.len()));
            let mut settings = TestSettings { results: results.path().to_owned(), ..test.settings().clone() };
            settings.plan.compress_time = own.plan.compress_time;
            if let Outcome::Impossible(why) =
                cluster.record(test, &settings, pace, &NoopObserver, interrupted)?
            {
                return Ok(Err(NoClock(why)));
            }
            if cluster.first_key.is_none() {
                let command = &test.settings().command;
                let why = match *interrupted.borrow() {
                    true => "the earlier tests were interrupted".to_owned(),
                    false => format!(
                        "the cluster was not healthy after earlier test {number}; see why with: {command}"
                    ),
                };
                return Err(anyhow::Error::msg(why).into());
            }
        }
        Ok(Ok(cluster))
    }

    /// Passes the cluster of a judged run on to the next test, or else stops it. Without a verdict, the run could not be judged.
    pub(super) fn release_cluster(
        &self,
        run: &RunDirectory,
        verdict: Option<&RunVerdict>,
    ) -> Result<(), Error> {
        let Some(cluster) = lock(&self.cluster).take() else { return Ok(()) };
        let has_passed =
            verdict.is_some_and(|verdict| verdict.valid == Verdict::Valid || verdict.coverage().is_thin);
        let is_usable = cluster.first_key.is_some()
            && cluster.earlier.len() < MAX_TESTS
            && self.settings().leaves_usable_cluster();
        match &self.keeper {
            Some(keeper) if has_passed && is_usable => {
                keeper.offer(cluster);
                Ok(())
            }
            _ => cluster.leave_data_in(run, self),
        }
    }
}
