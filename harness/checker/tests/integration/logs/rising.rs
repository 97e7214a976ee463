//! Leases and registers with rising revisions, against plain objects that guess the numbers of crashed operations.

use ordalia_checker::{Verdict, linearizability_checker};
use ordalia_history::{OpError, Operation, Outcome, Process};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::{judge, operation, precedes, some_order};

/// The holder or the value, and the last token or revision.
type State = (Value, Option<u64>);

/// Executes an operation. `number` is the token or the revision that it gets, if it needs one.
type Object = fn(&mut State, &Operation, u64) -> Result<Value, &'static str>;

/// An even number stands for a lease that has expired before the operation.
fn lease((holder, last): &mut State, one: &Operation, number: u64) -> Result<Value, &'static str> {
    *holder = if number.is_multiple_of(2) { Value::Null } else { holder.take() };
    let is_named = if one.input.is_null() { holder[0] == json!(one.process) } else { holder[1] == one.input };
    match one.f.as_str() {
        "acquire" if !holder.is_null() => return Err("held"),
        // Nobody learns the token of a crashed acquire, so it need not be an integer.
        "acquire" if one.outcome == Outcome::Info => *holder = json!([one.process, null]),
        "acquire" => (*holder, *last) = (json!([one.process, number / 2]), Some(number / 2)),
        _ if !is_named => return Err("not-held"),
        "release" => *holder = Value::Null,
        _ => {}
    }
    Ok(if one.f == "acquire" { json!(number / 2) } else { Value::Null })
}

fn register((value, revision): &mut State, one: &Operation, number: u64) -> Result<Value, &'static str> {
    *value = match one.f.as_str() {
        "read" => return Ok(json!([value, revision])),
        "write" => one.input.clone(),
        _ if one.input[0] == json!(revision) => one.input[1].clone(),
        _ => return Err("precondition-failed"),
    };
    *revision = Some(number);
    Ok(json!(number))
}

/// The highest number that an object is given.
const HIGHEST: u64 = 15;

/// Whether the object can give the recorded results in this order, with numbers that rise.
fn explains(object: Object, state: &State, order: &[&Operation]) -> bool {
    let Some((one, rest)) = order.split_first() else { return true };
    let mut tried = Vec::new();
    let numbers = match one.output.as_u64() {
        Some(returned) => vec![returned, 2 * returned, 2 * returned + 1],
        None if one.outcome == Outcome::Info && one.f != "acquire" => (0..=HIGHEST).collect(),
        None => vec![0, 1],
    };
    numbers.into_iter().any(|number| {
        let mut after = state.clone();
        let is_recorded = match (object(&mut after, one, number), one.outcome) {
            (Ok(output), Outcome::Ok) => output == one.output,
            (result, outcome) => result.is_ok() == (outcome == Outcome::Info) && outcome != Outcome::Ok,
        };
        let is_update = one.outcome == Outcome::Ok && one.output.is_u64()
            || one.outcome == Outcome::Info && ["write", "cas"].contains(&one.f.as_str());
        let is_new = is_recorded && (!is_update || after.1 > state.1) && !tried.contains(&after);
        tried.extend(is_new.then(|| after.clone()));
        is_new && explains(object, &after, rest)
    })
}

/// Four operations of an object that may forget or repeat a step.
fn history(rng: &mut ChaCha8Rng, object: Object, is_lease: bool) -> Vec<Operation> {
    let mut states = vec![State::default()];
    let step = |at: u64| {
        let mut state = states
            [if rng.random_bool(0.2) { rng.random_range(0..states.len()) } else { states.len() - 1 }]
        .clone();
        let known = states[rng.random_range(states.len().saturating_sub(2)..states.len())].1;
        let value = rng.random_range(0..2);
        let token = if value == 0 { known } else { None };
        let (f, input) = match (is_lease, rng.random_range(0..5)) {
            (true, 0) => ("renew", json!(token)),
            (true, 1) => ("release", json!(token)),
            (true, _) => ("acquire", Value::Null),
            (false, 0 | 1) => ("read", Value::Null),
            (false, 2) => ("write", json!(value)),
            (false, _) => ("cas", json!([known, value])),
        };
        let outcome = if rng.random_bool(0.15) && f != "read" { Outcome::Info } else { Outcome::Ok };
        let mut one = operation(rng, at, f, [input, Value::Null], outcome);
        if is_lease && outcome == Outcome::Ok && rng.random_bool(0.5) {
            one.process = Process::Client(9);
            one.invoke_index = 1_000 * (at + 3);
            one.complete_index = Some(1_000 * (at + 3) + 50);
        }
        let next = state.1.map_or(0, |last| last + 1);
        let result =
            object(&mut state, &one, if is_lease { 2 * next } else { next } + rng.random_range(0..3));
        states.push(state);
        match result {
            _ if outcome == Outcome::Info => one,
            Ok(output) => Operation { output, ..one },
            Err(kind) => Operation { outcome: Outcome::Fail, error: Some(OpError::new(kind)), ..one },
        }
    };
    (0..4).map(step).collect()
}

fn compare(model: &str, procedure: &str, object: Object) {
    let checkers =
        ["auto", "wgl", procedure].map(|algorithm| linearizability_checker(model, None, algorithm).unwrap());
    let mut legal = 0;
    let mut decided = 0;
    for seed in 0..500 {
        let operations = history(&mut ChaCha8Rng::seed_from_u64(seed), object, model == "lease");
        let required: Vec<bool> = operations.iter().map(|one| one.outcome != Outcome::Info).collect();
        let completed = |at: usize| Operation { outcome: Outcome::Ok, ..operations[at].clone() };
        let is_before =
            |first: usize, second: usize| required[first] && precedes(&completed(first), &operations[second]);
        let is_accepted = |order: &[usize]| {
            explains(object, &State::default(), &order.iter().map(|at| &operations[*at]).collect::<Vec<_>>())
        };
        let expected = some_order(&required, &is_before, &is_accepted, &mut Vec::new());
        let [auto, wgl, alone] =
            checkers.each_ref().map(|checker| judge(checker.as_ref(), &operations).valid);
        assert!(
            (auto != Verdict::Invalid) == expected && wgl == auto,
            "seed {seed}: {auto} {wgl} {operations:#?}"
        );
        assert!(alone == auto || alone == Verdict::Unknown, "seed {seed}: {alone} {operations:#?}");
        legal += u32::from(expected);
        decided += u32::from(alone == auto);
    }
    assert!((250..465).contains(&legal) && decided > 450, "{legal} {decided}");
}

#[test]
fn leases_agree_with_brute_force() {
    compare("lease", "tokens", lease);
}

#[test]
fn rising_revisions_agree_with_brute_force() {
    compare("revision-register", "revisions", register);
}
