//! How the page of a campaign shows a run: the sign of its verdict, and the link to its report.

/// The relative path from a campaign's directory to the results directory.
const TO_RESULTS: &str = "../../..";

/// The address of a run's report, relative to the campaign's page.
pub(super) fn report_of(directory: &str) -> String {
    format!("{TO_RESULTS}/{directory}/report/index.html")
}
