//! `sim --branching` and `search --branching`.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use ordalia_tiers::second_tier;
use serde_json::Value;

use crate::support::{command_in, eventually, expect_in, json, ordalia, results};

/// A small test whose plain seeds are too short for an election.
const SHORT_SEEDS: &str = "sim raft-kv -w register -n 3 -r 100 --keys 1 -t 300ms --no-invariants -j 1";

/// Runs a command in a directory, and returns its JSON.
fn swept(directory: &Path, command: &str) -> Value {
    let output = ordalia().current_dir(directory).args(command.split(' ')).arg("--json").output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

#[second_tier]
#[test]
fn a_finding_between_the_seeds_repeats_from_its_stored_run_alone() {
    let directory = results();
    let sweep = format!(
        "{SHORT_SEEDS} --bug stale-read --seeds 0..2000 --branching on --fail-fast --shrink-time 1ms"
    );
    let summary = swept(directory.path(), &sweep);
    assert_eq!((&summary["invalid"], &summary["branched"]["invalid"]), (&0.into(), &1.into()), "{summary:#}");
    assert_eq!(std::fs::read_dir(directory.path().join("results/unfinished")).map_or(0, Iterator::count), 0);
    expect_in(directory.path(), "sim --repeat results/latest", 1, "INVALID");
}

#[second_tier]
#[test]
fn a_sweep_with_one_job_branches_in_the_same_way_each_time() {
    let counts = || {
        let summary = swept(results().path(), "sim raft-kv --seeds 0..4 --branching on -j 1");
        let progress = &summary["branched"]["progress"];
        assert_ne!(progress["branches"], 0, "{summary:#}");
        [&progress["branches"], &progress["singletons"], &summary["assertions"]].map(Value::clone)
    };
    assert_eq!(counts(), counts());
}

#[second_tier]
#[test]
fn the_branches_of_all_shards_are_merged() {
    let directory = results();
    let sweep = "sim raft-kv --seeds 0..4 --branching on -j 1";
    let mut branches = 0;
    for shard in 1..=2 {
        let half = sweep.replace("0..4", if shard == 1 { "0..2" } else { "2..4" });
        branches += swept(results().path(), &half)["branched"]["progress"]["branches"].as_u64().unwrap();
        assert_eq!(command_in(directory.path(), &format!("{sweep} --shard {shard}/2 --results shards")).0, 0);
    }
    let merged = swept(directory.path(), "results merge shards");
    assert_eq!(merged["branched"]["progress"]["branches"], branches, "{merged:#}");
}

#[second_tier]
#[test]
fn the_branches_of_a_killed_sweep_are_kept() {
    let directory = results();
    let sweep = "sim raft-kv --seeds 0..100000 --branching on -j 1 --plain";
    let start = || {
        ordalia().current_dir(directory.path()).args(sweep.split(' ')).stderr(Stdio::null()).spawn().unwrap()
    };
    let mut first = start();
    let before = wait_for_state(directory.path(), &Value::Null);
    first.kill().unwrap();
    first.wait().unwrap();

    // A sweep that began anew would not count these.
    let mut marked = before;
    marked["state"]["invalid"] = 1000.into();
    std::fs::write(state_file(directory.path()).unwrap(), marked.to_string()).unwrap();
    let mut second = start();
    let after = wait_for_state(directory.path(), &marked);
    second.kill().unwrap();
    second.wait().unwrap();
    assert_eq!(after["state"]["invalid"], 1000);
}

fn state_file(directory: &Path) -> Option<PathBuf> {
    let paths =
        std::fs::read_dir(directory.join("results/unfinished")).ok()?.map(|entry| entry.unwrap().path());
    let mut states = paths.filter(|path| path.extension().is_some_and(|extension| extension == "json"));
    states.find(|path| path.file_name().unwrap().to_string_lossy().starts_with("branches-"))
}

/// Waits until a sweep has written another state than `known`.
fn wait_for_state(directory: &Path, known: &Value) -> Value {
    eventually("a new state", || state_file(directory).map(|path| json(&path)).filter(|state| state != known))
}

#[test]
fn a_sweep_with_a_budget_branches_unless_its_faults_are_given() {
    let is_branched = |command| swept(results().path(), command).get("branched").is_some();
    assert!(is_branched("sim raft-kv --budget 1ms"));
    assert!(!is_branched("sim raft-kv --budget 1ms --faults kill"));
}

#[test]
fn branching_is_refused_where_no_test_can_branch() {
    let directory = results();
    expect_in(directory.path(), "sim raft-kv --faults none --branching on", 254, "no kind of fault");
    expect_in(directory.path(), "search raft-kv --branching on", 254, "--deterministic");
}
