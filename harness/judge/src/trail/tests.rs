//! By default, these tests write 7000017 to n1 at 100–110 ns, and a read on n2 misses it at 900–910 ns.

use ordalia_history::verdict::{History, LinearizabilityFailure};
use ordalia_history::{Outcome, Process, Value};
use ordalia_store::record::{CaptureLog, FileEvent, FileOperation, Transfer};
use serde_json::json;

use super::*;

pub(crate) const VALUE: &str = "7000017";

/// A successful 10 ns operation that writes or returns `value`.
pub(crate) fn operation(f: &str, node: &str, time_ns: u64, value: Value) -> Operation {
    Operation {
        process: Process::Client(0),
        f: f.into(),
        key: None,
        input: if f == "read" { Value::Null } else { value.clone() },
        output: value,
        outcome: Outcome::Ok,
        error: None,
        node: Some(node.into()),
        invoked_ns: time_ns,
        intended_ns: None,
        completed_ns: Some(time_ns + 10),
        invoke_index: time_ns,
        complete_index: Some(time_ns + 10),
    }
}

/// A run with one finding. Its history starts with an unrelated write of 7000016.
pub(crate) struct Scenario {
    pub kind: &'static str,
    pub write: Operation,
    pub read: Operation,
    /// The operations between `write` and `read`.
    pub between: Vec<Operation>,
    pub capture: Capture,
}

impl Default for Scenario {
    fn default() -> Self {
        Self {
            kind: LinearizabilityFailure::LOST_WRITE,
            write: operation("write", "n1", 100, json!(7_000_017)),
            read: operation("read", "n2", 900, Value::Null),
            between: Vec::new(),
            capture: Capture::new(0),
        }
    }
}

impl Scenario {
    pub(crate) fn send(mut self, time_ns: u64, [from, to]: [u16; 2], bytes: &str) -> Self {
        self.capture.has_peer_traffic = true;
        self.capture.traffic.push(Transfer {
            from: Some(NodeId::new(from)),
            to: Some(NodeId::new(to)),
            sent_ns: time_ns,
            arrived_ns: Some(time_ns),
            payload: bytes.into(),
            ..Transfer::default()
        });
        self
    }

    /// Adds an operation on a node's `wal` file.
    pub(crate) fn file(mut self, time_ns: u64, node: u16, operation: FileOperation) -> Self {
        let log = self.capture.files.entry(NodeId::new(node)).or_insert_with(|| CaptureLog::new(1 << 20));
        log.push(FileEvent { time_ns, path: "wal".to_owned(), inode: Some(1), operation });
        self
    }

    /// Adds a write at offset 100.
    pub(crate) fn store(self, time_ns: u64, node: u16, bytes: &str) -> Self {
        let length = bytes.len() as u64;
        let write = FileOperation::Write {
            offset: 100,
            length,
            bytes: bytes.into(),
            is_synced: false,
            has_failed: false,
        };
        self.file(time_ns, node, write)
    }

    pub(crate) fn discard(self, time_ns: u64, node: u16, [before, after]: [&str; 2]) -> Self {
        self.file(
            time_ns,
            node,
            FileOperation::Discard { is_entry: false, before: before.into(), after: after.into() },
        )
    }

    /// Moves all of n1's file operations so far to a different file.
    pub(crate) fn in_other_file(mut self) -> Self {
        let log = self.capture.files.get_mut(&NodeId::new(1)).unwrap();
        let events = Vec::from_iter(log.iter().cloned());
        *log = CaptureLog::new(1 << 20);
        for event in events {
            log.push(FileEvent { path: "other".to_owned(), inode: Some(2), ..event });
        }
        self
    }

    pub(crate) fn finding(&self) -> Finding {
        let mut finding = Finding::violation("linearizable", self.kind, "");
        finding.facts.add_operation(&self.write);
        finding.facts.add_operation(&self.read);
        finding.facts.wrong = Some(self.read.invoke_index);
        finding
    }

    pub(crate) fn trail(&self) -> Trail {
        self.trail_in(&TrailSource::Capture(self.capture.clone()))
    }

    fn trail_in(&self, source: &TrailSource) -> Trail {
        let mut operations = vec![operation("write", "n1", 10, json!(7_000_016)), self.write.clone()];
        operations.extend(self.between.iter().chain([&self.read]).cloned());
        let history = History { events: Vec::new(), operations };
        let cited = [&self.write, &self.read];
        Trail::new(&self.finding(), &cited, &history, &RunInfo::default(), Some(source)).unwrap()
    }

    fn events(&self) -> Vec<TrailEvent> {
        self.trail().steps.into_iter().map(|step| step.event).collect()
    }
}

fn written(synced_ns: Option<u64>) -> TrailEvent {
    TrailEvent::Written { path: "wal".to_owned(), offset: 104, synced_ns }
}

const RECORD: &str = "put 7000017";
const SYNC: FileOperation = FileOperation::Sync { has_failed: false };

#[test]
fn only_the_first_delivery_on_a_link_is_a_step() {
    let scenario =
        Scenario::default().send(102, [1, 2], VALUE).send(103, [1, 3], "7000018").send(104, [1, 2], VALUE);
    assert_eq!(scenario.events(), [TrailEvent::Sent { to: NodeId::new(2), arrived_ns: Some(102) }]);
}

#[test]
fn a_stored_trail_has_the_steps_but_none_of_the_bytes() {
    let scenario = Scenario::default().send(102, [1, 2], "hunter2 7000017").store(103, 2, "hunter2 7000017");
    let traced = scenario.trail();
    let mut stored = StoredTrails::default();
    stored.add(&scenario.finding(), &traced);
    let text = json!(stored).to_string();
    assert!(traced.steps[0].preview.contains("hunter2") && !text.contains("hunter2"), "{text}");

    let source = TrailSource::Stored(serde_json::from_str(&text).unwrap());
    let restored = scenario.trail_in(&source);
    assert_eq!(Vec::from_iter(restored.steps.into_iter().map(|step| step.event)), scenario.events());
    assert_eq!((restored.traffic, restored.files), (Visibility::Complete, Visibility::Complete));

    let untraced = Scenario { write: operation("write", "n1", 200, json!(7_000_018)), ..scenario };
    assert_eq!(untraced.trail_in(&source).traffic, Visibility::NotCaptured);
}

#[test]
fn a_value_that_is_split_between_packets_is_found() {
    let scenario = Scenario::default().send(102, [1, 2], "put 7000").send(103, [1, 2], "017\n");
    assert_eq!(scenario.trail().holders(900).len(), 2);
}

#[test]
fn traffic_is_considered_encoded_if_no_written_value_appears_in_it() {
    let visibility = |earlier| Scenario::default().send(12, [1, 2], earlier).trail().traffic;
    assert_eq!(["put 7000016", "chg 2555561"].map(visibility), [Visibility::Complete, Visibility::Encoded]);
}

#[test]
fn trail_is_incomplete_if_only_forwarded_requests_are_visible() {
    let forwarded = || Scenario::default().send(102, [1, 2], VALUE);
    let visibility = |replicated| forwarded().send(103, [2, 3], replicated).trail().traffic;
    assert_eq!([VALUE, "2555562"].map(visibility), [Visibility::Complete, Visibility::Encoded]);
}

#[test]
fn a_gap_after_the_write_makes_the_trail_incomplete() {
    let mut scenario = Scenario::default().send(102, [1, 2], VALUE);
    scenario.capture.traffic.note_gap(105);
    assert_eq!(scenario.trail().traffic, Visibility::Overflowed);
}

#[test]
fn short_value_is_traced_only_while_its_write_is_in_flight() {
    let scenario = Scenario { write: operation("write", "n1", 100, json!(3)), ..Scenario::default() };
    let trail = scenario.send(102, [1, 2], "add 3").send(200, [1, 3], "term 3").trail();
    assert_eq!((trail.steps.len(), trail.traffic), (1, Visibility::Ambiguous));
}

#[test]
fn write_step_records_the_next_sync() {
    let scenario =
        Scenario::default().file(101, 1, SYNC).store(102, 1, RECORD).file(300, 1, SYNC).file(400, 1, SYNC);
    assert_eq!(scenario.events(), [written(Some(300))]);
}

#[test]
fn sync_after_a_power_loss_does_not_save_the_value() {
    let scenario = Scenario::default().store(102, 1, RECORD).discard(200, 1, [RECORD, ""]).file(300, 1, SYNC);
    assert_eq!(
        scenario.events(),
        [written(None), TrailEvent::Discarded { path: "wal".to_owned(), is_entry: false }]
    );
}

#[test]
fn discarding_adjacent_bytes_does_not_discard_the_value() {
    let scenario =
        Scenario::default().store(102, 1, RECORD).discard(200, 1, ["put 7000017 put 7000018", RECORD]);
    assert_eq!(scenario.events(), [written(None)]);
}

#[test]
fn truncation_is_a_step_only_if_it_removes_the_value() {
    let truncate =
        |length| Scenario::default().store(102, 1, RECORD).file(200, 1, FileOperation::Truncate(length));
    assert_eq!(truncate(111).events().len(), 1);
    assert_eq!(truncate(100).events()[1], TrailEvent::Truncated("wal".to_owned()));
}

#[test]
fn cited_read_is_traced_back_to_its_write() {
    let scenario = Scenario::default();
    let seen = operation("read", "n3", 500, json!(7_000_017));
    let history = History {
        events: Vec::new(),
        operations: vec![scenario.write.clone(), seen.clone(), scenario.read.clone()],
    };
    let trail =
        Trail::new(&scenario.finding(), &[&seen, &scenario.read], &history, &RunInfo::default(), None)
            .unwrap();
    assert_eq!((trail.followed.write, trail.followed.last_read), (scenario.write, Some(seen)));
}

#[test]
fn transaction_trail_follows_the_missed_value() {
    let write = operation("txn", "n1", 100, json!([["append", "x", 1], ["append", "y", 2]]));
    let read = operation("txn", "n2", 900, json!([["r", "x", []], ["r", "y", [2]]]));
    let history = History { events: Vec::new(), operations: vec![write.clone(), read.clone()] };
    let finding = Finding::violation("isolation", "G-single", "");
    let trail = Trail::new(&finding, &[&write, &read], &history, &RunInfo::default(), None).unwrap();
    assert_eq!(trail.followed.value, json!(1));
}

#[test]
fn trail_reports_files_as_unused_if_nodes_wrote_nothing() {
    assert_eq!(Scenario::default().file(101, 1, SYNC).trail().files, Visibility::Unused);
}

#[test]
fn trail_of_a_duplicated_write_follows_the_rejected_request() {
    let read =
        Operation { outcome: Outcome::Fail, ..operation("cas", "n2", 900, json!([7_000_017, 7_000_018])) };
    let followed = Scenario { kind: LinearizabilityFailure::DUPLICATED_WRITE, read, ..Scenario::default() }
        .trail()
        .followed;
    assert_eq!((followed.value, followed.is_missed), (json!(7_000_018), false));
}
