//! Feeds a long stored history to an online checker.

use std::collections::HashSet;

use ordalia_history::verdict::{CheckerScope, EvidenceFile, History, Judgement, OnlineChecker};
use ordalia_history::{Operation, PairingUpdate, Value};

use ordalia_store::record::StoredHistory;

/// Passes each operation in `scope` to the checker, in event order, and returns its result.
pub(super) fn follow(
    mut checker: Box<dyn OnlineChecker + '_>,
    scope: CheckerScope,
    history: &StoredHistory,
) -> (Judgement, Vec<EvidenceFile>) {
    let is_in_scope = |operation: &Operation| scope == CheckerScope::Everyone || operation.is_client();
    let open = history.replay(&mut |_, paired| match paired {
        PairingUpdate::Invoked(_, operation) if is_in_scope(operation) => checker.invoked(operation),
        PairingUpdate::Completed(_, operation) if is_in_scope(&operation) => checker.completed(&operation),
        _ => {}
    });
    // Also pass the operations that were still pending at the end of the history.
    for (_, operation) in open.iter().filter(|(_, operation)| is_in_scope(operation)) {
        checker.completed(operation);
    }
    checker.finish(&|keys| excerpt(history, keys))
}

/// Returns a history with only the fault events and the operations on `keys`.
fn excerpt(history: &StoredHistory, keys: &[Option<Value>]) -> Option<History> {
    let keys: HashSet<&Option<Value>> = keys.iter().collect();
    let mut events = Vec::new();
    history.replay(&mut |event, paired| {
        let is_kept = match paired {
            PairingUpdate::Invoked(_, operation) => keys.contains(&operation.key),
            PairingUpdate::Completed(_, operation) => keys.contains(&operation.key),
            PairingUpdate::Nemesis => true,
        };
        if is_kept {
            events.push(event);
        }
    });
    History::new(events).ok()
}
