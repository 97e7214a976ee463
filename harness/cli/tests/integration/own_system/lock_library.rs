//! Locks without fencing tokens, whose state lives in the client's process.

use std::fs;

use ordalia_tiers::needs;
use tempfile::TempDir;

use crate::support::{expect_in, results};

const TARGET: &str = r#"
[defaults]
claim = "expiring-mutex"
lock-ttl = "10m"
client-timeout = "20s"
concurrency = 3

[node]
count = 2
command = "python3 library.py node {host} {port}"

[client]
protocol = "exec"
operations = ["acquire", "release"]
command = "python3 library.py client {host} {port}"
"#;

fn directory() -> TempDir {
    let directory = results();
    fs::write(directory.path().join("library.toml"), TARGET).unwrap();
    fs::write(directory.path().join("library.py"), include_str!("lock_library.py")).unwrap();
    directory
}

#[needs("python3")]
#[test]
fn a_retried_release_reaches_the_process_that_acquired_the_lock() {
    let directory = directory();
    expect_in(directory.path(), "run library.toml --faults none -r 100 -t 2s", 0, "expiring-mutex");
    let history = fs::read_to_string(directory.path().join("results/latest/history.jsonl")).unwrap();
    assert!(history.contains("try again") && !history.contains("wrong process"));
}

#[needs("python3")]
#[test]
fn target_check_accepts_a_lock_without_tokens() {
    expect_in(directory().path(), "target check library.toml", 0, "release_ok");
}

#[needs("python3")]
#[test]
fn clients_that_are_given_all_nodes_can_be_partitioned_from_some() {
    let directory = directory();
    let target = TARGET.replace("client {host} {port}", "client {servers}")
        + "[lists.servers]\neach = \"{peer_addr}\"\n";
    fs::write(directory.path().join("quorum.toml"), target).unwrap();
    expect_in(directory.path(), "run quorum.toml --faults partition --dry-run", 0, "partition");
    expect_in(directory.path(), "run library.toml --faults partition --dry-run", 254, "not supported");
}
