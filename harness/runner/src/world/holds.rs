//! Tracks which active faults are holding each node down or paused, or allow it to exit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use ordalia_node::NodeId;

use crate::lock;

/// The pseudo fault number that the watchdog uses to restart nodes. Real faults are numbered from 0.
pub(crate) const WATCHDOG: u64 = u64::MAX;

/// The pseudo fault number for membership changes, which do not belong to any single fault.
pub(crate) const ADMINISTRATOR: u64 = u64::MAX - 1;

/// The faults that currently affect one node, by fault number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hold {
    /// The faults that are keeping the node down.
    pub killed_by: BTreeSet<u64>,
    /// The faults that are keeping the node paused.
    pub paused_by: BTreeSet<u64>,
    /// The faults that restarted the node without waiting for it to become ready, because they are still
    /// keeping its peers down.
    pub awaited_by: BTreeSet<u64>,
    /// The faults that allow the node to exit on its own.
    excused_by: BTreeSet<u64>,
}

/// Each node's [`Hold`].
#[derive(Debug, Default)]
pub(crate) struct Holds(Mutex<BTreeMap<NodeId, Hold>>);

impl Holds {
    pub(crate) fn change<T>(&self, node: NodeId, change: impl FnOnce(&mut Hold) -> T) -> T {
        change(lock(&self.0).entry(node).or_default())
    }

    /// Returns whether a fault is keeping the node down. That fault will restart it.
    pub(crate) fn is_down(&self, node: NodeId) -> bool {
        self.change(node, |hold| !hold.killed_by.is_empty())
    }

    /// Whether a fault keeps the node paused.
    pub(crate) fn is_paused(&self, node: NodeId) -> bool {
        self.change(node, |hold| !hold.paused_by.is_empty())
    }

    /// Allows nodes to exit on their own until [`Self::end_excuse`]. The fault must restart any that exit before it
    /// ends the excuse.
    pub(crate) fn excuse(&self, fault: u64, nodes: &[NodeId]) {
        for node in nodes {
            _ = self.change(*node, |hold| hold.excused_by.insert(fault));
        }
    }

    pub(crate) fn end_excuse(&self, fault: u64, nodes: &[NodeId]) {
        for node in nodes {
            _ = self.change(*node, |hold| hold.excused_by.remove(&fault));
        }
    }

    /// Returns whether an active fault allows the node to die from a signal such as SIGSEGV. A failpoint may crash
    /// deliberately, and so may a node with a corrupt file, but a membership change never justifies a crash.
    pub(crate) fn allows_crash(&self, node: NodeId) -> bool {
        self.change(node, |hold| hold.excused_by.iter().any(|fault| *fault != ADMINISTRATOR))
    }

    pub(crate) fn is_excused(&self, node: NodeId) -> bool {
        self.change(node, |hold| !hold.excused_by.is_empty())
    }
}
