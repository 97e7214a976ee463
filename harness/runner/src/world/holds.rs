//! What the current faults do to the process of each node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use ordalia_node::NodeId;

use crate::lock;

/// The number under which the watchdog kills and starts nodes. Faults are numbered from 0.
pub(crate) const WATCHDOG: u64 = u64::MAX;

/// The same for changes of the members, which belong to no single fault.
pub(crate) const ADMINISTRATOR: u64 = u64::MAX - 1;

/// The numbers of the faults that concern one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hold {
    /// The faults that are keeping the node down.
    pub killed_by: BTreeSet<u64>,
    /// The faults that are keeping the node paused.
    pub paused_by: BTreeSet<u64>,
    /// The faults that restarted the node without waiting for it to become ready, because they are still
    /// keeping its peers down.
    pub awaited_by: BTreeSet<u64>,
    /// Those during which it may rightly end by itself.
    excused_by: BTreeSet<u64>,
}

/// The holds of all nodes.
#[derive(Debug, Default)]
pub(crate) struct Holds(Mutex<BTreeMap<NodeId, Hold>>);

impl Holds {
    pub(crate) fn change<T>(&self, node: NodeId, change: impl FnOnce(&mut Hold) -> T) -> T {
        change(lock(&self.0).entry(node).or_default())
    }

    /// Whether a fault keeps the node down, and will start it again.
    pub(crate) fn is_down(&self, node: NodeId) -> bool {
        self.change(node, |hold| !hold.killed_by.is_empty())
    }

    /// Whether a fault keeps the node paused.
    pub(crate) fn is_paused(&self, node: NodeId) -> bool {
        self.change(node, |hold| !hold.paused_by.is_empty())
    }

    /// Lets nodes end by themselves until [`Self::end_excuse`]. Before that, the fault must start those that it has ended.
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

    /// Whether a fault excuses any kind of end. A failpoint may crash on purpose, and the cause may be a damaged file.
    pub(crate) fn allows_crash(&self, node: NodeId) -> bool {
        self.change(node, |hold| hold.excused_by.iter().any(|fault| *fault != ADMINISTRATOR))
    }

    pub(crate) fn is_excused(&self, node: NodeId) -> bool {
        self.change(node, |hold| !hold.excused_by.is_empty())
    }
}
