//! A search over the tests of a plan: tests that reached something new are varied.

use std::sync::{Mutex, MutexGuard, PoisonError};

use ordalia_checker::{Budget, TestVerdict};
use ordalia_sim::{Corpus, SimRun, Watch};

use super::SimTests;
use crate::Failure;

/// The totals of a search so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Searched {
    /// The number of different states.
    pub states: u64,
    /// The number of simulated events.
    pub events: u64,
}

impl SimTests {
    /// Turns these tests into a search. With `vary`, seeds get variations of tests that reached a new state. Without it,
    /// the states that they reach are only counted.
    #[must_use]
    pub fn searching(mut self, vary: bool) -> Self {
        let load = self.plan().time_limit();
        let corpus = if vary { Corpus::new(load) } else { Corpus::of_fresh_seeds(load) };
        self.corpus = Some(Mutex::new(corpus));
        self
    }

    pub(super) fn corpus(&self) -> Option<MutexGuard<'_, Corpus>> {
        self.corpus.as_ref().map(|corpus| corpus.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Runs and checks the test of a seed, and returns the verdict and the run without its events. A search learns from
    /// it.
    ///
    /// # Errors
    /// Fails if the simulator recorded no history.
    pub fn check(&self, seed: u64, budget: &Budget) -> Result<(TestVerdict, SimRun), Failure> {
        let watch = Watch { coverage: self.corpus.is_some(), ..Watch::default() };
        let (verdict, run, _) = self.test(seed).judged(watch, budget)?;
        if let Some(mut corpus) = self.corpus() {
            corpus.add(seed, &run);
        }
        Ok((verdict, run))
    }

    /// What the search has reached. `None` if this is no search.
    pub fn searched(&self) -> Option<Searched> {
        self.corpus().map(|corpus| Searched { states: corpus.states(), events: corpus.events() })
    }
}
