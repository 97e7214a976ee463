//! Rules for when a leader may and must serve a read.

use std::collections::VecDeque;

use ordalia_node::{InvariantInfo, InvariantViolation, Time};

use super::cause::Cause;
use super::step::Step;
use crate::StateMachine;
use crate::role::Leader;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "read-confirmation",
    source: "Ongaro's dissertation §6.4",
    about: "a read is served under a valid lease, or once a majority acknowledges a heartbeat sent after \
         the read arrived",
    otherwise: "a deposed leader serves stale reads, or reads time out",
};

/// The heartbeat rounds in the current term.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Rounds {
    pub sent: u64,
    /// The last round that a majority has acknowledged.
    pub confirmed: u64,
    /// When the confirmed round was sent.
    pub confirmed_sent_at: Option<Time>,
}

/// The leader state that determines whether reads may be served in a step.
pub(super) struct ReadContext {
    pub before: Rounds,
    pub after: Rounds,
    /// Whether an entry from this term is committed.
    pub has_committed_in_term: bool,
    /// Whether a TimeoutNow was sent in this term.
    pub has_sent_timeout_now: bool,
}

impl ReadContext {
    fn has_lease<S: StateMachine>(&self, step: &Step<'_, S>) -> bool {
        let settings = &step.raft.settings;
        // Cap the lease at the minimum election timeout, because voters withhold their votes only that long,
        // whatever lease duration the leader has computed.
        let is_recent = |sent| step.now.since(sent) < settings.lease().min(settings.election_timeout);
        settings.reads == crate::Reads::Lease
            && !self.has_sent_timeout_now
            && self.before.confirmed_sent_at.is_some_and(is_recent)
    }
}

/// The pending reads, each with its number and the first round that can confirm it.
#[derive(Debug, Default)]
pub(super) struct Reads(VecDeque<(u64, u64)>);

impl Reads {
    pub fn check<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leader: &Leader<S>,
        context: &ReadContext,
    ) -> Result<(), InvariantViolation> {
        if matches!(step.cause, Cause::ForwardedRead) {
            self.check_arrival(step, leader, context)?;
        }
        for number in step.before.reads + 1..=step.after.reads {
            let needs_no_round = context.has_lease(step) || step.is_majority_with([]);
            self.0.push_back((number, if needs_no_round { 0 } else { context.before.sent + 1 }));
        }
        if self.0.len() != leader.reads.len() {
            self.check_served(leader, context)?;
            let last = step.raft.read_counts.served;
            ensure!(
                INFO,
                self.0.iter().all(|(number, _)| *number != last),
                "served a read that is still queued"
            );
        }
        check_batching(step, leader, context)?;
        let Some(oldest) = leader.reads.front() else { return Ok(()) };
        let is_ready = context.has_committed_in_term && oldest.round <= context.after.confirmed;
        ensure!(INFO, !is_ready, "did not serve a confirmed read");
        if context.after.confirmed > context.before.confirmed {
            ensure!(INFO, oldest.round <= context.after.sent, "sent no heartbeats for the queued reads");
        }
        Ok(())
    }

    fn check_arrival<S: StateMachine>(
        &self,
        step: &Step<'_, S>,
        leader: &Leader<S>,
        context: &ReadContext,
    ) -> Result<(), InvariantViolation> {
        let waiting = self.0.len();
        let is_accepted = step.after.reads > step.before.reads;
        let has_room = waiting < step.raft.settings.max_reads;
        ensure!(
            INFO,
            is_accepted == has_room,
            "{} it with {waiting} waiting",
            if is_accepted { "accepted" } else { "dropped" }
        );
        if is_accepted && context.has_lease(step) && leader.transfer.is_none() {
            ensure!(
                INFO,
                !context.has_committed_in_term || leader.reads.len() <= waiting,
                "did not use its lease"
            );
        } else if waiting == 0 && !leader.reads.is_empty() {
            ensure!(INFO, context.after.sent > context.before.sent, "sent no heartbeats for it");
        }
        Ok(())
    }

    fn check_served<S: StateMachine>(
        &mut self,
        leader: &Leader<S>,
        context: &ReadContext,
    ) -> Result<(), InvariantViolation> {
        let mut waiting = leader.reads.iter().map(|read| read.number).peekable();
        let mut needed = 0;
        self.0.retain(|(number, round)| {
            let waits = waiting.next_if_eq(number).is_some();
            needed = if waits { needed } else { needed.max(*round) };
            waits
        });
        ensure!(
            INFO,
            needed <= context.after.confirmed,
            "served a read without confirmation from a majority"
        );
        ensure!(
            INFO,
            context.has_committed_in_term,
            "served a read before committing an entry from its own term"
        );
        Ok(())
    }
}

/// Checks that reads are batched: a leader must not start a round for new reads while one is in flight for earlier
/// reads.
fn check_batching<S: StateMachine>(
    step: &Step<'_, S>,
    leader: &Leader<S>,
    context: &ReadContext,
) -> Result<(), InvariantViolation> {
    let is_for_reads = matches!(step.cause, Cause::ForwardedRead | Cause::HeartbeatResponse(_));
    if is_for_reads && context.after.sent > context.before.sent {
        let running = context.after.confirmed + 1..=context.before.sent;
        let is_early = leader.reads.iter().any(|read| running.contains(&read.round));
        ensure!(INFO, !is_early, "sent more heartbeats for reads while the previous round was unconfirmed");
    }
    Ok(())
}
