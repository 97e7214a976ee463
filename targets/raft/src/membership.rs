//! Single-server membership changes. Section numbers in this module refer to chapter 4 of Ongaro's dissertation.
//!
//! A request specifies the desired membership, and the leader moves towards it one [configuration](Configuration)
//! at a time. Consecutive configurations differ by one server, so their majorities overlap. The leader appends the
//! next configuration only after committing both the previous one (§4.1) and an entry from its own term.
//! Ongaro's dissertation omits the second condition (Ongaro, *bug in single-server membership changes*, raft-dev,
//! July 2015). Without it, two leaders can each extend the same configuration, and the resulting majorities need
//! not overlap.
//!
//! Servers are added before any are removed (§4.4). They first catch up as learners, which receive the log
//! but do not count towards quorums (§4.2.1). A leader removes itself last, and remains leader without
//! counting itself until the removal is committed (§4.2.2). Any other server stops receiving messages as soon
//! as it is removed, so it never learns of its removal. Its elections fail at the pre-vote stage, because of
//! leader stickiness and because its log is behind (§4.2.3).
//!
//! Only the leader knows the desired membership and the learners. A new leader resumes the change when the
//! request is retried.
//!
//! Not implemented: joint consensus (§4.3) and giving up on a slow learner. A newer request replaces one that
//! is stuck.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{ErrorCode, ErrorReply, NodeId, ReconfigureRequest, Time};

use crate::bugs::membership::Bug;
use crate::configuration::{Configuration, names};
use crate::event::Action;
use crate::message::{Entry, Outcome};
use crate::progress::{PeerStatus, Progress};
use crate::role::{Change, Leader, Requester, Role};
use crate::{Cx, Raft, StateMachine};

impl<S: StateMachine> Raft<S> {
    /// Accepts a membership change request. Returns false if this node is not the leader or too many requests are
    /// pending.
    pub(crate) fn start_change(
        &mut self,
        requester: Requester,
        request: ReconfigureRequest,
        cx: &mut Cx<'_, S>,
    ) -> bool {
        let number = request.number;
        let members = BTreeSet::from_iter(request.members);
        if let Err(error) = self.check_change(number, &members) {
            self.respond(requester, Outcome::Refused(error), cx);
            return true;
        }

        // A request with a higher number supersedes the current change. A request with the same number is a retry,
        // so it waits for the current change to finish.
        let Role::Leader(leader) = &mut self.role else { return false };
        let superseded = leader.change.take_if(|change| change.number < number);
        let change = leader.change.get_or_insert(Change { number, members, requesters: BTreeMap::new() });
        if change.requesters.len() >= self.settings.max_requests {
            return false;
        }
        change.requesters.insert((requester.node, requester.seq), requester);

        if let Some(superseded) = superseded {
            // Use an indeterminate error code, because the change may have been partially applied.
            let error = ErrorReply::new(ErrorCode::Timeout, format!("change {number} has superseded it"));
            self.respond_to_change(superseded, &Outcome::Refused(error), cx);
        }
        true
    }

    fn check_change(&self, number: u64, members: &BTreeSet<NodeId>) -> Result<(), ErrorReply> {
        if members.is_empty() {
            return Err(ErrorReply::new(
                ErrorCode::MalformedRequest,
                "expected at least one member, found none",
            ));
        }
        if let Some(node) = members.iter().find(|node| **node != self.id && !self.peers.contains(node)) {
            return Err(ErrorReply::new(ErrorCode::NodeNotFound, format!("{node} is not in this cluster")));
        }

        // Reject a request that is older than the latest change, or that reuses the current change's number with
        // different members.
        let current = match &self.role {
            Role::Leader(leader) => leader.change.as_ref(),
            _ => None,
        };
        let latest = current.map_or(self.configuration_number(), |change| change.number);
        let is_conflicting =
            current.is_some_and(|change| change.number == number && change.members != *members);
        if number < latest || is_conflicting {
            return Err(ErrorReply::new(ErrorCode::PreconditionFailed, format!("change {latest} has begun")));
        }
        Ok(())
    }

    fn configuration_number(&self) -> u64 {
        self.log.configuration().map_or(0, |configuration| configuration.number)
    }

    /// Returns the next action in a membership change, or `None` if this node is not the leader or must wait.
    pub(crate) fn next_action(&self, now: Time) -> Option<Action> {
        let Role::Leader(leader) = &self.role else { return None };

        // A leader whose own removal is committed must step down.
        if self.is_removed() {
            return Some(Action::Conclude);
        }

        let change = leader.change.as_ref()?;
        // Update peer statuses first, because the next configuration depends on which learners have caught up.
        let has_outdated_status = leader
            .peers
            .iter()
            .any(|(peer, progress)| self.expected_status(leader, *peer, progress, now) != progress.status);
        if has_outdated_status {
            return Some(Action::UpdateLearners);
        }

        // The change is complete when its last configuration is committed.
        if self.has_reached(change) {
            return self.is_configuration_committed().then_some(Action::Conclude);
        }

        // Otherwise, move one server closer to the requested membership.
        if !self.may_append_configuration(leader) {
            return None;
        }
        let voters = self.next_voters(leader, change)?;
        Some(Action::Append(Configuration {
            index: self.log.last_index() + 1,
            number: change.number,
            voters,
        }))
    }

    /// Returns whether the latest configuration has the change's members and number. Because the number must match,
    /// even a request for the existing members appends a configuration. Committing that entry proves that this node
    /// is still the leader, and recording the number in the log lets later leaders reject older requests.
    fn has_reached(&self, change: &Change) -> bool {
        self.configuration_number() == change.number && self.voters() == change.members
    }

    /// Returns whether the previous configuration and an entry from the leader's own term are both committed, and
    /// no leadership transfer is in progress.
    fn may_append_configuration(&self, leader: &Leader<S>) -> bool {
        let bugs = self.settings.membership_bugs;
        let is_previous_committed = self.is_configuration_committed() || bugs.has(Bug::OverlappingChanges);
        let is_noop_committed = self.commit_index >= leader.noop_index || bugs.has(Bug::ChangeBeforeCommit);
        is_previous_committed && is_noop_committed && leader.transfer.is_none()
    }

    /// Returns the voters in the next configuration, or `None` if servers need to join but none has caught up yet.
    fn next_voters(&self, leader: &Leader<S>, change: &Change) -> Option<BTreeSet<NodeId>> {
        let mut voters = self.voters();

        // Servers are added before any are removed. Only a learner that has caught up may become a voter.
        if !change.members.is_subset(&voters) {
            let (learner, _) = leader.peers.iter().find(|(_, progress)| progress.has_finished_round())?;
            voters.insert(*learner);
            return Some(voters);
        }

        // To preserve a working majority, first remove the server that responded least recently. Remove the leader
        // last.
        let last_contact = |node: &NodeId| leader.peers.get(node).map(|progress| progress.last_contact);
        let leaving = voters.difference(&change.members).copied();
        if let Some(node) = leaving.min_by_key(|node| (*node == self.id, last_contact(node))) {
            voters.remove(&node);
        }
        Some(voters)
    }

    /// Returns the status that a peer should have now. A learner whose catch-up round took an election timeout or
    /// longer must complete another round.
    fn expected_status(
        &self,
        leader: &Leader<S>,
        peer: NodeId,
        progress: &Progress,
        now: Time,
    ) -> PeerStatus {
        let is_requested = leader.change.as_ref().is_some_and(|change| change.members.contains(&peer));
        let is_slow =
            |since| progress.has_finished_round() && now.since(since) >= self.settings.election_timeout;
        match progress.status {
            _ if self.is_voter(peer) => PeerStatus::Voter,
            _ if !is_requested => PeerStatus::NonMember,
            PeerStatus::Learner { since, .. } if !is_slow(since) => progress.status,
            _ => PeerStatus::Learner { goal: self.log.last_index(), since: now },
        }
    }

    /// Updates each peer's status from the latest configuration and the current change.
    pub(crate) fn update_peer_statuses(&mut self, now: Time) {
        let Role::Leader(leader) = &self.role else { return };
        let statuses: Vec<PeerStatus> = leader
            .peers
            .iter()
            .map(|(peer, progress)| self.expected_status(leader, *peer, progress, now))
            .collect();
        let Role::Leader(leader) = &mut self.role else { return };
        for (progress, status) in leader.peers.values_mut().zip(statuses) {
            progress.status = status;
        }
    }

    pub(crate) fn act(&mut self, action: Action, cx: &mut Cx<'_, S>) {
        match action {
            Action::UpdateLearners => {
                self.update_peer_statuses(cx.now());
                self.replicate_to_all(cx);
            }
            Action::Append(configuration) => self.append_configuration(configuration, cx),
            Action::Conclude => self.conclude_change(cx),
        }
    }

    fn append_configuration(&mut self, configuration: Configuration, cx: &mut Cx<'_, S>) {
        cx.out.trace(
            "append",
            format!("index {}, members {}", configuration.index, names(&configuration.voters)),
        );
        self.appended = Some(configuration.clone());
        self.append_own(Entry { configuration: Some(Box::new(configuration)), ..Entry::noop(self.term) }, cx);
        // Recheck the unconfirmed heartbeat rounds, because the peers that acknowledged them may be a majority of
        // the new configuration.
        self.confirm_rounds(cx);
    }

    fn conclude_change(&mut self, cx: &mut Cx<'_, S>) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(change) = leader.change.take().filter(|change| self.has_reached(change)) {
            cx.out.trace(
                "reconfigured",
                format!("change {}, members {}", change.number, names(&change.members)),
            );
            self.respond_to_change(change, &Outcome::Reconfigured, cx);
        }
        if self.is_removed() {
            self.become_follower(self.term, None, cx);
        }
    }

    fn respond_to_change(&mut self, change: Change, outcome: &Outcome<S::Response>, cx: &mut Cx<'_, S>) {
        for requester in change.requesters.into_values() {
            self.respond(requester, outcome.clone(), cx);
        }
    }
}
