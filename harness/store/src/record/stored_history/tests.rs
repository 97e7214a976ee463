use ordalia_history::{EventType, Process, Value};
use tempfile::TempDir;

use super::order::MAX_WAITING;
use super::*;
use crate::record::write_history;

/// A history with an event for each pair of a process and a type.
fn events(steps: impl IntoIterator<Item = (u64, EventType)>) -> Vec<Event> {
    let event = |(index, (process, kind))| {
        Event::new(index, index, Process::Client(process), kind, "read".into(), Value::from(index))
    };
    (0..).zip(steps).map(event).collect()
}

/// Pairs of operations of which the second completes first.
fn overlapping(pairs: usize) -> impl Iterator<Item = (u64, EventType)> {
    use EventType::{Fail, Invoke, Ok};
    std::iter::repeat_n([(0, Invoke), (1, Invoke), (1, Fail), (0, Ok)], pairs).flatten()
}

/// The history in a file, which is not loaded.
fn stored(events: &[Event]) -> (TempDir, StoredHistory) {
    let directory = tempfile::tempdir().unwrap();
    let file = ConfinedPath::new(directory.path()).join("history.jsonl");
    write_history(&file, events).unwrap();
    (directory, StoredHistory::open_with_limit(&file, 0).unwrap())
}

fn visited(history: &StoredHistory) -> Vec<Operation> {
    let mut operations = Vec::new();
    history.each(&mut |one| operations.push(one.clone()));
    operations
}

#[test]
fn a_pass_has_the_order_of_invocation_and_does_not_wait_for_stragglers() {
    let slow = 2;
    let endless = 3;
    let first = [(slow, EventType::Invoke), (endless, EventType::Invoke)].into_iter();
    let steps = first.chain(overlapping(MAX_WAITING / 2)).chain([(slow, EventType::Ok)]);
    let events = events(steps.chain(overlapping(2)));
    let (_directory, history) = stored(&events);
    assert_eq!(visited(&history), pair(&events).unwrap());
    assert_eq!(history.operation_count(), MAX_WAITING + 6);

    let mut order = InvocationOrder::new(&history.stragglers);
    let mut first_visit = None;
    history.replay(&mut |event, paired| {
        order.add(paired, &mut |_| first_visit = first_visit.or(Some(event.index)))
    });
    assert_eq!(first_visit, Some(0));
    assert!(history.in_memory().is_none());
    assert_eq!(history.whole().events, events);
}

#[test]
fn a_file_may_grow_between_passes_but_not_shrink() {
    let (_directory, history) = stored(&events(overlapping(2)));
    write_history(&history.file, &events(overlapping(3))).unwrap();
    assert_eq!(visited(&history).len(), 4);
    history.confirm_passes().unwrap();

    write_history(&history.file, &events(overlapping(1))).unwrap();
    visited(&history);
    assert!(history.confirm_passes().unwrap_err().to_string().contains("changed while it was being read"));
}

#[test]
fn the_valid_part_ends_before_an_event_that_cannot_be_paired() {
    let events = events(overlapping(1).chain([(5, EventType::Ok)]).chain(overlapping(1)));
    let (_directory, history) = stored(&events);
    assert_eq!(visited(&history), pair(&events[..4]).unwrap());
    history.confirm_passes().unwrap();
    let error = StoredHistory::open(&history.file).unwrap_err().to_string();
    assert!(error.contains("history.jsonl:5: event 4"), "{error}");
}
