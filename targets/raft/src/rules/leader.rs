//! Rules for commits and heartbeats, based on the responses that a leader has received.

use std::collections::VecDeque;

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId, Time};

use super::cause::Cause;
use super::peer::Peer;
use super::step::{RoleKind, Step};
use super::{membership, reads, replication, transfer};
use crate::message::Message;
use crate::role::Leader;
use crate::{StateMachine, Timer};

pub(super) const COMMIT: InvariantInfo = InvariantInfo {
    name: "commit-rule",
    source: "Raft §5.4.2",
    about: "a leader commits exactly up to the last entry from its own term that a majority has \
         acknowledged",
    otherwise: "a later leader overwrites committed entries, or clients time out",
};

pub(super) const HEARTBEATS: InvariantInfo = InvariantInfo {
    name: "heartbeats",
    source: "Raft §5.2",
    about: "a leader sends heartbeats to all followers at regular intervals",
    otherwise: "followers depose a healthy leader",
};

/// The monitor's state for one term of leadership.
#[derive(Debug)]
pub(super) struct Leadership {
    /// The followers, sorted by ID.
    peers: Vec<Peer>,
    /// The index of the term's first entry.
    first: u64,
    rounds: reads::Rounds,
    /// The send times of the unconfirmed rounds, oldest first.
    unconfirmed: VecDeque<Time>,
    reads: reads::Reads,
    transfer: transfer::Transfer,
    members: membership::Members,
}

impl Leadership {
    /// Creates the monitor state for a node that was elected in this step.
    pub fn new<S: StateMachine>(step: &Step<'_, S>) -> Self {
        let peer = |id: &NodeId| Peer { id: *id, matched: 0, round: 0, contact: step.now, chunk: None };
        let mut peers: Vec<Peer> = step.raft.peers.iter().map(peer).collect();
        peers.sort_by_key(|peer| peer.id);
        let (rounds, unconfirmed, reads, transfer) = Default::default();
        let members = membership::Members::new(step);
        Self { peers, first: step.before.last + 1, rounds, unconfirmed, reads, transfer, members }
    }

    /// Returns whether a majority has responded within the maximum election timeout (CheckQuorum).
    pub fn has_contact<S: StateMachine>(&self, step: &Step<'_, S>) -> bool {
        self.majority(step, |peer| peer.is_reachable(step))
    }

    fn majority<S: StateMachine>(&self, step: &Step<'_, S>, agrees: impl Fn(&Peer) -> bool) -> bool {
        step.is_majority_with(self.peers.iter().filter(|peer| agrees(peer)).map(|peer| peer.id))
    }

    pub fn check<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leader: &Leader<S>,
    ) -> Result<(), InvariantViolation> {
        if step.cause.follower_term() == Some(step.after.term)
            && let Some(peer) = self.peers.iter_mut().find(|peer| peer.id == step.from)
        {
            peer.record_response(step);
        }
        self.members.check(step, leader, &self.peers, self.first)?;
        self.check_commit(step)?;
        replication::check(step, leader, &mut self.peers)?;
        let before = self.rounds;
        self.check_heartbeats(step, leader)?;
        let has_committed_in_term = step.after.commit >= self.first;
        let has_sent_timeout_now = self.transfer.has_sent_timeout_now();
        let context =
            reads::ReadContext { before, after: self.rounds, has_committed_in_term, has_sent_timeout_now };
        self.reads.check(step, leader, &context)?;
        self.transfer.check(step, leader, &self.peers)
    }

    fn check_commit<S: StateMachine>(&self, step: &Step<'_, S>) -> Result<(), InvariantViolation> {
        let commit = step.after.commit;
        let last = step.after.last;
        let is_acknowledged = |index| index <= last && self.majority(step, |peer| peer.matched >= index);
        if commit > step.before.commit {
            ensure!(COMMIT, commit >= self.first, "committed entry {commit}, which is from an older term");
            ensure!(COMMIT, is_acknowledged(commit), "committed entry {commit} without a majority");
            ensure!(COMMIT, step.raft.applied_index >= commit, "has not applied entry {commit}");
        }
        let next = self.first.max(commit + 1);
        ensure!(COMMIT, !is_acknowledged(next), "did not commit entry {next}, which a majority has stored");
        Ok(())
    }

    fn check_heartbeats<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leader: &Leader<S>,
    ) -> Result<(), InvariantViolation> {
        let round = leader.round;
        let is_due = matches!(step.cause, Cause::Timer(Timer::Heartbeat));
        if is_due || step.before.role != RoleKind::Leader {
            ensure!(HEARTBEATS, step.sets_timer(Timer::Heartbeat), "did not set its heartbeat timer");
        }
        ensure!(HEARTBEATS, !is_due || round > self.rounds.sent, "did not send a new round of heartbeats");
        while self.rounds.sent < round {
            self.rounds.sent += 1;
            self.unconfirmed.push_back(step.now);
            let is_in_round =
                |sent: &Message<S>| matches!(sent, Message::Heartbeat(it) if it.round == self.rounds.sent);
            let sent = step.sent().filter(|(_, sent)| is_in_round(sent)).count();
            ensure!(
                HEARTBEATS,
                sent == leader.peers.values().filter(|peer| !peer.is_non_member()).count(),
                "sent a round of heartbeats to {sent} of its peers"
            );
        }
        while !self.unconfirmed.is_empty() && self.majority(step, |peer| peer.round > self.rounds.confirmed) {
            self.rounds.confirmed += 1;
            self.rounds.confirmed_sent_at = self.unconfirmed.pop_front();
        }
        Ok(())
    }
}
