//! What keeps a history from being judged in full.

use ordalia_history::verdict::text::{self, count, many};
use ordalia_history::{Event, EventType};

use super::absence::MAX_INFERRED;
use super::flaw::{Flaw, NAMED};
use super::{Predicate, TransactionHistory};
use crate::key_range::key_text;
use crate::transactions::Id;

/// The names of plain operations that read or write data. Other plain operations, such as `ping`, cannot affect the verdict.
const READS: [&str; 2] = ["read", "get"];
const WRITES: [&str; 7] = ["write", "put", "cas", "append", "add", "insert", "delete"];

impl TransactionHistory {
    /// Remembers an event that is not part of a transaction, if the verdict may depend on it.
    pub(super) fn note_ignored(&mut self, event: &Event) {
        if !event.process.is_client() {
            return;
        }
        let f = event.f.as_str();
        if event.kind == EventType::Ok && READS.contains(&f) && !event.value.is_null() {
            self.ignored_read.get_or_insert_with(|| event.f.clone());
        }
        if matches!(event.kind, EventType::Ok | EventType::Info) && WRITES.contains(&f) {
            self.ignored_write.get_or_insert_with(|| event.f.clone());
        }
    }

    /// Why a history is not judged at all; `None` if all its steps are known.
    pub(crate) fn unsupported(&self) -> Option<String> {
        if let Some(f) = &self.ignored_write {
            return Some(format!(
                "nothing was checked, because a {f} outside a transaction may change any key; record \
                 it as a single-step txn"
            ));
        }
        let names: Vec<&str> = self.unknown_steps.names().collect();
        let subject = if names.len() == 1 { "step" } else { "steps" };
        (!names.is_empty()).then(|| {
            format!(
                "nothing was checked, because the unsupported {subject} {} may change any key; the \
                 supported steps are r, w, append, insert, delete and rp; use --rename OLD=NEW to map \
                 a step to one of them",
                names.join(", ")
            )
        })
    }

    /// Why parts of the history are not judged.
    pub(crate) fn doubts(&self) -> Vec<String> {
        let mut doubts: Vec<String> = self.flaws().take(NAMED).collect();
        let further = self.keys.iter().filter(|key| key.flaw.is_some()).count().checked_sub(NAMED + 1);
        doubts.extend(further.map(|more| format!("the same applies to {}", many(more + 1, "other key"))));
        doubts.extend(self.queries.iter().find_map(|query| {
            let Predicate::Unknown(value) = &query.predicate else { return None };
            Some(format!(
                "the predicate {} in {} is not supported, so the rows it excludes are not checked; the \
                 supported predicates are true, [= value], [mod modulus remainder] and [range start \
                 end]",
                text::value(value),
                self.name(query.txn)
            ))
        }));
        doubts.extend(self.unordered_key().map(|key| {
            format!(
                "key {} is neither a string nor an integer, so its absence from range reads is not \
                 checked",
                self.key_name(key)
            )
        }));
        doubts.extend((self.has_predicates() && self.has_lists()).then(|| {
            "predicate reads of lists are not supported, so the lists they exclude are not checked".to_owned()
        }));
        doubts.extend(self.is_inference_cut.then(|| {
            format!(
                "the predicate reads cover too many rows (only about {} absent rows are checked); use \
                 fewer keys or independent objects",
                count(MAX_INFERRED as u64)
            )
        }));
        if let Some(f) = &self.ignored_read {
            doubts
                .push(format!("a {f} outside a transaction is not checked; record it as a single-step txn"));
        }
        doubts
    }

    /// A key that has no place in the order of keys, if the history reads a range.
    fn unordered_key(&self) -> Option<Id> {
        if !self.queries.iter().any(|query| matches!(query.predicate, Predicate::Range(..))) {
            return None;
        }
        (0..self.keys.len() as Id).find(|key| key_text(&self.scoped(*key).1).is_none())
    }

    /// Why some keys cannot be judged.
    pub fn flaws(&self) -> impl Iterator<Item = String> {
        let why = |flaw| match flaw {
            Flaw::ListAndRegister => "it is used as both a list and a register".to_owned(),
            Flaw::InitialAgain => "its initial value is written again".to_owned(),
            Flaw::Twice { version, writers } => {
                let [first, second] = writers.map(|txn| self.name(txn));
                format!("{} is written twice, by {first} and {second}", text::value(&self.value(version)))
            }
            Flaw::Twins => {
                "a number also appears as a string; use --coerce to treat them as equal".to_owned()
            }
            Flaw::UnknownStep => "an unsupported step may change it".to_owned(),
        };
        (0..).zip(&self.keys).filter_map(move |(id, key)| {
            Some(format!("key {} is not checked: {}", self.key_name(id), why(key.flaw?)))
        })
    }
}
