//! Writes test cases in JUnit's XML format, which most continuous integration servers can display.

use std::time::Duration;

use ordalia_campaign::junit::TestCase;
use ordalia_checker::Verdict;
use quick_junit::{NonSuccessKind, Report, TestCaseStatus, TestSuite};

const SUITE: &str = "ordalia";

/// Formats one test suite. An invalid case is a failure, and an unknown one is an error.
pub fn render(cases: Vec<TestCase>) -> anyhow::Result<String> {
    let mut suite = TestSuite::new(SUITE);
    for case in cases {
        let mut status = match case.verdict {
            _ if case.is_skipped => TestCaseStatus::skipped(),
            Verdict::Valid => TestCaseStatus::success(),
            Verdict::Unknown => TestCaseStatus::non_success(NonSuccessKind::Error),
            Verdict::Invalid => TestCaseStatus::non_success(NonSuccessKind::Failure),
        };
        status.set_message(legal(&case.message)).set_description(legal(&case.details));

        let mut written = quick_junit::TestCase::new(legal(&case.name), status);
        written.set_classname(SUITE).set_time(Duration::try_from_secs_f64(case.seconds).unwrap_or_default());
        suite.add_test_case(written);
    }
    let mut report = Report::new(SUITE);
    report.add_test_suite(suite);
    Ok(report.to_string()?)
}

/// Replaces the two characters that XML 1.0 forbids besides the control characters, which quick-junit removes.
fn legal(text: &str) -> String {
    text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_an_invalid_nor_an_unknown_case_passes() {
        let case = |verdict| {
            let mut case = TestCase::new("a & b", 1.0);
            case.add_problem(verdict, "found", "1 < 2\u{1}");
            case
        };
        let xml =
            render(vec![TestCase::new("good", 0.0), case(Verdict::Invalid), case(Verdict::Unknown)]).unwrap();
        assert!(
            xml.contains(r#"tests="3""#) && xml.contains(r#"failures="1""#) && xml.contains(r#"errors="1""#),
            "{xml}"
        );
        assert!(xml.contains(r#"<failure message="found">found: 1 &lt; 2</failure>"#), "{xml}");
    }

    #[test]
    fn only_characters_that_xml_allows_are_written() {
        let all: String = ('\0'..='\u{10001}').collect();
        let mut case = TestCase::new(&all, 1.0);
        case.add_problem(Verdict::Invalid, &all, &all);
        let xml = render(vec![case]).unwrap();
        let is_allowed = |c| matches!(c, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..);
        assert_eq!(xml.chars().find(|&c| !is_allowed(c)), None);
    }
}
