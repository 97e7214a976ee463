//! Finds the first completion that fails, in a history that is known to be illegal.
//!
//! The verdict does not depend on this, so it gets few steps. The frontier search explains best, because it knows all states
//! before the failure. If it is too slow, the history is cut at several completions, and the fast algorithms judge each part.

use std::time::Duration;

use super::partition::sorted_by;
use super::unreachable::unreachable;
use super::{
    BudgetLimit, BudgetTracker, Call, Counterexample, DecisionProcedureResult, FrontierSearch,
    HeuristicResult, LinearizationResult, Model, ObjectHistory, StepBudget, StepCounter,
};

/// The steps of each search that locates a failure.
const ALLOWANCE: StepBudget = StepBudget { steps: 1 << 17, steps_per_call: 128 };

/// The most concurrent calls for which the longest legal order before an unexplained result is searched.
const MAX_CONCURRENCY: usize = 12;

/// What the algorithm that refuted a history knows about the place of the failure.
#[derive(Clone, Copy)]
pub(super) enum Suspicion<'a> {
    /// These calls have no legal order.
    Core(&'a [usize]),
    /// The failure is near this event, and a guide with this allowance has found it.
    Near(u64, StepBudget),
}

/// A call whose result no order explains, if there is one. If few calls are concurrent up to it, the longest
/// legal order before it and the possible states are added.
pub(super) fn unexplained<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    tracker: &BudgetTracker,
) -> Option<LinearizationResult<M::State>> {
    let stuck = unreachable(model, history, tracker).ok().flatten()?;
    let until = until(history, history.calls[stuck].complete.expect("a stuck call has completed"));
    let counterexample =
        (until.peak_concurrency() <= MAX_CONCURRENCY).then(|| by_frontier(model, &until, tracker));
    Some(LinearizationResult::NotLinearizable(
        counterexample.flatten().unwrap_or(Counterexample::bare(stuck)),
    ))
}

/// The failure of an illegal history.
pub(super) fn locate<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    suspicion: Suspicion<'_>,
    tracker: &BudgetTracker,
) -> LinearizationResult<M::State> {
    let end = match suspicion {
        Suspicion::Core(core) => core.iter().filter_map(|call| history.calls[*call].complete).max(),
        Suspicion::Near(event, _) => Some(event),
    };
    let end = end.unwrap_or(u64::MAX);
    // In a statement of its own, so that this copy of the history is dropped before the next is made.
    let counterexample = by_frontier(model, &until(history, end), tracker);
    let counterexample = counterexample.unwrap_or_else(|| {
        let counterexample = by_cuts(model, history, end, suspicion, tracker);
        match suspicion {
            Suspicion::Core(core) if counterexample.states.is_empty() => {
                in_core(model, history, core, tracker).unwrap_or(counterexample)
            }
            _ => counterexample,
        }
    });
    LinearizationResult::NotLinearizable(counterexample)
}

/// A budget whose progress is not shown.
fn silent(tracker: &BudgetTracker) -> BudgetTracker {
    tracker.slice(Duration::MAX, tracker.budget().memory_bytes / 2)
}

fn by_frontier<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    tracker: &BudgetTracker,
) -> Option<Counterexample<M::State>> {
    match FrontierSearch::within(model, history, &StepCounter::new(&silent(tracker), ALLOWANCE)) {
        LinearizationResult::NotLinearizable(counterexample) => Some(counterexample),
        _ => None,
    }
}

/// The failure of the core alone.
fn in_core<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    core: &[usize],
    tracker: &BudgetTracker,
) -> Option<Counterexample<M::State>> {
    let calls = core.iter().map(|call| history.calls[*call].clone()).collect();
    let counterexample = by_frontier(model, &ObjectHistory { init: history.init.clone(), calls }, tracker)?;
    let prefix = counterexample.prefix.into_iter().map(|call| core[call]).collect();
    Some(Counterexample { prefix, stuck: core[counterexample.stuck], ..counterexample })
}

/// The first completion up to which a fast algorithm refutes the history, and a legal order before it if one is found.
fn by_cuts<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    near: u64,
    suspicion: Suspicion<'_>,
    tracker: &BudgetTracker,
) -> Counterexample<M::State> {
    let end = |call: usize| history.calls[call].complete.unwrap_or(u64::MAX);
    let completed = (0..history.calls.len()).filter(|call| history.calls[*call].complete.is_some());
    let completed = sorted_by(completed.collect(), &end);
    let last = completed.len().checked_sub(1).expect("an illegal history has a completed call");
    let guess = completed.partition_point(|call| end(*call) < near).min(last);
    let (last, allowance) = match suspicion {
        Suspicion::Near(_, found_with) if found_with.steps > ALLOWANCE.steps => (last, found_with),
        Suspicion::Near(..) => (last, ALLOWANCE),
        Suspicion::Core(_) => (guess, ALLOWANCE),
    };
    let tracker = silent(tracker);
    let mut prefix = None;
    let first = first_failing(guess, last, &mut |at| {
        match judge(model, &until(history, end(completed[at])), &tracker, allowance) {
            Ok(None) => return Ok(true),
            Ok(order) => prefix = order,
            Err(BudgetLimit::Steps(_) | BudgetLimit::NotApplicable(_)) => prefix = None,
            Err(limit) => return Err(limit),
        }
        Ok(false)
    });
    match (first, prefix) {
        (Ok(0), _) => Counterexample::after(model, history, Vec::new(), completed[0]),
        (Ok(first), Some(prefix)) => Counterexample::after(model, history, prefix, completed[first]),
        (Ok(first) | Err(first), _) => Counterexample::bare(completed[first]),
    }
}

/// A legal order from the polynomial algorithms or the guide; `None` if they refute the history.
fn judge<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    tracker: &BudgetTracker,
    budget: StepBudget,
) -> Result<Option<Vec<usize>>, BudgetLimit> {
    for procedure in model.decision_procedures() {
        match procedure.decide(model, history, tracker)? {
            DecisionProcedureResult::Legal { order } => return Ok(Some(order)),
            DecisionProcedureResult::Illegal { .. } => return Ok(None),
            DecisionProcedureResult::Abstain(_) => {}
        }
    }
    let mut reservation = tracker.reservation();
    let guide = model.guide(history, &mut reservation)?;
    if guide.contradiction(tracker)?.is_some() {
        return Ok(None);
    }
    Ok(match guide.search(&StepCounter::new(tracker, budget))? {
        HeuristicResult::Legal { order } => Some(order),
        HeuristicResult::Illegal { .. } => None,
    })
}

/// A position up to `last` that fails while the one before does not. `last` must fail. The tests go outwards from the guess in
/// growing strides, and then bisect. If one reaches a limit, the error is the best position so far.
fn first_failing(
    guess: usize,
    last: usize,
    fails: &mut dyn FnMut(usize) -> Result<bool, BudgetLimit>,
) -> Result<usize, usize> {
    let mut low = 0;
    let mut high = last;
    let mut next = guess;
    let mut stride = 1;
    while low < high {
        let at = next.clamp(low, high - 1);
        if fails(at).map_err(|_| if high < last { high } else { guess.max(low) })? {
            high = at;
            next = at.saturating_sub(stride).max(low.midpoint(at));
        } else {
            low = at + 1;
            next = at.saturating_add(stride).min(high.midpoint(at));
        }
        stride = stride.saturating_mul(2);
    }
    Ok(high)
}

/// The history up to an event: calls that complete later are pending. Positions do not change, because calls
/// are sorted by invocation.
fn until<M: Model>(history: &ObjectHistory<M>, end: u64) -> ObjectHistory<M> {
    let invoked = history.calls.partition_point(|call| call.invoke <= end);
    let cut = |call: &Call<M::Op>| Call {
        complete: call.complete.filter(|complete| *complete <= end),
        ..call.clone()
    };
    ObjectHistory { init: history.init.clone(), calls: history.calls[..invoked].iter().map(cut).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_good_guess_needs_few_tests_and_a_bad_one_finds_the_same_position() {
        for (guess, first, most) in [(500, 500, 2), (500, 503, 5), (0, 999, 21), (999, 0, 21), (999, 999, 1)]
        {
            let mut tests = 0;
            let counterexample = first_failing(guess, 999, &mut |at| {
                tests += 1;
                Ok(at >= first)
            });
            assert!(
                counterexample == Ok(first) && tests <= most,
                "{guess} {first}: {counterexample:?} after {tests}"
            );
        }
        assert_eq!(first_failing(7, 999, &mut |_| Err(BudgetLimit::Interrupted)), Err(7));
    }
}
