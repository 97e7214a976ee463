//! Tests of reading, validating and creating baselines.

use super::*;
use crate::gate::fixtures::{baseline, cell, plan, run, summary};
use ordalia_store::plan::Engine;

fn refusal(text: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ci.json");
    std::fs::write(&path, text).unwrap();
    Baseline::read(&path).unwrap_err().to_string()
}

#[test]
fn a_baseline_is_read_as_written() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ci.json");
    let mut written = accepting("it is \"by design\"\n");
    let measured = written.cells.entry("a".into()).or_default();
    measured.metrics.entry(Metric::P99Ms).or_default().insert(3, vec![1.5, 2.5]);
    measured.timing = Some(SettingsTable(TestPlan { sustained_rate: Some(90), ..TestPlan::default() }));
    written.write(&path).unwrap();
    let read = Baseline::read(&path).unwrap();
    assert_eq!(read, written);
}

/// A baseline whose cell `a` accepts lost writes.
fn accepting(reason: &str) -> Baseline {
    let samples = ValuesBySeed::from([(1, vec![1.0])]);
    let kinds = [("lost".to_owned(), samples.clone())].into();
    let known = KnownFinding {
        checker: "set".into(),
        reason: reason.into(),
        sizes: samples,
        kinds,
        lacks_sizes: false,
    };
    Baseline {
        cells: [("a".to_owned(), CellBaseline { known: vec![known], ..CellBaseline::default() })].into(),
        ..baseline()
    }
}

#[test]
fn the_file_of_accepted_findings_decides_what_is_accepted() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ci.json");
    let accepted = directory.path().join("ci.accepted.toml");
    accepting("by design").write(&path).unwrap();
    let text = std::fs::read_to_string(&accepted).unwrap();
    let with_text = |text: &str| {
        std::fs::write(&accepted, text).unwrap();
        Baseline::read(&path)
    };
    assert_eq!(with_text(&text.replace("by design", "ticket 7")).unwrap(), accepting("ticket 7"));
    assert_eq!(with_text("").unwrap().known().count(), 0);
    let merged = with_text(&(text.clone() + &text.replace("lost", "stale"))).unwrap();
    assert_eq!(Vec::from_iter(merged.cells["a"].known[0].kinds.keys()), ["lost", "stale"]);
    assert!(
        with_text(&format!("<<<<<<< HEAD\n{text}")).unwrap_err().to_string().contains("conflict markers")
    );

    let renamed = with_text(&text.replace("cell = \"a\"", "cell = \"b\"")).unwrap();
    assert_eq!(["a", "b", "c"].map(|cell| renamed.accepted_in(&path, cell).unwrap().known.len()), [0, 1, 0]);

    let commented = format!("# Reviewed.\n{text}");
    with_text(&commented).unwrap().write(&path).unwrap();
    assert_eq!(std::fs::read_to_string(&accepted).unwrap(), commented);
}

#[test]
fn conflict_markers_are_named_with_the_way_out() {
    let refused = refusal("{\n<<<<<<< HEAD\n=======\n>>>>>>> other\n}");
    assert!(refused.contains(":2: expected a baseline, found merge conflict markers"), "{refused}");
    assert!(refused.contains("git checkout --ours") && refused.ends_with("--update"), "{refused}");
}

#[test]
fn only_the_cells_that_differ_have_changed() {
    let file = Path::new("ci.toml");
    let of = |cells: &[(&str, &[u64])]| {
        plan(cells.iter().map(|(name, seeds)| cell(name, Engine::Sim, seeds)).collect())
    };
    let before = of(&[("sim same", &[1]), ("sim seeds", &[1]), ("sim old · set", &[1])]);
    let recorded =
        |cell| CellBaseline { settings: crate::gate::cell_settings(cell, file), ..CellBaseline::default() };
    let baseline = Baseline {
        cells: before.cells.iter().map(|cell| (cell.name.clone(), recorded(cell))).collect(),
        ..baseline()
    };

    let now = of(&[("sim same", &[1]), ("sim seeds", &[1, 2]), ("sim new · set", &[1])]);
    let changed = baseline.changed_cells(file, &now, &vec![Declarations::default(); 3]);
    assert_eq!(
        Vec::from_iter(changed.iter().map(|changed| &changed.cell)),
        ["sim seeds", "sim new · set", "sim old · set"]
    );
    assert_eq!(changed[0].why, "seeds was 1..2 and is now 1..3");
    assert_eq!(baseline.predecessor(&now, "sim new · set").unwrap().0, "sim old · set");
}

#[test]
fn a_missing_baseline_is_reported_with_the_command_that_records_it() {
    let missing = tempfile::tempdir().unwrap().path().join("ci.json");
    assert!(Baseline::read(&missing).unwrap_err().to_string().ends_with("ci.json --update"));
}

#[test]
fn newer_versions_and_findings_without_a_reason_are_refused() {
    let other = refusal(r#"{"version": 9, "whatever": 1}"#);
    assert!(other.contains("this baseline has format version 9"), "{other}");
    assert!(refusal("[]").contains("expected a baseline"));
    let mut silent = baseline();
    let known = KnownFinding { checker: "stats".into(), reason: " ".into(), ..KnownFinding::default() };
    silent.cells.entry("a".into()).or_default().known.push(known);
    let text = serde_json::to_string(&silent).unwrap();
    assert!(refusal(&text).contains("expected a reason for accepting the stats finding in \"a\""));
}

#[test]
fn repetitions_keep_all_values_and_how_often_each_seed_had_a_finding() {
    let invalid = Some(("linearizable", Verdict::Invalid));
    let again = |run| Row { round: 1, ..run };
    let first = [run("a", 1, 0.9, invalid), run("a", 2, 0.8, invalid)];
    let runs = [first, [run("a", 1, 0.7, None), run("a", 2, 0.6, invalid)].map(again)].concat();
    let summary = summary(vec![cell("a", Engine::Native, &[1, 2])], runs);
    let cell_runs = &CellRuns::all(&summary)[0];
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

/// Reads a baseline of version 3 whose cell `real a` accepts a finding in its only run.
fn version_3() -> Baseline {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("ci.json");
    let text = r#"{"version": 3, "campaign": "ci.toml", "plan": "0", "ordalia": "0.1.0", "machine": "", "repetitions": 1,
        "cells": {"real a": {"ran": 1, "failed": 1, "metrics": {"response_rate": {"1": [0.9]}},
        "known": [{"checker": "set", "reason": "by design", "count": 1, "kinds": {"stale-read": 1}, "seeds": {"1": 1}}]}}}"#;
    std::fs::write(&path, text).unwrap();
    Baseline::read(&path).unwrap()
}

#[test]
fn a_finding_of_version_3_stays_accepted_whatever_its_size() {
    let mut large = run("native a", 1, 0.9, Some(("set", Verdict::Invalid)));
    large.not_valid[0].size = 1_000;
    let now = summary(vec![cell("native a", Engine::Sim, &[1])], vec![large]);
    let cell_runs = &CellRuns::all(&now)[0];
    let baseline = version_3();
    let finding = &cell_runs.violations()[0];
    assert_eq!(baseline.cells["native a"].reason(cell_runs, finding), Some("by design"));
    let changes = baseline.cells["native a"].known[0].changes(cell_runs, finding);
    assert_eq!(changes.len(), 1, "only the frequency can be compared");
}

#[test]
fn a_real_cell_of_version_3_may_have_been_deterministic() {
    let mut baseline = version_3();
    baseline.adopt_names(&plan(vec![cell("deterministic a", Engine::Deterministic, &[1])]));
    assert_eq!(Vec::from_iter(baseline.cells.keys()), ["deterministic a"]);
}
