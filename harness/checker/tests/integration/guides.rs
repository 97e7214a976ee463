//! Compares the guides and the reduced models with brute force, and checks histories on which the general searches fail.
//!
//! `ORDALIA_SOAK=1000000 cargo test --release -p ordalia-checker guides` compares more histories.

use std::sync::Arc;
use std::time::Duration;

use ordalia_checker::linearizable::{
    Algorithm, AutoAlgorithm, BudgetTracker, FrontierSearch, HeuristicResult, LinearizabilityChecker,
    LinearizationResult, Model, ObjectHistory, StepBudget, StepCounter,
};
use ordalia_checker::models::{
    Counter, FifoQueue, Kv, MultiRegister, OrderedMap, Register, Set, Stack, UnorderedQueue,
};
use ordalia_checker::{Budget, CheckProgress, History, Linearizable, Verdict};
use ordalia_history::{Operation, Outcome};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::support::objects::{
    Cell, Elements, End, Entry, Line, Maker, Object, OperationResult, Pair, Table, flip, history, simulate,
};
use crate::support::{oracle, replay, search};

/// A key whose pieces are delimited, so that they are unique if there are many values.
struct Words(Entry);

impl Object for Words {
    fn request(&self, rng: &mut ChaCha8Rng, domain: i64) -> (&'static str, Value) {
        let f = ["get", "get", "put", "append", "append"][rng.random_range(0..5)];
        (f, if f == "get" { Value::Null } else { json!(format!("<{}>", rng.random_range(0..domain))) })
    }

    fn respond(&mut self, f: &str, input: &Value) -> OperationResult {
        self.0.respond(f, input)
    }
}

const REGISTER: Maker = || Box::new(Cell { value: Value::Null, with_cas: true });
const WORDS: Maker = || Box::new(Words(Entry { value: None, missing: json!("") }));
const QUEUE: Maker = || Box::new(Line::new(End::Front));
const SET: Maker = || Box::<Elements>::default();

/// What a guide has made of some histories.
#[derive(Debug, Default)]
struct Tally {
    legal: u32,
    illegal: u32,
    ordered: u32,
    contradicted: u32,
    /// The illegal histories that the search has refuted.
    refuted: u32,
}

fn compare<M: Model>(model: &M, history: &ObjectHistory<M>, tally: &mut Tally) {
    let is_legal = oracle(model, history);
    let calls = &history.calls;
    *(if is_legal { &mut tally.legal } else { &mut tally.illegal }) += 1;
    if let Some(reduced) = model.reduced(history) {
        let found = search(&FrontierSearch, &reduced, history);
        assert_eq!(matches!(found, LinearizationResult::Linearizable { .. }), is_legal, "{calls:#?}");
    }
    let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, ..Budget::default() });
    let guide = model.guide(history, &mut tracker.reservation()).unwrap();
    if guide.contradiction(&tracker).unwrap().is_some() {
        assert!(!is_legal, "wrongly contradicted: {calls:#?}");
        tally.contradicted += 1;
    }
    match guide.search(&StepCounter::new(&tracker, StepBudget { steps: 0, steps_per_call: 0 })) {
        Ok(HeuristicResult::Legal { order }) => {
            replay(model, history, &order);
            assert!(
                (0..calls.len()).all(|at| order.contains(&at) || calls[at].complete.is_none()),
                "{calls:#?}"
            );
            tally.ordered += 1;
        }
        Ok(HeuristicResult::Illegal { .. }) => {
            assert!(!is_legal, "wrongly refuted: {calls:#?}");
            tally.refuted += 1;
        }
        Err(_) => {}
    }
}

/// Compares random histories with modified results.
fn compare_random<M: Model>(model: &M, make: Maker) -> Tally {
    let mut tally = Tally::default();
    for round in 0..std::env::var("ORDALIA_SOAK").map_or(1_500, |rounds| rounds.parse().unwrap()) {
        let rng = &mut ChaCha8Rng::seed_from_u64(round);
        let domain = [2, 3, 1_000][rng.random_range(0..3)];
        let clients = rng.random_range(1..6);
        let count = rng.random_range(3..11);
        let mut operations = simulate(rng, make().as_mut(), clients, count, domain);
        for _ in 0..round % 3 {
            flip(rng, &mut operations, make, domain);
        }
        let mut history = history(model, &operations);
        // In a history that is cut, calls that have a result may be pending.
        if round % 4 == 0 {
            for call in &mut history.calls {
                if call.complete.is_some() && !rng.random_bool(0.75) {
                    call.complete = None;
                }
            }
        }
        compare(model, &history, &mut tally);
    }
    tally
}

/// Compares random histories. The guide must order almost all that are legal, and find a contradiction in most others.
fn random<M: Model>(model: &M, make: Maker) -> Tally {
    let tally = compare_random(model, make);
    assert!(
        tally.ordered * 100 >= tally.legal * 98 && tally.contradicted * 4 >= tally.illegal * 3,
        "{tally:?}"
    );
    assert!(tally.legal > 300 && tally.illegal > 100, "{tally:?}");
    tally
}

#[test]
fn registers_agree_with_brute_force() {
    random(&Register::with_cas(Value::Null), REGISTER);
    random(&Register::with_cas(json!(1)), || Box::new(Cell { value: json!(1), with_cas: true }));
}

#[test]
fn keys_with_delimited_pieces_agree_with_brute_force() {
    random(&Kv::new(json!("")), WORDS);
}

#[test]
fn keys_with_ambiguous_pieces_agree_with_brute_force() {
    random(&Kv::new(Value::Null), || Box::new(Entry { value: None, missing: Value::Null }));
}

#[test]
fn sets_agree_with_brute_force() {
    random(&Set::new(Vec::new()), SET);
    random(&Set::new(vec![json!(1)]), || with(SET(), "add", &[1]));
}

#[test]
fn queues_agree_with_brute_force_and_are_all_decided() {
    let filled = random(&FifoQueue::new(vec![json!(1), json!(0)]), || with(QUEUE(), "enqueue", &[1, 0]));
    for tally in [random(&FifoQueue::new(Vec::new()), QUEUE), filled] {
        assert_eq!((tally.ordered, tally.refuted), (tally.legal, tally.illegal));
    }
}

#[test]
fn the_greedy_orders_of_unordered_queues_are_legal() {
    const BAG: Maker = || Box::new(Line::new(End::Anywhere));
    let filled =
        compare_random(&UnorderedQueue::new(vec![json!(1), json!(1)]), || with(BAG(), "enqueue", &[1, 1]));
    for tally in [compare_random(&UnorderedQueue::new(Vec::new()), BAG), filled] {
        assert!(tally.legal > 300 && tally.ordered * 100 >= tally.legal * 98, "{tally:?}");
    }
}

#[test]
fn the_bounds_of_counters_agree_with_brute_force() {
    let tally = compare_random(&Counter::new(0), || Box::<crate::support::objects::Tally>::default());
    assert!(tally.illegal > 100 && tally.contradicted * 4 >= tally.illegal * 3, "{tally:?}");
}

#[test]
fn several_registers_agree_with_brute_force() {
    let tally = compare_random(&MultiRegister::default(), || Box::<Pair>::default());
    assert!(tally.ordered > 1_000 && tally.refuted > 400, "{tally:?}");
}

#[test]
fn ordered_maps_agree_with_brute_force() {
    let tally = compare_random(&OrderedMap::default(), || Box::<Table>::default());
    assert!(tally.ordered > 500 && tally.refuted > 100, "{tally:?}");
}

/// The algorithm that finds an order for a history with many crashes. Memory is too short for a search that goes astray.
fn decider_of_legal<M: Model>(model: &M, make: Maker, clients: usize, domain: i64) -> &'static str {
    let operations = simulate(&mut ChaCha8Rng::seed_from_u64(1), make().as_mut(), clients, 600, domain);
    let history = history(model, &operations);
    let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 1 << 22 });
    let (LinearizationResult::Linearizable { order }, algorithm) =
        AutoAlgorithm.decide(model, &history, &tracker)
    else {
        panic!("{} is not decided", model.name())
    };
    replay(model, &history, &order);
    algorithm
}

/// So many values that each is written once.
const UNIQUE: i64 = 1 << 40;

#[test]
fn a_stack_with_crashed_pops_needs_no_search() {
    assert_eq!(
        decider_of_legal(&Stack::new(Vec::new()), || Box::new(Line::new(End::Back)), 30, UNIQUE),
        "stack"
    );
}

#[test]
fn an_unordered_queue_with_crashed_takes_needs_no_search() {
    let make: Maker = || Box::new(Line::new(End::Anywhere));
    assert_eq!(decider_of_legal(&UnorderedQueue::new(Vec::new()), make, 30, UNIQUE), "bag");
}

#[test]
fn an_unordered_queue_with_repeated_values_is_ordered_greedily() {
    let make: Maker = || Box::new(Line::new(End::Anywhere));
    assert_eq!(decider_of_legal(&UnorderedQueue::new(Vec::new()), make, 30, 5), "guided");
}

#[test]
fn the_crashed_transactions_on_several_registers_are_settled() {
    assert_eq!(decider_of_legal(&MultiRegister::default(), || Box::<Pair>::default(), 5, UNIQUE), "guided");
}

#[test]
fn a_search_that_forgets_old_crashed_calls_orders_what_the_others_cannot() {
    assert_eq!(decider_of_legal(&MultiRegister::default(), || Box::<Pair>::default(), 5, 20), "wgl-recent");
}

/// An object after some operations.
fn with(mut object: Box<dyn Object>, f: &str, inputs: &[i64]) -> Box<dyn Object> {
    for input in inputs {
        _ = object.respond(f, &json!(input));
    }
    object
}

/// Checks a history of 600 operations with five values and many crashes. Then the operations of `stale` are added one after
/// the other in its middle, and the last of them must be blamed. Memory is too short for a general search to get far.
fn decide<M: Model>(model: M, make: Maker, clients: usize, stale: &[(&str, Value, Value)]) {
    let mut operations = simulate(&mut ChaCha8Rng::seed_from_u64(1), make().as_mut(), clients, 600, 5);
    let checker = Linearizable::new(model);
    let budget = Budget { time: Duration::MAX, memory_bytes: 1 << 21 };
    let examine = |operations: &[Operation], progress: &Arc<CheckProgress>| {
        checker.examine(&History { events: Vec::new(), operations: operations.to_vec() }, &budget, progress)
    };
    let progress = Arc::default();
    let found = examine(&operations, &progress);
    assert_eq!((found.judgement.valid, found.keys[0].algorithm), (Verdict::Valid, "guided"));
    assert_eq!(progress.read().0, progress.read().1);
    for operation in &mut operations {
        operation.invoke_index *= 100;
        operation.complete_index = operation.complete_index.map(|index| index * 100);
    }
    for (at, (f, input, output)) in (0..).zip(stale.iter().cloned()) {
        let invoke_index = operations[300].invoke_index + 1 + 2 * at;
        let f = f.into();
        let outcome = Outcome::Ok;
        let complete_index = Some(invoke_index + 1);
        operations.push(Operation {
            f,
            input,
            output,
            outcome,
            invoke_index,
            complete_index,
            ..operations[0].clone()
        });
    }
    let found = examine(&operations, &progress);
    assert_eq!((found.keys[0].stuck, found.keys[0].algorithm), (Some(operations.len() - 1), "conditions"));
}

#[test]
fn a_register_with_many_clients_and_crashes_is_decided() {
    let write = |value| ("write", json!(value), Value::Null);
    let read = ("read", Value::Null, json!(7));
    decide(Register::with_cas(Value::Null), REGISTER, 100, &[write(7), write(7), write(1), read]);
}

#[test]
fn a_key_with_repeated_appends_and_crashes_is_decided() {
    let update = |f, value| (f, json!(value), Value::Null);
    let stale = [update("append", "<7>"), update("put", "<1>"), ("get", Value::Null, json!("<1><7>"))];
    decide(Kv::new(json!("")), WORDS, 6, &stale);
}

#[test]
fn a_queue_with_repeated_values_and_crashes_is_decided() {
    let take = || ("dequeue", Value::Null, json!(7));
    let put = |value| ("enqueue", json!(value), Value::Null);
    let model = FifoQueue::new(Vec::new());
    decide(model, QUEUE, 20, &[put(8), put(7), take(), ("dequeue", Value::Null, json!(8))]);
}

#[test]
fn a_set_with_removals_and_crashes_is_decided() {
    let update = |f| (f, json!(7), Value::Null);
    decide(
        Set::new(Vec::new()),
        SET,
        100,
        &[update("add"), update("remove"), ("read", Value::Null, json!([7]))],
    );
}
