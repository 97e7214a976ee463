//! The text of issues.

use ordalia_history::verdict::text::{many, shorten};
use ordalia_history::verdict::{self, Verdict};

use crate::gate::change::{Change, Decision, Obstacle};
use crate::gate::compare::MIN_RUNS;
use crate::gate::issue::GateIssue;
use crate::{Finding, FirstOccurrence};

/// The text of an issue.
pub(crate) struct IssueText {
    /// What is wrong, in a few words.
    pub title: String,
    /// The details, in a sentence.
    pub why: String,
    /// The command that reproduces the relevant run, if any.
    pub reproduce: Option<String>,
}

impl IssueText {
    pub(crate) fn new(issue: &GateIssue) -> Self {
        match issue {
            GateIssue::NewFinding { finding, kind, runs, .. } => {
                Self::new_finding(finding, kind.as_deref(), *runs)
            }
            GateIssue::Worse { name, change, reproduce, is_cut_short, .. } => {
                Self { reproduce: Some(reproduce.clone()), ..Self::worse(name, change, *is_cut_short) }
            }
            GateIssue::Weaker { shortfalls, .. } => {
                let why = format!(
                    "if that is intended, run with --update. It now has less of: {}",
                    shortfalls.join("; ")
                );
                Self::plain("the test is weaker than its baseline", why)
            }
            GateIssue::NotCovered { unmet, .. } => Self::plain("a requirement is unmet", unmet.join(". ")),
            GateIssue::TooFewRuns { seeds, runs, spoiled, .. } => {
                let found = match seeds.complement().count() {
                    0 => format!("a pass requires {MIN_RUNS} runs, found {runs}"),
                    _ => format!("only {seeds} seeds were tested"),
                };
                let remedy = match spoiled {
                    0 => "allow a larger --budget".to_owned(),
                    _ => format!(
                        "the machine was overloaded during {}, so use an idle one or a lower rate",
                        many(*spoiled, "other run")
                    ),
                };
                Self::plain("too few runs", format!("{found}; {remedy}"))
            }
            GateIssue::MissingFinding { checker, reason, runs, .. } => {
                let why = format!(
                    "{checker} has a known finding here ({reason}), but did not find it in {}. If the \
                     defect was fixed, run with --update. Otherwise, the check no longer works",
                    many(*runs, "run")
                );
                Self::plain("a known finding is missing", why)
            }
            GateIssue::UnmeasuredFinding { checker, .. } => {
                let why = format!(
                    "the baseline does not say how often the accepted {checker} finding occurs; run with --update"
                );
                Self::plain("an accepted finding was not measured", why)
            }
            GateIssue::Changed(changed) => {
                let why =
                    format!("{}, so it was not tested. If that is intended, run with --update", changed.why);
                Self::plain("the test has changed", why)
            }
            GateIssue::BaseFailed { why, .. } => Self::plain("the base commit cannot be tested", why),
            GateIssue::Gap(gap) => Self::plain("results are missing", gap.to_string()),
            GateIssue::NotRun { .. } => Self::plain("not run", "no run was completed within the budget"),
        }
    }

    /// The text of an issue that no single run reproduces.
    fn plain(title: impl Into<String>, why: impl Into<String>) -> Self {
        Self { title: title.into(), why: why.into(), reproduce: None }
    }

    fn new_finding(finding: &Finding, kind: Option<&str>, runs: u64) -> Self {
        let what = if finding.verdict == Verdict::Invalid { "found a violation" } else { "could not decide" };
        let diagnosis = finding.first.diagnosis.as_deref();
        let label = diagnosis
            .filter(|found| found.kind != verdict::Finding::GENERIC_KIND)
            .map(|found| format!(": {}", found.kind))
            .unwrap_or_default();
        let fault = diagnosis
            .and_then(|found| Some(format!("; suspected fault: {}", found.fault.as_ref()?)))
            .unwrap_or_default();
        let title = match kind {
            Some(kind) => format!("{} {what} (new finding kind: {kind})", finding.checker),
            None => format!("{} {what}{label}", finding.checker),
        };
        let FirstOccurrence { seed, why, reproduce, .. } = &finding.first;
        let why = format!("{why} (seed {seed}, {} of {}{fault})", finding.count, many(runs, "run"));
        Self { title, why, reproduce: Some(reproduce.clone()) }
    }

    fn worse(name: &str, change: &Change, is_cut_short: bool) -> Self {
        let scope = change.seed.map_or(String::new(), |seed| format!(" of seed {seed}"));
        let mut why = format!("{change}, on average over {}{scope}", many(change.runs, "run"));
        if (1..change.runs).contains(&change.far_worse_runs) {
            why += &format!("; {} of them far worse than the baseline", change.far_worse_runs);
        }
        if change.decision == Decision::Regressed {
            return Self::plain(format!("{name} regressed"), why);
        }
        let remedy = match change.obstacle {
            Some(Obstacle::BusierMachine) => {
                "The machine is busier than when the baseline was recorded, which may explain that; use an idle machine, or --base"
            }
            Some(Obstacle::NoisyBaseline) => {
                "The baseline's runs vary too much to confirm that; record it on an idle machine, or use --base"
            }
            None if is_cut_short => "The gate was stopped before it could decide; allow a larger --budget",
            None => "That is too few runs to decide; add seeds to the cell",
        };
        Self::plain(format!("{name} may have regressed"), format!("{why}. {remedy}"))
    }
}

/// The text on one line, with at most `max_length` characters.
pub(crate) fn short(text: &str, max_length: usize) -> String {
    shorten(&text.split_whitespace().collect::<Vec<_>>().join(" "), max_length)
}
