//! Shrinks a failing test.
//!
//! Shrinking shortens the load phase; removes, merges, advances and shortens faults; removes operations,
//! clients and nodes; and resets sampled settings to their defaults. A change is kept if the test still fails
//! in the same way. However, any change also alters the random numbers from that point on, so a smaller test
//! may pass by chance. The first attempts keep the original seed, which is cheap and sufficient for large
//! cuts, because the run is identical up to the cut. Later, each candidate is tried with several seeds, and a
//! single failure is enough. The resulting test has its own seed.
//!
//! The budget is measured in simulated events, so a failing test shrinks to the same result on every machine.

mod condense;
mod merge;
mod plainer;
mod simplify;

use std::time::{Duration, Instant};

use merge::{extended, merged};
use ordalia_nemesis::{Schedule, TimedFault};
use ordalia_node::NodeId;
use ordalia_store::plan::Concurrency;

use crate::SimSettings;

/// The budget for shrinking.
#[derive(Clone, Copy, Debug)]
pub struct ShrinkBudget {
    /// The maximum number of simulated events, summed over all tests that are tried.
    pub events: u64,
    /// Wall time: a safety limit for slow machines. If it ends the search, the result depends on the machine.
    pub time: Duration,
}

impl ShrinkBudget {
    /// Creates a budget with the default event count and the given wall-clock limit.
    pub fn within(time: Duration) -> Self {
        Self { events: 60_000_000, time }
    }
}

/// The result of running one candidate test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShrinkAttempt {
    /// Whether the test fails in the same way as the original one.
    pub fails: bool,
    /// The number of events that the test simulated.
    pub events: u64,
}

/// The result of shrinking.
#[derive(Clone, Debug)]
pub struct SimShrinkResult {
    /// The smallest failing test that was found.
    pub settings: SimSettings,
    /// How many tests were run.
    pub tried: u64,
    /// Why the search ended.
    pub end: SimShrinkStopReason,
}

/// Why the search for a smaller test ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SimShrinkStopReason {
    /// No smaller test fails.
    Smallest,
    /// The event budget was exhausted.
    OutOfEvents,
    /// The time limit was reached.
    OutOfTime,
}

/// Shrinks a failing test. `run` runs a test and says whether it fails in the same way.
pub fn shrink(
    failing: &SimSettings,
    budget: ShrinkBudget,
    run: &dyn Fn(&SimSettings) -> ShrinkAttempt,
) -> SimShrinkResult {
    let end = Instant::now().checked_add(budget.time);
    let mut shrinker =
        Shrinker { best: failing.clone(), seeds: 1, events_left: budget.events, end, tried: 0, run };
    loop {
        let before = shrinker.best.clone();
        shrinker.shorten_load();
        shrinker.drop_faults();
        shrinker.start_earlier();
        shrinker.lower_rate();
        shrinker.fewer_operations();
        shrinker.merge_faults();
        shrinker.fewer_clients();
        shrinker.fewer_nodes();
        shrinker.simplify_faults();
        shrinker.shorten_faults();
        shrinker.plainer_settings();
        shrinker.lower_options();
        if shrinker.exhausted().is_some() || shrinker.best == before && !shrinker.try_harder() {
            break;
        }
    }
    let end = shrinker.exhausted().unwrap_or(SimShrinkStopReason::Smallest);
    SimShrinkResult { settings: shrinker.best, tried: shrinker.tried, end }
}

struct Shrinker<'a> {
    best: SimSettings,
    /// The number of seeds for each smaller test.
    seeds: u64,
    events_left: u64,
    /// `None` if there is no time limit.
    end: Option<Instant>,
    tried: u64,
    run: &'a dyn Fn(&SimSettings) -> ShrinkAttempt,
}

/// A test with this number of faults is readable. Below it, more seeds are not worth the effort.
const READABLE: usize = 6;

/// The number of seeds for each smaller test after the large cuts.
const SEEDS: u64 = 8;

/// The largest number of seeds for a smaller test.
const MAX_SEEDS: u64 = 512;

impl Shrinker<'_> {
    /// Increases the number of seeds for each smaller test: always to a few, and to many if the test is not readable
    /// yet. A defect that needs a rare order of events is missed by most seeds. False if more seeds are not worth the
    /// effort.
    fn try_harder(&mut self) -> bool {
        if self.seeds >= SEEDS && (self.is_readable() || self.seeds >= MAX_SEEDS) {
            return false;
        }
        self.seeds = (self.seeds * 4).clamp(SEEDS, MAX_SEEDS);
        true
    }

    fn is_readable(&self) -> bool {
        self.best.schedule.faults.len() <= READABLE
    }

    /// Which part of the budget is used up, if any.
    fn exhausted(&self) -> Option<SimShrinkStopReason> {
        if self.events_left == 0 {
            Some(SimShrinkStopReason::OutOfEvents)
        } else if self.end.is_some_and(|end| Instant::now() >= end) {
            Some(SimShrinkStopReason::OutOfTime)
        } else {
            None
        }
    }

    /// Keeps a smaller test if it fails too, with the current seed or one of some others.
    fn take(&mut self, mut smaller: SimSettings) -> bool {
        // With fewer nodes, fewer disks may be damaged.
        if smaller.schedule.check().is_err() {
            return false;
        }
        for attempt in 0..self.seeds {
            if self.exhausted().is_some() {
                return false;
            }
            // The golden ratio spreads the seeds. The first attempt keeps the current seed.
            smaller.seed = self.best.seed.wrapping_add(attempt.wrapping_mul(0x9e37_79b9)) & 0xffff_ffff;
            self.tried += 1;
            let ShrinkAttempt { fails, events } = (self.run)(&smaller);
            self.events_left = self.events_left.saturating_sub(events);
            if fails {
                self.best = smaller;
                return true;
            }
        }
        false
    }

    /// Shortens the load step by step.
    fn shorten_load(&mut self) {
        for percent in [50, 70, 85] {
            loop {
                let time_limit =
                    Duration::from_millis(self.best.plan.time_limit().as_millis() as u64 * percent / 100);
                if time_limit < Duration::from_millis(500) {
                    break;
                }
                let mut smaller = self.best.clone();
                let end_ms = time_limit.as_millis() as u64;
                let faults = smaller.schedule.faults.iter().filter(|fault| fault.at_ms < end_ms);
                smaller.schedule = renumbered(&smaller.schedule, faults.cloned().collect());
                smaller.plan.time_limit = Some(time_limit);
                if !self.take(smaller) {
                    break;
                }
            }
        }
    }

    /// Removes faults: half of them, a quarter, …, each one alone.
    fn drop_faults(&mut self) {
        let mut chunk = self.best.schedule.faults.len().div_ceil(2);
        while chunk > 0 {
            let mut at = 0;
            while at < self.best.schedule.faults.len() {
                let mut smaller = self.best.clone();
                let mut faults = smaller.schedule.faults.clone();
                faults.drain(at..(at + chunk).min(faults.len()));
                smaller.schedule = renumbered(&smaller.schedule, faults);
                if !self.take(smaller) {
                    at += chunk;
                }
            }
            chunk /= 2;
        }
    }

    /// Replaces two faults by one.
    fn merge_faults(&mut self) {
        let mut first = 0;
        while first < self.best.schedule.faults.len() {
            if !self.merge_with_later_fault(first) {
                first += 1;
            }
        }
    }

    fn merge_with_later_fault(&mut self, first: usize) -> bool {
        for second in first + 1..self.best.schedule.faults.len() {
            let a = &self.best.schedule.faults[first];
            let b = &self.best.schedule.faults[second];
            let mut candidates = vec![merged(a, b)];
            if !self.is_readable() {
                candidates.extend([extended(a, b), extended(b, a)]);
            }
            if candidates
                .into_iter()
                .flatten()
                .any(|replacement| self.replace_both(first, second, replacement))
            {
                return true;
            }
        }
        false
    }

    fn replace_both(&mut self, first: usize, second: usize, replacement: TimedFault) -> bool {
        let mut faults = self.best.schedule.faults.clone();
        faults.remove(second);
        faults[first] = replacement;
        let schedule = renumbered(&self.best.schedule, faults);
        self.take(SimSettings { schedule, ..self.best.clone() })
    }

    /// Stops the load after fewer operations.
    fn fewer_operations(&mut self) {
        for percent in [25, 50, 80] {
            loop {
                let fewer = self.best.max_operations() * percent / 100;
                if fewer == 0 || !self.take(SimSettings { max_operations: Some(fewer), ..self.best.clone() })
                {
                    break;
                }
            }
        }
    }

    fn fewer_clients(&mut self) {
        for fewer in [1, 2, 3, 4, 6, 8, 12] {
            if fewer < self.best.concurrency()
                && self.take(
                    self.best.clone().with_plan(|plan| plan.concurrency = Some(Concurrency::Total(fewer))),
                )
            {
                return;
            }
        }
    }

    /// Removes all but the first few nodes, and then single ones. The other nodes keep their faults.
    fn fewer_nodes(&mut self) {
        let without_last = |schedule: Schedule, node| schedule.without_node(NodeId::new(node));
        for nodes in [1, 2, 3, 4, 5] {
            let schedule = self.best.schedule.clone();
            let removed = (nodes + 1..=self.best.nodes()).rev();
            if nodes >= self.best.nodes() || self.take_nodes(removed.fold(schedule, without_last)) {
                break;
            }
        }
        for node in (1..=self.best.nodes()).rev() {
            if self.best.nodes() > 1 && !self.best.is_large() {
                self.take_nodes(self.best.schedule.without_node(NodeId::new(node)));
            }
        }
    }

    fn take_nodes(&mut self, schedule: Schedule) -> bool {
        let smaller = self.best.clone().with_plan(|plan| plan.nodes = Some(schedule.nodes));
        self.take(SimSettings { schedule, ..smaller })
    }

    fn shorten_faults(&mut self) {
        for at in 0..self.best.schedule.faults.len() {
            for _ in 0..4 {
                let mut smaller = self.best.clone();
                let fault = &mut smaller.schedule.faults[at];
                fault.for_ms = (fault.for_ms / 2).max(fault.trigger_delay_ms + 1);
                if smaller.schedule == self.best.schedule || !self.take(smaller) {
                    break;
                }
            }
        }
    }
}

/// A schedule with these faults. It has no seed, because it was not generated.
fn renumbered(schedule: &Schedule, faults: Vec<TimedFault>) -> Schedule {
    Schedule { leader: schedule.leader, ..Schedule::new(schedule.nodes, None, faults) }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Kill, Targets};

    use super::*;

    fn kill(node: u16, at_ms: u64) -> TimedFault {
        TimedFault::new(at_ms, 1_000, Kill { targets: Targets::Nodes(vec![NodeId::new(node)]) })
    }

    fn settings(faults: Vec<TimedFault>) -> SimSettings {
        let mut settings = SimSettings::under(Schedule::new(5, Some(1), faults));
        settings.plan.concurrency = Some(Concurrency::Total(10));
        settings.plan.time_limit = Some(Duration::from_secs(30));
        settings
    }

    /// A budget for this number of tests with 1000 events each, without a time limit.
    fn tests(number: u64) -> ShrinkBudget {
        ShrinkBudget { events: number * 1_000, time: Duration::MAX }
    }

    fn tried(fails: bool) -> ShrinkAttempt {
        ShrinkAttempt { fails, events: 1_000 }
    }

    #[test]
    fn a_rare_failure_is_tried_with_more_seeds() {
        let failing = settings((1..=10).map(|at| kill(1, 1_000 * at)).collect());
        // With fewer faults, only one seed of some dozens fails.
        let run = |settings: &SimSettings| {
            let faults = settings.schedule.faults.len();
            tried(faults == 10 || faults >= 3 && settings.seed % 67 == 1)
        };
        let shrunk = shrink(&failing, tests(1_000_000), &run);
        assert!(shrunk.settings.schedule.faults.len() <= READABLE, "{:?}", shrunk.settings.schedule);
    }

    /// Fails if n2 and n3 are killed early and there are at least 7 operations.
    fn two_kills(settings: &SimSettings) -> ShrinkAttempt {
        let early = settings.schedule.faults.iter().filter(|fault| fault.at_ms < 10_000);
        let hit: Vec<String> = early.map(|fault| fault.label(None)).collect();
        let both = ["kill n2", "kill n3"].iter().all(|kill| hit.iter().any(|label| label == kill));
        tried(both && settings.max_operations.is_none_or(|most| most >= 7))
    }

    fn ten_kills() -> SimSettings {
        settings((1..=5).flat_map(|node| [kill(node, 1_000 * u64::from(node)), kill(node, 20_000)]).collect())
    }

    #[test]
    fn irrelevant_parts_are_removed() {
        let shrunk = shrink(&ten_kills(), tests(1_000_000), &two_kills);
        assert!(two_kills(&shrunk.settings).fails && shrunk.end == SimShrinkStopReason::Smallest);
        let left = &shrunk.settings;
        assert_eq!(left.schedule.faults.len(), 2, "{:?}", left.schedule);
        assert_eq!((left.nodes(), left.schedule.nodes, left.concurrency()), (3, 3, 1));
        assert!(left.max_operations.is_some_and(|most| most < 10), "{left:?}");
        assert!(left.plan.time_limit() < Duration::from_secs(5) && left.schedule.faults[1].for_ms < 100);
    }

    #[test]
    fn nodes_are_removed_although_the_last_one_is_needed() {
        let failing = SimSettings::under(Schedule::new(9, None, vec![kill(1, 1_000), kill(9, 2_000)]));
        let run =
            |settings: &SimSettings| tried(settings.schedule.faults.len() == 2 && settings.nodes() >= 6);
        assert_eq!(shrink(&failing, tests(1_000), &run).settings.nodes(), 6);
    }

    #[test]
    fn large_cuts_come_first_and_the_result_does_not_depend_on_the_machine() {
        let shrunk = shrink(&ten_kills(), tests(20), &two_kills);
        assert_eq!((shrunk.tried, shrunk.end), (20, SimShrinkStopReason::OutOfEvents));
        let left = &shrunk.settings;
        assert!(
            left.plan.time_limit() < Duration::from_secs(5) && left.schedule.faults.len() <= 3,
            "{left:?}"
        );
        let slow = |settings: &SimSettings| {
            std::thread::sleep(Duration::from_millis(2));
            two_kills(settings)
        };
        assert_eq!(shrink(&ten_kills(), tests(20), &slow).settings, shrunk.settings);
    }
}
