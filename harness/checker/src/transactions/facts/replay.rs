//! Replays each transaction alone: it must see its own writes, and the same state of the others in all reads.

use super::Facts;
use crate::transactions::finding::Subject;
use crate::transactions::history::{Access, Op};
use crate::transactions::{BaseIsolationLevel, Id, NONE};

/// The current transaction's reads and writes of one key.
#[derive(Clone, Copy)]
struct KeyAccesses {
    txn: Id,
    /// The version of another that it read first.
    read: Id,
    /// The version of another that it read first as an item.
    item: Id,
    /// The item that the transaction had read before its first write to the key; `NONE` if it had read none.
    parent: Id,
    first_write: Id,
    last_write: Id,
    writes: usize,
}

const NO_ACCESSES: KeyAccesses = KeyAccesses {
    txn: NONE,
    read: NONE,
    item: NONE,
    parent: NONE,
    first_write: NONE,
    last_write: NONE,
    writes: 0,
};

impl Facts<'_> {
    pub(super) fn replay(&mut self) {
        let history = self.history;
        let mut keys = vec![NO_ACCESSES; history.keys.len()];
        for txn in 0..history.count() {
            let ops = if self.is_committed[txn as usize] { history.ops.get(txn) } else { &[] };
            let ops = ops.iter().filter(|op| history.is_judged(op.key));
            for op in ops.clone() {
                let accesses = &mut keys[op.key as usize];
                if accesses.txn != txn {
                    *accesses = KeyAccesses { txn, ..NO_ACCESSES };
                }
                match op.kind {
                    Access::Write => self.write(op, accesses),
                    Access::Open(_) => {}
                    _ => self.read(op, accesses),
                }
            }
            for op in
                ops.filter(|op| op.kind == Access::Write && keys[op.key as usize].last_write == op.version)
            {
                self.install(op, &keys[op.key as usize]);
            }
            self.reads.close();
            if history.has_predicates() {
                self.kinds.close();
            }
            self.writes.close().sort_unstable();
        }
    }

    fn write(&mut self, op: &Op, accesses: &mut KeyAccesses) {
        if accesses.writes == 0 {
            accesses.first_write = op.version;
            accesses.parent = accesses.item;
        } else {
            self.versions[accesses.last_write as usize].overwritten_by = op.version;
            self.check_own_order(op.key, accesses.last_write, op.version);
        }
        accesses.last_write = op.version;
        accesses.writes += 1;
    }

    fn read(&mut self, op: &Op, accesses: &mut KeyAccesses) {
        let history = self.history;
        let txn = accesses.txn;
        let read = || history.describe_read(txn, op);
        let subject = Subject { wrong: txn, key: op.key, found: op.version };
        let version = match self.before_own_writes(op, accesses) {
            Ok(Some(version)) => version,
            Ok(None) => return,
            Err(own) => {
                let txns = [history.writer(op.version), txn];
                // In Adya's model a transaction sees its own writes at every level.
                return self.report("internal", BaseIsolationLevel::ReadUncommitted, subject, &txns, |h| {
                    format!("{}, right after it had written {}", read(), h.text(own))
                });
            }
        };
        if history.writer(version) == txn {
            // The transaction depends on itself, which is the shortest case of G1c.
            return self.report("future-read", BaseIsolationLevel::ReadCommitted, subject, &[txn], |h| {
                format!("{}, before it wrote {} itself", read(), h.text(version))
            });
        }
        let first = accesses.read;
        if first == NONE {
            accesses.read = version;
        } else if first != version {
            self.report(
                "internal",
                BaseIsolationLevel::ReadAtomic,
                subject,
                &[history.writer(first), history.writer(version), txn],
                |h| {
                    format!(
                        "{}, but in its earlier read, the latest write by other transactions was {}",
                        read(),
                        h.text(first)
                    )
                },
            );
        }
        if accesses.item == NONE && !matches!(op.kind, Access::Absent(_)) {
            accesses.item = version;
        }
        self.reads.push((op.key, version));
        if history.has_predicates() {
            self.kinds.push(op.kind);
        }
    }

    /// The version that a read shows under the transaction's own writes, if any. The error is a write that it does not show.
    fn before_own_writes(&self, op: &Op, accesses: &KeyAccesses) -> Result<Option<Id>, Id> {
        if accesses.writes == 0 {
            return Ok(Some(op.version));
        }
        if !self.history.is_list(op.key) {
            return if op.version == accesses.last_write { Ok(None) } else { Err(accesses.last_write) };
        }
        let seen = self.history.seen(op);
        let (others, end) = seen.split_at(seen.len().saturating_sub(accesses.writes));
        let own = std::iter::successors(Some(accesses.first_write), |version| {
            Some(self.version(*version).overwritten_by).filter(|next| *next != NONE)
        });
        match own.eq(end.iter().copied()) {
            true => Ok(Some(*others.last().unwrap_or(&self.history.key(op.key).initial))),
            false => Err(accesses.last_write),
        }
    }

    fn install(&mut self, op: &Op, &KeyAccesses { txn, parent, .. }: &KeyAccesses) {
        self.writes.push((op.key, op.version));
        self.versions[op.version as usize].parent = parent;
        let Some(version) = self.versions.get_mut(parent as usize) else { return };
        if version.child == NONE {
            version.child = op.version;
            return;
        }
        let rival = self.history.writer(version.child);
        self.report(
            "lost-update",
            BaseIsolationLevel::CursorStability,
            Subject { wrong: txn, ..Subject::key(op.key) },
            &[self.history.writer(parent), rival, txn],
            |h| {
                let key = h.key_name(op.key);
                let value = h.text(parent);
                format!(
                    "{} and {} both read key {key} when its last write was {value}, and both wrote to that \
                 key; neither saw the other's update",
                    h.name(rival),
                    h.name(txn)
                )
            },
        );
    }
}
