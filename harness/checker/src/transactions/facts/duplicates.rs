//! The anomalies of keys to which a value is written twice. A read does not name its writer there, so there are no edges. But it
//! must still return a value that may have been committed, and agree with its own transaction.

use foldhash::HashMap;
use ordalia_history::Outcome;

use super::Facts;
use crate::transactions::finding::Subject;
use crate::transactions::history::{Access, Flaw, Op};
use crate::transactions::{Base, Id};

/// What a transaction has done to a key so far.
#[derive(Default)]
struct Own {
    read: Option<Op>,
    writes: Vec<Id>,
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
        for txn in 0..history.count() {
            let mut keys: HashMap<Id, Own> = HashMap::default();
            for op in history.ops.get(txn).iter().filter(|op| is_duplicated(op.key)) {
                let own = keys.entry(op.key).or_default();
                match op.kind {
                    Access::Write => own.writes.push(op.version),
                    _ => self.check_read(txn, op, own),
                }
            }
        }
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

    fn check_read(&mut self, txn: Id, op: &Op, own: &mut Own) {
        let (history, subject) = (self.history, Subject::read(self.history, txn, op.version));
        if !matches!(op.kind, Access::Prefix(_)) {
            self.check_values(txn, history.seen(op));
        }
        if let Some(&last) = own.writes.last() {
            let is_list = history.is_list(op.key);
            if !(if is_list { history.seen(op).ends_with(&own.writes) } else { op.version == last }) {
                self.report(
                    "internal",
                    Base::ReadUncommitted,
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
            self.report("internal", Base::ReadAtomic, subject, &txns, |h| {
                format!("{}, but earlier it had read {}", h.describe_read(txn, op), h.result(&first))
            });
        }
    }
}
