//! Draws a synthetic run, complete and with missing files, and checks the report.

use std::fs;
use std::path::Path;

use ordalia_report::Reporter;
use ordalia_store::record::RunDirectory;

use crate::synthetic;

const SECTIONS: [&str; 10] =
    ["verdict", "violation", "why", "settings", "plots", "leaders", "nodes", "links", "faults", "operations"];

/// Draws the run and returns its page.
fn page(run: &RunDirectory) -> String {
    fs::read_to_string(Reporter::default().render(run).unwrap()).unwrap()
}

/// Checks that every element is closed, in the right order. `void` elements have no end tag in HTML.
fn assert_balanced(text: &str, void: &[&str]) {
    let mut open: Vec<&str> = Vec::new();
    let mut rest = text;
    while let Some(at) = rest.find('<') {
        rest = &rest[at + 1..];
        let end = rest.find('>').expect("a tag without an end");
        let tag = &rest[..end];
        assert!(!tag.contains('<'), "a stray <: {tag}");
        let name = tag.trim_start_matches('/').split([' ', '/', '\n']).next().unwrap_or_default();
        if let Some(closed) = tag.strip_prefix('/') {
            assert_eq!(open.pop(), Some(closed.trim()), "…{}", rest[..rest.len().min(80)].escape_debug());
        } else if !tag.starts_with(['!', '?']) && !tag.ends_with('/') && !void.contains(&name) {
            open.push(name);
        }
        // Scripts and styles contain no markup.
        if ["script", "style"].contains(&tag) {
            rest = &rest[rest.find("</").unwrap_or(0)..];
        }
    }
    assert!(open.is_empty(), "never closed: {open:?}");
}

fn svg_files(run: &RunDirectory) -> Vec<String> {
    let files = fs::read_dir(run.report()).unwrap().map(|entry| entry.unwrap().path());
    let svg = files.filter(|path| path.extension().is_some_and(|extension| extension == "svg"));
    svg.map(|path| fs::read_to_string(path).unwrap()).collect()
}

fn remove(path: &Path) {
    fs::remove_file(path).unwrap();
}

#[test]
fn the_page_of_a_complete_run_has_all_sections_and_plots() {
    let directory = tempfile::tempdir().unwrap();
    let run = synthetic::write(directory.path());
    let page = page(&run);
    assert_balanced(&page, &["meta", "link", "br"]);
    let positions: Vec<usize> =
        SECTIONS.iter().map(|id| page.find(&format!("id=\"{id}\"")).expect(id)).collect();
    assert!(positions.is_sorted(), "the sections are out of order: {positions:?}");
    assert!(page.contains("invalid") && page.contains("cas-register") && page.contains("--seed 42"));
    assert!(page.contains("intended start") && page.contains("not observed</td>"));
    assert!(!page.contains("incomplete"), "no file of this run is missing");
    assert!(page.len() < 3_000_000, "{}", page.len());
    let plots = svg_files(&run);
    assert_eq!(plots.len(), 6);
    for plot in &plots {
        assert_balanced(plot, &[]);
        assert!(!plot.contains("var(--"));
    }
    // The picture of the finding has no faults, because none is suspected.
    assert_eq!(plots.iter().filter(|plot| plot.contains("partition halves")).count(), 5);
}

#[test]
fn the_page_loads_no_other_file() {
    let directory = tempfile::tempdir().unwrap();
    let page = page(&synthetic::write(directory.path()));
    for reference in [" src=", "@import", "url(", "href=\"http", "<link"] {
        assert!(!page.contains(reference), "{reference}");
    }
}

#[test]
fn hostile_text_is_escaped() {
    let directory = tempfile::tempdir().unwrap();
    let run = synthetic::write(directory.path());
    let page = page(&run);
    assert!(!page.contains(synthetic::HOSTILE) && !page.contains("<script>alert"));
    assert!(page.contains("&lt;script&gt;alert"), "the hostile text should be shown, escaped");
    assert_eq!(page.matches("<script").count(), 1);
    for plot in svg_files(&run) {
        assert!(!plot.contains("<script"));
    }
}

#[test]
fn missing_files_are_listed() {
    let directory = tempfile::tempdir().unwrap();
    let run = synthetic::write(directory.path());
    for path in [run.verdict(), run.links(), run.faults(), run.status()] {
        remove(path.path());
    }
    let history = fs::read_to_string(run.history()).unwrap();
    fs::write(run.history(), &history[..history.len() - 30]).unwrap();
    let page = page(&run);
    assert_balanced(&page, &["meta"]);
    for text in
        ["not judged", "verdict.json is missing", "links.json is missing", "history.jsonl is incomplete"]
    {
        assert!(page.contains(text), "{text}");
    }
    assert!(page.contains("latency-raw.svg") && !page.contains("id=\"violation\""));
    assert!(Reporter::default().summary(&run).starts_with("verdict     none"));
}

#[test]
fn damaged_files_are_listed_and_the_rest_is_drawn() {
    let directory = tempfile::tempdir().unwrap();
    let run = synthetic::write(directory.path());
    fs::write(run.run_json(), "{").unwrap();
    fs::write(run.verdict(), "[]").unwrap();
    fs::write(run.history(), "x\n").unwrap();
    let page = page(&run);
    assert_balanced(&page, &["meta"]);
    for text in [
        "run.json cannot be read",
        "verdict.json cannot be read",
        "history.jsonl:1",
        "No operations were recorded",
    ] {
        assert!(page.contains(text), "{text}");
    }
    assert!(page.contains("leaders.svg"));
}

#[test]
fn a_damaged_history_is_drawn_up_to_the_first_invalid_event() {
    let directory = tempfile::tempdir().unwrap();
    let run = synthetic::write(directory.path());
    let history = fs::read_to_string(run.history()).unwrap();
    let mut lines: Vec<String> = history.lines().map(str::to_owned).collect();
    let at = 2_000;
    lines[at] = format!(r#"{{"index":{at},"time":1,"process":0,"type":"invoke","f":"read","value":null}}"#);
    fs::write(run.history(), lines.join("\n")).unwrap();
    let page = page(&run);
    assert!(page.contains("event 2000: time 1 ns is before"));
    assert!(page.contains("latency-raw.svg"));
}

#[test]
fn an_empty_run_has_a_page() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("run.json"), "{}").unwrap();
    fs::write(directory.path().join("history.jsonl"), "").unwrap();
    let run = RunDirectory::open(directory.path()).unwrap();
    assert_balanced(&page(&run), &["meta"]);
    assert!(Reporter::default().summary(&run).contains("0 ok, 0 fail, 0 info"));
}

#[test]
fn the_summary_has_verdict_latency_recovery_and_report() {
    let directory = tempfile::tempdir().unwrap();
    let run = synthetic::write(directory.path());
    let text = Reporter::default().summary(&run);
    let starts: Vec<&str> = text.lines().map(|line| line.split("  ").next().unwrap()).collect();
    assert!(text.starts_with("verdict     INVALID: stale-read (linearizable)\nexpected"), "{text}");
    assert_eq!(text.matches("had been overwritten").count(), 1, "{text}");
    for line in ["operations", "latency", "recovery", "report"] {
        assert!(starts.contains(&line), "{text}");
    }
    // One of the seven faults had no effect.
    assert!(text.contains("recovery    within 224 ms") && text.contains("measured after 5 faults"), "{text}");
    assert!(!starts.contains(&"minimal"), "{text}");
    fs::write(run.minimal(), "").unwrap();
    assert!(Reporter::default().summary(&run).contains("minimal.jsonl\nreport "));
    assert!(page(&run).contains("href=\"../minimal.jsonl\""));
}
