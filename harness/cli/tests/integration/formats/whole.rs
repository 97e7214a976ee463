//! Every file of every fixture is read without losing a value.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use ordalia_campaign::format::{PLAN, SUMMARY};
use ordalia_campaign::gate::{BASELINE, Baseline};
use ordalia_campaign::{PlanRecord, Summary};
use ordalia_history::verdict::{LinearizabilityVisualization, TestVerdict};
use ordalia_judge::Coverage;
use ordalia_nemesis::{EvidenceItem, FaultRecord, Injection, Schedule};
use ordalia_report::FindingSummary;
use ordalia_runner::TestSettings;
use ordalia_sim::SimSettings;
use ordalia_store::format::{COMPARISON, Format, RUN, SCHEDULE, SIMULATION};
use ordalia_store::metrics::comparison::Comparison;
use ordalia_store::record::{
    Capture, ConfinedPath, DiskTotals, LinkTotals, LogSizeSample, NodeEventsInfo, RunDirectory, RunInfo,
    ShrinkExperiment, StatusSample, TraceEvent, read_history, read_json, read_json_lines, read_versioned,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{Fixture, fixtures};

const FORMATS: [Format; 7] = [RUN, SIMULATION, SCHEDULE, SUMMARY, PLAN, COMPARISON, BASELINE];

/// Checks that each value in `stored` is also in `read`. A writer may leave out an empty value.
#[track_caller]
fn assert_contains(read: &Value, stored: &Value, at: &str) {
    match stored {
        Value::Object(members) => {
            // The reasons of a judgement are derived from its findings.
            for (name, value) in members.iter().filter(|(name, _)| *name != "reasons") {
                assert_contains(&read[name], value, &format!("{at}.{name}"));
            }
        }
        Value::Array(elements) => {
            for (index, value) in elements.iter().enumerate() {
                assert_contains(&read[index], value, &format!("{at}[{index}]"));
            }
        }
        Value::Null | Value::Bool(false) if read.is_null() => {}
        Value::Number(number) => assert_eq!(read.as_f64(), number.as_f64(), "{at}"),
        _ => assert_eq!(read, stored, "{at}"),
    }
}

/// Deserializes migrated JSON, and checks that nothing is dropped.
#[track_caller]
fn whole<T: DeserializeOwned + Serialize>(stored: &Value, at: &Path) -> T {
    let at = at.display().to_string();
    let read: T = serde_json::from_str(&stored.to_string()).unwrap_or_else(|error| panic!("{at}: {error}"));
    assert_contains(&json!(read), stored, &at);
    read
}

fn file<T: DeserializeOwned + Serialize>(path: &ConfinedPath) -> Option<T> {
    path.exists().then(|| whole(&read_json(path, "JSON").unwrap(), path.path()))
}

fn lines<T: DeserializeOwned + Serialize>(path: &ConfinedPath) -> Vec<T> {
    read_json_lines(path, "JSON").unwrap().iter().map(|line| whole(line, path.path())).collect()
}

fn migrated(format: &Format, path: &Path) -> Value {
    read_versioned(format, &ConfinedPath::new(path), "JSON").unwrap()
}

fn check_run(root: &Path) {
    let run = RunDirectory::open(root).unwrap();
    file::<RunInfo>(&run.run_json()).unwrap();
    file::<Schedule>(&run.schedule()).unwrap();
    file::<Vec<LinkTotals>>(&run.links());
    file::<Vec<DiskTotals>>(&run.disks());
    file::<NodeEventsInfo>(&run.node_events_json());
    file::<LinearizabilityVisualization>(&run.linearization());
    file::<ShrinkExperiment>(&run.file(ShrinkExperiment::FILE));
    file::<FindingSummary>(&run.file(FindingSummary::FILE));
    lines::<StatusSample>(&run.status());
    lines::<LogSizeSample>(&run.file(LogSizeSample::FILE));
    lines::<TraceEvent>(&run.trace());
    read_history(&run.history()).unwrap();
    Capture::read(&run).unwrap();

    // These types hold parts of their files as plain JSON, which other code interprets.
    let verdict = file::<TestVerdict>(&run.verdict()).unwrap();
    let mut coverage = json!(verdict.checkers["coverage"]);
    coverage.as_object_mut().unwrap().retain(|name, _| !["valid", "findings"].contains(&name.as_str()));
    whole::<Coverage>(&coverage, run.verdict().path());
    for record in lines::<FaultRecord>(&run.faults()) {
        whole::<Option<Injection>>(&record.resolved, run.faults().path());
        let is_unknown = |item: &EvidenceItem| matches!(item, EvidenceItem::Unknown(_));
        assert!(!record.evidence.items().iter().any(is_unknown), "{}: {record:?}", root.display());
    }
    if let Some(job) = file::<Value>(&run.file("engine/job.json")) {
        whole::<TestSettings>(&job["test"], root);
    }
    if run.simulation().exists() {
        whole::<SimSettings>(&migrated(&SIMULATION, run.simulation().path())["settings"], root);
    }
}

#[test]
fn no_stored_value_is_dropped() {
    for fixture in fixtures() {
        for run in fixture.runs() {
            check_run(&run);
        }
        for path in fixture.files_of(&SUMMARY) {
            whole::<Summary>(&migrated(&SUMMARY, &path), &path);
        }
        for path in fixture.files_of(&PLAN) {
            whole::<PlanRecord>(&migrated(&PLAN, &path), &path);
        }
        for path in fixture.files_of(&BASELINE) {
            whole::<Baseline>(&migrated(&BASELINE, &path), &path);
        }
        for path in fixture.files_of(&COMPARISON) {
            let comparison = migrated(&COMPARISON, &path);
            // Curves have no reader.
            if comparison.get("curves").is_none() {
                whole::<Comparison>(&comparison, &path);
            }
        }
    }
}

fn versions(fixture: &Fixture, format: &Format) -> BTreeSet<u32> {
    let version = |path: &_| format.version(path, &fs::read(path).unwrap()).unwrap();
    fixture.files_of(format).iter().map(|path| version(path.as_path())).collect()
}

#[test]
fn every_version_has_a_fixture() {
    let fixtures = fixtures();
    for format in &FORMATS {
        let stored = BTreeSet::from_iter(fixtures.iter().flat_map(|fixture| versions(fixture, format)));
        assert_eq!(stored, BTreeSet::from_iter(format.oldest..=format.current), "{}", format.name);
    }
}

#[test]
fn migrations_leave_the_current_files_of_a_run_unchanged() {
    let newest = fixtures().pop().unwrap();
    assert_eq!(versions(&newest, &RUN), [RUN.current].into());
    for run in newest.runs() {
        for migration in RUN.migrations {
            let text = fs::read(run.join(migration.file)).unwrap_or_default();
            for current in
                serde_json::Deserializer::from_slice(&text).into_iter::<Value>().map(Result::unwrap)
            {
                let mut migrated = current.clone();
                (migration.apply)(&mut migrated);
                assert_eq!(migrated, current, "{}", migration.file);
            }
        }
    }
}
