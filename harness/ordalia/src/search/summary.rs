//! What a search has found, and what it has not tested.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_campaign::junit::TestCase;
use ordalia_campaign::shard::MissingResults;
use ordalia_campaign::{Finding, Row};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{bytes, many};
use ordalia_judge::{BatchVerdict, Exposure, Ledger};
use serde::{Deserialize, Serialize};

use super::planner::{Goal, Magnitude};
use super::{FindingGroup, SearchTestResult};
use crate::run::{RealTest, TestSpace};

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct SearchSummary {
    /// The verdict of [`coverage`](Self::coverage).
    pub verdict: Verdict,
    /// The number of tests.
    pub tests: usize,
    /// The first invalid test. A failure to start comes after all others.
    pub finding: Option<SearchTestResult>,
    /// The violations of all tests, grouped by checker and kind.
    pub findings: Vec<FindingGroup>,
    /// The same for the violations that a baseline accepts.
    pub accepted: Vec<FindingGroup>,
    /// The tests with an unknown verdict, excluding those that merely lack evidence on their own.
    pub unknown: Vec<SearchTestResult>,
    /// The pooled evidence of all tests.
    pub coverage: BatchVerdict,
    /// Which operations met which faults, and the largest magnitudes that any test reached.
    pub exposure: Exposure,
    /// The faults, requests and magnitudes that no test could have, each with the reason.
    pub left_out: Vec<String>,
    /// The number of tests that each fault has led.
    #[serde(rename = "scenarios")]
    pub leads: BTreeMap<String, u64>,
    /// The triggers that faults waited for but that never fired.
    pub never_fired: BTreeSet<String>,
    /// The target file's triggers that no fault waited for.
    pub not_awaited: BTreeSet<String>,
    /// The time until the last test ended, in milliseconds.
    pub wall_ms: u64,
    /// Whether the search was interrupted before a finding. If so, running it again resumes it.
    pub is_interrupted: bool,
}

/// What a search is expected to try.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct SearchGoals {
    /// What must be tested for a valid verdict.
    pub goals: BTreeSet<Goal>,
    /// False if the user has specified the faults.
    pub chooses_faults: bool,
    /// The faults that are never sampled, grouped by reason.
    pub left_out: Vec<String>,
    /// The triggers that the target file declares.
    pub triggers: Vec<String>,
}

impl SearchGoals {
    /// Returns what a search with this first test is expected to try.
    pub fn new(first: &RealTest, space: &TestSpace) -> Self {
        Self {
            goals: Goal::all(space),
            chooses_faults: first.settings().has_sampled_kinds,
            left_out: space.left_out.clone(),
            triggers: first.target().info().own_triggers,
        }
    }

    /// Returns the ledger of a search with these tests. Its verdict and its planner both read it.
    pub fn ledger(&self, tests: &[SearchTestResult]) -> Ledger {
        let mut ledger = Ledger::default();
        for tested in tests.iter().filter(|tested| !tested.exceeds_limit) {
            ledger.add(tested.verdict, tested.coverage.as_deref());
        }
        // A longer budget would not help.
        if tests.iter().any(|tested| tested.is_hopeless) {
            return ledger;
        }
        // The planner also tries faults that nobody has declared, and a program may give them no opportunity.
        ledger.require_faults(|fault| {
            !self.chooses_faults || self.goals.contains(&Goal::Fault(fault.to_string()))
        });
        for goal in &self.goals {
            goal.enter(tests, &mut ledger);
        }
        ledger
    }
}

impl SearchSummary {
    /// Summarizes the whole search as a single named test case.
    pub fn test_case(&self, name: &str) -> TestCase {
        let row = |tested: &SearchTestResult| Row {
            directory: tested.run.as_ref().map(|run| run.display().to_string()),
            ..tested.row.clone()
        };
        let rows = Vec::from_iter(self.finding.iter().chain(&self.unknown).map(row));
        TestCase::of_runs(name, self.wall_ms as f64 / 1e3, &Finding::all(&rows), &self.coverage.unmet)
    }

    /// Summarizes the tests of a search. `gaps` are the shards whose results are missing.
    pub(super) fn new(
        tests: &[SearchTestResult],
        expected: &SearchGoals,
        is_interrupted: bool,
        gaps: &[MissingResults],
    ) -> Self {
        let mut exposure = Exposure::default();
        let mut left_out = expected.left_out.clone();
        let mut leads = BTreeMap::new();
        let mut triggers = BTreeMap::new();
        for tested in tests {
            if tested.exceeds_limit {
                left_out.extend(describe_limit(tested).filter(|limit| !left_out.contains(limit)));
                continue;
            }
            if let Some(own) = tested.coverage.as_ref().and_then(|coverage| coverage.exposure.as_ref()) {
                exposure.add(own);
            }
            *leads.entry(tested.choice.lead.clone()).or_default() += 1;
            for (name, has_fired) in &tested.triggers {
                *triggers.entry(name).or_insert(false) |= has_fired;
            }
        }

        // A search that has a finding does not count as interrupted.
        let invalid = tests.iter().filter(|tested| tested.verdict == Verdict::Invalid);
        let finding = invalid.min_by_key(|tested| tested.is_failure_to_start).cloned();
        let is_interrupted = is_interrupted && finding.is_none();
        let mut ledger = expected.ledger(tests);
        ledger.require_completion(is_interrupted, gaps);

        let coverage = ledger.conclude_with_counts();
        Self {
            verdict: coverage.verdict(),
            tests: tests.len(),
            finding,
            findings: FindingGroup::all(tests, |tested| &tested.violations),
            accepted: FindingGroup::all(tests, |tested| &tested.accepted),
            unknown: tests.iter().filter(|tested| tested.is_inconclusive()).cloned().collect(),
            coverage,
            exposure,
            left_out,
            leads,
            not_awaited: expected
                .triggers
                .iter()
                .filter(|name| !triggers.contains_key(name))
                .cloned()
                .collect(),
            never_fired: triggers
                .into_iter()
                .filter(|(_, has_fired)| !has_fired)
                .map(|(name, _)| name.clone())
                .collect(),
            wall_ms: tests.last().map_or(0, |last| last.after_ms),
            is_interrupted,
        }
    }
}

/// Names the magnitude that was too large for the system in a test.
fn describe_limit(tested: &SearchTestResult) -> Option<String> {
    match tested.choice.magnitude? {
        Magnitude::ValueProbe(size) | Magnitude::Values(size) => {
            Some(format!("values of {}: the system did not accept them", bytes(size)))
        }
        Magnitude::Volume(size) => Some(format!("{} of data: the system did not accept it", bytes(size))),
        Magnitude::Keys(keys) => Some(format!("{}: the system did not accept them", many(keys, "key"))),
        Magnitude::Age(_) | Magnitude::Outage(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use ordalia_judge::{Coverage, CoverageEntry, Requirement, RequirementScope};
    use ordalia_nemesis::{FaultKind, RequestedFault};

    use super::*;
    use crate::search::TestChoice;

    /// A test that has sampled one kind of fault, of which this many took effect. Without any, it is thin.
    fn sampled(kind: FaultKind, faults: u64) -> SearchTestResult {
        let fault = Requirement::Fault(RequestedFault::new(kind));
        let entries = [
            CoverageEntry::new(Requirement::AnyFault, RequirementScope::Run),
            CoverageEntry::new(fault, RequirementScope::Optional),
        ];
        let requirements = entries.map(|entry| CoverageEntry { observed: faults, ..entry }).to_vec();
        let coverage =
            Some(Box::new(Coverage { requirements, faults, is_thin: faults == 0, ..Coverage::default() }));
        let verdict = if faults == 0 { Verdict::Unknown } else { Verdict::Valid };
        SearchTestResult {
            row: Row { verdict, coverage, ..Row::default() },
            ..SearchTestResult::new(0, choice("restarts", "store", kind), 0)
        }
    }

    fn choice(lead: &str, workload: &str, kind: FaultKind) -> TestChoice {
        let faults = vec![kind.name().to_owned()];
        TestChoice { lead: lead.to_owned(), workload: workload.to_owned(), faults, ..TestChoice::default() }
    }

    fn valid(kills: u64, has_fired: bool) -> SearchTestResult {
        SearchTestResult {
            triggers: [("elected".to_owned(), has_fired)].into(),
            ..sampled(FaultKind::Kill, kills)
        }
    }

    fn searched(tests: &[SearchTestResult], is_interrupted: bool) -> SearchSummary {
        let expected = SearchGoals {
            left_out: Vec::new(),
            goals: [
                Goal::Lead("restarts".into()),
                Goal::Workload("store".into()),
                Goal::Fault("kill".into()),
            ]
            .into(),
            chooses_faults: true,
            triggers: vec!["elected".into(), "other".into()],
        };
        SearchSummary::new(tests, &expected, is_interrupted, &[])
    }

    #[test]
    fn a_search_is_valid_only_with_evidence() {
        let unknown = SearchTestResult {
            row: Row { verdict: Verdict::Unknown, ..valid(1, true).row },
            ..valid(1, true)
        };
        for (tests, is_interrupted) in [
            (&[][..], false),
            (
                &[SearchTestResult { row: Row { coverage: None, ..valid(1, true).row }, ..valid(1, true) }],
                false,
            ),
            (
                &[SearchTestResult { choice: choice("other", "store", FaultKind::Kill), ..valid(1, true) }],
                false,
            ),
            (
                &[SearchTestResult {
                    choice: choice("restarts", "other", FaultKind::Kill),
                    ..valid(1, true)
                }],
                false,
            ),
            (&[sampled(FaultKind::Pause, 1)], false),
            (&[valid(0, true)], false),
            (&[valid(1, true)], true),
            (&[valid(1, true), unknown], false),
        ] {
            assert_eq!(searched(tests, is_interrupted).verdict, Verdict::Unknown);
        }
    }

    #[test]
    fn a_declared_request_that_no_workload_sends_leaves_the_verdict_unknown() {
        let expected = SearchGoals { goals: [Goal::Request("scan".into())].into(), ..SearchGoals::default() };
        let searched = SearchSummary::new(&[valid(1, true)], &expected, false, &[]);
        assert_eq!(searched.verdict, Verdict::Unknown);
    }

    #[test]
    fn a_violation_counts_although_the_search_was_interrupted() {
        let found = SearchTestResult {
            row: Row { verdict: Verdict::Invalid, ..valid(0, false).row },
            ..valid(0, false)
        };
        assert_eq!(searched(&[found], true).verdict, Verdict::Invalid);
    }

    #[test]
    fn a_test_whose_faults_have_missed_does_not_spoil_the_evidence_of_the_others() {
        let searched = searched(&[valid(1, true), sampled(FaultKind::Kill, 0)], false);
        assert_eq!((searched.verdict, searched.coverage.thin), (Verdict::Valid, 1));
    }

    #[test]
    fn a_test_whose_faults_have_missed_is_no_evidence_for_its_lead() {
        let other = SearchTestResult { choice: choice("other", "store", FaultKind::Kill), ..valid(1, true) };
        assert_eq!(searched(&[other, sampled(FaultKind::Kill, 0)], false).verdict, Verdict::Unknown);
    }

    #[test]
    fn a_fault_that_nobody_has_declared_need_not_take_effect() {
        assert_eq!(searched(&[valid(1, true), sampled(FaultKind::Disk, 0)], false).verdict, Verdict::Valid);
    }

    #[test]
    fn a_rejected_value_size_is_listed_and_does_not_spoil_the_verdict() {
        let probe = TestChoice { magnitude: Some(Magnitude::ValueProbe(100_000)), ..TestChoice::default() };
        let mut rejected = SearchTestResult::new(1, probe, 0);
        rejected.note_limit(None);
        let searched = searched(&[valid(1, true), rejected], false);
        assert_eq!(searched.verdict, Verdict::Valid);
        assert_eq!(searched.left_out, ["values of 100 kB: the system did not accept them"]);
    }

    #[test]
    fn a_trigger_is_named_if_it_fired_in_no_test() {
        assert_eq!(Vec::from_iter(searched(&[valid(1, false)], false).never_fired), ["elected"]);
        assert_eq!(Vec::from_iter(searched(&[valid(1, false)], false).not_awaited), ["other"]);
        assert!(searched(&[valid(1, true), valid(1, false)], false).never_fired.is_empty());
    }
}
