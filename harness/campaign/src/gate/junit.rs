//! The cells of a gate as test cases.

use std::collections::BTreeMap;

use ordalia_history::verdict::Verdict;

use crate::gate::issue::{GateIssue, GateReport};
use crate::gate::issue_text::IssueText;
use crate::junit::TestCase;

/// Returns a test case for each cell: passed, or failed with all of its issues. A cell without a run is skipped.
pub fn test_cases(report: &GateReport) -> Vec<TestCase> {
    let mut cells: BTreeMap<&str, Vec<&GateIssue>> = BTreeMap::new();
    for cell in &report.cells {
        cells.insert(&cell.cell, Vec::new());
    }
    for issue in &report.issues {
        cells.entry(issue.cell()).or_default().push(issue);
    }

    let mut cases = Vec::new();
    for (cell, issues) in cells {
        let mut case = TestCase::new(cell, report.seconds(Some(cell)));
        let is_not_run = |issue: &&GateIssue| matches!(issue, GateIssue::NotRun { .. });
        case.is_skipped = !issues.is_empty() && issues.iter().all(is_not_run);
        for issue in issues {
            let text = IssueText::new(issue);
            let mut details = text.why;
            if let Some(command) = text.reproduce {
                details += &format!("\nto reproduce: {command}");
            }
            if let Some(link) = report.link(issue) {
                details += &format!("\nreport: {link}");
            }
            case.add_problem(issue.verdict().max(Verdict::Unknown), &text.title, &details);
        }
        cases.push(case);
    }
    cases
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::fixtures::{compared, new_violation};

    #[test]
    fn each_cell_is_a_case() {
        let mut report = GateReport { cells: compared(&["bad", "good"]), ..GateReport::default() };
        report.issues.push(new_violation("bad", "linearizable", "stale"));
        report.issues.push(GateIssue::NotRun { cell: "late".into() });
        let cases = test_cases(&report);
        let outcomes = Vec::from_iter(cases.iter().map(|case| (case.verdict, case.is_skipped)));
        assert_eq!(outcomes, [(Verdict::Invalid, false), (Verdict::Valid, false), (Verdict::Unknown, true)]);
    }
}
