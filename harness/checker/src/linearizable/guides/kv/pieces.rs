//! The guide for strings with repeated pieces.
//!
//! An observed string consists of the last value that was written as a whole, and of the pieces that were appended since.
//! These calls took effect in this order, and none before the invocation of any whole write that preceded the observer.

use std::collections::BTreeMap;

use super::strings::{Step, Strings};
use crate::linearizable::guides::cells::{Access, order_with_appends};
use crate::linearizable::partition::sorted_by;
use crate::linearizable::{BudgetLimit, BudgetTracker, Call, HeuristicResult, SearchHeuristic, StepCounter};

/// Identical calls in order of invocation: each invocation, and the latest completion up to it.
#[derive(Clone, Default)]
struct Intervals(Vec<(u64, u64)>);

impl Intervals {
    fn push(&mut self, call: &Call<Step>) {
        let before = self.0.last().map_or(0, |(_, end)| *end);
        self.0.push((call.invoke, before.max(call.complete.unwrap_or(u64::MAX))));
    }

    /// The latest time from `start` to `end` at which one of the calls may take effect.
    fn latest(&self, start: Option<u64>, end: u64) -> Option<u64> {
        let invoked = &self.0[..self.0.partition_point(|(invoke, _)| *invoke <= end)];
        Some(end.min(invoked.last()?.1)).filter(|time| Some(*time) >= start)
    }
}

pub(super) struct Pieces {
    strings: Strings,
    /// The whole writes of each state.
    writes: Vec<Intervals>,
    /// The appends of each piece.
    appends: Vec<Intervals>,
    /// For each state, its position among the states by length.
    ranks: Vec<usize>,
}

/// The state that a call writes as a whole.
fn written(call: &Call<Step>) -> Option<u32> {
    match call.op {
        Step::Whole(Access::Write(state) | Access::Swap(_, state)) => Some(state),
        _ => None,
    }
}

impl Pieces {
    pub(super) fn new(strings: Strings) -> Self {
        let mut writes = vec![Intervals::default(); strings.states.len()];
        let mut appends = vec![Intervals::default(); strings.pieces.len()];
        for call in &strings.calls {
            match (&call.op, written(call)) {
                (Step::Append(piece), _) => appends[*piece as usize].push(call),
                (_, Some(state)) => writes[state as usize].push(call),
                (_, None) => {}
            }
        }
        let mut ranks = vec![0; strings.states.len()];
        for (rank, state) in strings.shortest_first.iter().enumerate() {
            ranks[*state] = rank;
        }
        Self { strings, writes, appends, ranks }
    }

    /// Whether calls from `start` to `end` can build a state. It is taken apart from its end, each piece as late as possible.
    fn can_build(&self, state: u32, start: Option<u64>, end: u64) -> bool {
        let mut open = BTreeMap::from([(self.ranks[state as usize], end)]);
        while let Some((rank, end)) = open.pop_last() {
            let state = self.strings.shortest_first[rank];
            let is_initial = start.is_none() && state == self.strings.initial as usize;
            if is_initial || self.writes[state].latest(start, end).is_some() {
                return true;
            }
            for way in &self.strings.states[state].ways {
                let Some(time) = self.appends[way.piece as usize].latest(start, end) else { continue };
                let latest = open.entry(self.ranks[way.from as usize]).or_default();
                *latest = time.max(*latest);
            }
        }
        false
    }
}

impl SearchHeuristic for Pieces {
    fn contradiction(&self, tracker: &BudgetTracker) -> Result<Option<u64>, BudgetLimit> {
        let calls = &self.strings.calls;
        let deadline = |at: usize| calls[at].complete.unwrap_or(u64::MAX);
        let writes = (0..calls.len()).filter(|at| written(&calls[*at]).is_some());
        let mut writes = sorted_by(writes.collect(), &deadline).into_iter().peekable();
        let mut start = None;
        for call in calls {
            let (Step::Whole(access), Some(end)) = (&call.op, call.complete) else { continue };
            while let Some(write) = writes.next_if(|at| deadline(*at) < call.invoke) {
                start = start.max(Some(calls[write].invoke));
            }
            tracker.check_time()?;
            if !access.needs().iter().all(|state| self.can_build(*state, start, end)) {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    /// Treats the key as one cell with appends, and runs the greedy search for cells on it.
    ///
    /// That search can only prove that the history is legal. If it finds no order, it fails with a `BudgetLimit`.
    fn search(&self, steps: &StepCounter<'_>) -> Result<HeuristicResult, BudgetLimit> {
        let Strings { calls, initial, states, pieces, .. } = &self.strings;
        // Pieces are numbered after states.
        let number = |piece: u32| states.len() as u32 + piece;
        let access = |call: &Call<Step>| match &call.op {
            Step::Whole(access) => call.with(access.clone()),
            Step::Append(piece) => call.with(Access::Append(number(*piece))),
        };
        let ways = (0..).zip(states).flat_map(|(after, state)| {
            state.ways.iter().map(move |way| (way.from, number(way.piece), after))
        });
        // The tuple holds the initial value and the number of values. The `+ 1` adds a value after the last piece. It stands
        // for the result of every append that is not in `ways`, which is a string that no call observes.
        order_with_appends(
            calls.iter().map(access).collect(),
            (*initial, number(pieces.len() as u32) + 1),
            ways,
            steps,
        )
    }
}
