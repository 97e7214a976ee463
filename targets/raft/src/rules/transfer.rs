//! Rules for leadership transfer.

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId, Time};

use super::cause::Cause;
use super::peer::Peer;
use super::step::{Step, name};
use crate::message::{Message, Outcome};
use crate::role::Leader;
use crate::{StateMachine, Timer};

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "transfer-rule",
    source: "Ongaro's dissertation §3.10",
    about: "during a leadership transfer, the leader stops appending, sends TimeoutNow once the target \
         has caught up, and aborts on timeout",
    otherwise: "the target loses its election, or the cluster stops accepting commands",
};

/// The monitor's view of the leadership transfers in one term.
#[derive(Debug, Default)]
pub(super) struct Transfer {
    current: Option<ActiveTransfer>,
    has_sent_timeout_now: bool,
}

#[derive(Debug)]
struct ActiveTransfer {
    to: NodeId,
    since: Time,
    is_sent: bool,
}

impl Transfer {
    /// Returns whether the leader has sent a TimeoutNow in this term.
    pub fn has_sent_timeout_now(&self) -> bool {
        self.has_sent_timeout_now
    }

    pub fn check<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leader: &Leader<S>,
        peers: &[Peer],
    ) -> Result<(), InvariantViolation> {
        let target = leader.transfer.as_ref().map(|transfer| transfer.to);
        if let Cause::ForwardedTransfer(requested) = step.cause {
            self.check_request(step, requested, target, peers)?;
        }
        self.check_end(step, target)?;
        let Some(to) = target else { return Ok(()) };
        let current = self.current.get_or_insert(ActiveTransfer { to, since: step.now, is_sent: false });
        let has_log = peers.iter().any(|peer| peer.id == to && peer.matched == step.after.last);
        let is_sent = step.sent().any(|(peer, sent)| peer == to && matches!(sent, Message::TimeoutNow(_)));
        ensure!(INFO, !is_sent || has_log, "sent TimeoutNow to {to}, which is missing entries");
        ensure!(INFO, !is_sent || !current.is_sent, "sent TimeoutNow to {to} again");
        current.is_sent |= is_sent;
        self.has_sent_timeout_now |= is_sent;
        ensure!(INFO, current.is_sent || !has_log, "did not send TimeoutNow to {to}, which has caught up");
        Ok(())
    }

    /// Checks how the leader handled a transfer request. If the client names no target, the leader must choose the
    /// reachable voter with the highest match index.
    fn check_request<S: StateMachine>(
        &self,
        step: &Step<'_, S>,
        requested: Option<NodeId>,
        target: Option<NodeId>,
        peers: &[Peer],
    ) -> Result<(), InvariantViolation> {
        let voters = || peers.iter().filter(|peer| step.raft.is_voter(peer.id));
        let reachable = voters().filter(|peer| peer.is_reachable(step));
        let requested = requested.or(reachable.max_by_key(|peer| peer.matched).map(|peer| peer.id));
        let possible = requested.filter(|requested| voters().any(|peer| peer.id == *requested));
        let expected = self.current.as_ref().map(|current| current.to).or(possible);
        ensure!(
            INFO,
            target == expected,
            "is transferring leadership to {}, not to {}",
            name(target),
            name(expected)
        );
        let is_fulfilled = requested == Some(step.raft.id) || requested.is_some() && requested == target;
        let accepts = |sent: &Message<S>| matches!(sent, Message::Responses(it) if matches!(it.list[..], [(_, Outcome::Transferring)]));
        ensure!(INFO, step.responses().any(accepts) == is_fulfilled, "sent an incorrect response");
        Ok(())
    }

    fn check_end<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        target: Option<NodeId>,
    ) -> Result<(), InvariantViolation> {
        let Some(ActiveTransfer { to, since, .. }) = self.current else { return Ok(()) };
        let is_late = step.now.since(since) >= 2 * step.raft.settings.election_timeout;
        if is_late && matches!(step.cause, Cause::Timer(Timer::Heartbeat)) {
            self.current = None;
            ensure!(INFO, target.is_none(), "did not abort the transfer to {to}");
        } else {
            ensure!(INFO, target == Some(to), "aborted the transfer to {to} early");
            ensure!(INFO, step.after.last == step.before.last, "appended during the transfer to {to}");
        }
        Ok(())
    }
}
