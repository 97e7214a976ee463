//! Stored files can be damaged. Every value in them is replaced by impossible ones, one at a time. The result must be an
//! error, or a run that ends; never a panic. The second tier tries a sample of the replacements, and `.ci/nightly` tries all.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};

use ordalia::checker::Budget;
use ordalia::generator::WorkloadSettings;
use ordalia::run::{SimTest, info_of};
use ordalia_judge::judge_directory;
use ordalia_store::metrics::metrics_of;
use ordalia_store::record::RunDirectory;
use ordalia_tiers::{nightly, second_tier};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{json, latest, ordalia_with, results, stderr_of};

/// A fault of each kind.
const SCHEDULE: &str = r#"{"version":1,"nodes":3,"seed":4,"faults":[
{"id":0,"at_ms":50,"for_ms":100,"kind":"kill","targets":{"nodes":["n1"]}},
{"id":1,"at_ms":100,"for_ms":300,"trigger":"new-leader","trigger_delay_ms":5,"kind":"pause","targets":{"role":"leader"}},
{"id":2,"at_ms":200,"for_ms":50,"kind":"partition","shape":"one","links":[["n1","n2"],["n2","n1"]]},
{"id":3,"at_ms":250,"for_ms":50,"kind":"delay","links":[["n1","n3"]],"delay_ms":5,"jitter_ms":5},
{"id":4,"at_ms":300,"for_ms":50,"kind":"loss","links":[["n2","n3"]],"probability":0.5},
{"id":5,"at_ms":350,"for_ms":50,"kind":"duplicate","links":[["n2","n3"]],"probability":0.5},
{"id":6,"at_ms":400,"for_ms":50,"kind":"reorder","links":[["n2","n1"]],"probability":0.5},
{"id":7,"at_ms":450,"for_ms":50,"kind":"bandwidth","links":[["n3","n1"]],"bytes_per_s":4000},
{"id":8,"at_ms":500,"for_ms":50,"kind":"clock","targets":{"nodes":["n2"]},"jump_ms":5,"drift_ppm":10000},
{"id":9,"at_ms":550,"for_ms":50,"kind":"disk","targets":{"nodes":["n2"]},"fault":{"slow":{"delay_ms":5}}},
{"id":10,"at_ms":600,"for_ms":90,"kind":"restart-all","targets":{"nodes":["n3","n1","n2"]}}]}"#;

/// A short simulated run.
fn run() -> (TempDir, RunDirectory) {
    let directory = results();
    let root = directory.path().to_str().unwrap();
    let schedule = directory.path().join("schedule.json");
    fs::write(&schedule, SCHEDULE).unwrap();
    let test = ["sim", "raft-kv", "--seed", "7", "-n", "3", "-c", "2", "-r", "40", "-t", "800ms"];
    let faults = ["--beyond-assumptions", "--schedule", schedule.to_str().unwrap()];
    let rest = ["--results", root];
    let output = ordalia_with(&[&test[..], &faults, &rest].concat());
    let run = RunDirectory::open(&latest(directory.path()));
    (directory, run.unwrap_or_else(|error| panic!("{error}: {}", stderr_of(&output))))
}

/// JSON pointers to all values in a document. Of each list, only this number of items is included.
fn pointers(value: &Value, pointer: String, items: usize, found: &mut Vec<String>) {
    let inner = |name: &str| format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"));
    match value {
        Value::Object(members) => {
            for (name, value) in members {
                pointers(value, inner(name), items, found);
            }
        }
        Value::Array(list) => {
            let list = list.iter().take(items).enumerate();
            for (at, value) in list {
                pointers(value, inner(&at.to_string()), items, found);
            }
        }
        _ => {}
    }
    found.push(pointer);
}

/// The document with each of its values replaced by each of these, with a description.
fn damaged(whole: &Value, items: usize, hostile: &[Value]) -> Vec<(String, Value)> {
    let mut all = Vec::new();
    pointers(whole, String::new(), items, &mut all);
    let replaced = |pointer: &String, by: &Value| {
        let mut damaged = whole.clone();
        *damaged.pointer_mut(pointer).unwrap() = by.clone();
        (format!("{pointer} = {by}"), damaged)
    };
    all.iter().flat_map(|pointer| hostile.iter().map(move |by| replaced(pointer, by))).collect()
}

/// The files of a run with one line per value: the whole text with one damaged line. Of lines with the same members, only
/// one is damaged.
fn damaged_lines(whole: &str, hostile: &[Value]) -> Vec<(String, String)> {
    let lines: Vec<&str> = whole.lines().collect();
    let mut kinds = BTreeMap::new();
    for (at, line) in lines.iter().enumerate() {
        let line: Value = serde_json::from_str(line).unwrap();
        let members: Vec<String> = line.as_object().unwrap().keys().cloned().collect();
        kinds.entry((members, line["what"].to_string())).or_insert((at, line));
    }
    let mut all = Vec::new();
    for (at, line) in kinds.into_values() {
        for (pointer, line) in damaged(&line, 1, hostile) {
            let line = line.to_string();
            let text = [&lines[..at], &[line.as_str()], &lines[at + 1..]].concat().join("\n");
            all.push((format!("line {}: {pointer}", at + 1), text + "\n"));
        }
    }
    all
}

/// Reads all files of a run, as the commands for stored runs do.
fn read(directory: &RunDirectory) -> Result<(), Box<dyn Error>> {
    let info = info_of(directory).map_err(|failure| failure.to_string())?;
    ordalia_report::Reporter { sections: ordalia_workloads::SECTIONS, ..Default::default() }
        .render(directory)?;
    ordalia_report::Reporter::default().summary(directory);
    metrics_of(directory)?;
    let settings = WorkloadSettings {
        seed: info.seed,
        threads: info.concurrency(),
        nodes: info.nodes,
        rate: info.rate(),
        ..WorkloadSettings::default()
    };
    let workload = ordalia_workloads::ALL.iter().find(|workload| workload.name == info.workload);
    let checkers = workload.map_or(Vec::new(), |workload| (workload.make)(&settings).checkers());
    judge_directory(directory, &checkers.into(), &info.plan.budget())?;
    Ok(())
}

/// Whether this panics.
fn panics(run: impl FnOnce()) -> bool {
    catch_unwind(AssertUnwindSafe(run)).is_err()
}

/// The sample has one in this many replacements. The number is prime, so each impossible value has its turn.
const SAMPLE_STEP: usize = 23;

#[second_tier]
#[test]
fn a_damaged_simulated_test_is_refused_or_ends() {
    damage_simulated_test(SAMPLE_STEP);
}

#[nightly]
#[test]
fn damaged_files_of_a_run_are_errors_or_are_reported() {
    damage_files_of_run(SAMPLE_STEP);
}

#[nightly]
#[test]
fn no_damaged_value_causes_a_panic() {
    damage_simulated_test(1);
    damage_files_of_run(1);
}

/// Tries one in `step` replacements in `sim.json`.
fn damage_simulated_test(step: usize) {
    let (_results, directory) = run();
    let catalog = ordalia_cli::catalog::systems()
        .into_iter()
        .fold(ordalia_cli::catalog::catalog(), ordalia::Catalog::system);
    let file = directory.simulation().path().to_owned();
    let hostile = [
        json!(null),
        json!(-1),
        json!(0),
        json!(u32::MAX),
        json!(u64::MAX),
        json!(1e300),
        json!(""),
        json!("n4"),
        json!(u64::MAX.to_string()),
        json!([]),
        json!({}),
    ];
    let mut refused = 0;
    let mut panicked = Vec::new();
    for (pointer, damaged) in damaged(&json(&file), usize::MAX, &hostile).into_iter().step_by(step) {
        fs::write(&file, damaged.to_string()).unwrap();
        let run = || match SimTest::read(&catalog, &file) {
            Ok(test) => drop(test.check(&Budget::default()).unwrap()),
            Err(_) => refused += 1,
        };
        if panics(run) {
            panicked.push(pointer);
        }
    }
    assert!(panicked.is_empty(), "{panicked:#?}");
    assert!(refused > 1_000 / step, "{refused}");
}

/// Tries one in `step` replacements in the other files of a run.
fn damage_files_of_run(step: usize) {
    let (_results, directory) = run();
    read(&directory).unwrap();
    let hostile = [json!(null), json!(-1), json!(u64::MAX), json!(""), json!([])];
    let mut panicked = Vec::new();
    for name in [
        "run.json",
        "schedule.json",
        "verdict.json",
        "links.json",
        "disks.json",
        "faults.jsonl",
        "status.jsonl",
        "trace.jsonl",
        "history.jsonl",
    ] {
        let path = directory.root().join(name);
        let whole = fs::read_to_string(&path).unwrap();
        let all = match name.ends_with('l') {
            true => damaged_lines(&whole, &hostile),
            false => {
                let damaged = damaged(&json(&path), 1, &hostile).into_iter();
                damaged.map(|(pointer, value)| (pointer, value.to_string())).collect()
            }
        };
        for (pointer, text) in all.into_iter().step_by(step) {
            fs::write(&path, text).unwrap();
            if panics(|| drop(read(&directory))) {
                panicked.push(format!("{name}: {pointer}"));
            }
        }
        fs::write(&path, whole).unwrap();
    }
    assert!(panicked.is_empty(), "{panicked:#?}");
}
