//! Objects whose updates return numbers that only rise, so that the order of the updates is known.
//!
//! It remains to place the other calls. [`follow`] goes through the updates, and places each other call as soon as real time
//! allows it and it leaves the state as it is. Waiting could only hold up later calls. A call that changes the state, or needs a
//! crashed call before it, is placed as late as possible.

mod revisions;
mod tokens;

pub use revisions::RevisionRegisterDecisionProcedure;
pub use tokens::LeaseDecisionProcedure;

use crate::linearizable::{BudgetLimit, BudgetTracker, DecisionProcedureResult, Model, ObjectHistory};

/// An upper estimate of the memory for each call, in bytes.
const BYTES_PER_CALL: usize = 128;

/// The updates between two checks of the clock.
const UPDATES_PER_CLOCK_CHECK: usize = 1 << 10;

/// The decision for a history that has no legal order. The caller finds the first call that fails.
fn illegal(calls: usize) -> DecisionProcedureResult {
    DecisionProcedureResult::Illegal { core: (0..calls).collect() }
}

/// A legal order that has the updates in the given order, and all completed calls that `is_needed` selects. `None` if this
/// greedy pass finds none.
fn follow<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    updates: &[usize],
    is_needed: fn(&M::Op) -> bool,
    tracker: &BudgetTracker,
) -> Result<Option<Vec<usize>>, BudgetLimit> {
    let mut reservation = tracker.reservation();
    reservation.charge(history.calls.len().saturating_mul(BYTES_PER_CALL))?;
    let ends = history.calls.iter().map(|call| if is_needed(&call.op) { call.complete } else { None });
    let state = history.init.clone();
    let schedule = Schedule::new(ends.collect(), updates);
    let mut pass =
        Pass { model, history, state, schedule, invoked: 0, waiting: Vec::new(), crashed: Vec::new() };
    for (at, update) in updates.iter().map(|update| Some(*update)).chain([None]).enumerate() {
        if at % UPDATES_PER_CLOCK_CHECK == 0 {
            tracker.check_time()?;
        }
        if pass.advance(update).is_none() {
            return Ok(None);
        }
    }
    Ok(Some(pass.schedule.order))
}

/// The calls that are placed, and those that are due. It is not generic, so that it is compiled once.
struct Schedule {
    order: Vec<usize>,
    is_placed: Vec<bool>,
    is_update: Vec<bool>,
    /// The completions of the needed calls, the earliest last.
    ends: Vec<(u64, usize)>,
}

impl Schedule {
    fn new(ends: Vec<Option<u64>>, updates: &[usize]) -> Self {
        let is_placed = vec![false; ends.len()];
        let mut is_update = vec![false; ends.len()];
        for update in updates {
            is_update[*update] = true;
        }
        let mut ends: Vec<_> =
            ends.into_iter().enumerate().filter_map(|(call, end)| Some((end?, call))).collect();
        ends.sort_unstable_by_key(|end| std::cmp::Reverse(*end));
        Self { order: Vec::new(), is_placed, is_update, ends }
    }

    fn place(&mut self, call: usize) {
        self.order.push(call);
        self.is_placed[call] = true;
        while self.ends.pop_if(|(_, call)| self.is_placed[*call]).is_some() {}
    }

    /// The first completion of a call that is not placed, and that call. No call that begins later can be placed yet.
    fn due(&self) -> Option<(u64, usize)> {
        self.ends.last().copied()
    }
}

struct Pass<'a, M: Model> {
    model: &'a M,
    history: &'a ObjectHistory<M>,
    state: M::State,
    schedule: Schedule,
    /// The number of calls that real time has allowed so far.
    invoked: usize,
    /// The subset that completed, are not updates, and have not been placed.
    waiting: Vec<usize>,
    /// The subset that crashed and have not been placed.
    crashed: Vec<usize>,
}

impl<M: Model> Pass<'_, M> {
    /// Places all that must come before an update, and then the update. Without one, it places all that is left.
    fn advance(&mut self, update: Option<usize>) -> Option<()> {
        loop {
            self.observe();
            match (update.filter(|update| *update < self.invoked), self.schedule.due()) {
                (Some(update), _) => return self.force(update, None),
                (None, Some((_, due))) if !self.schedule.is_update[due] => self.force(due, update)?,
                (None, due) => return due.is_none().then_some(()),
            }
        }
    }

    /// Places the waiting calls that leave the state as it is, and those that they allow in turn.
    fn observe(&mut self) {
        let Self { model, history, state, schedule, invoked, waiting, crashed } = self;
        let is_idle = |call: usize| model.step(state, &history.calls[call].op).as_ref() == Some(&*state);
        waiting.retain(|call| !schedule.is_placed[*call]);
        for call in waiting.extract_if(.., |call| is_idle(*call)) {
            schedule.place(call);
        }
        while let Some(call) =
            history.calls.get(*invoked).filter(|call| schedule.due().is_none_or(|(end, _)| call.invoke < end))
        {
            match call.complete {
                None => crashed.push(*invoked),
                Some(_) if schedule.is_update[*invoked] => {}
                Some(_) if is_idle(*invoked) => schedule.place(*invoked),
                Some(_) => waiting.push(*invoked),
            }
            *invoked += 1;
        }
    }

    /// Places a call, after a crashed one if it needs one. A crashed call that also fits the next update is preferred.
    fn force(&mut self, call: usize, next: Option<usize>) -> Option<()> {
        let step = |state: &M::State, call: usize| self.model.step(state, &self.history.calls[call].op);
        if let Some(after) = step(&self.state, call) {
            self.state = after;
            self.schedule.place(call);
            return Some(());
        }
        let after = |crashed: &usize| step(&step(&self.state, *crashed)?, call);
        let fits_next = |crashed: &usize| {
            after(crashed).zip(next).is_some_and(|(state, next)| step(&state, next).is_some())
        };
        let preferred = next.and_then(|_| self.crashed.iter().rposition(fits_next));
        let at = preferred.or_else(|| self.crashed.iter().rposition(|crashed| after(crashed).is_some()))?;
        self.state = after(&self.crashed[at]).expect("the chosen crashed call makes the call legal");
        self.schedule.place(self.crashed.remove(at));
        self.schedule.place(call);
        Some(())
    }
}
