//! Tests the models with all searches.

use ordalia_checker::linearizable::{Call, ObjectHistory};
use ordalia_checker::models::{QueueOrStackOp, UnorderedQueue};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::collections::worlds::{Shape, Tests, World, each, mutate, name, simulate, values};
use crate::support::{compare, compare_all, oracle};

#[derive(Debug)]
struct AllHistoriesOfTwo;

impl Tests for AllHistoriesOfTwo {
    fn run<W: World>(&self) {
        let verdicts = compare_all(&W::model(), &W::first(), &W::alphabet(), 2);
        assert!(verdicts.iter().all(|count| *count > 50), "{}: {verdicts:?}", name::<W>());
    }
}

#[test]
fn all_histories_of_two_operations() {
    each(&AllHistoriesOfTwo);
}

#[derive(Debug)]
struct RandomHistories;

impl Tests for RandomHistories {
    fn run<W: World>(&self) {
        let mut rng = ChaCha8Rng::seed_from_u64(11);
        let mut verdicts = [0u32; 2];
        for round in 0..1_000 {
            let shape = Shape {
                clients: 2 + round % 4,
                count: 3 + round % 6,
                domain: round % 5,
                crashes: if round % 2 == 0 { 0.0 } else { 0.25 },
            };
            let mut history: ObjectHistory<W> = simulate(&mut rng, shape);
            for _ in 0..round % 3 {
                mutate(&mut rng, &mut history);
            }
            verdicts[usize::from(compare(&W::model(), &history))] += 1;
        }
        assert!(verdicts.iter().all(|count| *count > 100), "{}: {verdicts:?}", name::<W>());
    }
}

#[test]
fn random_histories_with_crashes_and_duplicates() {
    each(&RandomHistories);
}

/// The verdict of brute force if each crashed dequeue took one fixed value, for all choices of these values.
fn by_choice(history: &ObjectHistory<UnorderedQueue>, at: usize) -> bool {
    let model = UnorderedQueue::model();
    let unknown = |call: &Call<QueueOrStackOp>| call.op == QueueOrStackOp::TakeUnknown;
    let Some(next) = (at..history.calls.len()).find(|call| unknown(&history.calls[*call])) else {
        return oracle(&model, history);
    };
    values(history.calls.len()).into_iter().any(|value| {
        let mut history = history.clone();
        history.calls[next].op = QueueOrStackOp::Take(value);
        by_choice(&history, next + 1)
    })
}

#[test]
fn unknown_removals_agree_with_trying_every_value() {
    let mut rng = ChaCha8Rng::seed_from_u64(12);
    let mut verdicts = [0u32; 2];
    let mut unknowns = 0;
    for round in 0..1_000 {
        let shape = Shape { clients: 3, count: 4 + round % 3, domain: round % 3, crashes: 0.4 };
        let mut history: ObjectHistory<UnorderedQueue> = simulate(&mut rng, shape);
        if rng.random_bool(0.7) {
            mutate(&mut rng, &mut history);
        }
        // Crashed dequeues only matter for dequeues that find the queue empty.
        for call in &mut history.calls {
            if matches!(call.op, QueueOrStackOp::Take(_)) && rng.random_bool(0.4) {
                call.op = QueueOrStackOp::Empty;
            }
        }
        unknowns += history.calls.iter().filter(|call| call.op == QueueOrStackOp::TakeUnknown).count();
        let expected = oracle(&UnorderedQueue::model(), &history);
        assert_eq!(by_choice(&history, 0), expected, "{:#?}", history.calls);
        verdicts[usize::from(expected)] += 1;
    }
    assert!(verdicts.iter().all(|count| *count > 120) && unknowns > 300, "{verdicts:?} {unknowns}");
}

#[derive(Debug)]
struct LongHistories;

impl Tests for LongHistories {
    fn run<W: World>(&self) {
        let mut rng = ChaCha8Rng::seed_from_u64(13);
        for round in 0..20 {
            let shape = Shape { clients: 1 + round % 4, count: 60, domain: round % 5, crashes: 0.0 };
            let history: ObjectHistory<W> = simulate(&mut rng, shape);
            for algorithm in crate::support::searches::<W>() {
                crate::support::confirm(algorithm.as_ref(), &W::model(), &history, true);
            }
        }
    }
}

#[test]
fn histories_of_real_objects_are_linearizable() {
    each(&LongHistories);
}

#[test]
fn observations_do_not_change_the_state() {
    #[derive(Debug)]
    struct Observations;
    impl Tests for Observations {
        fn run<W: World>(&self) {
            let model = W::model();
            let mut states = vec![W::first()];
            for _ in 0..4 {
                let after = states.iter().flat_map(|state| {
                    W::alphabet().into_iter().filter_map(|op| model.step(state, &op)).collect::<Vec<_>>()
                });
                let mut after: Vec<W::State> = after.collect();
                states.append(&mut after);
                let mut seen = std::collections::HashSet::new();
                states.retain(|state| seen.insert(state.clone()));
            }
            for op in W::alphabet().iter().filter(|op| model.is_observation(op)) {
                let changes = |state: &W::State| model.step(state, op).is_some_and(|after| after != *state);
                assert!(!states.iter().any(changes), "{op:?}");
            }
        }
    }
    each(&Observations);
}
