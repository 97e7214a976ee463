//! Calibration, with a store whose failover takes longer than any fault of a quick system, and with a single node.

use std::fs;

use ordalia_tiers::{needs, nightly};
use tempfile::TempDir;

use crate::support::{ordalia, results};

const STORE: &str = r#"
# It only shortens the longest wait for a failover.
election_timeout = "2s"

[defaults]
workload = "set"
nodes = 2
rate = 50

[options.timeout]
default = "4"

[lists.peers]
each = "{peer_addr}"

[node]
command = "python3 store.py {id} {listen} {peers} {data} {timeout}"

[leader]
http = "/role"
contains = "primary"

[client]
protocol = "http"

[requests]
read = { method = "GET", path = "/key/{key}" }
write = { method = "PUT", path = "/key/{key}", body = "{value}" }

[errors]
absent = [404]
definite = [503]
"#;

fn directory() -> TempDir {
    let directory = results();
    fs::write(directory.path().join("store.toml"), STORE).unwrap();
    fs::write(directory.path().join("store.py"), include_str!("primary_backup.py")).unwrap();
    directory
}

/// A directory with `log_store.py`.
fn single_node() -> TempDir {
    let directory = results();
    fs::write(directory.path().join("store.toml"), include_str!("log_store.toml")).unwrap();
    fs::write(directory.path().join("store.py"), include_str!("log_store.py")).unwrap();
    directory
}

/// Runs a command with calibration. Expects a status, and each of these texts in its output with single spaces. Returns the output.
#[track_caller]
fn expect(directory: &TempDir, command: &str, status: i32, texts: &[&str]) -> String {
    let mut program = ordalia();
    program.current_dir(directory.path()).env_remove(ordalia::calibration::VARIABLE);
    let output = program.args(command.split(' ')).output().unwrap();
    let said = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
    assert_eq!(output.status.code(), Some(status), "{said}");
    let words = Vec::from_iter(said.split_whitespace()).join(" ");
    for text in texts {
        assert!(words.contains(text), "expected {text:?} in: {said}");
    }
    said
}

#[needs("python3")]
#[test]
fn a_violation_during_the_calibration_is_the_result() {
    let found = ["the calibration found a violation", "acknowledged writes lost"];
    expect(&directory(), "run store.toml --faults partition:leader --liveness 3s --seed 1", 1, &found);
}

#[needs("python3")]
#[test]
fn a_search_measures_the_timing_in_its_first_test_and_ends_with_its_budget() {
    let texts = ["test 1 · seed 1 · set · first episodes", "no violation in 1 test", "the set workload"];
    let said = expect(&single_node(), "search store.toml --budget 1s --seed 1", 2, &texts);
    assert!(!said.contains("fault 3 of"), "{said}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_system_that_refuses_every_write_ends_its_test_early() {
    let command = "run store.toml --mode read-only --failover-time none --set recovery-time=1ms \
                   --set first-write-time=1ms --preload 10KB -t 5m";
    expect(
        &single_node(),
        command,
        2,
        &["has accepted no write yet", "the system refused every write for 1"],
    );
}

#[needs("python3")]
#[nightly]
#[test]
fn a_follower_that_refuses_without_permission_ends_the_command_after_the_calibration() {
    let directory = directory();
    let undeclared = STORE.replace("[leader]\nhttp = \"/role\"\ncontains = \"primary\"", "");
    fs::write(directory.path().join("store.toml"), undeclared).unwrap();
    let command = "run store.toml --failover-time none --set recovery-time=1s --faults delay --preload none --liveness 2s";
    expect(&directory, command, 2, &["the calibration showed that no test can pass", "followers_refuse"]);
}

#[needs("python3")]
#[test]
fn many_small_keys_are_preloaded_and_a_sample_is_read_back() {
    let directory = single_node();
    expect(&directory, "run store.toml --faults none -t 1s --set preload-keys=1000", 0, &[]);
    let run = directory.path().join("results/latest");
    // Two keys test the client.
    assert_eq!(crate::support::json(&run.join("run.json"))["preload_check"]["keys"], 502);
}

#[needs("python3")]
#[test]
fn a_system_is_calibrated_once_for_each_set_of_faults() {
    let directory = single_node();
    expect(&directory, "run store.toml -t 3s --seed 1", 0, &["calibrated: preload = 500000"]);
    let said = expect(&directory, "run store.toml --dry-run", 0, &[]);
    assert!(!said.contains("calibration faults"), "{said}");
    expect(&directory, "run store.toml --faults pause --dry-run", 0, &["calibration faults: none"]);
}

#[needs("python3")]
#[test]
fn a_gate_runs_with_the_timing_of_its_baseline() {
    let directory = single_node();
    let campaign = "[matrix]\nengine = 'native'\ntarget = 'store.toml'\ntime-limit = '3s'\nseeds = 1";
    fs::write(directory.path().join("ci.toml"), campaign).unwrap();
    expect(&directory, "gate --baseline ci.json --update --repetitions 3", 0, &["calibrated:"]);

    // Only a run that has the baseline's preload provokes this crash.
    let broken = include_str!("log_store.toml").replace("correct", "crash-large");
    fs::write(directory.path().join("store.toml"), broken).unwrap();
    let said =
        expect(&directory, "gate --baseline ci.json --results new", 1, &["SIGABRT", "--preload 500000"]);
    assert!(!said.contains("calibrat"), "{said}");
}

#[needs("python3")]
#[test]
fn a_crash_on_large_values_is_the_result_of_each_command() {
    let directory = single_node();
    let campaign = "[matrix]\nengine = 'native'\ntarget = 'store.toml --mode crash-large'\nseeds = '0..2'";
    fs::write(directory.path().join("night.toml"), campaign).unwrap();
    for command in [
        "run store.toml --mode crash-large",
        "run --replay results/latest",
        "search store.toml --mode crash-large --shrink-time 1ms",
        "campaign night.toml",
        "target check store.toml --mode crash-large",
    ] {
        expect(&directory, command, 1, &["SIGABRT"]);
    }
}

#[needs("python3")]
#[nightly]
#[test]
fn a_system_that_refuses_large_values_is_tested_without_them() {
    let said = ["no large values will be tested"];
    expect(&single_node(), "run store.toml --mode refuse-large -t 3s --seed 1", 0, &said);
}

#[needs("python3")]
#[test]
fn a_declared_failover_time_keeps_the_preload() {
    let command = "run store.toml --mode skip-oldest --failover-time none --faults kill -t 3s --liveness 1s";
    expect(&single_node(), command, 1, &["from the preload had been lost at n1"]);
}

#[needs("python3")]
#[test]
fn a_weak_claim_does_not_allow_the_preload_to_be_lost() {
    let command = "run store.toml --mode skip-oldest -w plain-register --claim monotonic-reads --failover-time none \
                   --faults kill -t 3s --liveness 1s";
    expect(&single_node(), command, 1, &["from the preload had been lost at n1"]);
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_that_never_recovers_from_the_calibration_is_a_finding() {
    expect(&single_node(), "run store.toml --mode hang", 1, &["the calibration found a violation"]);
}

#[needs("python3")]
#[test]
fn a_dry_run_lists_the_faults_of_the_calibration() {
    let listed = "calibration faults: pause leader until served pause leader until new-leader faults:";
    expect(&directory(), "run store.toml --faults pause --dry-run", 0, &[listed]);
}

#[needs("python3")]
#[test]
fn each_declared_setting_skips_only_its_own_measurement() {
    let directory = directory();
    let mut command = "run store.toml --dry-run".to_owned();
    for (flag, expected) in [
        (" --failover-time 4s", "calibration faults: kill n1 kill n2 faults:"),
        (" --set recovery-time=1s", "calibration faults: none"),
        (" --set first-write-time=10ms", "calibration faults: none"),
        (" --preload none", "To run the test: "),
    ] {
        command += flag;
        expect(&directory, &command, 0, &[expected]);
    }
}

#[needs("python3")]
#[nightly]
#[test]
fn a_leader_that_is_never_replaced_makes_the_test_unknown() {
    let said = ["the system did not fail over", "failover-time = \"none\"", "n2: n2 is starting"];
    expect(&directory(), "run store.toml --timeout 1000 --faults partition:leader", 2, &said);
}

#[needs("python3")]
#[test]
fn faults_that_are_too_short_for_a_failover_are_no_pass() {
    let command = "run store.toml --timeout 1000 --failover-time 4s --set recovery-time=4s --set first-write-time=1ms \
         --preload none --faults pause:leader --fault-duration 300ms -t 3s";
    expect(&directory(), command, 2, &["not tested: a failover", "use a longer --fault-duration"]);
}

#[needs("python3")]
#[test]
fn the_check_prints_the_timing_as_lines_for_the_file() {
    expect(&single_node(), "target check store.toml", 0, &["[defaults]", "recovery-time = \""]);
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_that_rejoins_slowly_does_not_hide_the_failover() {
    expect_slow_recovery(3);
}

#[needs("python3")]
#[nightly]
#[test]
fn the_slow_rejoin_of_the_second_of_two_nodes_is_measured() {
    expect_slow_recovery(2);
}

/// Checks that the calibration of `slow_rejoin.py` finds its failover, and the three seconds of its recovery.
fn expect_slow_recovery(nodes: u16) {
    let directory = results();
    fs::write(directory.path().join("store.toml"), include_str!("slow_rejoin.toml")).unwrap();
    fs::write(directory.path().join("store.py"), include_str!("slow_rejoin.py")).unwrap();
    let command = format!("run store.toml -n {nodes} -t 2s --liveness 3s --seed 1");
    // The verdict is invalid because this store keeps no data.
    let said = expect(&directory, &command, 1, &["failover-time = "]);
    assert!(!said.contains("failover-time = \"none\""), "{said}");

    // A time below a second is printed in milliseconds.
    let (_, rest) = said.split_once("recovery-time = \"").unwrap();
    let (seconds, _) = rest.split_once("s\"").unwrap();
    assert!(seconds.parse::<f64>().is_ok_and(|seconds| seconds >= 3.0), "{said}");
}
