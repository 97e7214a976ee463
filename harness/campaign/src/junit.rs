//! The results of a batch as test cases, which the command line writes in JUnit's XML format.

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;

use crate::{CellSummary, Finding, Summary};

/// One part of a batch that passes or fails on its own: a cell of a campaign, a side of a comparison, or a whole sweep.
#[derive(Clone, Debug, PartialEq)]
pub struct TestCase {
    /// The name, which is the same in every run of the batch.
    pub name: String,
    /// The time spent running the case's tests, in seconds.
    pub seconds: f64,
    /// The worst verdict among the case's problems, or valid if there are none.
    pub verdict: Verdict,
    /// True if none of its tests was run, and that does not fail the batch.
    pub is_skipped: bool,
    /// The title of the worst problem.
    pub message: String,
    /// All problems, as paragraphs.
    pub details: String,
}

impl TestCase {
    /// Creates a passing test case.
    pub fn new(name: &str, seconds: f64) -> Self {
        Self {
            name: name.to_owned(),
            seconds,
            verdict: Verdict::Valid,
            is_skipped: false,
            message: String::new(),
            details: String::new(),
        }
    }

    /// Creates the test case of several runs, from their findings and the requirements that they do not meet together.
    pub fn of_runs(name: &str, seconds: f64, findings: &[Finding], unmet: &[String]) -> Self {
        let mut case = Self::new(name, seconds);
        for Finding { checker, verdict, count, first, .. } in findings {
            let mut details = format!("seed {}: {}", first.seed, first.why);
            if !first.reproduce.is_empty() {
                details += &format!("\nto reproduce: {}", first.reproduce);
            }
            details.extend(first.directory.iter().map(|directory| format!("\nrun: {directory}")));
            case.add_problem(
                *verdict,
                &format!("{checker} is {verdict} in {}", many(*count, "run")),
                &details,
            );
        }
        if case.verdict != Verdict::Invalid {
            for unmet in unmet {
                case.add_problem(Verdict::Unknown, "not tested", unmet.trim_start_matches("not tested: "));
            }
        }
        case
    }

    /// Adds a reason why the test case is unknown or invalid.
    pub fn add_problem(&mut self, verdict: Verdict, title: &str, details: &str) {
        if verdict > self.verdict {
            self.verdict = verdict;
            title.clone_into(&mut self.message);
        }
        if !self.details.is_empty() {
            self.details += "\n\n";
        }
        self.details += &format!("{title}: {details}");
    }
}

impl Summary {
    /// Returns one test case per cell, plus one for campaign-wide problems.
    pub fn test_cases(&self) -> Vec<TestCase> {
        let mut cases: Vec<TestCase> = self.cells.iter().map(CellSummary::test_case).collect();
        let mut whole = TestCase::new(&self.name, 0.0);
        for gap in &self.gaps {
            whole.add_problem(Verdict::Unknown, "results are missing", &gap.to_string());
        }
        for point in &self.not_reached {
            whole.add_problem(Verdict::Unknown, "a coverage point was not reached", point);
        }
        if whole.verdict != Verdict::Valid {
            cases.push(whole);
        }
        cases
    }
}

impl CellSummary {
    fn test_case(&self) -> TestCase {
        let seconds = self.wall_ms as f64 / 1e3;
        if self.cell.expected_violation().is_none() {
            return TestCase::of_runs(&self.cell.name, seconds, &self.findings, self.unmet());
        }
        let mut case = TestCase::new(&self.cell.name, seconds);
        if let Some(why) = self.missed_expectation() {
            case.add_problem(self.verdict, "the expected violation is missing", &why);
        }
        case
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unmet_requirement_is_introduced_once() {
        let case = TestCase::of_runs("search", 1.0, &[], &["not tested: a failover".to_owned()]);
        assert_eq!(case.details, "not tested: a failover");
    }
}
