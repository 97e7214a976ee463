//! Tests with small handmade runs, whose metrics are known.

use std::fs;
use std::path::Path;

use ordalia_store::metrics::{FaultTransition, Metrics, metrics_of};
use ordalia_store::record::RunDirectory;
use serde_json::{Value, json};

/// Milliseconds as the nanoseconds of a history.
const MS: u64 = 1_000_000;

/// A run of 2 s with an operation every 10 ms. Each takes 1 ms, except those from 500 to 900 ms, which time out.
/// There is a fault from 490 to 1200 ms, and a final phase of two operations.
fn store(directory: &Path) {
    let mut events: Vec<(u64, Value)> = Vec::new();
    for at in (0..2000).step_by(10) {
        let lost = (500..900).contains(&at);
        // Each lost operation ends its process.
        let process = if lost { at } else { 0 };
        let start = json!({"process": process, "type": "invoke", "f": "write", "value": at, "intended": (at * MS).saturating_sub(2 * MS)});
        let (end, took) = if lost { ("info", 100) } else { ("ok", 1) };
        let mut end = json!({"process": process, "type": end, "f": "write", "value": at});
        if lost {
            end["error"] = json!("timeout");
        }
        events.extend([(at * MS, start), ((at + took) * MS, end)]);
    }
    events.extend([nemesis(490, "start"), nemesis(491, "started"), nemesis(1200, "healed")]);
    for at in [2100, 2200] {
        let event = |kind: &str| json!({"process": 0, "type": kind, "f": "read", "value": 7});
        events.extend([(at * MS, event("invoke")), ((at + 50) * MS, event("ok"))]);
    }
    events.sort_by_key(|(time, _)| *time);
    let mut lines = String::new();
    for (index, (time, mut event)) in events.into_iter().enumerate() {
        event["index"] = json!(index);
        event["time"] = json!(time);
        lines += &format!("{event}\n");
    }
    fs::write(directory.join("history.jsonl"), lines).unwrap();
    fs::write(directory.join("run.json"), info().to_string()).unwrap();
    let link = |messages: u64| json!({"from": "n1", "to": "n2", "messages": messages, "bytes": 0, "dropped": 0, "duplicated": 0, "connections": 1});
    fs::write(directory.join("links.json"), json!([link(162), link(162)]).to_string()).unwrap();
    let disks = json!([{"node": "n1", "fsyncs": 80}, {"node": "n2", "fsyncs": 1, "at_least": true}]);
    fs::write(directory.join("disks.json"), disks.to_string()).unwrap();
    let said = |at: u64, node: &str, term: Value| {
        format!("{}\n", json!({"time": at * MS, "node": node, "status": {"role": "follower", "term": term}}))
    };
    let status = [(0, "n1", 3), (1, "n2", 4), (900, "n1", 6), (2100, "n2", 9)];
    let status: String = status.map(|(at, node, term)| said(at, node, json!(term))).concat();
    fs::write(directory.join("status.jsonl"), status).unwrap();
}

fn nemesis(at: u64, phase: &str) -> (u64, Value) {
    let value = json!({"fault": 0, "phase": phase, "label": "kill leader (n1)"});
    (at * MS, json!({"process": "nemesis", "type": "info", "f": "kill", "value": value}))
}

fn info() -> Value {
    json!({"version": "0", "binary": "0", "command": "ordalia run", "started": "2026-01-02T03:04:05Z",
        "target": {"name": "raft-kv"}, "workload": "register", "seed": 1, "nodes": 2, "format": 1,
        "plan": {"target": "raft-kv", "concurrency": 1, "time-limit": "2s", "client-timeout": "100ms"},
        "faults": [], "proxied": true,
        "phases": [{"name": "load", "start_ns": 0, "end_ns": 2_010 * MS}, {"name": "heal", "start_ns": 2_010 * MS, "end_ns": 2_050 * MS}],
        "heal": {"took_ms": 40}})
}

fn metrics() -> Metrics {
    let directory = tempfile::tempdir().unwrap();
    store(directory.path());
    metrics_of(&RunDirectory::open(directory.path()).unwrap()).unwrap()
}

#[test]
fn counts_and_latencies_are_only_of_the_load() {
    let metrics = metrics();
    assert_eq!((metrics.ok, metrics.fail, metrics.info), (160, 0, 40));
    assert_eq!((metrics.load_s, metrics.ok_per_s, metrics.response_rate), (2.0, 80.0, 0.8));
    let latency = metrics.latency.unwrap();
    assert_eq!((latency.invocation.p50_us, latency.invocation.max_us), (1000.0, 1000.0));
    assert_eq!(latency.intended.unwrap().p50_us, 3000.0);
}

#[test]
fn unavailable_time_is_reported_for_each_fault() {
    let metrics = metrics();
    // Clients wait from 500 ms on, and the next reply comes at 901 ms.
    assert_eq!((metrics.unavailable_ms, metrics.longest_outage_ms), (401, 401));
    let [start, heal] = metrics.after.as_slice() else { panic!("{:?}", metrics.after) };
    assert_eq!((start.phase, start.at_ms, start.unavailable_ms), (FaultTransition::Start, 490.0, 401.0));
    // The operation at 490 ms still gets a reply.
    assert_eq!(start.recovery_ms, Some(1.0));
    assert_eq!(
        (heal.phase, heal.at_ms, heal.unavailable_ms, heal.recovery_ms),
        (FaultTransition::Heal, 1200.0, 0.0, Some(1.0))
    );
    assert_eq!((heal.kind.as_str(), heal.label.as_str()), ("kill", "kill leader (n1)"));
    assert_eq!(metrics.heal_ms, Some(40));
}

#[test]
fn costs_are_per_ok_operation_of_the_whole_run() {
    let metrics = metrics();
    assert_eq!(metrics.messages_per_op, Some(2.0));
    assert_eq!(metrics.bytes_per_op, None);
    assert_eq!((metrics.fsyncs_per_op, metrics.fsyncs_at_least), (Some(0.5), true));
    // Terms 4 to 6. Term 9 began after the load.
    assert_eq!(metrics.elections, Some(2));
}

#[test]
fn metrics_are_written_and_read_again_unchanged() {
    let metrics = metrics();
    let text = serde_json::to_string(&metrics).unwrap();
    assert_eq!(serde_json::from_str::<Metrics>(&text).unwrap(), metrics);
}

#[test]
fn an_empty_run_has_metrics() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("history.jsonl"), "").unwrap();
    fs::write(directory.path().join("run.json"), info().to_string()).unwrap();
    let metrics = metrics_of(&RunDirectory::open(directory.path()).unwrap()).unwrap();
    assert_eq!((metrics.ok, metrics.ok_per_s, metrics.availability, metrics.latency), (0, 0.0, 0.0, None));
    assert_eq!((metrics.messages_per_op, metrics.elections), (None, None));
}

#[test]
fn availability_is_the_share_of_the_time_outside_of_outages() {
    let availability = metrics().availability;
    assert!((availability - (1.0 - 0.401 / 2.0)).abs() < 1e-9, "{availability}");
}

#[test]
fn a_run_is_saturated_if_most_operations_began_late() {
    let mut metrics = metrics();
    assert!(!metrics.is_saturated());
    metrics.latency.as_mut().unwrap().intended.as_mut().unwrap().p50_us = 5e6;
    assert!(metrics.is_saturated());
}
