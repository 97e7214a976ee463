//! The result of a test that was run through the builder.

use std::fmt;
use std::path::PathBuf;

use ordalia_history::verdict::text::printable;
use ordalia_history::verdict::{Finding, TestVerdict, Verdict};
use ordalia_report::FindingSummary;
use ordalia_store::record::{RunDirectory, read_json};

/// The result of a [`Test`](super::Test) across all of its seeds.
///
/// Its `Display` output describes the finding and how to reproduce it.
#[derive(Clone, Debug)]
#[must_use = "the test may have found a violation; check `verdict` or call `assert_valid`"]
#[non_exhaustive]
pub struct TestReport {
    /// The overall verdict. Only [`Verdict::Valid`] is a pass.
    pub verdict: Verdict,
    /// The run that made the verdict invalid or unknown. `None` if the test passed, or only lacks coverage.
    pub failed_run: Option<FailedRun>,
    /// What the runs, taken together, did not exercise, such as a requested fault that never took effect. Only filled in if no
    /// single run failed.
    pub missing_coverage: Vec<String>,
    description: String,
}

/// A run whose verdict is invalid or unknown.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FailedRun {
    /// The seed that generated the run.
    pub seed: u64,
    /// The findings of all checkers, starting with the violation that the report explains. A simulated violation is shrunk
    /// before they are collected.
    pub findings: Vec<Finding>,
    /// The run directory, with the history and `report/index.html`. `None` if a simulated run was not deterministic.
    pub directory: Option<PathBuf>,
    /// The shell command that runs the test again with only this seed.
    pub command: String,
}

impl TestReport {
    /// Creates the report of a test in which no single run failed.
    pub(super) fn pooled(verdict: Verdict, missing_coverage: Vec<String>) -> Self {
        let mut description = format!("the test is {verdict}");
        if !missing_coverage.is_empty() {
            description += &format!(": {}", missing_coverage.join("\n"));
        }
        Self { verdict, failed_run: None, missing_coverage, description }
    }

    /// Creates the report of a test that `run` decided. `summary` ends with a newline.
    pub(super) fn failed(verdict: Verdict, run: FailedRun, summary: &str) -> Self {
        let description = format!("{summary}reproduce   {}", run.command);
        Self { verdict, failed_run: Some(run), missing_coverage: Vec::new(), description }
    }

    /// Returns the findings of the failed run, violations first. The slice is empty if no run failed.
    pub fn findings(&self) -> &[Finding] {
        self.failed_run.as_ref().map_or(&[], |run| &run.findings)
    }

    /// Asserts that the verdict is valid.
    ///
    /// # Panics
    /// Panics with this report as the message if the verdict is invalid or unknown.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.verdict == Verdict::Valid, "{self}");
    }
}

impl fmt::Display for TestReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Much of the text comes from the nodes, which must not control the terminal.
        f.write_str(&printable(&self.description))
    }
}

/// Collects the findings of all checkers, starting with the one that the run's report explains. The report must already exist.
pub(super) fn findings(run: &RunDirectory, verdict: &TestVerdict) -> Vec<Finding> {
    let mut findings = Vec::new();
    for judgement in verdict.checkers.values() {
        findings.extend_from_slice(&judgement.findings);
    }
    // Only an invalid run has a summary.
    let summary = read_json::<FindingSummary>(&run.file(FindingSummary::FILE), "a finding").ok();
    let explained = summary.and_then(|summary| verdict.checkers.get(&summary.checker)?.main_finding());
    findings.sort_by_key(|finding| (Some(finding) != explained, finding.valid != Verdict::Invalid));
    findings
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use ordalia_history::verdict::Judgement;
    use ordalia_store::record::write_json;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_finding_that_the_report_explains_comes_first() {
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.broken("lost", "a write was lost");
        let checkers = ["first", "second"].map(|name| (name.to_owned(), judgement.clone()));
        let verdict = TestVerdict::compose(BTreeMap::from(checkers));

        let results = tempfile::tempdir().unwrap();
        let run = RunDirectory::create(results.path(), "test", "now", 1).unwrap();
        std::fs::create_dir(run.report().path()).unwrap();
        let summary = json!({"checker": "second", "promised": "", "happened": "", "fault": ""});
        write_json(&run.file(FindingSummary::FILE), &summary).unwrap();

        assert_eq!(findings(&run, &verdict)[0].property, "second");
    }
}
