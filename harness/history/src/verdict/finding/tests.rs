use serde_json::json;

use super::*;
use crate::verdict::wording::{at, describe, expected, found, key_prefix, wrong};
use crate::verdict::{Judgement, message};
use crate::{Operation, Outcome, Process, Value};

fn operation(f: &str, process: u64, node: &str, invoke_index: u64) -> Operation {
    Operation {
        process: Process::Client(process),
        f: f.into(),
        key: None,
        input: Value::Null,
        output: Value::Null,
        outcome: Outcome::Ok,
        error: None,
        node: Some(node.into()),
        invoked_ns: invoke_index * 10,
        intended_ns: None,
        completed_ns: Some(invoke_index * 10 + 10),
        invoke_index,
        complete_index: Some(invoke_index + 1),
    }
}

fn stale_read(value: &Value) -> Finding {
    let write = operation("write", 1, "n1", 4);
    let read = operation("read", 12, "n2", 8);
    let key = key_prefix(Some(&json!("k")));
    let message = message!(
        "{}{} returned {} after {} wrote {}",
        key,
        wrong(&read),
        found(value),
        describe(&write),
        expected(&json!(5))
    );
    Finding::new(Verdict::Invalid, "stale", message)
}

#[test]
fn the_arguments_of_a_message_become_the_facts_of_its_finding() {
    let facts = FindingEvidence {
        operations: vec![8, 4],
        wrong: Some(8),
        missed: None,
        nodes: vec!["n2".to_owned(), "n1".to_owned()],
        key: Some(json!("k")),
        interval: Some(Interval { start_ns: 40, end_ns: 90 }),
        expected: vec![json!(5)],
        found: vec![Value::Null],
    };
    assert_eq!(stale_read(&Value::Null).facts, facts);
}

#[test]
fn a_run_names_clients_and_nodes_and_a_file_names_processes_and_events() {
    let finding = stale_read(&json!("process 7 (events 1–2)"));
    assert_eq!(
        finding.sentence(),
        r#"key k: read by process 12 (events 8–9) returned "process 7 (events 1–2)" after write by process 1 (events 4–5) wrote 5"#
    );
    assert_eq!(
        Finding { concurrency: Some(5), ..finding }.sentence(),
        r#"key k: read by client 2 at n2 returned "process 7 (events 1–2)" after write by client 1 at n1 wrote 5"#
    );
}

fn fault(start_ns: u64, end_ns: Option<u64>) -> FaultWindow {
    FaultWindow {
        fault: 0,
        effects: Vec::new(),
        kind: "kill".into(),
        label: String::new(),
        nodes: Vec::new(),
        start_ns,
        end_ns,
    }
}

#[test]
fn only_a_fault_between_contradicting_operations_can_have_caused_them() {
    let finding = stale_read(&Value::Null);
    assert!(!finding.can_be_caused_by(&fault(10, Some(39))), "it was over before the write");
    assert!(!finding.can_be_caused_by(&fault(91, None)), "it began after the read");
    assert!(!finding.can_be_caused_by(&fault(60, Some(60))), "it was skipped");
    assert!(finding.can_be_caused_by(&fault(55, Some(65))));
    assert!(finding.can_be_caused_by(&fault(10, None)));
}

#[test]
fn any_earlier_fault_can_have_caused_a_wrong_state() {
    let finding = Finding::new(Verdict::Invalid, "two-leaders", message!("two leaders at {}", at(500)));
    assert!(finding.can_be_caused_by(&fault(10, Some(20))));
    assert!(!finding.can_be_caused_by(&fault(501, None)));
}

#[test]
fn a_judgement_about_a_deep_and_long_value_can_be_read_again() {
    let deep = (0..200).fold(json!(1), |inner, _| json!([inner]));
    let mut judgement = Judgement::new(Verdict::Valid);
    judgement.broken("deep", message!("{}{}", key_prefix(Some(&deep)), found(&deep)));
    judgement.broken("long", found(&json!(vec!["x".repeat(1_000); 1_000])));
    judgement.detail("value", &deep);
    let text = serde_json::to_string(&judgement).unwrap();
    assert!(text.len() < 50_000, "{}", text.len());
    assert_eq!(serde_json::from_str::<Judgement>(&text).unwrap(), judgement);
}
