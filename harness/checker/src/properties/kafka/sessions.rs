//! The order in which each process sends and polls the messages of a key.
//!
//! An anomaly within one transaction has the prefix `int-`. Only an ok transaction moves a consumer, so after any other the
//! consumer must return to where it was. As in Jepsen, a process forgets all keys that an `assign` or a `subscribe` leaves
//! out, for its sends too.

use foldhash::HashMap;
use ordalia_history::{Operation, Process};

use super::Anomalies;
use super::logs::Logs;
use super::transactions::{Batch, Transaction};
use crate::wording::{describe, wrong};
use crate::{Message, message};

/// The offset of the last message of a key that a process has sent or polled.
#[derive(Clone, Copy)]
struct Position<'a> {
    offset: i64,
    by: &'a Operation,
    /// Whether the process was subscribed then or later, so that a rebalance may have moved it.
    may_have_moved: bool,
}

/// The positions of a process by key. `None` stands for a last message whose offset is unknown.
type Positions<'a> = HashMap<usize, Option<Position<'a>>>;

#[derive(Default)]
struct Session<'a> {
    sent: Positions<'a>,
    polled: Positions<'a>,
    is_subscribed: bool,
}

/// Reports sends that go back, and polls that go back or skip a message.
pub(super) fn check(logs: &Logs<'_>, anomalies: &mut Anomalies) {
    let mut sessions: HashMap<Process, Session<'_>> = HashMap::default();
    for (at, txn) in logs.transactions.list.iter().enumerate() {
        let session = sessions.entry(txn.operation.process).or_default();
        if let Some(keys) = &txn.assigned {
            session.assign(keys, txn.operation.f == "subscribe");
        }
        let mut step = Step { logs, txn, anomalies: &mut *anomalies };
        let sent = step.sends(at, session);
        let polled = step.polls(session);
        if txn.is_ok() {
            session.sent.extend(sent);
            session.polled.extend(polled);
        }
    }
}

impl Session<'_> {
    fn assign(&mut self, keys: &[usize], is_subscription: bool) {
        self.sent.retain(|key, _| keys.contains(key));
        self.polled.retain(|key, _| keys.contains(key));
        for position in self.polled.values_mut().flatten() {
            position.may_have_moved |= is_subscription;
        }
        self.is_subscribed = is_subscription;
    }
}

/// The check of one transaction.
struct Step<'a, 'b> {
    logs: &'b Logs<'a>,
    txn: &'a Transaction<'a>,
    anomalies: &'b mut Anomalies,
}

impl<'a> Step<'a, '_> {
    /// Checks the sends of the transaction, which has this position. Returns its last send of each key.
    fn sends(&mut self, at: usize, session: &Session<'a>) -> Positions<'a> {
        let logs = self.logs;
        let by = self.txn.operation;
        let mut own = Positions::default();
        for send in &self.txn.sends {
            let Some(offset) = logs.sent_offset(at, send) else { continue };
            let inner = own.insert(send.key, Some(Position { offset, by, may_have_moved: false })).flatten();
            let Some(last) = inner.or(session.sent.get(&send.key).copied().flatten()) else { continue };
            let got = || {
                message!(
                    "{}{} was assigned offset {offset}",
                    logs.transactions.key_prefix(send.key),
                    wrong(by)
                )
            };
            if offset <= last.offset {
                let kind = if inner.is_some() { "int-nonmonotonic-send" } else { "nonmonotonic-send" };
                self.anomalies.add(kind, || message!("{}{}", got(), after(last, by)));
            } else if let Some((other, entry)) =
                inner.and_then(|_| logs.first_within(send.key, last.offset + 1..offset))
            {
                self.anomalies.add_unless(true, "int-send-skip", || {
                    message!(
                        "{}{}, but {} observed offset {other} between them",
                        got(),
                        after(last, by),
                        describe(entry.witness)
                    )
                });
            }
        }
        own
    }

    /// Checks the polls of the transaction. Returns its last poll of each key.
    fn polls(&mut self, session: &Session<'a>) -> Positions<'a> {
        let txn = self.txn;
        let mut own = Positions::default();
        for batch in &txn.batches {
            for record in &batch.records {
                let offset = self.logs.polled_offset(record);
                let position =
                    |offset| Position { offset, by: txn.operation, may_have_moved: session.is_subscribed };
                let inner = own.insert(batch.key, offset.map(position));
                let last = inner.or(session.polled.get(&batch.key).copied()).flatten();
                if let Some(offset) = offset {
                    // A poll that names its first offset need not continue where an earlier transaction stopped.
                    let last = if inner.is_some() || batch.from.is_none() { last } else { None };
                    self.poll(batch, offset, last, inner.is_some());
                }
            }
        }
        own
    }

    /// Checks that a polled offset is the next after the last one, or else the first that the poll asked for.
    fn poll(&mut self, batch: &Batch, offset: i64, last: Option<Position<'_>>, is_internal: bool) {
        let logs = self.logs;
        let by = self.txn.operation;
        let Some(due) = last.map(|last| last.offset.saturating_add(1)).or(batch.from) else { return };
        let is_allowed = self.txn.rebalanced.contains(&batch.key)
            || !is_internal && last.is_some_and(|last| last.may_have_moved);
        let returned = || {
            let context =
                last.map_or_else(|| message!(" when polling from offset {due}"), |last| after(last, by));
            message!(
                "{}{} returned offset {offset}{}",
                logs.transactions.key_prefix(batch.key),
                wrong(by),
                context
            )
        };
        if offset < due {
            let kind = if is_internal { "int-nonmonotonic-poll" } else { "nonmonotonic-poll" };
            self.anomalies.add_unless(is_allowed, kind, returned);
        } else if let Some((skipped, entry)) = logs.first_within(batch.key, due..offset) {
            let kind = if is_internal { "int-poll-skip" } else { "poll-skip" };
            self.anomalies.add_unless(is_allowed, kind, || {
                message!(
                    "{}, skipping offset {skipped}, which {} observed",
                    returned(),
                    describe(entry.witness)
                )
            });
        }
    }
}

/// Cites the offset that precedes an operation's offset, with a leading space.
fn after(last: Position<'_>, operation: &Operation) -> Message {
    if std::ptr::eq(last.by, operation) {
        message!(" after offset {}", last.offset)
    } else {
        message!(" after offset {} from {}", last.offset, describe(last.by))
    }
}
