//! The brute-force checker, with which all algorithms and models are compared.

// Tests may panic. Not every test uses all helpers.
#![allow(clippy::unwrap_used, dead_code)]

pub mod objects;

use std::time::Duration;

use ordalia_checker::Budget;
use ordalia_checker::linearizable::{
    Algorithm, AutoAlgorithm, BudgetTracker, Call, FrontierSearch, LinearizationResult, Model, ObjectHistory,
    Wgl,
};

/// Whether real time and the model allow some order of all completed calls and some crashed ones.
pub fn oracle<M: Model>(model: &M, history: &ObjectHistory<M>) -> bool {
    fn extend<M: Model>(model: &M, calls: &[Call<M::Op>], placed: &mut Vec<bool>, state: &M::State) -> bool {
        if calls.iter().zip(&*placed).all(|(call, placed)| *placed || call.complete.is_none()) {
            return true;
        }
        (0..calls.len()).any(|next| {
            let barred = |other: &Call<M::Op>| other.complete.is_some_and(|end| end < calls[next].invoke);
            let too_early = calls.iter().zip(&*placed).any(|(other, placed)| !placed && barred(other));
            if placed[next] || too_early {
                return false;
            }
            let Some(after) = model.step(state, &calls[next].op) else { return false };
            placed[next] = true;
            let found = extend(model, calls, placed, &after);
            placed[next] = false;
            found
        })
    }
    extend(model, &history.calls, &mut vec![false; history.calls.len()], &history.init)
}

/// Replays an order. Each call must be legal and placed once, and must not come before a call that completed
/// before its invocation. Returns the state after it.
pub fn replay<M: Model>(model: &M, history: &ObjectHistory<M>, order: &[usize]) -> M::State {
    let calls = &history.calls;
    let mut state = history.init.clone();
    let mut last_begun = 0;
    let mut placed = vec![false; calls.len()];
    for call in order {
        state = model.step(&state, &calls[*call].op).expect("each step is legal");
        // No earlier call in the order was invoked after this one completed.
        assert!(calls[*call].complete.is_none_or(|end| last_begun < end), "{calls:?} {order:?}");
        last_begun = last_begun.max(calls[*call].invoke);
        assert!(!placed[*call], "no call is placed twice: {calls:?} {order:?}");
        placed[*call] = true;
    }
    state
}

/// Runs an algorithm with a large budget.
pub fn search<M: Model>(
    algorithm: &dyn Algorithm<M>,
    model: &M,
    history: &ObjectHistory<M>,
) -> LinearizationResult<M::State> {
    let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 1 << 28 });
    algorithm.search(model, history, &tracker)
}

/// The searches that decide all histories of all models.
pub fn searches<M: Model>() -> Vec<Box<dyn Algorithm<M>>> {
    vec![Box::new(Wgl), Box::new(FrontierSearch), Box::new(AutoAlgorithm)]
}

/// Compares all searches with brute force, and checks their proofs. Returns the verdict.
pub fn compare<M: Model>(model: &M, history: &ObjectHistory<M>) -> bool {
    let expected = oracle(model, history);
    for algorithm in searches() {
        confirm(algorithm.as_ref(), model, history, expected);
    }
    expected
}

/// Compares one algorithm with the correct verdict, and checks its proof.
pub fn confirm<M: Model>(
    algorithm: &dyn Algorithm<M>,
    model: &M,
    history: &ObjectHistory<M>,
    expected: bool,
) {
    let calls = &history.calls;
    let name = algorithm.name();
    match search(algorithm, model, history) {
        LinearizationResult::Linearizable { order } => {
            assert!(expected, "{name}: wrongly legal: {calls:#?}");
            replay(model, history, &order);
            let missing = (0..calls.len()).filter(|call| !order.contains(call));
            assert!(missing.into_iter().all(|call| calls[call].complete.is_none()), "{name}: {calls:#?}");
        }
        LinearizationResult::NotLinearizable(counterexample) => {
            assert!(!expected, "{name}: wrongly illegal: {calls:#?} {counterexample:?}");
            let stuck = &calls[counterexample.stuck];
            assert!(!counterexample.prefix.contains(&counterexample.stuck) && stuck.complete.is_some());
            assert!(counterexample.states.iter().all(|state| model.step(state, &stuck.op).is_none()));
        }
        LinearizationResult::Exhausted { limit, .. } => panic!("{name}: {limit}: {calls:#?}"),
    }
}

/// All ways to invoke and complete `count` calls, or to leave them pending: the events of each call, in order
/// of invocation.
pub fn shapes(count: usize, visit: &mut impl FnMut(&[(u64, Option<u64>)])) {
    fn extend(
        count: usize,
        now: u64,
        spans: &mut Vec<(u64, Option<u64>)>,
        visit: &mut impl FnMut(&[(u64, Option<u64>)]),
    ) {
        if spans.len() == count {
            // The order of the remaining completions, and crashes, give different histories.
            visit(spans);
        }
        for at in 0..spans.len() {
            if spans[at].1.is_none() {
                spans[at].1 = Some(now);
                extend(count, now + 1, spans, visit);
                spans[at].1 = None;
            }
        }
        if spans.len() < count {
            spans.push((now, None));
            extend(count, now + 1, spans, visit);
            spans.pop();
        }
    }
    extend(count, 0, &mut Vec::new(), visit);
}

/// Compares all histories with `count` operations of an alphabet with brute force. Returns how many were
/// illegal, and how many legal.
pub fn compare_all<M: Model>(model: &M, init: &M::State, alphabet: &[M::Op], count: usize) -> [u64; 2] {
    let mut verdicts = [0; 2];
    shapes(count, &mut |spans| {
        for choice in 0..alphabet.len().pow(count as u32) {
            let op = |at: usize| alphabet[choice / alphabet.len().pow(at as u32) % alphabet.len()].clone();
            let calls = spans.iter().enumerate();
            let calls = calls.map(|(at, span)| Call { op: op(at), invoke: span.0, complete: span.1 });
            let history = ObjectHistory { init: init.clone(), calls: calls.collect() };
            verdicts[usize::from(compare(model, &history))] += 1;
        }
    });
    verdicts
}
