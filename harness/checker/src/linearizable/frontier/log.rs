//! The order of mutators in each configuration: a tree, of which only the branches in use are kept.

use super::budgeted_vec::BudgetedVec;
use super::index::NONE;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// Mutators in the order in which they were placed.
#[derive(Debug)]
pub(super) struct Log<'a> {
    /// The common beginning of all branches.
    trunk: BudgetedVec<'a, u32>,
    /// Parent and call. The first node is the end of the trunk. Each node comes after its parent.
    nodes: BudgetedVec<'a, (u32, u32)>,
    marks: BudgetedVec<'a, u32>,
    /// Unused nodes are removed when there are more nodes than this.
    bound: usize,
}

/// Below this number of nodes nothing is removed.
const MIN_COLLECTED: usize = 1 << 14;

impl<'a> Log<'a> {
    /// The node before the first mutator.
    pub(super) const ROOT: u32 = 0;

    /// An empty tree.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn new(tracker: &'a BudgetTracker) -> Result<Self, BudgetLimit> {
        let mut nodes = BudgetedVec::new(tracker);
        nodes.push((NONE, NONE))?;
        Ok(Self {
            trunk: BudgetedVec::new(tracker),
            nodes,
            marks: BudgetedVec::new(tracker),
            bound: MIN_COLLECTED,
        })
    }

    /// Adds a call after that node.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn add(&mut self, parent: u32, call: u32) -> Result<u32, BudgetLimit> {
        self.nodes.push((parent, call))?;
        Ok(self.nodes.len() as u32 - 1)
    }

    /// Whether unused nodes should be removed.
    pub(super) fn is_large(&self) -> bool {
        self.nodes.len() > self.bound
    }

    /// Keeps only the branches that end in the given nodes, moves their common beginning to the trunk, and
    /// renumbers the nodes.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn keep<'b>(&mut self, in_use: impl Iterator<Item = &'b mut u32>) -> Result<(), BudgetLimit> {
        let in_use: Vec<&mut u32> = in_use.collect();
        self.marks.truncate(0);
        self.marks.resize(self.nodes.len(), NONE)?;
        let mut eldest = usize::MAX;
        for node in &in_use {
            self.marks[**node as usize] = 0;
            eldest = eldest.min(**node as usize);
        }
        let shared = self.mark().min(eldest);
        self.flush(shared)?;
        self.compact(shared);
        for node in in_use {
            *node = self.marks[*node as usize];
        }
        self.bound = (2 * self.nodes.len()).max(MIN_COLLECTED);
        Ok(())
    }

    /// Marks the ancestors of all marked nodes, and returns the first node with two marked children.
    fn mark(&mut self) -> usize {
        for at in (1..self.nodes.len()).rev() {
            if self.marks[at] != NONE {
                self.marks[self.nodes[at].0 as usize] = 0;
            }
        }
        // Children come after their parents. So in an unbranched part each marked node is the parent of the
        // next.
        let mut shared = usize::MAX;
        let mut last = 0;
        for at in 1..self.nodes.len() {
            if self.marks[at] == NONE {
                continue;
            }
            let parent = self.nodes[at].0 as usize;
            if parent != last {
                shared = shared.min(parent);
            }
            last = at;
        }
        shared
    }

    /// Moves the path to a node to the trunk.
    fn flush(&mut self, shared: usize) -> Result<(), BudgetLimit> {
        for at in 1..=shared {
            if self.marks[at] != NONE {
                self.trunk.push(self.nodes[at].1)?;
            }
        }
        Ok(())
    }

    /// Moves the marked nodes together, beginning with `shared`, and sets each mark to the new position.
    fn compact(&mut self, shared: usize) {
        self.marks[shared] = Self::ROOT;
        self.nodes[0] = (NONE, NONE);
        let mut kept = 1;
        for at in shared + 1..self.nodes.len() {
            if self.marks[at] == NONE {
                continue;
            }
            let (parent, call) = self.nodes[at];
            self.nodes[kept] = (self.marks[parent as usize], call);
            self.marks[at] = kept as u32;
            kept += 1;
        }
        self.nodes.truncate(kept);
    }

    /// The calls on the path to a node, in order.
    pub(super) fn path(&self, mut node: u32) -> Vec<u32> {
        let mut branch = Vec::new();
        while node != Self::ROOT {
            let (parent, call) = self.nodes[node as usize];
            branch.push(call);
            node = parent;
        }
        let mut path = self.trunk.to_vec();
        path.extend(branch.into_iter().rev());
        path
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::Budget;

    #[test]
    fn the_common_beginning_moves_to_the_trunk_and_paths_stay_the_same() {
        let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 1 << 20 });
        let mut log = Log::new(&tracker).unwrap();
        let a = log.add(Log::ROOT, 10).unwrap();
        let _dead = log.add(a, 99).unwrap();
        let b = log.add(a, 11).unwrap();
        let mut c = log.add(b, 12).unwrap();
        let _dead = log.add(Log::ROOT, 98).unwrap();
        let mut d = log.add(b, 13).unwrap();
        log.keep([&mut c, &mut d].into_iter()).unwrap();
        assert_eq!((&*log.trunk, log.nodes.len()), (&[10, 11][..], 3));
        assert_eq!((log.path(c), log.path(d)), (vec![10, 11, 12], vec![10, 11, 13]));
        // A node that is in use and an ancestor of another ends the trunk.
        let mut e = log.add(d, 14).unwrap();
        log.keep([&mut d, &mut e].into_iter()).unwrap();
        assert_eq!((&*log.trunk, log.nodes.len()), (&[10, 11, 13][..], 2));
        assert_eq!((log.path(d), log.path(e)), (vec![10, 11, 13], vec![10, 11, 13, 14]));
    }
}
