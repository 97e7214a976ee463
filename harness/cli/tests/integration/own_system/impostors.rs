//! Degenerate systems as real programs, and their histories in `ordalia check`. The test `impostors` simulates them for every
//! workload.

use std::fs;

use tempfile::TempDir;

use ordalia_tiers::{needs, second_tier};

use crate::support::{expect_in, results};

const PROGRAM: &str = include_str!("impostor.py");
const FLAGS: &str = "-n 3 -t 2s --rate 100 --liveness 3s --seed 1";
const ALL: &str = r#"["n1", "n2", "n3"]"#;

/// A directory with the program, and with a schedule that kills these nodes in the middle of the load.
fn directory(killed: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("impostor.py"), PROGRAM).unwrap();
    let kill = format!(
        r#"{{"id": 0, "at_ms": 1200, "for_ms": 100, "kind": "kill", "targets": {{"nodes": {killed}}}}}"#
    );
    fs::write(
        directory.path().join("kill.json"),
        format!(r#"{{"version": 1, "nodes": 3, "faults": [{kill}]}}"#),
    )
    .unwrap();
    directory
}

#[track_caller]
fn run(directory: &TempDir, defect: &str, flags: &str, status: i32, text: &str) -> String {
    let command = format!("run --maelstrom 'python3 impostor.py {defect}' {FLAGS} {flags}");
    expect_in(directory.path(), &command, status, text)
}

#[needs("python3")]
#[test]
fn the_program_is_valid_without_a_defect() {
    let said = run(&directory(ALL), "none", "-w txn-list-append --schedule kill.json", 0, "commits ");
    assert!(said.contains("measured after 1 fault"), "{said}");
}

#[needs("python3")]
#[test]
fn transactions_that_are_aborted_or_never_seen_prove_nothing() {
    for (defect, flags, text) in [
        ("aborts", "-w txn-list-append", "commits     0 of "),
        ("forgets", "-w txn-rw-register --claim read-committed", "no read saw any of them"),
    ] {
        let directory = directory(ALL);
        assert!(run(&directory, defect, flags, 2, text).contains("holds: no level"));
        let check = "check results/latest/history.jsonl --level read-committed";
        expect_in(directory.path(), check, 2, "no other transaction read their writes");
    }
}

#[needs("python3")]
#[test]
fn early_or_simple_transactions_prove_nothing_about_the_others() {
    // Most keys are written before the restart, and the load goes on after it, even if it takes seconds.
    let late = directory(ALL);
    let schedule = late.path().join("kill.json");
    fs::write(&schedule, fs::read_to_string(&schedule).unwrap().replace("1200", "5000")).unwrap();
    let command = "run --maelstrom 'python3 impostor.py forgets-after-restart' -w txn-rw-register --claim read-committed \
    -n 3 -t 9s --rate 100 --liveness 3s --schedule kill.json --seed 1";
    expect_in(late.path(), command, 2, "no read observed any write that committed");
    let flags = "-w txn-rw-register --claim read-committed --faults none";
    run(
        &directory(ALL),
        "keeps-first",
        &format!("{flags} --set max-txn-length=1"),
        2,
        "no read observed any write",
    );
    run(&directory(ALL), "blind-readers", flags, 2, "no read-only transaction observed any write");
    run(&directory(ALL), "aborts-long", "-w txn-list-append", 2, "that write and have several steps");
}

#[needs("python3")]
#[test]
fn a_cluster_that_is_read_only_after_a_restart_has_not_recovered() {
    let flags = "-w txn-list-append --schedule kill.json";
    let text = "Writing txn operations no longer succeed";
    let said = run(&directory(ALL), "read-only-after-restart", flags, 1, text);
    assert!(said.contains("not observed after 1 fault"), "{said}");
}

#[needs("python3")]
#[test]
fn a_cluster_that_commits_only_simple_transactions_after_a_restart_has_not_recovered() {
    let flags = "-w txn-list-append --schedule kill.json";
    let text = "multi-key read-write txn operations no longer succeed";
    run(&directory(ALL), "aborts-long-after-restart", flags, 1, text);
}

#[needs("python3")]
#[test]
fn a_cluster_that_commits_only_short_transactions_after_a_restart_has_not_recovered() {
    let flags = "-w txn-list-append --schedule kill.json";
    let text = "Long writing txn operations no longer succeed";
    run(&directory(ALL), "aborts-four-steps-after-restart", flags, 1, text);
}

#[needs("python3")]
#[test]
fn nodes_that_never_serve_again_are_named() {
    for defect in ["hangs-after-restart", "refuses-after-restart"] {
        let flags = "-w txn-list-append --schedule kill.json --client-timeout 1s";
        run(&directory(r#"["n2", "n3"]"#), defect, flags, 1, "n2, n3 served no operation");
    }
}

/// The only client stays at n1 for the whole load.
#[needs("python3")]
#[test]
fn a_node_that_no_client_prefers_is_asked_too() {
    let flags = "-w txn-list-append --concurrency 1 --client-timeout 1s";
    run(&directory(ALL), "n2-hangs", flags, 2, "n2 served no operation");
}

#[needs("python3")]
#[test]
fn a_target_may_declare_nodes_that_do_not_serve() {
    run(&directory(ALL), "only-n1-serves", "-w txn-list-append --followers refuse", 0, "VALID");
    let directory = directory(ALL);
    let file = "node = { command = 'python3 impostor.py only-n1-serves', env = { ORDALIA_DATA = '{data}' } }\n\
            roles = [{ name = 'server', count = 1 }, { name = 'witness', clients = false }]\n\
            client = { protocol = 'maelstrom', stdio = true, operations = ['txn'] }";
    fs::write(directory.path().join("witnesses.toml"), file).unwrap();
    expect_in(
        directory.path(),
        &format!("run witnesses.toml -w list-append --faults none {FLAGS}"),
        0,
        "VALID",
    );
}

#[second_tier]
#[test]
fn a_history_in_which_every_write_failed_is_unknown() {
    let history = |writes: u64| {
        let operation = |f: &str, value: String, outcome: &str| {
            let event = |kind| {
                format!("{{\"process\": 0, \"type\": \"{kind}\", \"f\": \"{f}\", \"value\": {value}}}\n")
            };
            event("invoke") + &event(outcome)
        };
        let pair = |value: u64| {
            operation("write", value.to_string(), "fail") + &operation("read", "null".into(), "ok")
        };
        (1..=writes).map(pair).collect::<String>()
    };
    let directory = results();
    for (writes, status, text) in [(1, 0, "valid"), (10, 2, "0 of 10 updates succeeded")] {
        fs::write(directory.path().join("history.jsonl"), history(writes)).unwrap();
        expect_in(directory.path(), "check history.jsonl", status, text);
    }
}
