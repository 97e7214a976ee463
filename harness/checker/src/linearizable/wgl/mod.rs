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
//! order, but it cannot prove that there is none.
//!
//! Not included: dominance between configurations, and the frontier search, whose cost is linear in the
//! length of the history.

mod crashed;
mod placed;
mod seen;
mod timeline;

use std::collections::HashMap;

use crashed::Crashed;
use placed::Placed;
pub(super) use seen::Mix;
use seen::{Configuration, Seen};
use timeline::{ENDS, Timeline};

use super::{Algorithm, Allowance, BudgetTracker, Call, Counterexample, Effort, Finding, Limit, Model, Task};

/// The algorithm `wgl`: the depth-first search of Wing and Gong, with Lowe's cache of configurations.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wgl;

impl<M: Model> Algorithm<M> for Wgl {
    fn name(&self) -> &'static str {
        "wgl"
    }

    fn search(&self, model: &M, task: &Task<M>, tracker: &BudgetTracker) -> Finding<M::State> {
        Self::within(model, task, &Effort::new(tracker, Allowance::UNLIMITED))
    }
}

impl Wgl {
    /// Searches until the steps run out.
    pub(super) fn within<M: Model>(model: &M, task: &Task<M>, effort: &Effort<'_>) -> Finding<M::State> {
        Self::with_horizon(model, task, effort, None)
    }

    /// Searches for an order in which each crashed call takes effect within so many events of its invocation, or never. If it
    /// finds none, the history may be legal all the same.
    pub(super) fn with_horizon<M: Model>(
        model: &M,
        task: &Task<M>,
        effort: &Effort<'_>,
        horizon: Option<u32>,
    ) -> Finding<M::State> {
        let exhausted = |limit, placed| Finding::Exhausted { limit, placed, at: None };
        match Search::begin(model, task, effort, horizon) {
            Err(limit) => exhausted(limit, 0),
            Ok(mut search) => match search.run() {
                Ok(finding) => finding,
                Err(limit) => exhausted(limit, search.deepest.completed),
            },
        }
    }
}

/// The steps for storing a configuration, and for undoing a call.
const STEPS_PER_CHOICE: usize = 16;

/// A call that may be placed next.
struct Choice<S> {
    kind: Kind,
    call: usize,
    after: S,
}

#[derive(Clone, Copy)]
enum Kind {
    /// A completed observation. It is not undone alone.
    Observation { rank: usize },
    /// A completed call.
    Completed { rank: usize },
    /// The next unused call of a class of crashed calls.
    Crashed { class: usize },
}

/// Where to look for the next choice.
#[derive(Clone, Copy)]
enum Cursor {
    /// Looks from this entry of the timeline on, and then among the crashed calls.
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
    high_before: usize,
}

/// The furthest point that any order has reached.
struct Deepest<S> {
    /// The completion that could not be passed, and the number of completed calls placed.
    rank: (u32, usize),
    prefix: Vec<usize>,
    /// The length of the part of `prefix` that is still in the current order.
    shared: usize,
    states: Vec<S>,
    /// The most completed calls placed at a time.
    completed: usize,
}

struct Search<'a, M: Model> {
    model: &'a M,
    task: &'a Task<M>,
    effort: &'a Effort<'a>,
    /// The position in the task of each completed call, by rank.
    completed: Vec<usize>,
    /// Equal numbers for identical operations, by position in the task.
    identity: Vec<u32>,
    timeline: Timeline,
    crashed: Crashed,
    placed: Placed,
    state: M::State,
    unobserved: Option<M::State>,
    /// The first completion whose call is not placed.
    frontier: u32,
    order: Vec<Frame<M::State>>,
    deepest: Deepest<M::State>,
    seen: Seen<'a, M::State>,
    /// The number of pending calls when the frontier was last found. A choice looks at each of them.
    concurrent: usize,
}

impl<'a, M: Model> Search<'a, M> {
    fn begin(
        model: &'a M,
        task: &'a Task<M>,
        effort: &'a Effort<'a>,
        horizon: Option<u32>,
    ) -> Result<Self, Limit> {
        effort.tracker().check_time()?;
        let mut seen = Seen::new(effort.tracker());
        let per_call = size_of::<Frame<M::State>>() + 2 * size_of::<M::Op>() + 64;
        let per_call = per_call + Timeline::BYTES_PER_CALL.max(Crashed::BYTES_PER_CALL);
        // An entry number has 32 bits: each call has two entries, and one bit is for the kind.
        let calls = if task.calls.len() < 1 << 29 { task.calls.len() } else { usize::MAX / per_call };
        seen.reservation().charge(calls * per_call)?;
        let numbered = || task.calls.iter().enumerate();
        let completed: Vec<usize> =
            numbered().filter(|(_, call)| call.complete.is_some()).map(|(at, _)| at).collect();
        let open: Vec<(usize, &Call<M::Op>)> =
            numbered().filter(|(_, call)| call.complete.is_none()).collect();
        let spans: Vec<&Call<M::Op>> = completed.iter().map(|at| &task.calls[*at]).collect();
        let opens: Vec<u64> = open.iter().map(|(_, call)| call.invoke).collect();
        let (timeline, opened) = Timeline::new(&spans, &opens);
        Ok(Self {
            model,
            task,
            effort,
            identity: identities(task),
            timeline,
            crashed: Crashed::new(&open, &opened, horizon),
            placed: Placed::new(completed.len()),
            completed,
            state: task.init.clone(),
            unobserved: None,
            frontier: ENDS,
            order: Vec::with_capacity(task.calls.len()),
            deepest: Deepest {
                rank: (0, 0),
                prefix: Vec::new(),
                shared: 0,
                states: Vec::new(),
                completed: 0,
            },
            seen,
            concurrent: 0,
        })
    }

    fn run(&mut self) -> Result<Finding<M::State>, Limit> {
        loop {
            self.spend()?;
            self.place_observations();
            self.effort.reach(self.placed.count());
            if self.placed.is_full() {
                let order = self.order.iter().map(|frame| frame.call).collect();
                return Ok(Finding::Linearizable { order });
            }
            self.note_depth();
            let mut choice = self.next_choice(Cursor::Entry(self.timeline.after(ENDS)));
            // Without a choice the configuration need not be stored.
            if choice.is_some() && !self.remember()? {
                choice = None;
            }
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

    fn spend(&self) -> Result<(), Limit> {
        self.effort.spend(STEPS_PER_CHOICE + self.concurrent + self.crashed.classes(self.frontier).len() / 4)
    }

    /// Places all observations that are legal now, and finds the frontier.
    fn place_observations(&mut self) {
        let mut at = self.timeline.after(ENDS);
        while let Some(rank) = self.timeline.invoked(at) {
            let call = self.completed[rank];
            let op = &self.task.calls[call].op;
            if !self.model.is_observation(op) || self.model.step(&self.state, op).is_none() {
                at = self.timeline.after(at);
                continue;
            }
            let ahead = self.timeline.ahead(at);
            // It would have the same result without the last crashed call.
            let legal_without = |before: &M::State| self.model.step(before, op).is_some();
            let unobserved = self.unobserved.clone().filter(legal_without);
            self.place(Choice { kind: Kind::Observation { rank }, call, after: self.state.clone() });
            self.unobserved = unobserved;
            at = self.timeline.after(ahead);
        }
        self.frontier = at;
    }

    /// Whether the operation would have the same result and effect without the last crashed call.
    fn is_unaffected(&self, op: &M::Op, after: &M::State) -> bool {
        let without = |before| self.model.step(before, op).as_ref() == Some(after);
        self.unobserved.as_ref().is_some_and(without)
    }

    fn next_choice(&self, cursor: Cursor) -> Option<Choice<M::State>> {
        let first_class = match cursor {
            Cursor::Class(class) => class,
            Cursor::Entry(entry) => match self.next_completed(entry) {
                Some(choice) => return Some(choice),
                None => 0,
            },
        };
        let classes = self.crashed.classes(self.frontier);
        (first_class.max(classes.start)..classes.end).find_map(|class| self.try_crashed(class))
    }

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

    fn try_crashed(&self, class: usize) -> Option<Choice<M::State>> {
        let call = self.crashed.next_unused(class, self.frontier)?;
        let after = self.affected_step(call).filter(|after| *after != self.state)?;
        let has_identical =
            self.pending().any(|rank| self.identity[self.completed[rank]] == self.identity[call]);
        (!has_identical).then_some(Choice { kind: Kind::Crashed { class }, call, after })
    }

    /// The state after a call, if the call is legal and shows the effect of the last crashed call.
    fn affected_step(&self, call: usize) -> Option<M::State> {
        let op = &self.task.calls[call].op;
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
                self.unobserved = Some(state_before.clone());
            }
        }
        let kind = choice.kind;
        let call = choice.call;
        self.order.push(Frame { kind, call, state_before, unobserved_before, high_before });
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
    fn remember(&mut self) -> Result<bool, Limit> {
        let state = self.state.clone();
        let unobserved = self.unobserved.clone();
        self.seen.insert(Configuration::new(&self.placed, &self.crashed, self.frontier, state, unobserved))
    }

    /// Stores the current order if it is the furthest so far.
    fn note_depth(&mut self) {
        let deepest = &mut self.deepest;
        deepest.completed = deepest.completed.max(self.placed.count());
        let rank = (self.frontier, self.placed.count());
        if rank.0 < deepest.rank.0 {
            return;
        }
        if rank.0 > deepest.rank.0 {
            deepest.states.clear();
        }
        let known = deepest.states.iter().position(|state| *state == self.state);
        if rank > deepest.rank {
            deepest.rank = rank;
            deepest.prefix.truncate(deepest.shared);
            deepest.prefix.extend(self.order[deepest.shared..].iter().map(|frame| frame.call));
            deepest.shared = self.order.len();
            known.map(|at| deepest.states.remove(at));
            deepest.states.insert(0, self.state.clone());
            deepest.states.truncate(Counterexample::<M::State>::MAX_STATES);
        } else if known.is_none() && deepest.states.len() < Counterexample::<M::State>::MAX_STATES {
            deepest.states.push(self.state.clone());
        }
    }

    fn counterexample(&mut self) -> Finding<M::State> {
        let stuck = self.completed[self.timeline.rank(self.deepest.rank.0)];
        let prefix = std::mem::take(&mut self.deepest.prefix);
        let states = std::mem::take(&mut self.deepest.states);
        Finding::NotLinearizable(Counterexample { prefix, stuck, states, has_all_states: true })
    }
}

/// Equal numbers for identical operations.
fn identities<M: Model>(task: &Task<M>) -> Vec<u32> {
    let mut known: HashMap<&M::Op, u32> = HashMap::new();
    let mut identity = |call| {
        let next = known.len() as u32;
        *known.entry(call).or_insert(next)
    };
    task.calls.iter().map(|call| identity(&call.op)).collect()
}
