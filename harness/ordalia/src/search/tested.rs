//! One test of a search: a line of its journal, and of the result of a shard.

use std::collections::BTreeMap;
use std::path::PathBuf;

use ordalia_campaign::not_valid;
use ordalia_campaign::shard::TestResult;
use ordalia_checker::{TestVerdict, Verdict};
use ordalia_judge::{FAILED_FAULTS, LEFT_OUT, NEVER_FIRED, STATUS};
use ordalia_runner::TestSettings;
use serde::{Deserialize, Serialize};

/// One test of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tested {
    /// The seed from which its settings were drawn.
    pub seed: u64,
    /// For a branch, the seed of its last point; 0 for a test of random moves. `None` for the plain test of the seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub branch: Option<u64>,
    /// The name of its profile.
    pub profile: String,
    /// The verdict. A test that could not be completed is unknown.
    pub verdict: Verdict,
    /// The checker and the reason, unless it is valid.
    pub why: Option<String>,
    /// Its directory. Only runs that are not valid are kept.
    pub run: Option<PathBuf>,
    /// The time from the start of the search to the end of the test, in milliseconds.
    pub after_ms: u64,
    /// For each kind of fault in its schedule, how many had an effect.
    pub effective: BTreeMap<String, u64>,
    /// Whether it is unknown only because all of its drawn faults have missed, for example on a link without traffic.
    #[serde(default)]
    pub has_missed: bool,
    /// The number of failovers under load; `None` if the system has no leader.
    pub failovers: Option<u64>,
    /// Whether one of its faults was meant to cause a failover.
    pub was_failover_due: bool,
    /// For each trigger in its schedule, whether it fired.
    pub triggers: BTreeMap<String, bool>,
    /// Whether the states of all replicas were compared; `None` if the target gives none.
    pub has_compared_states: Option<bool>,
}

impl Tested {
    /// A test without a verdict so far.
    pub(super) fn new(seed: u64, profile: &str, after_ms: u64) -> Self {
        Self {
            seed,
            branch: None,
            profile: profile.to_owned(),
            verdict: Verdict::Unknown,
            why: None,
            run: None,
            after_ms,
            effective: BTreeMap::new(),
            has_missed: false,
            failovers: None,
            was_failover_due: false,
            triggers: BTreeMap::new(),
            has_compared_states: None,
        }
    }

    /// Whether its verdict counts for that of the search. A branch can find a violation, but is often too short to prove anything.
    pub(super) fn counts(&self) -> bool {
        self.branch.is_none() || self.verdict == Verdict::Invalid
    }

    /// Takes over the verdict on a run with these settings, and its evidence of what was tested.
    pub(super) fn add_verdict(&mut self, verdict: &TestVerdict, settings: &TestSettings) {
        let doubts = not_valid(verdict);
        self.verdict = verdict.valid;
        self.why = doubts.first().map(|worst| format!("{}: {}", worst.checker, worst.why));

        let detail = |checker: &str, name: &str| verdict.checkers.get(checker)?.details.get(name);
        if let Some(counts) = detail("faults", "effective") {
            self.effective = BTreeMap::deserialize(counts).unwrap_or_default();
        }
        let has_no_effect = !self.effective.is_empty() && self.effective.values().all(|count| *count == 0);
        let is_only_doubt =
            self.verdict == Verdict::Unknown && doubts.iter().all(|doubt| doubt.checker == "faults");
        let has_failed_injector = detail("faults", FAILED_FAULTS).is_some();
        self.has_missed = settings.has_drawn_kinds && has_no_effect && is_only_doubt && !has_failed_injector;
        if let Some(stakes) = ordalia_judge::Stakes::from_verdict(verdict) {
            self.failovers = stakes.failovers;
            self.was_failover_due = stakes.was_failover_due;
        }
        let never_fired =
            detail("faults", NEVER_FIRED).and_then(|names| Vec::<String>::deserialize(names).ok());
        let never_fired = never_fired.unwrap_or_default();
        for fault in &settings.schedule.faults {
            for trigger in fault.triggers() {
                self.triggers.insert(trigger.to_owned(), !never_fired.iter().any(|name| name == trigger));
            }
        }
        if let Some(compared) = detail(STATUS, "states_compared") {
            self.has_compared_states = Some(compared != 0 && detail(STATUS, LEFT_OUT).is_none());
        }
    }
}

impl TestResult for Tested {
    type Id = (u64, Option<u64>);

    fn id(&self) -> Self::Id {
        (self.seed, self.branch)
    }

    fn verdict(&self) -> Verdict {
        self.verdict
    }

    fn is_judged(&self) -> bool {
        self.counts() && !self.has_missed
    }
}
