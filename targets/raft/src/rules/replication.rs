//! Rules for how a leader tracks each follower's progress and what it sends.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::cause::Cause;
use super::peer::Peer;
use super::step::Step;
use crate::StateMachine;
use crate::message::{AppendEntries, AppendResult, InstallSnapshot, Message};
use crate::progress::{Mode, Progress};
use crate::role::Leader;
use crate::settings::ENTRY_BYTES;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "replication-rule",
    source: "Raft §5.3, §7; Ongaro's dissertation §10.2",
    about: "a leader tracks each follower's responses in the current term and sends the missing entries, \
         within the configured limits",
    otherwise: "the leader counts responses that it never received, or followers never catch up",
};

pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    leader: &Leader<S>,
    peers: &mut [Peer],
) -> Result<(), InvariantViolation> {
    let affects_all_peers = step.before.last != step.after.last
        || step.before.role != step.after.role
        || matches!(step.cause, Cause::Change);
    for (peer, progress) in peers.iter_mut().zip(leader.peers.values()) {
        if peer.id == step.from {
            check_response(step, peer, progress)?;
        } else if !affects_all_peers {
            continue;
        }
        check_progress(step, peer, progress)?;
        let id = peer.id;
        for (_, message) in step.sent().filter(|(to, _)| *to == id) {
            match message {
                Message::AppendEntries(append) => check_batch(step, peer, append)?,
                Message::InstallSnapshot(chunk) => check_chunk(step, peer, progress, chunk)?,
                _ => {}
            }
        }
    }
    Ok(())
}

fn check_progress<S: StateMachine>(
    step: &Step<'_, S>,
    peer: &Peer,
    progress: &Progress,
) -> Result<(), InvariantViolation> {
    let Peer { id, matched, round, contact, .. } = *peer;
    let Progress { match_index, acked_round, last_contact, next_index, .. } = *progress;
    ensure!(
        INFO,
        match_index == matched,
        "has match index {match_index} for {id}, which acknowledged {matched}"
    );
    ensure!(
        INFO,
        acked_round == round,
        "counts heartbeat {acked_round} for {id}, which responded to {round}"
    );
    ensure!(INFO, last_contact == contact, "has an incorrect last-contact time for {id}");
    let unsent = if matches!(progress.mode, Mode::Replicate) { next_index } else { matched + 1 };
    ensure!(INFO, unsent > step.after.last || !progress.has_room(), "did not send entry {unsent} to {id}");
    Ok(())
}

/// Checks that the leader resumes from the position that the follower's response indicates.
fn check_response<S: StateMachine>(
    step: &Step<'_, S>,
    peer: &Peer,
    progress: &Progress,
) -> Result<(), InvariantViolation> {
    if step.cause.follower_term() != Some(step.after.term) || progress.is_non_member() {
        return Ok(());
    }
    match (&step.cause, &progress.mode) {
        (Cause::AppendResponse { response, is_current }, _) => {
            let AppendResult::Conflict { prev_index, conflict_term, conflict_index } = response.result else {
                return Ok(());
            };
            ensure!(
                INFO,
                *is_current || step.responses().next().is_none(),
                "reacted to an outdated conflict"
            );

            // The leader must resume after its own last entry from the conflicting term or, if it has none, at the
            // index that the follower reported.
            let mut own = (step.after.base..=step.after.last).rev();
            let common =
                conflict_term.and_then(|_| own.find(|index| step.raft.log.term(*index) == conflict_term));
            let next = common.map_or(conflict_index, |last| last + 1).min(prev_index).max(1);
            let found = progress.next_index;
            ensure!(
                INFO,
                !is_current || found == next,
                "resumed at {found} instead of {next} after the conflict"
            );
        }
        (Cause::InstallResponse(response), Mode::Snapshot { .. }) => {
            // The leader must send a chunk if and only if the response reports a new offset for the current
            // snapshot.
            let is_new_offset =
                peer.chunk.is_some_and(|(index, at)| index == response.index && at != response.offset);
            let sent = step.responses().find_map(|message| match message {
                Message::InstallSnapshot(chunk) => Some(chunk.offset),
                _ => None,
            });
            ensure!(INFO, is_new_offset || sent.is_none(), "reacted to an outdated response");
            ensure!(
                INFO,
                !is_new_offset || sent == Some(response.offset),
                "did not resume at byte {}",
                response.offset
            );
        }
        _ => {}
    }
    Ok(())
}

fn check_batch<S: StateMachine>(
    step: &Step<'_, S>,
    peer: &mut Peer,
    append: &AppendEntries<S::Command>,
) -> Result<(), InvariantViolation> {
    peer.chunk = None;
    let id = peer.id;
    let entries = append.entries.len();
    let max_entries = step.raft.settings.max_entries;
    ensure!(INFO, entries <= max_entries, "sent {entries} entries to {id} in one message");
    let end = append.prev_index + entries as u64;
    let fits = |upto: u64| {
        let batch = step.raft.log.after(append.prev_index).take((upto - append.prev_index) as usize);
        let commands =
            batch.map(|entry| entry.proposal.as_ref().map_or(0, |proposal| S::weight(&proposal.command)));
        commands.map(|bytes| ENTRY_BYTES + bytes).sum::<usize>() <= step.raft.settings.max_bytes
    };
    ensure!(INFO, entries <= 1 || fits(end), "sent too many bytes to {id} in one message");
    let is_full = entries == max_entries || end >= step.before.last || !fits(end + 1);
    ensure!(INFO, is_full, "sent entries only up to {end} to {id}, although more would fit");
    Ok(())
}

fn check_chunk<S: StateMachine>(
    step: &Step<'_, S>,
    peer: &mut Peer,
    progress: &Progress,
    chunk: &InstallSnapshot,
) -> Result<(), InvariantViolation> {
    let id = peer.id;
    let bytes = chunk.data.len();
    let is_first = peer.chunk.replace((chunk.index, chunk.offset)).is_none();
    let is_needed = !is_first || progress.next_index <= step.after.base;
    ensure!(INFO, is_needed, "sent a snapshot to {id}, although it has the entries");
    // Allow three extra bytes, because chunks are extended to a UTF-8 character boundary.
    ensure!(
        INFO,
        bytes < step.raft.settings.chunk_bytes.saturating_add(4),
        "sent {bytes} bytes in one chunk"
    );
    Ok(())
}
