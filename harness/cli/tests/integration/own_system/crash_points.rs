//! Crashes of an unmodified program between its file operations.

use std::fs;

use ordalia_tiers::{needs, nightly};
use tempfile::TempDir;

use crate::support::{expect_in, results};

const FILE: &str = r#"
options.update = { values = ["in-place", "unsafe-setup", "hangs", "rename", "registered", "slow-restart"] }
defaults = { rate = 50, workload = "plain-register" }
node = { count = 1, command = "python3 rewriter.py {listen} {data} {update}" }
client.protocol = "http"
errors.absent = [404]
requests.read = { method = "GET", path = "/{key}" }
requests.write = { method = "PUT", path = "/{key}", body = "{value}" }
"#;

const AFTER_TRUNCATE: &str = r#"
[[step]]
after = "1s"
fault = "crash"
nodes = ["n1"]
point = "truncate"
after-effects = 1
for = "2s"
"#;

fn store_with(script: &str) -> TempDir {
    let directory = results();
    for (name, text) in
        [("rewriter.py", include_str!("rewriter.py")), ("store.toml", FILE), ("crash.toml", script)]
    {
        fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

#[track_caller]
fn run(script: &str, flags: &str, status: i32, text: &str) {
    let directory = store_with(script);
    let command = format!(
        "run store.toml --schedule crash.toml --set write-once=25 --failover-time none --seed 1 {flags}"
    );
    expect_in(directory.path(), &command, status, text);
}

#[needs("python3")]
#[test]
fn the_finding_names_the_point_at_which_a_file_was_empty() {
    run(AFTER_TRUNCATE, "--update in-place", 1, "n1 was killed after truncate(state), before write(state)");
}

#[cfg(target_arch = "x86_64")]
#[needs("python3")]
#[test]
fn a_crash_point_is_hit_on_a_compressed_clock() {
    let point = "n1 was killed after truncate(state), before write(state)";
    run(AFTER_TRUNCATE, "--update in-place --compress-time 5", 1, point);
}

#[needs("python3")]
#[test]
fn an_atomic_update_survives_the_same_crash() {
    run(AFTER_TRUNCATE, "--update rename", 0, "crash 1");
}

#[needs("python3")]
#[test]
fn a_point_that_the_program_never_reaches_is_not_tested() {
    run(&AFTER_TRUNCATE.replace("truncate", "unlink"), "--update rename", 2, "had no effect");
}

/// A crash whose point Ordalia chooses.
const ANYWHERE: &str = "[[step]]\nafter = '1s'\nfault = 'crash'\nnodes = ['n1']\nfor = '200ms'";

#[needs("python3")]
#[test]
fn a_node_must_start_again_after_a_crash_during_its_first_start() {
    run(ANYWHERE, "--update in-place", 1, "n1 was killed during its first start");
}

#[needs("python3")]
#[test]
fn a_search_continues_after_a_failure_to_start() {
    let directory = store_with(ANYWHERE);
    let search = "search store.toml --schedule crash.toml --failover-time none --update unsafe-setup --preload none --seeds 0..2 --jobs 1 --shrink-time 1ms";
    let said = expect_in(directory.path(), search, 1, "first-start (liveness) in 2 tests");
    assert_eq!(said.matches("The search goes on").count(), 1, "{said}");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_hang_after_a_crash_during_the_first_start_is_a_violation() {
    run(ANYWHERE, "--update hangs --liveness 10s", 1, "it did not open its port within 20s");
}

#[needs("python3")]
#[test]
fn an_atomic_initialization_survives_those_crashes() {
    run(ANYWHERE, "--update rename", 0, "during its first start");
}

#[needs("python3")]
#[test]
fn a_node_that_can_be_initialized_only_once_keeps_its_data() {
    run(ANYWHERE, "--update registered", 0, "first start were not tested");
}

#[cfg(target_arch = "x86_64")]
#[needs("python3 namespaces")]
#[test]
fn the_first_start_is_also_crashed_in_the_deterministic_engine() {
    run(ANYWHERE, "--update in-place --engine deterministic", 1, "n1 was killed during its first start");
}

#[needs("python3")]
#[test]
fn a_crash_that_expires_during_a_slow_restart_still_happens() {
    let schedule = r#"{"version":1,"nodes":1,"faults":[
        {"id":0,"at_ms":700,"for_ms":200,"targets":{"nodes":["n1"]},"kind":"kill"},
        {"id":1,"at_ms":800,"for_ms":300,"targets":{"nodes":["n1"]},"kind":"crash"}]}"#;
    let directory = store_with("");
    fs::write(directory.path().join("crash.json"), schedule).unwrap();
    let command = "run store.toml --schedule crash.json --update slow-restart -t 6s --seed 1";
    expect_in(directory.path(), command, 0, "crash 1");
}
