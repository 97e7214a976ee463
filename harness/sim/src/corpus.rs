//! Coverage-guided search: tests that reached a new state are varied, as fuzzers do since AFL.
//!
//! A variation has the same run up to a moment near the one at which a state was reached, and then goes on differently;
//! see [`Branch`]. States that few tests have reached have the most energy, so they are varied first.
//!
//! The run up to the moment is simulated again. A copy of the world would save that, but the generators of workloads, the
//! invariants and the external services are closures and trait objects: every author would have to make them `Clone`, and
//! each node with all that it contains. Instead, that part is kept short: of all tests that reached a state, the one that
//! reached it earliest is varied, and early states have more energy.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use crate::rng::Rng;
use crate::{Branch, Reached, SimRun};

/// The minimum share of the tests for each strategy, fresh seeds and variations, even if it finds fewer states.
const LEAST_SHARE: f64 = 1.0 / 3.0;

/// Of this number of drawn states, the one with the most energy is varied.
const TOURNAMENT: usize = 8;

/// The largest distance between the time of a state and the branch of a variation.
const NEAR_US: u64 = 1_000_000;

/// The decay in the statistics of a strategy: each test counts 2 % less than the one after it.
const FADING: f64 = 0.98;

/// A test in a search: the test of a seed, possibly with branches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variation {
    /// The seed that selects the settings and the random numbers up to the first branch.
    pub seed: u64,
    /// The times at which the run continues with other random numbers. Empty for a fresh seed.
    pub branches: Vec<Branch>,
}

impl Variation {
    /// The test of `seed` without branches.
    pub fn fresh(seed: u64) -> Self {
        Self { seed, branches: Vec::new() }
    }
}

/// What the tests of a search have reached so far. It chooses the next tests.
///
/// Its choices are deterministic if the results are added in the same order.
#[derive(Debug)]
pub struct Corpus {
    load_us: u64,
    is_varied: bool,
    /// What was chosen for each seed.
    chosen: BTreeMap<u64, Variation>,
    states: Vec<State>,
    /// The position of each state in `states`.
    indexes: HashMap<u64, usize>,
    fresh: Yield,
    varied: Yield,
    events: u64,
}

/// A state that was reached.
#[derive(Debug)]
struct State {
    /// The seed whose test reached it earliest in virtual time.
    seed: u64,
    /// The first whole microsecond of the load after it was reached.
    at_us: u64,
    /// How many tests have reached it, or were chosen because of it.
    tests: u64,
}

/// How many new states the last tests of a kind reached, and with how many events.
#[derive(Debug, Default)]
struct Yield {
    states: f64,
    events: f64,
}

impl Corpus {
    /// Creates a search over tests whose load lasts for `load`.
    pub fn new(load: Duration) -> Self {
        Self {
            load_us: u64::try_from(load.as_micros()).unwrap_or(u64::MAX),
            is_varied: true,
            chosen: BTreeMap::new(),
            states: Vec::new(),
            indexes: HashMap::new(),
            fresh: Yield::default(),
            varied: Yield::default(),
            events: 0,
        }
    }

    /// Creates a corpus that varies no test and only counts states, as a baseline for a search.
    pub fn of_fresh_seeds(load: Duration) -> Self {
        Self { is_varied: false, ..Self::new(load) }
    }

    /// The test for a seed: its own, or a variation of an earlier one. It stays the same once it was chosen.
    pub fn test(&mut self, seed: u64) -> Variation {
        if let Some(test) = self.chosen.get(&seed) {
            return test.clone();
        }
        let mut rng = Rng::of_setting(seed, "search");
        let is_varied = self.is_varied && rng.chance(self.share_of_variations());
        let varied = if is_varied { self.vary(seed, &mut rng) } else { None };
        let test = varied.unwrap_or_else(|| Variation::fresh(seed));
        self.chosen.insert(seed, test.clone());
        test
    }

    /// Records the states that the run for `seed` has reached.
    pub fn add(&mut self, seed: u64, run: &SimRun) {
        let before = self.states.len();
        for Reached { state, at_ns } in &run.reached {
            let (next, at_us) = (self.states.len(), at_ns / 1_000 + 1);
            let index = *self.indexes.entry(*state).or_insert(next);
            if index == next {
                self.states.push(State { seed, at_us, tests: 0 });
            }
            let known = &mut self.states[index];
            known.tests += 1;
            if at_us < known.at_us {
                (known.seed, known.at_us) = (seed, at_us);
            }
        }
        let is_fresh = self.chosen.get(&seed).is_none_or(|test| test.branches.is_empty());
        let kind = if is_fresh { &mut self.fresh } else { &mut self.varied };
        kind.add(self.states.len() - before, run.effort.events);
        self.events += run.effort.events;
    }

    /// The number of different states that were reached.
    pub fn states(&self) -> u64 {
        self.states.len() as u64
    }

    /// The number of events that were simulated.
    pub fn events(&self) -> u64 {
        self.events
    }

    fn share_of_variations(&self) -> f64 {
        if self.varied.rate() > self.fresh.rate() { 1.0 - LEAST_SHARE } else { LEAST_SHARE }
    }

    /// A variation of the test that reached the state with the most energy of some drawn ones.
    fn vary(&mut self, seed: u64, rng: &mut Rng) -> Option<Variation> {
        let last = (self.states.len() as u64).checked_sub(1)?;
        let drawn = (0..TOURNAMENT).map(|_| rng.up_to(last) as usize);
        let index = drawn.max_by(|a, b| self.energy(*a).total_cmp(&self.energy(*b)))?;
        let state = &mut self.states[index];
        state.tests += 1;
        if state.at_us >= self.load_us {
            return None;
        }
        let at_us = near(state.at_us, rng).min(self.load_us);
        let Variation { seed: first, branches } = self.chosen.get(&state.seed)?;
        let earlier = branches.iter().filter(|branch| branch.at_us < at_us);
        let branches = earlier.copied().chain([Branch { at_us, seed }]).collect();
        Some(Variation { seed: *first, branches })
    }

    /// How much a variation is worth: the load that is left after the state, divided by the tests that it already had.
    fn energy(&self, index: usize) -> f64 {
        let State { at_us, tests, .. } = self.states[index];
        self.load_us.saturating_sub(at_us) as f64 / tests as f64
    }
}

/// A moment near a state: mostly soon after it, to see what else can follow, or else shortly before it, to reach others
/// like it.
fn near(at_us: u64, rng: &mut Rng) -> u64 {
    let distance_us = rng.log_between(1, NEAR_US);
    if rng.chance(0.75) { at_us.saturating_add(distance_us) } else { at_us.saturating_sub(distance_us) }
}

impl Yield {
    fn add(&mut self, states: usize, events: u64) {
        self.states = self.states * FADING + states as f64;
        self.events = self.events * FADING + events as f64;
    }

    /// The number of new states per simulated event.
    fn rate(&self) -> f64 {
        self.states / self.events.max(1.0)
    }
}
