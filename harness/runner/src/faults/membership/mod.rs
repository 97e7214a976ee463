//! Membership changes.
//!
//! Faults only specify which nodes should be absent. A single task then sends requests until the membership
//! consists of the remaining nodes. A change may have to wait for a partition to heal, and a request that
//! received no response may still take effect. A requested change is therefore always completed, even if its
//! fault has already ended.

mod commands;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Mutex;
use std::time::Duration;

use commands::Commands;
pub(super) use commands::check_members;
use futures_util::future::select_ok;
use ordalia_generator::Reply;
use ordalia_nemesis::{Outcome, RemovedMembers};
use ordalia_node::{Body, NodeId, ReconfigureRequest};
use serde_json::json;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::patience::Patience;
use crate::lock;
use crate::target::TargetError;
use crate::world::{POLL_INTERVAL, World};

/// The timeout of a request to a built-in node. It is short, so that the next change need not wait for a leader that is cut off.
const TIMEOUT: Duration = Duration::from_millis(200);

/// The membership faults of a test.
pub(super) struct Membership<'a> {
    world: &'a World<'a>,
    /// The nodes that can be members: the first group.
    nodes: Vec<NodeId>,
    state: Mutex<State>,
    /// Tells the administrator of a new change. Polling would make a deterministic run depend on its later faults.
    changed: Notify,
}

#[derive(Debug, Default)]
struct State {
    absences: RemovedMembers,
    /// The sequence numbers of the latest requested and latest completed changes to the set of absent nodes.
    wanted: u64,
    complete: u64,
    /// The nodes that are confirmed not to be members.
    absent: BTreeSet<NodeId>,
    /// For each current fault, its nodes that were confirmed to leave since it began.
    left: BTreeMap<u64, BTreeSet<NodeId>>,
    /// Why the members cannot be changed any more.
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
        let left =
            Vec::from_iter(state.left.get(&fault).into_iter().flatten().filter(|node| nodes.contains(node)));
        let evidence = json!({"removed_and_added": left, "still_absent": state.absent});
        Some(Outcome { effective: (!left.is_empty()).then_some(true), evidence, error: None })
    }

    /// Changes the members until the future is dropped. `is_disturbed` says whether other faults are in force.
    pub(super) async fn administrate(&self, is_disturbed: &dyn Fn() -> bool) -> Infallible {
        let patience = Patience::new(self.world.info.timing.start, is_disturbed);
        let Err(why) = match self.world.target.administrator() {
            Some(administrator) => {
                self.run_commands(Commands::new(self.world, administrator, patience)).await
            }
            None => self.send_requests(patience).await,
        };
        lock(&self.state).stuck = Some(why.to_string());
        std::future::pending().await
    }

    /// Removes and adds one node at a time. It adds first, so that the cluster is not smaller than it must be.
    async fn run_commands(&self, mut commands: Commands<'_>) -> Result<Infallible, TargetError> {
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

    /// Sends the wanted members to all nodes, because any may be the leader. The cluster itself makes the steps.
    async fn send_requests(&self, mut patience: Patience<'_>) -> Result<Infallible, TargetError> {
        let mut latest = 0;
        loop {
            let (number, absent) = self.wait_for_change().await;
            if std::mem::replace(&mut latest, number) != number {
                patience.renew();
            }
            let request = Body::new(&ReconfigureRequest { number, members: self.all_but(&absent) });
            match select_ok(self.nodes.iter().map(|via| Box::pin(self.send(&request, *via)))).await {
                Ok(_) => self.confirm(Some(number), absent),
                Err(why) => {
                    patience
                        .bear(TargetError::caused(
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

    /// The number of the latest change and the nodes that it wants absent, as soon as there is one that is not complete.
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

    /// Notes which nodes are absent now, and which change is complete with that.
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

/// How many of these nodes may be absent at once.
///
/// A system with commands for its members keeps two, if it has more. If one of two is removed, and the other is killed before it
/// learns that, it may wait for ever for the vote of a node that has left. Systems document that, so it would be no finding.
fn max_absent(nodes: usize, has_commands: bool) -> usize {
    nodes.saturating_sub(if has_commands && nodes > 2 { 2 } else { 1 })
}

/// The nodes that can be members.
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
    fn commands_remove_one_of_two_members_only_in_a_cluster_of_two() {
        assert_eq!([1, 2, 3, 5].map(|nodes| max_absent(nodes, true)), [0, 1, 1, 3]);
        assert_eq!([1, 2, 3, 5].map(|nodes| max_absent(nodes, false)), [0, 1, 2, 4]);
    }
}
