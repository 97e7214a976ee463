//! Tests with installed systems: ZooKeeper and etcd.

use std::fs;

use ordalia_tiers::needs;

use crate::support::{latest, ordalia_with, results, status, stderr_of};

/// Runs a command that needs a system, and returns its status and output.
fn with_system(args: &[&str]) -> (i32, String) {
    let output = ordalia_with(args);
    let said = stderr_of(&output) + &String::from_utf8_lossy(&output.stdout);
    (status(&output), said)
}

/// Kills and pauses servers, and expects linearizable registers and successful operations of every kind.
fn test_kills_and_pauses(system: &str) {
    let results = results();
    let args = ["run", system, "-t", "10s", "-r", "100", "-c", "5", "--faults", "kill,pause", "--seed", "3"];
    let directory = results.path().to_str().unwrap();
    let rest = ["--fault-interval", "1s", "--client-timeout", "3s", "--plain", "--results", directory];
    let (status, said) = with_system(&[&args[..], &rest].concat());
    // On a slow machine the verdict may be unknown, but never invalid.
    assert!(status == 0 || status == 2, "status {status}: {said}");
    let history = fs::read_to_string(latest(results.path()).join("history.jsonl")).unwrap();
    for f in ["read", "write", "cas"] {
        let done = |line: &&str| line.contains(&format!("\"f\":\"{f}\"")) && line.contains("\"type\":\"ok\"");
        assert!(history.lines().any(|line| done(&line)), "no {f} is ok: {said}");
    }
    let faults = fs::read_to_string(latest(results.path()).join("faults.jsonl")).unwrap();
    assert!(faults.contains("\"effective\":true"), "{faults}");
}

#[needs("java /usr/share/java/zookeeper.jar")]
#[test]
fn zookeeper_survives_kills_and_pauses() {
    test_kills_and_pauses("zookeeper");
}

/// Runs a workload on one node of etcd without faults. Returns the status, the output and the history.
fn on_one_etcd(workload: &str) -> (i32, String, String) {
    let results = results();
    let command = format!("run etcd -n 1 -w {workload} --faults none -t 2s -c 8 --seed 1 --results");
    let args = Vec::from_iter(command.split(' ').chain(results.path().to_str()));
    let (status, said) = with_system(&args);
    (status, said, fs::read_to_string(latest(results.path()).join("history.jsonl")).unwrap())
}

#[needs("etcd")]
#[test]
fn the_watches_and_locks_of_etcd_work() {
    for (workload, evidence) in [("watch-revisions", r#""prev":"#), ("lock", r#""type":"ok","f":"release""#)]
    {
        let (status, said, history) = on_one_etcd(workload);
        // On a slow machine the verdict may be unknown, but never invalid.
        assert!((status == 0 || status == 2) && history.contains(evidence), "status {status}: {said}");
    }
}

#[needs("etcd")]
#[test]
fn etcd_survives_kills_and_pauses() {
    test_kills_and_pauses("etcd");
}

/// The sensors with ZooKeeper as their ensemble continue under kills, pauses and partitions.
#[needs("java /usr/share/java/zookeeper.jar")]
#[test]
fn sensors_work_with_zookeeper() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let args = ["run", "sensor-barrier", "--ensemble", "zookeeper", "-t", "6s", "--seed", "3", "--plain"];
    let rest = ["--faults", "kill,pause,partition", "--fault-interval", "2s", "--results", directory];
    let (status, said) = with_system(&[&args[..], &rest].concat());
    // On a slow machine the verdict may be unknown, but never invalid.
    assert!(status == 0 || status == 2, "status {status}: {said}");
    assert!(said.contains("but not the links between servers"), "{said}");
    let history = fs::read_to_string(latest(results.path()).join("history.jsonl")).unwrap();
    for f in ["measure", "wait", "increment", "lead", "posted", "configure", "counter_read"] {
        let done = |line: &&str| line.contains(&format!("\"f\":\"{f}\"")) && line.contains("\"type\":\"ok\"");
        assert!(history.lines().any(|line| done(&line)), "no {f} is ok: {said}");
    }
}
