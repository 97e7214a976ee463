//! Tests of a search that follow each other on one cluster.

use std::fs;
use std::path::Path;

use ordalia_tiers::{needs, nightly};
use tempfile::TempDir;

use crate::support::{assert_same_verdict_again, expect_in, json, results};

/// `starts` gets a line whenever the node starts.
const TARGET: &str = r#"
[defaults]
workload = "plain-register"
faults = "none"
time-limit = "1s"
rate = 200
preload = "none"

[options.mode]
default = "correct"

[node]
count = 1
command = "sh -c 'echo $$ >>starts; exec python3 store.py {listen} {data} {mode}'"

[client]
protocol = "http"

[requests]
read = { method = "GET", path = "/{key}" }
write = { method = "PUT", path = "/{key}", body = "{value}" }

[errors]
absent = [404]
conflict = [409]
"#;

const SEARCH: &str = "search store.toml --seeds 0..3 --jobs 1 --shrink-time 1ms";

pub(super) fn store() -> TempDir {
    let directory = results();
    fs::write(directory.path().join("store.toml"), TARGET).unwrap();
    fs::write(directory.path().join("store.py"), include_str!("log_store.py")).unwrap();
    directory
}

/// Returns how often the node has started, and asserts that nothing of it remains.
#[track_caller]
fn starts_after_cleanup(here: &Path) -> usize {
    let starts = fs::read_to_string(here.join("starts")).unwrap();
    let is_own =
        |pid: &str| fs::read_link(format!("/proc/{pid}/cwd")).is_ok_and(|directory| directory == here);
    assert!(!starts.lines().any(is_own), "a node is still running");
    for entry in fs::read_dir(here.join("results")).unwrap() {
        let name = entry.unwrap().file_name();
        assert!(!name.to_string_lossy().starts_with(".cluster"), "{name:?} remains");
    }
    starts.lines().count()
}

#[needs("python3")]
#[test]
fn the_tests_of_a_search_share_a_cluster_unless_the_user_limits_the_keys() {
    for (flags, starts) in [("", 1), ("--set max-writes-per-key=1000", 3)] {
        let directory = store();
        let output = expect_in(directory.path(), &format!("{SEARCH} {flags}"), 0, "no violation in 3 tests");
        assert_eq!(output.contains("the keys of earlier tests"), starts == 1, "{output}");
        assert_eq!(starts_after_cleanup(directory.path()), starts, "{flags}");
    }
}

#[needs("python3")]
#[test]
fn a_search_says_if_it_has_nothing_to_resume() {
    expect_in(store().path(), "search store.toml --seeds 0..1 --resume", 0, "there is nothing to resume");
}

#[needs("python3")]
#[test]
fn a_finding_that_needs_the_earlier_tests_is_reproduced_with_them() {
    let directory = store();
    let here = directory.path();
    let output = expect_in(here, &format!("{SEARCH} --mode wears-out"), 1, "kept cluster · invalid");
    assert_eq!(starts_after_cleanup(here), 1);
    let run = fs::canonicalize(here.join("results/latest")).unwrap();
    assert_eq!(json(&run.join("run.json"))["earlier_tests"], 1);
    assert!(fs::metadata(run.join("nodes/n1/data/log")).unwrap().len() > 0);
    assert_same_verdict_again(&run);

    let (_, printed) = output.split_once("to reproduce: ordalia ").unwrap();
    expect_in(here, printed.lines().next().unwrap(), 1, "INVALID");
    let replay = format!("run --replay {}", run.display());
    expect_in(here, &replay, 1, "INVALID");
    // A capture needs a new cluster.
    expect_in(here, &format!("{replay} --capture"), 0, "VALID");
    expect_in(here, &format!("verify {} -j 1 --budget 5s", run.display()), 1, "STILL FAILS");
    starts_after_cleanup(here);
}

#[needs("python3")]
#[nightly]
#[test]
fn the_shrinker_repeats_the_earlier_tests_if_new_clusters_pass() {
    let directory = store();
    expect_in(directory.path(), &format!("{SEARCH} --mode wears-out"), 1, "INVALID");
    expect_in(directory.path(), "shrink --budget 40s", 1, "Each run followed 1 earlier test");
}

#[needs("python3")]
#[test]
fn a_store_that_earlier_tests_have_filled_is_replaced() {
    let directory = store();
    let output = expect_in(
        directory.path(),
        &format!("{SEARCH} --mode fills-up --liveness 1s"),
        0,
        "no violation in 3 tests",
    );
    assert!(output.contains("each test now gets a new one"), "{output}");
    assert!(output.contains("kept clusters: earlier tests had filled"), "{output}");
    assert_eq!(starts_after_cleanup(directory.path()), 3);
}

#[needs("python3")]
#[test]
fn a_used_cluster_that_stops_accepting_new_keys_is_no_pass() {
    let search = format!("{SEARCH} --mode closes --liveness 1s");
    expect_in(store().path(), &search, 2, "kept cluster · unknown");
}

#[needs("python3")]
#[test]
fn a_used_cluster_that_stops_accepting_writes_is_a_violation() {
    let directory = store();
    let delete = "delete = { method = \"DELETE\", path = \"/{key}\" }\n[errors]";
    fs::write(directory.path().join("store.toml"), TARGET.replace("[errors]", delete)).unwrap();
    let search = format!("{SEARCH} -w plain-store --mode breaks --liveness 1s");
    expect_in(directory.path(), &search, 1, "that it had accepted in an earlier test");
}

#[needs("python3")]
#[test]
fn a_used_cluster_that_stops_serving_one_operation_is_a_violation() {
    let directory = store();
    let cas =
        "cas = { method = \"POST\", path = \"/{key}\", body = \"{from} {to}\" }\n[errors]\nmismatch = [412]";
    fs::write(directory.path().join("store.toml"), TARGET.replace("[errors]", cas)).unwrap();
    let search = format!("{SEARCH} -w register --mode loses-cas --liveness 1s");
    expect_in(directory.path(), &search, 1, "no cas operation succeeded in this test, and for");
}

#[needs("python3")]
#[test]
fn the_keys_of_earlier_tests_are_read_back() {
    let directory = store();
    expect_in(
        directory.path(),
        &format!("{SEARCH} --mode compacts"),
        1,
        "from earlier tests had been lost or replaced at n1",
    );
    assert_same_verdict_again(&directory.path().join("results/latest"));
}

#[needs("python3")]
#[test]
fn keys_that_vanish_between_two_tests_are_lost() {
    expect_in(store().path(), &format!("{SEARCH} --mode forgets"), 1, "from earlier tests had been lost");
}

/// A stage waits for at least 15 s before it gives up on the cluster.
#[needs("python3")]
#[nightly]
#[test]
fn a_store_that_fills_up_between_two_faults_has_no_outage() {
    let run = "run store.toml --mode small --faults kill -t 25s --liveness 1s --seed 1";
    expect_in(store().path(), run, 2, "The test filled the store");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_hang_that_the_first_restart_repairs_is_no_pass() {
    let run = "run store.toml --mode freezes --faults kill -t 25s --liveness 1s --seed 1 --failover-time none \
               --set recovery-time=1s --set first-write-time=1s";
    expect_in(store().path(), run, 2, "if a new cluster needs longer to start");
}
