//! Draws synthetic rounds, and compares the plots with them.

use std::fs;

use ordalia_history::verdict::{Budget, Checker, History, Judgement, TestVerdict, Verdict};
use ordalia_history::{Event, EventType};
use ordalia_report::Reporter;
use ordalia_store::record::{RunDirectory, write_json};
use ordalia_workloads::sensors::checkers;
use serde_json::{Value, json};

use crate::sections::synthetic;
use crate::sections::synthetic::HistoryBuilder;

/// Draws a history; returns the page, the plot, and the detailed plot if there is one.
fn drawn(events: &[Event], verdict: Option<&TestVerdict>) -> (String, String, Option<String>) {
    let directory = tempfile::tempdir().unwrap();
    let run = synthetic::write(directory.path(), events);
    if let Some(verdict) = verdict {
        write_json(&run.verdict(), verdict).unwrap();
    }
    let page = fs::read_to_string(
        Reporter { sections: ordalia_workloads::SECTIONS, ..Reporter::default() }.render(&run).unwrap(),
    )
    .unwrap();
    let file = |run: &RunDirectory, name: &str| fs::read_to_string(run.report().join(name)).ok();
    let whole = file(&run, "rounds.svg");
    let close = file(&run, "rounds-close.svg");
    (page, whole.unwrap_or_default(), close)
}

/// The SVG group with a class.
fn group<'a>(svg: &'a str, class: &str) -> &'a str {
    let start = svg.find(&format!("<g class=\"{class}\"")).expect(class);
    let mut depth = 0;
    let mut at = start;
    loop {
        let next = at + svg[at..].find("<").unwrap();
        depth += i32::from(svg[next..].starts_with("<g ") || svg[next..].starts_with("<g>"));
        depth -= i32::from(svg[next..].starts_with("</g>"));
        at = next + 1;
        if depth == 0 {
            return &svg[start..next];
        }
    }
}

/// How often an element is in a group.
fn count(svg: &str, class: &str, element: &str) -> usize {
    group(svg, class).matches(&format!("<{element} ")).count()
}

/// A verdict with a violation in round 7.
fn verdict() -> TestVerdict {
    let mut means = Judgement::new(Verdict::Valid);
    means.broken("wrong-mean", "round 7: the API recorded 21.65, but the mean of the values is 21.25");
    means.detail("locations", json!([{"round": 7, "sensor": "n4"}]));
    TestVerdict::compose([("means".to_owned(), means)].into())
}

#[test]
fn each_activity_and_pass_is_drawn() {
    let (page, svg, close) = drawn(&synthetic::five(), Some(&verdict()));
    // Twelve rounds of five sensors, without n2 in round 6; n5 measured in round 9 and did not pass.
    assert_eq!(count(&svg, "measuring", "rect"), 59);
    assert_eq!(count(&svg, "waiting", "rect"), 58);
    assert_eq!(count(&svg, "passed", "rect"), 58);
    // n2 crashed while it measured, and the history ends while n1 measures; n5 lost its session while it waited.
    assert_eq!((count(&svg, "measuring-undone", "rect"), count(&svg, "waiting-undone", "rect")), (2, 1));
    assert_eq!(count(&svg, "cut-short", "path"), 2);
    assert!(group(&svg, "passed").contains("n3 passed round 4 at 3.238 s, counter 23"));
    assert!(group(&svg, "measuring").contains("n1, round 1: measured 21.75, from 0.104 s to 0.557 s"));
    assert!(
        group(&svg, "measuring-undone")
            .contains("n2, round 6: measured until it crashed, from 4.108 s to 4.600 s")
    );
    assert!(close.is_none(), "twelve rounds need no detailed plot");
    assert!(page.contains("id=\"rounds\"") && page.contains("href=\"#rounds\""));
    assert!(page.contains("No client operations were recorded."), "node events are not client operations");
}

#[test]
fn leaders_releases_and_absences_are_drawn() {
    let (_, svg, _) = drawn(&synthetic::five(), None);
    let leaders = group(&svg, "leader");
    assert!(leaders.contains("n2 is the leader in epoch 1, from 0.060 s to 4.600 s"), "{leaders}");
    assert!(leaders.contains("n4 is the leader in epoch 2, from 5.500 s to"), "{leaders}");
    assert_eq!((count(&svg, "leader", "rect"), count(&svg, "leadership", "path")), (2, 2));
    assert_eq!((count(&svg, "release", "path"), count(&svg, "released-by", "circle")), (12, 12));
    assert_eq!(count(&svg, "round", "text"), 12);
    let absent = group(&svg, "absent");
    assert!(absent.contains("n2: down, from 4.600 s to 5.420 s"), "{absent}");
    assert!(absent.contains("n5: without a session, from 9.250 s to 9.600 s"), "{absent}");
    assert!(absent.contains("n5: its session expired at 9.250 s"), "{absent}");
    assert!(svg.contains("partition n5 | n1 n2 n3 n4") && svg.contains("kill n2"));
}

#[test]
fn means_and_configuration_are_drawn() {
    let (page, svg, _) = drawn(&synthetic::five(), None);
    assert_eq!((count(&svg, "true-mean", "path"), count(&svg, "attempt", "path")), (12, 1));
    let classes = ["same", "differs", "repeated", "unreleased"];
    let found = classes.map(|class| svg.matches(&format!("<circle class=\"{class}\"")).count());
    assert_eq!(found, [11, 1, 1, 0]);
    assert!(svg.contains("round 7: 21.4 instead of 21</text>"), "{}", group(&svg, "recorded-mean"));
    assert!(page.contains("round 7 <strong>21.4</strong> instead of 21"));
    assert_eq!(count(&svg, "change", "path"), 11);
    // The first label has the name, and leaves no room for that of the second value.
    assert!(svg.contains(">sampling_period_ms = ") && svg.contains(">soon rejected</text>"));
    assert!(svg.contains("sampling_period_ms = soon rejected by n1 at 6.200 s"));
}

#[test]
fn only_violations_in_the_details_are_marked() {
    let (page, marked, _) = drawn(&synthetic::five(), Some(&verdict()));
    assert_eq!((count(&marked, "marked-round", "rect"), count(&marked, "marked", "rect")), (1, 2));
    assert!(page.contains("<strong class=\"bad\">round 7</strong> (means)"));
    // The same reasons without details mark nothing.
    let mut silent = verdict();
    for judgement in silent.checkers.values_mut() {
        let findings = std::mem::take(&mut judgement.findings);
        *judgement = Judgement::new(judgement.valid);
        judgement.findings = findings;
    }
    let (_, bare, _) = drawn(&synthetic::five(), Some(&silent));
    assert_eq!((count(&bare, "marked-round", "rect"), count(&bare, "marked", "rect")), (0, 0));
}

/// The findings of a real checker are marked too.
#[test]
fn findings_of_a_checker_are_marked() {
    let events = synthetic::five();
    let history = History::new(events.clone()).unwrap();
    let means = checkers::MeansChecker.check(&history, &Budget::default());
    assert_eq!(means.valid, Verdict::Invalid, "{:?}", means.reasons());
    let verdict = TestVerdict::compose([("means".to_owned(), means)].into());
    let (page, marked, _) = drawn(&events, Some(&verdict));
    assert!(page.contains("<strong class=\"bad\">round 7</strong> (means)"));
    assert_eq!(count(&marked, "marked-round", "rect"), 1);
    // The measuring and the waiting of the leader in this round.
    assert_eq!(count(&marked, "marked", "rect"), 2);
}

#[test]
fn a_minute_of_thirty_sensors_has_a_detailed_plot() {
    let (page, whole, close) = drawn(&synthetic::many(30, 60, 1_000), None);
    assert_eq!(count(&whole, "passed", "rect"), 1_800);
    assert!(whole.len() < 1_500_000, "{}", whole.len());
    let close = close.unwrap();
    // Four rounds before and after the longest, which is round 30.
    assert_eq!(count(&close, "release", "path"), 9);
    assert!(close.contains("n7 passed round 30 at") && !close.contains("passed round 35 at"));
    let passed = group(&close, "passed");
    assert!((26..=34).all(|round| passed.matches(&format!("passed round {round} ")).count() == 30));
    assert!(page.contains("Round 30 (it took the longest) and the rounds around it."));
}

#[test]
fn the_plot_of_two_hundred_sensors_stays_small() {
    let (page, whole, close) = drawn(&synthetic::many(200, 100, 600), None);
    assert!(whole.len() < 3_000_000, "{}", whole.len());
    assert_eq!(count(&whole, "passed", "path"), 200);
    assert!(group(&whole, "passed").contains("n200: passed 100 rounds, from 1 to 100"));
    let close = close.unwrap();
    assert!(close.len() < 1_000_000, "{}", close.len());
    assert!(close.contains("n7 passed round 50 at"), "the late sensor should be drawn");
    assert!(page.contains("Showing 40 of 200 sensors"));
}

#[test]
fn the_detailed_plot_shows_the_violation() {
    let mut verdict = verdict();
    for judgement in verdict.checkers.values_mut() {
        judgement.detail("locations", json!([{"round": 33}]));
    }
    let (page, whole, close) = drawn(&synthetic::many(6, 40, 500), Some(&verdict));
    assert_eq!(count(&whole, "marked-round", "rect"), 1);
    assert!(page.contains("Round 33 (it contains a violation) and the rounds around it."));
    let close = close.unwrap();
    assert!(close.contains("n6 passed round 33 at") && !close.contains("n6 passed round 20 at"));
}

#[test]
fn events_with_an_unexpected_format_are_counted_and_omitted() {
    let mut builder = HistoryBuilder::new();
    builder.round(1, 1, 10, 20, 40);
    builder.release(1, 1, 1, &[1], 35, 0.0);
    let wrong: [(&str, Value); 13] = [
        ("measure", Value::Null),
        ("measure", json!({"sensor": "n1", "round": -1, "value": 2})),
        ("measure", json!({"sensor": "n1", "round": 2, "value": "warm"})),
        ("measure", json!({"sensor": "n1", "round": 2, "value": 1e300})),
        ("wait", json!({"sensor": 7, "round": 1})),
        ("increment", json!({"sensor": "n1", "round": 1, "total": []})),
        ("lead", json!({"sensor": "n1", "epoch": "first"})),
        ("post", json!({"sensor": "n1", "epoch": 1, "round": 1})),
        ("release", json!({"sensor": "n1", "epoch": 1, "round": 1, "values": {"n1": null}})),
        ("session", json!({"sensor": "n1", "state": "lost"})),
        ("configured", json!([1, 2])),
        ("posted", json!({"round": 1, "mean": 3, "first": "yes"})),
        ("posted", json!("<script>")),
    ];
    for (at, (f, value)) in wrong.iter().enumerate() {
        builder.operation(f, 100 + at as u64, 100 + at as u64, EventType::Ok, Value::Null, value.clone());
    }
    let (page, svg, _) = drawn(&builder.history(), None);
    assert!(page.contains("unexpected format: 13 events"), "all of them should be counted");
    assert_eq!((count(&svg, "measuring", "rect"), count(&svg, "passed", "rect")), (1, 1));
    assert_eq!(svg.matches("<circle class=\"same\"").count(), 1);
}

#[test]
fn hostile_names_and_extreme_numbers_are_drawn_as_text() {
    let mut builder = HistoryBuilder::new();
    let name = "<script>alert(\"x\")</script>\u{0}";
    let far = json!({"sensor": name, "round": u64::MAX, "value": -1e12});
    builder.operation("measure", 0, 18_000_000_000, EventType::Ok, far.clone(), far.clone());
    builder.operation("wait", 5, 6, EventType::Info, far.clone(), far.clone());
    builder.event("lead", 7, json!({"sensor": name, "epoch": u64::MAX}));
    builder.event("configured", 8, json!({"sensor": name, "name": name, "value": [name]}));
    let values =
        json!({"sensor": name, "epoch": 0, "round": u64::MAX, "values": {name: 1e12}, "expected": 3});
    builder.operation("release", 9, 9, EventType::Fail, values.clone(), values);
    builder.event("posted", 9, json!({"round": u64::MAX, "mean": -1e12, "first": true, "sensor": name}));
    let (page, svg, _) = drawn(&builder.history(), None);
    assert!(!svg.contains("<script") && !page.contains("<script>alert"));
    assert!(
        svg.contains("&lt;script") && !svg.contains('\u{0}') && !svg.contains("NaN") && !svg.contains("inf")
    );
}

#[test]
fn a_history_without_measuring_has_no_rounds() {
    let mut builder = HistoryBuilder::new();
    builder.event("session", 3, json!({"sensor": "n1", "state": "opened"}));
    builder.event("lead", 4, json!({"sensor": "n1", "epoch": 1}));
    let (page, svg, close) = drawn(&builder.history(), None);
    assert!(!page.contains("id=\"rounds\"") && svg.is_empty() && close.is_none());
}

#[test]
#[ignore = "writes plots to look at: ROUNDS_OUT=directory cargo test -p ordalia-workloads rounds -- --ignored"]
fn plots_to_look_at() {
    let Some(out) = std::env::var_os("ROUNDS_OUT").map(std::path::PathBuf::from) else { return };
    for (name, events, verdict) in [
        ("five", synthetic::five(), Some(verdict())),
        ("thirty", synthetic::many(30, 60, 1_000), None),
        ("twohundred", synthetic::many(200, 100, 600), None),
    ] {
        let root = out.join(name);
        fs::create_dir_all(&root).unwrap();
        let run = synthetic::write(&root, &events);
        if let Some(verdict) = verdict {
            write_json(&run.verdict(), &verdict).unwrap();
        }
        Reporter { sections: ordalia_workloads::SECTIONS, ..Reporter::default() }.render(&run).unwrap();
    }
}
