//! The levels between read committed and snapshot isolation.
//!
//! They share one rule. If a transaction reads a version, and another writer of that key is *visible* to the read, then the
//! other one must have committed first. The level holds if these edges and the dependencies have no cycle. The levels differ in
//! what is visible. The first two take O(n^1.5) steps for n operations, and causal O(n·k) for k sessions.

use super::edge_kind::Kind;
use crate::transactions::facts::{Facts, Item};
use crate::transactions::finding::{Case, Evidence, Finding, Subject};
use crate::transactions::graph::{Edges, Graph, Hop, Paths, View};
use crate::transactions::groups::Groups;
use crate::transactions::history::Access;
use crate::transactions::{BaseIsolationLevel, Id, Level, NONE, OrderConstraint};

/// `reader` read `version` while `other`, another writer of that key, was visible to it. So `other` must commit before
/// the version's writer.
#[derive(Clone, Copy)]
struct VisibilityConstraint {
    reader: Id,
    version: Id,
    other: Id,
}

type Visit<'a> = &'a mut dyn FnMut(VisibilityConstraint);

pub(crate) struct Visibility<'a> {
    facts: &'a Facts<'a>,
    level: Level,
    clocks: Option<Clocks>,
}

impl<'a> Visibility<'a> {
    /// The error says why the level cannot be decided within so many bytes.
    pub(crate) fn new(facts: &'a Facts<'a>, level: Level, bytes: u64) -> Result<Self, &'static str> {
        Ok(Self {
            facts,
            level,
            clocks: (level.0 == BaseIsolationLevel::Causal).then(|| Clocks::new(facts, bytes)).transpose()?,
        })
    }

    /// Adds to the dependencies, and returns the graph that must be acyclic, or the finding that shows why it is not.
    pub fn check(&self, mut edges: Edges<'_>) -> Result<Graph, Finding> {
        let history = self.facts.history;
        let mut of_nothing = None;
        self.constraints(&mut |constraint| match history.writer(constraint.version) {
            NONE => of_nothing = of_nothing.or(Some(constraint)),
            writer => edges.add(constraint.other, Kind::Ww, writer),
        });
        let graph = edges.graph();
        let view = View::new(&graph, self.level);
        if let Some(constraint) = of_nothing {
            return Err(self.finding(view, &[constraint], Vec::new()));
        }
        let components = view.components(|_| true);
        if components.iter().max().is_none_or(|last| last + 1 == view.vertices()) {
            return Ok(graph);
        }
        Err(self.cycle(view, &components))
    }

    fn cycle(&self, view: View<'_>, components: &[Id]) -> Finding {
        let writer = |constraint: &VisibilityConstraint| self.facts.history.writer(constraint.version);
        let component = |txn: Id| components[txn as usize];
        let mut inner = Vec::new();
        self.constraints(&mut |constraint| {
            if constraint.other != writer(&constraint)
                && component(constraint.other) == component(writer(&constraint))
            {
                inner.push(constraint);
            }
        });
        // The likely culprit is a read of a version older than the visible writer's.
        inner.sort_by_key(|constraint| constraint.other < writer(constraint));
        let mut paths = Paths::new(view.vertices());
        let through = |constraint: &VisibilityConstraint| {
            let hops = |txn| view.hops(txn).filter(move |hop| component(hop.to) == component(txn));
            Some(view.cycle(
                constraint.other,
                paths.find(
                    view.hop(constraint.other, Kind::Ww, writer(constraint)).1,
                    constraint.other,
                    hops,
                )?,
            ))
        };
        let cycle = inner.iter().take(20).filter_map(through).min_by_key(Vec::len).unwrap_or_default();
        let inferred = cycle.iter().filter(|edge| self.facts.reason(**edge).is_none());
        let constraints: Vec<VisibilityConstraint> = inferred
            .filter_map(|edge| {
                inner.iter().find(|constraint| (constraint.other, writer(constraint)) == (edge.from, edge.to))
            })
            .copied()
            .collect();
        self.finding(view, &constraints, cycle.iter().map(|edge| edge.from).collect())
    }

    fn finding(&self, view: View<'_>, constraints: &[VisibilityConstraint], mut txns: Vec<Id>) -> Finding {
        let history = self.facts.history;
        let cycle: Vec<String> = txns.iter().chain(txns.first()).map(|txn| history.name(*txn)).collect();
        let mut paths = Paths::new(view.vertices());
        let mut sentences = Vec::new();
        for &VisibilityConstraint { reader, version, other } in constraints.iter().take(8) {
            let path = paths.find(Hop { to: other, kind: Kind::Wr, step: NONE }, reader, |txn| {
                view.hops(txn).filter(|hop| hop.kind != Kind::Ww)
            });
            txns.extend(view.cycle(other, path.unwrap_or_default()).iter().map(|edge| edge.to));
            let key = history.key_name(history.key_of(version));
            let value = history.text(version);
            let reader = history.name(reader);
            let other = history.name(other);
            sentences.push(format!(
                "{other} wrote key {key} and is visible to {reader}, but the last write that {reader} \
                 saw on that key is {value}"
            ));
        }
        sentences.extend(
            (!cycle.is_empty())
                .then(|| format!("so each of {} must commit before the next", cycle.join(", "))),
        );
        let name = match self.level {
            Level(BaseIsolationLevel::Causal, _) => "causality-violation",
            Level(BaseIsolationLevel::ReadAtomic, OrderConstraint::Any) => "fractured-read",
            Level(BaseIsolationLevel::ReadAtomic, _) => "fractured-read-process",
            Level(_, OrderConstraint::Any) => "non-monotonic-read",
            Level(..) => "non-monotonic-read-process",
        };
        let read =
            |constraint: &VisibilityConstraint| Subject::read(history, constraint.reader, constraint.version);
        let subject = constraints.first().map_or(Subject::key(NONE), read);
        Finding {
            name: name.to_owned(),
            level: self.level,
            evidence: Evidence::Visibility(Case { sentence: sentences.join("; "), txns, subject }),
        }
    }

    /// Visits enough [`VisibilityConstraint`]s that all others follow from them.
    fn constraints(&self, visit: Visit<'_>) {
        if let Some(clocks) = &self.clocks {
            return clocks.constraints(self.facts, visit);
        }
        self.visit_writer_constraints(visit);
        if self.level == Level(BaseIsolationLevel::ReadAtomic, OrderConstraint::Session) {
            self.visit_session_constraints(visit);
        }
    }

    /// Visits the constraints in which the reader has read from the other writer, which makes that writer visible.
    fn visit_writer_constraints(&self, visit: Visit<'_>) {
        let facts = self.facts;
        let history = self.facts.history;
        let mut last_reader = vec![NONE; history.txns.len()];
        let mut by_key = Vec::new();
        let written: Vec<u128> =
            (0..history.count()).map(|txn| KeyBits::new(facts.writes.get(txn)).once).collect();
        for reader in (0..history.count()).filter(|reader| facts.reads.get(*reader).len() > 1) {
            // Most writers have written no other key that their reader has read, and the bits show that.
            let read = KeyBits::new(facts.reads.get(reader));
            let may_matter = |&(key, version): &Item| {
                let others = read.once & !KeyBits::bit(key) | read.twice;
                written.get(history.writer(version) as usize).is_some_and(|written| written & others != 0)
            };
            if !facts.reads.get(reader).iter().any(may_matter) {
                continue;
            }
            by_key.clear();
            by_key.extend(
                (0_u32..).zip(facts.reads.get(reader)).map(|(at, (key, version))| (*key, at, *version)),
            );
            by_key.sort_unstable();
            for pair in by_key.windows(2).filter(|pair| pair[0].0 == pair[1].0 && pair[0].2 != pair[1].2) {
                if let Some(other) = facts.installer(pair[0].2) {
                    visit(VisibilityConstraint { reader, version: pair[1].2, other });
                }
            }
            for (at, other) in (0..)
                .zip(facts.reads.get(reader))
                .filter(|(_, item)| may_matter(item))
                .map(|(at, item)| (at, history.writer(item.1)))
            {
                let writes = facts.writes.get(other);
                if writes.len() < 2 || std::mem::replace(&mut last_reader[other as usize], reader) == reader {
                    continue;
                }
                let since = if self.level.0 == BaseIsolationLevel::ReadAtomic {
                    0
                } else {
                    next_step(facts.kinds(reader), at)
                };
                let look = |key: Id| {
                    let first = by_key.get(by_key.partition_point(|read| (read.0, read.1) < (key, since)));
                    if let Some(read) = first.filter(|read| read.0 == key) {
                        visit(VisibilityConstraint { reader, version: read.2, other });
                    }
                };
                // To go through the shorter list gives the bound.
                match writes.len() <= by_key.len() {
                    true => writes.iter().map(|item| item.0).for_each(look),
                    false => by_key
                        .iter()
                        .map(|read| read.0)
                        .filter(|key| writes.binary_search_by_key(key, |item| item.0).is_ok())
                        .for_each(look),
                }
            }
        }
    }

    /// Visits the constraints in which the other writer is an earlier transaction of the reader's session.
    fn visit_session_constraints(&self, visit: Visit<'_>) {
        let mut last = foldhash::HashMap::default();
        for (reader, txn) in
            (0..).zip(&self.facts.history.txns).filter(|(_, txn)| txn.outcome == ordalia_history::Outcome::Ok)
        {
            for &(key, version) in self.facts.reads.get(reader) {
                if let Some(&other) = last.get(&(txn.process, key)) {
                    visit(VisibilityConstraint { reader, version, other });
                }
            }
            last.extend(self.facts.writes.get(reader).iter().map(|(key, _)| ((txn.process, *key), reader)));
        }
    }
}

/// A Bloom filter of some keys, with one bit for each.
#[derive(Default)]
struct KeyBits {
    once: u128,
    /// The bits that several of the keys have.
    twice: u128,
}

impl KeyBits {
    fn bit(key: Id) -> u128 {
        1 << (key % u128::BITS)
    }

    fn new(items: &[Item]) -> Self {
        items.iter().map(|item| Self::bit(item.0)).fold(Self::default(), |Self { once, twice }, bit| Self {
            once: once | bit,
            twice: twice | once & bit,
        })
    }
}

/// The first read of a transaction after this one. The rows of one predicate read have no order among each other.
fn next_step(kinds: &[Access], at: u32) -> u32 {
    let Some(query) = kinds.get(at as usize).and_then(|kind| kind.query()) else { return at + 1 };
    at + kinds[at as usize..].partition_point(|kind| kind.query() == Some(query)) as u32
}

/// Vector clocks. For each transaction and session: all of that session below this number are in its causal past.
struct Clocks {
    sessions: Vec<Id>,
    width: usize,
    entries: Vec<Id>,
}

impl Clocks {
    fn new(facts: &Facts<'_>, bytes: u64) -> Result<Self, &'static str> {
        let history = facts.history;
        let mut tips = Vec::new();
        let mut sessions = Vec::new();
        for (id, txn) in (0..).zip(&history.txns) {
            // Nothing is ordered after an indeterminate transaction, so its process continues in a new
            // session.
            let session = sessions
                .get(txn.previous as usize)
                .copied()
                .filter(|session: &Id| tips[*session as usize] == txn.previous);
            sessions.push(session.unwrap_or(tips.len() as Id));
            match session {
                _ if !facts.is_committed[id as usize] => {}
                Some(session) => tips[session as usize] = id,
                None => tips.push(id),
            }
        }
        let width = tips.len();
        if (4 * width * sessions.len()) as u64 > bytes {
            return Err("there is not enough memory for vector clocks with this many sessions");
        }
        let mut clocks = Self { entries: vec![0; width * sessions.len()], sessions, width };
        clocks.fill(facts).then_some(clocks).ok_or("transactions read from each other in a cycle")
    }

    /// Computes the clocks of parents first. False if there is a cycle.
    fn fill(&mut self, facts: &Facts<'_>) -> bool {
        let history = facts.history;
        let parents = |txn| {
            facts
                .reads
                .get(txn)
                .iter()
                .map(|item| history.writer(item.1))
                .chain([history.txn(txn).previous])
                .filter(|txn| *txn != NONE)
        };
        let mut is_done = vec![false; self.sessions.len()];
        let mut is_open = vec![false; self.sessions.len()];
        let mut clock = vec![0; self.width];
        let mut stack =
            (0..history.count()).rev().filter(|txn| facts.is_committed[*txn as usize]).collect::<Vec<_>>();
        while let Some(&txn) = stack.last() {
            let height = stack.len();

            // On the first visit, push the unfinished parents. A parent that is already open closes a cycle.
            if !std::mem::replace(&mut is_open[txn as usize], true) {
                stack.extend(parents(txn).filter(|parent| !is_done[*parent as usize]));
                if stack[height..].iter().any(|parent| is_open[*parent as usize]) {
                    return false;
                }
                continue;
            }

            // On the second visit, all parents are done. The clock of the transaction merges their clocks.
            stack.pop();
            if !std::mem::replace(&mut is_done[txn as usize], true) {
                clock.fill(0);
                for parent in parents(txn).rev() {
                    let session = self.sessions[parent as usize] as usize;
                    if clock[session] <= parent {
                        for (own, theirs) in clock.iter_mut().zip(self.get(parent)) {
                            *own = (*own).max(*theirs);
                        }
                        clock[session] = parent + 1;
                    }
                }
                self.entries[txn as usize * self.width..][..self.width].copy_from_slice(&clock);
            }
        }
        true
    }

    fn get(&self, txn: Id) -> &[Id] {
        &self.entries[txn as usize * self.width..][..self.width]
    }

    /// Visits each session's last writer in the reader's causal past, unless it also causally precedes the
    /// version's writer.
    fn constraints(&self, facts: &Facts<'_>, visit: Visit<'_>) {
        let keys = facts.history.keys.len();
        let writers = Groups::from_pairs(
            keys,
            facts.writes.pairs().map(|(txn, (key, _))| (key, (self.sessions[txn as usize], txn))),
        );
        let reads =
            Groups::from_pairs(keys, facts.reads.pairs().map(|(txn, (key, version))| (key, (txn, version))));
        let nothing = vec![0; self.width];
        for key in 0..keys as Id {
            let mut writers = writers.get(key).to_vec();
            writers.sort_unstable();
            let mut by_session: Vec<_> = writers
                .chunk_by(|left, right| left.0 == right.0)
                .map(|writers| (writers[0].0 as usize, writers, 0))
                .collect();
            for &(reader, version) in reads.get(key) {
                let past = self.get(reader);
                let known = facts.installer(version).map_or(nothing.as_slice(), |writer| self.get(writer));
                for (session, writers, visible) in
                    by_session.iter_mut().filter(|(session, ..)| past[*session] > known[*session])
                {
                    *visible = gallop(writers, *visible, past[*session]);
                    let last = writers[..*visible].last().filter(|(_, other)| *other >= known[*session]);
                    if let Some(&(_, other)) = last {
                        visit(VisibilityConstraint { reader, version, other });
                    }
                }
            }
        }
    }
}

/// Returns the number of writers below a bound, which is usually close to the result for the previous read.
fn gallop(writers: &[(Id, Id)], near: usize, bound: Id) -> usize {
    let low = near.saturating_sub(4);
    let high = writers.len().min(near + 4);
    match writers[low..high].iter().filter(|writer| writer.1 < bound).count() {
        0 => writers[..low].partition_point(|writer| writer.1 < bound),
        below if low + below == high => high + writers[high..].partition_point(|writer| writer.1 < bound),
        below => low + below,
    }
}
