//! What a search has found, and what it has not tested.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_campaign::junit::TestCase;
use ordalia_campaign::shard::MissingResults;
use ordalia_checker::Verdict;
use ordalia_judge::{BatchVerdict, CoveragePool, Requirement};
use serde::{Deserialize, Serialize};

use super::SearchTestResult;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SearchSummary {
    /// The verdict of [`coverage`](Self::coverage).
    pub verdict: Verdict,
    /// The number of tests.
    pub tests: usize,
    /// The first invalid test.
    pub finding: Option<SearchTestResult>,
    /// The tests with an unknown verdict, excluding those that merely lack evidence on their own.
    pub unknown: Vec<SearchTestResult>,
    /// The pooled evidence of all tests.
    pub coverage: BatchVerdict,
    /// The faults that no test could sample, grouped by reason.
    pub left_out: Vec<String>,
    /// The number of tests per profile.
    pub profiles: BTreeMap<String, u64>,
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
pub(super) struct Expected {
    /// The profiles of the target. Empty if the search was not to choose faults.
    pub profiles: BTreeSet<String>,
    /// The faults that are never sampled, grouped by reason.
    pub left_out: Vec<String>,
    /// The triggers that the target file declares.
    pub triggers: Vec<String>,
}

impl SearchSummary {
    /// Summarizes the whole search as a single named test case.
    pub fn test_case(&self, name: &str) -> TestCase {
        let mut case = TestCase::new(name, self.wall_ms as f64 / 1e3);
        for tested in self.finding.iter().chain(&self.unknown) {
            let title = format!("seed {} is {}", tested.seed, tested.verdict);
            let mut details = tested.why.clone().unwrap_or_default();
            if let Some(run) = &tested.run {
                details += &format!("\nrun: {}", run.display());
            }
            case.add_problem(tested.verdict, &title, &details);
        }
        if self.finding.is_none() {
            for what in &self.coverage.unmet {
                case.add_problem(Verdict::Unknown, "not tested", what);
            }
        }
        case
    }

    /// Summarizes the tests of a search. `gaps` are the shards whose results are missing.
    pub(super) fn new(
        tests: &[SearchTestResult],
        expected: &Expected,
        is_interrupted: bool,
        gaps: &[MissingResults],
    ) -> Self {
        // Count the tests of each profile, and note which triggers have ever fired.
        let mut pool = CoveragePool::default();
        let mut profiles = BTreeMap::new();
        let mut triggers = BTreeMap::new();
        for tested in tests {
            pool.add(tested.verdict, tested.coverage.as_ref());
            if !has_missed(tested) {
                *profiles.entry(tested.profile.clone()).or_default() += 1;
            }
            for (name, has_fired) in &tested.triggers {
                *triggers.entry(name).or_insert(false) |= has_fired;
            }
        }

        // A search that has a finding does not count as interrupted.
        let finding = tests.iter().find(|tested| tested.verdict == Verdict::Invalid).cloned();
        let is_interrupted = is_interrupted && finding.is_none();
        pool.require_sampled_faults();
        for name in &expected.profiles {
            pool.require(Requirement::Profile(name.clone()), profiles.contains_key(name), String::new);
        }
        pool.require_completion(is_interrupted, gaps);

        let coverage = pool.conclude_with_counts();
        let is_unknown = |tested: &&SearchTestResult| tested.verdict == Verdict::Unknown && !tested.is_thin();
        Self {
            verdict: coverage.verdict(),
            tests: tests.len(),
            finding,
            unknown: tests.iter().filter(is_unknown).cloned().collect(),
            coverage,
            left_out: expected.left_out.clone(),
            profiles,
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

/// Whether none of a test's faults had an effect. Its profile then needs another test.
fn has_missed(tested: &SearchTestResult) -> bool {
    let Some(coverage) = &tested.coverage else { return false };
    let is_fault =
        |requirement: &Requirement| matches!(requirement, Requirement::AnyFault | Requirement::Fault(_));
    coverage.faults == 0 && coverage.unmet().any(|entry| is_fault(&entry.requirement))
}

#[cfg(test)]
mod tests {
    use ordalia_judge::{Coverage, CoverageEntry, RequirementScope};
    use ordalia_nemesis::{FaultKind, RequestedFault};

    use super::*;

    /// A test that has sampled one kind of fault, of which this many took effect. Without any, it is thin.
    fn sampled(kind: FaultKind, faults: u64) -> SearchTestResult {
        let fault = Requirement::Fault(RequestedFault::new(kind));
        let entries = [
            CoverageEntry::new(Requirement::AnyFault, RequirementScope::Run),
            CoverageEntry::new(fault, RequirementScope::Optional),
        ];
        let requirements = entries.map(|entry| CoverageEntry { observed: faults, ..entry }).to_vec();
        let coverage = Some(Coverage { requirements, faults, is_thin: faults == 0, ..Coverage::default() });
        let verdict = if faults == 0 { Verdict::Unknown } else { Verdict::Valid };
        SearchTestResult { verdict, coverage, ..SearchTestResult::new(0, "mixed", 0) }
    }

    fn valid(kills: u64, has_fired: bool) -> SearchTestResult {
        SearchTestResult {
            triggers: [("elected".to_owned(), has_fired)].into(),
            ..sampled(FaultKind::Kill, kills)
        }
    }

    fn searched(tests: &[SearchTestResult], is_interrupted: bool) -> SearchSummary {
        let expected = Expected {
            left_out: Vec::new(),
            profiles: ["mixed".to_owned()].into(),
            triggers: vec!["elected".into(), "other".into()],
        };
        SearchSummary::new(tests, &expected, is_interrupted, &[])
    }

    #[test]
    fn a_search_is_valid_only_with_evidence() {
        let unknown = SearchTestResult { verdict: Verdict::Unknown, ..valid(1, true) };
        for (tests, is_interrupted) in [
            (&[][..], false),
            (&[SearchTestResult { coverage: None, ..valid(1, true) }], false),
            (&[SearchTestResult { profile: "lag".to_owned(), ..valid(1, true) }], false),
            (&[valid(0, true)], false),
            (&[valid(1, true)], true),
            (&[valid(1, true), unknown], false),
        ] {
            assert_eq!(searched(tests, is_interrupted).verdict, Verdict::Unknown);
        }
    }

    #[test]
    fn a_violation_counts_although_the_search_was_interrupted() {
        let found = SearchTestResult { verdict: Verdict::Invalid, ..valid(0, false) };
        assert_eq!(searched(&[found], true).verdict, Verdict::Invalid);
    }

    #[test]
    fn a_test_whose_faults_have_missed_does_not_spoil_the_evidence_of_the_others() {
        let searched = searched(&[valid(1, true), sampled(FaultKind::Kill, 0)], false);
        assert_eq!((searched.verdict, searched.coverage.thin), (Verdict::Valid, 1));
    }

    #[test]
    fn a_test_whose_faults_have_missed_is_no_evidence_for_its_profile_or_its_kind() {
        let other_profile = SearchTestResult { profile: "lag".to_owned(), ..valid(1, true) };
        for tests in
            [[other_profile, sampled(FaultKind::Kill, 0)], [valid(1, true), sampled(FaultKind::Delay, 0)]]
        {
            assert_eq!(searched(&tests, false).verdict, Verdict::Unknown);
        }
    }

    #[test]
    fn a_trigger_is_named_if_it_fired_in_no_test() {
        assert_eq!(Vec::from_iter(searched(&[valid(1, false)], false).never_fired), ["elected"]);
        assert_eq!(Vec::from_iter(searched(&[valid(1, false)], false).not_awaited), ["other"]);
        assert!(searched(&[valid(1, true), valid(1, false)], false).never_fired.is_empty());
    }
}
