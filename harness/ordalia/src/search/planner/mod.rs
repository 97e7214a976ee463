//! Chooses each test of a search so that it covers what has been exercised least.
//!
//! The planner first runs everything once: each scenario, each tolerated fault and each workload. After that, the scenario that
//! has had the least time is next. Throughout, the [main](Scenario::is_main) scenarios get half of the time. Each new test of a
//! scenario gets a workload and further faults that the scenario has not met yet, and its [magnitudes](magnitudes) grow.
//!
//! The planner reads the ledger that decides the verdict. It retries an open goal at once, and gives more time to the scenarios
//! and workloads that could close any other open row.
//!
//! A choice depends only on the space and on the earlier tests, so a resumed search continues where it stopped.

mod choice;
mod goal;
mod magnitudes;
#[cfg(test)]
mod tests;

use std::time::Duration;

use ordalia_judge::{Ledger, Requirement};

pub use choice::{Magnitude, TestChoice};
pub(super) use goal::Goal;

use super::SearchTestResult;
use crate::run::{CoveredWorkload, Focus, Scenario, TestSpace};

/// How often a goal is tried ahead of its turn. A fault that can never take effect must not use up the budget.
const MAX_EARLY_ATTEMPTS: usize = 2;
/// The most faults that a test adds to its scenario. Each makes the test longer, but costs less than a test of its own.
const MAX_ADDED_FAULTS: usize = 4;
/// The time that a running test is expected to take, in milliseconds.
const RUNNING_TEST_MS: u64 = 15_000;
/// How much larger the share of a scenario or workload is while the ledger lacks evidence that its tests ask for.
const OPEN_WEIGHT: u64 = 2;
/// A common multiple of the weights of all workloads, which keeps their shares whole numbers.
const SHARE_UNIT: u64 = 4 * OPEN_WEIGHT;
/// The scenario name of a probe, which belongs to no scenario.
const PROBE: &str = "probe";

/// An earlier test.
#[derive(Clone, Copy)]
pub(super) struct Attempt<'a> {
    pub choice: &'a TestChoice,
    /// `None` while the test is running. It is then expected to succeed, so that parallel tests differ.
    pub result: Option<&'a SearchTestResult>,
}

/// What restricts the magnitudes of the next test.
pub(super) struct Limits<'a> {
    /// The rest of the budget.
    pub remaining: Duration,
    /// The default size of the cluster.
    pub nodes: u16,
    /// False if the user has set the length of the tests or of their faults.
    pub may_choose_times: bool,
    /// False if the user has set the preload.
    pub may_choose_volume: bool,
    /// Whether the disk has room for this many bytes of values.
    pub has_room_for: &'a dyn Fn(u64) -> bool,
}

/// The state from which the next test is chosen.
pub(super) struct Planner<'a> {
    pub space: &'a TestSpace,
    pub ledger: &'a Ledger,
    pub attempts: &'a [Attempt<'a>],
    pub limits: Limits<'a>,
}

impl Planner<'_> {
    /// Chooses the next test.
    pub fn choose(&self) -> TestChoice {
        let scenario = self.scenario();
        let magnitude = self.magnitude(scenario);
        let workload = self.workload(scenario, magnitude).name.clone();
        if let Some(Magnitude::ValueProbe(_)) = magnitude {
            return TestChoice { scenario: PROBE.to_owned(), workload, magnitude, ..TestChoice::default() };
        }

        let mut faults = scenario.needs.clone();
        faults.extend(self.added_faults(scenario));
        if self.has_background(scenario) {
            faults.extend(Vec::from_iter(
                scenario.companions.iter().filter(|name| !faults.contains(name)).cloned(),
            ));
        }
        // Keepalives, long polls and idle timeouts act only on connections that wait, so every other outage hits an idle system.
        let is_quiet =
            scenario.focus == Focus::Outage && self.attempts_of(scenario).count().is_multiple_of(2);
        TestChoice {
            scenario: scenario.name.clone(),
            workload,
            faults,
            magnitude,
            is_quiet,
            has_small_preload: scenario.focus == Focus::Elections && self.limits.may_choose_volume,
            is_replaced: false,
        }
    }

    /// A main scenario if they are behind, or else an urgent one, or else the one that has had the least time.
    fn scenario(&self) -> &Scenario {
        let possible = self.space.scenarios.iter().filter(|scenario| match scenario.focus {
            Focus::Outage => self.limits.may_choose_times,
            Focus::Compaction => self.needs_volume_to_compact(scenario),
            _ => true,
        });
        let (main, others): (Vec<_>, Vec<_>) = possible.partition(|scenario| scenario.is_main);
        let total_ms =
            |scenarios: &[&Scenario]| scenarios.iter().map(|scenario| self.spent_ms(scenario)).sum::<u64>();
        let is_main = match (total_ms(&main), total_ms(&others)) {
            _ if main.is_empty() || others.is_empty() => others.is_empty(),
            (0, 0) => self.space.scenarios[0].is_main,
            (main_ms, others_ms) => main_ms < others_ms,
        };
        let scenarios = if is_main { main } else { others };
        let scenario = scenarios.into_iter().min_by_key(|scenario| {
            let weight =
                self.open_weight(|choice, row| choice.scenario == scenario.name && !row.is_per_workload());
            (!self.is_urgent(scenario), self.spent_ms(scenario).div_ceil(weight))
        });
        scenario.expect("every space has a scenario that is always possible")
    }

    /// Whether a scenario is required and has not been run successfully, or has a fault that has never taken effect.
    fn is_urgent(&self, scenario: &Scenario) -> bool {
        let count = self.attempts_of(scenario).count();
        // These reach magnitudes that no other scenario has early.
        if matches!(scenario.focus, Focus::Outage | Focus::Compaction) {
            return count == 0;
        }
        // The first test only shows how many keys the second can have.
        if scenario.focus == Focus::Maintenance && scenario.is_main && count < 2 {
            return true;
        }
        // A short time limit may leave no room for a fault, however often it is chosen.
        if count >= MAX_EARLY_ATTEMPTS + scenario.adds.len() {
            return false;
        }
        self.is_due(&Goal::Scenario(scenario.name.clone()), |choice| choice.scenario == scenario.name)
            || scenario.needs.iter().chain(&scenario.adds).any(|fault| self.is_untested(fault))
    }

    /// Whether a tolerated fault has never taken effect, and is still worth an early attempt.
    fn is_untested(&self, fault: &String) -> bool {
        // A test that was replaced has none of its faults, but it must count, or it would be chosen again and again.
        self.space.faults.contains(fault)
            && self.is_due(&Goal::Fault(fault.clone()), |choice| {
                choice.faults.contains(fault) || choice.is_replaced
            })
    }

    /// Whether a goal is open, no running test aims at it, and few have missed it.
    fn is_due(&self, goal: &Goal, aims_at_it: impl Fn(&TestChoice) -> bool) -> bool {
        goal.is_open(self.ledger)
            && !self.attempts.iter().any(|attempt| attempt.result.is_none() && aims_at_it(attempt.choice))
            && self.count(aims_at_it) < MAX_EARLY_ATTEMPTS
    }

    /// [`OPEN_WEIGHT`] if a finished test has a matching requirement that is still open, and 1 otherwise.
    fn open_weight(&self, is_matching: impl Fn(&TestChoice, &Requirement) -> bool) -> u64 {
        let is_open = self.attempts.iter().filter_map(|attempt| attempt.result).any(|tested| {
            let mut open = tested.coverage.iter().flat_map(|coverage| self.ledger.open_among(coverage));
            open.any(|row| is_matching(&tested.choice, row))
        });
        if is_open { OPEN_WEIGHT } else { 1 }
    }

    /// The real time that the tests of a scenario have taken, in milliseconds.
    fn spent_ms(&self, scenario: &Scenario) -> u64 {
        let time_ms =
            |attempt: &Attempt<'_>| attempt.result.map_or(RUNNING_TEST_MS, |tested| tested.wall_ms.max(1));
        self.attempts_of(scenario).map(time_ms).sum()
    }

    /// The workload that suits the magnitude and is an open goal, or has a request that the scenario has not met, or else is
    /// furthest behind its share of the similar tests. The default workload wins a tie.
    fn workload(&self, scenario: &Scenario, magnitude: Option<Magnitude>) -> &CoveredWorkload {
        let workloads = &self.space.workloads;
        let is_suitable = |workload: &&CoveredWorkload| match magnitude {
            Some(Magnitude::Values(_) | Magnitude::ValueProbe(_)) => workload.takes_large_values,
            Some(Magnitude::Volume(_)) => workload.takes_preload(),
            _ => true,
        };
        let mut met: Vec<&String> = Vec::new();
        for workload in workloads {
            if self.attempts_of(scenario).any(|attempt| attempt.choice.workload == workload.name) {
                met.extend(&workload.requests);
            }
        }

        let rank = |workload: &&CoveredWorkload| {
            let is_new =
                workload.is_required && workload.requests.iter().any(|request| !met.contains(&request));
            let is_own = |choice: &TestChoice| choice.workload == workload.name;
            let similar = self.count(|choice| is_own(choice) && self.is_similar(choice, scenario)) as u64;
            let weight = self.weight_of(workload)
                * self.open_weight(|choice, row| is_own(choice) && row.is_per_workload());
            let share = (similar + 1) * SHARE_UNIT / weight;
            let is_due = self.is_due(&Goal::Workload(workload.name.clone()), is_own);
            (!is_due, !is_new, share, **workload != workloads[0], self.count(is_own))
        };
        workloads
            .iter()
            .filter(is_suitable)
            .min_by_key(rank)
            .expect("a magnitude is chosen only if a workload suits it")
    }

    /// Whether an earlier test and a scenario are both about recovery, or both about something else.
    fn is_similar(&self, choice: &TestChoice, scenario: &Scenario) -> bool {
        let is_storage = |scenario: &Scenario| {
            matches!(scenario.focus, Focus::Storage | Focus::MultiPage | Focus::Compaction)
        };
        let earlier = self.space.scenarios.iter().find(|earlier| earlier.name == choice.scenario);
        earlier.is_some_and(|earlier| is_storage(earlier) == is_storage(scenario))
    }

    /// A workload gets fewer tests if only some bugs need it, or if another one sends all its requests.
    fn weight_of(&self, workload: &CoveredWorkload) -> u64 {
        let workloads = &self.space.workloads;
        let is_superset = |other: &CoveredWorkload| {
            other.requests.len() > workload.requests.len()
                && workload.requests.iter().all(|request| other.requests.contains(request))
        };
        if !workload.is_required {
            return 1;
        }
        if *workload != workloads[0] && workloads.iter().any(is_superset) { 2 } else { 4 }
    }

    /// The faults that have never taken effect, and then those that the scenario has had least often.
    fn added_faults(&self, scenario: &Scenario) -> Vec<String> {
        let mut added = scenario.adds.clone();
        added.sort_by_key(|fault| (!self.is_untested(fault), self.count_with(scenario, fault)));
        // Each long outage takes the whole test.
        added.truncate(if scenario.focus == Focus::Outage { 1 } else { MAX_ADDED_FAULTS });
        added
    }

    /// Whether the next test of a scenario gets its companions, as every other one does. The first two tests of a protocol both
    /// do, so that different workloads meet them. Storage tests begin without them, because a command makes files durable.
    fn has_background(&self, scenario: &Scenario) -> bool {
        let count = self.attempts_of(scenario).count();
        match scenario.focus {
            Focus::Protocol | Focus::Elections => count == 0 || count % 2 == 1,
            _ => count >= 3 && count % 2 == 1,
        }
    }

    fn attempts_of(&self, scenario: &Scenario) -> impl Iterator<Item = &Attempt<'_>> {
        self.attempts.iter().filter(|attempt| attempt.choice.scenario == scenario.name)
    }

    fn count(&self, is_counted: impl Fn(&TestChoice) -> bool) -> usize {
        self.attempts.iter().filter(|attempt| is_counted(attempt.choice)).count()
    }

    /// The number of tests of a scenario that have had a fault.
    fn count_with(&self, scenario: &Scenario, fault: &String) -> usize {
        self.attempts_of(scenario).filter(|attempt| attempt.choice.faults.contains(fault)).count()
    }
}
