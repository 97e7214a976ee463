//! The main uses of the program, each once with real processes.
//!
//! Most of these tests are in the first tier, so they need no other program and must pass on a busy machine. Their loads are light,
//! and their schedules force each planted bug to show.

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::{expect_in, json, results};

/// Waits for a write, kills n2, and then cuts off n1. Both faults leave a majority of three nodes.
const KILL_AND_PARTITION: &str = r#"[
    {"id": 0, "at_ms": 500, "for_ms": 500, "kind": "kill", "targets": {"nodes": ["n2"]},
     "wait": {"recovery": {"limit_ms": 3000}}},
    {"id": 1, "at_ms": 2000, "for_ms": 1500, "kind": "partition", "shape": "one",
     "links": [["n1", "n2"], ["n1", "n3"], ["n2", "n1"], ["n3", "n1"]]}]"#;

/// Kills all three nodes at once.
const KILL_ALL: &str = r#"[
    {"id": 0, "at_ms": 1500, "for_ms": 200, "kind": "kill", "targets": {"nodes": ["n1", "n2", "n3"]}}]"#;

/// A campaign with one real run.
const CAMPAIGN: &str = r#"
[[include]]
engine = "native"
target = "raft-kv"
nodes = 3
rate = 100
faults = "none"
time-limit = "2s"
seeds = "1..2"
"#;

/// Creates a directory with the file `schedule.json`.
fn directory_with_schedule(nodes: u16, faults: &str) -> TempDir {
    let directory = results();
    let schedule = format!(r#"{{"version": 1, "nodes": {nodes}, "faults": {faults}}}"#);
    fs::write(directory.path().join("schedule.json"), schedule).unwrap();
    directory
}

/// Reads a checker's part of the latest verdict.
fn judgement(directory: &Path, checker: &str) -> Value {
    json(&directory.join("results/latest/verdict.json"))["checkers"][checker].take()
}

#[test]
fn raft_kv_is_valid_under_a_kill_and_a_partition() {
    let directory = directory_with_schedule(3, KILL_AND_PARTITION);
    expect_in(
        directory.path(),
        "run raft-kv -n 3 -r 100 -t 6s --schedule schedule.json --seed 1",
        0,
        "VALID",
    );
    assert!(directory.path().join("results/latest/report/latency-raw.svg").is_file());
}

#[test]
fn raft_kv_that_forgets_its_log_is_not_linearizable() {
    let directory = directory_with_schedule(3, KILL_ALL);
    let command = "run raft-kv --bug forget-log -n 3 -r 100 -t 3s --schedule schedule.json --seed 1";
    expect_in(directory.path(), command, 1, "INVALID");
    assert_eq!(judgement(directory.path(), "linearizable")["valid"], false);
}

#[test]
fn the_sensor_barrier_is_valid_under_a_kill_and_a_partition() {
    let directory = directory_with_schedule(5, KILL_AND_PARTITION);
    expect_in(
        directory.path(),
        "run sensor-barrier -n 5 -t 6s --schedule schedule.json --seed 1",
        0,
        "VALID",
    );
}

#[ordalia_tiers::second_tier]
#[test]
fn sensors_that_count_without_a_version_check_lose_passes() {
    let directory = results();
    let command = "run sensor-barrier --bug lost-increment -t 1s --faults none --seed 1";
    expect_in(directory.path(), command, 1, "INVALID");
    assert_eq!(judgement(directory.path(), "passes-counted")["valid"], false);
}

#[test]
fn a_program_in_a_target_file_is_valid_under_a_kill_and_a_partition() {
    let directory = directory_with_schedule(3, KILL_AND_PARTITION);
    let program = format!("'{}' node", env!("CARGO_BIN_EXE_ordalia"));
    let file = include_str!("../../../examples/raft-kv.toml").replace("ordalia node", &program);
    fs::write(directory.path().join("kv.toml"), file).unwrap();
    expect_in(
        directory.path(),
        "run kv.toml -n 3 -r 100 -t 6s --schedule schedule.json --seed 1",
        0,
        "VALID",
    );
}

#[test]
fn a_campaign_of_real_runs_is_valid_and_has_a_page() {
    let directory = results();
    fs::write(directory.path().join("short.toml"), CAMPAIGN).unwrap();
    expect_in(directory.path(), "campaign short.toml", 0, "");
    assert!(directory.path().join("results/campaigns/short/latest/index.html").is_file());
}

#[ordalia_tiers::second_tier]
#[test]
fn a_comparison_names_the_side_that_loses_writes() {
    let directory = directory_with_schedule(3, KILL_ALL);
    let command =
        "compare raft-kv 'raft-kv --bug forget-log' -n 3 -r 100 -t 4s --schedule schedule.json --seeds 1..2";
    let output = expect_in(directory.path(), command, 1, "forget-log is INVALID");
    assert!(output.contains("raft-kv is VALID"), "{output}");
}

#[ordalia_tiers::second_tier]
#[test]
fn the_gate_fails_if_a_real_run_has_a_new_finding() {
    let directory = directory_with_schedule(3, KILL_ALL);
    let campaign = CAMPAIGN.replace("faults = \"none\"", "schedule = \"schedule.json\"").replace("2s", "4s");
    fs::write(directory.path().join("ci.toml"), campaign).unwrap();
    expect_in(directory.path(), "gate --baseline ci.json --update --repetitions 3", 0, "");
    expect_in(directory.path(), "gate --baseline ci.json --bug forget-log", 1, "found a violation");
}

#[test]
fn a_run_says_whether_its_program_was_unoptimised() {
    use ordalia_store::record::{UNOPTIMISED_NOTE, is_optimised};

    let directory = results();
    let summary =
        expect_in(directory.path(), "run raft-kv -n 1 -r 200 -t 1s --faults none --seed 1", 0, "VALID");
    let page = fs::read_to_string(directory.path().join("results/latest/report/index.html")).unwrap();
    assert_eq!(summary.contains(UNOPTIMISED_NOTE), !is_optimised());
    assert_eq!(page.contains(UNOPTIMISED_NOTE), !is_optimised());
}
