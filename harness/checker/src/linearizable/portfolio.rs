//! Tries the algorithms one after the other, the cheapest first.

use std::time::Duration;

use super::reachable::unreachable;
use super::{
    Algorithm, BudgetTracker, Call, Counterexample, Decision, DecisionProcedure, Finding, Frontier, Limit,
    Model, Task, Wgl,
};

/// The default algorithm. It tries the polynomial algorithms of the model, then looks for results that no
/// order explains, then runs the frontier search. If that runs out of memory, it tries the depth-first
/// search, which needs less.
#[derive(Clone, Copy, Debug, Default)]
pub struct Auto;

impl<M: Model> Algorithm<M> for Auto {
    fn name(&self) -> &'static str {
        "auto"
    }

    fn search(&self, model: &M, task: &Task<M>, tracker: &BudgetTracker) -> Finding<M::State> {
        self.decide(model, task, tracker).0
    }

    fn decide(
        &self,
        model: &M,
        task: &Task<M>,
        tracker: &BudgetTracker,
    ) -> (Finding<M::State>, &'static str) {
        for procedure in model.decision_procedures() {
            let finding = match procedure.decide(model, task, tracker) {
                Ok(Decision::Abstain(_)) => continue,
                Ok(Decision::Legal { order }) => Finding::Linearizable { order },
                Ok(Decision::Illegal { core }) => match unexplained(model, task, tracker) {
                    Some(finding) => finding,
                    None => counterexample_of(model, procedure.as_ref(), task, &core, tracker),
                },
                // Another algorithm may need less memory. If the time is up, it is up for all.
                Err(_) => continue,
            };
            return (finding, procedure.name());
        }
        match unexplained(model, task, tracker) {
            Some(finding) => (finding, "reachable"),
            None => search(model, task, tracker),
        }
    }
}

/// The most concurrent calls for which the longest legal order is searched. With more, the search may take too long.
const MAX_CONCURRENCY: usize = 12;

/// A call whose result no order explains, if there is one. If few calls are concurrent up to it, the longest
/// legal order before it and the possible states are added.
fn unexplained<M: Model>(model: &M, task: &Task<M>, tracker: &BudgetTracker) -> Option<Finding<M::State>> {
    let stuck = unreachable(model, task, tracker).ok().flatten()?;
    let end = task.calls[stuck].complete?;
    let until = until(task, end);
    let locating = tracker.slice(LOCATING_TIME, tracker.budget().memory_bytes / 4);
    if peak_concurrency(&until) <= MAX_CONCURRENCY
        && let finding @ Finding::NotLinearizable(_) = Frontier.search(model, &until, &locating)
    {
        return Some(finding);
    }
    Some(Finding::NotLinearizable(Counterexample { prefix: Vec::new(), stuck, states: Vec::new() }))
}

/// The most calls that are open at once.
fn peak_concurrency<M: Model>(task: &Task<M>) -> usize {
    let mut ends: Vec<u64> = task.calls.iter().filter_map(|call| call.complete).collect();
    let mut starts: Vec<u64> = task.calls.iter().map(|call| call.invoke).collect();
    ends.sort_unstable();
    starts.sort_unstable();
    let open = (1..).zip(starts).map(|(begun, start)| begun - ends.partition_point(|end| *end < start));
    open.max().unwrap_or(0)
}

/// The general searches, which can decide every history.
fn search<M: Model>(model: &M, task: &Task<M>, tracker: &BudgetTracker) -> (Finding<M::State>, &'static str) {
    let found = Algorithm::<M>::decide(&Frontier, model, task, tracker);
    let Finding::Exhausted { limit, placed, at } = found.0 else { return found };
    if matches!(limit, Limit::Time(_) | Limit::Interrupted) {
        return found;
    }
    match Algorithm::<M>::decide(&Wgl, model, task, tracker) {
        (Finding::Exhausted { limit, placed: deepest, .. }, _) => {
            (Finding::Exhausted { limit, placed: placed.max(deepest), at }, found.1)
        }
        decided => decided,
    }
}

/// The time limit for locating a known failure in the whole history.
const LOCATING_TIME: Duration = Duration::from_secs(2);

/// Turns a core (calls that have no legal order) into the first completion that fails. It looks in the whole
/// history if that is fast enough, and else in the core alone.
pub(super) fn counterexample_of<M: Model>(
    model: &M,
    procedure: &dyn DecisionProcedure<M>,
    task: &Task<M>,
    core: &[usize],
    tracker: &BudgetTracker,
) -> Finding<M::State> {
    let memory = tracker.budget().memory_bytes / 4;
    let mut reservation = tracker.reservation();
    if reservation.charge(memory as usize).is_ok() {
        let end = core.iter().filter_map(|call| task.calls[*call].complete).max().unwrap_or(u64::MAX);
        let until = until(task, end);
        let finding = Frontier.search(model, &until, &tracker.slice(LOCATING_TIME, memory));
        if matches!(finding, Finding::NotLinearizable(_)) {
            return finding;
        }
    }
    drop(reservation);
    if let Some(found) = first_failing_cut(model, procedure, task, tracker) {
        return Finding::NotLinearizable(found);
    }
    let calls = core.iter().map(|call| task.calls[*call].clone()).collect();
    let alone = Task { init: task.init.clone(), calls };
    let whole = |calls: Vec<usize>| calls.into_iter().map(|call| core[call]).collect();
    match search(model, &alone, tracker).0 {
        Finding::NotLinearizable(found) => Finding::NotLinearizable(Counterexample {
            prefix: whole(found.prefix),
            stuck: core[found.stuck],
            states: found.states,
        }),
        Finding::Linearizable { order } => Finding::Linearizable { order: whole(order) },
        exhausted @ Finding::Exhausted { .. } => exhausted,
    }
}

/// Finds the first completion up to which the history fails, by binary search, and the legal order before it.
/// `None` if the algorithm abstains from a part of the history.
fn first_failing_cut<M: Model>(
    model: &M,
    procedure: &dyn DecisionProcedure<M>,
    task: &Task<M>,
    tracker: &BudgetTracker,
) -> Option<Counterexample<M::State>> {
    let silent = tracker.slice(Duration::MAX, tracker.budget().memory_bytes / 4);
    let decide = |end: u64| procedure.decide(model, &until(task, end), &silent);
    let mut ends: Vec<(u64, usize)> =
        task.calls.iter().enumerate().filter_map(|(at, call)| Some((call.complete?, at))).collect();
    ends.sort_unstable();
    // The history up to `low` completions is legal, and up to `high` is not.
    let (mut low, mut high) = (0, ends.len());
    while low < high {
        let middle = low + (high - low) / 2;
        match decide(ends[middle].0) {
            Ok(Decision::Illegal { .. }) => high = middle,
            Ok(Decision::Legal { .. }) => low = middle + 1,
            Ok(Decision::Abstain(_)) | Err(_) => return None,
        }
    }
    let (end, stuck) = *ends.get(low)?;
    let prefix = match end.checked_sub(1).map(decide) {
        Some(Ok(Decision::Legal { order })) => order,
        None => Vec::new(),
        Some(_) => return None,
    };
    let state =
        prefix.iter().try_fold(task.init.clone(), |state, at| model.step(&state, &task.calls[*at].op))?;
    Some(Counterexample { prefix, stuck, states: vec![state] })
}

/// The history up to an event: calls that complete later are pending. Positions do not change, because calls
/// are sorted by invocation.
fn until<M: Model>(task: &Task<M>, end: u64) -> Task<M> {
    let invoked = task.calls.partition_point(|call| call.invoke <= end);
    let cut = |call: &Call<M::Op>| Call {
        complete: call.complete.filter(|complete| *complete <= end),
        ..call.clone()
    };
    Task { init: task.init.clone(), calls: task.calls[..invoked].iter().map(cut).collect() }
}
