//! Finds an order of the versions that no read has ordered, for cursor stability and the levels from snapshot isolation on. This is NP-complete.
//!
//! It keeps one order of all transactions, and looks only at pairs of chains that overlap in it. First it orders the pairs
//! for which one way gives a cycle. Then it guesses. After a cycle it reverses the last guess that the cycle rests on, and
//! keeps all that does not depend on that guess (Ginsberg, *Dynamic Backtracking*, 1993).

mod order;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use ordalia_history::Outcome;
use order::TopologicalOrder;

use super::edge_kind::Kind;
use crate::transactions::facts::Facts;
use crate::transactions::finding::{Edge, Proof, Step};
use crate::transactions::graph::{Hop, View};
use crate::transactions::groups::Groups;
use crate::transactions::{Id, NONE};

/// Versions of a register, each of whose writers has read the one before. At these levels nothing can come between them.
/// An append that nobody has read is a chain alone.
#[derive(Clone, Copy)]
pub(crate) struct Chain {
    pub first: Id,
    pub last: Id,
}

impl Chain {
    pub fn versions(facts: &Facts<'_>, first: Id) -> impl Iterator<Item = Id> {
        std::iter::successors(Some(first), move |version| {
            Some(facts.version(*version).child).filter(|child| ![NONE, first].contains(child))
        })
    }

    pub fn from(facts: &Facts<'_>, first: Id) -> Self {
        Self { first, last: Self::versions(facts, first).last().unwrap_or(first) }
    }
}

/// The limits at which a search gives up.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    pub work: u64,
    pub bytes: u64,
    pub deadline: Option<Instant>,
}

/// Why there is no order.
pub(crate) enum Stop {
    Refuted(Proof),
    GaveUp(&'static str),
}

/// A [`Step`], with the bookkeeping that the search needs to retract it.
struct SearchStep {
    chains: [Chain; 2],
    otherwise: Vec<Edge>,
    /// The guesses that the step rests on; a guess rests on itself.
    guesses: Vec<Id>,
    /// For a guess, the steps that rest on it.
    dependents: Vec<Id>,
    is_retracted: bool,
}

struct Search<'a> {
    facts: &'a Facts<'a>,
    readers: &'a Groups<Id>,
    order: TopologicalOrder<'a>,
    steps: Vec<SearchStep>,
    /// The keys whose chains may overlap.
    unsettled: BTreeSet<Id>,
    limits: Limits,
    bytes: u64,
}

/// The vertices of an acyclic view in an order in which no chains overlap.
pub(crate) fn search(
    facts: &Facts<'_>,
    view: View<'_>,
    unplaced: &Groups<Id>,
    readers: &Groups<Id>,
    limits: Limits,
) -> Result<Vec<Id>, Stop> {
    let ranks = ranks(facts);
    let vertices = view
        .sorted(|vertex| view.txn(vertex).map_or(0, |txn| ranks[txn as usize]))
        .ok_or(Stop::GaveUp("the graph has a cycle"))?;
    let mut search = Search {
        facts,
        readers,
        order: TopologicalOrder::new(view, vertices),
        steps: Vec::new(),
        unsettled: BTreeSet::new(),
        limits,
        bytes: 0,
    };
    let chains_of = |key| {
        // The anti-dependencies in the graph say what follows the part of a list that was read. Without them, a chain must.
        let needs_root_chain = !facts.history.is_list(key) || !view.has_anti_dependencies();
        let root = if needs_root_chain { Some(facts.root(key)) } else { None };
        let is_first = |version: &Id| root.is_none_or(|root| facts.version(root).child != *version);
        let firsts = root.into_iter().chain(unplaced.get(key).iter().copied().filter(is_first));
        firsts.map(|first| Chain::from(facts, first)).collect()
    };
    let mut chains: Vec<Vec<Chain>> = (0..unplaced.count()).map(chains_of).collect();
    for may_guess in [false, true] {
        search.unsettled.extend(0..unplaced.count());
        while !search.unsettled.is_empty() {
            for key in std::mem::take(&mut search.unsettled) {
                search.settle(&mut chains[key as usize], may_guess)?;
            }
        }
    }
    Ok(search.order.vertices)
}

/// When each transaction has probably committed. One that only reads disturbs nobody, so it comes as early as it can.
fn ranks(facts: &Facts<'_>) -> Vec<u32> {
    let history = facts.history;
    let mut sessions = vec![(0, 0); history.processes.len()];
    for txn in &history.txns {
        sessions[txn.process as usize].1 += 1;
    }
    let is_by_session = !history.has_invocations && history.txns.is_sorted_by_key(|txn| txn.process);
    let rank = |id| {
        let (done, total) = &mut sessions[history.txn(id).process as usize];
        *done += 1;
        match history.txn(id) {
            _ if facts.writes.get(id).is_empty() => 0,
            _ if is_by_session => Id::MAX / *total * *done,
            txn if txn.outcome == Outcome::Info => txn.after + 1,
            _ => id + 1,
        }
    };
    (0..history.count()).map(rank).collect()
}

impl<'a> Search<'a> {
    /// The edges that put one chain before another: its last version is written and read before the other begins.
    fn edges(&self, [earlier, later]: [Chain; 2], step: Id) -> impl Iterator<Item = (Id, Hop)> + use<'a> {
        let view = self.order.view;
        let history = self.facts.history;
        let readers = self.readers;
        let to = history.writer(later.first);
        let sources = [(history.writer(earlier.last), Kind::Ww)]
            .into_iter()
            .chain(readers.get(earlier.last).iter().map(|reader| (*reader, Kind::Rw)));
        let hops = sources
            .filter(move |(from, _)| ![NONE, to].contains(from))
            .map(move |(from, kind)| view.hop(from, kind, to));
        hops.map(move |(from, hop)| (from, Hop { step, ..hop }))
    }

    fn settle(&mut self, chains: &mut [Chain], may_guess: bool) -> Result<(), Stop> {
        let position = |own: &Self, chain: &Chain| {
            own.facts
                .installer(chain.first)
                .map(|txn| own.order.positions[own.order.view.commit(txn) as usize])
        };
        chains.sort_by_key(|chain| position(self, chain));
        self.order.paths.work += chains.len() as u64;
        for pair in chains.windows(2) {
            let mut pair = [pair[0], pair[1]];
            pair.sort_by_key(|chain| position(self, chain));
            if self.edges(pair, NONE).all(|edge| self.order.is_forward(edge)) {
                continue;
            }
            self.check_limits()?;
            let step = match pair[0].first == self.facts.root(self.facts.history.key_of(pair[0].first)) {
                true => Some(self.take(pair, Vec::new(), Vec::new())),
                false => self
                    .forced(pair)
                    .or_else(|| self.forced([pair[1], pair[0]]))
                    .or_else(|| may_guess.then(|| self.guess(pair))),
            };
            if let Some(step) = step {
                self.unsettled.insert(self.facts.history.key_of(pair[0].first));
                self.enforce(step)?;
            }
        }
        Ok(())
    }

    fn check_limits(&self) -> Result<(), Stop> {
        match self.limits {
            Limits { bytes, .. } if self.bytes > bytes => {
                Err(Stop::GaveUp("the search for a version order ran out of memory"))
            }
            _ if crate::shutdown::is_shutting_down() => Err(Stop::GaveUp("the search was interrupted")),
            Limits { work, deadline, .. }
                if self.order.paths.work > work || deadline.is_some_and(|end| Instant::now() > end) =>
            {
                Err(Stop::GaveUp("the search for a version order ran out of time"))
            }
            _ => Ok(()),
        }
    }

    fn take(&mut self, chains: [Chain; 2], otherwise: Vec<Edge>, guesses: Vec<Id>) -> Id {
        let step = self.steps.len() as Id;
        self.bytes += (192 + 32 * otherwise.len() + 12 * guesses.len()) as u64;
        self.order.paths.work += guesses.len() as u64;
        self.steps.push(SearchStep {
            chains,
            otherwise,
            guesses: guesses.clone(),
            dependents: Vec::new(),
            is_retracted: false,
        });
        for guess in guesses {
            self.steps[guess as usize].dependents.push(step);
        }
        step
    }

    fn guess(&mut self, chains: [Chain; 2]) -> Id {
        self.take(chains, Vec::new(), vec![self.steps.len() as Id])
    }

    /// The step to this order, if the opposite gives a cycle.
    fn forced(&mut self, [earlier, later]: [Chain; 2]) -> Option<Id> {
        let cycle =
            self.edges([later, earlier], self.steps.len() as Id).find_map(|edge| self.order.cycle(edge))?;
        self.guess([later, earlier]);
        let Ok(step) = self.reverse(cycle) else { unreachable!("the cycle rests on the guess just made") };
        Some(step)
    }

    /// Retracts the last guess that a cycle rests on, and returns the step to its opposite.
    fn reverse(&mut self, cycle: Vec<Edge>) -> Result<Id, Stop> {
        let mut guesses: Vec<Id> = cycle
            .iter()
            .filter_map(|edge| edge.step)
            .flat_map(|step| &self.steps[step as usize].guesses)
            .copied()
            .collect();
        guesses.sort_unstable();
        guesses.dedup();
        let Some(last) = guesses.pop() else { return Err(Stop::Refuted(self.proof(cycle))) };
        for step in std::mem::take(&mut self.steps[last as usize].dependents) {
            if !std::mem::replace(&mut self.steps[step as usize].is_retracted, true) {
                self.remove_edges(step);
            }
        }
        let [earlier, later] = self.steps[last as usize].chains;
        Ok(self.take([later, earlier], cycle, guesses))
    }

    fn remove_edges(&mut self, step: Id) {
        for (from, _) in self.edges(self.steps[step as usize].chains, step) {
            self.order.added[from as usize].retain(|hop| hop.step != step);
        }
    }

    /// Adds the edges of a step, and reverses the guesses that are in its way.
    fn enforce(&mut self, step: Id) -> Result<(), Stop> {
        let mut pending = vec![step];
        while let Some(step) = pending.pop() {
            self.check_limits()?;
            let SearchStep { chains, is_retracted: false, .. } = self.steps[step as usize] else { continue };
            if let Err(cycle) = self.edges(chains, step).try_for_each(|edge| self.add(edge)) {
                self.remove_edges(step);
                pending.extend([self.reverse(cycle)?, step]);
            }
        }
        Ok(())
    }

    fn add(&mut self, edge: (Id, Hop)) -> Result<(), Vec<Edge>> {
        let view = self.order.view;
        let history = self.facts.history;
        let moved = self.order.add(edge)?.into_iter().filter_map(|vertex| view.txn(vertex));
        self.unsettled.extend(moved.flat_map(|txn| history.ops.get(txn)).map(|op| op.key));
        Ok(())
    }

    fn proof(&self, cycle: Vec<Edge>) -> Proof {
        let mut steps = BTreeMap::new();
        let mut needed = cycle.iter().filter_map(|edge| edge.step).collect::<BTreeSet<_>>();
        while let Some(step) = needed.pop_last() {
            let SearchStep { chains: [earlier, later], otherwise, .. } = &self.steps[step as usize];
            needed.extend(otherwise.iter().filter_map(|edge| edge.step));
            steps.insert(
                step,
                Step { earlier: earlier.first, later: later.first, otherwise: otherwise.clone() },
            );
        }
        Proof { cycle, steps }
    }
}
