//! The invariants of a run, and what they see of the nodes.
//!
//! # Invariants are checked on durable state
//! The simulator checks the invariants of a target (`Node::invariants`) over all nodes after every step. While a node writes
//! to its disk, its memory is ahead of the disk, so it is checked when the write is done. A crashed node counts with the
//! state that it would recover. A violation ends the run, because later events would only hide the cause.

use std::time::Duration;

use ordalia_history::verdict::Finding;
use ordalia_node::process::{Process, Program};
use ordalia_node::{GlobalClusterState, Invariant, NodeId};

use super::node::{SimNode, State};
use crate::SimSettings;

/// The invariants, and the first violation.
pub(super) struct Invariants {
    pub(super) list: Vec<Invariant<dyn Process>>,
    pub(super) violation: Option<Finding>,
    /// Whether the run has come to the checks of its end.
    pub(super) has_ended: bool,
}

impl Invariants {
    pub(super) fn new(program: &dyn Program, settings: &SimSettings) -> Self {
        let mut list = program.invariants();
        list.retain(|invariant| invariant.infos.iter().any(|info| settings.checks(info.name)));
        Self { list, violation: None, has_ended: false }
    }

    /// The first violation, which ended the run.
    pub(super) fn violation(&self) -> Option<&Finding> {
        self.violation.as_ref()
    }

    /// The names of the invariants that were checked.
    pub(super) fn names(&self) -> Vec<String> {
        let checked = self.list.iter().filter(|invariant| self.has_ended || !invariant.is_eventual());
        checked.flat_map(|invariant| &invariant.infos).map(|info| info.name.to_owned()).collect()
    }
}

/// The nodes of this world, as the invariants read them.
pub(super) struct Nodes<'a> {
    pub(super) all: &'a [SimNode],
    /// Whether a node is hidden while its memory is ahead of its disk.
    pub(super) only_durable: bool,
    pub(super) now_ns: u64,
}

impl GlobalClusterState<dyn Process> for Nodes<'_> {
    fn size(&self) -> u16 {
        self.all.len() as u16
    }

    fn is_up(&self, id: NodeId) -> bool {
        self.all.get(id.index()).is_some_and(SimNode::is_up)
    }

    fn now(&self) -> Duration {
        Duration::from_nanos(self.now_ns)
    }

    fn node(&self, id: NodeId) -> Option<&(dyn Process + 'static)> {
        let node = self.all.get(id.index())?;
        match &node.state {
            State::Up(running) => {
                (!(self.only_durable && node.disk.needs_sync())).then_some(&*running.process)
            }
            State::Down | State::Booting if node.disk.is_damaged() => None,
            State::Down | State::Booting => node.after_crash.as_deref(),
        }
    }
}
