//! The invariants of single-decree Paxos, which hold independently for each slot.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, NodeId};

use crate::paxos::{Ballot, Paxos, Slot};
use crate::state_machine::CommandId;

const PROMISE_KEPT: InvariantInfo = InvariantInfo {
    name: "promise-kept",
    source: "Lamport 2001, P1a",
    about: "an acceptor never forgets or breaks its promise",
    otherwise: "a value can be chosen without the new leader learning of it",
};

const PREPARED: InvariantInfo = InvariantInfo {
    name: "majority-promised",
    source: "Lamport 2001, P2c",
    about: "phase 2 starts only after a majority has promised the ballot",
    otherwise: "the leader may overlook a chosen value",
};

pub(crate) const ONE_VALUE: InvariantInfo = InvariantInfo {
    name: "one-value",
    source: "Lamport 2001, P2",
    about: "each ballot proposes one value per slot, and once a value is chosen, all higher ballots \
         propose that value",
    otherwise: "two values are chosen",
};

/// The number of votes of each node that an invariant has seen.
#[derive(Default)]
struct VoteCursors(BTreeMap<NodeId, usize>);

impl VoteCursors {
    fn new_votes<'a>(
        &mut self,
        node: &'a Paxos,
    ) -> impl Iterator<Item = (Slot, Ballot, Option<CommandId>)> + use<'a> {
        let seen = self.0.insert(node.id, node.acceptor.voted).unwrap_or(0);
        node.acceptor.votes.iter().take(node.acceptor.voted.saturating_sub(seen)).rev().copied()
    }
}

pub(crate) fn promises() -> Invariant<Paxos> {
    let mut promised = BTreeMap::new();
    let mut seen = VoteCursors::default();
    Invariant::together(&[PROMISE_KEPT, PREPARED], move |cluster: &dyn GlobalClusterState<Paxos>, changed| {
        let Some(node) = cluster.node(changed) else { return Ok(()) };
        let now = node.acceptor.promised;
        let before = promised.insert(changed, now).unwrap_or(now);
        if now < before {
            return PROMISE_KEPT.violated(format!(
                "{changed} had promised ballot {before:?}, but its disk records only {now:?}"
            ));
        }
        if let Some((slot, ballot, _)) = seen.new_votes(node).find(|(_, ballot, _)| *ballot < before) {
            return PROMISE_KEPT.violated(format!(
                "{changed} accepted ballot {ballot:?} for slot {slot} after it had promised {before:?}"
            ));
        }
        let promises = || promised.values().filter(|ballot| **ballot >= node.highest).count();
        if node.proposer.as_ref().is_some_and(|proposer| proposer.next.is_some())
            && promises() < node.majority()
        {
            return PREPARED.violated(format!(
                "{changed} is the leader of ballot {:?}, which only {} of {} nodes have promised",
                node.highest,
                promises(),
                cluster.size()
            ));
        }
        Ok(())
    })
}

/// The votes for one value in one ballot.
struct Tally {
    ballot: Ballot,
    value: Option<CommandId>,
    voters: BTreeSet<NodeId>,
}

impl std::fmt::Display for Tally {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let value = self.value.map_or("a no-op".to_owned(), |id| format!("command {id:?}"));
        write!(f, "{:?} accepted {value} in ballot {:?}", self.voters, self.ballot)
    }
}

pub(crate) fn values() -> Invariant<Paxos> {
    let mut slots = BTreeMap::<Slot, Vec<Tally>>::new();
    let mut seen = VoteCursors::default();
    Invariant::new(ONE_VALUE, move |cluster: &dyn GlobalClusterState<Paxos>, changed| {
        let Some(node) = cluster.node(changed) else { return Ok(()) };
        for (slot, ballot, value) in seen.new_votes(node) {
            let tallies = slots.entry(slot).or_default();
            match tallies.iter_mut().find(|tally| (tally.ballot, tally.value) == (ballot, value)) {
                Some(tally) => drop(tally.voters.insert(changed)),
                None => tallies.push(Tally { ballot, value, voters: [changed].into() }),
            }
            let binds = |a: &Tally, b: &Tally| {
                a.ballot == b.ballot || a.ballot < b.ballot && a.voters.len() >= node.majority()
            };
            let mut pairs = tallies.iter().flat_map(|a| tallies.iter().map(move |b| (a, b)));
            if let Some((a, b)) = pairs.find(|(a, b)| a.value != b.value && binds(a, b)) {
                return Err(format!("for slot {slot}, {a}, but {b}"));
            }
        }
        Ok(())
    })
}
