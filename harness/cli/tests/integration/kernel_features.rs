//! First-tier tests of the mechanisms that need kernel support. They are skipped where `ordalia doctor` finds none.

use std::fs;
use std::io::{self, Write};

use crate::support::{command_in, expect_in, latest, results};

/// Whether this machine supports the mechanism that `doctor` lists as `name`. The second tier requires it.
fn is_supported(name: &str) -> bool {
    let (_, report) = command_in(results().path(), "doctor");
    let row = report.lines().find(|row| row.get(5..).is_some_and(|rest| rest.starts_with(name))).unwrap();
    if row.starts_with("yes") {
        return true;
    }
    assert!(std::env::var_os("ORDALIA_REQUIRE_REAL").is_none(), "{row}");
    // Unlike `eprintln!`, this is not captured by the test harness.
    io::stderr()
        .write_all(format!("skipped a test, because `ordalia doctor` reports: {row}\n").as_bytes())
        .unwrap();
    false
}

#[test]
fn a_power_loss_discards_only_unsynced_writes() {
    if !is_supported("files") {
        return;
    }
    // The store syncs its data, but `tee` never syncs its copy of the output. Each start prints what is left of that copy.
    let start = format!(
        "sed 's/^/survived: /' $2/copy; '{}' node raft-kv --id n1 --listen $1 --data $2 2>&1 | tee $2/copy",
        env!("CARGO_BIN_EXE_ordalia")
    );
    let directory = results();
    let here = directory.path();
    fs::write(here.join("start.sh"), start).unwrap();
    fs::write(
        here.join("kv.toml"),
        "node.command = 'sh start.sh {listen} {data}'\nclient.protocol = 'maelstrom'",
    )
    .unwrap();
    fs::write(
        here.join("loss.toml"),
        "[[step]]\nafter = '200ms'\nfault = 'power-loss:all'\nloses = 'everything'\nfor = '100ms'",
    )
    .unwrap();

    expect_in(
        here,
        "run kv.toml -n 1 -w register -r 200 --schedule loss.toml --seed 1",
        0,
        "acknowledged writes at risk",
    );
    let log = fs::read_to_string(latest(&here.join("results")).join("nodes/n1/log")).unwrap();
    assert!(!log.contains("survived"), "{log}");
}

#[test]
fn a_deterministic_replay_has_the_same_history() {
    if !is_supported("--engine deterministic") {
        return;
    }
    let directory = results();
    let here = directory.path();
    let history = || fs::read_to_string(latest(&here.join("results")).join("history.jsonl")).unwrap();
    expect_in(
        here,
        "run raft-kv -n 3 --faults none -t 1s -r 100 --seed 1 --engine deterministic",
        0,
        "VALID",
    );
    let original = history();
    expect_in(here, "run --replay results/latest", 0, "reproduced exactly");
    assert_eq!(history(), original);
}
