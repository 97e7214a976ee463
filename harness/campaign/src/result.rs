//! The result of a job.

use std::collections::BTreeSet;

use ordalia_history::verdict::details::FailureKinds;
use ordalia_history::verdict::{Failure, Judgement, TestVerdict, Verdict};
use ordalia_judge::{COVERAGE, Coverage};
use serde::{Deserialize, Serialize};

use ordalia_store::metrics::Metrics;

/// What stands for the name of a checker if a test could not be completed.
pub const HARNESS: &str = "harness";

/// The verdict of one checker that did not find a run valid, with its reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckerVerdict {
    /// The name of the checker. `harness` if the test could not be completed.
    pub checker: String,
    /// The verdict of the checker: unknown or invalid.
    pub verdict: Verdict,
    /// The kinds of the checker's findings that have this verdict, such as `stale-read`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub kinds: BTreeSet<String>,
    /// The first reason that the checker gave. Empty if it gave none.
    pub why: String,
    /// What the checker's main violation is. Absent for an unknown verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Box<Diagnosis>>,
}

/// The kind of a violation, and its likely cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The kind of the finding, such as `lost-write`.
    pub kind: String,
    /// The kind of the suspected fault. Absent if no fault can have caused the finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<String>,
}

impl CheckerVerdict {
    /// A verdict that no finding with a kind explains.
    pub fn new(checker: &str, verdict: Verdict, why: String) -> Self {
        Self { checker: checker.to_owned(), verdict, kinds: BTreeSet::new(), why, diagnosis: None }
    }

    fn from_judgement(checker: &str, judgement: &Judgement) -> Self {
        let why = judgement.main_finding().map(ToString::to_string).unwrap_or_default();
        let mut checked = Self::new(checker, judgement.valid, why);
        for finding in &judgement.findings {
            if finding.valid == judgement.valid {
                checked.kinds.insert(finding.kind.clone());
            }
        }
        if let Some(FailureKinds { failure_kinds }) = judgement.get() {
            checked.kinds.extend(failure_kinds);
        }
        // This is the kind of all further failures, and of those without a simple explanation. It names no defect.
        checked.kinds.remove(Failure::UNEXPLAINED);
        if let Some(main) = judgement.main_finding().filter(|main| main.valid == Verdict::Invalid) {
            let kind = checked.kinds.get(&main.kind).or(checked.kinds.first()).unwrap_or(&main.kind).clone();
            checked.diagnosis = Some(Box::new(Diagnosis { kind, fault: main.suspect.clone() }));
        }
        checked
    }
}

/// The result of a job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobResult {
    /// The verdict on the run.
    pub verdict: Verdict,
    /// The verdicts of the checkers that did not find the run valid, the worst first. Empty if the run is valid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_valid: Vec<CheckerVerdict>,
    /// The run's directory, relative to the directory of results. Absent if the run was not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// The command that repeats the run.
    pub repeat: String,
    /// The duration of the job, in milliseconds of real time.
    pub wall_ms: u64,
    /// The metrics of the run. Absent if the test could not be completed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<Metrics>,
    /// The coverage points that the run did not reach. Present only if the campaign demands coverage points.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_reached: Option<Vec<String>>,
    /// The run's requirements and its evidence. Absent if the test could not be completed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coverage: Option<Coverage>,
}

impl JobResult {
    /// Whether the run is unknown only because it lacks evidence that the other runs of its cell can provide.
    pub fn is_thin(&self) -> bool {
        self.verdict == Verdict::Unknown && self.coverage.as_ref().is_some_and(|coverage| coverage.is_thin)
    }

    /// The result of a test that the harness could not complete. Its verdict is unknown.
    pub fn failed(why: String, directory: Option<String>, repeat: String, wall_ms: u64) -> Self {
        let checked = CheckerVerdict::new(HARNESS, Verdict::Unknown, why);
        Self {
            verdict: Verdict::Unknown,
            not_valid: vec![checked],
            directory,
            repeat,
            wall_ms,
            metrics: None,
            not_reached: None,
            coverage: None,
        }
    }
}

/// The verdicts of the checkers that did not find a run valid, the worst first, then by name. Missing coverage comes after
/// the other unknown verdicts, which often explain it.
pub fn not_valid(verdict: &TestVerdict) -> Vec<CheckerVerdict> {
    let judgements = verdict.checkers.iter().filter(|(_, judgement)| judgement.valid != Verdict::Valid);
    let mut not_valid: Vec<CheckerVerdict> =
        judgements.map(|(checker, judgement)| CheckerVerdict::from_judgement(checker, judgement)).collect();
    not_valid.sort_by_key(|checked| (std::cmp::Reverse(checked.verdict), checked.checker == COVERAGE));
    not_valid
}

/// The path to link to for a stored run, given the checker with the worst verdict. That is the report of the run, or the
/// directory with the logs if the test could not be completed, because such a test has no report.
pub fn link_to_run(directory: &str, checker: Option<&str>) -> String {
    if checker == Some(HARNESS) {
        return format!("{directory}/");
    }
    format!("{directory}/report/index.html")
}

/// The metrics, if they can be written to a file. JSON has no infinite numbers, and the journal must be readable.
pub fn storable(metrics: Metrics) -> Option<Metrics> {
    let text = serde_json::to_string(&metrics).ok()?;
    serde_json::from_str::<Metrics>(&text).is_ok().then_some(metrics)
}
