//! All reads of a list must be prefixes of one list, without duplicates.

use foldhash::HashSet;

use super::Facts;
use crate::transactions::finding::Subject;
use crate::transactions::history::{Access, Op};
use crate::transactions::{BaseIsolationLevel, Id, NONE};

impl Facts<'_> {
    pub(super) fn place_elements(&mut self) {
        let history = self.history;
        for key in history.keys.iter().filter(|key| key.flaw.is_none()) {
            for (position, &version) in (0..).zip(&key.longest) {
                match &mut self.versions[version as usize].position {
                    first @ &mut NONE => *first = position,
                    _ => self.duplicate(key.witness, version),
                }
            }
        }
        if history.forks.count() > 0 {
            let forks = history
                .ops
                .pairs()
                .filter(|(_, op)| matches!(op.kind, Access::Fork(_)) && history.is_judged(op.key));
            for (txn, op) in forks {
                self.fork(txn, op);
            }
        }
    }

    fn duplicate(&mut self, reader: Id, version: Id) {
        let key = self.history.key_of(version);
        self.is_disordered[key as usize] = true;
        self.report(
            "duplicate-elements",
            BaseIsolationLevel::ReadUncommitted,
            Subject::read(self.history, reader, version),
            &[self.history.writer(version), reader],
            |h| {
                format!(
                    "{} read {} twice in key {}, but it was appended at most once",
                    h.name(reader),
                    h.text(version),
                    h.key_name(key)
                )
            },
        );
    }

    fn fork(&mut self, reader: Id, op: Op) {
        let history = self.history;
        let own = history.seen(&op);
        let key = history.key(op.key);
        let mut distinct = HashSet::default();
        if let Some(twice) = own.iter().find(|version| !distinct.insert(**version)) {
            self.duplicate(reader, *twice);
        }
        self.is_disordered[op.key as usize] = true;
        let at = own.iter().zip(&key.longest).take_while(|(own, other)| own == other).count();
        let txns = [history.writer(own[at]), history.writer(key.longest[at]), reader, key.witness];
        self.report(
            "incompatible-order",
            BaseIsolationLevel::ReadCommitted,
            Subject::key(op.key),
            &txns,
            |h| {
                let own = h.list_text(&own[..=at]);
                let other = h.list_text(&key.longest[..=at]);
                format!(
                    "key {} begins with {own} for {}, but with {other} for {}",
                    h.key_name(op.key),
                    h.name(reader),
                    h.name(key.witness)
                )
            },
        );
    }

    /// Checks that two appends of one transaction keep their order.
    pub(super) fn check_own_order(&mut self, key: Id, earlier: Id, later: Id) {
        if self.version(later).position < self.version(earlier).position {
            let writer = self.history.writer(later);
            let reader = self.history.key(key).witness;
            self.is_disordered[key as usize] = true;
            let subject = Subject::read(self.history, reader, later);
            self.report("incompatible-order", BaseIsolationLevel::ReadCommitted, subject, &[writer, reader], |h| {
                let earlier = h.text(earlier);
                let later = h.text(later);
                let key = h.key_name(key);
                format!("{} appended {earlier} and then {later} to key {key}, but {} read {later} without {earlier} before it", h.name(writer), h.name(reader))
            });
        }
    }
}
