//! Compares the algorithm `zones` with brute force: on all small histories, on random ones with crashed calls
//! and refused cas, and on modified ones. It may abstain only with a reason.

// Tests may panic.

use std::collections::HashSet;
use std::time::Duration;

use ordalia_checker::Budget;
use ordalia_checker::linearizable::{
    Algorithm, BudgetTracker, Call, DecisionProcedure, DecisionProcedureResult, LinearizationResult, Model,
    ObjectHistory, OperationDependency, RegisterDecisionProcedure, ValueId, ValueInterner, Wgl,
};
use ordalia_checker::models::{Register, RegisterOp};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::support::{oracle, replay, search, shapes};

type Calls = Vec<Call<RegisterOp>>;

fn model() -> Register {
    Register::with_cas(Value::Null)
}

/// The numbers of the values nil, 1, 2, …
fn values(count: usize) -> Vec<ValueId> {
    let mut values = ValueInterner::default();
    std::iter::once(ValueId::NIL).chain((1..count).map(|value| values.intern(&json!(value)))).collect()
}

fn decide(history: &ObjectHistory<Register>) -> DecisionProcedureResult {
    let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 1 << 28 });
    RegisterDecisionProcedure.decide(&model(), history, &tracker).unwrap()
}

/// Whether the algorithm must decide: each value is written once, and no cas was refused.
fn qualifies(calls: &Calls) -> bool {
    let mut written = HashSet::from([ValueId::NIL]);
    calls.iter().all(|call| match call.op {
        RegisterOp::Write(value) => written.insert(value),
        RegisterOp::Cas(from, to) => from == to || written.insert(to),
        RegisterOp::Refused(..) => call.complete.is_none(),
        RegisterOp::Read(_) => true,
    })
}

/// Compares the algorithm with the expected verdict, and checks its proof. Returns whether it abstained.
fn confirm(calls: &Calls, expected: bool) -> bool {
    let history = ObjectHistory::<Register> { init: ValueId::NIL, calls: calls.clone() };
    match decide(&history) {
        DecisionProcedureResult::Legal { order } => {
            assert!(expected, "wrongly legal: {calls:#?}");
            replay(&model(), &history, &order);
            let placed: HashSet<usize> = order.into_iter().collect();
            let missing = (0..calls.len()).filter(|call| !placed.contains(call));
            assert!(missing.into_iter().all(|call| calls[call].complete.is_none()), "{calls:#?}");
        }
        DecisionProcedureResult::Illegal { core } => {
            assert!(!expected, "wrongly illegal: {calls:#?} {core:?}");
            check_core(calls, &core);
        }
        DecisionProcedureResult::Abstain(why) => {
            assert!(!qualifies(calls), "{why}: {calls:#?}");
            return true;
        }
    }
    false
}

/// The core fails alone, and no call outside it writes a value that a call inside it names.
fn check_core(calls: &Calls, core: &[usize]) {
    let alone =
        ObjectHistory { init: ValueId::NIL, calls: core.iter().map(|call| calls[*call].clone()).collect() };
    let finding = search(&Wgl, &model(), &alone);
    assert!(matches!(finding, LinearizationResult::NotLinearizable(_)), "{calls:#?} {core:?}");
    let named = |call: &Call<RegisterOp>| match model().dependency(&call.op) {
        OperationDependency::Values(values) => values,
        other => panic!("{other:?}: {calls:#?} {core:?}"),
    };
    let inside: HashSet<ValueId> = core.iter().flat_map(|call| named(&calls[*call])).collect();
    for (at, call) in calls.iter().enumerate().filter(|(_, call)| !model().is_observation(&call.op)) {
        let outside = named(call).iter().all(|value| !inside.contains(value));
        assert!(core.contains(&at) || outside, "call {at} is tied to the core {core:?}: {calls:#?}");
    }
}

/// All histories with `count` calls. Returns how many were decided, and how many were not.
fn all(alphabet: &[RegisterOp], count: usize) -> [u64; 2] {
    let mut seen = [0; 2];
    shapes(count, &mut |spans| {
        for choice in 0..alphabet.len().pow(count as u32) {
            let op = |at: usize| alphabet[choice / alphabet.len().pow(at as u32) % alphabet.len()];
            let calls = spans.iter().enumerate();
            let calls: Calls =
                calls.map(|(at, span)| Call { op: op(at), invoke: span.0, complete: span.1 }).collect();
            // Histories that need not be decided take the most time, and show nothing.
            let abstained = match qualifies(&calls) || count < 4 {
                true => confirm(
                    &calls,
                    oracle(&model(), &ObjectHistory { init: ValueId::NIL, calls: calls.clone() }),
                ),
                false => true,
            };
            seen[usize::from(abstained)] += 1;
        }
    });
    seen
}

#[test]
fn all_histories_of_three_calls() {
    use RegisterOp::{Cas, Read, Refused, Write};
    let v = values(4);
    let alphabet = [
        Read(v[0]),
        Read(v[1]),
        Read(v[2]),
        Write(v[1]),
        Cas(v[0], v[2]),
        Cas(v[1], v[2]),
        Refused(v[1], v[2]),
    ];
    let [decided, abstained] = all(&alphabet, 3);
    assert!(decided > 9_000 && abstained > 100, "{decided} {abstained}");
}

#[test]
fn all_histories_of_four_calls_without_cas() {
    use RegisterOp::{Read, Write};
    let v = values(3);
    let [decided, _] = all(&[Read(v[0]), Read(v[1]), Write(v[1]), Write(v[2])], 4);
    assert!(decided > 10_000, "{decided}");
}

/// The parameters of a random history.
#[derive(Clone, Copy)]
struct Shape {
    clients: usize,
    calls: usize,
    cas: bool,
    refused: bool,
}

/// Clients of a real register that write each value once; some crash.
fn simulate(rng: &mut ChaCha8Rng, shape: Shape) -> Calls {
    let v = values(shape.calls + 1);
    let mut calls: Calls = Vec::new();
    let mut state = ValueId::NIL;
    let mut before = ValueId::NIL;
    let mut open: Vec<(usize, bool)> = Vec::new();
    let mut now = 0;
    while calls.len() < shape.calls || !open.is_empty() {
        now += 1;
        if calls.len() < shape.calls && open.len() < shape.clients && rng.random_bool(0.5) {
            let fresh = v[calls.len() + 1];
            let op = match rng.random_range(0..6) {
                0..=2 => RegisterOp::Read(ValueId::NIL),
                3 | 4 if shape.cas => {
                    RegisterOp::Cas(if rng.random_bool(0.7) { state } else { before }, fresh)
                }
                _ => RegisterOp::Write(fresh),
            };
            open.push((calls.len(), false));
            calls.push(Call { op, invoke: now, complete: None });
            continue;
        }
        if open.is_empty() {
            continue;
        }
        let at = rng.random_range(0..open.len());
        let (call, taken) = open[at];
        if taken {
            calls[call].complete = Some(now);
            open.swap_remove(at);
            continue;
        }
        let crashes = rng.random_bool(0.15);
        if !crashes || rng.random_bool(0.5) {
            let held = state;
            match calls[call].op {
                RegisterOp::Write(value) => state = value,
                RegisterOp::Cas(from, to) if from == state => state = to,
                RegisterOp::Cas(from, to) if !crashes => calls[call].op = RegisterOp::Refused(from, to),
                RegisterOp::Read(_) => calls[call].op = RegisterOp::Read(state),
                _ => {}
            }
            if state != held {
                before = held;
            }
        }
        match crashes {
            true => drop(open.swap_remove(at)),
            false => open[at].1 = true,
        }
    }
    calls.retain(|call| shape.refused || !matches!(call.op, RegisterOp::Refused(..)));
    calls
}

/// Changes the value that one call observed.
fn mutate(rng: &mut ChaCha8Rng, calls: &mut Calls, shape: Shape) {
    let v = values(shape.calls + 2);
    let at = rng.random_range(0..calls.len());
    let value = v[rng.random_range(0..v.len())];
    calls[at].op = match calls[at].op {
        RegisterOp::Read(_) => RegisterOp::Read(value),
        RegisterOp::Cas(_, to) => RegisterOp::Cas(value, to),
        RegisterOp::Refused(from, to) if rng.random_bool(0.5) => RegisterOp::Cas(from, to),
        RegisterOp::Refused(_, to) => RegisterOp::Refused(value, to),
        write => write,
    };
}

fn shape(rng: &mut ChaCha8Rng, round: usize, calls: std::ops::Range<usize>) -> Shape {
    let cas = !round.is_multiple_of(3);
    let refused = round.is_multiple_of(2);
    Shape { clients: 2 + round % 5, calls: rng.random_range(calls), cas, refused }
}

fn random_as_brute_force_decides(rounds: usize, seed: u64) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut verdicts = [0usize; 2];
    let mut abstained = [0usize; 2];
    for round in 0..rounds {
        let shape = shape(&mut rng, round, 3..9);
        let mut calls = simulate(&mut rng, shape);
        for _ in 0..(round % 4).min(calls.len()) {
            mutate(&mut rng, &mut calls, shape);
        }
        let expected = oracle(&model(), &ObjectHistory { init: ValueId::NIL, calls: calls.clone() });
        verdicts[usize::from(expected)] += 1;
        abstained[usize::from(expected)] += usize::from(confirm(&calls, expected));
    }
    assert!(verdicts.iter().all(|count| *count > rounds / 5), "{verdicts:?}");
    // It abstains if a value is written twice, or if refused cas operations need another order.
    assert!(abstained[0] + abstained[1] < rounds / 100, "{abstained:?}");
}

#[test]
fn random_histories_agree_with_brute_force() {
    random_as_brute_force_decides(8_000, 1);
}

/// `cargo test --release -p ordalia-checker zones -- --ignored`
#[test]
#[ignore = "a soak of millions of histories"]
fn random_histories_agree_with_brute_force_soak() {
    for seed in 0..20 {
        random_as_brute_force_decides(100_000, 100 + seed);
    }
}

#[test]
fn long_histories_agree_with_the_search() {
    let mut rng = ChaCha8Rng::seed_from_u64(3);
    let mut decided = 0;
    let mut verdicts = [0; 2];
    for round in 0..200 {
        let shape = shape(&mut rng, round, 60..120);
        let mut calls = simulate(&mut rng, shape);
        if round % 4 > 1 {
            mutate(&mut rng, &mut calls, shape);
        }
        let history = ObjectHistory { init: ValueId::NIL, calls: calls.clone() };
        let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 1 << 24 });
        let expected = match Wgl.search(&model(), &history, &tracker) {
            LinearizationResult::Linearizable { .. } => true,
            LinearizationResult::NotLinearizable(_) => false,
            LinearizationResult::Exhausted { .. } => continue,
        };
        verdicts[usize::from(expected)] += 1;
        decided += usize::from(!confirm(&calls, expected));
    }
    assert!(decided > 100 && verdicts.iter().all(|count| *count > 20), "{decided} {verdicts:?}");
}

#[test]
fn too_little_memory_is_a_limit() {
    let calls = simulate(
        &mut ChaCha8Rng::seed_from_u64(4),
        Shape { clients: 5, calls: 500, cas: true, refused: true },
    );
    let history = ObjectHistory::<Register> { init: ValueId::NIL, calls };
    let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 10_000 });
    assert!(RegisterDecisionProcedure.decide(&model(), &history, &tracker).is_err());
    assert_eq!(tracker.reservation().charge(10_000), Ok(()), "all was given back");
}
