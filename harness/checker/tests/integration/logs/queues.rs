//! A queue that delivers at least once is correct if some order of the operations explains it.

use ordalia_checker::Verdict;
use ordalia_checker::properties::TotalQueue;
use ordalia_history::{Operation, Outcome};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::{judge, operation, outcome, precedes, some_order};

/// Whether only enqueued values are delivered, and each of them by the end.
fn delivers(operations: &[Operation], order: &[usize]) -> bool {
    let mut enqueued = Vec::new();
    let mut delivered = Vec::new();
    for one in order.iter().map(|at| &operations[*at]) {
        if one.f == "enqueue" {
            enqueued.push(&one.input);
        } else if enqueued.contains(&&one.output) {
            delivered.push(&one.output);
        } else {
            return false;
        }
    }
    enqueued.iter().all(|value| delivered.contains(value))
}

#[test]
fn a_queue_is_valid_if_and_only_if_it_delivers_each_value_at_least_once() {
    let mut valid = 0;
    for seed in 0..600 {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let step = |at: u64| {
            let result = outcome(rng).0;
            let value = rng.random_range(0..2) * 2;
            match at {
                0 | 2 => operation(rng, at, "enqueue", [json!(at), Value::Null], result),
                _ => operation(rng, at, "dequeue", [Value::Null, json!(value)], Outcome::Ok),
            }
        };
        let mut operations: Vec<Operation> =
            (0..5).map(step).filter(|one| one.outcome != Outcome::Fail).collect();
        let required: Vec<bool> = operations.iter().map(|one| one.outcome == Outcome::Ok).collect();
        let is_before = |first: usize, second: usize| precedes(&operations[first], &operations[second]);
        let expected =
            some_order(&required, &is_before, &|order| delivers(&operations, order), &mut Vec::new());
        operations.push(operation(rng, 20, "drain", [Value::Null, json!([])], Outcome::Ok));
        let found = judge(&TotalQueue { at_least_once: true, ..TotalQueue::default() }, &operations).valid;
        assert_eq!(
            found,
            if expected { Verdict::Valid } else { Verdict::Invalid },
            "seed {seed}: {operations:#?}"
        );
        valid += u32::from(expected);
    }
    assert!((100..500).contains(&valid), "{valid}");
}
