//! The verdict that a cell is expected to have: for planted bugs, claims, and published bugs of other systems.

use std::fmt;

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};

use crate::CheckerVerdict;

/// The expected outcome of a cell's runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Expectation {
    /// True if the cell must find a violation. Otherwise all of its runs must be valid.
    pub violation: bool,
    /// For a violation, one of these checkers must find it. Otherwise each of them must judge every run. If empty, any checker
    /// will do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checkers: Vec<String>,
    /// The minimum fraction of seeds that must find the violation, greater than 0 and at most 1. If absent,
    /// the cell stops at the first seed that finds it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
}

impl Expectation {
    /// Expects a violation in at least one run, from any checker.
    pub fn any_violation() -> Self {
        Self { violation: true, ..Self::default() }
    }

    /// Returns true if these checker verdicts include the expected violation.
    pub fn is_found_in(&self, not_valid: &[CheckerVerdict]) -> bool {
        let is_expected =
            |found: &CheckerVerdict| self.checkers.is_empty() || self.checkers.contains(&found.checker);
        self.violation
            && not_valid.iter().any(|found| found.verdict == Verdict::Invalid && is_expected(found))
    }

    /// Returns how many runs must find the violation in a cell with `seeds` seeds.
    pub fn required_runs(&self, seeds: u64) -> u64 {
        // The small margin keeps a product such as 0.7 × 10 from being rounded up to 8.
        let by_rate = (self.rate.unwrap_or(0.0) * seeds as f64 - 1e-9).ceil();
        (by_rate as u64).max(1)
    }

    /// The verdict on a cell that must find a violation. `found` of its seeds have found it, and `undecided` were unknown or
    /// were not run.
    pub(crate) fn judge(&self, seeds: u64, found: u64, undecided: u64) -> Verdict {
        let required = self.required_runs(seeds);
        if found >= required {
            Verdict::Valid
        } else if found + undecided >= required {
            Verdict::Unknown
        } else {
            Verdict::Invalid
        }
    }
}

impl fmt::Display for Expectation {
    /// `a violation of linearizable in 80 % of the runs`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.violation {
            return f.write_str("valid runs");
        }
        f.write_str("a violation")?;
        if !self.checkers.is_empty() {
            write!(f, " of {}", self.checkers.join(" or "))?;
        }
        match self.rate {
            Some(rate) => write!(f, " in {:.0} % of the runs", rate * 100.0),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_violation_of_an_expected_checker_counts() {
        let expectation = Expectation { checkers: vec!["order".to_owned()], ..Expectation::any_violation() };
        let is_found = |checker, verdict| {
            expectation.is_found_in(&[CheckerVerdict::new(checker, verdict, String::new())])
        };
        assert!(is_found("order", Verdict::Invalid));
        assert!(!is_found("order", Verdict::Unknown));
        assert!(!is_found("other", Verdict::Invalid));
    }

    #[test]
    fn a_rate_is_missed_only_if_the_undecided_runs_could_not_reach_it() {
        let expectation = Expectation { rate: Some(0.7), ..Expectation::any_violation() };
        assert_eq!(expectation.judge(10, 7, 0), Verdict::Valid);
        assert_eq!(expectation.judge(10, 6, 1), Verdict::Unknown);
        assert_eq!(expectation.judge(10, 6, 0), Verdict::Invalid);
    }
}
