//! Small histories as text, one a file under `golden/`, in the form that [`histories`] reads.

// Tests may panic.

use std::collections::BTreeSet;

use ordalia_checker::properties::PROPERTIES;
use ordalia_checker::{
    AvailabilityChecker, Checker, CheckerScope, RecoveryTimeChecker, linearizability_checker,
};
use ordalia_history::{Event, EventType, Process};
use ordalia_judge::Stats;
use serde_json::Value;

use crate::histories::{Golden, assert_judged, files, judge, parse};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden");

fn property(name: &str, initial: &Value) -> Box<dyn Checker> {
    (PROPERTIES.iter().find(|info| info.name == name).unwrap().make)(initial)
}

fn checker(golden: &Golden) -> Box<dyn Checker> {
    match golden.checker.split_whitespace().collect::<Vec<_>>()[..] {
        ["linearizable", model] => linearizability_checker(model, None, "auto").unwrap(),
        ["stats"] => Box::new(Stats { min_responses: 2, min_ok: 1, ..Stats::default() }),
        ["availability"] => Box::new(AvailabilityChecker::default()),
        ["recovery"] => Box::new(RecoveryTimeChecker::default()),
        [name] => property(name, &Value::Null),
        [name, initial] => property(name, &serde_json::from_str(initial).unwrap()),
        ref other => panic!("no checker: {other:?}"),
    }
}

#[test]
fn each_history_is_judged_as_its_file_says() {
    assert_judged(DIRECTORY, checker);
}

/// The events, followed by a node and a service that repeat all operations of the clients, and do more.
fn with_nodes(events: &[Event]) -> Vec<Event> {
    let mut all = events.to_vec();
    let names: BTreeSet<&str> = events.iter().map(|event| event.f.as_str()).chain(["session"]).collect();
    for (f, process) in names.iter().flat_map(|f| [(f, Process::Node(0)), (f, Process::Service(0))]) {
        for kind in [EventType::Invoke, EventType::Ok] {
            all.push(Event {
                index: all.len() as u64,
                time: events.last().map_or(0, |last| last.time),
                process,
                kind,
                f: (*f).into(),
                key: events.iter().find_map(|event| event.key.clone()),
                value: Value::from("odd"),
                error: None,
                node: Some("n9".into()),
                intended: None,
            });
        }
    }
    all
}

#[test]
fn checkers_of_clients_ignore_operations_of_nodes() {
    let mut tried = 0;
    for path in files(DIRECTORY) {
        let golden = parse(&std::fs::read_to_string(&path).unwrap());
        let checker = checker(&golden);
        if checker.scope() == CheckerScope::Clients {
            let with_nodes = judge(checker.as_ref(), with_nodes(&golden.events));
            assert_eq!(with_nodes, judge(checker.as_ref(), golden.events.clone()), "{}", path.display());
            tried += 1;
        }
    }
    assert!(tried > 50, "{tried}");
}

#[test]
fn golden_histories_cover_every_verdict() {
    let verdicts: Vec<String> =
        files(DIRECTORY).iter().map(|path| parse(&std::fs::read_to_string(path).unwrap()).expect).collect();
    for verdict in ["valid", "invalid", "unknown"] {
        assert!(verdicts.iter().any(|found| found == verdict), "{verdict}");
    }
}
