//! How the page of a campaign shows a run: the sign of its verdict, and the link to its report.

/// The relative path from a campaign's directory to the results directory.
const TO_RESULTS: &str = "../../..";

/// The address of a run's report, relative to the campaign's page. `checker` has not found the run valid.
pub(super) fn report_of(directory: &str, checker: Option<&str>) -> String {
    format!("{TO_RESULTS}/{}", ordalia_campaign::link_to_run(directory, checker))
}
