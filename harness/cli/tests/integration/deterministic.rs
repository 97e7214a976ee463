//! `--engine deterministic`: the commands in the deterministic engine.

#![cfg(target_arch = "x86_64")]

use std::fs;
use std::path::Path;

use ordalia_tiers::{needs, nightly};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{ROOT, expect_in, json, results};

const STALE_READ: &str = "run raft-kv -n 3 --rules off --bug stale-read --faults partition:leader --fault-duration 1s --client-timeout 200ms \
                          -t 3s --seed 1 --engine deterministic --plain";

/// A directory with a copy of the example whose single node answers before it has synced its log.
fn log_kv() -> TempDir {
    let directory = results();
    for name in ["log-kv.toml", "server.py"] {
        fs::copy(format!("{ROOT}/harness/examples/pull-the-plug/{name}"), directory.path().join(name))
            .unwrap();
    }
    directory
}

/// Adds a line at the start of the example's server.
fn prepend(directory: &Path, line: &str) {
    let server = directory.join("server.py");
    fs::write(&server, format!("{line}\n{}", fs::read_to_string(&server).unwrap())).unwrap();
}

fn latest(directory: &Path, file: &str) -> String {
    fs::read_to_string(directory.join("results/latest").join(file)).unwrap()
}

#[needs("namespaces")]
#[test]
fn a_finding_is_proven_and_its_repeat_has_the_same_history_and_logs() {
    let directory = results();
    let here = directory.path();
    let output = expect_in(here, STALE_READ, 1, "reproduced exactly");
    assert!(output.contains("stopped soon after the violation"), "{output}");
    let records = || ["history.jsonl", "nodes/n1/log"].map(|file| latest(here, file));
    let first = records();
    let merged = latest(here, "report/merged.log");
    assert!([" n1 ", " client 0 ", " fault "].iter().all(|source| merged.contains(source)), "{merged}");
    assert!(latest(here, "trace.jsonl").contains("\"received\""), "the trace has the traffic between nodes");
    assert!(latest(here, "report/index.html").contains("reproduced exactly"));

    expect_in(here, "run --replay results/latest --plain", 1, "reproduced exactly");
    assert_eq!(records(), first);
}

#[needs("namespaces")]
#[test]
fn a_repeat_stops_at_the_finding_with_a_core_file_of_each_node() {
    let directory = results();
    let here = directory.path();
    expect_in(here, STALE_READ, 1, "INVALID");
    let output = expect_in(
        here,
        "run --replay results/latest --stop-at finding",
        0,
        "the replay was exact up to that point",
    );
    assert_eq!(output.matches(".core").count(), 3, "{output}");
}

#[needs("python3 namespaces")]
#[test]
fn a_power_loss_takes_unsynced_writes_inside_of_the_engine() {
    let directory = log_kv();
    let command = "run log-kv.toml --faults power-loss --fault-duration 200ms --failover-time none -t 3s -r 30 --seed 1 --engine deterministic";
    let output = expect_in(directory.path(), command, 1, "acknowledged writes at risk");
    assert!(output.contains("reproduced exactly") && output.contains("also seen natively"), "{output}");
}

#[needs("python3 namespaces")]
#[test]
fn an_ignored_short_write_is_found_inside_of_the_engine() {
    let directory = log_kv();
    let command = "run log-kv.toml -w set --faults disk:short-write --fault-duration 500ms --failover-time none -t 2s -r 30 --seed 1 \
                   --engine deterministic";
    expect_in(directory.path(), command, 1, "reproduced exactly");
}

#[needs("python3 namespaces")]
#[test]
fn a_thread_stall_at_a_file_lock_exposes_a_race_inside_of_the_engine() {
    let directory = log_kv();
    let here = directory.path();
    // A write briefly removes its key, and no longer excludes readers. The only call in between is a file lock.
    let server = fs::read_to_string(here.join("server.py")).unwrap().replace("with lock:", "if True:");
    let racy = "values.pop(key, None); fcntl.flock(log, fcntl.LOCK_UN)";
    fs::write(here.join("server.py"), server.replace("# os.fsync(log.fileno())", racy)).unwrap();
    prepend(here, "import fcntl");
    let command = "run log-kv.toml --faults pause:thread --failover-time none -t 3s -r 200 -c 6 --keys 1 --seed 1 \
                   --engine deterministic";
    expect_in(here, command, 1, "reproduced exactly");
}

#[needs("python3 namespaces")]
#[test]
fn a_repeat_names_the_program_that_has_changed() {
    let directory = log_kv();
    let here = directory.path();
    expect_in(
        here,
        "run log-kv.toml --faults none -t 2s -r 30 --seed 1 --engine deterministic",
        0,
        "run once",
    );
    prepend(here, "# changed");
    expect_in(here, "run --replay results/latest", 0, "server.py has changed");
}

#[needs("python3 namespaces")]
#[test]
fn a_run_that_does_not_repeat_is_unknown_and_names_the_first_difference() {
    let directory = log_kv();
    let here = directory.path();
    // The existence of a file is an input that has no checksum.
    prepend(here, "import os; print(os.access('marker', os.F_OK), flush=True)");
    expect_in(here, "run log-kv.toml --faults none -t 2s -r 30 --seed 1 --engine deterministic", 0, "VALID");
    fs::write(here.join("marker"), "").unwrap();
    let output = expect_in(here, "run --replay results/latest", 2, "the run was not reproducible");
    assert!(output.contains("(n1, thread") && output.contains("called write"), "{output}");
}

#[needs("python3 namespaces")]
#[test]
fn an_unsupported_call_gives_unknown_and_keeps_the_history() {
    let directory = log_kv();
    let here = directory.path();
    prepend(
        here,
        "import ctypes, threading; threading.Timer(2, lambda: ctypes.CDLL(None).msgget(0, 0)).start()",
    );
    expect_in(
        here,
        "run log-kv.toml --faults none -t 5s -r 30 --seed 1 --engine deterministic",
        2,
        "uses msgget",
    );
    assert!(latest(here, "history.jsonl").lines().count() > 20);
    let verdict = json(&here.join("results/latest/verdict.json"));
    assert_eq!(Vec::from_iter(verdict["checkers"].as_object().unwrap().keys()), ["coverage", "run"]);
}

#[needs("python3 namespaces")]
#[test]
fn a_node_that_fails_after_a_refused_call_names_the_call_and_the_engine() {
    let directory = log_kv();
    prepend(directory.path(), "import ctypes; exit(ctypes.CDLL(None).unshare(0))");
    let command = "run log-kv.toml --faults none -t 1s --seed 1 --engine deterministic";
    expect_in(directory.path(), command, 255, "in the deterministic engine, which rejected unshare");
}

#[needs("python3 namespaces")]
#[nightly]
#[test]
fn a_search_stops_a_test_that_outlasts_its_budget() {
    let directory = log_kv();
    prepend(directory.path(), "import time\nwhile True: sum(range(10**6)); time.sleep(0)");
    let command = "search log-kv.toml --failover-time none --budget 1s --jobs 1 --engine deterministic";
    expect_in(directory.path(), command, 2, "the budget is exhausted");
}

#[needs("python3 namespaces")]
#[test]
fn a_token_that_a_node_prints_is_masked_even_if_the_engine_ends_the_run() {
    let directory = log_kv();
    let here = directory.path();
    fs::write(here.join("token"), "opensesame").unwrap();
    let target = fs::read_to_string(here.join("log-kv.toml")).unwrap();
    fs::write(here.join("log-kv.toml"), target.replace("[client]", "[client]\ntoken.file = 'token'"))
        .unwrap();
    prepend(here, "print('token:', open('token').read(), flush=True)");
    prepend(
        here,
        "import ctypes, threading; threading.Timer(1, lambda: ctypes.CDLL(None).msgget(0, 0)).start()",
    );
    expect_in(
        here,
        "run log-kv.toml --faults none -t 3s -r 10 --seed 1 --engine deterministic",
        2,
        "uses msgget",
    );
    for file in ["nodes/n1/log", "trace.jsonl"] {
        assert!(latest(here, file).contains("token: ***"), "{file}");
    }
}

#[needs("python3 namespaces")]
#[test]
fn a_failure_that_only_the_engine_has_is_unknown() {
    let directory = log_kv();
    prepend(
        directory.path(),
        "import os, threading; 'ORDALIA_GUEST_HOST' in os.environ and threading.Timer(0.5, os.abort).start()",
    );
    let command = "run log-kv.toml --faults none -t 1s -r 50 --liveness 5s --seed 1 --engine deterministic";
    expect_in(directory.path(), command, 2, "but no native run did");
}

fn kill(id: u64, at_ms: u64) -> Value {
    json!({"id": id, "at_ms": at_ms, "for_ms": 400, "kind": "kill", "targets": {"nodes": ["n1"]}})
}

/// The history of the first 2.9 s of a run with these faults.
fn beginning(here: &Path, faults: &[Value]) -> Vec<Value> {
    let schedule = json!({"version": 1, "nodes": 3, "faults": faults});
    fs::write(here.join("faults.json"), schedule.to_string()).unwrap();
    expect_in(
        here,
        "run raft-kv --schedule faults.json -t 4s -r 50 --seed 1 --engine deterministic",
        0,
        "VALID",
    );
    let history = latest(here, "history.jsonl");
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    Vec::from_iter(events.take_while(|event| event["time"].as_u64().unwrap() < 2_900_000_000))
}

#[needs("namespaces")]
#[test]
fn removing_late_faults_does_not_change_what_came_before() {
    let directory = results();
    let mut faults = vec![kill(0, 500)];
    for id in 1..=40 {
        let mut late =
            json!({"id": id, "at_ms": 3000 + id, "for_ms": 400, "kind": "partition", "shape": "one"});
        late["links"] = json!([["n1", "n2"], ["n2", "n1"]]);
        // The origin makes the file of the schedule longer than a buffer.
        late["origin"] = "x".repeat(300).into();
        faults.push(late);
    }
    assert_eq!(beginning(directory.path(), &faults), beginning(directory.path(), &faults[..1]));
}

#[needs("namespaces")]
#[test]
fn a_fault_that_waits_changes_nothing_before_the_earlier_faults_are_over() {
    let directory = results();
    let mut waiting = kill(2, 3200);
    waiting["wait"] = json!({"recovery": {"limit_ms": 1000}});
    let faults = [kill(0, 500), kill(1, 2700), waiting];
    assert_eq!(beginning(directory.path(), &faults), beginning(directory.path(), &faults[..2]));
}

/// The events in the trace of a short run of the example's server, whose first line is `line`.
fn traced_events(line: &str) -> Vec<String> {
    let directory = log_kv();
    prepend(directory.path(), line);
    expect_in(
        directory.path(),
        "run log-kv.toml --faults none -t 2s -r 20 --seed 1 --engine deterministic",
        0,
        "VALID",
    );
    let mut events = Vec::new();
    for line in latest(directory.path(), "trace.jsonl").lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        events.extend(event["event"].as_str().map(str::to_owned));
    }
    events
}

#[needs("python3 namespaces")]
#[test]
fn the_trace_has_a_file_that_is_written_all_the_time_only_once() {
    let events = traced_events("");
    assert_eq!(events.iter().filter(|event| event.starts_with("writes log")).count(), 1, "{events:?}");
}

#[needs("python3 namespaces")]
#[test]
fn the_trace_has_the_sometimes_assertions_that_have_passed() {
    let mut program = "import os; sdk = open(os.environ['ANTITHESIS_SDK_LOCAL_OUTPUT'], 'w')".to_owned();
    for (message, condition) in [("it rains", false), ("it snows", true)] {
        let fields = json!({"assert_type": "sometimes", "hit": true, "must_hit": true, "message": message, "condition": condition});
        program += &format!("; print('{}', file=sdk, flush=True)", json!({"antithesis_assert": fields}));
    }
    let events = traced_events(&program);
    assert_eq!(Vec::from_iter(events.iter().filter(|event| event.starts_with("it "))), ["it snows"]);
}

#[needs("namespaces")]
#[test]
fn failing_fast_does_not_change_a_valid_run() {
    let directory = results();
    let history = |flag| {
        let command =
            format!("run raft-kv -n 3 --faults none -r 50 -t 2s --seed 1 --engine deterministic {flag}");
        expect_in(directory.path(), &command, 0, "VALID");
        latest(directory.path(), "history.jsonl")
    };
    assert_eq!(history("--fail-fast"), history("--no-fail-fast"));
}

#[needs("python3 namespaces")]
#[nightly]
#[test]
fn a_finding_that_a_withheld_variable_causes_is_unknown() {
    let directory = log_kv();
    prepend(
        directory.path(),
        "import os, sys\nif 'KEEP_LOG' not in os.environ: open(sys.argv[2] + '/log', 'w')",
    );
    let words = "run log-kv.toml --faults kill --fault-duration 200ms --failover-time none --preload none -t 3s -r 30 \
                 --seed 1 --engine deterministic";
    let mut command = crate::support::ordalia();
    let output =
        command.args(words.split(' ')).env("KEEP_LOG", "1").current_dir(&directory).output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(latest(directory.path(), "verdict.json").contains("withholds KEEP_LOG"));
}
