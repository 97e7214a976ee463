//! The result of a comparison with a baseline.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Verdict;

use crate::gate::change::{Change, Decision};
use crate::gate::changed::ChangedCell;
use crate::gate::issue_text::{IssueText, short};
use crate::shard::MissingResults;
use crate::{Finding, GateOutcome, Summary, link_to_run};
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
    /// A metric or an accepted finding has regressed, or the runs do not rule that out.
    Worse {
        /// The name of the cell.
        cell: String,
        /// What was compared, such as `error rate`.
        name: String,
        /// The values before and now.
        change: Change,
        /// The command that reproduces the worst run.
        reproduce: String,
        /// The directory of the worst run, if it is stored.
        directory: Option<String>,
        /// Whether the gate would have added runs, given more time.
        is_cut_short: bool,
    },
    /// The runs tested less than the baseline's did.
    Weaker {
        /// The name of the cell.
        cell: String,
        /// What has become rare, each with its counts before and now.
        shortfalls: Vec<String>,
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
    /// A finding is accepted, but the baseline does not say how often it occurred.
    UnmeasuredFinding {
        /// The name of the cell.
        cell: String,
        /// The name of the checker that reported the finding.
        checker: String,
    },
    /// No run of a cell was completed: the time limit was too short, or the campaign was interrupted.
    NotRun {
        /// The name of the cell.
        cell: String,
    },
    /// A cell lacks some seeds or has too few runs, so a regression may have been missed.
    TooFewRuns {
        /// The name of the cell.
        cell: String,
        /// The seeds that were run, among all seeds of the cell.
        seeds: Proportion,
        /// The number of runs that count.
        runs: u64,
        /// The number of runs that do not count because the machine was overloaded.
        spoiled: u64,
    },
    /// The runs of a cell do not meet its requirements, even together.
    NotCovered {
        /// The name of the cell.
        cell: String,
        /// The unmet requirements, each with the change that would meet it.
        unmet: Vec<String>,
    },
    /// A cell differs from the one that the baseline has measured, so it was not run.
    Changed(ChangedCell),
    /// The base commit does not build or start.
    BaseFailed {
        /// The name of the affected cell, or of the campaign.
        cell: String,
        /// The error.
        why: String,
    },
    /// A shard is missing or damaged.
    Gap(MissingResults),
}

impl GateIssue {
    /// Returns the verdict that this issue implies. A missing finding or a cell that was not run yields
    /// unknown, because the checks may not have been able to find anything.
    pub fn verdict(&self) -> Verdict {
        match self {
            Self::NewFinding { finding, .. } => finding.verdict,
            Self::Worse { change, .. } if change.decision == Decision::Regressed => Verdict::Invalid,
            Self::Worse { .. }
            | Self::Weaker { .. }
            | Self::MissingFinding { .. }
            | Self::UnmeasuredFinding { .. }
            | Self::NotRun { .. }
            | Self::TooFewRuns { .. }
            | Self::NotCovered { .. }
            | Self::Changed(_)
            | Self::BaseFailed { .. }
            | Self::Gap(_) => Verdict::Unknown,
        }
    }

    /// Returns true if this is an open question that more runs could answer.
    pub(super) fn needs_more_runs(&self) -> bool {
        match self {
            Self::Worse { change, .. } => change.decision != Decision::Regressed && change.obstacle.is_none(),
            _ => matches!(self, Self::TooFewRuns { .. }),
        }
    }

    /// Returns the name of the affected cell, or `shards` for a gap.
    pub fn cell(&self) -> &str {
        match self {
            Self::NewFinding { cell, .. }
            | Self::Weaker { cell, .. }
            | Self::TooFewRuns { cell, .. }
            | Self::NotCovered { cell, .. }
            | Self::Worse { cell, .. }
            | Self::MissingFinding { cell, .. }
            | Self::UnmeasuredFinding { cell, .. }
            | Self::Changed(ChangedCell { cell, .. })
            | Self::BaseFailed { cell, .. }
            | Self::NotRun { cell } => cell,
            Self::Gap(_) => "shards",
        }
    }
}

/// Everything that was compared in one cell.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CellChanges {
    /// The name of the cell.
    pub cell: String,
    /// The number of runs that count.
    pub runs: u64,
    /// Each compared quantity, with its name.
    pub changes: Vec<(String, Change)>,
}

/// The result of a comparison with a baseline.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GateReport {
    /// The issues, the worst first.
    pub issues: Vec<GateIssue>,
    /// The cells that need another round before the comparison is final.
    pub reruns: BTreeSet<String>,
    /// Whether the latency of a native cell was compared with nothing.
    pub lacks_latency: bool,
    /// One line per accepted finding that occurred.
    pub known: Vec<String>,
    /// Notes about what was not compared, and about the machine's load.
    pub notes: Vec<String>,
    /// The cells with completed runs, in order.
    pub cells: Vec<CellChanges>,
    /// The number of completed runs in all rounds.
    pub runs: u64,
    /// The time of the runs of each cell, in milliseconds.
    pub wall_ms: BTreeMap<String, u64>,
    /// The path or URL of the results directory, used for links to reports.
    pub results: String,
}

impl GateReport {
    /// The link to the report of an issue's run, if that run is stored.
    pub(crate) fn link(&self, issue: &GateIssue) -> Option<String> {
        let path = match issue {
            GateIssue::NewFinding { finding, .. } => {
                link_to_run(finding.first.directory.as_ref()?, Some(&finding.checker))
            }
            GateIssue::Worse { directory, .. } => link_to_run(directory.as_ref()?, None),
            _ => return None,
        };
        Some(format!("{}/{path}", self.results.trim_end_matches('/')))
    }

    /// The time of the runs of one cell, or of all, in seconds.
    pub(crate) fn seconds(&self, cell: Option<&str>) -> f64 {
        self.wall_ms
            .iter()
            .filter(|(name, _)| cell.is_none_or(|cell| cell == *name))
            .fold(0.0, |sum, (_, ms)| sum + *ms as f64 / 1e3)
    }

    /// Adds this result to the summary that was compared. An interrupted gate never passes.
    pub fn record_in(&self, summary: &mut Summary) {
        let sentence = |issue| {
            let IssueText { title, why, .. } = IssueText::new(issue);
            format!("{title} in {}: {}", issue.cell(), short(&why, 400))
        };
        let verdict = self.verdict().max(if summary.interrupted { Verdict::Unknown } else { Verdict::Valid });
        summary.gate =
            Some(GateOutcome::Compared { verdict, issues: self.issues.iter().map(sentence).collect() });
    }

    /// Returns the verdict of the worst issue.
    pub fn verdict(&self) -> Verdict {
        self.issues.iter().map(GateIssue::verdict).max().unwrap_or_default()
    }
}
