//! The result of a comparison with a baseline.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Verdict;

use crate::gate::metric::Metric;
use crate::gate::noise::MetricRegression;
use crate::shard::MissingResults;
use crate::{Finding, JobId, link_to_run};
use ordalia_store::metrics::Proportion;

/// A reason not to merge a change.
#[derive(Clone, Debug, PartialEq)]
pub enum GateIssue {
    /// A new violation, a new kind of a known one, or an unknown verdict.
    NewFinding {
        /// The name of the cell.
        cell: String,
        /// The name of the target in that cell.
        target: String,
        /// The finding that the baseline does not list.
        finding: Finding,
        /// The new kind, if the baseline has other findings of this checker.
        kind: Option<String>,
        /// The number of runs of the cell.
        runs: u64,
    },
    /// A known finding occurs in a larger fraction of runs.
    MoreFrequent {
        /// The name of the cell.
        cell: String,
        /// The runs that have the finding now.
        finding: Finding,
        /// The kind that is more frequent. Absent if all findings of the checker were counted together.
        kind: Option<String>,
        /// The runs of the baseline that had the finding.
        before: Proportion,
        /// The runs that have it now.
        now: Proportion,
        /// False if there are too few runs to rule out chance, in which case the result is unknown.
        is_significant: bool,
    },
    /// Every run of a seed has a known violation, which that seed never had in the baseline.
    Spread {
        /// The name of the cell.
        cell: String,
        /// The runs of that seed.
        finding: Finding,
    },
    /// A metric is worse by more than the noise.
    Worse {
        /// The name of the cell.
        cell: String,
        /// The metric that regressed.
        metric: Metric,
        /// The seed that regressed. Absent in virtual time, where the median across all seeds is used.
        seed: Option<u64>,
        /// The values before and now.
        worsening: MetricRegression,
        /// Whether the regression could be caused by machine load rather than by the system under test.
        may_be_load: bool,
        /// The command that reproduces the run of that seed.
        reproduce: Option<String>,
    },
    /// A known finding was expected to recur, but did not.
    MissingFinding {
        /// The name of the cell.
        cell: String,
        /// The name of the checker that reported the finding.
        checker: String,
        /// Why the baseline accepts the finding.
        reason: String,
        /// The number of runs of the cell.
        runs: u64,
    },
    /// A seed's result changed, but the budget ran out before reruns could confirm the change.
    Unconfirmed(Box<GateIssue>),
    /// No run of a cell was completed: the time limit was too short, or the campaign was interrupted.
    NotRun {
        /// The name of the cell.
        cell: String,
    },
    /// Some seeds of a cell were not run, so a regression may have been missed.
    TooFewRuns {
        /// The name of the cell.
        cell: String,
        /// The seeds that were run, among all seeds of the cell.
        seeds: Proportion,
    },
    /// The runs of a cell do not meet its requirements, even together.
    NotCovered {
        /// The name of the cell.
        cell: String,
        /// The unmet requirements, each with the change that would meet it.
        unmet: Vec<String>,
    },
    /// A shard is missing or damaged.
    Gap(MissingResults),
}

impl GateIssue {
    /// Returns the verdict that this concern implies. A missing finding or a cell that was not run yields
    /// unknown, because the checks may not have been able to find anything.
    pub fn verdict(&self) -> Verdict {
        match self {
            Self::NewFinding { finding, .. } => finding.verdict,
            Self::MoreFrequent { is_significant: true, .. }
            | Self::Spread { .. }
            | Self::Worse { may_be_load: false, .. } => Verdict::Invalid,
            Self::MoreFrequent { .. }
            | Self::Worse { .. }
            | Self::Unconfirmed(_)
            | Self::MissingFinding { .. }
            | Self::NotRun { .. }
            | Self::TooFewRuns { .. }
            | Self::NotCovered { .. }
            | Self::Gap(_) => Verdict::Unknown,
        }
    }

    /// Returns the name of the affected cell, or `shards` for a gap.
    pub fn cell(&self) -> &str {
        match self {
            Self::NewFinding { cell, .. }
            | Self::MoreFrequent { cell, .. }
            | Self::Spread { cell, .. }
            | Self::TooFewRuns { cell, .. }
            | Self::NotCovered { cell, .. }
            | Self::Worse { cell, .. }
            | Self::MissingFinding { cell, .. }
            | Self::NotRun { cell } => cell,
            Self::Unconfirmed(concern) => concern.cell(),
            Self::Gap(_) => "shards",
        }
    }
}

/// The result of a comparison with a baseline.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GateReport {
    /// The concerns, the worst first.
    pub concerns: Vec<GateIssue>,
    /// The seeds that must be run again before the comparison is final, with their cells.
    pub reruns: BTreeSet<JobId>,
    /// One line per finding that occurred about as often as the baseline allows.
    pub known: Vec<String>,
    /// Notes about what was not compared, and about changes that were noise.
    pub notes: Vec<String>,
    /// The cells with completed runs, in order.
    pub cells: Vec<String>,
    /// The number of compared metrics.
    pub compared: usize,
    /// The number of completed runs.
    pub done: u64,
    /// The number of runs in the campaign.
    pub planned: u64,
    /// The time of the runs of each cell, in milliseconds.
    pub wall_ms: BTreeMap<String, u64>,
    /// The path or URL of the results directory, used for links to reports.
    pub results: String,
}

impl GateReport {
    /// The link to the report of a finding, if its run is stored.
    pub(crate) fn link(&self, concern: &GateIssue) -> Option<String> {
        let finding = match concern {
            GateIssue::NewFinding { finding, .. }
            | GateIssue::MoreFrequent { finding, .. }
            | GateIssue::Spread { finding, .. } => finding,
            GateIssue::Unconfirmed(concern) => return self.link(concern),
            _ => return None,
        };
        let path = link_to_run(finding.first.directory.as_ref()?, Some(&finding.checker));
        Some(format!("{}/{path}", self.results.trim_end_matches('/')))
    }

    /// The time of the runs of one cell, or of all, in seconds.
    pub(crate) fn seconds(&self, cell: Option<&str>) -> f64 {
        self.wall_ms
            .iter()
            .filter(|(name, _)| cell.is_none_or(|cell| cell == *name))
            .fold(0.0, |sum, (_, ms)| sum + *ms as f64 / 1e3)
    }

    /// Returns the verdict of the worst concern.
    pub fn verdict(&self) -> Verdict {
        self.concerns.iter().map(GateIssue::verdict).max().unwrap_or_default()
    }
}
