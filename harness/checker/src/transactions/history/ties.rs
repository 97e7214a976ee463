//! Transactions that fit into one tick of a coarse clock, which says nothing about their order.

use ordalia_history::Outcome;

use super::{Id, TransactionHistory, Txn};

/// A clock is too coarse if this many operations begin and end at the same time.
pub const COARSE_CLOCK_OPERATIONS: usize = 3;

impl TransactionHistory {
    /// Returns the index of an event at the first time for which the clock is too coarse to order different
    /// processes. `None` if there is no such time, or if the events are known to be in their true order.
    pub fn first_coarse_event(&self) -> Option<u64> {
        if !self.has_invocations || !self.assumptions.ties_are_concurrent {
            return None;
        }
        let is_instant = |txn: &&Txn| txn.outcome == Outcome::Ok && txn.times[0] == txn.times[1];
        self.txns.chunk_by(|earlier, next| earlier.times[1] == next.times[1]).find_map(|tick| {
            let instants = || tick.iter().filter(is_instant);
            let first = instants().next()?;
            let is_coarse = instants().count() >= COARSE_CLOCK_OPERATIONS
                && instants().any(|txn| txn.process != first.process);
            is_coarse.then_some(first.events[0].into())
        })
    }

    /// Examines the history with the order of its events, rather than concurrency, wherever times are equal.
    pub fn with_ordered_ties<T>(&mut self, examine: impl FnOnce(&Self) -> T) -> T {
        let concurrent = Vec::from_iter(self.txns.iter().map(|txn| txn.after));
        for id in 0..self.txns.len() {
            let Txn { outcome, after, events: [invocation, _], .. } = self.txns[id];
            if outcome == Outcome::Ok {
                let tied = &self.txns[after as usize..id];
                self.txns[id].after += tied.partition_point(|txn| txn.events[1] < invocation) as Id;
            }
        }
        let found = examine(self);
        for (txn, after) in self.txns.iter_mut().zip(concurrent) {
            txn.after = after;
        }
        found
    }
}
