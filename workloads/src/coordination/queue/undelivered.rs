//! The acknowledged values that no dequeue has returned yet.
//!
//! A message broker hides a delivered message from other consumers until it detects that the recipient is
//! gone. A queue that appears empty may therefore still deliver messages, and the final phase needs to know
//! which queues are worth waiting for.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_generator::{Completion, Op};
use ordalia_history::EventType;

use crate::shared::settings::key_text;

/// What the clients know about each queue, keyed by name.
#[derive(Default)]
pub(super) struct UndeliveredValues(BTreeMap<String, Account>);

/// What the clients know of one queue. Values are kept as JSON.
#[derive(Default)]
struct Account {
    /// The values that were acknowledged, and not dequeued.
    missing: BTreeSet<String>,
    /// The values that were dequeued while they were not missing. The acknowledgement of such a value may still come.
    early: BTreeSet<String>,
    /// The number of dequeues whose response was lost, each of which may have taken one value.
    lost_dequeues: usize,
    /// The number of dequeues in progress.
    open_dequeues: usize,
}

impl UndeliveredValues {
    /// Takes an operation into account that is about to be sent.
    pub(super) fn note_request(&mut self, op: &Op) {
        if op.f == "dequeue" {
            self.0.entry(key_text(op)).or_default().open_dequeues += 1;
        }
    }

    /// Takes a completed operation into account. `is_lost` is true if it got no response. A dequeue that got an error response
    /// is no reason to stop waiting, because the broker may deliver its value again.
    pub(super) fn note(&mut self, op: &Op, completion: &Completion, is_lost: bool) {
        let account = self.0.entry(key_text(op)).or_default();
        if op.f == "dequeue" {
            account.open_dequeues = account.open_dequeues.saturating_sub(1);
            account.lost_dequeues += usize::from(is_lost);
        }
        match (op.f, completion.kind) {
            ("enqueue", EventType::Ok) => account.acknowledge(op.value.to_string()),
            ("dequeue", EventType::Ok) => account.deliver(completion.value.to_string()),
            _ => {}
        }
    }

    /// The number of values that the queue of an operation owes; 0 if dequeues without a response may have taken all of them.
    pub(super) fn overdue(&self, op: &Op) -> u64 {
        let Some(account) = self.0.get(&key_text(op)) else { return 0 };
        let missing = account.missing.len();
        if missing > account.lost_dequeues + account.open_dequeues { missing as u64 } else { 0 }
    }
}

impl Account {
    fn acknowledge(&mut self, value: String) {
        if !self.early.remove(&value) {
            self.missing.insert(value);
        }
    }

    fn deliver(&mut self, value: String) {
        if !self.missing.remove(&value) {
            self.early.insert(value);
        }
    }
}
