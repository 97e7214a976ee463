//! One test of a search: a line of its journal, and of the result of a shard.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::Deref;
use std::path::PathBuf;
use std::time::Duration;

use ordalia_campaign::{CheckerVerdict, Record, Row};
use ordalia_checker::Verdict;
use ordalia_history::verdict::Finding;
use ordalia_judge::{
    CONTROLLER_STALLED, COVERAGE, FaultLimitations, KIND_NEVER_SUCCEEDED, NO_PRELOAD, Requirement,
    RunVerdict, STORE_FULL, is_failure_to_start, may_hide_violation,
};
use ordalia_nemesis::{Preset, RequestedFault};
use ordalia_runner::TestSettings;
use ordalia_store::plan::SettingsTable;
use ordalia_store::record::RunInfo;
use serde::{Deserialize, Serialize};

use super::FindingPolicy;
use super::planner::{MIN_PROBE_BYTES, Magnitude, TestChoice};
use crate::run::is_weak_variant;

/// The result of one test in a search.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SearchTestResult {
    /// The row of the test. Its verdict ignores accepted violations.
    #[serde(flatten)]
    pub row: Row,
    /// What the search chose to test.
    pub choice: TestChoice,
    /// The checker and the reason, unless it is valid.
    pub why: Option<String>,
    /// The violations that are not accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violations: Vec<CheckerVerdict>,
    /// The violations that a baseline accepts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepted: Vec<CheckerVerdict>,
    /// The run directory. Valid runs are not kept.
    pub run: Option<PathBuf>,
    /// The time from the start of the search to the end of the test, in milliseconds.
    pub after_ms: u64,
    /// For each trigger in its schedule, whether it fired.
    pub triggers: BTreeMap<String, bool>,
    /// True if the test's values or data were too large for the system, which says nothing about its guarantees.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub exceeds_limit: bool,
    /// True if the test is invalid only because a node could not start. The search then continues.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_failure_to_start: bool,
    /// How fast the system accepted the test's preload, in bytes per second. Absent without a complete preload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preload_rate: Option<u64>,
    /// The same for the small keys of a preload, in keys per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_rate: Option<u64>,
    /// The number of tests that its cluster had served before. Absent if the cluster was new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_tests: Option<NonZeroUsize>,
    /// Whether the test ran on a compressed clock.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_compressed: bool,
    /// The timing that the first test has measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timing: Option<SettingsTable>,
    /// True if the first test has shown that no test can pass. The search then ends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_hopeless: bool,
}

impl SearchTestResult {
    /// A test without a verdict so far.
    pub(super) fn new(seed: u64, choice: TestChoice, after_ms: u64) -> Self {
        Self {
            row: Row { seed, verdict: Verdict::Unknown, ..Row::default() },
            choice,
            why: None,
            violations: Vec::new(),
            accepted: Vec::new(),
            run: None,
            after_ms,
            triggers: BTreeMap::new(),
            exceeds_limit: false,
            is_failure_to_start: false,
            preload_rate: None,
            key_rate: None,
            earlier_tests: None,
            is_compressed: false,
            timing: None,
            is_hopeless: false,
        }
    }

    /// Returns true if the verdict is unknown for a reason that no other test can make up for.
    pub fn is_inconclusive(&self) -> bool {
        self.verdict == Verdict::Unknown && !self.is_thin() && !self.exceeds_limit
    }

    /// Whether a fault took effect. `name` is a fault kind, a variant, a custom fault or a preset.
    pub(super) fn has_effective(&self, name: &str) -> bool {
        if let Some(preset) = Preset::named(name) {
            return preset.kinds().iter().any(|kind| self.has_effective(kind.name()));
        }
        let mut entries = self.coverage.iter().flat_map(|coverage| &coverage.requirements);
        entries.any(|entry| {
            let Requirement::Fault(fault) = &entry.requirement else { return false };
            let own = self.name_of(fault);
            entry.is_met() && (own == name || (fault.kind.name() == name && !is_weak_variant(&own)))
        })
    }

    /// Returns the most specific name of a required fault. A requirement names its variant only if the test has several.
    fn name_of(&self, fault: &RequestedFault) -> String {
        let name = fault.to_string();
        let is_variant = |chosen: &&String| chosen.split_once(':').is_some_and(|(kind, _)| kind == name);
        let variant =
            self.choice.faults.iter().find(is_variant).filter(|_| !self.choice.faults.contains(&name));
        variant.cloned().unwrap_or(name)
    }

    /// Whether the test had this requirement, and did not meet it.
    pub(super) fn lacks(&self, requirement: &Requirement) -> bool {
        let mut entries = self.coverage.iter().flat_map(|coverage| &coverage.requirements);
        entries.any(|entry| entry.requirement == *requirement && !entry.is_met())
    }

    /// The longest time for which a process ran under load.
    pub(super) fn process_age(&self) -> Duration {
        let exposure = self.coverage.as_ref().and_then(|coverage| coverage.exposure.as_ref());
        Duration::from_nanos(exposure.map_or(0, |exposure| exposure.process_age_ns))
    }

    /// Whether the system acknowledged a value of about this many bytes. The longest values of a range are just below its end.
    pub(super) fn has_written(&self, size: u64) -> bool {
        let exposure = self.coverage.as_ref().and_then(|coverage| coverage.exposure.as_ref());
        exposure.is_some_and(|exposure| exposure.value_bytes >= size * 9 / 10)
    }

    /// Decides whether the system has merely declined the test's magnitude. `verdict` is `None` if the test was not completed.
    pub(super) fn note_limit(&mut self, verdict: Option<&RunVerdict>) {
        let is_full = verdict.is_some_and(is_full);
        self.exceeds_limit = self.verdict != Verdict::Invalid
            && match self.choice.magnitude {
                Some(Magnitude::ValueProbe(size)) => {
                    let has = |kind| verdict.is_some_and(|verdict| has_finding(verdict, kind));
                    // A system with a limit still takes the short values. On an overloaded machine, the writes may just have
                    // timed out.
                    let takes_nothing = has(KIND_NEVER_SUCCEEDED) && !self.has_written(MIN_PROBE_BYTES);
                    is_full || !(self.has_written(size) || takes_nothing || has(CONTROLLER_STALLED))
                }
                Some(Magnitude::Values(_) | Magnitude::Volume(_) | Magnitude::Keys(_)) => is_full,
                _ => false,
            };
    }

    /// Takes over the verdict on a run, and its evidence of what was tested.
    pub(super) fn add_verdict(
        &mut self,
        verdict: &RunVerdict,
        info: Option<&RunInfo>,
        policy: &FindingPolicy,
    ) {
        let (accepted, mut others) = policy.split(verdict);
        self.row.verdict = others.first().map_or(Verdict::Valid, |worst| worst.verdict);
        self.row.not_valid.clone_from(&others);
        self.row.not_valid.dedup_by(|later, first| later.checker == first.checker);
        self.why = self.row.why();
        self.is_failure_to_start =
            self.verdict == Verdict::Invalid && info.is_some_and(|info| is_failure_to_start(info, verdict));

        // An accepted violation may have ended the test before it had tested enough. Other tests can provide that evidence, but
        // cannot replace a check that was not completed.
        let lacks_only_evidence = |checked: &CheckerVerdict| {
            let is_shortfall =
                checked.checker == COVERAGE || checked.kinds.iter().all(|kind| Finding::is_shortage(kind));
            is_shortfall && !checked.kinds.iter().any(|kind| may_hide_violation(kind))
        };
        let mut coverage = verdict.coverage().clone();
        coverage.is_thin |= !accepted.is_empty()
            && self.verdict == Verdict::Unknown
            && others.iter().all(lacks_only_evidence);
        self.row.coverage = Some(Box::new(coverage));

        others.retain(|checked| checked.verdict == Verdict::Invalid);
        self.violations = others;
        self.accepted = accepted;
    }

    /// Notes which triggers of a run with these settings have fired.
    pub(super) fn add_triggers(&mut self, verdict: &RunVerdict, settings: &TestSettings) {
        let never_fired = FaultLimitations::from_verdict(verdict).never_fired;
        for fault in &settings.schedule.faults {
            for trigger in fault.triggers() {
                self.triggers.insert(trigger.to_owned(), !never_fired.contains(trigger));
            }
        }
    }
}

fn has_finding(verdict: &RunVerdict, kind: &str) -> bool {
    verdict.checkers.values().flat_map(|judgement| &judgement.findings).any(|finding| finding.kind == kind)
}

/// Whether the system had no room for the data of a test.
pub(super) fn is_full(verdict: &RunVerdict) -> bool {
    has_finding(verdict, STORE_FULL) || has_finding(verdict, NO_PRELOAD)
}

impl Deref for SearchTestResult {
    type Target = Row;

    fn deref(&self) -> &Row {
        &self.row
    }
}

impl Record for SearchTestResult {
    fn row(&self) -> &Row {
        &self.row
    }

    fn row_mut(&mut self) -> &mut Row {
        &mut self.row
    }

    fn is_judged(&self) -> bool {
        !self.is_thin() && !self.exceeds_limit
    }
}
