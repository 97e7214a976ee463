//! Compares every mask width and beam width with the depth-first search.

use std::time::Duration;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::mask::{Mask, WideMask};
use super::numbers::Numbers;
use super::objects::Objects;
use super::refute::refutes;
use super::search::{Search, Stop};
use crate::Budget;
use crate::linearizable::{
    Algorithm, BudgetTracker, Call, LinearizationResult, Model, ObjectHistory, StepBudget, StepCounter,
    ValueId, ValueInterner, Wgl,
};
use crate::models::{Register, RegisterOp};

fn tracker() -> BudgetTracker {
    BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 1 << 28 })
}

/// Random operations of clients on a register. `flips` observations have a wrong value. One operation in
/// eight crashes.
fn history(rng: &mut ChaCha8Rng, clients: usize, count: usize, flips: usize) -> ObjectHistory<Register> {
    let mut values = ValueInterner::default();
    let v: Vec<ValueId> = (0..4).map(|value| values.intern(&Value::from(value))).collect();
    let mut calls = Vec::new();
    let mut open = Vec::new();
    let mut state = ValueId::NIL;
    let mut now = 0;
    while calls.len() < count || !open.is_empty() {
        now += 1;
        if calls.len() < count && open.len() < clients {
            let a = v[rng.random_range(0..4)];
            let b = v[rng.random_range(0..4)];
            let op =
                [RegisterOp::Read(a), RegisterOp::Write(a), RegisterOp::Cas(a, b)][rng.random_range(0..3)];
            open.push((calls.len(), false));
            calls.push(Call { op, invoke: now, complete: None });
            continue;
        }
        let at = rng.random_range(0..open.len());
        let (call, taken): (usize, bool) = open[at];
        let made: &mut Call<RegisterOp> = &mut calls[call];
        if taken || (!matches!(made.op, RegisterOp::Read(_)) && rng.random_range(0..8) == 0) {
            made.complete = taken.then_some(now);
            open.swap_remove(at);
            continue;
        }
        open[at].1 = true;
        match made.op {
            RegisterOp::Read(_) => made.op = RegisterOp::Read(state),
            RegisterOp::Cas(from, to) if from != state => made.op = RegisterOp::Refused(from, to),
            RegisterOp::Cas(_, to) | RegisterOp::Write(to) => state = to,
            RegisterOp::Refused(..) => {}
        }
    }
    for _ in 0..flips {
        let at = rng.random_range(0..count);
        if let RegisterOp::Read(value) = &mut calls[at].op {
            *value = v[rng.random_range(0..4)];
        }
    }
    ObjectHistory { init: ValueId::NIL, calls }
}

/// The verdict of one pass with that beam width; `None` if it dropped too much.
fn verdict<K: Mask>(history: &ObjectHistory<Register>, width: usize, stuck: Option<usize>) -> Option<bool> {
    let model = Register::with_cas(Value::Null);
    let tracker = tracker();
    let mut numbers = Numbers::new(&model, history, &tracker);
    let steps = StepCounter::new(&tracker, StepBudget::UNLIMITED);
    let found = Search::<K>::begin(&mut numbers, &steps, width).unwrap().run();
    confirm(&model, history, found.map(|outcome| numbers.result(outcome).unwrap()), stuck)
}

/// Checks the proof; `stuck` is the call at which the history fails. Returns the verdict; `None` if the pass
/// dropped too much.
fn confirm(
    model: &Register,
    history: &ObjectHistory<Register>,
    found: Result<LinearizationResult<ValueId>, Stop>,
    stuck: Option<usize>,
) -> Option<bool> {
    match found {
        Ok(LinearizationResult::Linearizable { order }) => {
            let step = |state: ValueId, call: &usize| model.step(&state, &history.calls[*call].op);
            assert!(order.iter().try_fold(history.init, step).is_some());
            assert!(
                (0..history.calls.len())
                    .all(|at| history.calls[at].complete.is_none() || order.contains(&at))
            );
            Some(true)
        }
        Ok(LinearizationResult::NotLinearizable(counterexample)) => {
            assert_eq!(Some(counterexample.stuck), stuck, "{:#?}", history.calls);
            Some(false)
        }
        Err(Stop::Cut) => None,
        other => panic!("{other:?}"),
    }
}

#[test]
fn every_beam_width_agrees_with_the_depth_first_search() {
    let mut rng = ChaCha8Rng::seed_from_u64(11);
    let model = Register::with_cas(Value::Null);
    let mut verdicts = [0; 2];
    let mut cut = [0; 2];
    for round in 0..400 {
        let object_history = history(&mut rng, 2 + round % 6, 30 + round % 50, round % 5);
        let stuck = match Wgl.search(&model, &object_history, &tracker()) {
            LinearizationResult::Linearizable { .. } => None,
            LinearizationResult::NotLinearizable(counterexample) => Some(counterexample.stuck),
            LinearizationResult::Exhausted { limit, .. } => panic!("{limit}"),
        };
        let legal = stuck.is_none();
        verdicts[usize::from(legal)] += 1;
        assert_eq!(
            verdict::<u64>(&object_history, usize::MAX, stuck),
            Some(legal),
            "{:#?}",
            object_history.calls
        );
        assert_eq!(verdict::<WideMask<4>>(&object_history, usize::MAX, stuck), Some(legal));
        for width in [1, 3] {
            let found = verdict::<u128>(&object_history, width, stuck);
            assert!(found.is_none_or(|found| found == legal), "{width}: {:#?}", object_history.calls);
            cut[usize::from(legal)] += usize::from(found.is_none());
        }
    }
    assert!(verdicts.iter().all(|count| *count > 50), "{verdicts:?}");
    assert!(cut.iter().all(|count| *count > 0), "{cut:?}");
}

#[test]
fn a_wider_mask_is_used_if_there_are_too_few_slots() {
    let read = |at| Call { op: RegisterOp::Read(ValueId::NIL), invoke: at, complete: Some(1_000 + at) };
    let history = ObjectHistory { init: ValueId::NIL, calls: (0..65).map(read).collect() };
    let model = Register::new(Value::Null);
    let tracker = tracker();
    let mut numbers = Numbers::new(&model, &history, &tracker);
    let steps = StepCounter::new(&tracker, StepBudget::UNLIMITED);
    let mut narrow = Search::<u64>::begin(&mut numbers, &steps, 1).unwrap();
    assert_eq!(narrow.run(), Err(Stop::TooNarrow));
    let found = super::FrontierSearch.search(&model, &history, &tracker);
    assert_eq!(found, LinearizationResult::Linearizable { order: (0..65).collect() });
}

#[test]
fn a_pass_that_goes_back_still_decides_correctly() {
    let mut rng = ChaCha8Rng::seed_from_u64(12);
    let model = Register::with_cas(Value::Null);
    let tracker = tracker();
    let mut refutations_tried = 0;
    let mut decided = [0; 2];
    for round in 0..60 {
        let mut object_history = history(&mut rng, 4 + round % 7, 400, 0);
        let is_read = |call: &Call<RegisterOp>| matches!(call.op, RegisterOp::Read(_));
        let late = if round % 2 == 1 { object_history.calls.iter().rposition(is_read) } else { None };
        if let Some(late) = late {
            object_history.calls[late].op = RegisterOp::Read(ValueId::new(9));
        }
        let mut numbers = Numbers::new(&model, &object_history, &tracker);
        let steps = StepCounter::new(&tracker, StepBudget::UNLIMITED);
        let mut search = Search::<u64>::begin(&mut numbers, &steps, 1).unwrap();
        let found = search.run();
        let worst = search.worst;
        refutations_tried += search.refutations_tried;
        drop(search);
        let found =
            confirm(&model, &object_history, found.map(|outcome| numbers.result(outcome).unwrap()), late);
        assert!(found.is_none_or(|found| found == late.is_none()), "{:#?}", object_history.calls);
        decided[usize::from(late.is_none())] += usize::from(found.is_some() && worst > 0);
    }
    assert!(
        decided.iter().all(|count| *count > 10) && refutations_tried > 10,
        "{decided:?}, {refutations_tried} refutations"
    );
}

#[test]
fn only_completions_that_cannot_be_passed_are_refuted() {
    let mut rng = ChaCha8Rng::seed_from_u64(13);
    let model = Register::with_cas(Value::Null);
    let tracker = tracker();
    let mut refuted = 0;
    for round in 0..200 {
        let object_history = history(&mut rng, 2 + round % 5, 24, round % 3);
        let stuck = match Wgl.search(&model, &object_history, &tracker) {
            LinearizationResult::NotLinearizable(counterexample) => Some(counterexample.stuck),
            _ => None,
        };
        let mut numbers = Numbers::new(&model, &object_history, &tracker);
        let states: Vec<u32> = (0..5).map(|value| numbers.number(ValueId::new(value)).unwrap()).collect();
        let objects = Objects::new(&mut numbers, &tracker);
        let calls = &object_history.calls;
        // Events after the failure do not matter.
        let before = |at: &usize| stuck.is_none_or(|stuck| calls[*at].complete <= calls[stuck].complete);
        for at in (0..24).filter(|at| calls[*at].complete.is_some()).filter(before) {
            for start in (0..=at).step_by(3) {
                let found = refutes::<u64>(
                    &objects,
                    &StepCounter::new(&tracker, StepBudget::UNLIMITED),
                    &states,
                    start,
                    at,
                )
                .unwrap();
                assert!(!found || stuck == Some(at), "{at} from {start}: {calls:#?}");
                refuted += usize::from(found);
            }
        }
    }
    assert!(refuted > 20, "{refuted}");
}

#[test]
fn dropped_configurations_do_not_make_a_history_illegal() {
    let nil = ValueId::NIL;
    let one = ValueId::new(1);
    let call = |op, invoke, complete| Call { op, invoke, complete: Some(complete) };
    // The write is tried first, and then the cas is illegal.
    let write = call(RegisterOp::Write(one), 0, 9);
    let cas = call(RegisterOp::Cas(nil, one), 1, 8);
    let read = call(RegisterOp::Read(one), 2, 3);
    let history = ObjectHistory { init: nil, calls: vec![write, cas, read] };
    assert_eq!(verdict::<u64>(&history, 1, None), None);
    assert_eq!(verdict::<u64>(&history, 2, None), Some(true));
}
