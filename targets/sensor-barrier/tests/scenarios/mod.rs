//! Golden scenarios, one per file.
//!
//! Lines that begin with `>` are commands. The expected events follow the last command, timestamped in ms since the
//! load began. Every message takes half a millisecond. Set `UPDATE_GOLDEN=1` to regenerate the files.
//!
//! | command | effect |
//! |---|---|
//! | `> sensors 3 option=value` | starts an ensemble on n1 to n3, and three sensors numbered from n4 |
//! | `> at 500 for 3000 kill n4` | kills (or pauses) this node and restarts (or resumes) it 3000 ms later |
//! | `> at 500 configure api_url VALUE` | a client changes a setting |
//! | `> play 2000`, `> show 1000 2000` | sets the run's duration, and the time range to print |

use std::fmt::Write as _;

use ordalia_history::{Event, EventType, Process};
use ordalia_node::Value;
use ordalia_sim::testing::golden;
use serde_json::json;

use crate::simulation::Simulation;

/// Runs a script with the given planted bugs, and returns its transcript.
fn play(script: &str, bugs: &[&str]) -> String {
    let mut simulation = Simulation::new(6);
    simulation.bugs = bugs.iter().map(|bug| (*bug).to_owned()).collect();
    let mut from = 0;
    let mut until = u64::MAX;
    let mut transcript = String::new();
    for line in script.lines().take_while(|line| line.is_empty() || line.starts_with(['>', '#'])) {
        writeln!(transcript, "{line}").unwrap();
        let words: Vec<&str> = line.trim_start_matches('>').split_whitespace().collect();
        let number = |word: &str| word.parse::<u64>().unwrap();
        match words[..] {
            _ if !line.starts_with('>') => {}
            ["sensors", count, ref settings @ ..] => {
                simulation.nodes = 3 + count.parse::<u16>().unwrap();
                let pairs = settings.iter().map(|word| word.split_once('=').unwrap());
                simulation.options = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
            }
            ["at", at, "for", span, kind, node] => simulation.faults.push(json!({
                "id": simulation.faults.len(), "at_ms": number(at), "for_ms": number(span), "kind": kind,
                "targets": {"nodes": [node]},
            })),
            ["at", at, "configure", name, ref value @ ..] => {
                let value = serde_json::from_str(&value.join(" ")).unwrap();
                simulation.setting_changes.push((number(at), name.to_owned(), value));
            }
            ["play", span] => simulation.duration_ms = number(span),
            ["show", first, last] => (from, until) = (number(first), number(last)),
            _ => panic!("unknown command {line:?}"),
        }
    }
    let shown = (from * 1_000_000)..=(until.min(simulation.duration_ms) * 1_000_000);
    for event in simulation.run().iter().filter(|event| shown.contains(&event.time)) {
        if let Some(text) = describe(event) {
            writeln!(transcript, "{:5} {text}", event.time / 1_000_000).unwrap();
        }
    }
    transcript
}

/// Formats an event for the transcript. Returns `None` for events that would be redundant.
fn describe(event: &Event) -> Option<String> {
    let value = &event.value;
    let node = event.node.as_ref().map_or("unknown", |node| node.as_str());
    let who = value["sensor"].as_str().unwrap_or(node);
    let round = &value["round"];
    let why = event.error.as_ref().map_or(String::new(), |error| format!(" ({})", error.kind));
    let is_crash = event.error.as_ref().is_some_and(|error| error.kind == "crashed");
    Some(match (event.f.as_str(), event.kind) {
        _ if is_crash => format!("{who} crashed during its {}", event.f),
        ("measure", EventType::Ok) => format!("{who} measured {} in round {round}", value["value"]),
        ("measure", EventType::Invoke) => format!("{who} starts to measure in round {round}"),
        ("wait", EventType::Ok) => format!("{who} passes the barrier of round {round}"),
        ("increment", EventType::Ok) => {
            format!("{who} increments the counter to {} after round {round}", value["total"])
        }
        ("measure" | "wait" | "increment", EventType::Fail | EventType::Info) => {
            format!("{who}: {} of round {round} not confirmed{why}", event.f)
        }
        ("lead", EventType::Ok) if value["ended"] == true => format!("{who} is no longer the leader"),
        ("lead", EventType::Ok) => format!("{who} becomes leader"),
        ("session", EventType::Ok) => format!("{who}: session {}", value["state"].as_str()?),
        ("post", EventType::Invoke) => {
            let mean = &value["mean"];
            let attempt = &value["attempt"];
            format!("{who} posts {mean}, the mean of round {round}, attempt {attempt}: {}", value["values"])
        }
        ("post", EventType::Ok) => format!("{who}: post accepted"),
        ("post", _) => format!("{who}: post not confirmed{why}"),
        ("posted", EventType::Ok) if value["first"] == true => {
            format!("the API records {} for round {round}", value["mean"])
        }
        ("posted", EventType::Ok) => format!("the API has already recorded round {round}"),
        ("release", EventType::Invoke) => {
            format!("{who} releases round {round}, expected {}", value["expected"])
        }
        ("release", EventType::Fail | EventType::Info) => {
            format!("{who}: release of round {round} not confirmed{why}")
        }
        ("configured", EventType::Ok) => {
            format!("{who} uses {} {}", text(&value["name"]), value["value"])
        }
        ("configured", EventType::Fail) => {
            format!("{who} rejects {} {}{why}", text(&value["name"]), value["value"])
        }
        ("configure", EventType::Invoke) => {
            format!("a client sets {} to {value}", text(event.key.as_ref()?))
        }
        _ if event.process == Process::Nemesis => {
            let label = value["label"].as_str().unwrap_or_default();
            format!("fault: {label} ({})", text(&value["phase"]))
        }
        _ => return None,
    })
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

ordalia_sim::golden_scenarios! { "tests/scenarios", |script| play(script, &[]);
    api_breaks
    configured
    leader_crashes
    long_period
    rounds
    sensor_pauses
}

/// Plays a scenario with and without `bug`, and asserts that `text` appears in exactly one of the two transcripts.
/// `is_with_bug` selects which.
fn assert_changes(name: &str, bug: &str, text: &str, is_with_bug: bool) {
    let script = golden::script("tests/scenarios", name);
    let without = play(&script, &[]);
    let with = play(&script, &[bug]);
    assert_eq!(without.contains(text), !is_with_bug, "{without}");
    assert_eq!(with.contains(text), is_with_bug, "{bug}: {with}");
}

#[test]
fn planted_bugs_change_the_scenarios() {
    assert_changes("long_period", "session-idle", "session expired", true);
    assert_changes("api_breaks", "double-post", "already", false);
    assert_changes("rounds", "lost-increment", "increments the counter to 6 after round 2", false);
    assert_changes("configured", "any-config", "n4 rejects sampling_period_ms", false);
    assert_changes(
        "rounds",
        "early-release",
        r#"the mean of round 1, attempt 1: {"n4":18.1,"n5":20.6,"n6":"#,
        false,
    );
}
