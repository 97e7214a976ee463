//! Finality votes.
//!
//! Source: Vitalik Buterin and Virgil Griffith, *Casper the Friendly Finality Gadget*, 2017, §2.
//!
//! Every second block is a *checkpoint*. A node votes for a *link* from the highest *justified* checkpoint to the newest
//! one of its branch. Two thirds of the votes justify the target. If that is the very next checkpoint, the source is
//! *finalized*. Nodes follow only branches with the highest justified checkpoint.
//!
//! Two branches can be finalized only if a third of the nodes break one of two rules: never two votes for one height, and
//! never a vote that surrounds another.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::NodeId;

use crate::chain::ledger::{GENESIS, Id, Ledger};
use crate::chain::{Bug, Bugs};

/// The blocks from one checkpoint to the next.
const EPOCH: u64 = 2;

/// Two checkpoints: a source and a later target.
pub type Link = (Id, Id);

#[derive(Debug)]
pub(crate) struct Finality {
    pub justified: Id,
    pub finalized: Id,
    pub last_vote: Link,
    votes: BTreeMap<Link, BTreeSet<NodeId>>,
    nodes: usize,
    bugs: Bugs,
}

impl Finality {
    pub fn new(nodes: usize, bugs: Bugs) -> Self {
        Self {
            justified: GENESIS,
            finalized: GENESIS,
            last_vote: (GENESIS, GENESIS),
            votes: BTreeMap::new(),
            nodes,
            bugs,
        }
    }

    /// Restores the node's last vote, so that the source and the target of its next vote cannot be lower.
    pub fn recover(&mut self, vote: Link) {
        self.justified = vote.0;
        self.last_vote = vote;
    }

    pub fn vote(&mut self, ledger: &Ledger) -> Option<Link> {
        let target = ledger.chain[(ledger.tip().0 / EPOCH * EPOCH) as usize];
        let last = self.last_vote.1;
        let is_new = target.0 > last.0 || target != last && self.bugs.has(Bug::DoubleVote);
        self.last_vote = (is_new && target.0 > self.justified.0).then_some((self.justified, target))?;
        Some(self.last_vote)
    }

    pub fn count(&mut self, from: NodeId, (source, target): Link, ledger: &Ledger) {
        let voters = self.votes.entry((source, target)).or_default();
        voters.insert(from);
        if 3 * voters.len() >= 2 * self.nodes {
            let finalized = if source.0.saturating_add(EPOCH) == target.0 { source } else { GENESIS };
            self.adopt((finalized, target), ledger);
        }
    }

    /// Adopts checkpoints that were decided locally or by a peer, once their blocks are available.
    pub fn adopt(&mut self, (finalized, justified): Link, ledger: &Ledger) {
        if ledger.knows(justified) && ledger.knows(finalized) {
            self.finalized = self.finalized.max(finalized);
            self.justified = self.justified.max(justified);
            self.votes.retain(|(_, target), _| *target > self.finalized);
        }
    }
}
