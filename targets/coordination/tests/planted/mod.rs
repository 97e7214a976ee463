//! Requests that only some workloads make: without a bug their answers are correct, and each bug behind them is found
//! within a few seeds, without any fault.

use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_coordination::Coordination;
use ordalia_nemesis::Schedule;
use ordalia_sim::{RecordingOptions, SimSettings, simulate};
use ordalia_store::plan::{Concurrency, Rate};
use ordalia_tiers::nightly;

/// The verdict on a short test.
fn judge(workload: &str, seed: u64, bugs: &[&str], invariants: bool) -> TestVerdict {
    let mut settings = SimSettings { seed, ..SimSettings::under(Schedule::empty(5)) };
    settings.plan.no_invariants = !invariants;
    settings.plan.concurrency = Some(Concurrency::Total(5));
    settings.plan.rate = Some(Rate(Some(300.0)));
    settings.plan.bugs = bugs.iter().map(|bug| (*bug).to_owned()).collect();
    let workload = (ordalia_workloads::find(workload).unwrap().make)(&settings.workload());
    let run = simulate::<Coordination>(&settings, workload.as_ref(), RecordingOptions::default());
    run.judge(&settings, workload.as_ref(), &Budget::default()).unwrap()
}

#[nightly]
#[test]
fn correct_nodes_are_valid() {
    for workload in ["store", "transfer", "versions", "nodes", "sequence", "events", "synced", "tree"] {
        for seed in 0..3 {
            let verdict = judge(workload, seed, &[], true);
            assert_eq!(verdict.valid, Verdict::Valid, "{workload}, seed {seed}: {verdict:#?}");
        }
    }
}

/// Asserts that a checker of the workload finds the bug in the history.
fn assert_found(bug: &str, workload: &str, checker: &str) {
    let is_found = |seed| judge(workload, seed, &[bug], false).checkers[checker].valid == Verdict::Invalid;
    assert!((0..8).any(is_found), "{bug} was not found by {checker} of {workload}");
}

#[test]
fn a_refused_multi_that_keeps_its_first_writes_is_found() {
    assert_found("half-multi", "versions", "linearizable");
    assert_found("half-multi", "nodes", "linearizable");
}

#[test]
fn numbers_that_are_used_again_are_found() {
    assert_found("sequence-reused", "sequence", "numbers");
}

#[test]
fn a_new_node_that_ends_with_an_old_session_is_found() {
    assert_found("old-owner", "nodes", "linearizable");
}

#[test]
fn a_watch_that_ends_with_its_node_is_found() {
    assert_found("watch-removed", "events", "events");
}

#[test]
fn a_persistent_watch_that_a_one_shot_watch_replaces_is_found() {
    assert_found("watch-replaced", "events", "events");
}

#[test]
fn the_specification_finds_wrong_replies_states_and_events_among_random_requests() {
    for bug in ["version-ignored", "half-multi", "sequence-reused", "watch-removed"] {
        let is_found = |seed| {
            judge("tree", seed, &[bug], true).checkers["sequential-specification"].valid == Verdict::Invalid
        };
        assert!((0..8).any(is_found), "{bug} was not found");
    }
}
