//! Compares the space–time diagram of a synthetic run, and its file for ShiViz, with the trace.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use ordalia_report::Reporter;
use ordalia_store::record::RunDirectory;
use serde_json::{Value, json};

use crate::packed::data;

const HOSTILE: &str = "</script><script>alert('x')</script>\n\"'&\u{2028}{}";

/// The start of the load, on the clock of the simulation.
const LOAD: u64 = 1_000_000;

/// Writes the files of a run with two nodes and one client. The history has the client's operations of the trace.
fn store(root: &Path, trace: &[Value]) -> RunDirectory {
    let info = json!({
        "format": 1, "version": "0", "binary": "0", "command": "ordalia sim --seed 1", "started": "now",
        "target": {"name": "t"}, "workload": "w", "seed": 1, "nodes": 2,
        "plan": {"engine": "sim", "target": "t", "concurrency": 1, "time-limit": "1ms"}, "faults": [], "proxied": false, "simulated": true,
        "deaths": [{"time": 900_000, "node": "n2", "how": "it panicked"}],
    });
    fs::write(root.join("run.json"), info.to_string()).unwrap();
    let mut history = String::new();
    for (index, event) in
        trace.iter().filter(|e| ["asked", "ended"].contains(&e["what"].as_str().unwrap())).enumerate()
    {
        let kind = if event["what"] == "asked" { "invoke" } else { "ok" };
        let time = event["at"].as_u64().unwrap() - LOAD;
        let line =
            json!({"index": index, "time": time, "process": 0, "type": kind, "f": "read", "value": null});
        history += &format!("{line}\n");
    }
    fs::write(root.join("history.jsonl"), history).unwrap();
    let lines: Vec<String> = trace.iter().map(Value::to_string).collect();
    fs::write(root.join("trace.jsonl"), lines.join("\n") + "\n").unwrap();
    RunDirectory::open(root).unwrap()
}

/// A trace in which both nodes start. In each round the first node sends two messages, of which one is lost, and the
/// second node traces an event. In every tenth round a client invokes an operation on the first node.
fn trace(rounds: u64, text: impl Fn(u64) -> String) -> Vec<Value> {
    let mut trace =
        vec![json!({"at": 5, "what": "up", "node": "n1"}), json!({"at": 6, "what": "up", "node": "n2"})];
    for round in 0..rounds {
        let at = LOAD + round * 1000;
        let first = round * 3;
        let second = round * 3 + 1;
        let call = round * 3 + 2;
        if round.is_multiple_of(10) {
            trace.push(json!({"at": at, "what": "asked", "node": "n1", "thread": 0, "call": call, "text": text(round)}));
            trace.push(json!({"at": at + 10, "what": "heard", "node": "n1", "call": call}));
        }
        for message in [first, second] {
            trace.push(json!({"at": at + 20, "what": "sent", "node": "n1", "to": "n2", "message": message, "text": text(round)}));
        }
        trace.push(json!({"at": at + 20, "what": "lost", "node": "n1", "to": "n2", "message": second}));
        trace.push(json!({"at": at + 120, "what": "received", "node": "n2", "from": "n1", "message": first}));
        trace.push(json!({"at": at + 130, "what": "traced", "node": "n2", "event": "become-leader", "detail": text(round)}));
        if round.is_multiple_of(10) {
            trace.push(
                json!({"at": at + 140, "what": "replied", "node": "n1", "call": call, "text": text(round)}),
            );
            trace.push(json!({"at": at + 150, "what": "ended", "thread": 0, "call": call, "outcome": "ok", "text": "1", "replied": true}));
        }
    }
    trace
}

/// Draws a run with this trace; returns the page and the file for ShiViz.
fn render(trace: &[Value]) -> (String, String) {
    let directory = tempfile::tempdir().unwrap();
    let run = store(directory.path(), trace);
    let index = fs::read_to_string(Reporter::default().render(&run).unwrap()).unwrap();
    assert!(index.contains("href=\"space-time.html\""), "the report should link to the diagram");
    let read = |file: &str| fs::read_to_string(run.report().join(file)).unwrap();
    (read("space-time.html"), read("shiviz.log"))
}

fn numbers(column: &Value) -> Vec<i64> {
    column.as_array().unwrap().iter().map(|number| number.as_i64().unwrap()).collect()
}

#[test]
fn the_page_agrees_with_the_trace() {
    let (page, _) = render(&trace(2, |round| format!("Vote(Vote {{ round: {round} }})")));
    let data = data(&page);
    assert_eq!((&data["lanes"], &data["nodes"]), (&json!(["n1", "n2", "client 0"]), &json!(2)));
    assert_eq!(data["kinds"], json!([{"name": "Vote", "count": 4, "quiet": false}]));
    // Up, up, invoked, arrived, sent, sent, received, traced, replied, completed; sent, sent, received, traced.
    assert_eq!(numbers(&data["events"]["mark"]), [0, 0, 9, 10, 4, 4, 5, 8, 11, 12, 4, 4, 5, 8]);
    assert_eq!(numbers(&data["events"]["lane"]), [0, 1, 2, 0, 0, 0, 1, 1, 0, 2, 0, 0, 1, 1]);
    assert_eq!(numbers(&data["events"]["at"])[..4], [5 - LOAD as i64, 1, LOAD as i64 - 6, 10]);
    let arrows = &data["arrows"];
    let calls = &data["calls"];
    assert_eq!(
        (numbers(&arrows["sent"]), numbers(&arrows["received"])),
        (vec![4, 5, 10, 11], vec![6, -1, 12, -1])
    );
    assert_eq!(
        (numbers(&arrows["delivery"]), numbers(&arrows["length"])),
        (vec![0, 3, 0, 3], vec![100, 0, 100, 0])
    );
    let ends = ["invoked", "arrived", "replied", "completed", "outcome"].map(|end| numbers(&calls[end])[0]);
    assert_eq!(ends, [2, 3, 8, 9, 0]);
}

#[test]
fn columns_store_times_as_differences() {
    let (page, _) = render(&trace(22, |_| "Vote".to_owned()));
    let data = data(&page);
    assert_eq!(numbers(&data["calls"]["start"]), [0, 10_000, 10_000]);
    assert_eq!(numbers(&data["calls"]["length"]), [150; 3]);
    assert_eq!(numbers(&data["arrows"]["start"])[..4], [20, 0, 1_000, 0]);
    let last: i64 = numbers(&data["events"]["at"]).iter().sum();
    assert_eq!((last, &data["end"]), (21_130, &json!(21_130)));
}

/// The vector clocks of the page's events, computed as in the script.
fn vectors(data: &Value) -> Vec<Vec<i64>> {
    let lanes = numbers(&data["events"]["lane"]);
    let mut known = vec![vec![0; 3]; 3];
    let columns: Vec<Vec<i64>> = data["events"]["vector"].as_array().unwrap().iter().map(numbers).collect();
    let rows = lanes.iter().enumerate().map(|(at, lane)| {
        let row = &mut known[*lane as usize];
        for (sum, column) in row.iter_mut().zip(&columns) {
            *sum += column[at];
        }
        row.clone()
    });
    rows.collect()
}

#[test]
fn clocks_follow_messages_requests_and_replies() {
    let (page, _) = render(&trace(2, |_| "Vote".to_owned()));
    let vectors = vectors(&data(&page));
    assert_eq!(vectors[3], [2, 0, 1], "the request arrived: the client's invocation is in its past");
    assert_eq!(vectors[6], [3, 2, 1], "a message was received: only events before its send are in its past");
    assert_eq!(
        vectors[9],
        [5, 0, 2],
        "the operation completed: n2 sent nothing back, so none of its events is in the past"
    );
    let lamport = numbers(&data(&page)["events"]["lamport"]);
    assert_eq!(lamport[..7], [1, 1, 1, 1, 1, 1, 3]);
}

#[test]
fn hostile_text_is_escaped() {
    let (page, log) = render(&trace(12, |_| HOSTILE.to_owned()));
    assert!(!page.contains("alert("));
    assert_eq!(page.matches("<script").count(), page.matches("</script>").count());
    assert!(
        data(&page)["texts"].as_array().unwrap().iter().any(|text| text.as_str().unwrap().contains("alert("))
    );
    assert_eq!(events(&log).len(), 2 + 12 * 4 + 2 * 4);
}

#[test]
fn the_page_loads_no_other_file() {
    let (page, _) = render(&trace(3, |_| "Vote".to_owned()));
    for forbidden in ["http://", "https://", "src=", "@import", "url("] {
        assert!(!page.contains(forbidden), "{forbidden}");
    }
}

#[test]
fn of_a_long_run_the_part_around_the_failure_is_drawn() {
    // The run has 11,000 rounds, and the node exits after 900.
    let (page, log) =
        render(&trace(11_000, |round| format!("Append {round} {}", "x".repeat((round % 300) as usize))));
    assert!(page.len() < 4_000_000, "{}", page.len());
    let data = data(&page);
    let start = data["start"].as_i64().unwrap();
    let end = data["end"].as_i64().unwrap();
    assert!(start <= 0 && end > 900_000, "{start} {end}");
    let count = numbers(&data["events"]["at"]).len();
    assert_eq!(count, 40_000);
    assert!(
        page.contains("40,000 of its 48,402 events are shown"),
        "the page should say that events are left out"
    );
    assert!(page.contains("Initial view: the unexpected exit of n2"));
    assert!(numbers(&data["arrows"]["start"]).len() < 20_100);
    assert_eq!(events(&log).len(), 3_000);
}

#[test]
fn a_damaged_trace_is_listed_and_the_report_is_drawn() {
    let directory = tempfile::tempdir().unwrap();
    let run = store(directory.path(), &trace(2, |_| "Vote".to_owned()));
    fs::write(run.trace(), "{\"at\": 1, \"what\": \"up\"}\n{}\n").unwrap();
    let index = fs::read_to_string(Reporter::default().render(&run).unwrap()).unwrap();
    assert!(index.contains("trace.jsonl cannot be read") && index.contains("trace.jsonl:1"));
    assert!(!run.report().join("space-time.html").exists() && !index.contains("space-time.html"));
}

/// Parses a file for ShiViz as its expression `(?<event>.*)\n(?<host>\S*) (?<clock>{.*})` does.
fn events(log: &str) -> Vec<(String, BTreeMap<String, u64>)> {
    // A dot in the expression matches any character except these.
    let lines: Vec<&str> = log.split(['\n', '\r', '\u{2028}', '\u{2029}']).collect();
    assert_eq!(lines[0], r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})");
    assert_eq!((lines[1], lines.last()), ("", Some(&"")));
    let pairs = lines[2..lines.len() - 1].chunks(2).map(|pair| {
        let [_, stamp] = pair else { panic!("an event of one line: {pair:?}") };
        let (host, clock) = stamp.split_once(' ').unwrap();
        assert!(
            !host.contains(char::is_whitespace) && clock.starts_with('{') && clock.ends_with('}'),
            "{stamp}"
        );
        (host.to_owned(), serde_json::from_str(clock).unwrap())
    });
    pairs.collect()
}

#[test]
fn clocks_in_the_shiviz_file_have_no_gaps() {
    for rounds in [1, 40, 800] {
        let (_, log) = render(&trace(rounds, |round| format!("Vote {{ round: {round} }}")));
        let mut own: BTreeMap<String, u64> = BTreeMap::new();
        let found = events(&log);
        assert!(!found.is_empty());
        for (host, clock) in found {
            let count = own.entry(host.clone()).or_default();
            *count += 1;
            assert_eq!(clock[&host], *count, "{host} should count its own events from 1");
            assert!(
                clock.iter().all(|(other, seen)| own.get(other).is_some_and(|all| seen <= all)),
                "{clock:?}"
            );
        }
    }
}
