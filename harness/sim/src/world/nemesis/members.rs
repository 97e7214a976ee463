//! Membership faults: an administrator removes nodes from the cluster and adds them back.
//!
//! The administrator is a client whose requests are not recorded in the history. It tries each node in turn
//! until one confirms the change, or until the desired membership changes because a fault starts or ends.

use std::collections::BTreeSet;

use ordalia_history::nanos;
use ordalia_nemesis::{AffectedNodes, Outcome};
use ordalia_node::{Body, NodeId, ReconfigureRequest};

use super::injectors::OpenChange;
use crate::world::clients::{ADMINISTRATOR, handle};
use crate::world::{World, WorldEvent};

/// The time from a fault to its first request. Faults that begin or end together make one change.
const REQUEST_DELAY_NS: u64 = 100_000;

/// How long the administrator waits before also trying the next node, if the target has no election timeout.
const PATIENCE_NS: u64 = 200_000_000;

impl World<'_> {
    pub(super) fn begin_leave(&mut self, fault: u64, nodes: &[NodeId], one_by_one: bool) -> Outcome {
        self.injectors.administrator.absences.begin(fault, nodes, one_by_one);
        self.injectors.administrator.removed.insert(fault, BTreeSet::new());
        self.begin_reconfiguration();
        Outcome::default()
    }

    /// The fault was effective if the cluster has confirmed a configuration without one of these nodes.
    pub(super) fn end_leave(&mut self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let administrator = &mut self.injectors.administrator;
        administrator.absences.end(fault, nodes);
        let removed = administrator.removed.get(&fault).into_iter().flatten();
        let hit: Vec<NodeId> = removed.copied().filter(|node| nodes.contains(node)).collect();
        self.begin_reconfiguration();
        Outcome::on(&hit, AffectedNodes::Removed)
    }

    /// The number of the last change, if the cluster has not confirmed it.
    pub(in crate::world) fn open_change(&self) -> Option<u64> {
        let administrator = &self.injectors.administrator;
        administrator.open.as_ref().map(|_| administrator.number)
    }

    /// Whether a change was requested, and a node has a damaged disk. That node cannot join again, and without it the members
    /// that were left may be no majority.
    pub(in crate::world) fn has_changed_members_of_damaged_cluster(&self) -> bool {
        self.injectors.administrator.number > 0 && self.nodes.iter().any(|node| node.disk.is_damaged())
    }

    /// Begins a change if other members are wanted now.
    fn begin_reconfiguration(&mut self) {
        let administrator = &mut self.injectors.administrator;
        let mut node_ids = NodeId::all(self.settings.nodes());
        let absent = administrator.absences.absent(node_ids.len().saturating_sub(1));
        if absent == administrator.absent {
            return;
        }
        administrator.number += 1;
        let number = administrator.number;
        let members = node_ids.iter().copied().filter(|id| !absent.contains(id));
        let request = Body::new(&ReconfigureRequest { number, members: members.collect() });
        // Nodes that are members and stay members are most likely to know the leader.
        node_ids.sort_by_key(|id| (administrator.outside.contains(id), absent.contains(id)));
        administrator.absent = absent;
        administrator.open =
            Some(OpenChange { request, after_call: self.clients.next_number(), turns: node_ids.into() });
        self.queue.put(self.now_ns + REQUEST_DELAY_NS, WorldEvent::Reconfigure { number });
    }

    /// Asks the next node that runs for a change, unless it is confirmed or superseded.
    pub(in crate::world) fn request_change(&mut self, number: u64) {
        let administrator = &mut self.injectors.administrator;
        if administrator.number != number {
            return;
        }
        let Some(open) = &mut administrator.open else { return };
        // Shorter than an election timeout, so that an isolated leader is contacted before it steps down.
        let election_timeout = (self.topology.fault_model)(&self.settings.plan.options).election_timeout;
        let patience_ns = election_timeout.map_or(PATIENCE_NS, |timeout| nanos(timeout) / 3 * 2);
        self.queue.put(self.now_ns + patience_ns.max(REQUEST_DELAY_NS), WorldEvent::Reconfigure { number });
        let Some(turn) = open.turns.iter().position(|id| self.nodes[id.index()].is_up()) else { return };
        let node = open.turns[turn];
        open.turns.rotate_left(turn + 1);
        let request = self.program.read_request(&open.request);
        let call = self.clients.next_number();
        self.digest.add([11, self.now_ns, u64::from(node.number()), number]);
        self.deliver_request(node, handle(ADMINISTRATOR, call), request);
    }

    /// Records that a node has served or rejected the administrator's request with this number.
    pub(in crate::world) fn note_change_reply(&mut self, call: u64, is_response: bool) {
        let administrator = &mut self.injectors.administrator;
        if administrator.open.take_if(|open| is_response && call > open.after_call).is_some() {
            administrator.outside.clone_from(&administrator.absent);
            for removed in administrator.removed.values_mut() {
                removed.extend(&administrator.absent);
            }
        }
    }
}
