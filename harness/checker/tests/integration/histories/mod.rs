//! Small histories as text, one a file under `golden/`: what happened, and what is concluded.
//!
//! A file holds comments (`# …`), the checker (`checker: linearizable cas-register`), the verdict
//! (`expect: invalid`), all reasons (`because: …`), details worth fixing (`detail legal: ["read 5"]`) and
//! the events, each a millisecond after the one before it: `PROCESS[@NODE] TYPE F KEY VALUE [ERROR]`, a
//! PROCESS being a client's number or a name such as `node:3`; or for a fault `nemesis PHASE KIND NUMBER [NODES]`. A line
//! `at 1500` sets the time of the next event, in milliseconds.

use std::path::PathBuf;

use ordalia_checker::{Budget, Checker, History, Judgement};
use ordalia_history::{Event, EventType, FaultPhase, OpError, Process, fault_event_value};
use serde_json::Value;

/// One file.
#[derive(Default)]
pub struct Golden {
    pub checker: String,
    pub expect: String,
    pub because: Vec<String>,
    pub details: Vec<(String, Value)>,
    pub events: Vec<Event>,
}

fn event(words: &[&str], index: u64, time: u64) -> Event {
    let mut node = None;
    let (process, kind, f, key, value, error) = match words {
        ["nemesis", phase, kind, fault, nodes @ ..] => {
            let phase: FaultPhase = serde_json::from_value(Value::from(*phase)).unwrap();
            let mut value = fault_event_value(fault.parse().unwrap(), phase, &format!("{kind} {fault}"));
            if !nodes.is_empty() {
                value["nodes"] = nodes.into();
            }
            (Process::Nemesis, EventType::Info, *kind, None, value, None)
        }
        [process, kind, f, key, value, error @ ..] => {
            let kind: EventType = serde_json::from_value(Value::from(*kind)).unwrap();
            let (process, at_node) = process.split_once('@').map_or((*process, None), |(p, n)| (p, Some(n)));
            node = at_node.map(Into::into);
            let process =
                Process::named(process).unwrap_or_else(|| Process::Client(process.parse().unwrap()));
            let key = (*key != "-").then(|| Value::from(*key));
            (process, kind, *f, key, serde_json::from_str(value).unwrap(), error.first())
        }
        other => panic!("not an event: {other:?}"),
    };
    let error = error.map(|kind| OpError::new(*kind));
    Event { index, time, process, kind, f: f.into(), key, value, error, node, intended: None }
}

/// Reads a file.
pub fn parse(text: &str) -> Golden {
    let mut golden = Golden::default();
    let mut time_ms = 0;
    for line in text.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty()) {
        if let Some((head, rest)) = line.split_once(": ") {
            match head.split_once(' ') {
                Some(("detail", name)) => {
                    golden.details.push((name.into(), serde_json::from_str(rest).unwrap()))
                }
                None if head == "checker" => golden.checker = rest.into(),
                None if head == "expect" => golden.expect = rest.into(),
                None if head == "because" => golden.because.push(rest.into()),
                _ => panic!("not a heading: {line}"),
            }
        } else if let Some(time) = line.strip_prefix("at ") {
            time_ms = time.parse().unwrap();
        } else {
            let words: Vec<&str> = line.split_whitespace().collect();
            golden.events.push(event(&words, golden.events.len() as u64, time_ms * 1_000_000));
            time_ms += 1;
        }
    }
    golden
}

/// Makes the checker that a file names.
pub type MakeChecker = fn(&Golden) -> Box<dyn Checker>;

/// What the checker concludes of these events.
pub fn judge(checker: &dyn Checker, events: Vec<Event>) -> Judgement {
    checker.check(&History::new(events).unwrap(), &Budget::default())
}

/// The files of a directory, in order.
pub fn files(directory: &str) -> Vec<PathBuf> {
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

/// Replaces the expected reasons in a file. The expected verdict is never replaced.
fn update(path: &std::path::Path, reasons: &[String]) {
    let text = std::fs::read_to_string(path).unwrap();
    let line = |line: &str| match line.split_once(':') {
        Some(("because", _)) => String::new(),
        Some(("expect", _)) => {
            reasons.iter().fold(format!("{line}\n"), |text, why| text + "because: " + why + "\n")
        }
        _ => format!("{line}\n"),
    };
    std::fs::write(path, text.lines().map(line).collect::<String>()).unwrap();
}

/// Judges each history of a directory, and expects what its file says.
pub fn assert_judged(directory: &str, checker: MakeChecker) {
    let mut wrong = Vec::new();
    for path in files(directory) {
        let golden = parse(&std::fs::read_to_string(&path).unwrap());
        let judgement = judge(checker(&golden).as_ref(), golden.events.clone());
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        if std::env::var_os("UPDATE_GOLDEN").is_some() && judgement.reasons() != golden.because {
            update(&path, &judgement.reasons());
        }
        if judgement.valid.to_string() != golden.expect || judgement.reasons() != golden.because {
            wrong.push(format!("{name}: {} {:#?}", judgement.valid, judgement.reasons()));
        }
        for (detail, value) in &golden.details {
            let found = judgement.details().find_map(|(name, found)| (name == detail).then_some(found));
            if found != Some(value) {
                wrong.push(format!("{name}: {detail} is {}", found.unwrap_or(&Value::Null)));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
