//! Stored simulated tests that found real bugs in the libraries and in their adapters.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]

use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_libraries::OmniPaxos;
use ordalia_sim::{RecordingOptions, SimSettings, simulate};
use serde_json::Value;

/// Runs a stored test of `omnipaxos` with this value of the option `rejoin`.
fn judge(stored: &str, rejoin: &str) -> TestVerdict {
    let stored: Value = serde_json::from_str(stored).unwrap();
    let mut settings: SimSettings = serde_json::from_value(stored["settings"].clone()).unwrap();
    settings.plan.options.insert("rejoin".to_owned(), rejoin.to_owned());

    let info = ordalia_workloads::find(stored["workload"].as_str().unwrap()).unwrap();
    let workload = (info.make)(&settings.workload());
    let run = simulate::<OmniPaxos>(&settings, workload.as_ref(), RecordingOptions::default());
    run.judge(&settings, workload.as_ref(), &Budget::default()).unwrap()
}

#[test]
fn a_follower_that_its_leader_has_forgotten_serves_again_only_with_the_workaround() {
    let stored = include_str!("regressions/forgotten-follower.json");
    let without = judge(stored, "off");
    let with = judge(stored, "on");
    assert_eq!(without.checkers["liveness"].kinds(), ["node-not-recovered"], "{without:#?}");
    assert_eq!(with.valid, Verdict::Valid, "{with:#?}");
}

#[test]
fn a_node_with_a_higher_promise_rejoins_although_it_gets_no_prepare() {
    let stored = include_str!("regressions/higher-promise.json");
    assert_eq!(judge(stored, "off").checkers["liveness"].valid, Verdict::Invalid);
    assert_eq!(judge(stored, "on").checkers["liveness"].valid, Verdict::Valid);
}

#[test]
fn messages_from_before_a_restart_are_dropped() {
    let verdict = judge(include_str!("regressions/replay-after-restart.json"), "on");
    assert_eq!(verdict.checkers["liveness"].valid, Verdict::Valid, "{verdict:#?}");
}
