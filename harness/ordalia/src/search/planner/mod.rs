//! Chooses each test of a search so that it covers what has been exercised least.
//!
//! A test is a workload, a [lead](Lead) with the faults that may join it, and a [magnitude](magnitudes). The lead is the one that
//! has had the least time, except that the [main](Lead::is_main) ones get half of it. The other parts are those that this lead has
//! met least.
//!
//! The planner reads the ledger that decides the verdict. It retries an open goal at once, and gives more time to the leads and
//! workloads that could close any other open row.
//!
//! A choice depends only on the space and on the earlier tests, so a resumed search continues where it stopped.

mod choice;
mod goal;
mod magnitudes;
#[cfg(test)]
mod tests;

use std::time::Duration;

use ordalia_judge::{Ledger, Requirement};

pub(super) use choice::MIN_PROBE_BYTES;
pub use choice::{Magnitude, TestChoice};
pub(super) use goal::Goal;

use super::SearchTestResult;
use crate::run::{Company, CoveredWorkload, Focus, Lead, TestSpace};

/// How often a goal is tried ahead of its turn. A fault that can never take effect must not use up the budget.
const MAX_EARLY_ATTEMPTS: usize = 2;
/// The most faults in the first episodes of a lead. Each makes the test longer, but costs less than a test of its own.
const MAX_FIRST_FAULTS: usize = 6;
/// Each later test of the lead has room for one more fault, up to this number.
const MAX_FAULTS: usize = 10;
/// Until rounds have had so many milliseconds, they get two thirds of the time, even if other goals then stay open. Most bugs
/// in elections show in only a few of their tests, whereas the other leads find most of theirs in the first one.
const FIRST_ROUNDS_MS: u64 = 120_000;
/// The time that a running test is expected to take, in milliseconds.
const RUNNING_TEST_MS: u64 = 15_000;
/// How much larger the share of a lead or workload is while the ledger lacks evidence that its tests ask for.
const OPEN_WEIGHT: u64 = 2;
/// A common multiple of the weights of all workloads, which keeps their shares whole numbers.
const SHARE_UNIT: u64 = 4 * OPEN_WEIGHT;
/// The name of a probe, which has no lead.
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
    /// The part of the budget that is spent.
    pub elapsed: Duration,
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
        let lead = self.lead();
        let magnitude = self.magnitude(lead);
        let workload = self.workload(lead, magnitude).name.clone();
        if let Some(Magnitude::ValueProbe(_)) = magnitude {
            return TestChoice { lead: PROBE.to_owned(), workload, magnitude, ..TestChoice::default() };
        }
        TestChoice {
            lead: lead.name.clone(),
            workload,
            faults: self.faults(lead),
            magnitude,
            load_seconds: self.load_seconds(lead, magnitude),
            // Keepalives, long polls and idle timeouts act only on connections that wait, so every other outage hits an idle system.
            is_quiet: lead.focus == Focus::Outage && self.attempts_of(lead).count().is_multiple_of(2),
            has_small_preload: lead.focus == Focus::Elections && self.limits.may_choose_volume,
            is_replaced: false,
        }
    }

    /// A main lead if they are behind. Among those or the others, an urgent one, or else the one that has had the least time.
    fn lead(&self) -> &Lead {
        let leads = &self.space.leads.all;
        let possible =
            leads.iter().filter(|lead| lead.focus != Focus::Outage || self.limits.may_choose_times);
        let lacks_rounds = self.lacks_rounds();
        // In the second half of the budget, the goals that are still open go before everything else. Episodes come last, because
        // they begin with the faults that they need, and may then be cut short. Those of a required lead take the others along.
        let urgent = possible.clone().filter(|lead| self.is_urgent(lead));
        if self.limits.elapsed >= self.limits.remaining
            && !lacks_rounds
            && let Some(lead) =
                urgent.min_by_key(|lead| (lead.company == Company::Episodes, !lead.is_required))
        {
            return lead;
        }
        let (main, others): (Vec<_>, Vec<_>) = possible.partition(|lead| lead.is_main);
        let total_ms =
            |leads: &[&Lead]| self.spent_ms(|choice| leads.iter().any(|lead| lead.name == choice.lead));
        let is_main = match (total_ms(&main), total_ms(&others)) {
            _ if main.is_empty() || others.is_empty() => others.is_empty(),
            (0, 0) => leads[0].is_main,
            (main_ms, others_ms) if lacks_rounds => main_ms < 2 * others_ms,
            (main_ms, others_ms) => main_ms < others_ms,
        };
        let lead = if is_main { main } else { others }.into_iter().min_by_key(|lead| {
            let weight = self.open_weight(|choice, row| choice.lead == lead.name && !row.is_per_workload());
            // The first test of administrative operations only shows how many keys the second can have.
            let is_sizing =
                lead.focus == Focus::Maintenance && lead.is_main && self.attempts_of(lead).count() < 2;
            let spent_ms = if is_sizing { 0 } else { self.spent_ms(|choice| self.has(choice, lead)) };
            (spent_ms > 0 && !self.is_urgent(lead), spent_ms.div_ceil(weight))
        });
        lead.expect("every space has a lead that is always possible")
    }

    /// Whether rounds are a main lead, and have not had their [first share](FIRST_ROUNDS_MS) yet.
    fn lacks_rounds(&self) -> bool {
        self.space.leads.all.iter().any(|lead| {
            lead.is_main
                && lead.focus == Focus::Elections
                && self.spent_ms(|choice| choice.lead == lead.name) < FIRST_ROUNDS_MS
        })
    }

    /// Whether a lead is required and has not been run successfully, or is a fault that has never taken effect.
    fn is_urgent(&self, lead: &Lead) -> bool {
        self.is_due(&Goal::Lead(lead.name.clone()), |choice| choice.lead == lead.name)
            || lead.faults.iter().any(|fault| self.is_untested(fault))
    }

    /// The faults of a lead's next test, the most important first.
    fn faults(&self, lead: &Lead) -> Vec<String> {
        let leads = &self.space.leads;
        let mut faults = leads.with_outages(lead);
        if lead.focus == Focus::Outage {
            return Vec::from_iter(faults.into_iter().min_by_key(|fault| self.count_with(lead, fault)));
        }
        if lead.company == Company::Episodes {
            let room = MAX_FAULTS.min(MAX_FIRST_FAULTS + self.count(|choice| choice.lead == lead.name));
            let mut others =
                Vec::from_iter(leads.all.iter().filter(|other| other.company == Company::Episodes));
            others.sort_by_key(|other| {
                (!self.is_untested(&other.faults[0]), self.count_with(lead, &other.faults[0]))
            });
            let is_first = !self.attempts.iter().any(|attempt| self.has_episodes(attempt.choice));
            for other in others {
                // A slow system has time for only a few tests, so the later ones make room for what the verdict still lacks.
                let room = if !is_first && self.is_untested(&other.faults[0]) { MAX_FAULTS } else { room };
                if !faults.contains(&other.faults[0]) && faults.len() + other.faults.len() <= room {
                    faults.extend_from_slice(&other.faults);
                }
            }
        }
        if lead.company != Company::Nothing && self.has_background(lead) {
            faults.extend(Vec::from_iter(
                leads.background.iter().filter(|name| !faults.contains(name)).cloned(),
            ));
        }
        faults
    }

    /// Whether a tolerated fault has never taken effect, and is still worth an early attempt.
    fn is_untested(&self, fault: &String) -> bool {
        // A fault that only joins others may never get its turn, so late in the budget only the tests that it has led count.
        let is_late = self.limits.elapsed >= self.limits.remaining;
        let has_tried = |choice: &TestChoice| match is_late {
            true => self.lead_of(choice).is_some_and(|lead| lead.faults.contains(fault)),
            false => choice.faults.contains(fault),
        };
        // A test that was replaced has none of its faults, but it must count, or it would be chosen again and again.
        self.space.faults.contains(fault)
            && self.is_due(&Goal::Fault(fault.clone()), |choice| has_tried(choice) || choice.is_replaced)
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

    /// The real time that the matching tests have taken, in milliseconds.
    fn spent_ms(&self, is_counted: impl Fn(&TestChoice) -> bool) -> u64 {
        let time_ms =
            |attempt: &Attempt<'_>| attempt.result.map_or(RUNNING_TEST_MS, |tested| tested.wall_ms.max(1));
        self.attempts.iter().filter(|attempt| is_counted(attempt.choice)).map(time_ms).sum()
    }

    /// The workload that suits the magnitude and is an open goal, or has a request that the lead has not met, or else is
    /// furthest behind its share of the similar tests. The default workload wins a tie.
    fn workload(&self, lead: &Lead, magnitude: Option<Magnitude>) -> &CoveredWorkload {
        let workloads = &self.space.workloads;
        let is_suitable = |workload: &&CoveredWorkload| match magnitude {
            Some(Magnitude::Values(_) | Magnitude::ValueProbe(_)) => workload.takes_large_values,
            Some(Magnitude::Volume(_)) => workload.takes_preload(),
            _ => true,
        };
        let mut met: Vec<&String> = Vec::new();
        for workload in workloads {
            if self.attempts_of(lead).any(|attempt| attempt.choice.workload == workload.name) {
                met.extend(&workload.requests);
            }
        }

        let rank = |workload: &&CoveredWorkload| {
            let is_new =
                workload.is_required && workload.requests.iter().any(|request| !met.contains(&request));
            let is_own = |choice: &TestChoice| choice.workload == workload.name;
            let similar = self.count(|choice| is_own(choice) && self.is_similar(choice, lead)) as u64;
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

    /// Whether an earlier test and a lead are both about recovery, or both about something else.
    fn is_similar(&self, choice: &TestChoice, lead: &Lead) -> bool {
        let is_storage = |lead: &Lead| matches!(lead.focus, Focus::Storage | Focus::DiskErrors);
        self.lead_of(choice).is_some_and(|earlier| is_storage(earlier) == is_storage(lead))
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

    /// Whether the next test of a lead gets the background faults, as every other one does. The first two tests of a protocol both
    /// do, so that different workloads meet them. Storage tests begin without them, because a command makes files durable.
    fn has_background(&self, lead: &Lead) -> bool {
        let count = self.attempts_of(lead).count();
        match lead.focus {
            Focus::Protocol | Focus::Elections => count == 0 || count % 2 == 1,
            _ => count >= 3 && count % 2 == 1,
        }
    }

    fn lead_of(&self, choice: &TestChoice) -> Option<&Lead> {
        self.space.leads.all.iter().find(|lead| lead.name == choice.lead)
    }

    fn has_episodes(&self, choice: &TestChoice) -> bool {
        self.lead_of(choice).is_some_and(|lead| lead.company == Company::Episodes)
    }

    /// Whether a test had this lead, or had its faults in the episodes of another one.
    fn has(&self, choice: &TestChoice, lead: &Lead) -> bool {
        choice.lead == lead.name
            || (lead.company == Company::Episodes
                && self.has_episodes(choice)
                && choice.faults.contains(&lead.faults[0]))
    }

    fn attempts_of(&self, lead: &Lead) -> impl Iterator<Item = &Attempt<'_>> {
        self.attempts.iter().filter(|attempt| self.has(attempt.choice, lead))
    }

    fn count(&self, is_counted: impl Fn(&TestChoice) -> bool) -> usize {
        self.attempts.iter().filter(|attempt| is_counted(attempt.choice)).count()
    }

    /// The number of tests of a lead that have had a fault.
    fn count_with(&self, lead: &Lead, fault: &String) -> usize {
        self.attempts_of(lead).filter(|attempt| attempt.choice.faults.contains(fault)).count()
    }
}
