//! Leadership transfer (Ongaro's dissertation §3.10).
//!
//! The leader stops accepting commands, brings the target's log up to date, and sends it TimeoutNow, which makes
//! the target start an election immediately. If the target does not become leader within the maximum election
//! timeout, the old leader resumes accepting commands. Once it has sent TimeoutNow, it serves no lease reads for
//! the rest of its term, because that message may arrive at any time and starts an election that bypasses leader
//! stickiness.

use ordalia_node::{ErrorCode, ErrorReply, NodeId, Time};

use crate::message::{Message, Outcome, TimeoutNow};
use crate::progress::Progress;
use crate::role::{Role, Transfer};
use crate::{Cx, Raft, StateMachine};

impl<S: StateMachine> Raft<S> {
    /// Returns whether a leadership transfer is in progress, during which the leader accepts no commands.
    pub(crate) fn is_transferring(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.transfer.is_some())
    }

    /// Starts transferring leadership to `to`, or to the most up-to-date follower if `to` is `None`.
    pub(crate) fn start_transfer(&mut self, to: Option<NodeId>, cx: &mut Cx<'_, S>) -> Outcome<S::Response> {
        if to == Some(self.id) {
            return Outcome::Transferring;
        }
        let longest = self.settings.longest_timeout();
        let Role::Leader(leader) = &mut self.role else {
            return refused(ErrorCode::TemporarilyUnavailable, "this node is not the leader");
        };

        // If the client names no target, choose the reachable voter with the longest matching log.
        let recently = |at: Time| cx.now().since(at) < longest;
        let reachable = leader
            .peers
            .iter()
            .filter(|(_, progress)| progress.is_voter() && recently(progress.last_contact));
        let best = reachable.max_by_key(|(_, progress)| progress.match_index).map(|(peer, _)| *peer);
        let Some(to) = to.or(best) else {
            return refused(ErrorCode::TemporarilyUnavailable, "no other node is reachable");
        };
        if !leader.peers.get(&to).is_some_and(Progress::is_voter) {
            return refused(ErrorCode::NodeNotFound, &format!("{to} is not in this cluster"));
        }

        // Only one transfer runs at a time. A repeated request for the same target succeeds.
        match &leader.transfer {
            Some(transfer) if transfer.to == to => return Outcome::Transferring,
            Some(transfer) => {
                let target = transfer.to;
                return refused(
                    ErrorCode::TemporarilyUnavailable,
                    &format!("a transfer to {target} is in progress"),
                );
            }
            None => {}
        }

        cx.out.trace("transfer", format!("to {to}, term {}", self.term));
        leader.transfer = Some(Transfer { to, deadline: cx.now() + longest, is_sent: false });
        self.replicate_to(to, cx);
        self.advance_transfer(cx);
        Outcome::Transferring
    }

    /// Sends TimeoutNow once the target has caught up.
    pub(crate) fn advance_transfer(&mut self, cx: &mut Cx<'_, S>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(transfer) = &mut leader.transfer else { return };
        let is_complete = leader
            .peers
            .get(&transfer.to)
            .is_some_and(|progress| progress.match_index == self.log.last_index());
        if is_complete && !transfer.is_sent {
            transfer.is_sent = true;
            leader.lease_revoked = true;
            cx.reachable("a leader asked another node to take over");
            cx.out.send(transfer.to, Message::TimeoutNow(TimeoutNow { term: self.term }));
        }
    }

    /// Aborts a transfer that has timed out, and resumes accepting commands.
    pub(crate) fn expire_transfer(&mut self, cx: &mut Cx<'_, S>) {
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.transfer.as_ref().is_some_and(|transfer| cx.now() >= transfer.deadline) {
            leader.transfer = None;
            cx.out.trace("transfer-failed", format!("term {}", self.term));
            cx.reachable("a leadership transfer failed and the old leader continued");
            self.resend_all(cx);
        }
    }

    pub(crate) fn on_timeout_now(&mut self, from: NodeId, now: &TimeoutNow, cx: &mut Cx<'_, S>) {
        let is_from_leader = self.leader == Some(from) && now.term == self.term;
        if is_from_leader && matches!(self.role, Role::Follower) && !self.is_removed() {
            self.become_candidate(true, cx);
        }
    }
}

fn refused<R>(code: ErrorCode, text: &str) -> Outcome<R> {
    Outcome::Refused(ErrorReply::new(code, text))
}
