//! The acknowledged values that no dequeue has returned yet.
//!
//! A message broker hides a message from all other consumers until it notices that the one who got it is gone. So a queue
//! that is empty once may still deliver, and the final phase must know which queues are worth waiting for.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_generator::{Completion, Op};
use ordalia_history::EventType;

use crate::shared::settings::key_text;

/// What the clients know of all queues, by their names.
#[derive(Default)]
pub(super) struct Undelivered(BTreeMap<String, Account>);

/// What the clients know of one queue. Values are kept as JSON.
#[derive(Default)]
struct Account {
    /// The values that were acknowledged, and not dequeued.
    missing: BTreeSet<String>,
    /// The values that were dequeued while they were not missing. The acknowledgement of such a value may still come.
    early: BTreeSet<String>,
    /// The number of dequeues with unknown outcome, each of which may have taken one value.
    crashed_dequeues: usize,
}

impl Undelivered {
    /// Takes a completed operation into account.
    pub(super) fn note(&mut self, op: &Op, completion: &Completion) {
        let account = self.0.entry(key_text(op)).or_default();
        match (op.f, completion.kind) {
            ("enqueue", EventType::Ok) => account.acknowledge(op.value.to_string()),
            ("dequeue", EventType::Ok) => account.deliver(completion.value.to_string()),
            ("dequeue", EventType::Info) => account.crashed_dequeues += 1,
            _ => {}
        }
    }

    /// The names of the queues that lack more values than their dequeues with unknown outcome can have taken.
    pub(super) fn overdue_queues(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for (name, account) in &self.0 {
            if account.missing.len() > account.crashed_dequeues {
                names.push(name.as_str());
            }
        }
        names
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
