//! Rules for receiving AppendEntries and heartbeats.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::cause::{Append, Cause};
use super::step::Step;
use crate::StateMachine;
use crate::message::{AppendResult, Heartbeat, Message};

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "append-rule",
    source: "Raft §5.3",
    about: "a follower accepts entries that match its log, removes only conflicting entries, and commits \
         only entries known to match",
    otherwise: "its log differs from what the leader assumes",
};

pub(super) fn check<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    match &step.cause {
        Cause::Append(append) if step.is_from_leader() && append.matches_log => check_accepted(step, append),
        Cause::Append(append) if step.is_from_leader() => check_conflict(step, append.prev_index),
        Cause::Heartbeat(heartbeat) if step.is_from_leader() => check_heartbeat(step, heartbeat),
        _ => Ok(()),
    }
}

fn check_accepted<S: StateMachine>(step: &Step<'_, S>, append: &Append) -> Result<(), InvariantViolation> {
    let (end, term) = append.end;
    let is_acknowledged = step.append_result() == Some(AppendResult::Match(end));
    ensure!(INFO, is_acknowledged, "did not acknowledge exactly its entries, up to {end}");
    let has_entries = end < step.after.base || step.raft.log.term(end) == Some(term);
    ensure!(INFO, has_entries, "does not have its entry {end}");
    let last = if append.conflicts { end } else { end.max(step.before.last) };
    check_indices(step, last, append.commit.min(end))
}

/// Checks that the rejection lets the leader skip the whole conflicting term, or all of the missing entries.
fn check_conflict<S: StateMachine>(step: &Step<'_, S>, prev_index: u64) -> Result<(), InvariantViolation> {
    let log = &step.raft.log;
    let conflict_term = log.term(prev_index);
    let conflict_index = match conflict_term {
        Some(_) => (step.after.base + 1..prev_index).find(|index| log.term(*index) == conflict_term),
        None => Some(step.after.last + 1),
    };
    let conflict_index = conflict_index.unwrap_or(prev_index);
    let expected = AppendResult::Conflict { prev_index, conflict_term, conflict_index };
    ensure!(
        INFO,
        step.append_result() == Some(expected),
        "did not report the conflict starting at {conflict_index}"
    );
    check_indices(step, step.before.last, 0)
}

fn check_heartbeat<S: StateMachine>(
    step: &Step<'_, S>,
    heartbeat: &Heartbeat,
) -> Result<(), InvariantViolation> {
    let Heartbeat { term, round, commit, match_index } = *heartbeat;
    let is_response = |sent: &Message<S>| matches!(sent, Message::HeartbeatResponse(it) if (it.term, it.round) == (term, round));
    ensure!(INFO, step.responses().any(is_response), "did not respond");
    check_indices(step, step.before.last, commit.min(match_index))
}

/// Checks the last, commit and applied indices. `last` is the expected last index, and `known` is the highest index
/// that the message allows the follower to commit.
fn check_indices<S: StateMachine>(
    step: &Step<'_, S>,
    last: u64,
    known: u64,
) -> Result<(), InvariantViolation> {
    let after = &step.after;
    let commit = step.before.commit.max(known);
    ensure!(INFO, after.last == last, "has entries up to {}, not {last}", after.last);
    ensure!(INFO, after.commit == commit, "has committed up to {}, not {commit}", after.commit);
    ensure!(INFO, step.raft.applied_index >= commit, "has not applied entry {commit}");
    Ok(())
}
