//! What a search has found, and what it has not tested.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_campaign::junit::TestCase;
use ordalia_checker::Verdict;
use ordalia_explore::Progress;
use serde::{Deserialize, Serialize};

use super::Tested;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Searched {
    /// The worst verdict of a test. It is at least unknown if something was not tested, or if the search was interrupted.
    pub verdict: Verdict,
    /// The number of tests, without the branches that have found nothing.
    pub tests: usize,
    /// The number of tests, with all branches and all tests with random moves.
    pub all_tests: u64,
    /// The first invalid test.
    pub finding: Option<Tested>,
    /// The unknown tests, without those that have missed.
    pub unknown: Vec<Tested>,
    /// The seeds of the tests whose drawn faults have all missed. They say nothing about the system, so they count neither for nor
    /// against it, and their profiles need another test.
    pub missed: Vec<u64>,
    /// What no test has shown, each as a sentence.
    pub not_tested: Vec<String>,
    /// The faults that no test could draw, each group with its reason.
    pub left_out: Vec<String>,
    /// The number of failovers under load in all tests. `None` if the system has no leader.
    pub failovers: Option<u64>,
    /// The number of tests of each profile.
    pub profiles: BTreeMap<String, u64>,
    /// The number of faults of each kind that had an effect.
    pub effective: BTreeMap<String, u64>,
    /// The triggers for which faults waited, but that fired in no test.
    pub never_fired: BTreeSet<String>,
    /// The triggers of the target file for which no fault has waited.
    pub not_awaited: BTreeSet<String>,
    /// The branches and the behaviours over time, if the search has branched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// The time until the last test ended, in milliseconds.
    pub wall_ms: u64,
    /// Whether the search was interrupted before a finding. The same search then goes on.
    pub is_interrupted: bool,
}

/// What a search is expected to try.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Expected {
    /// The profiles of the target. Empty if the search was not to choose faults.
    pub profiles: BTreeSet<String>,
    /// The faults that no test draws, each group with its reason.
    pub left_out: Vec<String>,
    /// The triggers that the target file declares.
    pub triggers: Vec<String>,
    /// How far its branching has come. `None` if it does not branch.
    #[serde(default)]
    pub progress: Option<Progress>,
}

impl Searched {
    /// The whole search as one test case with this name.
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
            for what in &self.not_tested {
                case.add_problem(Verdict::Unknown, "not tested", what);
            }
        }
        if self.is_interrupted {
            case.add_problem(Verdict::Unknown, "interrupted", "the same command goes on");
        }
        case
    }

    pub(super) fn new(all_tests: &[Tested], expected: &Expected, is_interrupted: bool) -> Self {
        let tests = &Vec::from_iter(all_tests.iter().filter(|tested| tested.counts()).cloned())[..];

        // Count the tests of each profile and the effective faults of each kind, and note which triggers have ever fired.
        let mut profiles = BTreeMap::new();
        let mut effective = BTreeMap::<_, u64>::new();
        let mut triggers = BTreeMap::new();
        for tested in tests {
            if !tested.has_missed {
                *profiles.entry(tested.profile.clone()).or_default() += 1;
            }
            for (kind, count) in &tested.effective {
                let sum = effective.entry(kind.clone()).or_default();
                *sum = sum.saturating_add(*count);
            }
            for (name, has_fired) in &tested.triggers {
                *triggers.entry(name).or_insert(false) |= has_fired;
            }
        }

        // A search that has a finding does not count as interrupted. One that was interrupted or has gaps is at best
        // unknown.
        let judged = tests.iter().filter(|tested| !tested.has_missed);
        let with = |verdict| judged.clone().filter(move |tested| tested.verdict == verdict);
        let finding = with(Verdict::Invalid).next().cloned();
        let is_interrupted = is_interrupted && finding.is_none();
        let not_tested = not_tested(tests, &effective, expected);
        let min_verdict =
            if is_interrupted || !not_tested.is_empty() { Verdict::Unknown } else { Verdict::Valid };
        Self {
            verdict: judged.clone().map(|tested| tested.verdict).fold(min_verdict, Verdict::max),
            tests: tests.len(),
            all_tests: count_all(tests, expected.progress.as_ref()),
            finding,
            unknown: with(Verdict::Unknown).cloned().collect(),
            missed: tests.iter().filter(|tested| tested.has_missed).map(|tested| tested.seed).collect(),
            not_tested,
            left_out: expected.left_out.clone(),
            failovers: tests.iter().filter_map(|tested| tested.failovers).reduce(u64::saturating_add),
            profiles,
            effective,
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
            progress: expected.progress.clone(),
            wall_ms: all_tests.last().map_or(0, |last| last.after_ms),
            is_interrupted,
        }
    }
}

/// The number of plain tests, and of the others that the progress has counted.
fn count_all(tests: &[Tested], progress: Option<&Progress>) -> u64 {
    let plain = tests.iter().filter(|tested| tested.branch.is_none()).count() as u64;
    let Some(progress) = progress else { return plain };
    plain.saturating_add(progress.branches).saturating_add(progress.move_tests)
}

fn not_tested(tests: &[Tested], effective: &BTreeMap<String, u64>, expected: &Expected) -> Vec<String> {
    let missed = effective.iter().filter(|(_, count)| **count == 0);
    let mut gaps =
        Vec::from_iter(missed.map(|(kind, _)| format!("no {kind} fault had an effect in any test")));
    let is_untried = |name: &&str| tests.iter().all(|tested| tested.has_missed || tested.profile != *name);
    let untried = Vec::from_iter(expected.profiles.iter().map(String::as_str).filter(is_untried));
    if tests.is_empty() || !expected.profiles.is_empty() && effective.is_empty() {
        gaps.push("no test with faults was completed; give the search more time".to_owned());
    } else if !untried.is_empty() {
        gaps.push(format!("these profiles had no test: {}; give the search more time", untried.join(", ")));
    }
    let is_failover_missing = |tested: &Tested| tested.failovers.is_none_or(|count| count == 0);
    if tests.iter().any(|tested| tested.was_failover_due) && tests.iter().all(is_failover_missing) {
        gaps.push(
            "no test had a failover under load; if the system has none, set failover-time = \"none\""
                .to_owned(),
        );
    }
    if tests.iter().filter_map(|tested| tested.has_compared_states).max() == Some(false) {
        gaps.push(
            "no test has compared the states of all replicas; `target check` shows what [state] selects"
                .to_owned(),
        );
    }
    gaps
}

#[cfg(test)]
mod tests {
    use super::*;

    fn valid(kills: u64, has_fired: bool) -> Tested {
        let effective = [("kill".to_owned(), kills)].into();
        let triggers = [("elected".to_owned(), has_fired)].into();
        Tested { verdict: Verdict::Valid, effective, triggers, ..Tested::new(0, "mixed", 0) }
    }

    fn searched(tests: &[Tested], is_interrupted: bool) -> Searched {
        let expected = Expected {
            progress: None,
            left_out: Vec::new(),
            profiles: ["mixed".to_owned()].into(),
            triggers: vec!["elected".into(), "other".into()],
        };
        Searched::new(tests, &expected, is_interrupted)
    }

    #[test]
    fn a_search_is_valid_only_with_evidence() {
        let verdict = |tests: &[Tested], is_interrupted| searched(tests, is_interrupted).verdict;
        assert_eq!(verdict(&[valid(0, false), valid(1, false)], false), Verdict::Valid);
        let unknown = Tested { verdict: Verdict::Unknown, ..valid(1, true) };
        for (tests, is_interrupted) in [
            (&[][..], false),
            (&[Tested { effective: BTreeMap::new(), ..valid(1, true) }], false),
            (&[Tested { has_compared_states: Some(false), ..valid(1, true) }], false),
            (&[Tested { profile: "lag".to_owned(), ..valid(1, true) }], false),
            (&[valid(0, true)], false),
            (&[valid(1, true)], true),
            (&[valid(1, true), unknown], false),
        ] {
            assert_eq!(verdict(tests, is_interrupted), Verdict::Unknown);
        }
        assert_eq!(
            verdict(&[Tested { verdict: Verdict::Invalid, ..valid(0, false) }], true),
            Verdict::Invalid
        );
    }

    fn missed(profile: &str, kind: &str) -> Tested {
        Tested { has_missed: true, effective: [(kind.to_owned(), 0)].into(), ..Tested::new(7, profile, 0) }
    }

    #[test]
    fn a_test_whose_faults_have_missed_does_not_spoil_the_evidence_of_the_others() {
        let searched = searched(&[valid(1, true), missed("mixed", "kill")], false);
        assert_eq!((searched.verdict, searched.missed), (Verdict::Valid, vec![7]));
    }

    #[test]
    fn a_test_whose_faults_have_missed_is_no_evidence() {
        let other_profile = Tested { profile: "lag".to_owned(), ..valid(1, true) };
        for tests in [[other_profile, missed("mixed", "kill")], [valid(1, true), missed("mixed", "delay")]] {
            assert_eq!(searched(&tests, false).verdict, Verdict::Unknown);
        }
    }

    #[test]
    fn a_branch_with_a_finding_is_counted_once() {
        let found = Tested { branch: Some(7), verdict: Verdict::Invalid, ..valid(1, true) };
        let progress = Progress { branches: 3, move_tests: 2, ..Progress::default() };
        let expected = Expected { progress: Some(progress), ..Expected::default() };
        assert_eq!(Searched::new(&[valid(1, true), found], &expected, false).all_tests, 6);
    }

    #[test]
    fn a_trigger_is_named_if_it_fired_in_no_test() {
        assert_eq!(Vec::from_iter(searched(&[valid(1, false)], false).never_fired), ["elected"]);
        assert_eq!(Vec::from_iter(searched(&[valid(1, false)], false).not_awaited), ["other"]);
        assert!(searched(&[valid(1, true), valid(1, false)], false).never_fired.is_empty());
    }
}
