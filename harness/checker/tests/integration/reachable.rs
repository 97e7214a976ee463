//! For every model with values: a value that nobody wrote is found at once, even with many concurrent
//! operations; and possible results are never rejected.

// Tests may panic.

use std::sync::Arc;
use std::time::Duration;

use ordalia_checker::certificate::VerifiedVerdict;
use ordalia_checker::linearizable::{Model, ParsedOp, ValueInterner};
use ordalia_checker::models::{
    Counter, FencedLock, FifoQueue, Kv, MultiRegister, Register, Set, Stack, UnorderedQueue,
    VersionedRegister,
};
use ordalia_checker::{Budget, Certificate, History, Verdict, linearizability_checker};
use ordalia_history::{Event, EventType, Process};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde_json::{Map, Value, json};

use crate::support;
use crate::support::objects::{
    Cell, Elements, End, Entry, Line, Maker, Pair, Tally, VersionedCell, simulate,
};

/// An operation: its name, its argument and its result.
type Exchange = (&'static str, Value, Value);

/// The number of concurrent operations.
const MAX_CONCURRENCY: u64 = 64;

/// Too little for any search with so many concurrent operations.
const BUDGET: Budget = Budget { time: Duration::from_secs(20), memory_bytes: 1 << 22 };

/// All operations are concurrent, each with its own process.
fn side_by_side(operations: &[Exchange]) -> History {
    let event = |(at, (f, input, output)): (usize, &Exchange), kind| Event {
        index: 0,
        time: 0,
        process: Process::Client(at as u64),
        kind,
        f: (*f).into(),
        key: None,
        value: if kind == EventType::Invoke { input.clone() } else { output.clone() },
        error: None,
        node: None,
        intended: None,
    };
    let both = [EventType::Invoke, EventType::Ok];
    let mut events: Vec<Event> =
        both.iter().flat_map(|kind| operations.iter().enumerate().map(|one| event(one, *kind))).collect();
    for (event, index) in events.iter_mut().zip(0..) {
        event.index = index;
    }
    History::new(events).unwrap()
}

/// Checks one wrong operation among many concurrent ones, and verifies the certificate.
fn refute(model: &str, other: fn(u64) -> Exchange, odd: &Exchange) {
    let mut operations: Vec<Exchange> = (0..MAX_CONCURRENCY).map(other).collect();
    operations.insert(MAX_CONCURRENCY as usize / 2, odd.clone());
    let history = side_by_side(&operations);
    let checker = linearizability_checker(model, None, "auto").unwrap();
    let found = checker.examine(&history, &BUDGET, &Arc::default());
    let name = format!("{model}: {} {} → {}", odd.0, odd.1, odd.2);
    assert_eq!(found.judgement.valid, Verdict::Invalid, "{name}: {:?}", found.judgement.reasons());
    let failure = found.first_failure(&history).unwrap();
    let proof = checker.shrink(&history, failure, &BUDGET).unwrap().proof;
    let certificate = Certificate::new(model, None, &history, &found, Some(&proof)).unwrap();
    assert_eq!(
        checker.verify(&history, &certificate),
        Ok(VerifiedVerdict::Invalid { operations: 1 }),
        "{name}"
    );
}

#[test]
fn a_value_that_nobody_wrote_is_illegal_at_any_concurrency() {
    // The other operations repeat values, so that no algorithm for unique values can decide.
    let write: fn(u64) -> Exchange = |at| ("write", json!(at % 5), json!(at % 5));
    let read = |value: Value| ("read", Value::Null, value);
    refute("register", write, &read(json!(9)));
    refute("cas-register", write, &read(json!(9)));
    refute("cas-register", write, &("cas", json!([9, 1]), json!([9, 1])));
    let unnumbered: fn(u64) -> Exchange = |at| ("write", json!(at % 5), Value::Null);
    refute("versioned-register", unnumbered, &read(json!([9, 2])));
    refute("versioned-register", unnumbered, &read(json!([1, 99])));
    let put: fn(u64) -> Exchange = |at| ("put", json!(at % 5), json!(at % 5));
    refute("kv", put, &("get", Value::Null, json!(9)));
    let append: fn(u64) -> Exchange = |at| ("append", json!(format!("x{} ", at % 5)), Value::Null);
    for text in ["?", "x1 x9 ", "x1 x2", "x1 ? x2 "] {
        refute("kv-append", append, &("get", Value::Null, json!(text)));
    }
    let txn: fn(u64) -> Exchange = |at| ("txn", json!([["w", "x", at % 5]]), json!([["w", "x", at % 5]]));
    refute("multi-register", txn, &("txn", json!([["r", "x", null]]), json!([["r", "x", 9]])));
    refute("multi-register", txn, &("txn", json!([["r", "y", null]]), json!([["r", "y", 1]])));
    let change: fn(u64) -> Exchange =
        |at| (if at % 2 == 0 { "add" } else { "remove" }, json!(at % 5), Value::Null);
    refute("set", change, &read(json!([1, 9])));
    refute("set", change, &("contains", json!(9), json!([9, true])));
    let enqueue: fn(u64) -> Exchange = |at| ("enqueue", json!(at % 5), Value::Null);
    for model in ["fifo-queue", "unordered-queue", "stack"] {
        refute(model, enqueue, &("dequeue", Value::Null, json!(9)));
    }
    let add: fn(u64) -> Exchange = |at| ("add", json!([3, -2][at as usize % 2]), Value::Null);
    refute("counter", add, &read(json!(1_000)));
}

#[test]
fn no_search_begins_if_the_impossible_read_completes_last() {
    let writes = (0..MAX_CONCURRENCY).map(|at| ("write", json!(at), json!(at)));
    let history = side_by_side(&writes.chain([("read", Value::Null, json!(999))]).collect::<Vec<_>>());
    // A search would not end within this budget.
    let budget = Budget { time: Duration::MAX, ..Budget::default() };
    let checker = linearizability_checker("register", None, "auto").unwrap();
    assert_eq!(checker.check(&history, &budget).valid, Verdict::Invalid);
}

#[test]
fn a_cycle_of_cas_without_a_write_is_illegal() {
    let cas = |from: u64, to: u64| ("cas", json!([from, to]), json!([from, to]));
    let others = (0..MAX_CONCURRENCY).map(|at| ("write", json!(at % 5), Value::Null));
    let history = side_by_side(&others.chain([cas(8, 9), cas(9, 8)]).collect::<Vec<_>>());
    let checker = linearizability_checker("cas-register", None, "auto").unwrap();
    assert_eq!(checker.check(&history, &BUDGET).valid, Verdict::Invalid);
}

#[test]
fn a_value_written_too_late_is_illegal_at_any_concurrency() {
    let others = |at: u64| ("write", json!(at % 5), Value::Null);
    let mut operations: Vec<Exchange> = (0..MAX_CONCURRENCY).map(others).collect();
    operations.push(("read", Value::Null, json!(9)));
    let mut events = side_by_side(&operations).events;
    for kind in [EventType::Invoke, EventType::Ok] {
        let value = json!(9);
        let process = Process::Client(1_000);
        events.push(Event { kind, value, process, f: "write".into(), ..events[0].clone() });
    }
    for (event, index) in events.iter_mut().zip(0..) {
        event.index = index;
    }
    let checker = linearizability_checker("cas-register", None, "auto").unwrap();
    assert_eq!(checker.check(&History::new(events).unwrap(), &BUDGET).valid, Verdict::Invalid);
}

/// Checks that all results of a real object are possible, one operation after the other. Returns how many
/// were not possible at first.
fn allows<M: Model>(model: &M, make: Maker) -> usize {
    let mut refused = 0;
    for round in 0..500 {
        let rng = &mut ChaCha8Rng::seed_from_u64(round);
        let operations = simulate(rng, make().as_mut(), 1, 12, [2, 3, 1_000][round as usize % 3]);
        let mut values = ValueInterner::default();
        let mut state = model.init(&mut values);
        let mut reachable = model.reachable(&state).unwrap();
        let fresh = model.reachable(&state).unwrap();
        for operation in &operations {
            let (ParsedOp::Required(op) | ParsedOp::Optional(op)) =
                model.parse(operation, &mut values).unwrap()
            else {
                continue;
            };
            let Some(after) = model.step(&state, &op) else { continue };
            assert!(reachable.allows(&op), "{}: {operation:?} of {operations:#?}", model.name());
            reachable.note(&op);
            refused += usize::from(!fresh.allows(&op));
            state = after;
        }
    }
    refused
}

#[test]
fn results_of_legal_orders_are_always_possible() {
    let entry =
        || -> Box<dyn support::objects::Object> { Box::new(Entry { value: None, missing: Value::Null }) };
    let refused = [
        allows(&Register::with_cas(Value::Null), || Box::new(Cell { with_cas: true, ..Cell::default() })),
        allows(&VersionedRegister::default(), || Box::new(VersionedCell::default())),
        allows(&Kv::default(), entry),
        allows(&MultiRegister::new(Map::new()), || Box::new(Pair::default())),
        allows(&Set::default(), || Box::new(Elements::default())),
        allows(&FifoQueue::default(), || Box::new(Line::new(End::Front))),
        allows(&Stack::default(), || Box::new(Line::new(End::Back))),
        allows(&UnorderedQueue::default(), || Box::new(Line::new(End::Anywhere))),
        allows(&Counter::new(0), || Box::new(Tally::default())),
    ];
    assert!(refused.iter().all(|refused| *refused > 100), "{refused:?}");
    assert!(FencedLock.reachable(&Default::default()).is_some());
}
