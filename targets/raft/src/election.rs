//! Elections (§5.2, §5.4.1).
//!
//! After an election timeout, a node first checks whether it would win (PreVote, Ongaro's dissertation §9.6). This
//! does not change its term, so a partitioned node does not disrupt the cluster when it reconnects. For the same
//! reason, voters reject a candidate if they have heard from a leader within the minimum election timeout (leader
//! stickiness), unless the leader itself requested the election (Ongaro's dissertation §4.2.3, §3.10). Read leases
//! also depend on leader stickiness. A leader steps down if it loses contact with a majority for the maximum
//! election timeout (CheckQuorum, Ongaro's dissertation §6.2).

use std::collections::BTreeSet;

use ordalia_node::NodeId;

use crate::bugs::Bug;
use crate::message::{Message, RequestVote, VoteResponse};
use crate::record::Record;
use crate::role::{Leader, Role};
use crate::{Cx, Raft, StateMachine, Timer};

impl<S: StateMachine> Raft<S> {
    /// Returns whether a majority has voted for this node in the current election. Only members' votes count, so
    /// this node's own vote is ignored if it is not a member (Ongaro's dissertation §4.2.2).
    fn has_won(&self, cx: &Cx<'_, S>) -> bool {
        let (Role::PreCandidate(votes) | Role::Candidate(votes)) = &self.role else { return false };
        votes.iter().filter(|voter| self.is_voter(**voter)).count() >= self.quorum(cx)
    }

    /// Persists the current term and vote.
    pub(crate) fn save_hard_state(&self, cx: &mut Cx<'_, S>) {
        if !self.settings.bugs.has(Bug::ForgetVote) {
            cx.out.persist(Record::HardState { term: self.term, vote: self.voted_for });
        }
    }

    /// Resets the election timeout. It is randomized so that nodes rarely become candidates at the same time.
    pub(crate) fn reset_election(&mut self, cx: &mut Cx<'_, S>) {
        let after = cx.sample_timeout(self.settings.election_timeout);
        self.election_deadline = cx.now() + after;
        // Leave a running timer alone; when it fires, it is re-armed for the remaining time. This avoids setting a
        // timer for every message.
        if !self.election_armed {
            self.election_armed = true;
            cx.out.set_timer(Timer::Election, after);
        }
    }

    pub(crate) fn on_election_timer(&mut self, cx: &mut Cx<'_, S>) {
        self.election_armed = false;
        if self.is_leader() {
            return;
        }

        // The deadline was extended after the timer was set, so wait for the remaining time.
        if cx.now() < self.election_deadline {
            self.election_armed = true;
            cx.out.set_timer(Timer::Election, self.election_deadline.since(cx.now()));
            return;
        }

        // A node that has been removed from the cluster does not start elections.
        if self.is_removed() {
            self.leader = None;
            return self.reset_election(cx);
        }

        self.become_pre_candidate(cx);
    }

    /// Asks the voters whether they would elect this node in the next term. Neither its term nor its vote changes.
    fn become_pre_candidate(&mut self, cx: &mut Cx<'_, S>) {
        cx.out.trace("become-pre-candidate", format!("term {}", self.term));
        // A node that is still a candidate here has timed out without winning or hearing from a winner. Record this
        // as a coverage point: a situation that at least one test run should reach.
        cx.sometimes("an election had no winner", matches!(self.role, Role::Candidate(_)));
        self.leader = None;
        self.role = Role::PreCandidate(BTreeSet::from([self.id]));
        self.reset_election(cx);

        // If this node is the only voter, its own vote is a majority.
        if self.has_won(cx) {
            return self.become_candidate(false, cx);
        }
        let Some(term) = self.term.checked_add(1) else { return };
        self.request_votes(term, true, false, cx);
    }

    /// Starts an election in the next term. `transfer` is true if the leader has asked this node to take over.
    pub(crate) fn become_candidate(&mut self, transfer: bool, cx: &mut Cx<'_, S>) {
        // Vote for ourselves. Persist the term and vote before sending any requests, so that this node cannot vote
        // for another candidate in this term after a restart.
        let Some(term) = self.term.checked_add(1) else { return };
        self.term = term;
        self.voted_for = if self.settings.bugs.has(Bug::ForgetVote) { None } else { Some(self.id) };
        self.leader = None;
        self.role = Role::Candidate(BTreeSet::from([self.id]));
        cx.out.trace("become-candidate", format!("term {term}"));
        self.save_hard_state(cx);
        self.reset_election(cx);

        // If this node is the only voter, its own vote is a majority.
        if self.has_won(cx) {
            return self.become_leader(cx);
        }
        self.request_votes(term, false, transfer, cx);
    }

    fn request_votes(&self, term: u64, pre: bool, transfer: bool, cx: &mut Cx<'_, S>) {
        let last_index = self.log.last_index();
        let last_term = self.log.last_term();
        for peer in self.peers.iter().filter(|peer| self.is_voter(**peer)) {
            cx.out.send(
                *peer,
                Message::RequestVote(RequestVote { term, pre, transfer, last_index, last_term }),
            );
        }
    }

    pub(crate) fn on_request_vote(&mut self, from: NodeId, vote: &RequestVote, cx: &mut Cx<'_, S>) {
        // Reject candidates from earlier terms. While the current leader appears to be alive, also reject other
        // candidates without adopting their term, unless the leader requested the election.
        let has_recent_leader = cx.now().since(self.last_leader_contact) < self.settings.election_timeout
            && !self.settings.bugs.has(Bug::ForgetVote);
        let has_leader = !vote.transfer && (self.is_leader() || has_recent_leader);
        cx.sometimes("a voter ignored a candidate because it had a leader", has_leader);
        if vote.term < self.term || has_leader {
            return self.send_vote_response(from, vote.pre, false, cx);
        }

        // Respond to a pre-vote without changing this node's term or vote.
        let is_up_to_date = self.is_up_to_date(vote);
        if vote.pre {
            return self.respond_to_pre_vote(from, vote, is_up_to_date, cx);
        }

        // Entering a new term clears `voted_for`.
        if vote.term > self.term {
            self.become_follower(vote.term, None, cx);
        }

        // A node votes for at most one candidate per term, but grants its vote again if the same candidate
        // retries. Checking the candidate's log ensures that the winner has all committed entries.
        let can_vote = self.voted_for.is_none_or(|voted| voted == from);
        let granted = can_vote && is_up_to_date;
        cx.sometimes("a vote was refused because the candidate's log was behind", !is_up_to_date);
        cx.sometimes("a vote was refused because the voter had voted for another", !can_vote);
        if granted {
            // Persist the vote before responding, so that a restart cannot lead to a second vote.
            if self.voted_for.is_none() && !self.settings.bugs.has(Bug::ForgetVote) {
                self.voted_for = Some(from);
                self.save_hard_state(cx);
            }
            // Give the candidate time to win before this node starts an election of its own.
            self.reset_election(cx);
        }
        self.send_vote_response(from, false, granted, cx);
    }

    /// Returns whether the candidate's log is at least as up-to-date as this node's, comparing last terms first and
    /// then log lengths (§5.4.1).
    fn is_up_to_date(&self, vote: &RequestVote) -> bool {
        let theirs = (vote.last_term, vote.last_index);
        theirs >= (self.log.last_term(), self.log.last_index()) || self.settings.bugs.has(Bug::AnyVote)
    }

    fn send_vote_response(&self, to: NodeId, pre: bool, granted: bool, cx: &mut Cx<'_, S>) {
        cx.out.send(to, Message::VoteResponse(VoteResponse { term: self.term, pre, granted }));
    }

    fn respond_to_pre_vote(&self, to: NodeId, vote: &RequestVote, is_up_to_date: bool, cx: &mut Cx<'_, S>) {
        let granted = vote.term > self.term && is_up_to_date;
        // A granted pre-vote carries the proposed term, so that the candidate can match it to its request. A
        // rejection carries the voter's term, so that an outdated candidate can catch up.
        let term = if granted { vote.term } else { self.term };
        cx.out.send(to, Message::VoteResponse(VoteResponse { term, pre: true, granted }));
    }

    pub(crate) fn on_vote_response(&mut self, from: NodeId, response: &VoteResponse, cx: &mut Cx<'_, S>) {
        // A rejection matters only if it reveals a higher term.
        if !response.granted {
            if response.term > self.term {
                self.become_follower(response.term, None, cx);
            }
            return;
        }

        // Count the vote only if it belongs to the current election. A pre-vote is for the next term, and a real
        // vote is for the current term.
        let term = self.term;
        match &mut self.role {
            Role::PreCandidate(votes) if response.pre && response.term.checked_sub(1) == Some(term) => {
                votes.insert(from);
                if self.has_won(cx) {
                    self.become_candidate(false, cx);
                }
            }
            Role::Candidate(votes) if !response.pre && response.term == term => {
                votes.insert(from);
                if self.has_won(cx) {
                    self.become_leader(cx);
                }
            }
            _ => {}
        }
    }

    fn become_leader(&mut self, cx: &mut Cx<'_, S>) {
        // Optimistically assume that every follower has the whole log. Conflicts will move `next_index` back.
        let next_index = self.log.last_index() + 1;
        cx.out.trace("become-leader", format!("term {} from index {next_index}", self.term));
        let leader = Leader::new(&self.peers, next_index, self.settings.max_in_flight, cx.now());
        self.role = Role::Leader(leader);
        self.update_peer_statuses(cx.now());
        self.leader = Some(self.id);

        cx.out.set_timer(Timer::Heartbeat, self.settings.heartbeat());

        // The no-op announces the new leader and lets it commit entries from earlier terms. Pending requests from
        // this node's clients are appended after it.
        self.append_noop(cx);
        self.resend_all(cx);
    }

    /// Becomes a follower, in the current term or a later one.
    pub(crate) fn become_follower(&mut self, term: u64, leader: Option<NodeId>, cx: &mut Cx<'_, S>) {
        if matches!(self.role, Role::Follower) && term == self.term && leader == self.leader {
            return;
        }

        // A vote is valid for only one term, so the node may vote again in the new term.
        if term > self.term {
            cx.sometimes("a leader stepped down because of a higher term", self.is_leader());
            self.term = term;
            self.voted_for = None;
            self.save_hard_state(cx);
        }

        if !matches!(self.role, Role::Follower) || leader.is_some() {
            let leader = leader.map_or("unknown".to_owned(), |leader| leader.to_string());
            cx.out.trace("become-follower", format!("leader {leader}, term {term}"));
        }

        self.role = Role::Follower;
        let has_new_leader = leader.is_some() && leader != self.leader;
        self.leader = leader;
        self.reset_election(cx);

        // The previous leader may never respond to pending client requests, so resend them to the new leader.
        if has_new_leader {
            self.resend_all(cx);
        }
    }

    /// Makes this node a follower of `from`, which has sent a message as the leader of `term`. Returns false if the
    /// message must be rejected.
    pub(crate) fn follow_leader(&mut self, from: NodeId, term: u64, cx: &mut Cx<'_, S>) -> bool {
        if self.is_leader() && term == self.term {
            cx.reject(format!("{from} also claims to be the leader of term {term}"));
            return false;
        }

        // `term` can be stale only if the `ignore-term` bug is enabled. Even then, keep this node's term from
        // decreasing.
        let accepted = term.max(self.term);
        self.become_follower(accepted, Some(from), cx);
        self.last_leader_contact = cx.now();
        self.reset_election(cx);
        true
    }

    /// Returns whether the leader has heard from a majority recently (CheckQuorum).
    pub(crate) fn has_contact(&self, cx: &Cx<'_, S>) -> bool {
        let bugs = self.settings.bugs;
        // These bugs are observable only if a partitioned leader stays in power, so they disable CheckQuorum (which
        // is not part of Figure 2 either).
        if [Bug::StaleRead, Bug::LeaseForever, Bug::IgnoreTerm].iter().any(|bug| bugs.has(*bug)) {
            return true;
        }

        let Role::Leader(leader) = &self.role else { return false };
        let window = self.settings.longest_timeout();
        let voters = leader.peers.values().filter(|peer| peer.is_voter());
        let reachable = voters.filter(|peer| cx.now().since(peer.last_contact) < window);
        // The leader counts itself, unless it is removing itself from the cluster.
        reachable.count() + usize::from(self.is_voter(self.id)) >= self.quorum(cx)
    }
}
