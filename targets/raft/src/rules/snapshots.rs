//! Rules for receiving InstallSnapshot and for limiting the state that a node retains.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::cause::{Cause, Chunk};
use super::step::Step;
use crate::StateMachine;
use crate::message::{AppendResult, Message};

pub(super) const INSTALL: InvariantInfo = InvariantInfo {
    name: "install-rule",
    source: "Raft, Figure 13",
    about: "a follower installs a newer snapshot once all chunks have arrived, and keeps later entries \
         only if its log matches",
    otherwise: "its state rolls back, or it loses entries that it has acknowledged",
};

pub(super) const COMPACTION: InvariantInfo = InvariantInfo {
    name: "log-compaction",
    source: "Raft §7; Ongaro's dissertation §6.3",
    about: "a node compacts its log as configured and discards responses that no client is waiting for",
    otherwise: "its memory and disk fill up",
};

/// The monitor's view of a partially received snapshot.
#[derive(Debug, Default)]
pub(super) struct IncomingSnapshot {
    /// The sender's term and the snapshot's last included index.
    id: (u64, u64),
    bytes: usize,
}

pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    incoming: &mut IncomingSnapshot,
) -> Result<(), InvariantViolation> {
    match &step.cause {
        Cause::Chunk(chunk) if step.is_from_leader() => check_chunk(step, chunk, incoming),
        _ if step.after.commit > step.before.commit => check_compaction(step),
        _ => Ok(()),
    }
}

fn check_chunk<S: StateMachine>(
    step: &Step<'_, S>,
    chunk: &Chunk,
    incoming: &mut IncomingSnapshot,
) -> Result<(), InvariantViolation> {
    let before = &step.before;
    let after = &step.after;
    let index = chunk.index;
    let is_new = index > before.commit;
    if incoming.id != (chunk.term, index) {
        *incoming = IncomingSnapshot { id: (chunk.term, index), bytes: 0 };
    }
    let is_next = chunk.offset == incoming.bytes;
    incoming.bytes += if is_next { chunk.bytes } else { 0 };
    let is_complete = is_next && chunk.done;
    if is_new && !is_complete {
        let requests_next_chunk =
            |sent: &Message<S>| matches!(sent, Message::InstallResponse(it) if it.offset == incoming.bytes);
        ensure!(
            INSTALL,
            step.responses().any(requests_next_chunk),
            "did not request byte {}",
            incoming.bytes
        );
    } else {
        let is_acknowledged = step.append_result() == Some(AppendResult::Match(index));
        ensure!(INSTALL, is_acknowledged, "did not acknowledge exactly the snapshot, up to {index}");
    }
    let expected = match is_new && is_complete {
        true => [index, index, index, if chunk.matches_log { before.last } else { index }],
        false => [before.base, before.snapshot, before.commit, before.last],
    };
    let found = [after.base, after.snapshot, after.commit, after.last];
    ensure!(
        INSTALL,
        found == expected,
        "has compacted, snapshot, commit and last indices {found:?}, not {expected:?}"
    );
    Ok(())
}

fn check_compaction<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    let before = &step.before;
    let after = &step.after;
    let settings = &step.raft.settings;
    let behind = after.commit.saturating_sub(after.snapshot);
    ensure!(COMPACTION, behind < settings.snapshot_every, "took no snapshot for {behind} entries");
    if after.snapshot != before.snapshot {
        let index = after.snapshot;
        let base = after.snapshot.saturating_sub(settings.retained).max(before.base);
        let is_due =
            index.saturating_sub(before.snapshot) >= settings.snapshot_every && index <= after.commit;
        ensure!(
            COMPACTION,
            is_due,
            "took a snapshot at {index}, with entries committed up to {}",
            after.commit
        );
        ensure!(COMPACTION, after.base == base, "compacted its log up to {}, not {base}", after.base);
    }
    if let Some(proposal) = step.raft.log.get(after.commit).and_then(|entry| entry.proposal.as_ref())
        && let Some((seq, _)) = step.raft.sessions.responses(proposal.session).first()
    {
        ensure!(
            COMPACTION,
            *seq >= proposal.oldest,
            "retained the response to command {seq} from n{}",
            proposal.session.node
        );
    }
    Ok(())
}
