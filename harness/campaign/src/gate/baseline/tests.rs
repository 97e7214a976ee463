//! Tests of reading, validating and creating baselines.

use super::*;
use crate::gate::fixtures::{baseline, cell, run, summary};
use ordalia_store::plan::Engine;

fn refusal(text: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ci.json");
    std::fs::write(&path, text).unwrap();
    Baseline::read(&path).unwrap_err().to_string()
}

#[test]
fn a_baseline_is_read_as_written_and_only_for_its_matrix() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ci.json");
    let mut written = baseline();
    let cell = written.cells.entry("a".into()).or_default();
    cell.metrics.entry(Metric::P99Ms).or_default().insert(3, vec![1.5, 2.5]);
    cell.timing = Some(SettingsTable(TestPlan { sustained_rate: Some(90), ..TestPlan::default() }));
    written.write(&path).unwrap();
    let read = Baseline::read(&path).unwrap();
    assert_eq!(read, written);
    assert!(read.check_plan(&path, Path::new("ci.toml"), "01234567").is_ok());
    let refused = read.check_plan(&path, Path::new("new.toml"), "89abcdef").unwrap_err().to_string();
    assert!(refused.contains("expected checksum 01234567, found 89abcdef"), "{refused}");
    assert!(refused.ends_with("--update --campaign new.toml"), "{refused}");
}

#[test]
fn a_missing_baseline_is_reported_with_the_command_that_records_it() {
    let missing = tempfile::tempdir().unwrap().path().join("ci.json");
    assert!(Baseline::read(&missing).unwrap_err().to_string().ends_with("ci.json --update"));
}

#[test]
fn other_versions_and_findings_without_a_reason_are_refused() {
    let other = refusal(r#"{"version": 9, "whatever": 1}"#);
    assert!(other.contains("expected a baseline of version 4, found 9"), "{other}");
    assert!(other.contains("ordalia gate --baseline") && other.ends_with("ci.json --update"), "{other}");
    assert!(refusal("[]").contains("expected a baseline with a version field"));
    let mut silent = baseline();
    let known = KnownFinding { checker: "stats".into(), reason: " ".into(), ..KnownFinding::default() };
    silent.cells.entry("a".into()).or_default().known.push(known);
    let text = serde_json::to_string(&silent).unwrap();
    assert!(refusal(&text).contains("expected a reason for accepting the stats finding in \"a\""));
}

#[test]
fn repetitions_keep_all_values_and_how_often_each_seed_had_a_finding() {
    let invalid = Some(("linearizable", Verdict::Invalid));
    let cells = || vec![cell("a", Engine::Native, &[1, 2])];
    let first = summary(cells(), vec![run("a", 1, 0.9, invalid), run("a", 2, 0.8, invalid)]);
    let second = summary(cells(), vec![run("a", 1, 0.7, None), run("a", 2, 0.6, invalid)]);
    let again = [second];
    let cell_runs = &CellRuns::from_rounds(&first, &again)[0];
    let cell = CellBaseline::new(cell_runs, |_| Some("known".to_owned()));
    assert_eq!((cell.ran, cell.failed), (4, 3));
    assert_eq!(
        cell.metrics[&Metric::ResponseRate],
        ValuesBySeed::from([(1, vec![0.9, 0.7]), (2, vec![0.8, 0.6])])
    );
    assert_eq!(cell.known.len(), 1);
    assert_eq!(cell.known[0].sizes, ValuesBySeed::from([(1, vec![1.0, 0.0]), (2, vec![1.0, 1.0])]));
    assert!(CellBaseline::new(cell_runs, |_| None).known.is_empty());
}

#[test]
fn an_update_keeps_the_reasons_of_an_outdated_baseline() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ci.json");
    let known =
        serde_json::json!({"checker": "set", "reason": "by design", "count": 1, "kinds": {"stale-read": 1}});
    let outdated =
        serde_json::json!({"version": 3, "campaign": "ci.toml", "cells": {"a": {"known": [known]}}});
    std::fs::write(&path, outdated.to_string()).unwrap();

    let now = summary(
        vec![cell("a", Engine::Native, &[1])],
        vec![run("a", 1, 0.9, Some(("set", Verdict::Invalid)))],
    );
    let cell_runs = &CellRuns::from_rounds(&now, &[])[0];
    let baseline = Baseline::read_outdated(&path).unwrap();
    assert_eq!(baseline.cells["a"].reason(cell_runs, &cell_runs.violations()[0]), Some("by design"));
}
