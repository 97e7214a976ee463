//! One test of a search: a line of its journal, and of the result of a shard.

use std::collections::BTreeMap;
use std::path::PathBuf;

use ordalia_campaign::not_valid;
use ordalia_campaign::shard::TestResult;
use ordalia_checker::Verdict;
use ordalia_judge::{Coverage, FaultLimitations, RunVerdict};
use ordalia_runner::TestSettings;
use serde::{Deserialize, Serialize};

/// The result of one test in a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchTestResult {
    /// The seed from which the test's settings were sampled.
    pub seed: u64,
    /// The name of the test's profile.
    pub profile: String,
    /// The verdict. A test that could not be completed is unknown.
    pub verdict: Verdict,
    /// The checker and the reason, unless it is valid.
    pub why: Option<String>,
    /// The run directory. Valid runs are not kept.
    pub run: Option<PathBuf>,
    /// The time from the start of the search to the end of the test, in milliseconds.
    pub after_ms: u64,
    /// The test's requirements and evidence, or `None` if it could not be completed.
    pub coverage: Option<Coverage>,
    /// For each trigger in its schedule, whether it fired.
    pub triggers: BTreeMap<String, bool>,
}

impl SearchTestResult {
    /// A test without a verdict so far.
    pub(super) fn new(seed: u64, profile: &str, after_ms: u64) -> Self {
        Self {
            seed,
            profile: profile.to_owned(),
            verdict: Verdict::Unknown,
            why: None,
            run: None,
            after_ms,
            coverage: None,
            triggers: BTreeMap::new(),
        }
    }

    /// Returns true if the verdict is unknown only for lack of evidence that other tests can provide.
    pub fn is_thin(&self) -> bool {
        self.coverage.as_ref().is_some_and(|coverage| coverage.is_thin)
    }

    /// Takes over the verdict on a run with these settings, and its evidence of what was tested.
    pub(super) fn add_verdict(&mut self, verdict: &RunVerdict, settings: &TestSettings) {
        self.verdict = verdict.valid;
        self.why = not_valid(verdict).first().map(|worst| format!("{}: {}", worst.checker, worst.why));
        self.coverage = Some(verdict.coverage().clone());

        let never_fired = FaultLimitations::from_verdict(verdict).never_fired;
        for fault in &settings.schedule.faults {
            for trigger in fault.triggers() {
                self.triggers.insert(trigger.to_owned(), !never_fired.contains(trigger));
            }
        }
    }
}

impl TestResult for SearchTestResult {
    type Id = u64;

    fn id(&self) -> Self::Id {
        self.seed
    }

    fn verdict(&self) -> Verdict {
        self.verdict
    }

    fn is_judged(&self) -> bool {
        !self.is_thin()
    }
}
