//! Log replication on the follower (§5.3).

use std::sync::Arc;

use ordalia_node::NodeId;

use crate::bugs::Bug;
use crate::message::{
    AppendEntries, AppendResponse, AppendResult, Entry, Heartbeat, HeartbeatResponse, Message,
};
use crate::{Cx, Raft, StateMachine};

impl<S: StateMachine> Raft<S> {
    pub(crate) fn on_append_entries(
        &mut self,
        from: NodeId,
        append: AppendEntries<S::Command>,
        cx: &mut Cx<'_, S>,
    ) {
        // Respond to a stale leader with the current term, so that it steps down.
        if append.term < self.term && !self.settings.bugs.has(Bug::IgnoreTerm) {
            return self.send_append_response(from, self.term, AppendResult::Stale, cx);
        }
        if let Err(reason) = validate(&append) {
            return cx.reject(format!("append from {from}: {reason}"));
        }
        if !self.follow_leader(from, append.term, cx) {
            return;
        }

        let AppendEntries { term, mut prev_index, mut prev_term, mut entries, commit } = append;
        let end = prev_index + entries.len() as u64;
        if prev_index < self.log.base_index() {
            cx.reachable("an append began before the log of the follower");
            // Skip the entries that this node has already compacted. They are committed, so they must match the
            // leader's.
            let covered = self.log.base_index() - prev_index;
            entries.drain(..entries.len().min(usize::try_from(covered).unwrap_or(usize::MAX)));
            prev_index = self.log.base_index();
            prev_term = self.log.base_term();
        }

        // If both logs have the same term at `prev_index`, they are identical up to that index (Log Matching).
        // Otherwise, the leader must retry from an earlier index.
        if self.log.term(prev_index) != Some(prev_term) {
            cx.sometimes("a follower had another entry than the leader", prev_index <= self.log.last_index());
            return self.send_append_response(from, term, self.conflict(prev_index), cx);
        }

        self.merge(prev_index, entries, cx);
        self.send_append_response(from, term, AppendResult::Match(end), cx);

        // Commit no further than `end`, because later entries may be left over from another leader.
        self.learn_commit(commit.min(end), cx);
    }

    fn send_append_response(&self, to: NodeId, term: u64, result: AppendResult, cx: &mut Cx<'_, S>) {
        cx.out.send(to, Message::AppendResponse(AppendResponse { term, result }));
    }

    /// Builds the rejection for an AppendEntries that fails the consistency check at `prev_index`.
    fn conflict(&self, prev_index: u64) -> AppendResult {
        // Report the first index of the conflicting term, or the end of the log if it is too short. This lets the
        // leader skip a whole term at a time.
        let conflict_term = self.log.term(prev_index);
        let conflict_index = match conflict_term {
            Some(_) => self.log.first_of_term_at(prev_index),
            None => self.log.last_index() + 1,
        };
        AppendResult::Conflict { prev_index, conflict_term, conflict_index }
    }

    /// Appends the new entries. The log is truncated only on a conflict, because a delayed message must not remove
    /// entries that a later one appended.
    fn merge(&mut self, prev_index: u64, mut entries: Vec<Arc<Entry<S::Command>>>, cx: &mut Cx<'_, S>) {
        // Skip the entries that the log already has.
        let indexed = entries.iter().zip(prev_index + 1..);
        let known_count =
            indexed.take_while(|(entry, index)| self.log.term(*index) == Some(entry.term)).count();
        entries.drain(..known_count);

        // Any existing entry at the first remaining index conflicts with the leader's, so delete it and all that
        // follow it.
        let first = prev_index + known_count as u64 + 1;
        let must_truncate = !entries.is_empty() || self.settings.bugs.has(Bug::TruncateAlways);
        if must_truncate && first <= self.log.last_index() && !self.truncate_from(first, cx) {
            return;
        }

        if entries.is_empty() {
            return;
        }
        if entries[0].term != self.log.last_term() {
            cx.out.trace("append", format!("index {first}, first entry of term {}", entries[0].term));
        }
        for entry in &entries {
            self.log.push(Arc::clone(entry));
        }
        self.store_entries(first, entries, cx);
    }

    /// Deletes the entries from `index` onwards. Returns false if the snapshot covers `index`, which can happen
    /// only after a planted bug has lost committed entries.
    fn truncate_from(&mut self, index: u64, cx: &mut Cx<'_, S>) -> bool {
        cx.out.trace("truncate", format!("{index} to {}", self.log.last_index()));
        cx.reachable("a follower truncated a conflict");

        // A correct leader never overwrites a committed entry. If a planted bug causes this, report it and rebuild
        // the state machine from the remaining entries.
        if index <= self.commit_index.max(self.applied_index) {
            cx.report_overwrite(format!("{index}, committed {}", self.commit_index));
            if index <= self.snapshot.index {
                return false;
            }
            self.log.truncate(index);
            self.rebuild(index - 1, cx);
        }
        self.log.truncate(index);
        true
    }

    pub(crate) fn on_heartbeat(&mut self, from: NodeId, heartbeat: &Heartbeat, cx: &mut Cx<'_, S>) {
        if heartbeat.term < self.term && !self.settings.bugs.has(Bug::IgnoreTerm) {
            return self.send_append_response(from, self.term, AppendResult::Stale, cx);
        }
        if !self.follow_leader(from, heartbeat.term, cx) {
            return;
        }
        if self.settings.bugs.has(Bug::TruncateAlways)
            && self.log.base_index() <= heartbeat.match_index
            && heartbeat.match_index < self.log.last_index()
        {
            self.truncate_from(heartbeat.match_index + 1, cx);
        }

        let term = heartbeat.term;
        let round = heartbeat.round;
        cx.out.send(from, Message::HeartbeatResponse(HeartbeatResponse { term, round }));

        // Commit no further than the match index, because later entries may differ from the leader's.
        self.learn_commit(heartbeat.commit.min(heartbeat.match_index), cx);
    }

    fn learn_commit(&mut self, commit: u64, cx: &mut Cx<'_, S>) {
        let commit = commit.min(self.log.last_index());
        if commit > self.commit_index {
            self.commit_index = commit;
            self.apply_committed(cx);
        }
    }
}

/// Checks that an AppendEntries is well formed. Messages from a correct leader always are.
fn validate<C>(append: &AppendEntries<C>) -> Result<(), &'static str> {
    if append.prev_index.checked_add(append.entries.len() as u64 + 1).is_none() {
        return Err("an index out of range");
    }
    let mut term = append.prev_term;
    for (entry, index) in append.entries.iter().zip(append.prev_index + 1..) {
        if let Some(configuration) = &entry.configuration
            && (configuration.index != index || configuration.voters.is_empty())
        {
            return Err("a configuration for another index, or without members");
        }
        if entry.term < term {
            return Err("terms that decrease");
        }
        term = entry.term;
    }
    if term > append.term {
        return Err("a term later than the sender's");
    }
    Ok(())
}
