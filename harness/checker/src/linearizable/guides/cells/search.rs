//! A greedy search for a legal order of cells. It can only prove that a history is legal.
//!
//! It always works for the pending call that completes first, and places other calls only if that call needs them: a source
//! of its value, or an observer of the value that it would overwrite for good. Everything else stays pending, where it can
//! serve later calls. If the call cannot be placed, the search goes back until it can. If that does not help either, it goes
//! back further, and makes random choices until it has come further than before. It remembers no configurations, so its
//! memory is linear. The random numbers are the same in each run.

use super::lists::Lists;
use super::order::Order;
use super::{Access, Appends, Cells};
use crate::linearizable::{BudgetLimit, StepCounter};

/// The maximum number of sources to try per value.
const MAX_SOURCES: usize = 4;

/// The maximum number of calls that may wait on each other. This bounds the recursion depth.
const MAX_WAITING: usize = 200;

/// The maximum number of calls to try in order to place a single call.
const MAX_TRIES: usize = 400;

/// The number of repairs without progress after which the search goes back at random.
const REPAIRS: u32 = 4;

/// The number of times that the search goes back at random without progress before it gives up.
const MAX_RESTARTS: u32 = 1 << 10;

pub(super) struct Search<'a> {
    pub(super) cells: &'a Cells,
    appends: Option<&'a Appends>,
    pub(super) order: Order<'a>,
    /// The length of the order before each call that the search has worked for.
    marks: Vec<usize>,
    /// Each value's crashed sources, in invocation order. The last entry covers all values.
    crashed: Lists,
    /// The calls that wait for other calls to be placed.
    pub(super) waiting: Vec<usize>,
    tries: usize,
    /// The latest completion at which the search has failed, and what it has done about it.
    furthest: u64,
    repairs: u32,
    restarts: u32,
    random: u64,
}

/// A legal order.
///
/// # Errors
/// Fails if the steps or the time run out, or if the search gives up.
pub(super) fn order(
    cells: &Cells,
    appends: Option<&Appends>,
    steps: &StepCounter<'_>,
) -> Result<Vec<usize>, BudgetLimit> {
    let mut search = Search::new(cells, appends);
    while let Some(&first) = search.order.pending().first() {
        steps.reach(cells.completed.partition_point(|call| cells.deadline(*call) < cells.deadline(first)));
        steps.spend(4 + std::mem::take(&mut search.order.steps))?;
        search.advance(first);
        if search.restarts > MAX_RESTARTS {
            return Err(BudgetLimit::NotApplicable("the greedy search found no order"));
        }
    }
    Ok(search.order.calls())
}

impl<'a> Search<'a> {
    fn new(cells: &'a Cells, appends: Option<&'a Appends>) -> Self {
        let values = cells.sources.len();
        let crashed = cells.calls.iter().enumerate().filter(|(_, call)| call.complete.is_none());
        let sources = crashed.filter_map(|(at, call)| Some((call.op.produces()? as usize, at)));
        let crashed = Lists::new(values + 1, sources.flat_map(|(value, at)| [(value, at), (values, at)]));
        let order = Order::new(cells);
        let marks = Vec::new();
        let waiting = Vec::new();
        Self {
            cells,
            appends,
            order,
            marks,
            crashed,
            waiting,
            tries: 0,
            furthest: 0,
            repairs: 0,
            restarts: 0,
            random: 0,
        }
    }

    /// A random number below `bound`, from a linear congruential generator with the constants of Knuth's MMIX.
    fn below(&mut self, bound: usize) -> usize {
        self.random =
            self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % bound
    }

    /// Whether the next choice is a random one.
    pub(super) fn deviates(&mut self) -> bool {
        self.restarts > 0 && self.below(2) == 0
    }

    /// Places the pending call that completes first, or goes back.
    fn advance(&mut self, first: usize) {
        if self.cells.deadline(first) > self.furthest {
            self.repairs = 0;
            self.restarts = 0;
        }
        if self.deviates() {
            let other = self.below(self.order.pending().len());
            self.work_for(self.order.pending()[other]);
        } else if !self.work_for(first) {
            self.furthest = self.furthest.max(self.cells.deadline(first));
            self.repairs += 1;
            if self.repairs.is_multiple_of(REPAIRS) || !self.repair(first) {
                self.restart();
            }
        }
    }

    /// Goes back to the latest point at which the call can be placed, and places it.
    fn repair(&mut self, call: usize) -> bool {
        while let Some(mark) = self.marks.pop() {
            self.order.truncate(mark);
            if !self.order.is_invoked(call) {
                break;
            }
            if self.work_for(call) {
                return true;
            }
        }
        false
    }

    /// Goes back by a distance that is mostly short: 1, 2, 1, 4, 1, 2, 1, 8, … times the shortest.
    fn restart(&mut self) {
        self.restarts += 1;
        let kept = self.marks.len().saturating_sub(2 << self.restarts.trailing_zeros());
        if let Some(mark) = self.marks.drain(kept..).next() {
            self.order.truncate(mark);
        }
    }

    fn work_for(&mut self, call: usize) -> bool {
        let mark = self.order.len();
        self.tries = 0;
        let is_placed = self.try_place(call);
        self.marks.extend(is_placed.then_some(mark));
        is_placed
    }

    /// Places an invoked call after those that it needs. If that fails, the order is as before.
    pub(super) fn try_place(&mut self, call: usize) -> bool {
        if self.waiting.len() == MAX_WAITING || self.waiting.contains(&call) {
            return false;
        }
        let mark = self.order.len();
        self.waiting.push(call);
        while !self.order.is_placed(call) && self.tries < MAX_TRIES && self.approach(call) {}
        self.waiting.pop();
        if !self.order.is_placed(call) {
            self.order.truncate(mark);
        }
        self.order.is_placed(call)
    }

    /// Places the call, or another call that must come before it.
    fn approach(&mut self, call: usize) -> bool {
        self.tries += 1;
        self.order.steps += 4 + self.order.pending().len() / 4;
        let access = &self.cells.calls[call].op;
        if let Some(appends) = self.appends
            && !matches!(access, Access::Differs(_))
        {
            return self.approach_string(call, appends);
        }
        if let Some(value) = self.order.unmet(call) {
            return self.try_sources(value as usize, &|produced| produced == value);
        }
        match (access, access.produces()) {
            (Access::Differs(value), _) => {
                self.try_sources(self.cells.sources.len(), &|produced| produced != *value)
            }
            (_, Some(value)) => match self.starved(call, value) {
                Some(observer) => self.order.is_invoked(observer) && self.try_place(observer),
                None => {
                    if !self.try_swap_before(call, value) {
                        self.order.place(call, value);
                    }
                    true
                }
            },
            (_, None) => false,
        }
    }

    /// Places a pending swap that is legal now, if a write is about to overwrite its result anyway.
    fn try_swap_before(&mut self, call: usize, value: u32) -> bool {
        let calls = &self.cells.calls;
        let held = self.order.instead_of(value);
        let is_legal = |other: &&usize| matches!(calls[**other].op, Access::Swap(from, _) if from == held);
        let swap = self.order.pending().iter().find(is_legal).copied();
        matches!(calls[call].op, Access::Write(_))
            && swap.is_some_and(|swap| !self.deviates() && self.try_place(swap))
    }

    /// Places a source of a wanted value: preferably one that needs nothing else, and that completes soon. The crashed ones,
    /// from this entry of `crashed`, come last, because they stay available.
    fn try_sources(&mut self, crashed: usize, is_wanted: &dyn Fn(u32) -> bool) -> bool {
        let calls = &self.cells.calls;
        let fits =
            |call: &usize| calls[*call].op.produces().is_some_and(is_wanted) && !self.waiting.contains(call);
        let is_ready = |call: &usize| {
            calls[*call].op.needs().iter().all(|value| self.order.instead_of(*value) == *value)
        };
        let pending = self.order.pending().iter().copied().filter(fits);
        let crashed = self.spare(crashed).take(16 * MAX_SOURCES).filter(fits);
        let mut sources = Vec::from_iter(pending.clone().filter(is_ready).take(MAX_SOURCES / 2));
        sources.extend(pending.filter(|call| !is_ready(call)).take(MAX_SOURCES / 2));
        sources.extend(crashed.clone().filter(is_ready).take(1));
        sources.extend(crashed.filter(|call| !is_ready(call)).take(1));
        if sources.len() > 1 && self.deviates() {
            let first = self.below(sources.len());
            sources.swap(0, first);
        }
        sources.into_iter().any(|source| self.try_place(source))
    }

    /// The crashed calls in an entry of `crashed` that are invoked and not placed, the latest first.
    pub(super) fn spare(&self, entry: usize) -> impl Iterator<Item = usize> + Clone {
        let crashed = &self.crashed[entry];
        let invoked = &crashed[..crashed.partition_point(|call| self.order.is_invoked(*call))];
        invoked.iter().rev().copied().filter(|call| !self.order.is_placed(*call))
    }

    /// The next observer of the value that a call would replace by this one, if no source can bring that value back in time.
    fn starved(&self, call: usize, value: u32) -> Option<usize> {
        let cells = self.cells;
        let order = &self.order;
        let held = Some(order.instead_of(value)).filter(|held| *held != value)?;
        let observers = &cells.observers[held as usize];
        let sources = &cells.sources[held as usize];
        let now = cells.deadline(*order.pending().first()?);
        let later = &observers[observers.partition_point(|observer| cells.deadline(*observer) < now)..];
        let observer = *later.iter().find(|observer| **observer != call && !order.is_placed(**observer))?;
        let next = sources.get(sources.partition_point(|source| order.is_invoked(*source)));
        let has_source = next.is_some_and(|source| cells.calls[*source].invoke <= cells.deadline(observer))
            || order.pending().iter().any(|source| cells.calls[*source].op.produces() == Some(held))
            || self.spare(held as usize).next().is_some();
        (!has_source).then_some(observer)
    }
}
