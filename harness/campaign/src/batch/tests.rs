//! Tests of the loop, with tests that do nothing.

use std::sync::Barrier;

use super::*;

type Error = Box<dyn std::error::Error + Send + Sync>;

fn batch(jobs: usize, budget: TimeBudget) -> Batch<'static> {
    Batch::new(jobs, budget, &|| false)
}

/// Runs the tests from 0 on until `last` has finished, and returns all that have finished.
fn run_until(
    batch: &Batch<'_>,
    last: u64,
    execute: impl Fn(u64) -> Result<(), Error> + Sync,
) -> (Vec<u64>, bool) {
    let mut finished = Vec::new();
    let finish = |test, outcome: Result<(), Error>| {
        outcome?;
        finished.push(test);
        Ok::<_, Error>(if test == last {
            ControlFlow::Break(Vec::new())
        } else {
            ControlFlow::Continue(Vec::new())
        })
    };
    let result = batch.run_each(0.., |test| execute(*test), finish);
    finished.sort_unstable();
    (finished, result.is_ok())
}

#[test]
fn each_test_that_has_begun_is_finished_once() {
    let (finished, _) = run_until(&batch(3, TimeBudget::new(None)), 200, |_| Ok(()));
    assert!(finished.len() > 200);
    assert_eq!(finished, Vec::from_iter(0..finished.len() as u64));
}

#[test]
fn no_test_begins_after_a_break_or_after_the_budget() {
    assert_eq!(run_until(&batch(1, TimeBudget::new(None)), 2, |_| Ok(())), (vec![0, 1, 2], true));
    let spent = TimeBudget::new(Some(Duration::from_secs(60))).after(Duration::from_secs(60));
    assert_eq!(run_until(&batch(1, spent), 2, |_| Ok(())), (vec![], true));
}

#[test]
fn tests_run_at_the_same_time() {
    let barrier = Barrier::new(3);
    let finish = |_, _| Ok::<_, Error>(ControlFlow::Continue(Vec::new()));
    batch(3, TimeBudget::new(None)).run_each(0..3, |_| barrier.wait(), finish).unwrap();
}

#[test]
fn a_test_in_progress_is_stopped_at_the_cutoff() {
    let stopped = Barrier::new(2);
    let on_stop = |reason| {
        assert_eq!(reason, StopReason::Overdue);
        stopped.wait();
    };
    let mut budget = TimeBudget::new(None);
    budget.cutoff = Some(Duration::ZERO);
    let hang = |_| {
        stopped.wait();
        Ok(())
    };
    assert_eq!(run_until(&Batch { on_stop: &on_stop, ..batch(1, budget) }, 0, hang), (vec![0], true));
}

#[test]
fn an_error_ends_the_batch_and_keeps_earlier_outcomes() {
    let fail_at_two = |test| if test == 2 { Err("broken".into()) } else { Ok(()) };
    assert_eq!(run_until(&batch(1, TimeBudget::new(None)), 9, fail_at_two), (vec![0, 1], false));
}

#[test]
fn a_panic_reaches_the_caller() {
    let caught = catch_panic(|| run_until(&batch(2, TimeBudget::new(None)), 9, |_| panic!("planted")));
    assert_eq!(caught.unwrap_err().to_string(), "the harness panicked: planted");
}
