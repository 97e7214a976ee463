//! The page of one run, which may still be in progress. Only the ends of its files are read.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia::results::StoredRun;
use ordalia::run::info_of;
use ordalia_history::FaultPhase;
use ordalia_history::verdict::text::{shorten, time};
use ordalia_history::verdict::{TestVerdict, Verdict};
use ordalia_judge::Coverage;
use ordalia_report::FindingSummary;
use ordalia_store::record::{DirectoryLock, FaultRecord, RunDirectory, StatusSample, last_lines, read_json};
use serde::de::DeserializeOwned;

use super::layout::{encoded, frame, pill, table};
use super::{Page, Problem, QueryParameters, Site, history};

pub(super) const STATES: [&str; 6] = ["invalid", "unknown", "valid", "running", "unfinished", "damaged"];

/// The state of a run: one of the [`STATES`].
pub(super) fn state(site: &Site, run: &StoredRun) -> &'static str {
    if !site.is_safe(&run.root) {
        return "damaged";
    }
    match run.verdict() {
        Some(Verdict::Invalid) => "invalid",
        Some(Verdict::Unknown) => "unknown",
        Some(Verdict::Valid) => "valid",
        None if DirectoryLock::is_held(&run.root) => "running",
        None if run.file("verdict.json").exists() => "damaged",
        None => "unfinished",
    }
}

/// The finding of an invalid run that has a report.
pub(super) fn story(site: &Site, run: &StoredRun) -> Option<FindingSummary> {
    let story: FindingSummary = read_json(&run.file(FindingSummary::FILE), "a finding").ok()?;
    if state(site, run) == "invalid" { Some(story) } else { None }
}

pub(super) fn page(site: &Site, query: &QueryParameters) -> Page {
    let run = site.run(query.text("name"))?;
    let events = last_lines(&run.file("history.jsonl"), u64::MAX, 10).unwrap_or_default();
    let content = html! {
        div id=(if DirectoryLock::is_held(&run.root) { "live" } else { "ended" }) {
            (head(site, &run))
            h2 { "Nodes" }
            (nodes(&run))
            h2 { "Recent faults" }
            (faults(&run))
            @if !events.is_empty() { h2 { "Recent events" } (history::rows(&events, history::clients(&run))) }
        }
    };
    Ok(frame(&run.name, &content))
}

/// The verdict with its reasons or what is wrong with the run, and the links to its pages.
pub(super) fn head(site: &Site, run: &StoredRun) -> Markup {
    let info =
        RunDirectory::open(&run.root).map_err(Problem::from).and_then(|directory| Ok(info_of(&directory)?));
    let state = state(site, run);
    let verdict = read_json::<TestVerdict>(&run.file("verdict.json"), "a verdict");
    let pages = [("index", "Report"), ("linearization", "Timeline"), ("space-time", "Space–time diagram")];
    html! {
        p.links {
            (pill(state))
            @for (file, title) in pages { (link(run, &format!("report/{file}.html"), title)) }
            a href={ "/history?name=" (encoded(&run.name)) } { "History" }
        }
        @match (story(site, run), verdict, state) {
            (Some(story), ..) => section.verdict.invalid { (story) },
            (_, Ok(verdict), _) => (summary(&verdict)),
            (.., "running") => p.quiet { "This page updates as the run progresses." },
            (.., "unfinished") => p.missing { "The run ended without a verdict. Use " code { "results report" } " to check what was recorded." },
            (_, Err(error), _) => p.missing { (error) },
        }
        @match info {
            Ok(info) => {
                @if info.version != env!("CARGO_PKG_VERSION") { p.missing { "Version " (info.version) " recorded this run." } }
                @let id = format!("command of {}", run.name);
                div.command { code id=(id) { (info.command) } button type="button" data-copy=(id) { "copy" } }
            },
            Err(Problem(_, why)) => p.missing { (why) },
        }
    }
}

/// Why a run is not valid, and what it has tested.
fn summary(verdict: &TestVerdict) -> Markup {
    let passed = verdict.checkers.iter().filter(|(_, judgement)| judgement.valid == Verdict::Valid);
    let passed = Vec::from_iter(passed.map(|(name, _)| name.as_str())).join(", ");
    let tested = Coverage::from_verdict(verdict).map(|coverage| coverage.tested().join("; "));
    html! {
        @for (name, judgement) in &verdict.checkers {
            @if let Some(reason) = judgement.main_finding() { p.reason { b { (name) } ": " (shorten(&reason.to_string(), 500)) } }
        }
        @if !passed.is_empty() { p.reason { b { "Passed" } ": " (passed) } }
        @if let Some(tested) = tested.filter(|tested| !tested.is_empty()) { p.reason { b { "Tested" } ": " (tested) } }
    }
}

/// A link to a file of the run. Empty if there is no such file.
fn link(run: &StoredRun, file: &str, title: &str) -> Markup {
    html! { @if run.file(file).is_file() { a href={ "/files/" (encoded(&run.name)) "/" (file) } { (title) } } }
}

/// The last records of a file. A half-written last line is ignored.
fn last<T: DeserializeOwned>(run: &StoredRun, file: &str, lines: usize) -> Vec<T> {
    last_lines(&run.file(file), u64::MAX, lines)
        .unwrap_or_default()
        .iter()
        .filter_map(|line| serde_json::from_str(line).ok())
        .collect()
}

fn nodes(run: &StoredRun) -> Markup {
    let newest: BTreeMap<_, _> = last::<StatusSample>(run, "status.jsonl", 200)
        .into_iter()
        .map(|sample| (sample.node, sample))
        .collect();
    let rows = newest.into_values().map(|StatusSample { time: at, node, status, .. }| {
        html! {
            th scope="row" { (node) }
            td { (status.as_ref().map_or("no response", |status| &status.role)) }
            td { @if let Some(term) = status.and_then(|status| status.term) { (term) } }
            td { (time(at)) }
            td { (link(run, &format!("nodes/{node}/log"), &format!("{node} log"))) }
        }
    });
    table("nodes", &["node", "role", "term", "at", "log"], rows)
}

fn faults(run: &StoredRun) -> Markup {
    let mut records = last::<FaultRecord>(run, "faults.jsonl", 12);
    records.retain(|record| matches!(record.phase, FaultPhase::Started | FaultPhase::Healed));
    let row = |record: &FaultRecord| html! { td { (time(record.time)) } td { @if record.phase == FaultPhase::Healed { "healed: " } (record.label) } };
    table("faults", &["time", "fault"], records.iter().map(row))
}
