//! The claim of a target file, with a broker that delivers messages again.

use std::fs;

use ordalia_tiers::needs;
use tempfile::TempDir;

use crate::support::{expect_in, results};

const BROKER: &str = r#"
[defaults]
workload = "queue"
claim = "at-least-once"
faults = "none"
time-limit = "2s"
client-timeout = "20s"
concurrency = 2
rate = 100

[options.loses]
values = ["no", "yes"]

[node]
count = 1
command = "python3 broker.py node {host} {port} {loses}"

[client]
protocol = "exec"
operations = ["enqueue", "dequeue"]
command = "python3 broker.py client {host} {port}"
"#;

fn directory(file: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("broker.toml"), file).unwrap();
    fs::write(directory.path().join("broker.py"), include_str!("broker.py")).unwrap();
    directory
}

#[needs("python3")]
#[test]
fn a_run_is_judged_by_the_claim_of_its_file_also_when_that_is_gone() {
    let directory = directory(BROKER);
    expect_in(directory.path(), "run broker.toml", 0, "claim       at-least-once: ");
    fs::remove_file(directory.path().join("broker.toml")).unwrap();
    expect_in(directory.path(), "results report results/latest", 0, "claim       at-least-once: ");
}

#[needs("python3")]
#[test]
fn a_stronger_claim_fails_and_names_the_one_that_holds() {
    let directory = directory(BROKER);
    let said = expect_in(directory.path(), "run broker.toml --claim fifo", 1, "that holds is at-least-once");
    assert!(said.contains("expected    The fifo claim: "), "{said}");
}

#[needs("python3")]
#[test]
fn a_lost_message_violates_at_least_once() {
    let command = "run broker.toml --loses yes --liveness 2s";
    expect_in(directory(BROKER).path(), command, 1, "acknowledged but never dequeued");
}

#[test]
fn a_claim_of_a_file_that_the_workload_would_ignore_is_refused() {
    let store = BROKER.replace("queue\"\n", "set\"\n").replace("at-least-once", "linearizable");
    let directory = directory(&store.replace(r#"["enqueue", "dequeue"]"#, r#"["read", "write"]"#));
    expect_in(directory.path(), "run broker.toml", 254, "which the set workload does not test");
    expect_in(directory.path(), "run broker.toml --claim default --dry-run", 0, "");
}

#[test]
fn a_claim_of_a_file_that_fits_none_of_its_workloads_is_refused() {
    let directory = directory(&BROKER.replace("at-least-once", "serializable"));
    expect_in(
        directory.path(),
        "run broker.toml",
        254,
        "known: fifo, unordered, exactly-once, at-least-once",
    );
}
