//! Tests of the model `kv`.

use ordalia_history::OpError;
use serde_json::json;

use super::*;

fn operation(f: &str, value: Value, outcome: Outcome, error: Option<&str>) -> Operation {
    Operation {
        process: ordalia_history::Process::Client(1),
        f: f.into(),
        key: Some(json!("k")),
        input: value.clone(),
        output: value,
        outcome,
        error: error.map(OpError::new),
        node: None,
        invoked_ns: 0,
        intended_ns: None,
        completed_ns: None,
        invoke_index: 7,
        complete_index: Some(9),
    }
}

fn parse(model: &Kv, values: &mut ValueInterner, f: &str, value: Value) -> KvOp {
    match model.parse(&operation(f, value, Outcome::Ok, None), values) {
        Ok(ParsedOp::Required(op)) => op,
        other => panic!("{other:?}"),
    }
}

/// Whether these operations are legal in this order.
fn legal(initial: Value, operations: &[(&str, Value)]) -> bool {
    let model = Kv::new(initial);
    let mut values = ValueInterner::default();
    let mut state = Some(model.init(&mut values));
    for (f, value) in operations {
        let op = parse(&model, &mut values, f, value.clone());
        state = state.and_then(|state| model.step(&state, &op));
    }
    state.is_some()
}

#[test]
fn appends_go_to_the_end() {
    let ab = [("append", json!("a")), ("append", json!("b")), ("get", json!("ab"))];
    assert!(legal(json!(""), &ab) && legal(json!(null), &ab));
    assert!(!legal(json!("x"), &ab));
    assert!(!legal(json!(""), &[("append", json!("a")), ("append", json!("b")), ("get", json!("ba"))]));
    assert!(legal(json!(""), &[("put", json!("p")), ("append", json!("q")), ("cas", json!(["pq", "r"]))]));
    // A number has no end to append to.
    assert!(!legal(json!(null), &[("put", json!(5)), ("append", json!("a"))]));
}

#[test]
fn a_missing_key_reads_as_nil_or_as_the_empty_string() {
    for (initial, reads, otherwise) in
        [(json!(""), json!(""), json!("x")), (json!(null), json!(null), json!(""))]
    {
        assert!(legal(initial.clone(), &[("get", reads.clone()), ("get", json!(null))]));
        assert!(legal(initial.clone(), &[("put", json!("a")), ("delete", json!(null)), ("get", reads)]));
        assert!(!legal(initial, &[("get", otherwise)]));
    }
    assert!(legal(json!("a"), &[("get", json!("a")), ("delete", json!(null)), ("get", json!(null))]));
}

#[test]
fn failed_operations_are_observations_only_if_the_error_says_so() {
    let model = Kv::new(json!(null));
    let mut values = ValueInterner::default();
    let mut part = |f: &str, value: Value, error: &str| {
        model.parse(&operation(f, value, Outcome::Fail, Some(error)), &mut values).unwrap()
    };
    for f in ["get", "delete"] {
        assert!(matches!(part(f, json!(null), "key-does-not-exist"), ParsedOp::Required(KvOp::Missing(_))));
        assert_eq!(part(f, json!(null), "timeout"), ParsedOp::Ignored);
    }
    assert!(matches!(
        part("cas", json!(["a", "b"]), "key-does-not-exist"),
        ParsedOp::Required(KvOp::Missing(_))
    ));
    assert_eq!(part("cas", json!([null, "b"]), "key-does-not-exist"), ParsedOp::Ignored);
    assert!(matches!(
        part("cas", json!(["a", "b"]), "precondition-failed"),
        ParsedOp::Required(KvOp::Refused(..))
    ));
    assert_eq!(part("cas", json!(["a", "b"]), "abort"), ParsedOp::Ignored);
    assert_eq!(part("put", json!("a"), "key-does-not-exist"), ParsedOp::Ignored);
    assert_eq!(part("append", json!("a"), "precondition-failed"), ParsedOp::Ignored);
}

#[test]
fn errors_name_the_event_and_the_expected_value() {
    let model = Kv::new(json!(""));
    let mut values = ValueInterner::default();
    let mut error = |f: &str, value| {
        model.parse(&operation(f, value, Outcome::Ok, None), &mut values).unwrap_err().to_string()
    };
    assert_eq!(
        error("append", json!(5)),
        "event 7: the kv-append model expected append with a string, found append with 5"
    );
    assert_eq!(
        error("cas", json!([1])),
        "event 7: the kv-append model expected cas with a value of the form [from, to], found cas with [1]"
    );
    assert_eq!(
        error("pop", json!(null)),
        "event 7: the kv-append model expected get, put, append, cas or delete, found \"pop\""
    );
}

#[test]
fn long_values_are_shown_by_their_end() {
    let model = Kv::new(json!(""));
    let mut values = ValueInterner::default();
    let op = parse(&model, &mut values, "get", json!("x".repeat(70) + "y"));
    assert_eq!(model.claim(&op, &values), format!("returned …\"{}y\"", "x".repeat(59)));
}
