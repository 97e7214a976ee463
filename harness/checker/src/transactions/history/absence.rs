//! Infers which version a transaction has seen of a row that it did not find.
//!
//! A predicate read sees one version of every key, and returns those that match (Adya 1999, chapter 3). The history has all
//! writes, so the version of a key that is left out is one of those that do not match. The same is true of a read of nil if rows
//! are deleted. If there is one such version, the read becomes a read of it, as in Elle's `closed-predicate` test. If there are
//! several, the read stays open, and `cases.rs` tries them.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};
use ordalia_history::Outcome;

use super::predicate::{Predicate, Step};
use super::tables::Tables;
use super::{Access, Atom, Op, TransactionHistory, Version};
use crate::key_range::{KeyIndex, key_text};
use crate::transactions::groups::Groups;
use crate::transactions::{Id, NONE};

/// The maximum number of inferred reads, which use about 500 MB with their edges. Testing a version counts as
/// a fraction of a read.
pub(super) const MAX_INFERRED: usize = 1 << 23;
const TESTS_PER_READ: usize = 32;

/// How the versions of a key relate to a predicate. A transaction leaves out its own version, so one more is kept of each kind
/// than is needed to tell none, one and several apart.
struct Summary {
    key: Id,
    matching: Vec<Id>,
    others: Vec<Id>,
}

struct Inference<'a> {
    history: &'a TransactionHistory,
    /// For each key, the versions that are aborted or overwritten by their own writer.
    dirty: Groups<Id>,
    /// For each key, the version that a read of nil has seen if none explains it.
    missing: Vec<Id>,
    /// The registers of each object that can be judged.
    registers: HashMap<Atom, Vec<Id>>,
    /// The same registers in the order of their keys, for the objects of which a range was read.
    indexes: HashMap<Atom, KeyIndex<Id>>,
    work: usize,
}

/// The summaries of the keys of an object that have a version that matches a predicate.
type Summaries<'a> = HashMap<(Atom, &'a Predicate), Vec<Summary>>;

/// Adds the writes of these transactions, the rows of all queries, and the reads of absent rows.
pub(super) fn infer(tables: &mut Tables, writes: &BTreeMap<Id, Vec<Op>>, results: &[Vec<Op>]) {
    let keys = tables.history.keys.len() as Id;

    // Find the version that stands for a missing row of each key. If the key starts as nil, this is its initial version.
    let missing = |key| match tables.history.value(tables.history.key(key).initial).is_null() {
        true => tables.history.key(key).initial,
        false => tables.version(key, Atom::MISSING),
    };
    let missing = (0..keys).map(missing).collect();
    let history = &mut tables.history;
    let dirty;
    (history.installable, dirty) = sort_versions(history);
    let registers = registers(history);
    let mut inference =
        Inference { history, dirty, missing, registers, indexes: HashMap::default(), work: 0 };

    // Rebuild the operations of each transaction. A query becomes reads of the rows that it returned and of the absent rows.
    let mut ops = Groups::new();
    let mut ranges = Vec::new();
    let mut summaries = Summaries::default();
    for txn in 0..inference.history.count() {
        for op in writes.get(&txn).into_iter().flatten() {
            ops.push(*op);
        }
        let mut own = BTreeMap::new();
        for step in inference.history.steps(txn) {
            match step {
                Step::Item(op) => ops.push(inference.item(txn, *op, &mut own)),
                Step::Query(query, _) => {
                    let start = ops.unclosed();
                    let rows = &results[query as usize];
                    for op in rows {
                        ops.push(inference.merged(*op));
                    }
                    for op in inference.absent(query, rows, &own, &mut summaries) {
                        ops.push(op);
                    }
                    ranges.push(start..ops.unclosed());
                }
            }
        }
        ops.close();
    }
    history.is_inference_cut = inference.is_exhausted();
    for (query, range) in history.queries.iter_mut().zip(ranges) {
        query.ops = range;
    }
    history.has_open_reads = ops.pairs().any(|(_, op)| matches!(op.kind, Access::Open(_)));
    history.ops = ops;
    history.has_rows = true;
}

/// For each key, the versions that a committed state can have, and the other ones that were written.
fn sort_versions(history: &TransactionHistory) -> (Groups<Id>, Groups<Id>) {
    let mut is_overwritten = vec![false; history.versions.len()];
    let mut last = vec![NONE; history.keys.len()];
    for (txn, op) in
        history.ops.pairs().filter(|(txn, op)| op.kind == Access::Write && history.writer(op.version) == *txn)
    {
        let earlier = std::mem::replace(&mut last[op.key as usize], op.version);
        if earlier != NONE && history.writer(earlier) == txn {
            is_overwritten[earlier as usize] = true;
        }
    }
    let is_dirty =
        |version: Id| is_overwritten[version as usize] || history.outcome_of(version) == Some(Outcome::Fail);
    let versions = (0..history.versions.len() as Id)
        .filter(|version| history.is_initial(*version) || history.writer(*version) != NONE)
        .map(|version| (history.key_of(version), version));
    let [clean, dirty] = [false, true].map(|wanted| {
        Groups::from_pairs(history.keys.len(), versions.clone().filter(|item| is_dirty(item.1) == wanted))
    });
    (clean, dirty)
}

fn registers(history: &TransactionHistory) -> HashMap<Atom, Vec<Id>> {
    let mut registers: HashMap<Atom, Vec<Id>> = HashMap::default();
    for key in (0..history.keys.len() as Id).filter(|key| is_register(history, *key)) {
        let object = history.atoms.find(&history.scoped(key).0.unwrap_or_default());
        if let Some(object) = object {
            registers.entry(object).or_default().push(key);
        }
    }
    registers
}

fn is_register(history: &TransactionHistory, key: Id) -> bool {
    !history.is_list(key) && history.is_judged(key)
}

impl<'a> Inference<'a> {
    fn is_exhausted(&self) -> bool {
        self.work > MAX_INFERRED * TESTS_PER_READ
    }

    /// A read of the value that `init` has given to a key is a read of its initial version.
    fn merged(&self, op: Op) -> Op {
        let key = self.history.key(op.key);
        let is_first =
            op.kind != Access::Write && self.history.versions[op.version as usize].value == key.first_value;
        if is_first { Op { version: key.initial, ..op } } else { op }
    }

    /// `own` has the last write of each key that the transaction has written so far.
    fn item(&mut self, txn: Id, op: Op, own: &mut BTreeMap<Id, Id>) -> Op {
        let history = self.history;
        let Version { value, .. } = history.versions[op.version as usize];
        let nil = if history.assumptions.initial.is_null() { Atom::NIL } else { Atom::MISSING };
        if op.kind == Access::Write {
            own.insert(op.key, op.version);
        }
        if op.kind != Access::Read || value != nil || !is_register(history, op.key) {
            return self.merged(op);
        }
        match own.get(&op.key) {
            Some(&version) if history.value(version).is_null() => Op { version, ..op },
            Some(_) => Op { version: self.missing[op.key as usize], ..op },
            None if self.is_exhausted() => Op { kind: Access::Open(NONE), ..op },
            None => {
                self.work += history.installable.get(op.key).len();
                self.read(txn, op.key, NONE, history.explanations(txn, op.key, NONE))
            }
        }
    }

    /// The reads of the keys that a query has left out. There is none of a key that it could not have returned.
    fn absent(
        &mut self,
        query: Id,
        rows: &[Op],
        own: &BTreeMap<Id, Id>,
        summaries: &mut Summaries<'a>,
    ) -> Vec<Op> {
        let history = self.history;
        let txn = history.queries[query as usize].txn;
        let object = history.queries[query as usize].object;
        let predicate = history.predicate(query);
        if self.is_exhausted() {
            return Vec::new();
        }
        let returned: HashSet<Id> = rows.iter().map(|op| op.key).collect();
        let summaries =
            summaries.entry((object, predicate)).or_insert_with(|| self.summarize(object, predicate));
        let is_of_other = |version: &Id| history.writer(*version) != txn;
        let of_others = summaries
            .iter()
            .filter(|Summary { key, matching, .. }| {
                !returned.contains(key) && !own.contains_key(key) && matching.iter().any(is_of_other)
            })
            .map(|summary| {
                self.read(txn, summary.key, query, summary.others.iter().copied().filter(is_of_other))
            });
        // Any version but its own one makes this an internal anomaly.
        let of_own = own
            .iter()
            .filter(|(key, _)| !returned.contains(key) && is_register(history, **key))
            .filter(|(_, version)| history.matches(predicate, **version) == Some(true))
            .map(|(&key, _)| Op { version: history.key(key).initial, key, kind: Access::Absent(query) });
        let ops: Vec<Op> = of_others.chain(of_own).collect();
        self.work += TESTS_PER_READ * ops.len() + summaries.len() + own.len();
        ops
    }

    /// The registers of an object that may match a predicate. A history can have about as many ranges as keys, so a range must
    /// not look at all keys.
    fn candidates(&mut self, object: Atom, predicate: &Predicate) -> Vec<Id> {
        let history = self.history;
        let registers = self.registers.get(&object).map_or(&[][..], Vec::as_slice);
        let Predicate::Range(range, _) = predicate else { return registers.to_vec() };
        let with_text = |key: &Id| Some((key_text(&history.scoped(*key).1)?, *key));
        let index = self
            .indexes
            .entry(object)
            .or_insert_with(|| KeyIndex::new(registers.iter().filter_map(with_text)));
        index.within(range)
    }

    fn summarize(&mut self, object: Atom, predicate: &Predicate) -> Vec<Summary> {
        let history = self.history;
        let mut summaries = Vec::new();
        for key in self.candidates(object, predicate) {
            let versions = history.installable.get(key);
            let with = |wanted| {
                let matches = move |version: &Id| history.matches(predicate, *version) == Some(wanted);
                versions.iter().copied().filter(matches)
            };
            let matching: Vec<Id> = with(true).take(2).collect();
            if !matching.is_empty() {
                self.work += TESTS_PER_READ;
                summaries.push(Summary { key, matching, others: with(false).take(3).collect() });
            }
            self.work += versions.len();
        }
        summaries
    }

    /// The read of a key that was not found, given the committed versions that explain that. Without one, the transaction has seen
    /// what no committed state has, and the replay reports it.
    fn read(&self, txn: Id, key: Id, query: Id, mut versions: impl Iterator<Item = Id>) -> Op {
        let history = self.history;
        let kind = Access::for_absent_row(query);
        let version = match (versions.next(), versions.next()) {
            (Some(version), None) => version,
            (Some(_), Some(_)) => {
                return Op { version: history.key(key).initial, key, kind: Access::Open(query) };
            }
            (None, _) => {
                let own =
                    history.installable.get(key).iter().filter(|version| history.writer(**version) == txn);
                let explains =
                    |version: &&Id| history.matches(history.predicate(query), **version) == Some(false);
                *self.dirty.get(key).iter().chain(own).find(explains).unwrap_or(&self.missing[key as usize])
            }
        };
        Op { version, key, kind }
    }
}
