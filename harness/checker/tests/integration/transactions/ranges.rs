//! Predicate reads of ranges of keys. `differential/predicates.rs` compares them with brute force.

use ordalia_checker::transactions::{Analysis, TransactionHistoryBuilder};
use ordalia_checker::{Budget, Judgement, Verdict};
use ordalia_history::{Event, EventType, Process, Value};
use serde_json::json;

/// Judges committed transactions of different processes. Nothing is known about their times.
fn judge(level: &str, txns: &[Value]) -> Judgement {
    let event = |(at, steps): (u64, &Value)| {
        Event::new(at, at, Process::Client(at), EventType::Ok, "txn".into(), steps.clone())
    };
    let events: Vec<Event> = (0..).zip(txns).map(event).collect();
    let history = TransactionHistoryBuilder::from_events(&events).unwrap();
    Analysis::new(&history, level.parse().unwrap(), &Budget::default()).judgement()
}

/// Each transaction finds a range empty, and inserts one of these keys.
fn inserts(first: u64, second: u64) -> [Value; 2] {
    [
        json!([["rp", ["range", 10, 20], {}], ["insert", first, 1]]),
        json!([["rp", ["range", 20, 30], {}], ["insert", second, 2]]),
    ]
}

#[test]
fn a_phantom_violates_serializability_and_names_its_range_and_key() {
    let reason = judge("serializable", &inserts(25, 15)).reasons().concat();
    assert!(reason.starts_with("G2: "), "{reason}");
    assert!(
        reason.contains("T0 read the keys in [10, 20) without key 15, and therefore before T1 wrote 2"),
        "{reason}"
    );
}

#[test]
fn repeatable_read_allows_a_phantom() {
    assert_eq!(judge("repeatable-read", &inserts(25, 15)).valid, Verdict::Valid);
}

#[test]
fn repeatable_read_protects_the_rows_that_a_range_returns() {
    let rows = json!([["a", 0], ["b", 0]]);
    let update = |key: &str| json!([["rp", ["range", "a", "c"], rows], ["w", key, 1]]);
    let txns = [json!([["w", "a", 0], ["w", "b", 0]]), update("a"), update("b")];
    assert_eq!(judge("repeatable-read", &txns).kinds(), ["G2-item"]);
}

#[test]
fn a_key_at_the_end_of_a_range_is_no_phantom() {
    assert_eq!(judge("serializable", &inserts(30, 15)).valid, Verdict::Valid);
    assert_eq!(judge("serializable", &inserts(20, 10)).valid, Verdict::Invalid);
}

#[test]
fn a_row_outside_of_its_range_violates_every_level() {
    let txns = [json!([["w", 5, 1]]), json!([["rp", ["range", 10, 20], {"5": 1}]])];
    assert_eq!(judge("read-uncommitted", &txns).kinds(), ["predicate-read-mismatch"]);
}

#[test]
fn a_range_is_no_pass_if_a_key_or_a_bound_has_no_order() {
    let unordered_key = [json!([["w", 15.5, 1]]), json!([["rp", ["range", 10, 20], {}]])];
    let mixed_bounds = [json!([["w", 15, 1]]), json!([["rp", ["range", 10, "z"], {}]])];
    for txns in [unordered_key, mixed_bounds] {
        assert_eq!(judge("serializable", &txns).valid, Verdict::Unknown);
    }
}
