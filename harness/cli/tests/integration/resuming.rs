//! Each kind of batch is killed again and again, with torn journals, and still counts each test once.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use ordalia_tiers::nightly;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::support::{Background, eventually, expect_in, json, ordalia, results, stderr_of};

const KILLS: usize = 20;

/// A campaign with valid and invalid runs.
const CAMPAIGN: &str = r#"
[matrix]
target = ["raft-kv", "raft-kv --bug stale-read"]
time-limit = "2s"
rate = 100
seeds = "0..300"
"#;

/// The journals of all batches below a directory.
fn journals(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            found.extend(journals(&path));
        } else if directory.ends_with("unfinished") || path.ends_with("journal.jsonl") {
            found.push(path);
        }
    }
    found
}

fn journal_bytes(directory: &Path) -> u64 {
    journals(directory).iter().filter_map(|journal| journal.metadata().ok()).map(|file| file.len()).sum()
}

/// Cuts some bytes off the journal that was written last.
fn tear_journal(directory: &Path, bytes: u64) {
    let newest =
        journals(directory).into_iter().max_by_key(|path| path.metadata().unwrap().modified().unwrap());
    if let Some(path) = newest {
        let file = File::options().write(true).open(path).unwrap();
        file.set_len(file.metadata().unwrap().len().saturating_sub(bytes)).unwrap();
    }
}

/// Starts a command [`KILLS`] times, and kills it at a random moment after it has written to its journal.
fn kill_repeatedly(directory: &Path, command: &str) {
    let mut rng = StdRng::seed_from_u64(1);
    let log = directory.join("stderr.log");
    for _ in 0..KILLS {
        let bytes_before = journal_bytes(directory);
        let mut start = ordalia();
        start.current_dir(directory).args(shlex::split(command).unwrap()).stdout(Stdio::null());
        let mut process = Background(start.stderr(File::create(&log).unwrap()).spawn().unwrap());
        eventually("a line in the journal", || {
            let has_ended = process.0.try_wait().unwrap().is_some();
            (has_ended || journal_bytes(directory) > bytes_before).then_some(())
        });
        std::thread::sleep(Duration::from_millis(rng.random_range(0..100)));

        // On a fast machine the batch may be finished, and the next call begins it again.
        if let Some(status) = process.0.try_wait().unwrap() {
            assert!(matches!(status.code(), Some(0..=2)), "{command}: {}", fs::read_to_string(&log).unwrap());
            continue;
        }
        drop(process);
        if rng.random() {
            tear_journal(directory, rng.random_range(1..30));
        }
    }
}

/// Runs a command to its end, and returns what it prints as JSON.
fn finish(directory: &Path, command: &str) -> Value {
    let output = ordalia().current_dir(directory).args(shlex::split(command).unwrap()).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{command}: {}", stderr_of(&output)))
}

/// Expects the same parts of the result, named by JSON pointers, with kills and without.
fn assert_resumes(command: &str, pointers: &[&str]) {
    let undisturbed = results();
    let disturbed = results();
    for directory in [&undisturbed, &disturbed] {
        fs::write(directory.path().join("trial.toml"), CAMPAIGN).unwrap();
    }
    let expected = finish(undisturbed.path(), command);
    kill_repeatedly(disturbed.path(), command);
    let found = finish(disturbed.path(), command);
    for pointer in pointers {
        assert!(expected.pointer(pointer).is_some(), "expected {pointer} in {expected}");
        assert_eq!(found.pointer(pointer), expected.pointer(pointer), "{pointer}");
    }
}

#[nightly]
#[test]
fn a_sweep_resumes() {
    let command = "sim raft-kv --seeds 0..3000 -t 2s -r 100 --json";
    assert_resumes(command, &["/ran", "/valid", "/unknown", "/invalid", "/messages"]);
}

#[nightly]
#[test]
fn a_campaign_resumes() {
    assert_resumes("campaign trial.toml --json", &["/totals/valid", "/totals/unknown", "/totals/invalid"]);
}

#[nightly]
#[test]
fn a_comparison_resumes() {
    let command = "compare raft-kv 'raft-kv --reads lease' --engine sim --seeds 0..30 -t 2s -r 50 --json";
    assert_resumes(command, &["/sides", "/rows"]);
}

#[nightly]
#[test]
fn a_gate_resumes() {
    let directory = results();
    let here = directory.path();
    // The planted bug ends most runs at their first read, so its cell could not show the failover that faults would require.
    fs::write(here.join("trial.toml"), format!("{CAMPAIGN}faults = 'none'")).unwrap();
    let command = "gate --baseline trial.json";
    expect_in(here, &format!("{command} --update --accept planted"), 0, "");
    let totals = || {
        let summary = json(&here.join("results/campaigns/trial/latest/summary.json"));
        ["valid", "unknown", "invalid"].map(|verdict| summary["totals"][verdict].as_u64().unwrap())
    };
    let expected = totals();

    kill_repeatedly(here, command);
    expect_in(here, command, 0, "");
    assert_eq!(totals(), expected);
}

#[nightly]
#[test]
fn a_search_resumes() {
    let directory = results();
    let here = directory.path();
    let command =
        "search raft-kv -w register -n 3 -t 1s -r 100 -j 1 --faults none --preload none --seed 0 --json";
    kill_repeatedly(here, command);

    // A search has no last test, so its journal must have the seeds from the first one on.
    let journal = fs::read_to_string(&journals(here)[0]).unwrap();
    let whole_lines = journal.split_inclusive('\n').filter(|line| line.ends_with('\n')).skip(1);
    let seeds: Vec<Value> =
        whole_lines.map(|line| serde_json::from_str::<Value>(line).unwrap()["seed"].take()).collect();
    assert!(!seeds.is_empty());
    assert_eq!(json!(seeds), json!(Vec::from_iter(0..seeds.len())));
    assert_eq!(finish(here, &format!("{command} --budget 1ms"))["tests"], seeds.len());
}
