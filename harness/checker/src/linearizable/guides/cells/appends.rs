//! The part of the greedy search for a cell with appends whose pieces repeat.
//!
//! A string has no single source: it is built by a whole write and several appends. So before a call is placed, the search
//! makes sure that the next observers can still get their strings. If one could not, it works on that string first.

use super::search::Search;
use super::{Access, Appends};

/// The observers that are looked at besides the pending ones.
const LOOKAHEAD: usize = 3;

/// The starting value and the calls that a plan may use to build a string.
#[derive(Clone, Copy)]
struct PlanConstraints {
    /// The value to start from.
    held: u32,
    /// A call that is used up.
    without: Option<usize>,
    may_use_crashed: bool,
}

impl Search<'_> {
    /// Places the call, or one that must come before it.
    pub(super) fn approach_string(&mut self, call: usize, appends: &Appends) -> bool {
        let held = self.order.instead_of(0);
        if self.order.unmet(call).is_some() {
            let plan = [false, true].into_iter().find_map(|may_use_crashed| {
                self.plan(call, PlanConstraints { held, without: None, may_use_crashed }, appends)
            });
            return plan.is_some_and(|plan| self.begin(&plan));
        }
        let after = match self.cells.calls[call].op {
            Access::Append(piece) => appends.after(held, piece),
            Access::Write(value) | Access::Swap(_, value) => value,
            Access::Read(_) | Access::ReadAll(_) | Access::Differs(_) => return false,
        };
        let mut observers = self.next_observers(appends).into_iter().filter(|observer| *observer != call);
        observers.find_map(|observer| self.look_after(observer, (call, after), appends)).unwrap_or_else(
            || {
                self.order.place(call, after);
                true
            },
        )
    }

    /// Works on the string of an observer, if it needs that before a call leaves this value. Returns whether that has
    /// succeeded, and `None` if the observer does not mind the call.
    fn look_after(
        &mut self,
        observer: usize,
        (call, after): (usize, u32),
        appends: &Appends,
    ) -> Option<bool> {
        for may_use_crashed in [false, true] {
            let before = PlanConstraints { held: self.order.instead_of(0), without: None, may_use_crashed };
            if let Some(later) =
                self.plan(observer, PlanConstraints { held: after, without: Some(call), ..before }, appends)
            {
                // Observers compete for calls. So if the search is stuck, it also tries to build a string while that is cheaper.
                let may_build_now =
                    self.waiting.len() == 1 && self.order.is_invoked(observer) && self.deviates();
                if !may_build_now {
                    return None;
                }
                let now = self.plan(observer, before, appends)?;
                let is_cheaper = now.iter().filter(|other| **other != call).count() < later.len();
                let is_ready = now.iter().all(|other| self.order.is_invoked(*other));
                return (is_cheaper && is_ready && self.begin(&now)).then_some(true);
            }
            let Some(now) = self.plan(observer, before, appends) else { continue };
            let has_begun = self.begin(&now);
            if has_begun || may_use_crashed {
                return Some(has_begun);
            }
        }
        None
    }

    fn begin(&mut self, plan: &[usize]) -> bool {
        plan.first().is_some_and(|first| self.order.is_invoked(*first) && self.try_place(*first))
    }

    /// The unplaced observers that complete next.
    fn next_observers(&self, appends: &Appends) -> Vec<usize> {
        let cells = self.cells;
        let order = &self.order;
        let now = order.pending().first().map_or(u64::MAX, |first| cells.deadline(*first));
        let later =
            &appends.observers[appends.observers.partition_point(|call| cells.deadline(*call) < now)..];
        let pending =
            order.pending().iter().filter(|call| !cells.calls[**call].op.needs().is_empty()).count();
        later.iter().copied().filter(|call| !order.is_placed(*call)).take(pending + LOOKAHEAD).collect()
    }

    /// Calls that build the string of an observer in time, in their order.
    fn plan(
        &mut self,
        observer: usize,
        constraints: PlanConstraints,
        appends: &Appends,
    ) -> Option<Vec<usize>> {
        let mut value = *self.cells.calls[observer].op.needs().first()?;
        let end = self.cells.deadline(observer);
        // What the calls must produce, the last first.
        let mut wanted = Vec::new();
        loop {
            self.order.steps += 2;
            if value == constraints.held
                && let Some(plan) = self.assign(&wanted, end, constraints)
            {
                return Some(plan);
            }
            if !self.cells.sources[value as usize].is_empty() {
                wanted.push(value);
                if let Some(plan) = self.assign(&wanted, end, constraints) {
                    return Some(plan);
                }
                wanted.pop();
            }
            let (before, piece) = appends.last_piece[value as usize]?;
            wanted.push(piece);
            value = before;
        }
    }

    /// Chooses a call for each wanted value or piece, from the last entry to the first, each as early as possible.
    ///
    /// Returns the calls in the order in which they must take effect, without placing them. `end` is the completion of the
    /// observer, by which all of them must be invoked. Returns `None` if no call is found for one of the entries.
    fn assign(&mut self, wanted: &[u32], end: u64, constraints: PlanConstraints) -> Option<Vec<usize>> {
        let cells = self.cells;
        let mut plan = Vec::new();
        // The latest invocation in the plan. A call that completed before it cannot come next.
        let mut time = 0;
        for value in wanted.iter().rev() {
            // Charge the work to the search's budget of steps.
            self.order.steps += 4 + self.order.pending().len() / 2;
            let fits = |call: &usize| {
                let is_free = Some(*call) != constraints.without && !plan.contains(call);
                let is_allowed = constraints.may_use_crashed || cells.calls[*call].complete.is_some();
                cells.calls[*call].op.produces() == Some(*value)
                    && is_free
                    && is_allowed
                    && cells.deadline(*call) >= time
            };
            // Prefer a pending call (invoked, not placed, not crashed) that completes first. Next come the spare calls, which
            // are invoked, not placed and crashed, and last the calls that real time does not allow yet.
            let sources = &cells.sources[*value as usize];
            let future = &sources[sources.partition_point(|call| self.order.is_invoked(*call))..];
            let future = future.iter().copied().take_while(|call| cells.calls[*call].invoke <= end);
            let spare =
                constraints.may_use_crashed.then(|| self.spare(*value as usize)).into_iter().flatten();
            let call = self.order.pending().iter().copied().chain(spare).chain(future).find(fits)?;
            time = time.max(cells.calls[call].invoke);
            plan.push(call);
        }
        Some(plan)
    }
}
