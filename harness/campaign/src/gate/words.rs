//! The text of concerns.

use ordalia_history::verdict::text::{many, shorten};
use ordalia_history::verdict::{self, Verdict};

use crate::gate::concern::GateIssue;
use crate::gate::metric::Metric;
use crate::gate::noise::MetricRegression;
use crate::{Finding, FirstOccurrence};

/// The text of a concern.
pub(crate) struct Words {
    /// What is wrong, in a few words.
    pub title: String,
    /// The details, in a sentence.
    pub why: String,
    /// The command that reproduces the relevant run, if any.
    pub reproduce: Option<String>,
}

impl Words {
    pub(crate) fn new(concern: &GateIssue) -> Self {
        match concern {
            GateIssue::NewFinding { finding, kind, runs, .. } => {
                Self::new_finding(finding, kind.as_deref(), *runs)
            }
            GateIssue::MoreFrequent { finding, kind, before, now, is_significant, .. } => {
                let rates = format!("it occurred in {before} runs before and in {now} now");
                Self::more_frequent(finding, kind.as_deref(), &rates, *is_significant)
            }
            GateIssue::Spread { finding, .. } => Self::spread(finding),
            GateIssue::Unconfirmed(concern) => Self::new(concern).unconfirmed(),
            GateIssue::Worse { metric, seed, worsening, may_be_load, reproduce, .. } => {
                Self { reproduce: reproduce.clone(), ..Self::worse(*metric, *seed, *worsening, *may_be_load) }
            }
            GateIssue::NotCovered { unmet, .. } => Self::plain("a requirement is unmet", unmet.join(". ")),
            GateIssue::TooFewRuns { seeds, .. } => {
                Self::plain("too few runs", format!("only {seeds} seeds were run; allow a larger --budget"))
            }
            GateIssue::MissingFinding { checker, reason, runs, .. } => {
                let why = format!(
                    "{checker} has a known finding here ({reason}), but did not find it in {}. If the \
                     defect was fixed, run with --update. Otherwise, the check no longer works",
                    many(*runs, "run")
                );
                Self::plain("a known finding is missing", why)
            }
            GateIssue::Gap(gap) => Self::plain("results are missing", gap.to_string()),
            GateIssue::NotRun { .. } => Self::plain("not run", "no run was completed within the budget"),
        }
    }

    /// The text of a concern that no single run reproduces.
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

    fn more_frequent(finding: &Finding, kind: Option<&str>, rates: &str, is_significant: bool) -> Self {
        let name = match kind {
            Some(kind) => format!("the known {kind} finding from {}", finding.checker),
            None => format!("the known {} finding", finding.checker),
        };
        let example = format!("Seed {}: {}", finding.first.seed, finding.first.why);
        let reproduce = Some(finding.first.reproduce.clone());
        if is_significant {
            return Self {
                title: format!("{name} regressed"),
                why: format!("{rates}. {example}"),
                reproduce,
            };
        }
        let remedy = "There are too few runs to rule out chance, so add more seeds to the cell";
        Self {
            title: format!("{name} may have regressed"),
            why: format!("{rates}. {remedy}. {example}"),
            reproduce,
        }
    }

    fn spread(finding: &Finding) -> Self {
        let FirstOccurrence { seed, why, reproduce, .. } = &finding.first;
        Self {
            title: format!("the known {} finding has spread to another seed", finding.checker),
            why: format!(
                "seed {seed} never triggered it in the baseline, but now does in every run ({}): {why}",
                finding.count
            ),
            reproduce: Some(reproduce.clone()),
        }
    }

    fn unconfirmed(self) -> Self {
        let remedy = "The gate stopped before reruns could confirm or rule out this change, so allow a larger \
             --budget";
        Self { title: format!("unconfirmed: {}", self.title), why: format!("{remedy}: {}", self.why), ..self }
    }

    fn worse(metric: Metric, seed: Option<u64>, worsening: MetricRegression, may_be_load: bool) -> Self {
        let scope = seed.map_or(String::new(), |seed| format!("in each run of seed {seed}: "));
        let why = format!(
            "{scope}{} before, {} now: worse by {}; the limit is {}",
            metric.text(worsening.before),
            metric.text(worsening.now),
            difference(metric, (worsening.before - worsening.now).abs()),
            difference(metric, worsening.allowed)
        );
        if !may_be_load {
            return Self::plain(format!("{} regressed", metric.name()), why);
        }
        let why = format!(
            "{why}. However, the machine was busier than when the baseline was recorded, so rerun the \
             gate on an idle machine. If it was already idle, the system now uses more CPU time"
        );
        Self::plain(format!("{} may have regressed", metric.name()), why)
    }
}

/// Formats a difference of a metric with its unit.
fn difference(metric: Metric, value: f64) -> String {
    match metric {
        Metric::ResponseRate => format!("{:.2} percentage points", value * 100.0),
        Metric::RecoveryMs | Metric::P99Ms | Metric::ControllerDelayMs => metric.text(value),
    }
}

/// The text on one line, with at most `max_length` characters.
pub(crate) fn short(text: &str, max_length: usize) -> String {
    shorten(&text.split_whitespace().collect::<Vec<_>>().join(" "), max_length)
}
