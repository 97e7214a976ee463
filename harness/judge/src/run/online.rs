//! Feeds a long stored history to an online checker.

use std::collections::HashSet;

use ordalia_history::verdict::{EvidenceFile, History, Judgement, OnlineChecker, Scope};
use ordalia_history::{Operation, Paired, Value};

use ordalia_store::record::StoredHistory;

/// Tells the checker of each operation in its scope, in the order of the events, and returns its result.
pub(super) fn follow(
    mut checker: Box<dyn OnlineChecker + '_>,
    scope: Scope,
    history: &StoredHistory,
) -> (Judgement, Vec<EvidenceFile>) {
    let sees = |one: &Operation| scope == Scope::Everyone || one.is_client();
    let open = history.replay(&mut |_, paired| match paired {
        Paired::Invoked(_, one) if sees(one) => checker.invoked(one),
        Paired::Completed(_, one) if sees(&one) => checker.completed(&one),
        _ => {}
    });
    for (_, one) in open.iter().filter(|(_, one)| sees(one)) {
        checker.completed(one);
    }
    checker.finish(&|keys| excerpt(history, keys))
}

/// The operations on some keys, and the faults.
fn excerpt(history: &StoredHistory, keys: &[Option<Value>]) -> Option<History> {
    let keys: HashSet<&Option<Value>> = keys.iter().collect();
    let mut events = Vec::new();
    history.replay(&mut |event, paired| {
        let is_kept = match paired {
            Paired::Invoked(_, one) => keys.contains(&one.key),
            Paired::Completed(_, one) => keys.contains(&one.key),
            Paired::Nemesis => true,
        };
        events.extend(is_kept.then_some(event));
    });
    History::new(events).ok()
}
