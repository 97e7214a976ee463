//! The model `ordered-map` against an oracle that knows no model: it runs the operations on a real map, in every order.

use std::sync::Arc;
use std::time::Duration;

use ordalia_checker::linearizable::{ALGORITHMS, Call, Model, ParsedOp, ValueInterner};
use ordalia_checker::models::OrderedMap;
use ordalia_checker::{Budget, History, Judgement, Verdict, linearizability_checker};
use ordalia_history::{Operation, Outcome};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::histories::parse;
use crate::support::objects::{Object, Table, flip, simulate};

/// Whether some order of the completed operations and of some crashed ones gives the recorded results on this map.
fn is_possible(table: &Table, left: &[&Operation]) -> bool {
    if left.iter().all(|operation| operation.complete_index.is_none()) {
        return true;
    }
    (0..left.len()).any(|at| {
        let next = left[at];
        if left.iter().any(|other| other.complete_index.is_some_and(|end| end < next.invoke_index)) {
            return false;
        }
        let mut after = table.clone();
        let response = after.respond(&next.f, &next.input);
        let fits = match next.outcome {
            Outcome::Info => true,
            Outcome::Fail => response.is_err(),
            // A delete may succeed although its key was missing.
            Outcome::Ok => next.f == "delete" || response.as_ref() == Ok(&next.output),
        };
        fits && is_possible(&after, &[&left[..at], &left[at + 1..]].concat())
    })
}

/// A few operations of a real map, of which up to two have the result of another map.
fn random_history(seed: u64) -> Vec<Operation> {
    let rng = &mut ChaCha8Rng::seed_from_u64(seed);
    let domain = [2, 1_000][rng.random_range(0..2)];
    let clients = rng.random_range(1..5);
    let count = rng.random_range(3..9);
    let mut operations = simulate(rng, &mut Table::default(), clients, count, domain);
    for _ in 0..rng.random_range(0..3) {
        flip(rng, &mut operations, || Box::<Table>::default(), domain);
    }
    operations
}

fn judge(operations: &[Operation], algorithm: &str) -> Judgement {
    let history = History { events: Vec::new(), operations: operations.to_vec() };
    linearizability_checker("ordered-map", None, algorithm).unwrap().check(&history, &Budget::default())
}

/// Asserts that a history gets the verdict of the oracle. Only one that observes nothing may be unknown.
fn assert_agrees(operations: &[Operation], algorithm: &str, is_legal: bool) {
    let judgement = judge(operations, algorithm);
    let observes_nothing = judgement.findings.iter().any(|finding| finding.kind == "nothing");
    let verdict = if observes_nothing { Verdict::Valid } else { judgement.valid };
    let expected = if is_legal { Verdict::Valid } else { Verdict::Invalid };
    assert_eq!(verdict, expected, "{algorithm}: {:?} {operations:#?}", judgement.reasons());
}

#[test]
fn every_algorithm_agrees_with_a_real_map() {
    let mut verdicts = [0; 2];
    for operations in (0..1_500).map(random_history) {
        let is_legal = is_possible(&Table::default(), &Vec::from_iter(&operations));
        for (algorithm, _) in ALGORITHMS {
            assert_agrees(&operations, algorithm, is_legal);
        }
        verdicts[usize::from(is_legal)] += 1;
    }
    assert!(verdicts.iter().all(|count| *count > 200), "{verdicts:?}");
}

#[test]
fn independent_groups_of_keys_have_the_verdict_of_the_whole_map() {
    let mut split = 0;
    for mut operations in (0..1_500).map(random_history) {
        let is_legal = is_possible(&Table::default(), &Vec::from_iter(&operations));
        for operation in operations.iter_mut().filter(|operation| operation.f != "scan") {
            let input = operation.input.take();
            operation.key = Some(input.get(0).unwrap_or(&input).clone());
            operation.input = input[1].clone();
        }
        if OrderedMap::regroup(&mut operations) {
            assert_agrees(&operations, "auto", is_legal);
            split += usize::from(operations.iter().any(|operation| operation.key.is_some()));
        }
    }
    assert!(split > 200, "{split}");
}

#[test]
fn no_operation_of_a_legal_history_has_a_reason_against_it() {
    let model = OrderedMap::default();
    for seed in 0..200 {
        let operations = simulate(&mut ChaCha8Rng::seed_from_u64(seed), &mut Table::default(), 4, 30, 3);
        let mut values = ValueInterner::default();
        let mut calls = Vec::new();
        for operation in &operations {
            if let ParsedOp::Required(op) | ParsedOp::Optional(op) =
                model.parse(operation, &mut values).unwrap()
            {
                calls.push(Call { op, invoke: operation.invoke_index, complete: operation.complete_index });
            }
        }
        for at in (0..calls.len()).filter(|at| model.is_observation(&calls[*at].op)) {
            assert_eq!(model.why(&calls, at, &values), None, "seed {seed}, call {at}");
        }
    }
}

/// The memory is too short for a search that tries their subsets.
#[test]
fn a_group_with_many_clients_and_crashes_is_decided() {
    let checker = linearizability_checker("ordered-map", None, "auto").unwrap();
    let budget = Budget { time: Duration::from_secs(600), memory_bytes: 64 << 20 };
    for seed in 0..3 {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let operations = simulate(rng, &mut Table::default(), 8, 150, 1 << 40);
        let history = History { events: Vec::new(), operations };
        assert_eq!(checker.examine(&history, &budget, &Arc::default()).judgement.valid, Verdict::Valid);
    }
}

/// The reason against a scan with this argument and result, in a map that has `a`, `b` and `c`; empty if there is none.
fn reason(input: &Value, output: &Value) -> String {
    let events = parse(&format!("0 invoke scan - {input}\n0 ok scan - {output}")).events;
    let checker = linearizability_checker("ordered-map", Some(&json!({"a": 1, "b": 2, "c": 3})), "auto");
    checker.unwrap().check(&History::new(events).unwrap(), &Budget::default()).reasons().concat()
}

#[test]
fn a_result_must_be_in_its_range_ascending_and_within_its_limit() {
    for (input, output, expected) in [
        (json!(["a", "b"]), json!({"a": 1, "b": 2}), "key b is outside that range"),
        (json!(["a", "c"]), json!([["b", 2], ["a", 1]]), "it listed key b before the lower key a"),
        (json!(["a", "b"]), json!([["a", 1], ["a", 1]]), "it listed key a twice"),
        (json!(["a", "c", 1]), json!({"a": 1, "b": 2}), "its limit was 1"),
    ] {
        let reason = reason(&input, &output);
        assert!(reason.ends_with(expected), "{reason}");
    }
}

#[test]
fn a_limit_excuses_only_the_keys_after_the_last_row() {
    assert_eq!(reason(&json!(["a", null, 2]), &json!({"a": 1, "b": 2})), "");
    assert!(reason(&json!(["a", null, 2]), &json!({"a": 1, "c": 3})).contains("it missed key b"));
    assert!(reason(&json!(["a", null, 3]), &json!({"a": 1, "b": 2})).contains("it missed key c"));
}

#[test]
fn a_scan_of_another_form_is_not_judged() {
    assert!(reason(&json!(["a", 5]), &json!({})).contains("expected scan with [start, end]"));
    assert!(reason(&json!(["a", "z"]), &json!([1, 2])).contains("expected scan to complete with an object"));
}
