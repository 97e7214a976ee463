//! Tests of the Markdown summary.

use super::*;
use crate::gate::fixtures::new_violation;
use crate::gate::metric::Metric;
use crate::gate::noise::MetricRegression;

#[test]
fn the_summary_says_what_is_wrong_where_and_how_to_repeat_it() {
    let mut found = GateReport {
        cells: vec!["sim raft-kv · register".into(), "real raft-kv".into()],
        compared: 5,
        done: 23,
        planned: 25,
        ..GateReport::default()
    };
    found.concerns.push(new_violation("sim raft-kv · register", "linearizable", "key k9: <b>stale</b> read"));
    let worsening = MetricRegression { before: 0.95, now: 0.8, allowed: 0.03 };
    let cell = "real raft-kv".to_owned();
    let metric = Metric::ResponseRate;
    found.concerns.push(GateIssue::Worse {
        cell,
        metric,
        seed: None,
        worsening,
        may_be_load: false,
        reproduce: None,
    });
    assert_eq!(markdown(&found), include_str!("two_regressions.md"));
}

#[test]
fn the_summary_is_short() {
    let mut found = GateReport::default();
    found.concerns.extend(
        (0..50).map(|nth| {
            new_violation(&format!("sim t{nth}"), &format!("checker-{nth}"), &"why ".repeat(5000))
        }),
    );
    let text = markdown(&found);
    assert!(text.len() < 8000 && text.contains("… and 40 more."), "{}", text.len());
}

#[test]
fn without_concerns_the_summary_has_two_lines() {
    let text =
        markdown(&GateReport { done: 3, planned: 3, cells: vec!["a".into()], ..GateReport::default() });
    assert_eq!(
        text,
        "## Ordalia: no regression\n\n3 of 3 runs across 1 cell; no metrics were compared. The runs took 0 s.\n"
    );
}

#[test]
fn a_finding_in_several_cells_of_a_target_is_said_once() {
    let concerns =
        ["sim a · kill", "real a · pause"].map(|cell| new_violation(cell, "linearizable", "stale"));
    let text = markdown(&GateReport { concerns: concerns.into(), ..GateReport::default() });
    assert!(text.matches("stale").count() == 1 && text.contains("Also in `real a · pause`"), "{text}");
}

#[test]
fn a_test_that_has_no_report_links_to_its_directory() {
    let mut concern = new_violation("real kv", "harness", "n1 did not start");
    let GateIssue::NewFinding { finding, .. } = &mut concern else { panic!("{concern:?}") };
    finding.first.directory = Some("kv/7".to_owned());
    let report = GateReport { concerns: vec![concern], results: "results".into(), ..GateReport::default() };
    let text = markdown(&report);
    assert!(text.contains("(<results/kv/7/>)"), "{text}");
}
