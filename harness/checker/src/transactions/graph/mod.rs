//! The direct serialization graph: which transaction must come before which.
//!
//! Edges from many to many pass a *junction*, so the graph stays linear. One edge takes four bytes. Its reason is not
//! stored; [`Facts::reason`] finds it for the few edges that are shown.

mod cycles;
mod view;

pub(crate) use cycles::cycles;
use ordalia_history::Outcome;
pub(crate) use view::{Hop, Paths, View};

use super::edge_kind::Kind;
use crate::transactions::facts::Facts;
use crate::transactions::groups::{Groups, push};
use crate::transactions::{Id, NONE};

/// The transactions, and after them the junctions.
pub(crate) struct Graph {
    txns: Id,
    edges: Groups<u32>,
}

/// The edges of a graph that is being built.
pub(crate) struct Edges<'a> {
    facts: &'a Facts<'a>,
    nodes: Id,
    list: Vec<(Id, u32)>,
}

impl<'a> Edges<'a> {
    /// All edges but anti-dependencies and real time. `unplaced` gives the appends to a key that nobody has read.
    pub fn dependencies(facts: &'a Facts<'a>, unplaced: impl Fn(Id) -> &'a [Id]) -> Self {
        let history = facts.history;
        let mut edges = Self {
            facts,
            nodes: history.count(),
            list: Vec::with_capacity(history.ops.items() + history.txns.len()),
        };
        for key in (0..history.keys.len() as Id).filter(|key| facts.is_ordered_list(*key)) {
            let mut last = NONE;
            for writer in history.key(key).longest.iter().filter_map(|version| facts.installer(*version)) {
                edges.add(std::mem::replace(&mut last, writer), Kind::Ww, writer);
            }
            for version in unplaced(key) {
                edges.add(last, Kind::Ww, history.writer(*version));
            }
        }
        for [earlier, later] in facts.successions() {
            for (earlier, later) in earlier.iter().flat_map(|from| later.iter().map(move |to| (*from, *to))) {
                edges.add(history.writer(earlier), Kind::Ww, history.writer(later));
            }
        }
        for (reader, (_, version)) in facts.reads.pairs() {
            edges.add(facts.installer(version).unwrap_or(NONE), Kind::Wr, reader)
        }
        for txn in (0..history.count()).filter(|txn| facts.is_committed[*txn as usize]) {
            edges.add(history.txn(txn).previous, Kind::Process, txn);
        }
        edges
    }

    pub fn add(&mut self, from: Id, kind: Kind, to: Id) {
        if from != to && from != NONE {
            push(&mut self.list, (from, to << 3 | kind as u32));
        }
    }

    fn junction(&mut self) -> Id {
        self.nodes += 1;
        self.nodes - 1
    }

    pub fn add_anti_dependencies(&mut self, unplaced: &Groups<Id>, readers: &Groups<Id>) {
        let facts = self.facts;
        let history = self.facts.history;
        for (id, key) in (0..).zip(&history.keys) {
            let mut last = key.initial;
            for version in key
                .longest
                .iter()
                .filter(|version| facts.is_ordered_list(id) && facts.installer(**version).is_some())
            {
                self.miss(readers.get(std::mem::replace(&mut last, *version)), &[*version]);
            }
            self.miss(readers.get(last), unplaced.get(id));
        }
        for [earlier, later] in facts.successions() {
            for version in earlier {
                self.miss(readers.get(*version), later);
            }
        }
        let of_registers = facts.writes.pairs().filter(|(_, (key, _))| !history.is_list(*key));
        let pairs = of_registers
            .map(|(_, (_, version))| (facts.version(version).parent, version))
            .filter(|(parent, _)| *parent != NONE);
        let children = Groups::from_pairs(facts.versions.len(), pairs);
        for parent in 0..children.count() {
            self.miss(readers.get(parent), children.get(parent));
        }
    }

    /// Adds the anti-dependencies of readers that have not seen these versions. The versions are in the order of their writers.
    fn miss(&mut self, readers: &[Id], versions: &[Id]) {
        let history = self.facts.history;
        let writers = versions.iter().map(|version| history.writer(*version));
        let junction = (versions.len() > 1 && readers.len() > 1).then(|| self.junction());
        if let Some(junction) = junction {
            for writer in writers.clone() {
                self.add(junction, Kind::Onward, writer);
            }
        }
        let mut reach = versions.len();
        for &reader in readers {
            // Through the junction, a writer would follow itself.
            let writes_too =
                || versions.binary_search_by_key(&reader, |version| history.writer(*version)).is_ok();
            if let Some(junction) = junction
                && !writes_too()
            {
                self.add(reader, Kind::Rw, junction);
            } else {
                // A second such writer is a lost update, which rules out all levels that these edges could. If it has read by a
                // predicate, the search adds the edges that matter.
                for writer in writers.clone().take(std::mem::replace(&mut reach, 8)) {
                    self.add(reader, Kind::Rw, writer);
                }
            }
        }
    }

    /// A row of junctions, one for each moment at which a transaction began.
    pub fn add_real_time(&mut self) {
        let facts = self.facts;
        let history = self.facts.history;
        let mut moments = vec![NONE; history.txns.len() + 1];
        for (id, txn) in
            (0..).zip(&history.txns).filter(|(id, txn)| txn.after > 0 && facts.is_committed[*id as usize])
        {
            if moments[txn.after as usize] == NONE {
                moments[txn.after as usize] = self.junction();
            }
            self.add(moments[txn.after as usize], Kind::Onward, id);
        }
        let mut next = None;
        for txn in (0..history.count()).rev() {
            let moment = moments[txn as usize + 1];
            if moment != NONE
                && let Some(later) = next.replace(moment)
            {
                self.add(moment, Kind::Onward, later);
            }
            if let Some(next) = next
                && history.txn(txn).outcome == Outcome::Ok
            {
                self.add(txn, Kind::Realtime, next);
            }
        }
    }

    pub fn graph(&self) -> Graph {
        Graph {
            txns: self.facts.history.count(),
            edges: Groups::from_pairs(self.nodes as usize, self.list.iter().copied()),
        }
    }
}
