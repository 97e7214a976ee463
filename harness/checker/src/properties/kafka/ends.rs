//! The polls that have reached the end of a log.
//!
//! A poll need not be recent, so one that returns nothing usually shows nothing. But a test ends with consumers that poll until
//! nothing comes any more, after all sends. A message that is acknowledged and still missing then is lost.

use std::collections::BTreeMap;

use foldhash::HashMap;
use ordalia_history::{Operation, Outcome, Process, Value};

use super::transactions::{Transaction, Transactions};

/// The last poll of each key by each process, if it began after all acknowledged sends and returned nothing.
pub(super) struct Ends<'a> {
    /// For each key, these polls, each with the first offset that it would have returned.
    polls: Vec<Vec<(i64, &'a Operation)>>,
}

/// The keys that a process consumes.
#[derive(Default)]
struct Consumer {
    keys: Vec<usize>,
    /// A subscriber does not know which keys it has at the moment.
    is_subscribed: bool,
    /// Until a consumer has polled a message, it may have begun at the end of its logs.
    has_position: bool,
    /// A poll that received no response may have consumed messages.
    has_lost_poll: bool,
}

impl Consumer {
    /// Follows a transaction of the process. A consumer has the keys that it was assigned, and those that it has polled since.
    fn follow(&mut self, txn: &Transaction<'_>) {
        if let Some(keys) = &txn.assigned {
            self.is_subscribed = txn.operation.f == "subscribe";
            self.keys = if txn.is_ok() { keys.clone() } else { Vec::new() };
            self.has_position = false;
            self.has_lost_poll = false;
        }
        let steps = txn.operation.input.as_array().map_or(&[][..], Vec::as_slice);
        self.has_lost_poll |=
            txn.operation.outcome == Outcome::Info && steps.iter().any(|step| step[0] == "poll");
        self.has_position |= txn.polled().next().is_some();
        for batch in &txn.batches {
            if batch.from.is_none() && !self.keys.contains(&batch.key) {
                self.keys.push(batch.key);
            }
        }
    }

    /// The keys that an ok transaction has polled, each with the first offset that it has asked for.
    fn asked(&self, txn: &Transaction<'_>, transactions: &Transactions<'_>) -> Vec<(usize, i64)> {
        let Operation { f, input, output, .. } = txn.operation;
        if *f == "poll"
            && let Some(offsets) = input.as_object()
        {
            let known =
                |(name, from): (&String, &Value)| Some((transactions.position(name)?, from.as_i64()?));
            return offsets.iter().filter_map(known).collect();
        }
        let is_poll = |step: &Value| step[0] == "poll" && step.get(1).is_some();
        let has_polled = output.as_array().is_some_and(|steps| steps.iter().any(is_poll));
        if !has_polled || self.is_subscribed || !self.has_position || self.has_lost_poll {
            return Vec::new();
        }
        self.keys.iter().map(|key| (*key, i64::MIN)).collect()
    }
}

impl<'a> Ends<'a> {
    pub fn new(transactions: &Transactions<'a>) -> Self {
        let sends = transactions.list.iter().filter(|txn| txn.is_ok() && !txn.sends.is_empty());
        let last_send = sends.filter_map(|txn| txn.operation.complete_index).max();
        let mut consumers: HashMap<Process, Consumer> = HashMap::default();
        let mut last_polls = BTreeMap::new();
        for txn in &transactions.list {
            let process = txn.operation.process;
            let consumer = consumers.entry(process).or_default();
            consumer.follow(txn);
            if !txn.is_ok() || Some(txn.operation.invoke_index) <= last_send {
                continue;
            }
            for (key, from) in consumer.asked(txn, transactions) {
                last_polls.insert((key, process), (from, txn));
            }
        }

        let mut polls = vec![Vec::new(); transactions.keys.len()];
        for ((key, _), (from, txn)) in last_polls {
            // A poll that returns messages of other keys may have had no room for this one.
            if txn.polled().next().is_none() {
                polls[key].push((from, txn.operation));
            }
        }
        Self { polls }
    }

    /// A poll that has reached the end of a log, and would have returned a message with this offset.
    pub fn beyond(&self, key: usize, offset: Option<i64>) -> Option<&'a Operation> {
        let offset = offset.unwrap_or(i64::MIN);
        self.polls[key].iter().find(|(from, _)| *from <= offset).map(|(_, poll)| *poll)
    }
}
