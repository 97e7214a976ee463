//! Results that no order explains, such as a read of a value that nobody wrote.
//!
//! A search can take very long where many operations are concurrent. But a result that is impossible in every
//! order is found in one pass: assume that nothing is ever removed from the object, so that the set of
//! possible results only grows. Planners use the same relaxation to prove that a goal is unreachable (Bonet
//! and Geffner, *Planning as heuristic search*, 2001).

use super::{BudgetLimit, BudgetTracker, Model, ObjectHistory, ReachableResults};

/// The first completed call whose result is impossible in every order. `None` if there is none, or the model
/// does not support this.
///
/// # Errors
/// Fails if the budget of time or memory runs out.
pub(super) fn unreachable<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    tracker: &BudgetTracker,
) -> Result<Option<usize>, BudgetLimit> {
    let Some(reachable) = model.reachable(&history.init) else { return Ok(None) };
    let mut reservation = tracker.reservation();
    reservation.charge(history.calls.len().saturating_mul(size_of::<u64>()))?;
    let mut pass = Pass { history, reachable, waiting: Vec::new(), due: u64::MAX };
    for (at, call) in history.calls.iter().enumerate() {
        while pass.due < call.invoke {
            tracker.check_time()?;
            if let Some(found) = pass.settle() {
                return Ok(Some(found));
            }
        }
        pass.begin(at);
    }
    while pass.due < u64::MAX {
        if let Some(found) = pass.settle() {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

struct Pass<'a, M: Model> {
    history: &'a ObjectHistory<M>,
    reachable: Box<dyn ReachableResults<M::Op>>,
    /// The pending calls whose results are not possible yet.
    waiting: Vec<usize>,
    /// The earliest completion among the waiting calls.
    due: u64,
}

impl<M: Model> Pass<'_, M> {
    fn begin(&mut self, at: usize) {
        let call = &self.history.calls[at];
        if self.reachable.allows(&call.op) {
            self.reachable.note(&call.op);
        } else {
            self.waiting.push(at);
            self.due = self.due.min(call.complete.unwrap_or(u64::MAX));
        }
    }

    /// Handles the next completion of a waiting call. Returns that call if its result is still not possible.
    fn settle(&mut self) -> Option<usize> {
        let Self { history, reachable, waiting, due } = self;
        let mut left = usize::MAX;
        while waiting.len() < left {
            left = waiting.len();
            waiting.retain(|at| {
                let op = &history.calls[*at].op;
                let allowed = reachable.allows(op);
                if allowed {
                    reachable.note(op);
                }
                !allowed
            });
        }
        let ended = |at: &&usize| history.calls[**at].complete == Some(*due);
        let found = waiting.iter().find(ended).copied();
        *due = waiting.iter().filter_map(|at| history.calls[*at].complete).min().unwrap_or(u64::MAX);
        found
    }
}
