//! The search of Wing and Gong (*Testing and verifying concurrent objects*, 1993) with the cache of
//! Lowe (*Testing for linearizability*, 2017) and more pruning.
//!
//! A depth-first search places one call after the other. A call can be placed next if no other unplaced call
//! completed before its invocation, and if its result is legal. When the next event is the completion of an
//! unplaced call, the search goes back. It never visits a configuration (the set of placed calls and the
//! state) twice.
//!
//! What is pruned, and why no legal order is lost:
//! - *Observations* (reads, refused cas) that are legal now are placed at once, and this is never undone: in
//!   any legal order they can be moved here. This holds only for operations that never change a state. A
//!   write of the current value may be needed later, to write it again.
//! - *Identical calls* that are pending together are placed in order of completion, and crashed ones in order
//!   of invocation, because they can be exchanged in any legal order.
//! - *Crashed calls* never complete: they need not be placed, and are tried last. A crashed call is left out
//!   if it has no effect, or if the next call has the same result and effect without it. An order with the
//!   fewest crashed calls has no such call.
//!
//! Most crashed calls take effect soon or never. So a second form of the search has a *horizon*: it forgets a crashed call some
//! time after its invocation. A dead end then costs the subsets of a few crashed calls, and not of all. That form can find an
//! order, but it cannot prove that there is none. It tries crashed calls first, and also where they have no effect, because that
//! leaves the fewest for the next dead end.
//!
//! Not included: dominance between configurations, and the frontier search, whose cost is linear in the
//! length of the history.

mod cache;
mod crashed;
mod placed;
mod timeline;

use std::collections::HashMap;

pub(super) use cache::Mix;
use cache::{Configuration, ConfigurationCache};
use crashed::CrashedCalls;
use placed::PlacedRanks;
use timeline::{ENDS, Timeline};

use super::{
    Algorithm, BudgetLimit, BudgetTracker, Counterexample, LinearizationResult, Model, ObjectHistory,
    StepBudget, StepCounter,
};

/// The `wgl` algorithm: Wing and Gong's depth-first search with Lowe's configuration cache.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wgl;

impl<M: Model> Algorithm<M> for Wgl {
    fn name(&self) -> &'static str {
        "wgl"
    }

    fn search(
        &self,
        model: &M,
        history: &ObjectHistory<M>,
        tracker: &BudgetTracker,
    ) -> LinearizationResult<M::State> {
        Self::within(model, history, &StepCounter::new(tracker, StepBudget::UNLIMITED))
    }
}

impl Wgl {
    /// Searches until the steps run out.
    pub(super) fn within<M: Model>(
        model: &M,
        history: &ObjectHistory<M>,
        steps: &StepCounter<'_>,
    ) -> LinearizationResult<M::State> {
        Self::with_horizon(model, history, steps, None)
    }

    /// Searches for an order in which each crashed call takes effect within `horizon` events of its invocation, or never.
    ///
    /// With a horizon, [`LinearizationResult::NotLinearizable`] does not prove that the history is illegal.
    pub(super) fn with_horizon<M: Model>(
        model: &M,
        history: &ObjectHistory<M>,
        steps: &StepCounter<'_>,
        horizon: Option<u32>,
    ) -> LinearizationResult<M::State> {
        let mut search = match Search::begin(model, history, steps, horizon) {
            Ok(search) => search,
            Err(limit) => return LinearizationResult::Exhausted { limit, placed: 0, at: None },
        };
        match search.run() {
            Ok(result) => result,
            Err(limit) => {
                LinearizationResult::Exhausted { limit, placed: search.deepest.completed, at: None }
            }
        }
    }
}

/// The steps for storing a configuration, and for undoing a call.
const STEPS_PER_CHOICE: usize = 16;

/// A call that may be placed next.
struct Choice<S> {
    kind: Kind,
    /// The position of the call in the history.
    call: usize,
    /// The state after the call.
    after: S,
}

/// The kind of a call, which determines how the call is placed and undone.
#[derive(Clone, Copy)]
enum Kind {
    /// A completed observation. It is undone only together with the choice before it.
    Observation { rank: usize },
    /// A completed call.
    Completed { rank: usize },
    /// The next unused call of a class of crashed calls.
    Crashed { class: usize },
}

/// Where to look for the next choice.
#[derive(Clone, Copy)]
enum Cursor {
    /// Looks from this entry of the timeline on.
    Entry(u32),
    /// Looks from this class of crashed calls on.
    Class(usize),
}

/// A placed call, and the data to undo it.
struct Frame<S> {
    kind: Kind,
    call: usize,
    state_before: S,
    unobserved_before: Option<S>,
    /// The value that [`PlacedRanks::add`] returned, for [`PlacedRanks::remove`]. Unused for a crashed call.
    high_before: usize,
}

/// The furthest point that any order has reached.
struct DeepestPoint<S> {
    /// The completion that could not be passed, and the number of completed calls placed.
    depth: (u32, usize),
    /// The calls of the order that reached this point.
    prefix: Vec<usize>,
    /// The length of the part of `prefix` that is still in the current order.
    shared: usize,
    /// Some states in which the search reached that completion. The first is the state after `prefix`.
    states: Vec<S>,
    /// The largest number of completed calls that were placed at the same time.
    completed: usize,
}

/// The state of one depth-first search. The *rank* of a completed call is its position among the completed calls.
struct Search<'a, M: Model> {
    model: &'a M,
    history: &'a ObjectHistory<M>,
    steps: &'a StepCounter<'a>,
    /// The position in the history of each completed call, by rank.
    completed: Vec<usize>,
    /// Equal numbers for identical operations, by position in the history.
    identity: Vec<u32>,
    timeline: Timeline,
    crashed: CrashedCalls,
    placed: PlacedRanks,
    state: M::State,
    /// The state before the last crashed call, as long as no later call has shown the effect of that call.
    unobserved: Option<M::State>,
    /// The first completion whose call is not placed.
    frontier: u32,
    /// The placed calls in order. This is the stack of the search.
    order: Vec<Frame<M::State>>,
    deepest: DeepestPoint<M::State>,
    cache: ConfigurationCache<'a, M::State>,
    /// The number of pending calls when the frontier was last found. A choice looks at each of them.
    concurrent: usize,
    /// Whether crashed calls are tried first, and even if nothing shows their effect.
    is_eager: bool,
}

impl<'a, M: Model> Search<'a, M> {
    /// Prepares a search in which no call is placed yet.
    fn begin(
        model: &'a M,
        history: &'a ObjectHistory<M>,
        steps: &'a StepCounter<'a>,
        horizon: Option<u32>,
    ) -> Result<Self, BudgetLimit> {
        steps.tracker().check_time()?;

        // Reserve the memory that grows with the number of calls, before any of it is allocated.
        let mut cache = ConfigurationCache::new(steps.tracker());
        let per_call = size_of::<Frame<M::State>>() + 2 * size_of::<M::Op>() + 64;
        let per_call = per_call + Timeline::BYTES_PER_CALL.max(CrashedCalls::BYTES_PER_CALL);
        // An entry number has 32 bits: each call has two entries, and one bit is for the kind. A history with too many calls
        // for that is charged an amount of memory that no machine has.
        let calls = if history.calls.len() < 1 << 29 { history.calls.len() } else { usize::MAX / per_call };
        cache.reservation().charge(calls * per_call)?;

        // Completed calls go into the timeline. Crashed calls have no completion, so they are kept apart.
        let mut completed = Vec::new();
        let mut completed_calls = Vec::new();
        let mut crashed_calls = Vec::new();
        let mut crashed_invocations = Vec::new();
        for (position, call) in history.calls.iter().enumerate() {
            if call.complete.is_some() {
                completed.push(position);
                completed_calls.push(call);
            } else {
                crashed_calls.push((position, call));
                crashed_invocations.push(call.invoke);
            }
        }
        let (timeline, opened) = Timeline::new(&completed_calls, &crashed_invocations);

        Ok(Self {
            model,
            history,
            steps,
            identity: identities(history),
            timeline,
            crashed: CrashedCalls::new(&crashed_calls, &opened, horizon),
            placed: PlacedRanks::new(completed.len()),
            completed,
            state: history.init.clone(),
            unobserved: None,
            frontier: ENDS,
            order: Vec::with_capacity(history.calls.len()),
            deepest: DeepestPoint {
                depth: (0, 0),
                prefix: Vec::new(),
                shared: 0,
                states: Vec::new(),
                completed: 0,
            },
            cache,
            concurrent: 0,
            is_eager: horizon.is_some(),
        })
    }

    /// Searches until all completed calls are placed, or until no choice is left.
    fn run(&mut self) -> Result<LinearizationResult<M::State>, BudgetLimit> {
        loop {
            self.spend()?;

            // Place the calls that need no choice. Crashed calls are optional, so only the completed calls must all be placed.
            self.place_observations();
            self.steps.reach(self.placed.count());
            if self.placed.is_full() {
                let order: Vec<usize> = self.order.iter().map(|frame| frame.call).collect();
                self.history.assert_well_formed(&order, "wgl");
                return Ok(LinearizationResult::Linearizable { order });
            }
            self.note_depth();

            // Find the first call that can be placed here. If this configuration was visited before, it has already failed, so
            // it is a dead end. A configuration without a choice need not be stored.
            let first =
                if self.is_eager { Cursor::Class(0) } else { Cursor::Entry(self.timeline.after(ENDS)) };
            let mut choice = self.next_choice(first);
            if choice.is_some() && !self.remember()? {
                choice = None;
            }

            // At a dead end, undo choices until one of them has an alternative. If none has, there is no legal order.
            while choice.is_none() {
                self.spend()?;
                let Some(cursor) = self.go_back() else { return Ok(self.counterexample()) };
                choice = self.next_choice(cursor);
            }
            if let Some(choice) = choice {
                self.place(choice);
            }
        }
    }

    /// Charges the steps for one choice. They grow with the number of calls that the choice looks at.
    fn spend(&self) -> Result<(), BudgetLimit> {
        self.steps.spend(STEPS_PER_CHOICE + self.concurrent + self.crashed.classes(self.frontier).len() / 4)
    }

    /// Places all observations that are legal now, and finds the frontier.
    fn place_observations(&mut self) {
        // The calls that real time allows next are those that are invoked before the first completion in the timeline.
        let mut at = self.timeline.after(ENDS);
        while let Some(rank) = self.timeline.invoked(at) {
            let call = self.completed[rank];
            let op = &self.history.calls[call].op;
            if !self.model.is_observation(op) || self.model.step(&self.state, op).is_none() {
                at = self.timeline.after(at);
                continue;
            }

            // If the observation is also legal without the last crashed call, the effect of that call is still unobserved.
            let legal_without = |before: &M::State| self.model.step(before, op).is_some();
            let unobserved = self.unobserved.clone().filter(legal_without);

            // Placing the call removes its entries from the timeline, so the scan continues from the entry before them.
            let previous = self.timeline.before(at);
            self.place(Choice { kind: Kind::Observation { rank }, call, after: self.state.clone() });
            self.unobserved = unobserved;
            at = self.timeline.after(previous);
        }
        self.frontier = at;
    }

    /// Whether the operation would have the same result and effect without the last crashed call.
    fn is_unaffected(&self, op: &M::Op, after: &M::State) -> bool {
        let Some(before) = &self.unobserved else { return false };
        self.model.step(before, op).as_ref() == Some(after)
    }

    /// Returns the first call from `cursor` on that can be placed.
    fn next_choice(&self, cursor: Cursor) -> Option<Choice<M::State>> {
        match cursor {
            Cursor::Class(class) if self.is_eager => {
                self.next_crashed(class).or_else(|| self.next_completed(self.timeline.after(ENDS)))
            }
            Cursor::Class(class) => self.next_crashed(class),
            Cursor::Entry(entry) if self.is_eager => self.next_completed(entry),
            Cursor::Entry(entry) => self.next_completed(entry).or_else(|| self.next_crashed(0)),
        }
    }

    /// Returns the first crashed call that is worth placing, starting at the class `first`.
    fn next_crashed(&self, first: usize) -> Option<Choice<M::State>> {
        let classes = self.crashed.classes(self.frontier);
        (first.max(classes.start)..classes.end).find_map(|class| self.try_crashed(class))
    }

    /// Returns the first completed call that can be placed, starting at the entry `at` of the timeline.
    fn next_completed(&self, mut at: u32) -> Option<Choice<M::State>> {
        while let Some(rank) = self.timeline.invoked(at) {
            let call = self.completed[rank];
            if let Some(after) = self.affected_step(call)
                && !self.has_earlier_identical(rank)
            {
                return Some(Choice { kind: Kind::Completed { rank }, call, after });
            }
            at = self.timeline.after(at);
        }
        None
    }

    /// Returns the next unused call of a class of crashed calls, if that call is worth placing.
    fn try_crashed(&self, class: usize) -> Option<Choice<M::State>> {
        let call = self.crashed.next_unused(class, self.frontier)?;

        // A crashed call that does not change the state can be left out.
        let after = self.affected_step(call)?;
        if after == self.state && !self.is_eager {
            return None;
        }

        // An identical completed call has the same effect and must be placed anyway, so it goes first.
        if self.pending().any(|rank| self.identity[self.completed[rank]] == self.identity[call]) {
            return None;
        }
        Some(Choice { kind: Kind::Crashed { class }, call, after })
    }

    /// The state after a call, if the call is legal and shows the effect of the last crashed call.
    fn affected_step(&self, call: usize) -> Option<M::State> {
        let op = &self.history.calls[call].op;
        self.model.step(&self.state, op).filter(|after| !self.is_unaffected(op, after))
    }

    /// Whether an identical pending call completes earlier.
    fn has_earlier_identical(&self, rank: usize) -> bool {
        let identity = self.identity[self.completed[rank]];
        let completion = self.timeline.completion(rank);
        self.pending().any(|other| {
            self.identity[self.completed[other]] == identity && self.timeline.completion(other) < completion
        })
    }

    /// The completed calls that real time allows to be placed next.
    fn pending(&self) -> impl Iterator<Item = usize> + '_ {
        let first = self.timeline.invoked(self.timeline.after(ENDS));
        std::iter::successors(first, |rank| {
            self.timeline.invoked(self.timeline.after(self.timeline.invocation(*rank)))
        })
    }

    /// Appends a call to the order, and stores what is needed to undo it.
    fn place(&mut self, choice: Choice<M::State>) {
        let mut high_before = 0;
        let state_before = std::mem::replace(&mut self.state, choice.after);
        let unobserved_before = self.unobserved.take();
        match choice.kind {
            Kind::Observation { rank } | Kind::Completed { rank } => {
                self.timeline.remove(rank);
                high_before = self.placed.add(rank);
            }
            Kind::Crashed { class } => {
                self.crashed.take(class);
                self.unobserved = (!self.is_eager).then(|| state_before.clone());
            }
        }
        self.order.push(Frame {
            kind: choice.kind,
            call: choice.call,
            state_before,
            unobserved_before,
            high_before,
        });
    }

    /// Undoes all calls up to and including the last choice. Returns where to look for the next choice;
    /// `None` if there is none left.
    fn go_back(&mut self) -> Option<Cursor> {
        while let Some(frame) = self.order.pop() {
            self.deepest.shared = self.deepest.shared.min(self.order.len());
            self.state = frame.state_before;
            self.unobserved = frame.unobserved_before;
            match frame.kind {
                Kind::Observation { rank } | Kind::Completed { rank } => {
                    self.timeline.restore(rank);
                    self.placed.remove(rank, frame.high_before);
                }
                Kind::Crashed { class } => self.crashed.undo_take(class),
            }

            // An observation was not a choice, so it has no alternative. After any other call, try the next candidate.
            let cursor = match frame.kind {
                Kind::Observation { .. } => continue,
                Kind::Completed { rank } => {
                    Cursor::Entry(self.timeline.after(self.timeline.invocation(rank)))
                }
                Kind::Crashed { class } => Cursor::Class(class + 1),
            };
            self.find_frontier();
            return Some(cursor);
        }
        None
    }

    /// Finds the first completion in the timeline, and counts the invocations before it.
    fn find_frontier(&mut self) {
        let mut at = self.timeline.after(ENDS);
        self.concurrent = 0;
        while self.timeline.invoked(at).is_some() {
            self.concurrent += 1;
            at = self.timeline.after(at);
        }
        self.frontier = at;
    }

    /// Stores the configuration; returns false if it was visited before.
    fn remember(&mut self) -> Result<bool, BudgetLimit> {
        let state = self.state.clone();
        let unobserved = self.unobserved.clone();
        self.cache.insert(Configuration::new(&self.placed, &self.crashed, self.frontier, state, unobserved))
    }

    /// Stores the current order if it is the furthest so far.
    fn note_depth(&mut self) {
        let deepest = &mut self.deepest;
        deepest.completed = deepest.completed.max(self.placed.count());

        // The states belong to the furthest completion. They are dropped when the search gets past that completion.
        let (deepest_frontier, _) = deepest.depth;
        if self.frontier < deepest_frontier {
            return;
        }
        if self.frontier > deepest_frontier {
            deepest.states.clear();
        }

        // At the same completion, the order with more completed calls counts as further.
        let depth = (self.frontier, self.placed.count());
        let known = deepest.states.iter().position(|state| *state == self.state);
        if depth > deepest.depth {
            deepest.depth = depth;

            // Copy only the part of the order that has changed since the last copy.
            deepest.prefix.truncate(deepest.shared);
            deepest.prefix.extend(self.order[deepest.shared..].iter().map(|frame| frame.call));
            deepest.shared = self.order.len();

            // The state after the prefix must be the first in the list.
            if let Some(at) = known {
                deepest.states.remove(at);
            }
            deepest.states.insert(0, self.state.clone());
            deepest.states.truncate(Counterexample::<M::State>::MAX_STATES);
        } else if known.is_none() && deepest.states.len() < Counterexample::<M::State>::MAX_STATES {
            deepest.states.push(self.state.clone());
        }
    }

    /// Builds the failure from the furthest point that the search has reached.
    fn counterexample(&mut self) -> LinearizationResult<M::State> {
        let (frontier, _) = self.deepest.depth;
        let stuck = self.completed[self.timeline.rank(frontier)];
        let prefix = std::mem::take(&mut self.deepest.prefix);
        let states = std::mem::take(&mut self.deepest.states);
        LinearizationResult::NotLinearizable(Counterexample { prefix, stuck, states, has_all_states: true })
    }
}

/// Returns a number for each call of the history. Calls with identical operations get the same number.
fn identities<M: Model>(history: &ObjectHistory<M>) -> Vec<u32> {
    let mut known: HashMap<&M::Op, u32> = HashMap::new();
    let mut numbers = Vec::with_capacity(history.calls.len());
    for call in &history.calls {
        let next = known.len() as u32;
        numbers.push(*known.entry(&call.op).or_insert(next));
    }
    numbers
}
