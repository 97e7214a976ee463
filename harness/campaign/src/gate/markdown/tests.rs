//! Tests of the Markdown summary.

use super::*;
use crate::gate::fixtures::{compared, new_violation};
use crate::gate::{Change, Decision};
use ordalia_store::metrics::comparison::MetricUnit;

fn change(now: f64, decision: Decision) -> Change {
    let bound = Some(now - 0.02);
    Change {
        unit: MetricUnit::Fraction,
        before: 0.95,
        now,
        bound,
        runs: 9,
        far_worse_runs: 3,
        seed: None,
        worst_seed: 2,
        decision,
        obstacle: None,
    }
}

#[test]
fn the_summary_says_what_is_wrong_where_and_how_to_repeat_it() {
    let cells = compared(&["sim raft-kv · register", "real raft-kv"]);
    let mut report = GateReport { cells, runs: 23, ..GateReport::default() };
    report.issues.push(new_violation("sim raft-kv · register", "linearizable", "key k9: <b>stale</b> read"));
    report.issues.push(GateIssue::Worse {
        cell: "real raft-kv".to_owned(),
        name: "response rate".to_owned(),
        change: change(0.8, Decision::Regressed),
        reproduce: "ordalia run raft-kv --seed 2".to_owned(),
        directory: Some("raft-kv/2".to_owned()),
        is_cut_short: false,
    });
    assert_eq!(markdown(&report), include_str!("two_regressions.md"));
}

#[test]
fn the_summary_is_short() {
    let mut report = GateReport::default();
    report.issues.extend(
        (0..50).map(|nth| {
            new_violation(&format!("sim t{nth}"), &format!("checker-{nth}"), &"why ".repeat(5000))
        }),
    );
    let text = markdown(&report);
    assert!(text.len() < 8000 && text.contains("… and 40 more."), "{}", text.len());
}

#[test]
fn a_pass_states_what_it_could_have_missed() {
    let mut cells = compared(&["a"]);
    cells[0].changes.push(("response rate".to_owned(), change(0.94, Decision::Passed)));
    let text = markdown(&GateReport { runs: 9, cells, ..GateReport::default() });
    assert!(text.contains("fewer than 29 % of runs") && text.contains("92.00 % is not ruled out"), "{text}");
}

#[test]
fn a_finding_in_several_cells_of_a_target_is_said_once() {
    let issues = ["sim a · kill", "real a · pause"].map(|cell| new_violation(cell, "linearizable", "stale"));
    let text = markdown(&GateReport { issues: issues.into(), ..GateReport::default() });
    assert!(text.matches("stale").count() == 1 && text.contains("Also in `real a · pause`"), "{text}");
}

#[test]
fn a_test_that_has_no_report_links_to_its_directory() {
    let mut issue = new_violation("real kv", "harness", "n1 did not start");
    let GateIssue::NewFinding { finding, .. } = &mut issue else { panic!("{issue:?}") };
    finding.first.directory = Some("kv/7".to_owned());
    let report = GateReport { issues: vec![issue], results: "results".into(), ..GateReport::default() };
    let text = markdown(&report);
    assert!(text.contains("(<results/kv/7/>)"), "{text}");
}
