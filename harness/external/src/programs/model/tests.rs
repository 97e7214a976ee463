use std::time::Duration;

use ordalia_history::{Event, EventType, Process};
use ordalia_tiers::needs;
use serde_json::json;

use super::*;

/// A Python model that does not use the Ordalia package. `STEP` is replaced by an expression in `state` and `op`.
const MODEL: &str = r#"
import json, random, sys
print('{"type": "ready", "version": 1, "init": 0, "reads": ["get"]}', flush=True)
for line in sys.stdin:
    request = json.loads(line)
    step = lambda state, op: STEP
    results = [step(request["states"][state], request["operations"][op]) for state, op in request["steps"]]
    print(json.dumps({"type": "step_ok", "results": results}), flush=True)
"#;

const COUNTER: &str =
    r#"[True, state + op["value"]] if op["f"] == "add" else [op["result"] == state, state]"#;

/// Builds a sequential history from (name, value, result) triples. An operation without a result is indeterminate.
fn history(operations: &[(&str, Value, Option<Value>)]) -> History {
    let mut events = Vec::new();
    for (process, (f, value, result)) in (0..).zip(operations) {
        let end = result.clone().map_or((EventType::Info, Value::Null), |result| (EventType::Ok, result));
        for (kind, value) in [(EventType::Invoke, value.clone()), end] {
            let index = events.len() as u64;
            events.push(Event::new(index, index, Process::Client(process), kind, (*f).into(), value));
        }
    }
    History::new(events).unwrap()
}

fn counter_history(total: u64) -> History {
    history(&[
        ("add", json!(2), Some(Value::Null)),
        ("add", json!(3), None),
        ("get", Value::Null, Some(json!(total))),
    ])
}

fn check_within(step: &str, history: &History, budget: &Budget) -> (Judgement, Option<String>) {
    let words = vec!["python3".to_owned(), "-c".to_owned(), MODEL.replace("STEP", step)];
    let model = CustomModelChecker::new(Program { words, directory: ".".into() });
    (model.check(history, budget), model.failure().map(|why| why.split_once("`: ").unwrap().1.to_owned()))
}

fn check(step: &str, history: &History) -> (Judgement, Option<String>) {
    check_within(step, history, &Budget::default())
}

#[needs("python3")]
#[test]
fn indeterminate_operation_may_or_may_not_take_effect() {
    let verdicts = [2, 5, 3, 0].map(|total| check(COUNTER, &counter_history(total)).0.valid);
    assert_eq!(verdicts, [Verdict::Valid, Verdict::Valid, Verdict::Invalid, Verdict::Invalid]);
}

#[needs("python3")]
#[test]
fn verdict_is_unknown_if_model_never_allows_indeterminate_operation() {
    const HINT: &str = "the model never allowed an indeterminate (info) add";
    let reasons = |step: &str, total| check(step, &counter_history(total)).0.reasons().join("\n");
    assert!(reasons(&format!(r#"False if op["outcome"] == "info" else {COUNTER}"#), 5).contains(HINT));
    let verdict =
        check(&format!(r#"False if op["outcome"] == "info" else {COUNTER}"#), &counter_history(5)).0.valid;
    assert_eq!(verdict, Verdict::Unknown);
    assert!(!reasons(COUNTER, 3).contains(HINT));
}

#[needs("python3")]
#[test]
fn null_is_accepted_as_empty_list() {
    let script =
        MODEL.replace("STEP", COUNTER).replace(r#""reads": ["get"]"#, r#""reads": null, "refusals": null"#);
    let words = vec!["python3".to_owned(), "-c".to_owned(), script];
    let model = CustomModelChecker::new(Program { words, directory: ".".into() });
    assert_eq!(model.check(&counter_history(5), &Budget::default()).valid, Verdict::Valid);
}

#[needs("python3")]
#[test]
fn verdict_is_unknown_if_model_allows_everything() {
    let (judgement, _) = check("[True, state]", &counter_history(2));
    assert_eq!(
        (judgement.valid, judgement.findings[0].kind.as_str()),
        (Verdict::Unknown, "nothing-observed")
    );
}

#[needs("python3")]
#[test]
fn verdict_is_unknown_if_model_fails() {
    for (step, expected) in [
        ("1 / 0", "ZeroDivisionError"),
        (r#"{"error": "my traceback"}"#, "it failed:\n    my traceback"),
        ("[random.random() < 0.9, state]", "it is not deterministic"),
        ("[True, state + 1]", "although the operation is a read or was rejected"),
        ("True", "found a bare true"),
        ("None", "expected false, [true, state]"),
    ] {
        let (judgement, failure) = check(step, &counter_history(3));
        assert_eq!(judgement.valid, Verdict::Unknown, "{step}");
        assert!(failure.as_ref().is_some_and(|why| why.contains(expected)), "{step}: {failure:?}");
    }
}

#[needs("python3")]
#[test]
fn indeterminate_update_declared_as_read_is_detected() {
    let history = history(&[("get", json!(1), None), ("add", json!(2), Some(Value::Null))]);
    assert!(check(r#"[True, state + op["value"]]"#, &history).1.unwrap().contains("it changed the state"));
}

#[needs("python3")]
#[test]
fn verdict_is_unknown_if_model_hangs() {
    let budget = Budget { time: Duration::from_millis(500), ..Budget::default() };
    let (judgement, failure) = check_within("sys.stdin.read()", &counter_history(3), &budget);
    assert_eq!(judgement.valid, Verdict::Unknown);
    assert!(failure.unwrap().contains("it is either hanging"));
}

#[needs("python3")]
#[test]
fn model_error_is_ignored_if_search_never_needs_that_step() {
    let step = format!(
        r#"{{"error": "too early"}} if op["f"] == "add" and op["value"] == 3 and state == 0 else {COUNTER}"#
    );
    let (judgement, failure) = check(&step, &counter_history(5));
    assert_eq!((judgement.valid, failure), (Verdict::Valid, None));
}

#[needs("python3")]
#[test]
fn verdict_is_unknown_if_table_exceeds_memory_budget() {
    let budget = Budget { memory_bytes: 100, ..Budget::default() };
    let (judgement, failure) = check_within(COUNTER, &counter_history(5), &budget);
    assert_eq!(
        (judgement.valid, judgement.findings[0].kind.as_str(), failure),
        (Verdict::Unknown, "exhausted", None)
    );
}

#[needs("python3")]
#[test]
fn mixing_keyed_and_keyless_operations_is_rejected() {
    let mut history = counter_history(2);
    history.operations[0].key = Some(json!("k1"));
    assert!(check(COUNTER, &history).1.unwrap().contains("add has no key while other operations do"));
}
