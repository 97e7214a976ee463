//! Compares the checkers of logs, watches, queues, leases and revisions with brute force, on small random histories with planted errors.

mod kafka;
mod queues;
mod requests;
mod rising;
mod watches;

use ordalia_checker::{Budget, Checker, History, Judgement};
use ordalia_history::{Operation, Outcome, Process};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

/// An operation that takes effect at the time `at`, and may overlap those up to two steps away.
fn operation(
    rng: &mut ChaCha8Rng,
    at: u64,
    f: &str,
    [input, output]: [Value; 2],
    outcome: Outcome,
) -> Operation {
    let mut margin = || 100 * [1, 1, 25][rng.random_range(0..3)] + at;
    let invoke_index = 1_000 * (at + 3) - margin();
    let end = 1_000 * (at + 3) + margin();
    Operation {
        process: Process::Client(at),
        f: f.into(),
        key: None,
        input,
        output,
        outcome,
        error: None,
        node: None,
        invoked_ns: invoke_index,
        intended_ns: None,
        completed_ns: Some(end),
        invoke_index,
        complete_index: Some(end),
    }
}

/// The outcome of an update, and whether it takes effect.
fn outcome(rng: &mut ChaCha8Rng) -> (Outcome, bool) {
    match rng.random_range(0..10) {
        0 => (Outcome::Fail, false),
        1 => (Outcome::Info, false),
        2 => (Outcome::Info, true),
        _ => (Outcome::Ok, true),
    }
}

fn judge(checker: &dyn Checker, operations: &[Operation]) -> Judgement {
    let mut operations = operations.to_vec();
    operations.sort_by_key(|operation| operation.invoke_index);
    checker.check(&History { events: Vec::new(), operations }, &Budget::default())
}

fn precedes(first: &Operation, second: &Operation) -> bool {
    first.outcome == Outcome::Ok && first.complete_index < Some(second.invoke_index)
}

/// Whether some order of all `required` items and any others is accepted. `precedes` restricts the orders.
fn some_order(
    required: &[bool],
    precedes: &dyn Fn(usize, usize) -> bool,
    is_accepted: &dyn Fn(&[usize]) -> bool,
    order: &mut Vec<usize>,
) -> bool {
    let left: Vec<usize> = (0..required.len()).filter(|item| !order.contains(item)).collect();
    left.iter().all(|item| !required[*item]) && is_accepted(order)
        || left.into_iter().any(|item| {
            let is_too_late = order.iter().any(|placed| precedes(item, *placed));
            order.push(item);
            let is_found = !is_too_late && some_order(required, precedes, is_accepted, order);
            order.pop();
            is_found
        })
}

/// Removes, repeats or swaps elements of a list.
fn damage<T: Clone>(rng: &mut ChaCha8Rng, list: &mut Vec<T>) {
    if list.is_empty() {
        return;
    }
    let at = rng.random_range(0..list.len());
    let other = rng.random_range(0..list.len());
    match rng.random_range(0..4) {
        0 => list.insert(other, list[at].clone()),
        1 => list.swap(at, other),
        _ => drop(list.remove(at)),
    }
}
