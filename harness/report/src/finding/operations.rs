//! Chooses the operations that show a finding.

use std::collections::BTreeSet;

use ordalia_history::{Operation, Outcome};
use ordalia_transactions::Isolation;

use super::{MOST_OPERATIONS, all, is_read};
use crate::load::Loaded;
use crate::violation;

/// The operations that the reason names, and then those of the minimal history.
pub(super) fn core<'a>(loaded: &'a Loaded, checker: &str, reason: &str) -> Vec<&'a Operation> {
    let with_event = |index: u64| {
        loaded
            .operations
            .iter()
            .position(|one| one.invoke_index == index || one.complete_index == Some(index))
    };
    let events = all(if checker == Isolation::NAME { r"\bT(\d+)\b" } else { r"\bevents? (\d+)" }, reason);
    let mut places: Vec<usize> =
        events.into_iter().take(4 * MOST_OPERATIONS).filter_map(with_event).collect();
    let mut keys =
        loaded.visualization.iter().flat_map(|shown| &shown.keys).filter(|_| checker == violation::CHECKER);
    if let Some(key) = keys.find(|key| key.stuck.is_some_and(|stuck| places.contains(&stuck))) {
        places.extend(
            key.failure.iter().filter_map(|failure| failure.setter).chain(key.core.iter().rev().copied()),
        );
    }
    // Without a minimal history, the last operation that could be linearized has made the state.
    let violation = violation::Violation::of(loaded)
        .filter(|_| checker == violation::CHECKER && loaded.visualization.is_none());
    places.extend(violation.and_then(|found| {
        with_event(found.order.iter().rfind(|one| one.outcome == Outcome::Ok)?.invoke_index)
    }));
    if let [only] = places[..] {
        places.extend(changes_before(&loaded.operations[..=only]));
    }
    let mut seen = BTreeSet::new();
    let places: BTreeSet<usize> =
        places.into_iter().filter(|at| seen.insert(*at)).take(MOST_OPERATIONS).collect();
    places.into_iter().filter_map(|at| loaded.operations.get(at)).collect()
}

/// If the last operation is a read: the positions of the latest changes that it could see.
fn changes_before(operations: &[Operation]) -> Vec<usize> {
    let Some(read) = operations.last().filter(|last| is_read(last)) else { return Vec::new() };
    let changes = |one: &Operation| one.key == read.key && one.outcome != Outcome::Fail && !is_read(one);
    (0..operations.len()).rev().filter(|at| changes(&operations[*at])).take(3).collect()
}
