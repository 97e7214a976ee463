//! Runs many short tests with real processes, several at a time, until one has a finding.
//!
//! Each is the test that `run --draw` makes from its seed, and consecutive seeds take turns with the profiles.

mod settings;
mod shards;
mod source;
mod summary;
mod tested;

use std::path::Path;
use std::time::Duration;

use ordalia_store::plan::TestPlan;
use ordalia_store::record::link_latest;
pub use settings::SearchSettings;
pub use shards::merge;
use source::TestSource;
pub use summary::Searched;
pub use tested::Tested;
use tokio::sync::watch;

use crate::resume::{Note, Resume};
use crate::run::RealTest;
use crate::{Catalog, Failure};

/// The length of a test's load, unless it is given. Two faults that outlast an election fit into it.
const TIME_LIMIT: Duration = Duration::from_secs(8);

/// The load is longer for a system with slow elections, so that one of the sequences of faults that follow them fits.
const ELECTION_TIMEOUTS: u32 = 20;

/// A search that is ready to run.
pub struct Search<'a> {
    catalog: &'a Catalog,
    plan: TestPlan,
    results: &'a Path,
    /// Its first test. [Consent to its hazards](RealTest::allow_hazards) applies to all tests.
    pub first: RealTest,
    jobs: usize,
    /// No test begins after this time. That of earlier processes counts.
    time: Duration,
}

/// How the caller follows and stops a search.
#[derive(Clone, Copy)]
pub struct SearchWatcher<'a> {
    /// Stops the running tests when it becomes true.
    pub interrupted: &'a watch::Receiver<bool>,
    /// Gets all tests so far, whenever one has ended.
    pub on_test: &'a dyn Fn(&[Tested]),
    /// Receives messages about the journal and the shard.
    pub note: Note<'a>,
}

impl<'a> Search<'a> {
    /// Checks a plan. The first seed is that of the plan, or a random one. `jobs` is as for [`RealTest::jobs`], and no test
    /// begins after `time`.
    ///
    /// # Errors
    /// Fails if the tests of the plan cannot be run.
    pub fn new(
        catalog: &'a Catalog,
        plan: &TestPlan,
        results: &'a Path,
        jobs: Option<usize>,
        time: Duration,
    ) -> Result<Self, Failure> {
        let entry = catalog.startable_with(&plan.target, &plan.options)?;
        let mut plan = TestPlan { draw: true, ..entry.with_defaults(plan.clone()) };
        if plan.time_limit.is_none() && plan.schedule.is_none() {
            // This target has no drawn options, so that the length does not depend on the seed.
            let target = entry.make(&plan)?;
            let election_timeout = target.info().fault_model.election_timeout.unwrap_or_default();
            plan.time_limit = Some(TIME_LIMIT.max(election_timeout.saturating_mul(ELECTION_TIMEOUTS)));
        }
        let seed = plan.seeds.get(0).unwrap_or_else(|| rand::random::<u32>().into());
        let first = RealTest::new(catalog, &plan.with_seed(seed), results)?;
        let jobs = first.jobs(jobs)?;
        Ok(Self { catalog, plan, results, first, jobs, time })
    }

    /// How many tests run at a time.
    pub fn jobs(&self) -> usize {
        self.jobs
    }

    /// Begins tests until one is invalid, the search is interrupted, or its time is over. An unfinished search with the same
    /// plan is resumed, unless `fresh` is true.
    ///
    /// # Errors
    /// Fails if no test could be completed yet, if another process runs the same search, or if a file cannot be written.
    pub fn run(&self, fresh: bool, watcher: SearchWatcher<'_>) -> Result<Searched, Failure> {
        let resume = Resume { directory: self.results, fresh };
        let (tests, expected) =
            TestSource::new(self, self.first.settings().seed(), resume, watcher)?.run()?;
        let searched = Searched::new(&tests, &expected, *watcher.interrupted.borrow());
        link_worst_run(&searched, self.results)?;
        Ok(searched)
    }
}

/// Makes the run of the finding, or else the first unknown run, the latest in a directory of results.
fn link_worst_run(searched: &Searched, results: &Path) -> Result<(), Failure> {
    let worst = searched.finding.iter().chain(&searched.unknown).find_map(|tested| tested.run.as_ref());
    if let Some(name) = worst.and_then(|run| run.strip_prefix(results).ok()) {
        link_latest(results, name)?;
    }
    Ok(())
}
