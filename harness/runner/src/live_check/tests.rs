use std::fs::File;
use std::io::Write;

use ordalia_history::verdict::{
    EvidenceFile, HistoryReloader, HistoryView, Judgement, OnlineChecker, OnlineCheckerStatus, Verdict,
};
use ordalia_history::{Event, EventType, Operation, Process, Value, jsonl};

use super::*;

/// A checker that rejects the result `"wrong"`. Its online checker decides nothing, and leaves key 1 to prefix checks.
struct RejectsWrong {
    is_online: bool,
}

struct DefersKey;

impl Checker for RejectsWrong {
    fn name(&self) -> &str {
        "objects"
    }

    fn judge(&self, history: &HistoryView<'_>, _: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Valid);
        for operation in history.operations.iter().filter(|operation| operation.output == "wrong") {
            judgement.broken("wrong", format!("event {}", operation.invoke_index));
        }
        judgement
    }

    fn online(&self, _: &Budget) -> Option<Box<dyn OnlineChecker + '_>> {
        self.is_online.then(|| Box::new(DefersKey) as _)
    }

    fn judges_prefixes(&self) -> bool {
        true
    }
}

impl OnlineChecker for DefersKey {
    fn invoked(&mut self, _: &Operation) {}

    fn completed(&mut self, _: &Operation) {}

    fn status(&mut self) -> OnlineCheckerStatus {
        OnlineCheckerStatus { deferred: vec![Some(1.into())], ..OnlineCheckerStatus::default() }
    }

    fn finish(self: Box<Self>, _: &HistoryReloader<'_>) -> (Judgement, Vec<EvidenceFile>) {
        (Judgement::new(Verdict::Unknown), Vec::new())
    }
}

/// Serializes a history with one read per result, using each result's position as its key.
fn lines(results: &[&str]) -> Vec<u8> {
    let mut lines = Vec::new();
    for (number, result) in (0..).zip(results) {
        for (at, kind, value) in [(0, EventType::Invoke, Value::Null), (1, EventType::Ok, (*result).into())] {
            let event = Event::new(2 * number + at, 0, Process::Client(0), kind, "read".into(), value);
            jsonl::write_event(&mut lines, &Event { key: Some(number.into()), ..event }).unwrap();
        }
    }
    lines
}

fn start_check(
    is_online: bool,
    lines: &[u8],
    budget: Budget,
) -> (tempfile::NamedTempFile, watch::Receiver<LiveCheck>) {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(lines).unwrap();
    let receiver = start(vec![Box::new(RejectsWrong { is_online })], file.path(), budget, Effort::Thorough)
        .unwrap()
        .unwrap();
    (file, receiver)
}

async fn until(receiver: &mut watch::Receiver<LiveCheck>, condition: fn(&LiveCheck) -> bool) -> LiveCheck {
    tokio::time::timeout(Duration::from_secs(60), receiver.wait_for(condition))
        .await
        .unwrap()
        .unwrap()
        .clone()
}

#[tokio::test]
async fn partial_line_is_read_once_complete() {
    let lines = lines(&["right", "wrong"]);
    let (first, rest) = lines.split_at(lines.len() - 5);
    let (file, mut receiver) = start_check(false, first, Budget::default());
    assert_eq!(until(&mut receiver, |check| check.checked == 1).await.violation, None);
    File::options().append(true).open(file.path()).unwrap().write_all(rest).unwrap();
    let violation = until(&mut receiver, |check| check.violation.is_some()).await.violation.unwrap();
    assert_eq!((violation.property.as_str(), violation.sentence().as_str()), ("objects", "event 2"));
}

#[tokio::test]
async fn prefix_checks_cover_only_deferred_keys() {
    let (_file, mut receiver) = start_check(true, &lines(&["wrong", "wrong"]), Budget::default());
    let violation = until(&mut receiver, |check| check.violation.is_some()).await.violation.unwrap();
    assert_eq!(violation.sentence(), "event 2");
}

#[tokio::test]
async fn oversized_prefix_is_skipped_with_a_note() {
    let (_file, mut receiver) =
        start_check(false, &lines(&["wrong"]), Budget { memory_bytes: 100, ..Budget::default() });
    let check = until(&mut receiver, |check| !check.notes.is_empty()).await;
    assert!(check.violation.is_none() && check.notes[0].contains("--check-memory"), "{check:?}");
}
