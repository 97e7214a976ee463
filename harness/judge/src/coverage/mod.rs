//! Coverage: what a test must demonstrate, and the evidence that it did.
//!
//! The absence of violations means little if the faults had no effect or the clients observed nothing. Each test
//! therefore has a list of [`Requirement`]s, which `derive.rs` computes from its plan and target before it starts.
//! `measure.rs` records the run's evidence against that list. A [`RunVerdict`] is valid only if every requirement is
//! met, and a [`Ledger`] applies the same rule to the combined evidence of a batch. Neither verdict can be
//! constructed outside this module.
//!
//! A run that is unknown only because it lacks evidence is *thin*. Other runs in its batch can supply that evidence.
//! They cannot compensate for any other unknown result, such as a checker timeout, a failed injector or an unreadable
//! key, or for something that was attempted and failed: see `requests.rs` for operations and `attempts.rs` for
//! failovers.

mod attempts;
mod derive;
mod disturbances;
mod due_failovers;
mod exposure;
mod failovers;
mod faults;
mod ledger;
mod measure;
mod requests;
mod requirement;
#[cfg(test)]
mod tests;
mod wording;
mod writes;

use std::collections::BTreeSet;
use std::ops::Deref;

pub use attempts::{FailoverAttempt, FailoverOutcome};
pub use derive::requirements;
pub use due_failovers::failover_limit;
pub(crate) use due_failovers::{NO_FAILOVER, failed_failover};
pub use exposure::Exposure;
pub(crate) use failovers::{LeaderTracker, Leadership};
pub(crate) use faults::recorded_effects;
pub use ledger::{BatchVerdict, Ledger};
pub(crate) use measure::measure;
use ordalia_history::verdict::details::Details;
use ordalia_history::verdict::text::many;
use ordalia_history::verdict::{CheckedClaim, Finding, Judgement, TestVerdict, Verdict};
pub use requirement::{CoverageEntry, Requirement, RequirementScope};
use serde::{Deserialize, Serialize};

/// The name of the coverage judgement in a verdict.
pub const COVERAGE: &str = "coverage";

/// The finding kind for acknowledged data that could not be read.
pub(crate) const FINAL_READ_FAILED: &str = "final-read-failed";

/// The finding kind for a fault whose injection failed.
pub(crate) const NO_EFFECT: &str = "no-effect";

/// Returns whether an unknown finding of this kind could mask a violation in the run, so that even a valid
/// rerun of the seed does not clear it. This applies to checker timeouts, injector failures and unreadable
/// keys.
pub fn may_hide_violation(kind: &str) -> bool {
    [Finding::EXHAUSTED, Finding::UNDECIDED, NO_EFFECT, FINAL_READ_FAILED].contains(&kind)
}

/// The finding kind for an unmet requirement.
const NOT_TESTED: &str = "not-tested";

/// The maximum number of unmet requirements listed in a verdict.
const MAX_LISTED: usize = 10;

/// A run's requirements and evidence, stored in the [`COVERAGE`] judgement.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// The workload's name.
    pub workload: String,
    /// The requirements, including the optional ones.
    pub requirements: Vec<CoverageEntry>,
    /// Whether the run is unknown only because it lacks evidence that other runs can provide.
    pub is_thin: bool,
    /// The number of faults that took effect with data at risk.
    pub faults: u64,
    /// The duration of the longest fault that took effect with data at risk, in nanoseconds.
    pub longest_fault_ns: u64,
    /// The number of writes acknowledged in the 30 s before each of the first few power losses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub writes_at_risk: Vec<u64>,
    /// The points at which unmodified programs crashed, such as `after rename(log.tmp, log), before fsync(.)`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub crash_points: BTreeSet<String>,
    /// The amount of data that was preloaded, in bytes. Absent if there was no preload, or if it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preload_bytes: Option<u64>,
    /// The size of the largest value written under load, in bytes. `None` if no value was large (about 4 KB or more).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub large_value_bytes: Option<u64>,
    /// Every failover that was due, in chronological order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failover_attempts: Vec<FailoverAttempt>,
    /// What the run exposed the system to. Recorded only for real runs with randomized settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exposure: Option<Box<Exposure>>,
}

impl Details for Coverage {}

impl Coverage {
    /// Reads the coverage from a stored verdict. Returns `None` for a standalone history.
    pub fn from_verdict(verdict: &TestVerdict) -> Option<Self> {
        verdict.checkers.get(COVERAGE)?.get()
    }

    /// Returns the per-run requirements that lack evidence.
    pub fn unmet(&self) -> impl Iterator<Item = &CoverageEntry> {
        self.requirements.iter().filter(|entry| entry.scope == RequirementScope::Run && !entry.is_met())
    }
}

/// The verdict for a run. It is valid only if every judgement is valid and all the run's requirements are
/// met.
#[derive(Clone, Debug, PartialEq)]
pub struct RunVerdict {
    verdict: TestVerdict,
    coverage: Coverage,
}

impl RunVerdict {
    /// Combines a run's other judgements with its coverage. `may_be_thin` must be false if any of those judgements is
    /// unknown for a reason other than lack of evidence. Unmet requirements are not reported for a run that is already
    /// invalid, or that is unknown and ended early.
    pub(crate) fn new(
        mut verdict: TestVerdict,
        mut coverage: Coverage,
        may_be_thin: bool,
        is_complete: bool,
    ) -> Self {
        let mut judgement = Judgement::new(Verdict::Valid);
        let is_explained =
            verdict.valid == Verdict::Invalid || (verdict.valid == Verdict::Unknown && !is_complete);
        if !is_explained {
            // If another judgement is unknown, explain only one requirement, because the missing evidence probably has
            // the same cause.
            report_unmet(&coverage, if may_be_thin { MAX_LISTED } else { 1 }, &mut judgement);
        }

        let has_failed = coverage.unmet().any(|entry| entry.has_failed);
        coverage.is_thin = may_be_thin && !has_failed && judgement.valid == Verdict::Unknown;
        judgement.set(&coverage);
        verdict.add(COVERAGE, judgement);

        if verdict.valid == Verdict::Valid {
            assert!(coverage.unmet().next().is_none(), "a valid run meets all its requirements");
            let is_valid = |judgement: &Judgement| judgement.valid == Verdict::Valid;
            assert!(verdict.checkers.values().all(is_valid), "a valid run has only valid judgements");
        }
        assert!(!coverage.is_thin || verdict.valid == Verdict::Unknown, "a thin run is unknown");
        Self { verdict, coverage }
    }

    /// Attaches the claim that the run was judged against.
    pub(crate) fn with_claim(mut self, claim: Option<CheckedClaim>) -> Self {
        self.verdict.claim = claim;
        self
    }

    /// Returns the run's requirements and evidence.
    pub fn coverage(&self) -> &Coverage {
        &self.coverage
    }

    /// Returns the judgements as they are stored in `verdict.json`.
    pub fn into_judgements(self) -> TestVerdict {
        self.verdict
    }
}

impl Deref for RunVerdict {
    type Target = TestVerdict;

    fn deref(&self) -> &TestVerdict {
        &self.verdict
    }
}

/// Reports unmet requirements, preferring those with advice. The first `limit` are explained, and the rest only listed.
fn report_unmet(coverage: &Coverage, limit: usize, judgement: &mut Judgement) {
    let mut reported = Vec::from_iter(coverage.unmet().filter(|entry| !entry.advice.is_empty()));
    if reported.is_empty() {
        reported.extend(coverage.unmet());
    }
    for entry in reported.iter().take(limit) {
        judgement.unknown(finding_kind(&[entry]), entry.explain());
    }
    if let Some(others) = reported.get(limit..).filter(|others| !others.is_empty()) {
        let mut names =
            Vec::from_iter(others.iter().take(MAX_LISTED).map(|entry| entry.requirement.to_string()));
        if others.len() > MAX_LISTED {
            names.push(many(others.len() - MAX_LISTED, "other requirement"));
        }
        judgement.unknown(finding_kind(others), format!("also not tested: {}", names.join("; ")));
    }
}

/// Returns the finding kind to use for these unmet requirements.
fn finding_kind(entries: &[&CoverageEntry]) -> &'static str {
    let is_unread = entries.iter().any(|entry| matches!(entry.requirement, Requirement::FinalRead(_)));
    if is_unread { FINAL_READ_FAILED } else { NOT_TESTED }
}
