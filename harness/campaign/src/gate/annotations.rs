//! Annotations for GitHub Actions, which reads them from the standard output.
//!
//! Each is a line `::error title=TITLE::MESSAGE`. `%`, carriage return and line feed are escaped as in URLs. In
//! titles, colon and comma are escaped too (GitHub, *Workflow commands for GitHub Actions*).

use ordalia_history::verdict::Verdict;

use crate::gate::issue::{GateIssue, GateReport};
use crate::gate::issue_text::{IssueText, short};

/// Returns one annotation per issue: an error for a regression, or a warning for an unknown result.
pub fn annotations(report: &GateReport) -> Vec<String> {
    report.issues.iter().map(annotation).collect()
}

fn annotation(issue: &GateIssue) -> String {
    let text = IssueText::new(issue);
    let level = if issue.verdict() == Verdict::Invalid { "error" } else { "warning" };
    let reproduce = text.reproduce.map(|command| format!("\nto reproduce: {command}")).unwrap_or_default();
    let message = format!("{}: {}{reproduce}", issue.cell(), short(&text.why, 1000));
    format!("::{level} title={}::{}", property(&text.title), data(&message))
}

fn data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::fixtures::new_violation;

    #[test]
    fn a_violation_is_an_error_on_one_line() {
        let mut report = GateReport::default();
        report.issues.push(new_violation("sim raft-kv", "linearizable", "key k: 50 %\nstale"));
        let lines = annotations(&report);
        assert_eq!(
            lines,
            [concat!(
                "::error title=linearizable found a violation::sim raft-kv: key k: 50 %25 stale (seed 7, 1 of 3 runs)",
                "%0Ato reproduce: ordalia sim raft-kv --seed 7"
            )]
        );
    }
}
