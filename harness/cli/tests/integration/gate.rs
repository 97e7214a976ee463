//! `ordalia gate`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use ordalia_tiers::second_tier;

use crate::support::{expect_in, json, ordalia_with, results, status, stderr_of};

const MATRIX: &str = r#"
[defaults]
nodes = 3
faults = "partition"
time-limit = "4s"
[matrix]
target = ["raft-kv"]
seeds = "0..8"
"#;

/// Writes the file of a campaign, and returns the path for its baseline.
fn files(directory: &Path, text: &str) -> PathBuf {
    fs::write(directory.join("ci.toml"), text).unwrap();
    directory.join("ci.json")
}

fn gate(baseline: &Path, more: &[&str]) -> Output {
    let results = baseline.parent().unwrap().to_str().unwrap();
    let args = ["gate", "--baseline", baseline.to_str().unwrap(), "--plain", "--results", results];
    ordalia_with(&[&args, more].concat())
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn the_gate_passes_without_a_change_and_reports_a_planted_bug() {
    let directory = results();
    let baseline = files(directory.path(), MATRIX);
    let written = gate(&baseline, &["--update"]);
    assert_eq!(status(&written), 0, "{}", stderr_of(&written));
    let unchanged = gate(&baseline, &[]);
    assert_eq!(status(&unchanged), 0, "{}{}", said(&unchanged), stderr_of(&unchanged));
    assert!(said(&unchanged).starts_with("## Ordalia: no regression"), "{}", said(&unchanged));
    assert!(
        said(&unchanged).contains("(8 runs): a regression that affects fewer than 32 % of runs"),
        "{}",
        said(&unchanged)
    );

    let summary = directory.path().join("summary.md");
    let xml = directory.path().join("gate.xml");
    let outputs = ["--markdown", summary.to_str().unwrap(), "--junit", xml.to_str().unwrap(), "--github"];
    let broken = gate(&baseline, &[&["--bug", "ack-before-commit"][..], &outputs].concat());
    assert_eq!(status(&broken), 1, "{}{}", said(&broken), stderr_of(&broken));
    let summary = fs::read_to_string(&summary).unwrap();
    assert!(summary.contains("found a violation** in `sim raft-kv"), "{summary}");
    let is_command =
        |line: &str| line.starts_with("ordalia sim ") && line.contains("--bug ack-before-commit");
    assert!(summary.lines().any(is_command) && summary.len() < 8000, "{summary}");
    assert!(said(&broken).contains("\n::error title="), "{}", said(&broken));
    assert!(fs::read_to_string(&xml).unwrap().contains("<failure message="));
}

#[test]
fn a_known_finding_needs_a_reason_and_must_be_found_again() {
    let directory = results();
    let broken = MATRIX.replace("\"raft-kv\"", "\"raft-kv --bug ack-before-commit\"").replace("0..8", "0..2");
    let baseline = files(directory.path(), &broken);
    let refused = gate(&baseline, &["--update"]);
    assert_eq!(status(&refused), 1, "{}", stderr_of(&refused));
    assert!(stderr_of(&refused).contains("are new or worse") && !baseline.exists());
    let accepted = gate(&baseline, &["--update", "--accept", "planted on purpose"]);
    assert_eq!(status(&accepted), 0, "{}", stderr_of(&accepted));
    assert!(
        fs::read_to_string(baseline.with_extension("accepted.toml")).unwrap().contains("planted on purpose")
    );
    let known = gate(&baseline, &[]);
    assert_eq!(status(&known), 0, "{}", said(&known));
    assert!(!said(&known).contains("linearizable"), "{}", said(&known));

    // A finding in the baseline that no longer occurs.
    let mut text = json(&baseline);
    let cell = text["cells"].as_object_mut().unwrap().values_mut().next().unwrap();
    let lost =
        serde_json::json!({"checker": "lost", "reason": "known", "kinds": {}, "sizes": {"0": [1], "1": [1]}});
    cell["known"].as_array_mut().unwrap().push(lost);
    fs::write(&baseline, text.to_string()).unwrap();
    let vanished = gate(&baseline, &[]);
    assert_eq!(status(&vanished), 2, "{}", said(&vanished));
    assert!(said(&vanished).contains("a known finding is missing"), "{}", said(&vanished));
}

#[test]
fn wrong_baselines_and_flags_are_errors() {
    let directory = results();
    let baseline = files(directory.path(), MATRIX);
    let absent = gate(&baseline, &[]);
    assert_eq!(status(&absent), 254);
    assert!(stderr_of(&absent).contains("ci.json"), "{}", stderr_of(&absent));
    fs::write(&baseline, r#"{"version": 7}"#).unwrap();
    let refusal = |more: &[&str], expected: &str| {
        let output = gate(&baseline, more);
        assert_eq!(status(&output), 254, "{}", stderr_of(&output));
        assert!(stderr_of(&output).contains(expected), "{}", stderr_of(&output));
    };
    refusal(&[], "this baseline has format version 7");
    let empty = r#"{"version": 4, "campaign": "ci.toml", "plan": "00000000", "ordalia": "0.1.0", "machine": "",
        "repetitions": 5, "cells": {}}"#;
    fs::write(&baseline, empty).unwrap();
    refusal(&["--base", "no such revision"], "expected a directory or a Git revision");
    refusal(&["--update", "--budget", "1m"], "cannot be used with");
    refusal(&["--accept", "why"], "--update");
    fs::write(&baseline, empty.replace("ci.toml", "none.toml")).unwrap();
    let nowhere = gate(&baseline, &[]);
    assert_eq!(status(&nowhere), 254);
    assert!(stderr_of(&nowhere).contains("none.toml"), "{}", stderr_of(&nowhere));
}

#[test]
fn the_error_for_an_unknown_bug_lists_the_known_ones() {
    let directory = results();
    let baseline = files(directory.path(), &MATRIX.replace("0..8", "0..1"));
    assert_eq!(status(&gate(&baseline, &["--update"])), 0);
    let output = gate(&baseline, &["--bug", "ack-befor-commit"]);
    assert_eq!(status(&output), 254);
    assert!(stderr_of(&output).contains("ack-before-commit"), "{}", stderr_of(&output));
}

const TWO_CELLS: &str = r#"
[matrix]
target = ["raft-kv", "paxos"]
nodes = 3
faults = "kill:leader"
rate = 50
time-limit = "4s"
seeds = "0..5"
"#;

#[second_tier]
#[test]
fn a_changed_cell_is_named_and_its_regression_must_be_accepted() {
    let directory = results();
    let here = directory.path();
    files(here, TWO_CELLS);
    expect_in(here, "gate --baseline ci.json --update", 0, "2 cells");
    files(here, &TWO_CELLS.replace("\"paxos\"", "\"paxos --prepare always\""));

    let said = expect_in(
        here,
        "gate --baseline ci.json --markdown gate.md --junit gate.xml",
        2,
        "5 runs across 1 cell",
    );
    assert!(said.contains("the test has changed** in `sim paxos --prepare always"), "{said}");
    assert!(here.join("gate.md").is_file() && here.join("gate.xml").is_file());

    let before = fs::read(here.join("ci.json")).unwrap();
    let said = expect_in(here, "gate --baseline ci.json --update", 1, "replaces sim paxos");
    assert!(said.lines().any(|line| line.contains("response rate") && line.ends_with("(worse)")), "{said}");
    assert_eq!(fs::read(here.join("ci.json")).unwrap(), before);
    expect_in(here, "gate --baseline ci.json --update --accept simpler", 0, "wrote ci.json");
}
