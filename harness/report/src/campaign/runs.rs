//! How the page of a campaign shows a run: the sign of its verdict, and the link to its report.

use ordalia_history::verdict::Verdict;

/// The relative path from a campaign's directory to the results directory.
const TO_RESULTS: &str = "../../..";

/// The CSS class and the sign of a verdict.
pub(super) fn appearance(verdict: Verdict) -> (&'static str, &'static str) {
    match verdict {
        Verdict::Valid => ("valid", "✓"),
        Verdict::Invalid => ("invalid", "✕"),
        Verdict::Unknown => ("unknown", "?"),
    }
}

/// The address of a run's report, relative to the campaign's page.
pub(super) fn report_of(directory: &str) -> String {
    format!("{TO_RESULTS}/{directory}/report/index.html")
}
