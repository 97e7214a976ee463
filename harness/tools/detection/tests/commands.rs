//! The tool's commands, run as a process.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]

use std::path::Path;
use std::process::Command;

/// Returns the exit status and the standard output.
fn detection(results: &Path, words: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ordalia-detection"));
    let output = command.args(words.split(' ')).arg("--results").arg(results).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn counts_the_seeds_until_a_bug_is_found() {
    let results = tempfile::tempdir().unwrap();
    let words = "bugs raft-kv --bug quorum-of-alive --set time-limit=8s --rounds 1 --sample 10 --json";
    let (status, output) = detection(results.path(), words);
    let rows: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert_eq!((status, rows[0]["bug"].as_str()), (0, Some("quorum-of-alive")), "{output}");
    assert!(rows[0]["rounds"][0]["seeds"].as_u64().is_some_and(|seeds| seeds >= 1), "{output}");
}

#[test]
fn a_missed_bug_fails_the_command() {
    // A load of a few milliseconds cannot show this bug.
    let words = "bugs raft-kv --bug lost-session --set time-limit=5ms --rounds 1 --seeds 0..2";
    let (status, output) = detection(tempfile::tempdir().unwrap().path(), words);
    assert!(matches!(status, 1 | 2) && output.contains("missed"), "{status}: {output}");
}

#[test]
fn tested_claims_are_stored() {
    let results = tempfile::tempdir().unwrap();
    let (status, output) = detection(results.path(), "claims ring --seeds 0..2");
    assert!(status == 0 && output.contains("holds for 2 seeds; fails with partitions"), "{status}: {output}");
    let claims = ordalia::claims::read(&ordalia_cli::catalog::catalog(), results.path()).unwrap();
    assert!(claims.iter().any(|claim| claim.within() == "holds for 2 seeds"));
}
