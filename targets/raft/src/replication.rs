//! Log replication on the leader (§5.3), and the commit rule (§5.4.2).

use std::collections::VecDeque;
use std::sync::Arc;

use ordalia_node::{NodeId, Time};

use crate::bugs::Bug;
use crate::log::Log;
use crate::message::{
    AppendEntries, AppendResponse, AppendResult, Entry, Heartbeat, HeartbeatResponse, Message, Proposal,
};
use crate::progress::{Mode, Progress};
use crate::record::Record;
use crate::role::{Leader, Role};
use crate::settings::ENTRY_BYTES;
use crate::{Cx, Raft, Settings, StateMachine, Timer};

impl<S: StateMachine> Raft<S> {
    /// Appends the no-op that starts a leader's term. Entries from earlier terms can be committed only indirectly,
    /// by committing an entry from the current term (§5.4.2, §8).
    pub(crate) fn append_noop(&mut self, cx: &mut Cx<'_, S>) {
        if self.settings.bugs.has(Bug::CommitOldTerm) {
            if let Role::Leader(leader) = &mut self.role {
                leader.noop_index = self.log.last_index();
            }
            self.replicate_to_all(cx);
            self.send_round(cx);
            return;
        }
        self.append_own(Entry::noop(self.term), cx);
        if let Role::Leader(leader) = &self.role {
            cx.out.trace("append", format!("index {}, first entry of term {}", leader.noop_index, self.term));
        }
    }

    /// Appends a command to the leader's log and replicates it.
    pub(crate) fn propose(&mut self, proposal: Proposal<S::Command>, cx: &mut Cx<'_, S>) {
        self.append_own(Entry { proposal: Some(proposal), ..Entry::noop(self.term) }, cx);
    }

    /// Appends an entry to the leader's log, sends it to the followers, and persists it.
    pub(crate) fn append_own(&mut self, entry: Entry<S::Command>, cx: &mut Cx<'_, S>) {
        let entry = Arc::new(entry);
        self.log.push(Arc::clone(&entry));

        // A configuration takes effect as soon as it is in the log, before it is committed (Ongaro's dissertation
        // §4.1).
        if entry.configuration.is_some() {
            self.update_peer_statuses(cx.now());
        }

        // Send the entry before persisting it, so that the leader and followers write in parallel.
        self.replicate_to_all(cx);
        self.store_entries(self.log.last_index(), vec![entry], cx);

        // The leader counts its own copy towards the majority immediately. This is safe because any response that
        // results from the commit is held back until the write above is durable.
        self.advance_commit(cx);
    }

    /// Persists entries before they are acknowledged.
    pub(crate) fn store_entries(&self, first: u64, entries: Vec<Arc<Entry<S::Command>>>, cx: &mut Cx<'_, S>) {
        let record = Record::Entries { first, entries };
        if self.settings.bugs.has(Bug::ForgetLog) {
            cx.out.write_behind(record)
        } else {
            cx.out.persist(record)
        }
    }

    /// Sends each peer its missing entries, or the snapshot if they have been compacted.
    pub(crate) fn replicate_to_all(&mut self, cx: &mut Cx<'_, S>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let term = self.term;
        let commit = self.commit_index;
        let round = leader.round;
        let params = AppendParams { term, commit, round, settings: &self.settings };

        // Snapshots are sent in a second loop, because `send_snapshot` borrows the whole node.
        let mut need_snapshot = Vec::new();
        for (peer, progress) in leader.peers.iter_mut() {
            if !send_entries(*peer, progress, &self.log, &params, cx) {
                need_snapshot.push(*peer);
            }
        }
        for peer in need_snapshot {
            self.send_snapshot(peer, cx);
        }
    }

    /// Sends one peer its missing entries, or the snapshot if they have been compacted.
    pub(crate) fn replicate_to(&mut self, peer: NodeId, cx: &mut Cx<'_, S>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let term = self.term;
        let commit = self.commit_index;
        let round = leader.round;
        let params = AppendParams { term, commit, round, settings: &self.settings };
        let Some(progress) = leader.peers.get_mut(&peer) else { return };
        if !send_entries(peer, progress, &self.log, &params, cx) {
            self.send_snapshot(peer, cx);
        }
    }

    pub(crate) fn on_append_response(&mut self, from: NodeId, response: &AppendResponse, cx: &mut Cx<'_, S>) {
        if response.term > self.term {
            return self.become_follower(response.term, None, cx);
        }

        let last = self.log.last_index();
        let now = cx.now();
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(progress) = leader.peers.get_mut(&from) else { return };
        // Ignore a response from an earlier term, because it says nothing about the follower's current log.
        if response.term < self.term {
            return;
        }

        progress.last_contact = now;
        match response.result {
            // The follower's log matches the leader's up to this index.
            AppendResult::Match(index) if index <= last => progress.acked(index),
            // The logs differ at `prev_index`, so retry from an earlier index. Several in-flight messages can hit
            // the same conflict, and only the first response may move `next_index`.
            AppendResult::Conflict { prev_index, conflict_term, conflict_index } => {
                if progress.is_current_conflict(prev_index) {
                    let next = next_after_conflict(&self.log, prev_index, conflict_term, conflict_index);
                    progress.probe(next);
                }
            }
            AppendResult::Match(_) | AppendResult::Stale => return,
        }

        // The response may complete a majority, make room for more entries, or show that the target of a leadership
        // transfer has caught up.
        self.advance_commit(cx);
        self.replicate_to(from, cx);
        self.advance_transfer(cx);
    }

    /// Commits the entries stored on a majority, provided that the last one is from the current term (§5.4.2).
    pub(crate) fn advance_commit(&mut self, cx: &mut Cx<'_, S>) {
        let quorum = self.quorum(cx);
        let last = self.log.last_index();
        let Role::Leader(leader) = &self.role else { return };

        // Find the highest index stored on a majority of voters. The leader counts itself only if it is a voter.
        let own_index = self.is_voter(self.id).then_some(last);
        let mut quorum_index =
            majority_of(leader, own_index, quorum, self.commit_index, |progress| progress.match_index);
        let bugs = self.settings.bugs;
        if bugs.has(Bug::AckBeforeCommit) {
            quorum_index = last;
        }

        // Commit only if the entry is from the current term. An entry from an earlier term can be overwritten even
        // if it is stored on a majority (Figure 8), so it is committed only along with a later entry from this
        // term.
        let is_own_term = || self.log.term(quorum_index) == Some(self.term) || bugs.has(Bug::CommitOldTerm);
        if quorum_index <= self.commit_index || !is_own_term() {
            return;
        }

        // Report the first commit of this term.
        if self.commit_index < leader.noop_index && quorum_index >= leader.noop_index {
            cx.out.trace("commit", format!("index {quorum_index}, first entry of term {}", self.term));
            let has_older_entries = self.commit_index + 1 < leader.noop_index;
            cx.sometimes("entries of older terms were committed by a new leader", has_older_entries);
        }

        self.commit_index = quorum_index;
        self.apply_committed(cx);
    }

    pub(crate) fn on_heartbeat_timer(&mut self, cx: &mut Cx<'_, S>) {
        if !self.is_leader() {
            return;
        }

        // A leader that cannot reach a majority cannot commit anything, so it steps down (CheckQuorum).
        if !self.has_contact(cx) {
            cx.reachable("a leader stepped down without contact with a majority");
            return self.become_follower(self.term, None, cx);
        }

        cx.out.set_timer(Timer::Heartbeat, self.settings.heartbeat());
        self.expire_transfer(cx);
        self.send_round(cx);
        self.advance_commit(cx);
    }

    /// Sends a round of heartbeats.
    pub(crate) fn send_round(&mut self, cx: &mut Cx<'_, S>) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.round += 1;
        // Record the send time, because a lease starts when its round is sent rather than when it is confirmed.
        leader.rounds.push_back((leader.round, cx.now()));

        let term = self.term;
        let commit = self.commit_index;
        let round = leader.round;
        for (peer, progress) in leader.peers.iter().filter(|(_, progress)| !progress.is_non_member()) {
            let match_index = progress.match_index;
            cx.out.send(*peer, Message::Heartbeat(Heartbeat { term, round, match_index, commit }));
        }

        // Check for confirmation now, because a leader that is the only voter needs no responses.
        self.confirm_rounds(cx);
    }

    pub(crate) fn on_heartbeat_response(
        &mut self,
        from: NodeId,
        response: &HeartbeatResponse,
        cx: &mut Cx<'_, S>,
    ) {
        if response.term > self.term {
            return self.become_follower(response.term, None, cx);
        }

        let now = cx.now();
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(progress) = leader.peers.get_mut(&from) else { return };
        if response.term < self.term || response.round > leader.round {
            return;
        }

        // The response may confirm a round that reads are waiting for. It may also reveal that earlier messages
        // were lost, in which case their entries are retransmitted.
        progress.last_contact = now;
        progress.ack_round(response.round);
        self.confirm_rounds(cx);
        self.replicate_to(from, cx);
    }
}

/// The leader state needed to build an AppendEntries.
struct AppendParams<'a> {
    term: u64,
    commit: u64,
    round: u64,
    settings: &'a Settings,
}

/// Sends as many entries as flow control allows. Returns false if the follower needs a snapshot instead.
fn send_entries<S: StateMachine>(
    to: NodeId,
    progress: &mut Progress,
    log: &Log<S::Command>,
    params: &AppendParams<'_>,
    cx: &mut Cx<'_, S>,
) -> bool {
    while progress.has_room() {
        if matches!(progress.mode, Mode::Snapshot { .. }) {
            return false;
        }

        // While probing, `next_index` is only a guess, so keep sending (even empty messages) until the follower has
        // acknowledged the whole log.
        let is_behind = match progress.mode {
            Mode::Probe => progress.match_index < log.last_index(),
            _ => progress.next_index <= log.last_index(),
        };
        if !is_behind {
            return true;
        }

        // The consistency check needs the preceding entry's term. If that entry has been compacted, the follower
        // needs a snapshot.
        let prev_index = progress.next_index - 1;
        let Some(prev_term) = log.term(prev_index) else { return false };
        let entries = log.slice(
            progress.next_index,
            params.settings.max_entries,
            params.settings.max_bytes,
            weight::<S>,
        );
        progress.sent(prev_index + entries.len() as u64, params.round);

        let term = params.term;
        let commit = params.commit;
        cx.out
            .send(to, Message::AppendEntries(AppendEntries { term, prev_index, prev_term, commit, entries }));
    }
    true
}

fn weight<S: StateMachine>(entry: &Entry<S::Command>) -> usize {
    ENTRY_BYTES + entry.proposal.as_ref().map_or(0, |proposal| S::weight(&proposal.command))
}

/// Returns the highest value that a majority of voters has reached, or `floor` if that is higher. `own` is the leader's
/// value, or `None` if the leader is not a voter.
pub(crate) fn majority_of<S: StateMachine>(
    leader: &Leader<S>,
    own: Option<u64>,
    quorum: usize,
    floor: u64,
    value: impl Fn(&Progress) -> u64,
) -> u64 {
    // Few distinct values are above the floor, so stepping through them is faster than sorting.
    let mut reached = floor;
    loop {
        let values = leader.peers.values().filter(|progress| progress.is_voter()).map(&value).chain(own);
        let higher = values.filter(|value| *value > reached);
        let (count, lowest) =
            higher.fold((0, u64::MAX), |(count, lowest), value| (count + 1, lowest.min(value)));
        if count < quorum {
            return reached;
        }
        reached = lowest;
    }
}

/// Returns the next index to try after a conflict (end of §5.3). This is the index after the leader's last entry
/// from the conflicting term or, if it has none, the follower's first index for that term.
fn next_after_conflict<C>(log: &Log<C>, prev_index: u64, term: Option<u64>, first: u64) -> u64 {
    let hint = match term.and_then(|term| log.last_of_term(term)) {
        Some(last) => last + 1,
        None => first,
    };
    // Clamp the follower's hint, so that the search always moves backwards and stays within the leader's log.
    hint.clamp(1, prev_index.max(1)).min(log.last_index() + 1)
}

/// Removes the rounds up to `confirmed` and returns when the last one was sent, or `None` if no new round was
/// confirmed.
pub(crate) fn sent_at(rounds: &mut VecDeque<(u64, Time)>, confirmed: u64) -> Option<Time> {
    let mut sent = None;
    while let Some((round, at)) = rounds.front().copied() {
        if round > confirmed {
            break;
        }
        sent = Some(at);
        rounds.pop_front();
    }
    sent
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conflict_skips_whole_term() {
        let mut log = Log::<()>::new(0, 0);
        for term in [1, 1, 4, 4, 5, 5, 6] {
            log.push(Arc::new(Entry::noop(term)));
        }
        assert_eq!(next_after_conflict(&log, 7, None, 5), 5, "a shorter log");
        assert_eq!(next_after_conflict(&log, 7, Some(4), 4), 5, "after the last of a common term");
        assert_eq!(next_after_conflict(&log, 7, Some(2), 3), 3, "to the first of an unknown term");
        assert_eq!(next_after_conflict(&log, 3, Some(9), u64::MAX), 3, "invalid hints are clamped");
        assert_eq!(next_after_conflict(&log, 0, None, 0), 1);
    }
}
