//! Rules for terms, votes, roles and the election timeout.

use std::collections::BTreeSet;

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId, Time};

use super::cause::Cause;
use super::leader::Leadership;
use super::step::RoleKind::{Candidate, Follower, Leader, PreCandidate};
use super::step::{RoleKind, Step, name};
use crate::message::{AppendResult, Message, RequestVote, VoteResponse};
use crate::{StateMachine, Timer};

pub(super) const TERMS: InvariantInfo = InvariantInfo {
    name: "stale-terms",
    source: "Raft §5.1",
    about: "messages from an older term have no effect, and requests from an older term are rejected",
    otherwise: "a deposed leader can still modify logs",
};

pub(super) const VOTES: InvariantInfo = InvariantInfo {
    name: "vote-rule",
    source: "Raft §5.2, §5.4.1; Ongaro's dissertation §4.2.3",
    about: "a node without a leader votes only for the first candidate in a term whose log is up to date",
    otherwise: "the wrong candidate wins, or no candidate does",
};

pub(super) const ROLES: InvariantInfo = InvariantInfo {
    name: "role-transitions",
    source: "Raft, Figure 4; Ongaro's dissertation §4.2.2, §6.2, §9.6",
    about: "a node changes role exactly when it sees a higher term, times out, wins or loses contact with \
         a majority, or is removed",
    otherwise: "a node acts as leader without a majority, or a healthy leader is deposed",
};

pub(super) const TIMEOUT: InvariantInfo = InvariantInfo {
    name: "election-timeout",
    source: "Raft §5.2",
    about: "the election timer keeps running and is reset by each leader message, granted vote and new \
         election",
    otherwise: "elections either disrupt a healthy leader or never start",
};

/// The monitor's election state for one node.
#[derive(Debug)]
pub(super) struct Election {
    /// When the node last received a request from a leader, or when it started.
    last_leader_contact: Time,
    /// The peers that have granted a vote or pre-vote in the current election.
    voters: BTreeSet<NodeId>,
    is_timer_set: bool,
}

/// A node's role, term and known leader.
type RoleState = (RoleKind, u64, Option<NodeId>);

impl Election {
    pub fn new(now: Time) -> Self {
        Self { last_leader_contact: now, voters: BTreeSet::new(), is_timer_set: true }
    }

    pub fn check<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leadership: Option<&Leadership>,
    ) -> Result<(), InvariantViolation> {
        check_stale(step)?;
        let has_voted = match &step.cause {
            Cause::RequestVote(request) => self.check_vote(step, request)? && !request.pre,
            _ => false,
        };
        let transition = self.transition(step, leadership);
        check_role(step, transition)?;
        if step.is_from_leader() {
            self.last_leader_contact = step.now;
        }
        self.check_timeout(step, has_voted || transition.is_some())
    }

    /// Returns whether leader stickiness requires the node to ignore this candidate.
    fn has_leader<S: StateMachine>(&self, step: &Step<'_, S>, request: &RequestVote) -> bool {
        let is_recent = step.now.since(self.last_leader_contact) < step.raft.settings.election_timeout;
        !request.transfer && (step.before.role == Leader || is_recent)
    }

    /// Checks the response to a RequestVote, and returns whether the vote was granted.
    fn check_vote<S: StateMachine>(
        &self,
        step: &Step<'_, S>,
        request: &RequestVote,
    ) -> Result<bool, InvariantViolation> {
        let before = &step.before;
        let can_vote = !request.pre && before.vote.is_none_or(|vote| vote == step.from);
        let objections = [
            (self.has_leader(step, request), "it has a leader"),
            (request.term < before.term, "that term is over"),
            (request.term == before.term && !can_vote, "it cannot vote again in that term"),
            (
                (request.last_term, request.last_index) < (before.last_term, before.last),
                "its own log is newer",
            ),
        ];
        let Some(Message::VoteResponse(response)) = step.responses().next() else {
            return VOTES.violated("did not respond");
        };
        match objections.into_iter().find(|(holds, _)| *holds) {
            Some((_, objection)) if response.granted => {
                VOTES.violated(format!("granted it, although {objection}"))
            }
            None if !response.granted => VOTES.violated("denied it for no reason"),
            _ => {
                let term = if response.granted { request.term } else { step.after.term };
                let is_same_election = (response.term, response.pre) == (term, request.pre);
                ensure!(
                    VOTES,
                    is_same_election,
                    "responded for a different election, in term {}",
                    response.term
                );
                Ok(response.granted)
            }
        }
    }

    /// Returns the state that this step must put the node in, or `None` if there is no transition. Re-entering the
    /// same state counts as a transition, because it resets the election timeout.
    fn transition<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leadership: Option<&Leadership>,
    ) -> Option<RoleState> {
        let before = &step.before;
        let if_higher = |term: u64| (term > before.term).then_some((Follower, term, None));
        match &step.cause {
            _ if before.role == Leader && before.is_removed => Some((Follower, before.term, None)),
            cause if step.is_from_leader() => Some((Follower, cause.leader_term()?, Some(step.from))),
            Cause::RequestVote(request) if request.pre || self.has_leader(step, request) => None,
            Cause::RequestVote(request) => if_higher(request.term),
            Cause::VoteResponse(response) if response.granted => self.count_vote(step, response),
            Cause::VoteResponse(response) => if_higher(response.term),
            Cause::TimeoutNow { term } => {
                let is_valid =
                    (before.role, before.term, before.leader) == (Follower, *term, Some(step.from));
                (is_valid && !before.is_removed).then(|| self.campaign(step, Candidate))
            }
            Cause::Timer(Timer::Election) => {
                let is_due = before.role != Leader && step.now >= before.election_deadline;
                is_due.then(|| match before.is_removed {
                    true => (Follower, before.term, None),
                    false => self.campaign(step, PreCandidate),
                })
            }
            Cause::Timer(Timer::Heartbeat) => {
                (!leadership?.has_contact(step)).then_some((Follower, before.term, None))
            }
            cause => if_higher(cause.follower_term()?),
        }
    }

    fn campaign<S: StateMachine>(&mut self, step: &Step<'_, S>, role: RoleKind) -> RoleState {
        self.voters.clear();
        let next = step.before.term.saturating_add(1);
        match role {
            _ if step.is_majority_with([]) => (Leader, next, Some(step.raft.id)),
            PreCandidate => (role, step.before.term, None),
            _ => (role, next, None),
        }
    }

    /// Counts a vote, if it belongs to the current election.
    fn count_vote<S: StateMachine>(&mut self, step: &Step<'_, S>, vote: &VoteResponse) -> Option<RoleState> {
        let election =
            if vote.pre { (PreCandidate, vote.term.checked_sub(1)?) } else { (Candidate, vote.term) };
        if (step.before.role, step.before.term) != election {
            return None;
        }
        self.voters.insert(step.from);
        step.is_majority_with(self.voters.iter().copied()).then(|| match vote.pre {
            true => self.campaign(step, Candidate),
            false => (Leader, vote.term, Some(step.raft.id)),
        })
    }

    fn check_timeout<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        restarts: bool,
    ) -> Result<(), InvariantViolation> {
        if matches!(step.cause, Cause::Timer(Timer::Election)) || !self.is_timer_set {
            self.is_timer_set = step.sets_timer(Timer::Election);
        }
        if step.after.role == Leader {
            return Ok(());
        }
        ensure!(TIMEOUT, self.is_timer_set, "has no election timer");
        let deadline = step.after.election_deadline;
        let shortest = step.raft.settings.election_timeout;
        let left = deadline.since(step.now);
        if restarts {
            ensure!(
                TIMEOUT,
                (shortest..=2 * shortest).contains(&left),
                "will start an election in {left:.0?}"
            );
        } else {
            ensure!(TIMEOUT, deadline == step.before.election_deadline, "postponed its election");
        }
        Ok(())
    }
}

fn check_stale<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    let is_stale = |term: Option<u64>| term.is_some_and(|term| term < step.before.term);
    if is_stale(step.cause.leader_term()) {
        let is_rejected = step.append_result() == Some(AppendResult::Stale);
        ensure!(TERMS, is_rejected && step.before == step.after, "did not reject it");
    } else if is_stale(step.cause.follower_term()) {
        ensure!(TERMS, step.sent().next().is_none() && step.before == step.after, "did not ignore it");
    }
    Ok(())
}

fn check_role<S: StateMachine>(
    step: &Step<'_, S>,
    transition: Option<RoleState>,
) -> Result<(), InvariantViolation> {
    let before = &step.before;
    let after = &step.after;
    let expected = transition.unwrap_or((before.role, before.term, before.leader));
    let found = (after.role, after.term, after.leader);
    let text = |(role, term, leader): RoleState| format!("{role} in term {term} (leader: {})", name(leader));
    ensure!(ROLES, found == expected, "is now {}, not {}", text(found), text(expected));
    if after.term > before.term && after.role == Follower && !matches!(step.cause, Cause::RequestVote(_)) {
        ensure!(VOTES, after.vote.is_none(), "kept its vote from the old term");
    }
    let Some((role @ (PreCandidate | Candidate), ..)) = transition else { return Ok(()) };
    let request = RequestVote {
        term: before.term.saturating_add(1),
        pre: role == PreCandidate,
        transfer: matches!(step.cause, Cause::TimeoutNow { .. }),
        last_index: after.last,
        last_term: after.last_term,
    };
    let requests =
        step.sent().filter(|(_, sent)| matches!(sent, Message::RequestVote(sent) if *sent == request));
    let voters = step.raft.peers.iter().copied().filter(|peer| step.raft.is_voter(*peer));
    ensure!(
        ROLES,
        requests.map(|(to, _)| to).eq(voters),
        "did not request votes from exactly the other members in term {}, with last index {} and last \
         term {}",
        request.term,
        request.last_index,
        request.last_term
    );
    Ok(())
}
