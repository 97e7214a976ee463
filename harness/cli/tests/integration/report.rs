//! `ordalia results report` on stored runs that the tests write themselves.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::support::{json as read, ordalia_with, results, status, stderr_of};

/// Stores a run with sequential operations on one key: `None` writes the next number, and `Some` is a read that
/// returned this value.
fn store(directory: &Path, operations: &[Option<u64>]) {
    let mut lines = String::new();
    let mut written = 0;
    for (at, returned) in operations.iter().enumerate() {
        written += u64::from(returned.is_none());
        let f = if returned.is_none() { "write" } else { "read" };
        let input = if returned.is_none() { json!(written) } else { Value::Null };
        for (index, kind, value) in
            [(2 * at, "invoke", input), (2 * at + 1, "ok", json!(returned.unwrap_or(written)))]
        {
            let event = json!({"index": index, "time": index * 1000, "process": 0, "type": kind, "f": f,
                "key": "k", "value": value});
            lines += &format!("{event}\n");
        }
    }
    let info = json!({"format": 1, "version": "0", "binary": "0", "command": "ordalia run", "started": "2026-01-02T03:04:05Z",
        "target": {"name": "raft-kv"}, "workload": "register", "seed": 1, "nodes": 3,
        "plan": {"target": "raft-kv", "concurrency": 1, "time-limit": "1ms"}, "faults": [], "proxied": false,
        "heal": {"took_ms": 0}});
    fs::write(directory.join("history.jsonl"), lines).unwrap();
    fs::write(directory.join("run.json"), info.to_string()).unwrap();
    fs::write(directory.join("schedule.json"), r#"{"version":1,"nodes":3,"faults":[]}"#).unwrap();
}

/// Many reads of the newest value, and one stale read.
fn stale() -> Vec<Option<u64>> {
    let mut operations = vec![None];
    operations.extend([Some(1); 20]);
    operations.extend([None, Some(2), Some(1), Some(2)]);
    operations
}

#[test]
fn a_minimal_failing_history_is_written() {
    let directory = results();
    store(directory.path(), &stale());
    let output = ordalia_with(&["results", "report", directory.path().to_str().unwrap()]);
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(status(&output), 1, "{stdout}{}", stderr_of(&output));
    let minimal = directory.path().join("minimal.jsonl");
    assert!(stdout.contains(&format!("minimal     {}", minimal.display())), "{stdout}");

    let events = fs::read_to_string(&minimal).unwrap();
    // A description, two writes and a read.
    assert_eq!(events.lines().count(), 1 + 2 * 3, "{events}");
    let checked = ordalia_with(&["check", minimal.to_str().unwrap()]);
    assert_eq!(status(&checked), 1, "{}", stderr_of(&checked));

    let page = fs::read_to_string(directory.path().join("report/index.html")).unwrap();
    assert!(page.contains("href=\"../minimal.jsonl\""));
    let found = read(&directory.path().join("linearization.json"));
    assert_eq!(found["keys"][0]["core"].as_array().unwrap().len(), 3, "{found}");
}

#[test]
fn files_of_an_earlier_verdict_are_removed() {
    let directory = results();
    store(directory.path(), &stale());
    let report = || ordalia_with(&["results", "report", directory.path().to_str().unwrap()]);
    assert_eq!(status(&report()), 1);
    store(directory.path(), &[None, Some(1)]);
    let output = report();
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_ne!(status(&output), 1, "{stdout}{}", stderr_of(&output));
    assert!(!stdout.contains("minimal"), "{stdout}");
    for file in ["minimal.jsonl", "linearization.json"] {
        assert!(!directory.path().join(file).exists(), "{file}");
    }
}
