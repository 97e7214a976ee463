//! A node's block tree, current branch and mempool.
//!
//! The node follows the branch with the most work (Nakamoto 2008, §4). In a *reorganisation*, it abandons the
//! blocks after the fork, and their payments become pending again.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::chain::{Bug, Bugs};

/// The maximum number of blocks per message.
const BATCH: usize = 500;

/// A coin and its recipient.
pub type Payment = (u64, u64);

/// A block's identifier: its height, and a random number that stands in for its hash.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Id(pub(crate) u64, u32);

impl std::fmt::Debug for Id {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{:08x}", self.0, self.1)
    }
}

pub(crate) const GENESIS: Id = Id(0, 0);

/// A block of the chain.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Block {
    id: Id,
    parent: Id,
    /// The work of the whole chain up to this block.
    pub(crate) work: u64,
    payments: Vec<Payment>,
}

#[derive(Debug)]
pub(crate) struct Ledger {
    pub blocks: BTreeMap<Id, Block>,
    pub leaves: BTreeSet<Id>,
    /// The branch that the node follows, by height.
    pub chain: Vec<Id>,
    /// The coins that are spent on the branch that the node follows.
    spent: BTreeSet<u64>,
    mempool: BTreeMap<u64, u64>,
    bugs: Bugs,
}

impl Ledger {
    pub fn new(bugs: Bugs) -> Self {
        let blocks =
            [(GENESIS, Block { id: GENESIS, parent: GENESIS, work: 0, payments: Vec::new() })].into();
        Self {
            blocks,
            leaves: [GENESIS].into(),
            chain: vec![GENESIS],
            spent: BTreeSet::new(),
            mempool: BTreeMap::new(),
            bugs,
        }
    }

    pub fn tip(&self) -> Id {
        self.chain[self.chain.len() - 1]
    }

    pub fn knows(&self, id: Id) -> bool {
        self.blocks.contains_key(&id)
    }

    fn follows(&self, id: Id) -> bool {
        self.chain.get(id.0 as usize) == Some(&id)
    }

    /// Submits a payment. Only the first payment for each coin is kept.
    pub fn offer(&mut self, (coin, to): Payment) {
        if !self.spent.contains(&coin) {
            self.mempool.entry(coin).or_insert(to);
        }
    }

    pub fn mempool(&self) -> Vec<Payment> {
        self.mempool.iter().map(|(coin, to)| (*coin, *to)).collect()
    }

    pub fn payments(&self, height: u64) -> Vec<Payment> {
        self.chain
            .iter()
            .take_while(|id| id.0 <= height)
            .flat_map(|id| self.blocks[id].payments.iter().copied())
            .collect()
    }

    pub fn next_block(&self, hash: u32, work: u32) -> Block {
        let parent = &self.blocks[&self.tip()];
        Block {
            id: Id(parent.id.0 + 1, hash),
            parent: parent.id,
            work: parent.work.saturating_add(work.into()),
            payments: self.mempool(),
        }
    }

    /// Adds a block if it is new and extends a known block.
    pub fn add(&mut self, block: Block) -> bool {
        let fits = !self.knows(block.id) && self.knows(block.parent) && block.id.0 == block.parent.0 + 1;
        if fits {
            self.leaves.remove(&block.parent);
            self.leaves.insert(block.id);
            self.blocks.insert(block.id, block);
        }
        fits
    }

    /// Returns a block locator, which a peer uses to find the fork: blocks at increasing intervals, newest
    /// first.
    pub fn locator(&self) -> Vec<Id> {
        (0..usize::BITS).map_while(|power| self.chain.iter().nth_back((1 << power) - 1)).copied().collect()
    }

    pub fn blocks_after(&self, locator: &[Id]) -> Vec<Block> {
        let fork = locator.iter().find(|id| self.follows(**id)).map_or(0, |id| id.0 as usize);
        self.chain[fork + 1..].iter().take(BATCH).map(|id| self.blocks[id].clone()).collect()
    }

    fn ancestors(&self, id: Id) -> impl Iterator<Item = Id> {
        std::iter::successors(Some(id), |id| (*id != GENESIS).then(|| self.blocks[id].parent))
    }

    /// Switches to the best branch that contains `root` and returns the number of orphaned blocks. Ties
    /// favour the current branch.
    pub fn choose(&mut self, root: Id) -> usize {
        let has_root =
            |leaf: &&Id| root == GENESIS || self.ancestors(**leaf).find(|id| id.0 <= root.0) == Some(root);
        let weight =
            |leaf: &Id| if self.bugs.has(Bug::LongestByCount) { leaf.0 } else { self.blocks[leaf].work };
        let Some(best) =
            self.leaves.iter().filter(has_root).max_by_key(|leaf| (weight(leaf), **leaf == self.tip()))
        else {
            return 0;
        };
        let new: Vec<Id> = self.ancestors(*best).take_while(|id| !self.follows(*id)).collect();
        let old = self.chain.split_off(best.0 as usize + 1 - new.len());
        for (coin, to) in old.iter().flat_map(|id| &self.blocks[id].payments) {
            self.spent.remove(coin);
            self.mempool.extend((!self.bugs.has(Bug::MempoolLost)).then_some((*coin, *to)));
        }
        for (coin, _) in new.iter().flat_map(|id| &self.blocks[id].payments) {
            self.spent.insert(*coin);
            self.mempool.remove(coin);
        }
        self.chain.extend(new.into_iter().rev());
        old.len()
    }
}
