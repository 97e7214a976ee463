//! Log compaction: taking and installing snapshots (§7).
//!
//! After applying a set number of entries, a node snapshots the state machine and client sessions and removes
//! the entries that the snapshot covers. It retains the last few, so that a slightly lagging follower can
//! catch up without a full snapshot. A follower that lags further receives the snapshot one chunk at a time;
//! if a chunk is lost, the leader resumes from the last one that arrived.

use std::sync::Arc;

use ordalia_node::NodeId;

use crate::bugs::Bug;
use crate::incoming_snapshot::IncomingSnapshot;
use crate::log::Log;
use crate::message::{AppendResponse, AppendResult, InstallResponse, InstallSnapshot, Message, Outcome};
use crate::progress::Mode;
use crate::record::{Record, RestoredState, Snapshot, State, parse_state};
use crate::role::Role;
use crate::session::Sessions;
use crate::{Cx, Raft, StateMachine};

/// The largest snapshot that a follower accepts, in bytes.
const MAX_SNAPSHOT_BYTES: usize = 1 << 30;

/// The largest index accepted, so that arithmetic on indices cannot overflow.
const MAX_INDEX: u64 = u64::MAX / 2;

impl<S: StateMachine> Raft<S> {
    /// Takes a snapshot of the applied state.
    pub(crate) fn compact(&mut self, cx: &mut Cx<'_, S>) {
        let applied = self.applied_index;
        let is_off_by_one = self.settings.bugs.has(Bug::SnapshotOffByOne);
        let index = applied + u64::from(is_off_by_one);
        let term = self.log.term(index).unwrap_or(self.log.last_term());

        // The snapshot must include the sessions and the configuration, because compaction discards the entries
        // that they were built from.
        let sessions = match self.settings.bugs.has(Bug::LostSession) {
            true => &Sessions::default(),
            false => &self.sessions,
        };
        let configuration = self.log.configuration_at(index).cloned();
        let state = State { index, term, machine: self.machine.snapshot(), sessions, configuration };
        // The new snapshot is about as long as the last one.
        let mut json = Vec::with_capacity(self.snapshot.text.len() * 5 / 4);
        let Some(text) =
            serde_json::to_writer(&mut json, &state).ok().and_then(|()| str::from_utf8(&json).ok())
        else {
            return cx
                .out
                .trace("snapshot-failed", format!("at {applied}: the state cannot be written as JSON"));
        };

        self.snapshot = Snapshot { index, term, text: Arc::from(text) };
        // Retain the last few applied entries for slightly lagging followers.
        self.log.compact(applied.saturating_sub(self.settings.retained).max(self.log.base_index()));
        cx.out.trace("snapshot", format!("{index}, log from {}", self.log.base_index() + 1));
        self.store_snapshot(cx);
        if is_off_by_one {
            self.applied_index = index;
        }
    }

    /// Replaces the stored state with the snapshot and the remaining log entries.
    fn store_snapshot(&self, cx: &mut Cx<'_, S>) {
        // The snapshot replaces all earlier records, so the term, the vote and the remaining entries are written again.
        let mut records = vec![Record::Base { index: self.log.base_index(), term: self.log.base_term() }];
        if !self.settings.bugs.has(Bug::ForgetVote) {
            records.push(Record::HardState { term: self.term, vote: self.voted_for });
        }
        let first = self.log.base_index() + 1;
        let entries: Vec<_> = self.log.after(first - 1).map(Arc::clone).collect();
        if !entries.is_empty() {
            records.push(Record::Entries { first, entries });
        }
        cx.out.snapshot(self.snapshot.text.as_bytes().to_vec(), records);
    }

    /// Sends the next chunk of the snapshot.
    pub(crate) fn send_snapshot(&mut self, to: NodeId, cx: &mut Cx<'_, S>) {
        let term = self.term;
        let chunk = self.settings.chunk_bytes;
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(progress) = leader.peers.get_mut(&to) else { return };

        // `Progress` holds its own reference to the snapshot, so that every chunk comes from the same snapshot even
        // if the leader takes a new one mid-transfer.
        if !matches!(progress.mode, Mode::Snapshot { .. }) {
            progress.install(self.snapshot.clone());
        }
        let Mode::Snapshot { snapshot, offset } = &progress.mode else { return };
        if !progress.has_room() || snapshot.index == 0 {
            return;
        }

        let index = snapshot.index;
        let index_term = snapshot.term;
        let offset = *offset;
        let end = chunk_end(&snapshot.text, offset.saturating_add(chunk));
        let data = snapshot.text.get(offset..end).unwrap_or_default().to_owned();
        let done = end == snapshot.text.len();
        progress.sent(index, leader.round);
        cx.sometimes("a snapshot was sent in several pieces", offset > 0);
        cx.out.send(
            to,
            Message::InstallSnapshot(InstallSnapshot { term, index, index_term, offset, data, done }),
        );
    }

    pub(crate) fn on_install_response(
        &mut self,
        from: NodeId,
        response: &InstallResponse,
        cx: &mut Cx<'_, S>,
    ) {
        if response.term > self.term {
            return self.become_follower(response.term, None, cx);
        }
        let now = cx.now();
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(progress) = leader.peers.get_mut(&from) else { return };
        if response.term < self.term {
            return;
        }
        progress.last_contact = now;

        // Resume from the offset that the follower reports. Ignore a response that repeats the current offset, so
        // that duplicates do not multiply the chunks in flight.
        let Mode::Snapshot { snapshot, offset } = &progress.mode else { return };
        let is_valid = snapshot.text.is_char_boundary(response.offset);
        if snapshot.index == response.index && is_valid && *offset != response.offset {
            progress.received(response.offset);
            self.send_snapshot(from, cx);
        }
    }

    pub(crate) fn on_install_snapshot(&mut self, from: NodeId, install: InstallSnapshot, cx: &mut Cx<'_, S>) {
        if install.term < self.term {
            let stale = AppendResponse { term: self.term, result: AppendResult::Stale };
            return cx.out.send(from, Message::AppendResponse(stale));
        }
        if install.index > MAX_INDEX || install.index_term > install.term {
            return cx.reject(format!("install from {from}: index or term out of range"));
        }
        if !self.follow_leader(from, install.term, cx) {
            return;
        }

        // If this node has already committed everything in the snapshot, acknowledge the snapshot without
        // installing it, because installing it could roll the state back.
        if install.index <= self.commit_index {
            cx.reachable("a snapshot arrived that was not needed any more");
            self.incoming = None;
            return self.acknowledge_snapshot(from, install.index, cx);
        }

        // Until the snapshot is complete, report how many bytes have arrived so that the leader resumes from there.
        let term = self.term;
        let index = install.index;
        let index_term = install.index_term;
        let done = install.done;
        if !self.append_chunk(from, install) || !done {
            let offset = self.incoming.as_ref().map_or(0, |incoming| incoming.text.len());
            return cx.out.send(from, Message::InstallResponse(InstallResponse { term, index, offset }));
        }

        // The last chunk has arrived.
        let text = self.incoming.take().map_or_else(String::new, |incoming| incoming.text);
        match parse_state::<S>(&text) {
            Ok(state) if state.index == index && state.term == index_term => {
                self.install(state, text, cx);
                self.acknowledge_snapshot(from, index, cx);
            }
            Ok(_) => cx.reject(format!("install from {from}: index or term differs from the message")),
            Err(reason) => cx.reject(format!("install from {from}: {reason}")),
        }
    }

    /// Appends a chunk to the incoming snapshot. Returns false if it is not the next chunk, or if the snapshot would
    /// become too large.
    fn append_chunk(&mut self, from: NodeId, install: InstallSnapshot) -> bool {
        let InstallSnapshot { term, index, offset, data, .. } = install;
        // Chunks from different snapshots must not be mixed, so start over if this chunk belongs to another one.
        let is_same = |incoming: &IncomingSnapshot| {
            (incoming.from, incoming.term, incoming.index) == (from, term, index)
        };
        if !self.incoming.as_ref().is_some_and(is_same) {
            self.incoming = Some(IncomingSnapshot { from, term, index, text: String::new() });
        }

        match &mut self.incoming {
            Some(incoming) if incoming.text.len() == offset && offset + data.len() <= MAX_SNAPSHOT_BYTES => {
                incoming.text.push_str(&data);
                true
            }
            _ => false,
        }
    }

    fn acknowledge_snapshot(&self, to: NodeId, index: u64, cx: &mut Cx<'_, S>) {
        cx.out.send(
            to,
            Message::AppendResponse(AppendResponse { term: self.term, result: AppendResult::Match(index) }),
        );
    }

    /// Installs a leader's snapshot. If the log contains the snapshot's last entry, the entries after it are
    /// retained (§7).
    fn install(&mut self, state: RestoredState<S>, text: String, cx: &mut Cx<'_, S>) {
        let index = state.index;
        let term = state.term;
        cx.out.trace("install-snapshot", format!("{index}"));

        let has_last_entry = self.log.term(index) == Some(term);
        cx.sometimes(
            "an installed snapshot left later entries in the log",
            has_last_entry && self.log.last_index() > index,
        );
        if has_last_entry {
            self.log.compact(index);
        } else {
            self.log = Log::new(index, term);
        }
        self.log.restore_configuration(index, state.configuration);

        // A snapshot covers only committed and applied entries, so both indices advance to its last index.
        self.machine = S::restore(state.machine);
        self.sessions = state.sessions;
        self.commit_index = index;
        self.applied_index = index;
        self.snapshot = Snapshot { index, term, text: Arc::from(text) };
        self.store_snapshot(cx);
        self.complete_from_sessions(cx);
    }

    /// Responds to this node's clients whose commands are covered by an installed snapshot.
    fn complete_from_sessions(&mut self, cx: &mut Cx<'_, S>) {
        let responses = self.sessions.responses(self.gateway.session()).to_vec();
        cx.sometimes("clients were answered from an installed snapshot", !responses.is_empty());
        for (seq, response) in responses {
            self.gateway.complete(seq, Outcome::Response(response), cx);
        }
    }
}

/// Returns the offset at which a chunk ends: the first character boundary at or after `min_end`.
fn chunk_end(text: &str, min_end: usize) -> usize {
    text.ceil_char_boundary(min_end)
}
