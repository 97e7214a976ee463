//! The anomalies of keys to which a value is written twice. A read does not name its writer there, so there are no edges. But it
//! must still return a value that may have been committed, and agree with its own transaction. And if more transactions have
//! replaced a value of a register than there are writes of it, two of them have replaced the same write: a lost update.

use std::collections::BTreeMap;

use foldhash::HashMap;
use ordalia_history::Outcome;
use ordalia_history::verdict::text::many;

use super::Facts;
use crate::transactions::finding::Subject;
use crate::transactions::history::{Access, Flaw, Op};
use crate::transactions::{BaseIsolationLevel, Id};

/// A transaction's first read and its writes of one key so far.
#[derive(Default)]
struct OwnAccesses {
    read: Option<Op>,
    writes: Vec<Id>,
}

/// What the transactions have done with one value of a register.
#[derive(Default)]
struct Uses {
    /// The number of writes of the value that may have been committed.
    writes: usize,
    /// The transactions that were ok, have read the value, and have then written its key.
    updaters: Vec<Id>,
}

impl Facts<'_> {
    pub(super) fn check_duplicated_keys(&mut self) {
        let history = self.history;
        let is_duplicated = |key: Id| history.key(key).flaw.is_some_and(Flaw::is_duplicate);
        // With rows that come and go, not even the values of the reads are certain.
        if history.has_rows || !(0..history.keys.len() as Id).any(is_duplicated) {
            return;
        }
        for (_, key) in (0..).zip(&history.keys).filter(|(id, _)| is_duplicated(*id)) {
            self.check_values(key.witness, &key.longest);
        }
        let mut values: BTreeMap<Id, Uses> = BTreeMap::new();
        for txn in 0..history.count() {
            let mut keys: HashMap<Id, OwnAccesses> = HashMap::default();
            for op in history.ops.get(txn).iter().filter(|op| is_duplicated(op.key)) {
                let own = keys.entry(op.key).or_default();
                match op.kind {
                    Access::Write => self.note_write(txn, op, own, &mut values),
                    _ => self.check_read(txn, op, own),
                }
            }
        }
        for (version, uses) in values {
            self.check_updates(version, &uses);
        }
    }

    fn note_write(&self, txn: Id, op: &Op, own: &mut OwnAccesses, values: &mut BTreeMap<Id, Uses>) {
        let is_first = own.writes.is_empty();
        own.writes.push(op.version);
        let outcome = self.history.txn(txn).outcome;
        if outcome == Outcome::Fail || self.history.is_list(op.key) {
            return;
        }
        values.entry(op.version).or_default().writes += 1;
        if let Some(read) = own.read
            && is_first
            && outcome == Outcome::Ok
        {
            values.entry(read.version).or_default().updaters.push(txn);
        }
    }

    fn check_updates(&mut self, version: Id, uses: &Uses) {
        let history = self.history;
        let sources = uses.writes + usize::from(history.is_initial(version));
        // A value without a source is reported as such.
        if sources == 0 {
            return;
        }
        let Some(&last) = uses.updaters.get(sources) else {
            return;
        };
        let key = history.key_of(version);
        let updaters = &uses.updaters[..=sources];
        let txns = [&[history.writer(version)], updaters].concat();
        let subject = Subject { wrong: last, ..Subject::key(key) };
        self.report("lost-update", BaseIsolationLevel::CursorStability, subject, &txns, |h| {
            let key = h.key_name(key);
            let value = h.text(version);
            if let [first, second] = *updaters {
                let both = format!("{} and {}", h.name(first), h.name(second));
                return format!(
                    "{both} both read {value} from key {key}, and both wrote to that key; neither saw \
                     the other's update"
                );
            }
            format!(
                "{}, most recently {}, read {value} from key {key} and then wrote to it, but the key \
                 held that value only {}, so one of them missed another's update",
                many(updaters.len(), "transaction"),
                h.name(last),
                many(sources, "time")
            )
        });
    }

    fn check_values(&mut self, reader: Id, seen: &[Id]) {
        // A version names a writer that failed only if all of its writers did.
        let history = self.history;
        for version in
            seen.iter().filter(|version| matches!(history.outcome_of(**version), None | Some(Outcome::Fail)))
        {
            self.observe(reader, &[*version]);
        }
    }

    fn check_read(&mut self, txn: Id, op: &Op, own: &mut OwnAccesses) {
        let history = self.history;
        let subject = Subject::read(self.history, txn, op.version);
        if !matches!(op.kind, Access::Prefix(_)) {
            self.check_values(txn, history.seen(op));
        }
        if let Some(&last) = own.writes.last() {
            let is_list = history.is_list(op.key);
            if !(if is_list { history.seen(op).ends_with(&own.writes) } else { op.version == last }) {
                self.report(
                    "internal",
                    BaseIsolationLevel::ReadUncommitted,
                    subject,
                    &[history.writer(op.version), txn],
                    |h| format!("{}, right after it had written {}", h.describe_read(txn, op), h.text(last)),
                );
            }
            return;
        }
        let first = *own.read.get_or_insert(*op);
        if history.seen(&first) != history.seen(op) {
            let txns = [history.writer(first.version), history.writer(op.version), txn];
            self.report("internal", BaseIsolationLevel::ReadAtomic, subject, &txns, |h| {
                format!("{}, but earlier it had read {}", h.describe_read(txn, op), h.result(&first))
            });
        }
    }
}
