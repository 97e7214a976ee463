//! State carried over from earlier search rounds for one key.
//!
//! # Searches are limited by steps, not by time
//! Each linearization search is intractable on some histories that another decides immediately, so both
//! searches and keys are interleaved under growing limits. With time slices, the deciding algorithm, the keys
//! found invalid and the explanation would depend on the machine, and simulated runs would not be exactly
//! reproducible.

use super::{BudgetLimit, BudgetTracker, LinearizationResult, SearchStopPosition, StepBudget, StepCounter};

/// The smallest share of steps in the first round.
const FIRST: StepBudget = StepBudget { steps: 1 << 13, steps_per_call: 32 };

/// Each round has this many times the steps of the one before. A search starts again in each round, so that a key
/// holds no memory while it waits.
const GROWTH: u64 = 4;

/// The searches that take turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    Guided,
    Frontier,
    DepthFirst,
    /// The depth-first search that tries only recent crashed calls.
    Recent,
}

/// A key's search state between calls to [`Algorithm::attempt`](super::Algorithm::attempt).
#[derive(Clone, Copy, Debug, Default)]
pub struct ResumableSearchState {
    /// The number of rounds that have ended.
    ended: u32,
    /// For each search, the limit at which it last stopped.
    stopped: [Option<BudgetLimit>; 4],
    /// For each search, the multiple of [`FIRST`] that it had then.
    spent: [u64; 4],
    /// For each depth-first search, whether it then came no further than an earlier one.
    is_behind: [bool; 4],
    /// How often an algorithm has run out of memory.
    shortages: u32,
    /// How often the horizon of crashed calls has been too short for a legal order.
    widenings: u32,
    /// The most completed calls that a search has placed.
    placed: usize,
    /// Where the frontier search came furthest.
    at: Option<SearchStopPosition>,
}

impl ResumableSearchState {
    pub(super) fn is_first(&self) -> bool {
        self.ended == 0
    }

    /// The steps that a search has in this round.
    pub(super) fn allowance(&self, turn: Turn) -> StepBudget {
        FIRST.times(self.multiple(turn))
    }

    /// The depth-first searches are poor at refuting a history, so they have a large share only while they get ahead.
    fn multiple(&self, turn: Turn) -> u64 {
        let share = match turn {
            _ if self.is_behind[turn as usize] => 1,
            Turn::Recent => 16,
            _ => 4,
        };
        GROWTH.saturating_pow(self.ended).saturating_mul(share)
    }

    /// The effort of a search in this round. `None` if it has stopped for a reason that more steps do not remove, or has had
    /// as many steps before.
    pub(super) fn begin<'a>(&self, turn: Turn, tracker: &'a BudgetTracker) -> Option<StepCounter<'a>> {
        let has_time = !self.stopped.iter().flatten().any(|limit| limit.ends_check());
        let may_go_on = matches!(self.stopped[turn as usize], None | Some(BudgetLimit::Steps(_)))
            && (!self.is_behind[turn as usize] || self.multiple(turn) > self.spent[turn as usize]);
        (has_time && may_go_on).then(|| StepCounter::after(self.placed as u64, tracker, self.allowance(turn)))
    }

    /// Notes that a search has stopped without a result.
    pub(super) fn stop(
        &mut self,
        turn: Turn,
        limit: BudgetLimit,
        steps: &StepCounter<'_>,
        at: Option<SearchStopPosition>,
    ) {
        self.note(limit);
        self.stopped[turn as usize] = Some(limit);
        self.spent[turn as usize] = self.multiple(turn);
        self.is_behind[turn as usize] =
            matches!(turn, Turn::DepthFirst | Turn::Recent) && steps.placed() <= self.placed;
        self.placed = self.placed.max(steps.placed());
        self.at = self.at.into_iter().chain(at).max_by_key(|at| at.event);
    }

    /// The number of events for which a crashed call counts as recent, if so many calls complete concurrently.
    pub(super) fn horizon(&self, concurrency: usize) -> u32 {
        // A call is open for about two events of each client. Slow ones take several times as long.
        let first = u32::try_from(8 * concurrency.max(1)).unwrap_or(u32::MAX);
        first.saturating_mul(2_u32.saturating_pow(self.widenings))
    }

    /// Doubles the horizon.
    pub(super) fn widen(&mut self) {
        self.widenings += 1;
    }

    /// Notes a limit that an algorithm has reached.
    pub(super) fn note(&mut self, limit: BudgetLimit) {
        self.shortages += u32::from(matches!(limit, BudgetLimit::Memory(_)));
    }

    /// Ends a round in which no search has decided. The limit is [`BudgetLimit::Steps`] if another round may decide.
    pub(super) fn end<S>(&mut self) -> LinearizationResult<S> {
        self.ended += 1;
        let limit = self.stopped.into_iter().flatten().max_by_key(|limit| match limit {
            BudgetLimit::NotApplicable(_) => 0,
            BudgetLimit::Memory(_) => 1,
            BudgetLimit::Steps(_) => 2,
            BudgetLimit::Time(_) | BudgetLimit::Interrupted => 3,
        });
        let limit = limit.unwrap_or(BudgetLimit::NotApplicable("no search has run"));
        LinearizationResult::Exhausted { limit, placed: self.placed, at: self.at }
    }

    /// Whether an algorithm has run out of memory since that earlier state.
    pub(super) fn lacked_memory_since(&self, before: &Self) -> bool {
        self.shortages > before.shortages
    }
}
