//! Planted bugs, each with a minimal test that finds it: by the history of the clients, and by an invariant. And
//! tests that found real bugs.

use ordalia_checker::{Budget, Verdict};
use ordalia_coordination::Coordination;
use ordalia_generator::WorkloadInfo;
use ordalia_sim::testing::regression;
use ordalia_sim::{RecordingOptions, SimSettings, simulate};
use ordalia_tiers::second_tier;
use serde_json::Value;

/// A stored test.
fn read(name: &str) -> (SimSettings, &'static WorkloadInfo) {
    let path = format!("{}/tests/regressions/{name}.json", env!("CARGO_MANIFEST_DIR"));
    let stored: Value = serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    let settings = serde_json::from_value(stored["settings"].clone()).unwrap();
    (settings, ordalia_workloads::find(stored["workload"].as_str().unwrap()).unwrap())
}

fn check(bug: &str, invariant: &str) {
    regression::check::<Coordination>(&format!("tests/regressions/{bug}"), ordalia_workloads::find, |_| true);
    let (settings, info) = read(bug);
    let violated = (settings.seed..).take(20).find_map(|seed| {
        let settings = SimSettings { seed, ..settings.clone() };
        let workload = (info.make)(&settings.workload());
        let run = simulate::<Coordination>(&settings, workload.as_ref(), RecordingOptions::default());
        run.info.findings.first().map(|finding| finding.property.clone())
    });
    assert_eq!(violated.as_deref(), Some(invariant));
}

#[test]
fn lost_watch() {
    check("lost-watch", "watch-delivery");
}

#[test]
fn ephemeral_leak() {
    check("ephemeral-leak", "ephemeral-nodes");
}

fn assert_valid(name: &str) {
    let (settings, info) = read(name);
    assert_valid_with(&settings, info);
}

fn assert_valid_with(settings: &SimSettings, info: &WorkloadInfo) {
    let workload = (info.make)(&settings.workload());
    let run = simulate::<Coordination>(settings, workload.as_ref(), RecordingOptions::default());
    let verdict = run.judge(settings, workload.as_ref(), &Budget::default()).unwrap();
    assert_eq!(verdict.valid, Verdict::Valid, "{verdict:#?}");
}

#[test]
fn a_quiet_owner_keeps_its_session_while_others_keep_the_agent_busy() {
    assert_valid("quiet-owner");
}

#[second_tier]
#[test]
fn the_probe_waits_for_a_node_that_is_slow_because_its_peer_stays_down() {
    assert_valid("slow-probe");
}

#[second_tier]
#[test]
fn a_relayed_write_that_arrives_again_after_a_restart_is_not_executed_again() {
    let faults = r#"{"version":1,"nodes":5,"faults":[
        {"id":0,"at_ms":500,"for_ms":3000,"until":{"trigger":"restart","delay_ms":800},
         "kind":"replay","links":[["n4","n1"],["n5","n2"]],"probability":1},
        {"id":1,"at_ms":1500,"for_ms":50,"kind":"kill","targets":{"nodes":["n1","n2"]}}]}"#;
    let time_limit = std::time::Duration::from_secs(5);
    let mut settings = SimSettings::under(serde_json::from_str(faults).unwrap());
    settings.plan.time_limit = Some(time_limit);
    assert_valid_with(&settings, ordalia_workloads::find("versions").unwrap());
}
