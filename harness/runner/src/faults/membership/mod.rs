//! Membership changes.
//!
//! Faults only specify which nodes should be absent. A single task, the *administrator*, then sends requests until
//! exactly the other nodes are members. A change may have to wait for a partition to heal, and a request that received
//! no response may still take effect. A requested change is therefore always completed, even if its fault has already
//! ended.

mod commands;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Mutex;
use std::time::Duration;

use commands::MembershipCommands;
pub(super) use commands::check_members;
use futures_util::future::select_ok;
use ordalia_generator::Reply;
use ordalia_nemesis::{EvidenceItem, Outcome, RemovedMembers};
use ordalia_node::{Body, NodeId, ReconfigureRequest};
use tokio::sync::Notify;
use tokio::time::sleep;

use super::retry::RetryTimer;
use crate::lock;
use crate::target::TargetError;
use crate::world::{POLL_INTERVAL, World};

/// The request timeout for built-in nodes. It is short so that a partitioned leader cannot delay the next change.
const TIMEOUT: Duration = Duration::from_millis(200);

/// Injects membership faults.
pub(super) struct Membership<'a> {
    world: &'a World<'a>,
    /// The nodes that are eligible for membership: those in the first replica set.
    nodes: Vec<NodeId>,
    state: Mutex<State>,
    /// Wakes the administrator task when a change is requested. The task must not poll instead: in a deterministic run,
    /// scheduling a membership fault would then alter the events that precede it.
    changed: Notify,
}

#[derive(Debug, Default)]
struct State {
    absences: RemovedMembers,
    /// The sequence number of the latest requested change. `complete` is the number of the latest completed one.
    wanted: u64,
    complete: u64,
    /// The nodes that are confirmed not to be members.
    absent: BTreeSet<NodeId>,
    /// The nodes confirmed to have left since each fault began, keyed by fault number.
    left: BTreeMap<u64, BTreeSet<NodeId>>,
    /// The error that stopped the administrator task, if any. No further changes are possible.
    stuck: Option<String>,
}

impl<'a> Membership<'a> {
    pub(super) fn new(world: &'a World<'a>) -> Self {
        Self { world, nodes: candidates(world), state: Mutex::default(), changed: Notify::new() }
    }

    pub(super) fn begin(&self, fault: u64, nodes: &[NodeId], one_by_one: bool) -> Outcome {
        if let Some(helper) = nodes.iter().find(|node| !self.nodes.contains(node)) {
            return Outcome::failed(&format!("{helper} is not eligible for cluster membership"));
        }
        let mut state = lock(&self.state);
        state.absences.begin(fault, nodes, one_by_one);
        state.left.insert(fault, BTreeSet::new());
        state.wanted += 1;
        self.changed.notify_one();
        Outcome::default()
    }

    /// Ends a fault for some of its nodes, and waits until the cluster has confirmed all changes so far.
    pub(super) async fn end(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let number = {
            let mut state = lock(&self.state);
            state.absences.end(fault, nodes);
            state.wanted += 1;
            state.wanted
        };
        self.changed.notify_one();
        loop {
            if let Some(outcome) = self.outcome(fault, nodes, number) {
                return outcome;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn outcome(&self, fault: u64, nodes: &[NodeId], number: u64) -> Option<Outcome> {
        let state = lock(&self.state);
        if state.complete < number {
            return state.stuck.as_ref().map(Outcome::failed);
        }
        let left = state.left.get(&fault).into_iter().flatten().copied();
        let left = Vec::from_iter(left.filter(|node| nodes.contains(node)));
        let is_effective = !left.is_empty();
        let change = EvidenceItem::Membership { removed_and_added: left, still_absent: state.absent.clone() };
        Some(Outcome::observed(is_effective, change))
    }

    /// Applies membership changes until the future is dropped. `is_disturbed` reports whether other faults are active.
    pub(super) async fn administrate(&self, is_disturbed: &dyn Fn() -> bool) -> Infallible {
        let retry_timer = RetryTimer::new(self.world.info.timing.start, is_disturbed);
        let Err(why) = match self.world.target.administrator() {
            Some(administrator) => {
                self.run_commands(MembershipCommands::new(self.world, administrator, retry_timer)).await
            }
            None => self.send_requests(retry_timer).await,
        };
        lock(&self.state).stuck = Some(why.to_string());
        std::future::pending().await
    }

    /// Adds or removes one node at a time. Additions come first, to keep the cluster as large as possible.
    async fn run_commands(&self, mut commands: MembershipCommands<'_>) -> Result<Infallible, TargetError> {
        loop {
            let (number, wanted) = self.wait_for_change().await;
            let mut absent = lock(&self.state).absent.clone();
            if let Some(&node) = absent.difference(&wanted).next() {
                commands.add(node, &self.all_but(&absent)).await?;
                absent.remove(&node);
            } else if let Some(&node) = wanted.difference(&absent).next() {
                absent.insert(node);
                commands.remove(node, &self.all_but(&absent)).await?;
            }
            self.confirm((absent == wanted).then_some(number), absent);
        }
    }

    /// Sends the desired membership to every node, since any of them may be the leader. The cluster performs the
    /// intermediate steps itself.
    async fn send_requests(&self, mut retry_timer: RetryTimer<'_>) -> Result<Infallible, TargetError> {
        let mut latest = 0;
        loop {
            let (number, absent) = self.wait_for_change().await;
            if std::mem::replace(&mut latest, number) != number {
                retry_timer.reset();
            }
            let request = Body::new(&ReconfigureRequest { number, members: self.all_but(&absent) });
            match select_ok(self.nodes.iter().map(|via| Box::pin(self.send(&request, *via)))).await {
                Ok(_) => self.confirm(Some(number), absent),
                Err(why) => {
                    retry_timer
                        .back_off(TargetError::caused(
                            format!("the cluster did not complete the membership change: {why}"),
                            why,
                        ))
                        .await?
                }
            }
        }
    }

    async fn send(&self, request: &Body, via: NodeId) -> Result<(), TargetError> {
        let mut client = self.world.target.client(via, self.world.addresses[&via], "administrator");
        match client.call(request, TIMEOUT).await {
            Reply::Response(_) => Ok(()),
            Reply::Refused(refusal) => Err(TargetError::Command(format!("{via}: {}", refusal.text))),
            Reply::NotSent(error) | Reply::Lost(error) => {
                Err(TargetError::Command(format!("{via}: {}", error.text.unwrap_or(error.kind))))
            }
        }
    }

    /// Waits for a pending change. Returns its sequence number and the nodes that should be absent.
    async fn wait_for_change(&self) -> (u64, BTreeSet<NodeId>) {
        let absence_limit = max_absent(self.nodes.len(), self.world.target.administrator().is_some());
        let open = |state: &State| {
            (state.complete < state.wanted).then(|| (state.wanted, state.absences.absent(absence_limit)))
        };
        loop {
            if let Some(change) = open(&lock(&self.state)) {
                return change;
            }
            self.changed.notified().await;
        }
    }

    /// Records which nodes are now absent and, if this completes a change, that change's sequence number.
    fn confirm(&self, number: Option<u64>, absent: BTreeSet<NodeId>) {
        let state = &mut *lock(&self.state);
        for left in state.left.values_mut() {
            left.extend(absent.difference(&state.absent));
        }
        state.complete = number.unwrap_or(state.complete);
        state.absent = absent;
    }

    fn all_but(&self, absent: &BTreeSet<NodeId>) -> Vec<NodeId> {
        self.nodes.iter().copied().filter(|node| !absent.contains(node)).collect()
    }
}

/// Returns the maximum number of nodes that may be absent at the same time.
///
/// If membership is changed by commands, a cluster of three or more nodes keeps at least two members. Suppose that one
/// of two members is removed and the other is killed before it learns of the removal: it may then wait forever for the
/// removed node's vote. Systems document this limitation, so it is not a finding.
fn max_absent(nodes: usize, has_commands: bool) -> usize {
    nodes.saturating_sub(if has_commands && nodes > 2 { 2 } else { 1 })
}

/// Returns the nodes that are eligible for membership.
fn candidates(world: &World<'_>) -> Vec<NodeId> {
    ordalia_node::NodeGroup::replica_sets(&world.groups)
        .into_iter()
        .next()
        .map(|set| set.nodes)
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removal_by_command_leaves_two_members_in_larger_clusters() {
        assert_eq!([1, 2, 3, 5].map(|nodes| max_absent(nodes, true)), [0, 1, 1, 3]);
        assert_eq!([1, 2, 3, 5].map(|nodes| max_absent(nodes, false)), [0, 1, 2, 4]);
    }
}
