//! What a history shows for certain: who has committed, who has read and written which version, and some of their order.

mod commits;
mod duplicates;
mod lists;
mod replay;

use ordalia_history::verdict::text::{count, many};
use ordalia_history::{Outcome, Value};

use super::edge_kind::Kind;
use crate::transactions::finding::{Case, EXAMPLES, Edge, Evidence, Finding, Subject};
use crate::transactions::groups::Groups;
use crate::transactions::history::{Access, Op};
use crate::transactions::{BaseIsolationLevel, Id, Level, NONE, OrderConstraint, TransactionHistory};

/// The number of writing transactions below which a history counts as an example such as write skew, in which no read has
/// to see a write.
const MANY_WRITERS: usize = 10;

/// A key and a version of it.
pub(crate) type Item = (Id, Id);

pub(crate) struct Facts<'h> {
    pub history: &'h TransactionHistory,
    /// For each transaction, whether it was ok, or has an unknown outcome and a write that was read. All others can be
    /// treated as aborted.
    pub is_committed: Vec<bool>,
    /// For each transaction, what it has read of others, in its order; and its last write of each key, sorted.
    pub reads: Groups<Item>,
    pub writes: Groups<Item>,
    /// The operation of each of `reads`, if the history has predicate reads.
    kinds: Groups<Access>,
    /// The final versions with one key and one commit timestamp, sorted by these.
    ties: Groups<Id>,
    pub versions: Vec<VersionFacts>,
    /// For each key, whether its lists contradict each other. Their order then gives no edges, which would be artefacts.
    pub is_disordered: Vec<bool>,
    pub findings: Vec<Finding>,
}

/// What is known about a version. `NONE` marks an absent field.
#[derive(Clone, Copy)]
pub(crate) struct VersionFacts {
    /// The position of the version in the longest list of its key.
    pub position: u32,
    /// The version that the writer of this version had read before.
    pub parent: Id,
    /// The first final version that has it as parent.
    pub child: Id,
    /// The next write of the same transaction to the same key.
    pub overwritten_by: Id,
}

impl<'h> Facts<'h> {
    pub fn new(history: &'h TransactionHistory) -> Self {
        let mut facts = Self {
            history,
            is_committed: history.txns.iter().map(|txn| txn.outcome == Outcome::Ok).collect(),
            reads: Groups::with_capacity(history.txns.len(), history.ops.items()),
            writes: Groups::with_capacity(history.txns.len(), history.versions.len()),
            kinds: Groups::new(),
            ties: Groups::new(),
            versions: vec![
                VersionFacts { position: NONE, parent: NONE, child: NONE, overwritten_by: NONE };
                history.versions.len()
            ],
            is_disordered: vec![false; history.keys.len()],
            findings: Vec::new(),
        };
        facts.observe_all();
        facts.place_elements();
        facts.replay();
        facts.check_versions();
        facts.check_duplicated_keys();
        facts.sort_by_timestamp();
        facts
    }

    pub fn version(&self, version: Id) -> &VersionFacts {
        &self.versions[version as usize]
    }

    /// The writer of a version, if it has committed.
    pub fn installer(&self, version: Id) -> Option<Id> {
        Some(self.history.writer(version))
            .filter(|writer| self.is_committed.get(*writer as usize) == Some(&true))
    }

    /// Whether a key is a list whose reads agree.
    pub fn is_ordered_list(&self, key: Id) -> bool {
        self.history.is_list(key) && !self.is_disordered[key as usize] && self.history.is_judged(key)
    }

    /// Why the history shows nothing, if many transactions tried to write and no other one read any of their writes.
    pub fn unobserved(&self) -> Option<String> {
        let history = self.history;
        let is_of_other = |txn: Id, version: &Id| ![txn, NONE].contains(&history.writer(*version));
        if history.ops.pairs().any(|(txn, op)| history.seen(&op).iter().any(|seen| is_of_other(txn, seen))) {
            return None;
        }
        let writes = history.ops.pairs().filter(|(_, op)| op.kind == Access::Write);
        let mut writers: Vec<Id> = writes.map(|(txn, _)| txn).collect();
        writers.dedup();
        let committed = writers.iter().filter(|txn| self.is_committed[**txn as usize]).count();
        (writers.len() >= MANY_WRITERS).then(|| {
            let committed = count(committed as u64);
            let total = many(writers.len(), "writing transaction");
            format!(
                "nothing was observed: {committed} of {total} committed, and no other transaction read \
                 their writes"
            )
        })
    }

    /// The kinds of the reads of a transaction; none if the history has no predicate reads.
    pub fn kinds(&self, txn: Id) -> &[Access] {
        if self.history.has_predicates() { self.kinds.get(txn) } else { &[] }
    }

    /// Returns a transaction's reads, excluding rows that a predicate filtered out.
    pub fn item_reads_of(&self, txn: Id) -> impl Iterator<Item = Item> + Clone {
        let is_item =
            move |(at, _): &(usize, &Item)| !matches!(self.kinds(txn).get(*at), Some(Access::Absent(_)));
        self.reads.get(txn).iter().enumerate().filter(is_item).map(|(_, item)| *item)
    }

    /// Each of [`Self::item_reads_of`] with its transaction.
    pub fn item_reads(&self) -> impl Iterator<Item = (Id, Item)> + Clone {
        (0..self.reads.count()).flat_map(|txn| self.item_reads_of(txn).map(move |item| (txn, item)))
    }

    /// The predicate read of a transaction that has left out a version, unless the transaction has read it as an item too.
    pub fn absence(&self, txn: Id, version: Id) -> Option<Id> {
        let mut kinds = self.reads.get(txn).iter().zip(self.kinds(txn)).filter(|(item, _)| item.1 == version);
        let is_absent = |(_, kind): (&Item, &Access)| matches!(kind, Access::Absent(_));
        if !kinds.clone().all(is_absent) {
            return None;
        }
        let (_, kind) = kinds.next()?;
        kind.query()
    }

    /// The version of a key after which no read shows an order: the last element that was read, or the initial version.
    pub fn root(&self, key: Id) -> Id {
        *self.history.key(key).longest.last().unwrap_or(&self.history.key(key).initial)
    }

    /// For each version, the transactions that have read it as an item.
    pub fn item_readers(&self) -> Groups<Id> {
        Groups::from_pairs(self.versions.len(), self.item_reads().map(|(txn, (_, version))| (version, txn)))
    }

    /// For each version, the transactions that have read it.
    pub fn readers(&self) -> Groups<Id> {
        Groups::from_pairs(self.versions.len(), self.reads.pairs().map(|(txn, (_, version))| (version, txn)))
    }

    /// For each key, the versions whose place nothing shows: appends that nobody has read, and writes without a read.
    pub fn unplaced(&self) -> Groups<Id> {
        let is_open = |(key, version): &Item| match self.history.is_list(*key) {
            true => self.version(*version).position == NONE && self.is_ordered_list(*key),
            false => self.version(*version).parent == NONE,
        };
        let open: Vec<Item> = self.writes.pairs().map(|(_, item)| item).filter(is_open).collect();
        Groups::from_pairs(self.history.keys.len(), open.iter().copied())
    }

    fn report(
        &mut self,
        name: &str,
        base: BaseIsolationLevel,
        subject: Subject,
        txns: &[Id],
        sentence: impl FnOnce(&TransactionHistory) -> String,
    ) {
        let level = Level(base, OrderConstraint::Any);
        if self.findings.iter().filter(|found| found.level == level && found.name == name).count() < EXAMPLES
        {
            self.findings.push(Finding {
                name: name.to_owned(),
                level,
                evidence: Evidence::Direct(Case {
                    sentence: sentence(self.history),
                    txns: txns.to_vec(),
                    subject,
                }),
            });
        }
    }

    /// Checks where each value that was read comes from. Of the prefixes of a list, the longest one is enough.
    fn observe_all(&mut self) {
        let history = self.history;
        for key in history.keys.iter().filter(|key| key.flaw.is_none()) {
            self.observe(key.witness, &key.longest);
        }
        // One pass over the versions saves a cache miss for each read.
        let is_ok: Vec<bool> = (0..history.versions.len() as Id)
            .map(|version| history.outcome_of(version) == Some(Outcome::Ok))
            .collect();
        for (txn, op) in history.ops.pairs() {
            match op.kind {
                Access::Write | Access::Prefix(_) | Access::Open(_) => {}
                Access::Read if is_ok[op.version as usize] => {}
                _ if !history.is_judged(op.key) => {}
                Access::Row(query) | Access::Absent(query) => self.observe_row(txn, &op, query),
                Access::Read | Access::Fork(_) => self.observe(txn, history.seen(&op)),
            }
        }
    }

    fn observe_row(&mut self, reader: Id, op: &Op, query: Id) {
        let history = self.history;
        let subject = Subject::read(self.history, reader, op.version);
        let predicate = history.predicate(query);
        let is_returned = op.kind == Access::Row(query);
        if is_returned && history.matches(predicate, op.version) == Some(false) {
            let txns = [history.writer(op.version), reader];
            self.report(
                "predicate-read-mismatch",
                BaseIsolationLevel::ReadUncommitted,
                subject,
                &txns,
                |h| format!("{}, although it queried {predicate}", h.describe_read(reader, op)),
            );
        }
        if is_returned || history.is_initial(op.version) || history.writer(op.version) != NONE {
            return self.observe(reader, history.seen(op));
        }
        self.report("predicate-read-miss", BaseIsolationLevel::ReadUncommitted, subject, &[reader], |h| {
            format!(
                "{}, although that key has existed from the start and all its versions match",
                h.describe_read(reader, op)
            )
        });
    }

    /// Checks the writers of the versions that `reader` has seen, and reports versions that no committed transaction wrote.
    fn observe(&mut self, reader: Id, seen: &[Id]) {
        let history = self.history;
        let mut aborted = None;
        for &version in seen {
            let writer = history.writer(version);
            let key = history.key_of(version);
            let read = || {
                format!(
                    "{} read {} from key {}",
                    history.name(reader),
                    history.text(version),
                    history.key_name(key)
                )
            };
            let subject = Subject::read(history, reader, version);
            match history.outcome_of(version) {
                None => self.report(
                    "garbage-read",
                    BaseIsolationLevel::ReadUncommitted,
                    subject,
                    &[reader],
                    |_| {
                        let initial = history.key(key).initial;
                        match history.value(version) {
                            Value::Null => format!(
                                "{}, but the key's initial value is {} and nil was never written",
                                read(),
                                history.text(initial)
                            ),
                            _ => format!("{}, but that value was never written", read()),
                        }
                    },
                ),
                Some(Outcome::Fail) => {
                    aborted = Some(version);
                    self.report("G1a", BaseIsolationLevel::ReadCommitted, subject, &[writer, reader], |h| {
                        format!("{}, but its writer {} was aborted", read(), h.name(writer))
                    });
                }
                // A writer with unknown outcome counts as committed once its write has been read.
                Some(Outcome::Info) => self.is_committed[writer as usize] = true,
                Some(Outcome::Ok) => {
                    // The first committed version after an aborted version was built on top of that version.
                    let Some(dirty) = aborted.take() else { continue };
                    self.report(
                        "dirty-update",
                        BaseIsolationLevel::ReadCommitted,
                        Subject::read(history, reader, dirty),
                        &[history.writer(dirty), writer, reader],
                        |h| {
                            format!(
                                "{}, which {} committed on top of {} from the aborted {}",
                                read(),
                                h.name(writer),
                                h.text(dirty),
                                h.name(h.writer(dirty))
                            )
                        },
                    );
                }
            }
        }
    }

    /// The anomalies that need all transactions to be replayed.
    fn check_versions(&mut self) {
        // Report reads of a version that its own writer has overwritten later (G1b).
        let is_overwritten: Vec<bool> =
            self.versions.iter().map(|version| version.overwritten_by != NONE).collect();
        let is_intermediate = |(_, (_, version)): &(Id, Item)| is_overwritten[*version as usize];
        for (reader, (key, version)) in
            self.reads.pairs().filter(is_intermediate).take(EXAMPLES).collect::<Vec<_>>()
        {
            let writer = self.history.writer(version);
            let next = self.version(version).overwritten_by;
            let subject = Subject::read(self.history, reader, version);
            self.report("G1b", BaseIsolationLevel::ReadCommitted, subject, &[writer, reader], |h| {
                let key = h.key_name(key);
                let writer = h.name(writer);
                format!(
                    "{} read key {key} when {writer} had written {}, but not yet {}",
                    h.name(reader),
                    h.text(version),
                    h.text(next)
                )
            });
        }

        // Follow the parents from each version, and mark the visited versions with the start of the walk. A walk that meets its
        // own mark has found a cycle.
        let mut walked = vec![NONE; self.versions.len()];
        for start in 0..walked.len() as Id {
            let mut at = start;
            while at != NONE && walked[at as usize] == NONE {
                (walked[at as usize], at) = (start, self.version(at).parent);
            }
            if at != NONE && walked[at as usize] == start {
                let cycle = std::iter::successors(Some(at), |version| {
                    Some(self.version(*version).parent).filter(|parent| *parent != at)
                });
                let (versions, writers): (Vec<Id>, Vec<Id>) =
                    cycle.map(|version| (version, self.history.writer(version))).unzip();
                self.report("cyclic-versions", BaseIsolationLevel::ReadCommitted, Subject::key(self.history.key_of(at)), &writers, |h| {
                    format!(
                        "in key {}, each of {} was written after its writer had read the next, in a cycle",
                        h.key_name(h.key_of(at)),
                        h.list_text(&versions)
                    )
                });
            }
        }
    }

    /// Whether the reads show that one version of a key comes before another.
    pub fn shows_order(&self, earlier: Id, later: Id) -> bool {
        let key = self.history.key_of(earlier);
        match self.history.is_list(key) {
            _ if key != self.history.key_of(later) => false,
            _ if self.history.is_initial(earlier) => true,
            true => {
                self.is_ordered_list(key) && self.version(earlier).position < self.version(later).position
            }
            false => self.version(later).parent == earlier,
        }
    }

    /// The versions of both transactions that force an edge; `NONE` for the order of processes and of time. `None` if the
    /// history does not show the edge. It does not use the graph, so it can verify it.
    pub fn reason(&self, Edge { from, kind, to, .. }: Edge) -> Option<(Id, Id)> {
        let history = self.history;
        let written =
            |txn| history.ops.get(txn).iter().filter(|op| op.kind == Access::Write).map(|op| op.version);
        let read = |txn| self.reads.get(txn).iter().map(|item| item.1);
        let overwritten = |earlier: Id, is_shown: bool| {
            let follows = |later: &Id| {
                is_shown && self.shows_order(earlier, *later) || self.is_stamped_before(earlier, *later)
            };
            Some((earlier, written(to).find(follows)?))
        };
        let if_ordered =
            |holds: bool| (holds && history.txn(from).outcome == Outcome::Ok).then_some((NONE, NONE));
        match kind {
            Kind::Wr => {
                read(to).find(|version| history.writer(*version) == from).map(|version| (version, version))
            }
            Kind::Ww => written(from)
                .find_map(|version| overwritten(version, self.is_ordered_list(history.key_of(version)))),
            // An edge between items violates more levels than one from a predicate, so it is preferred.
            Kind::Rw => self
                .item_reads_of(from)
                .map(|item| item.1)
                .chain(read(from))
                .find_map(|version| overwritten(version, true)),
            Kind::Process => if_ordered(from < to && history.txn(from).process == history.txn(to).process),
            Kind::Realtime => if_ordered(from < history.txn(to).after),
            Kind::Onward => None,
        }
    }
}
