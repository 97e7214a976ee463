//! Runs many short tests with real processes, several at a time, until one has a finding.
//!
//! Each is the test that `run --draw` makes from its seed. The search only chooses the seeds: it prefers the profiles whose last
//! tests made the system write a new kind of log line, or brought its cluster into a new state.

mod features;
mod state;
mod summary;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, PoisonError};
use std::thread::Builder;
use std::time::{Duration, Instant};

use anyhow::Context;
use ordalia_campaign::not_valid;
use ordalia_checker::{TestVerdict, Verdict};
use ordalia_nemesis::FaultKind;
use ordalia_runner::{Observer, TestSettings};
use ordalia_store::plan::{TestPlan, span};
use ordalia_store::record::{LEFT_OUT, NEVER_FIRED, STATUS, link_latest};
use serde::Deserialize;
use state::SearchState;
pub use state::Tested;
use summary::Expected;
pub use summary::Searched;
use tokio::sync::watch;

use crate::run::RealTest;
use crate::{Catalog, Failure};

/// The length of a test's load, unless it is given. Two faults that outlast an election fit into it.
const TIME_LIMIT: Duration = Duration::from_secs(8);

/// It is longer for a system with slow elections, so that one of the sequences of faults that follow them fits.
const ELECTION_TIMEOUTS: u32 = 20;

/// How many unknown runs are kept.
const KEPT_UNKNOWN: usize = 10;

/// A search that is ready to run.
pub struct Search<'a> {
    catalog: &'a Catalog,
    plan: TestPlan,
    results: &'a Path,
    /// Its first test. [Consent to its hazards](RealTest::allow_hazards) applies to all tests.
    pub first: RealTest,
    jobs: usize,
    state: SearchState,
    /// The profiles that the cluster of some test has allowed.
    profiles: BTreeSet<&'static str>,
}

/// A test that has ended, with the features of its run.
struct Ended {
    settings: TestSettings,
    profile: &'static str,
    run: Option<PathBuf>,
    result: Result<(TestVerdict, BTreeSet<u32>), Failure>,
}

/// Learns the directory of a run, which is needed even if the run fails.
#[derive(Default)]
struct Directory(Mutex<Option<PathBuf>>);

impl Observer for Directory {
    fn directory(&self, root: &Path) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(root.to_owned());
    }
}

impl<'a> Search<'a> {
    /// Checks a plan, and resumes its search if that is unfinished, unless `fresh`. The first seed is that of the plan, or a
    /// random one. `jobs` is as for [`RealTest::jobs`].
    ///
    /// # Errors
    /// Fails if the tests of the plan cannot be run, or if another process runs the same search.
    pub fn new(
        catalog: &'a Catalog,
        plan: &TestPlan,
        results: &'a Path,
        jobs: Option<usize>,
        fresh: bool,
    ) -> Result<Self, Failure> {
        let plan = catalog.startable_with(&plan.target, &plan.options)?.with_defaults(plan.clone());
        let has_free_time = plan.time_limit.is_none() && plan.schedule.is_none();
        let time_limit = plan.time_limit.or(has_free_time.then_some(TIME_LIMIT));
        let mut plan = TestPlan { draw: true, time_limit, ..plan };
        if has_free_time {
            // Without drawn options, so that the length does not depend on the seed.
            let usual = catalog.startable_with(&plan.target, &plan.options)?.make(&plan)?;
            let elections = usual
                .info()
                .fault_model
                .election_timeout
                .unwrap_or_default()
                .saturating_mul(ELECTION_TIMEOUTS);
            plan.time_limit = Some(TIME_LIMIT.max(elections));
        }
        let seed = plan.seeds.get(0).unwrap_or_else(|| rand::random::<u32>().into());
        let first = RealTest::new(catalog, &plan.with_seed(seed), results)?;
        let jobs = first.jobs(jobs)?;
        let state = SearchState::open(results, &plan, fresh)?;
        let profiles = first.allowed_profiles().iter().copied().collect();
        Ok(Self { catalog, plan, results, first, jobs, state, profiles })
    }

    /// The tests that an earlier call has run.
    pub fn resumed(&self) -> &[Tested] {
        &self.state.tests
    }

    /// How many tests run at a time.
    pub fn jobs(&self) -> usize {
        self.jobs
    }

    /// Begins tests until one is invalid, `interrupted` becomes true, or the search has taken `time` in all of its calls.
    /// `on_test` gets all tests so far, whenever one has ended.
    ///
    /// # Errors
    /// Fails if no test could be completed yet, or if a file cannot be written.
    pub fn run(
        mut self,
        time: Duration,
        interrupted: &watch::Receiver<bool>,
        on_test: &dyn Fn(&[Tested]),
    ) -> Result<Searched, Failure> {
        let earlier = Duration::from_millis(self.state.tests.last().map_or(0, |last| last.after_ms));
        let begun = Instant::now();
        let (stop, stopped) = watch::channel(false);
        let (sender, receiver) = mpsc::channel();
        let elapsed = || earlier.saturating_add(begun.elapsed());
        let last_seed = self.state.tests.iter().map(|tested| tested.seed.wrapping_add(1)).max();
        let mut seed = last_seed.unwrap_or(self.first.settings().seed());
        let mut running = 0;
        let mut error = None;
        std::thread::scope(|scope| {
            loop {
                if *interrupted.borrow()
                    || error.is_some()
                    || self.state.tests.iter().any(|tested| tested.verdict == Verdict::Invalid)
                {
                    stop.send_replace(true);
                }
                if running < self.jobs && elapsed() < time && !*stopped.borrow() {
                    let sender = sender.clone();
                    let stopped = stopped.clone();
                    let begin = |test| {
                        let work = move || sender.send(run_one(&test, stopped)).is_ok();
                        Ok(Builder::new()
                            .spawn_scoped(scope, work)
                            .context("cannot start a thread for a test")?)
                    };
                    match self.next_test(&mut seed).and_then(begin) {
                        Ok(_) => running += 1,
                        Err(failure) => error = Some(failure),
                    }
                    continue;
                }
                if running == 0 {
                    break;
                }
                match receiver.recv_timeout(Duration::from_millis(100)) {
                    Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => continue,
                    Ok(ended) if *stopped.borrow() && !ended.is_invalid() => {
                        error = error.take().or(self.discard(&ended, None).err())
                    }
                    Ok(ended) => {
                        error = self
                            .record(ended, elapsed())
                            .inspect(|()| on_test(&self.state.tests))
                            .err()
                            .or(error.take())
                    }
                }
                running -= 1;
            }
        });
        crate::results::repair_links(self.results)?;
        error.map_or_else(|| self.conclude(*interrupted.borrow()), Err)
    }

    /// The test of the next seed whose profile gets its turn.
    fn next_test(&mut self, seed: &mut u64) -> Result<RealTest, Failure> {
        loop {
            let mut test = RealTest::new(self.catalog, &self.plan.with_seed(*seed), self.results)?;
            *seed = seed.wrapping_add(1);
            self.profiles.extend(test.allowed_profiles());
            if self.first.settings().allows_hazards {
                test.allow_hazards();
            }
            if rand::random::<f64>() < state::weight(&self.state.tests, test.profile().unwrap_or_default()) {
                return Ok(test);
            }
        }
    }

    fn record(&mut self, mut ended: Ended, after: Duration) -> Result<(), Failure> {
        let seed = ended.settings.seed();
        let profile = ended.profile.to_owned();
        let after_ms = span::in_ms(after);
        let (new, effective, triggers, has_compared_states) = Default::default();
        let mut tested = Tested {
            seed,
            profile,
            verdict: Verdict::Unknown,
            why: None,
            run: ended.run.clone(),
            after_ms,
            new,
            effective,
            triggers,
            has_compared_states,
        };
        match std::mem::replace(&mut ended.result, Err(Failure::usage(""))) {
            // Until one test has a verdict, the cause is more likely in the description than in the faults.
            Err(failure) if self.state.tests.is_empty() => return Err(failure),
            Err(failure) => tested.why = Some(failure.to_string()),
            Ok((verdict, mut features)) => {
                for known in self.state.tests.iter().flat_map(|earlier| &earlier.new) {
                    features.remove(known);
                }
                tested.why =
                    not_valid(&verdict).first().map(|worst| format!("{}: {}", worst.checker, worst.why));
                (tested.effective, tested.triggers) = evidence(&ended.settings, &verdict);
                tested.has_compared_states = verdict.checkers.get(STATUS).and_then(|status| {
                    Some(
                        status.details.get("states_compared")? != 0 && !status.details.contains_key(LEFT_OUT),
                    )
                });
                tested.verdict = verdict.valid;
                tested.new = features;
            }
        }
        let unknown = self.state.tests.iter().filter(|earlier| earlier.verdict == Verdict::Unknown).count();
        if tested.verdict == Verdict::Valid || tested.verdict == Verdict::Unknown && unknown >= KEPT_UNKNOWN {
            self.discard(&ended, Some(tested.verdict))?;
            tested.run = None;
        }
        self.state.add(tested)
    }

    /// Removes the run of a test.
    fn discard(&self, ended: &Ended, verdict: Option<Verdict>) -> Result<(), Failure> {
        let Some(name) = ended.run.as_ref().and_then(|run| run.strip_prefix(self.results).ok()) else {
            return Ok(());
        };
        let why =
            if verdict.is_some() { "a search found no violation in it" } else { "a search stopped it early" };
        let command = Some(ended.settings.command.clone());
        crate::results::remove(self.results, &name.to_string_lossy(), verdict, command, why).map(drop)
    }

    fn expected(&self) -> Expected {
        let info = self.first.target().info();
        let chooses_faults = self.first.settings().has_drawn_kinds
            && info.faults.iter().any(|kind| *kind != FaultKind::ClientCut);
        let profiles = if chooses_faults { self.profiles.clone() } else { BTreeSet::new() };
        Expected { profiles, triggers: info.own_triggers.clone() }
    }

    fn conclude(&self, is_interrupted: bool) -> Result<Searched, Failure> {
        let searched = Searched::new(&self.state.tests, &self.expected(), is_interrupted);
        let kept = searched.finding.iter().chain(&searched.unknown).find_map(|tested| tested.run.as_ref());
        if let Some(name) = kept.and_then(|run| run.strip_prefix(self.results).ok()) {
            link_latest(self.results, name)?;
        }
        if !searched.is_interrupted {
            self.state.finish()?;
        }
        Ok(searched)
    }
}

impl Ended {
    fn is_invalid(&self) -> bool {
        self.result.as_ref().is_ok_and(|(verdict, _)| verdict.valid == Verdict::Invalid)
    }
}

fn run_one(test: &RealTest, stopped: watch::Receiver<bool>) -> Ended {
    let directory = Directory::default();
    let settings = test.settings().clone();
    // The search waits for an answer from each test.
    let ran = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| test.run(&directory, stopped)));
    let ran = ran.unwrap_or_else(|_| Err(anyhow::anyhow!("the test panicked").into()));
    let result = ran.map(|(run, verdict)| (verdict, features::features(&run, settings.schedule.nodes)));
    let run = directory.0.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ended { settings, profile: test.profile().unwrap_or_default(), run, result }
}

/// The number of effective faults of each kind, and whether each trigger fired.
fn evidence(
    settings: &TestSettings,
    verdict: &TestVerdict,
) -> (BTreeMap<String, u64>, BTreeMap<String, bool>) {
    let detail = |name| verdict.checkers.get("faults").and_then(|faults| faults.details.get(name));
    let never_fired =
        detail(NEVER_FIRED).and_then(|names| Vec::<String>::deserialize(names).ok()).unwrap_or_default();
    let faults = settings.schedule.faults.iter();
    let triggers =
        faults.flat_map(|timed| timed.trigger.iter().chain(timed.until.iter().map(|until| &until.trigger)));
    let effective = detail("effective").and_then(|counts| BTreeMap::deserialize(counts).ok());
    (
        effective.unwrap_or_default(),
        triggers.map(|name| (name.clone(), !never_fired.contains(name))).collect(),
    )
}
