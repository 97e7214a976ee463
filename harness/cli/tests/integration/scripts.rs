//! Fault scripts, in the simulator and with real processes.

use std::fs;

use ordalia_tiers::second_tier;
use tempfile::TempDir;

use crate::support::{expect_in, results};

const CUT_THEN_KILL: &str = r#"
[[step]]
after = "500ms"
fault = "partition:leader"
until = "new-leader"

[[step]]
fault = "kill:leader"
for = "200ms"
"#;

/// Each round has as long as a test may take, so only its event can end it.
const ROUNDS: &str = r#"
[[step]]
round = "next"
leader = "n1"
fault = "partition"
nodes = ["n3"]
until = "acknowledged"
until-count = 2
for = "20s"

[[step]]
round = "next"
fault = "partition"
nodes = ["n1"]
until = "disk-write"
for = "20s"

[[step]]
round = "same"
fault = "kill"
nodes = ["n2"]
"#;

fn directory(script: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("faults.toml"), script).unwrap();
    directory
}

#[test]
fn a_script_runs_in_the_simulator() {
    let command = "sim raft-kv -n 3 --schedule faults.toml -t 6s --seed 1";
    expect_in(directory(CUT_THEN_KILL).path(), command, 0, "2 faults (kill 1, partition 1)");
}

#[second_tier]
#[test]
fn a_script_runs_with_real_processes() {
    let command = "run raft-kv -n 3 -r 100 --schedule faults.toml --seed 1";
    expect_in(directory(CUT_THEN_KILL).path(), command, 0, "2 faults (kill 1, partition 1)");
}

/// Runs a command with the script of [`ROUNDS`], and checks that each round has ended at its event.
fn assert_rounds_end_at_their_events(command: &str) {
    let directory = directory(ROUNDS);
    expect_in(directory.path(), command, 0, "3 faults (kill 1, partition 2)");
    let records = fs::read_to_string(directory.path().join("results/latest/faults.jsonl")).unwrap();
    assert_eq!(records.matches(r#""trigger_fired":true"#).count(), 2, "{records}");
}

#[test]
fn rounds_end_at_their_events_in_the_simulator() {
    assert_rounds_end_at_their_events("sim raft-kv -n 3 --schedule faults.toml -t 6s --seed 1");
}

#[second_tier]
#[test]
fn rounds_end_at_their_events_with_real_processes() {
    assert_rounds_end_at_their_events("run raft-kv -n 3 -r 100 --schedule faults.toml --seed 1");
}

#[test]
fn a_round_that_misses_its_event_does_not_pass_although_another_reaches_it() {
    let script = ROUNDS.replace("until-count = 2\nfor = \"20s\"", "until-count = 9999\nfor = \"1s\"");
    let directory = directory(&script.replace("disk-write", "acknowledged"));
    let command = "sim raft-kv -n 3 --schedule faults.toml -t 6s --seed 1";
    expect_in(directory.path(), command, 2, "faults.toml:5");
}

#[test]
fn a_companion_without_a_round_is_refused_with_its_line() {
    let directory = directory("[[step]]\nround = \"same\"\nfault = \"kill\"\n");
    expect_in(
        directory.path(),
        "run raft-kv --schedule faults.toml",
        254,
        "faults.toml:3: round = \"same\" must",
    );
}

#[test]
fn an_unknown_role_is_refused_with_its_line() {
    let directory = directory(&CUT_THEN_KILL.replace("kill:leader", "kill:cache"));
    expect_in(
        directory.path(),
        "run raft-kv --schedule faults.toml",
        254,
        "faults.toml:8: unknown role \"cache\"",
    );
}

#[test]
fn a_step_that_times_out_is_named_with_its_line() {
    let directory = directory("[[step]]\nfault = \"pause:all\"\nuntil = \"new-leader\"\nfor = \"1s\"\n");
    let command = "sim raft-kv -n 3 --schedule faults.toml -t 4s --seed 1";
    expect_in(directory.path(), command, 2, "faults.toml:2 (pause n1 n2 n3 until new-leader); it timed out");
}
