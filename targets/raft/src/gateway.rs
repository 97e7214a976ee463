//! Client request handling. Any node can accept a request.
//!
//! The receiving node assigns the request a sequence number, forwards it to the leader, and responds to the
//! client itself. It retries *with the same number* when the leader changes or no response arrives. A command
//! may therefore appear in the log more than once, but the replicated session state ensures that it is
//! applied only once.
//!
//! A request that times out before it is sent to any leader fails with a definite error. Once it has been sent, it
//! may still take effect, so a timeout produces an indeterminate error.

use ordalia_node::{ErrorCode, ErrorReply, NodeId, RequestHandle, Time};

use crate::message::{Forward, ForwardResponses, Message, Op, Outcome, Proposal, SessionId};
use crate::pending::{Attempt, Gateway, PendingRequest};
use crate::role::{Requester, Role};
use crate::settings::{GATEWAY_TICK, NO_LEADER_TIMEOUT, REQUEST_TIMEOUT, RETRY_AFTER};
use crate::{Cx, Raft, Reads, StateMachine, Timer};

impl<S: StateMachine> Gateway<S> {
    /// Responds to a request if it is still pending.
    pub fn complete(&mut self, seq: u64, outcome: Outcome<S::Response>, cx: &mut Cx<'_, S>) {
        if let Some(pending) = self.forget(seq) {
            if let (Op::Command(_), Outcome::Response(_)) = (&pending.op, &outcome) {
                self.acknowledged = seq;
            }
            cx.out.reply(pending.handle, Ok(outcome));
        }
    }

    /// Fails the requests that have timed out.
    fn expire(&mut self, now: Time, cx: &mut Cx<'_, S>) {
        let is_expired = |pending: &PendingRequest<S>| match pending.sent {
            None => now.since(pending.since) >= NO_LEADER_TIMEOUT,
            Some(_) => now.since(pending.since) >= REQUEST_TIMEOUT,
        };
        let expired: Vec<u64> =
            self.pending.iter().filter(|(_, pending)| is_expired(pending)).map(|(seq, _)| *seq).collect();
        for seq in expired {
            let Some(pending) = self.forget(seq) else { continue };
            let error = match pending.sent {
                None => ErrorReply::new(ErrorCode::TemporarilyUnavailable, "no leader is known"),
                Some(_) => ErrorReply::new(ErrorCode::Timeout, "the leader did not answer"),
            };
            cx.out.reply(pending.handle, Err(error));
        }
    }
}

impl<S: StateMachine> Raft<S> {
    pub(crate) fn on_request(&mut self, handle: RequestHandle, op: Op<S>, cx: &mut Cx<'_, S>) {
        if let (Op::Query(query), Reads::Local) = (&op, self.settings.reads)
            && !S::needs_leader(query)
        {
            return cx.out.reply(handle, Ok(Outcome::Response(self.machine.query(query))));
        }
        if self.gateway.pending.len() >= self.settings.max_requests {
            let error = ErrorReply::new(ErrorCode::TemporarilyUnavailable, "too many requests are waiting");
            return cx.out.reply(handle, Err(error));
        }
        let seq = self.gateway.add(handle, op, cx.now());
        if !self.gateway.is_timer_set {
            self.gateway.is_timer_set = true;
            cx.out.set_timer(Timer::Gateway, GATEWAY_TICK);
        }
        self.submit(seq, cx);
    }

    /// Handles a command issued by the node itself. The command gets a sequence number in the node's session like
    /// any other, but is not tracked as pending, because no client waits for it. `oldest` is therefore capped at
    /// that number; otherwise the session would discard the command as a late duplicate.
    pub(crate) fn on_own(&mut self, command: S::Command, cx: &mut Cx<'_, S>) {
        if !self.is_leader() || self.is_transferring() {
            return;
        }
        self.gateway.last_seq += 1;
        let seq = self.gateway.last_seq;
        let oldest = self.gateway.oldest().min(seq);
        self.propose(Proposal { session: self.gateway.session, seq, oldest, command }, cx);
    }

    /// Sends a request to the leader, if one is known.
    fn submit(&mut self, seq: u64, cx: &mut Cx<'_, S>) {
        let Some(leader) = self.leader else { return };
        let incarnation = self.gateway.session.incarnation;
        let oldest = self.gateway.oldest();
        let Some(pending) = self.gateway.pending.get(&seq) else { return };
        let op = pending.op.clone();
        let is_accepted = if leader == self.id {
            self.execute_as_leader(
                Requester { node: self.id, session: self.gateway.session, seq },
                oldest,
                op,
                cx,
            )
        } else {
            cx.out.send(leader, Message::Forward(Forward { incarnation, seq, oldest, op: Box::new(op) }));
            true
        };
        // Once sent, a request stays marked as sent, because the message may still arrive.
        if is_accepted && let Some(pending) = self.gateway.pending.get_mut(&seq) {
            if pending.sent.is_some() {
                cx.reachable("a request was sent to a leader again");
            }
            pending.sent = Some(Attempt { at: cx.now(), to: leader, term: self.term });
        }
    }

    /// Executes a request as the leader. Returns false if it cannot be accepted now and must be retried.
    fn execute_as_leader(
        &mut self,
        requester: Requester,
        oldest: u64,
        op: Op<S>,
        cx: &mut Cx<'_, S>,
    ) -> bool {
        if !self.is_leader() {
            return false;
        }
        match op {
            Op::Command(_) if self.is_transferring() => false,
            Op::Command(_) if self.is_retry(requester) => true,
            Op::Command(command) => {
                self.propose(
                    Proposal { session: requester.session, seq: requester.seq, oldest, command },
                    cx,
                );
                true
            }
            Op::Query(query) => self.start_read(requester, query, cx),
            Op::Reconfigure(request) => self.start_change(requester, request, cx),
            Op::Transfer(to) => {
                let outcome = self.start_transfer(to, cx);
                self.respond(requester, outcome, cx);
                true
            }
        }
    }

    /// Records a forwarded command, and returns whether it is already in the log waiting to be applied. The caller
    /// does not append such a retry: on a slow leader, the duplicates would lengthen the backlog and so cause even
    /// more retries.
    fn is_retry(&mut self, requester: Requester) -> bool {
        let Role::Leader(leader) = &mut self.role else { return false };
        requester.node != self.id && !leader.forwarded.insert((requester.session, requester.seq))
    }

    pub(crate) fn on_forward(&mut self, from: NodeId, forward: Forward<S>, cx: &mut Cx<'_, S>) {
        let Forward { incarnation, seq, oldest, op } = forward;
        let op = *op;
        if oldest > seq && matches!(op, Op::Command(_)) {
            return cx.reject(format!("forward from {from}: request {seq} is below {oldest}"));
        }
        let session = SessionId { node: from.number(), incarnation };
        // If this node cannot execute the request, the sender will retry it.
        self.execute_as_leader(Requester { node: from, session, seq }, oldest, op, cx);
    }

    pub(crate) fn on_forward_responses(
        &mut self,
        responses: ForwardResponses<S::Response>,
        cx: &mut Cx<'_, S>,
    ) {
        if responses.incarnation != self.gateway.session.incarnation {
            return;
        }
        for (seq, outcome) in responses.list {
            self.gateway.complete(seq, outcome, cx);
        }
    }

    /// Resends all pending requests to a new leader.
    pub(crate) fn resend_all(&mut self, cx: &mut Cx<'_, S>) {
        let pending: Vec<u64> = self.gateway.pending.keys().copied().collect();
        for seq in pending {
            self.submit(seq, cx);
        }
    }

    pub(crate) fn on_gateway_timer(&mut self, cx: &mut Cx<'_, S>) {
        let now = cx.now();
        self.gateway.expire(now, cx);
        let leader = self.leader;
        let term = self.term;
        let own = self.id;
        // A leader does not retry the requests that it executes itself.
        let is_due = |sent: Attempt| {
            let is_executing = sent.to == own && leader == Some(own) && sent.term == term;
            now.since(sent.at) >= RETRY_AFTER && !is_executing
        };
        let due: Vec<u64> = self
            .gateway
            .pending
            .iter()
            .filter(|(_, pending)| pending.sent.is_none_or(is_due))
            .map(|(seq, _)| *seq)
            .collect();
        for seq in due {
            self.submit(seq, cx);
        }
        self.gateway.is_timer_set = !self.gateway.pending.is_empty();
        if self.gateway.is_timer_set {
            cx.out.set_timer(Timer::Gateway, GATEWAY_TICK);
        }
    }
}
