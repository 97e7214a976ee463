//! The plan of a campaign: all cells, and how they are run.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::cell::as_written;
use crate::format::PLAN;
use crate::{CampaignOutcome, Cell, Job, Row, SchedulerSettings};
use ordalia_store::plan::ValueError;
use ordalia_store::record::{Commit, Fingerprint};

/// The estimated time of a real test beyond its load: start, heal, final phase.
const REAL_EXTRA: Duration = Duration::from_secs(10);

ordalia_node::named! {
    /// Whether a campaign ends early after a failure.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum FailFast {
        /// The campaign runs all of its jobs.
        #[default]
        Never = "never",
        /// Each cell stops at its first invalid run while the other cells continue.
        Cell = "cell",
        /// The campaign ends at the first run that is not valid.
        Unknown = "unknown",
        /// The campaign ends at the first run that is invalid.
        Invalid = "invalid",
    }
}

/// A parsed and validated matrix.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    /// The campaign's name: letters a to z, digits and hyphens.
    pub name: String,
    /// The number of simulated tests to run in parallel. Defaults to the number of CPUs.
    pub jobs: Option<usize>,
    /// The number of real tests that run in parallel.
    pub real_jobs: usize,
    /// The time budget, after which no new tests start.
    pub budget: Option<Duration>,
    /// Whether the campaign ends early after a failure.
    pub fail_fast: FailFast,
    /// Whether the campaign is valid only if its runs together reach every coverage point that the nodes declare.
    pub require_coverage: bool,
    /// How the campaign runs on a scheduler.
    pub schedulers: SchedulerSettings,
    /// The cells, in the order of the file's lists, at least one.
    pub cells: Vec<Cell>,
}

impl Plan {
    /// The maximum number of jobs of a campaign.
    pub const MAX_JOBS: u64 = 2_000_000;

    /// The maximum number of jobs for which the summary lists every run, since each run's metrics take up
    /// several kilobytes.
    pub const MAX_LISTED: u64 = 50_000;

    /// Creates a plan that runs all of these cells with the default limits.
    pub fn new(name: &str, cells: Vec<Cell>) -> Self {
        Self {
            name: name.to_owned(),
            jobs: None,
            real_jobs: 1,
            budget: None,
            fail_fast: FailFast::Never,
            require_coverage: false,
            schedulers: SchedulerSettings::default(),
            cells,
        }
    }

    /// Checks the name of a campaign, which becomes a part of paths.
    pub(super) fn check_name(name: &str) -> Result<(), ValueError> {
        let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if (1..=64).contains(&name.len()) && name.chars().all(fits) && !name.starts_with('-') {
            return Ok(());
        }
        Err(ValueError::Invalid(format!(
            "name: expected letters a to z, digits and hyphens, such as \"nightly\", found {name:?}"
        )))
    }

    /// Returns the total number of jobs. An open-ended seed range counts as one job.
    pub fn job_count(&self) -> u64 {
        self.cells.iter().map(|cell| cell.planned_seeds().len()).sum()
    }

    /// Returns the first cell with an open-ended seed range. A plan with such a cell requires a budget and
    /// cannot be sharded.
    pub fn open_cell(&self) -> Option<&Cell> {
        self.cells.iter().find(|cell| cell.plan.seeds.open_start().is_some())
    }

    /// Returns a copy in which each open-ended range is replaced by the seeds that ran, or by its first seed
    /// if none did.
    pub fn closed(&self, outcome: &CampaignOutcome) -> Self {
        let mut closed = self.clone();
        for (position, cell) in closed.cells.iter_mut().enumerate() {
            if let Some(first) = cell.plan.seeds.open_start() {
                let done = outcome.done.keys().filter(|job| job.cell == position).map(|job| job.seed);
                cell.plan.seeds = done.chain([first]).collect();
            }
        }
        closed
    }

    /// Returns true if the summary lists every run, which it does for up to [`Plan::MAX_LISTED`] jobs.
    pub fn lists_runs(&self) -> bool {
        self.job_count() <= Self::MAX_LISTED
    }

    /// Returns a checksum of the cells as eight hexadecimal digits. Files that define the same tests have the
    /// same checksum.
    pub fn checksum(&self) -> String {
        // Cells can always be written as JSON.
        let cells = serde_json::to_vec(&self.cells).unwrap_or_default();
        format!("{:08x}", crc32fast::hash(&cells))
    }

    /// Like [`Plan::checksum`], but uses paths as written in `file`, so the result does not depend on the
    /// working directory.
    pub fn portable_checksum(&self, file: &Path) -> String {
        let mut portable = self.clone();
        for cell in &mut portable.cells {
            cell.plan = as_written(&cell.plan, file);
        }
        portable.checksum()
    }

    /// Returns all jobs in start order. Simulated jobs come first because they are fast. Within the simulated and the real jobs,
    /// every cell's first seed precedes any second seed, so that early results cover all cells. An open-ended
    /// range contributes only its first seed.
    pub fn jobs_in_order(&self) -> Vec<Job> {
        let mut jobs = Vec::new();
        for is_simulated in [true, false] {
            let cells =
                self.cells.iter().enumerate().filter(|(_, cell)| cell.plan.is_simulated() == is_simulated);
            let cells = Vec::from_iter(cells.map(|(at, cell)| (at, cell.planned_seeds())));
            let max_seeds = cells.iter().map(|(_, seeds)| seeds.len()).max().unwrap_or(0);
            for turn in 0..max_seeds {
                let seeds = cells.iter().filter_map(|(at, seeds)| Some((*at, seeds.get(turn)?)));
                jobs.extend(seeds.map(|(cell, seed)| Job::new(cell, seed)));
            }
        }
        jobs
    }

    /// Returns the part of a budget reserved for real tests: enough for one per cell, up to half of the
    /// budget. Simulated tests with an open-ended range would consume all remaining time, so they reserve
    /// time for every real test.
    pub fn reserve(&self, budget: Duration) -> Duration {
        let is_open = |cell: &Cell| cell.plan.seeds.open_start().is_some();
        let is_endless = self.cells.iter().any(|cell| cell.plan.is_simulated() && is_open(cell));
        let mut reserve = Duration::ZERO;
        for cell in self.cells.iter().filter(|cell| !cell.plan.is_simulated()) {
            if is_endless && is_open(cell) {
                return budget / 2;
            }
            let tests = if is_endless { u32::try_from(cell.plan.seeds.len()).unwrap_or(u32::MAX) } else { 1 };
            reserve = reserve
                .saturating_add(cell.plan.time_limit().saturating_add(REAL_EXTRA).saturating_mul(tests));
        }
        reserve.min(if is_endless { budget / 10 * 9 } else { budget / 2 })
    }

    /// Returns a function that finds the job of a row, if its cell is in this plan.
    pub fn job_finder(&self) -> impl Fn(&Row) -> Option<Job> {
        let positions =
            BTreeMap::<_, _>::from_iter(self.cells.iter().map(|cell| cell.name.as_str()).zip(0..));
        move |row| Some(Job { cell: *positions.get(row.cell.as_str())?, seed: row.seed, round: row.round })
    }

    /// Returns a job's cell, if the job belongs to this plan.
    pub fn cell(&self, job: Job) -> Option<&Cell> {
        self.cells.get(job.cell)
    }
}

/// The content of `plan.json`: the plan, and the program that runs it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PlanRecord {
    /// The version of the file's [format](PLAN).
    pub format: u32,
    /// The name of the campaign.
    pub name: String,
    /// The checksum of the plan: [`Plan::checksum`].
    pub checksum: String,
    /// The version of Ordalia.
    pub version: String,
    /// The checksum of the executable.
    pub binary: String,
    /// The version of the systems under test, and the limits of the checkers.
    #[serde(default)]
    pub system: Fingerprint,
    /// The commit of the first cell's system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<Commit>,
    /// When the campaign started, as an RFC 3339 timestamp in UTC.
    pub started: String,
    /// The cells of the matrix.
    pub cells: Vec<Cell>,
}

impl PlanRecord {
    /// Creates the record for a plan that is starting now.
    pub fn new(plan: &Plan) -> Self {
        Self {
            format: PLAN.current,
            name: plan.name.clone(),
            checksum: plan.checksum(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            binary: ordalia_store::record::binary_checksum(),
            system: Fingerprint::default(),
            commit: plan.cells.first().and_then(|cell| Commit::of(&cell.plan)),
            started: ordalia_store::record::time_text(),
            cells: plan.cells.clone(),
        }
    }
}
