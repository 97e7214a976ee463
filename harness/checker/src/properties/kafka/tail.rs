//! Messages at the end of a test that no consumer has asked for.
//!
//! The final polls of Maelstrom can leave out the keys that were begun last. That their messages are unseen says nothing about
//! the system, so the verdict is about all others.

use foldhash::HashMap;
use ordalia_history::{Operation, Process};

use super::transactions::Transactions;

/// At most one in so many acknowledged messages may be left untested by a history that passes.
const MESSAGES_PER_UNTESTED: usize = 20;

/// Whether the unseen messages, each given by its key and its send, are few, and no consumer with that key has polled since.
pub(super) fn is_untested_tail(
    history: &Transactions<'_>,
    unseen: &[(usize, &Operation)],
    acknowledged: usize,
) -> bool {
    if unseen.len() * MESSAGES_PER_UNTESTED > acknowledged {
        return false;
    }
    let mut assigned = HashMap::<Process, &[usize]>::default();
    // The last poll by a consumer of each key, and the last by a consumer whose keys are unknown.
    let (mut last_of_key, mut last_of_any) = (vec![None; history.keys.len()], None);
    for txn in &history.all {
        let Operation { process, f, input, invoke_index, .. } = txn.operation;
        if let Some(keys) = &txn.assigned {
            assigned.insert(*process, keys);
        } else if *f == "poll"
            || input.as_array().is_some_and(|steps| steps.iter().any(|step| step[0] == "poll"))
        {
            match assigned.get(process) {
                Some(keys) => keys.iter().for_each(|key| last_of_key[*key] = Some(*invoke_index)),
                // Where consumers are given their keys, a new one has none.
                None if !assigned.is_empty() => {}
                None => last_of_any = Some(*invoke_index),
            }
        }
    }
    // Without assignments nothing says which keys the polls were meant for.
    !assigned.is_empty()
        && unseen.iter().all(|(key, send)| last_of_key[*key].max(last_of_any) < send.complete_index)
}
