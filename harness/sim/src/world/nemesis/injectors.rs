//! What the injectors remember between the events of a run.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_nemesis::{Nemesis, PollingConfig, RemovedMembers, Schedule};
use ordalia_node::{Body, NodeId};

/// How often a fault checks whether there is a node with its role, or a new leader.
const POLL_INTERVAL_NS: u64 = 5_000_000;

/// The nemesis, and what the injectors must remember of the current faults.
#[derive(Debug)]
pub(crate) struct Injectors {
    pub(super) nemesis: Nemesis,
    /// For each fault, the value of `World::affected` when it began.
    pub(super) affected_before: BTreeMap<u64, u64>,
    /// The nodes that are killed in the middle of a step, each with the fault, and the number of effects that the node
    /// still carries out.
    pub(super) crashes: BTreeMap<(NodeId, u64), u64>,
    /// For each Byzantine fault, the nodes that sent messages under it and are honest again.
    pub(super) byzantine: BTreeMap<u64, Vec<NodeId>>,
    pub(super) administrator: Administrator,
}

impl Injectors {
    pub(crate) fn new(schedule: &Schedule) -> Self {
        // The simulator sees each trigger at once in the trace, so none is looked for in the status.
        let nemesis =
            Nemesis::new(schedule, PollingConfig { interval_ns: POLL_INTERVAL_NS, triggers: Vec::new() });
        Self {
            nemesis,
            affected_before: BTreeMap::new(),
            crashes: BTreeMap::new(),
            byzantine: BTreeMap::new(),
            administrator: Administrator::default(),
        }
    }

    /// Whether a fault may begin or strike at an effect of a node.
    pub(crate) fn may_strike_in_step(&self) -> bool {
        self.nemesis.is_listening() || !self.crashes.is_empty()
    }
}

/// What the administrator wants, and what the cluster has confirmed.
#[derive(Debug, Default)]
pub(super) struct Administrator {
    pub(super) absences: RemovedMembers,
    /// The number of the last change; 0 before the first.
    pub(super) number: u64,
    /// The nodes that the last change leaves outside.
    pub(super) absent: BTreeSet<NodeId>,
    /// The last change, until it is confirmed.
    pub(super) open: Option<OpenChange>,
    /// The nodes that the last confirmed change has left outside.
    pub(super) outside: BTreeSet<NodeId>,
    /// For each fault, the nodes that were confirmed to be outside since it began.
    pub(super) removed: BTreeMap<u64, BTreeSet<NodeId>>,
}

#[derive(Debug)]
pub(super) struct OpenChange {
    pub(super) request: Body,
    /// Requests with a higher number than this are for this change.
    pub(super) after_call: u64,
    /// All nodes, the next one to ask first.
    pub(super) turns: VecDeque<NodeId>,
}
