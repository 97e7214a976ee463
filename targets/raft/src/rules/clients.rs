//! Rules for routing a client's request to the leader and back. Without these rules, a dropped request would go
//! unnoticed, because it is retried and the client sees only a delay.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::cause::Cause;
use super::step::{RoleKind, Step};
use crate::message::{Message, Op};
use crate::{StateMachine, Timer};

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "client-requests",
    source: "Raft §8",
    about: "requests are forwarded to a new leader immediately, and commands are appended and then \
         acknowledged once applied",
    otherwise: "clients wait until they time out",
};

pub(super) fn check<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    let raft = step.raft;
    let before = &step.before;
    let after = &step.after;
    ensure!(INFO, step.sent().all(|(to, _)| to != raft.id), "sent a message to itself");
    if after.role == RoleKind::Leader {
        check_leader(step)?;
    } else if !matches!(step.cause, Cause::Client | Cause::Timer(Timer::Gateway)) {
        let forwarded = step.sent().filter(|(_, sent)| matches!(sent, Message::Forward(_))).count();
        if after.leader.is_some() && after.leader != before.leader {
            ensure!(
                INFO,
                forwarded >= raft.gateway.pending_requests().count(),
                "did not forward all waiting requests"
            );
        } else {
            ensure!(INFO, forwarded == 0, "forwarded requests again to the same leader");
        }
    }
    if after.commit > before.commit
        && let Some((seq, Op::Command(_), _)) = raft.gateway.pending_requests().next()
    {
        ensure!(
            INFO,
            !raft.sessions.has_applied(raft.gateway.session(), seq),
            "did not respond to its applied command {seq}"
        );
    }
    Ok(())
}

fn check_leader<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    let before = &step.before;
    let after = &step.after;
    if let Cause::ForwardedCommand { seq } = step.cause
        && !after.is_transferring
        && after.last != before.last + 1
    {
        let mut waiting = step.raft.log.after(after.commit).filter_map(|entry| entry.proposal.as_ref());
        let is_retry =
            waiting.any(|proposal| proposal.session.node == step.from.number() && proposal.seq == seq);
        ensure!(INFO, is_retry, "did not append it");
    }
    if (before.role != RoleKind::Leader || before.is_transferring) && !after.is_transferring {
        let mut commands =
            step.raft.gateway.pending_requests().filter(|(_, op, _)| matches!(op, Op::Command(_)));
        ensure!(
            INFO,
            commands.all(|(.., term)| term == Some(after.term)),
            "did not append all waiting commands"
        );
    }
    Ok(())
}
