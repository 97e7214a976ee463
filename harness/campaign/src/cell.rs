//! The cells of a matrix, and their jobs.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::{CheckerVerdict, Expectation};
use ordalia_history::verdict::Verdict;
use ordalia_store::plan::{Seeds, TestPlan};

/// One cell of the matrix.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// A unique, human-readable name, such as `sim kv --reads lease · register · kill,partition · n3`. A cell
    /// has the same name in every campaign. Paths in the name are relative to the campaign file.
    pub name: String,
    /// The plan of the cell's tests, with their seeds.
    #[serde(flatten)]
    pub plan: TestPlan,
    /// The expected outcome. If absent, every run must be valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expect: Option<Expectation>,
    /// If this cell tests a gate's base commit, the name of the cell with the same tests of the head.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base_of: Option<String>,
}

impl Cell {
    /// Creates a cell whose runs must be valid.
    pub fn new(name: &str, plan: TestPlan) -> Self {
        Self { name: name.to_owned(), plan, expect: None, base_of: None }
    }

    /// Returns the seeds known before the campaign runs. For an open-ended range, this is only the first
    /// seed.
    pub fn planned_seeds(&self) -> Seeds {
        self.plan.seeds.open_start().map_or_else(|| self.plan.seeds.clone(), Seeds::from)
    }

    /// Returns the cell's expectation if the cell must find a violation.
    pub fn expected_violation(&self) -> Option<&Expectation> {
        self.expect.as_ref().filter(|expectation| expectation.violation)
    }

    /// Returns true if these checker verdicts include the expected violation, or any violation if the cell
    /// has no such expectation.
    pub fn is_detected_by(&self, not_valid: &[CheckerVerdict]) -> bool {
        match self.expected_violation() {
            Some(expectation) => expectation.is_found_in(not_valid),
            None => not_valid.iter().any(|found| found.verdict == Verdict::Invalid),
        }
    }
}

/// The plan of a cell with its paths as the campaign in `file` has them. So they do not depend on the working directory.
pub(crate) fn as_written(plan: &TestPlan, file: &Path) -> TestPlan {
    let directory = file.parent().unwrap_or(Path::new(""));
    let relative = |path: &Path| path.strip_prefix(directory).unwrap_or(path).to_owned();

    let mut plan = plan.clone();
    if TestPlan::is_file(&plan.target) {
        plan.target = relative(Path::new(&plan.target)).display().to_string();
    }
    plan.schedule = plan.schedule.as_deref().map(relative);
    plan
}

/// One test of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Job {
    /// The position of the cell in the plan.
    pub cell: usize,
    /// The seed of the test.
    pub seed: u64,
    /// As in [`Row::round`](crate::Row::round).
    pub round: u32,
}

impl Job {
    /// Creates a job of the first round.
    pub fn new(cell: usize, seed: u64) -> Self {
        Self { cell, seed, round: 0 }
    }
}
