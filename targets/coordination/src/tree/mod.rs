//! The replicated state: the node tree, sessions and watches.
//!
//! Each command that modifies the state is assigned the next *zxid*; a rejected command has no zxid and no
//! effect. Watches and their events are part of the state, so any member can send a client the events that it
//! missed. A read sets its watch in the same command, so no change can occur between the two.
//!
//! Every member applies every command, so a command's cost is kept logarithmic in the number of nodes.

mod audit;
pub mod command;
mod nodes;
pub mod path;
mod sessions;
mod snapshot;
#[cfg(test)]
mod tests;
mod watches;
mod weight;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use command::{Action, Command, Query, Reply, View, Writer};
pub use nodes::NodeChange;
use nodes::{Edits, Nodes};
use ordalia_node::{ErrorCode, ErrorReply, Value};
use ordalia_raft::StateMachine;
use ordalia_vocabulary::coordination::{
    CoordinationResponse, CreateMode, Event, SessionNumber, WatchEventType, WatchMode, WriteOp, Zxid,
};
pub(crate) use sessions::MAX_OUTBOX;
pub use sessions::{Changes, EndedSession, TIMEOUTS_MS};
use sessions::{LastWrite, MAX_SESSIONS, MAX_WATCHES, Session};
pub use snapshot::Snapshot;
use watches::Watches;

use crate::bugs::{Bug, Bugs};

/// The state machine of the service: its nodes, sessions and watches.
#[derive(Clone, Debug, Default)]
pub struct Tree {
    zxid: Zxid,
    nodes: Nodes,
    sessions: BTreeMap<SessionNumber, Session>,
    watches: Watches,
    /// Not replicated: the changes that this member has not processed yet.
    changes: Changes,
    /// Not replicated: the sessions that this node, as leader, has proposed to close. It stops acknowledging
    /// their heartbeats; otherwise a session could end less than one timeout after its last acknowledged
    /// heartbeat.
    closing: BTreeSet<SessionNumber>,
    /// Not replicated: the defects planted in the current command.
    bugs: Bugs,
}

/// Compares the replicated state only.
impl PartialEq for Tree {
    fn eq(&self, other: &Self) -> bool {
        self.zxid == other.zxid
            && self.nodes == other.nodes
            && self.sessions == other.sessions
            && self.watches == other.watches
    }
}

pub(crate) fn refuse<T>(code: ErrorCode, text: impl Into<String>) -> Result<T, ErrorReply> {
    Err(ErrorReply::new(code, text))
}

pub(crate) fn expired(session: SessionNumber) -> ErrorReply {
    ErrorReply::new(ErrorCode::SessionExpired, format!("session {session} is unknown or has ended"))
}

impl Tree {
    /// Returns the last zxid.
    pub fn zxid(&self) -> Zxid {
        self.zxid
    }

    /// Returns the number of nodes, including the root.
    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the number of watched paths, summed over all sessions.
    pub fn watch_count(&self) -> usize {
        self.watches.len()
    }

    /// Iterates over the sessions in order, with their timeouts in ms.
    pub fn sessions(&self) -> impl ExactSizeIterator<Item = (SessionNumber, u64)> {
        self.sessions.iter().map(|(session, state)| (*session, state.timeout_ms))
    }

    /// Returns a live session's timeout in ms.
    pub fn timeout_ms(&self, session: SessionNumber) -> Option<u64> {
        self.sessions.get(&session).map(|session| session.timeout_ms)
    }

    /// Returns a live session's events after the given event number.
    pub fn events_after(&self, session: SessionNumber, number: u64) -> Option<Vec<Event>> {
        self.sessions.get(&session).map(|session| session.events_after(number))
    }

    /// Returns the numbers of a session's first and last unacknowledged events.
    pub fn unacknowledged(&self, session: SessionNumber) -> Option<(u64, u64)> {
        let outbox = &self.sessions.get(&session)?.outbox;
        Some((outbox.front()?.number, outbox.back()?.number))
    }

    /// The number of events that a session has not acknowledged.
    pub(crate) fn unacknowledged_count(&self, session: SessionNumber) -> usize {
        self.sessions.get(&session).map_or(0, |session| session.outbox.len())
    }

    /// Takes the changes since the last call.
    pub(crate) fn take_changes(&mut self) -> Changes {
        std::mem::take(&mut self.changes)
    }

    /// Confirms no more heartbeats of this session.
    pub(crate) fn set_closing(&mut self, session: SessionNumber) {
        self.closing.insert(session);
    }

    /// Confirms heartbeats of all sessions again, because this node's term as the leader ended or began.
    pub(crate) fn clear_closing(&mut self) {
        self.closing.clear();
    }

    fn execute(&mut self, action: &Action) -> Reply {
        match action {
            Action::Open(timeout_ms) => self.open(*timeout_ms),
            Action::Close(session) => self.end(*session, None),
            Action::Expire { session, leader_since } => self.end(*session, Some(*leader_since)),
            Action::Acknowledge(session, number) => {
                let Some(session) = self.sessions.get_mut(session) else { return Err(expired(*session)) };
                session.acknowledge(*number);
                Ok(CoordinationResponse::Alive { events: Vec::new() })
            }
            Action::Write(op, writer) => {
                self.once(*writer, |tree, edits| tree.write(op, writer.session, edits))
            }
            Action::Multi(ops, writer) => {
                self.once(*writer, |tree, edits| tree.multi(ops, writer.session, edits))
            }
            Action::Put(path, value) => self.edit(|tree, edits| tree.put(path, value, edits)),
            Action::Swap(path, from, to, create) => {
                self.edit(|tree, edits| tree.swap(path, from, to, *create, edits))
            }
            Action::Watch { session, path, view, mode } => self.watch(*session, path, *view, *mode),
            Action::Unwatch(session, path) => {
                let Some(state) = self.sessions.get_mut(session) else { return Err(expired(*session)) };
                state.watched.remove(path);
                self.watches.remove(*session, path);
                Ok(CoordinationResponse::Unwatched)
            }
        }
    }

    fn open(&mut self, timeout_ms: u64) -> Reply {
        if !TIMEOUTS_MS.contains(&timeout_ms) {
            let text = format!("timeout_ms: expected 200 to 600000, found {timeout_ms}");
            return refuse(ErrorCode::MalformedRequest, text);
        }
        if self.sessions.len() >= MAX_SESSIONS {
            return refuse(ErrorCode::TemporarilyUnavailable, "there are too many sessions");
        }
        self.zxid = self.zxid.saturating_add(1);
        self.sessions.insert(self.zxid, Session::new(timeout_ms));
        self.changes.opened.push(self.zxid);
        Ok(CoordinationResponse::SessionOpened { session: self.zxid })
    }

    /// Ends a session. `leader_since` is only given if the leader expires it.
    fn end(&mut self, session: SessionNumber, leader_since: Option<Zxid>) -> Reply {
        let Some(ended) = self.sessions.remove(&session) else { return Err(expired(session)) };
        self.closing.remove(&session);
        if !ended.owned.is_empty() {
            self.changes.reachable("ephemeral nodes went with their session");
        }
        if !ended.watched.is_empty() {
            self.changes.reachable("watches went with their session");
        }
        for path in &ended.watched {
            self.watches.remove(session, path);
        }
        let mut edits = Edits::default();
        for path in &ended.owned {
            let created = self.nodes.get(path).map_or(0, |node| node.stat.created);
            let is_spared =
                self.bugs.has(Bug::EphemeralLeak) && leader_since.is_some_and(|from| created <= from);
            if !is_spared {
                // Without a planted defect it cannot fail: the node exists and has no children.
                let _ = self.nodes.remove(path, None, &mut edits);
            }
        }
        self.zxid = self.zxid.saturating_add(1);
        let zxid = self.zxid;
        let is_expired = leader_since.is_some();
        self.changes.ended.push(EndedSession { session, zxid, last_event: ended.last_event, is_expired });
        self.settle(edits);
        Ok(CoordinationResponse::SessionClosed)
    }

    /// Executes a session's write once, however often it is proposed.
    fn once(&mut self, writer: Writer, write: impl FnOnce(&mut Self, &mut Edits) -> Reply) -> Reply {
        let Writer { session: Some(session), seq } = writer else {
            return match writer.seq {
                Some(_) => refuse(
                    ErrorCode::MalformedRequest,
                    "seq: it is a number within a session, expected a session",
                ),
                None => self.edit(write),
            };
        };
        let Some(state) = self.sessions.get(&session) else { return Err(expired(session)) };
        let Some(seq) = seq else { return self.edit(write) };
        match &state.last_write {
            Some(last) if last.seq == seq => {
                self.changes.reachable("a repeated write got its first answer");
                return last.reply.clone();
            }
            Some(last) if last.seq > seq => {
                let text = format!("seq: expected a number greater than {}, found {seq}", last.seq);
                return refuse(ErrorCode::MalformedRequest, text);
            }
            _ => {}
        }
        let reply = self.edit(write);
        if let Some(state) = self.sessions.get_mut(&session) {
            state.last_write = Some(LastWrite { seq, reply: reply.clone() });
        }
        reply
    }

    /// Executes a write completely or not at all.
    fn edit(&mut self, write: impl FnOnce(&mut Self, &mut Edits) -> Reply) -> Reply {
        let mut edits = Edits::default();
        let reply = write(self, &mut edits);
        match &reply {
            Err(_) => {
                if !edits.touched.is_empty() {
                    self.changes.reachable("a multi failed half-way and was undone");
                }
                self.nodes.undo(edits);
            }
            // A command with only checks changes nothing.
            Ok(_) if edits.touched.is_empty() => {}
            Ok(_) => {
                self.zxid = self.zxid.saturating_add(1);
                self.settle(edits);
            }
        }
        reply
    }

    /// The zxid of the current command.
    fn next_zxid(&self) -> Zxid {
        self.zxid.saturating_add(1)
    }

    fn write(&mut self, op: &WriteOp, session: Option<SessionNumber>, edits: &mut Edits) -> Reply {
        let zxid = self.next_zxid();
        match op {
            WriteOp::Create { path, value, mode, .. } => self.create(path, value, *mode, session, edits),
            WriteOp::Set { path, value, version } => {
                let stat = self.nodes.set(path, value, *version, zxid, edits)?;
                Ok(CoordinationResponse::SetDone { stat })
            }
            WriteOp::Remove { path, version } => {
                self.nodes.remove(path, *version, edits)?;
                Ok(CoordinationResponse::Removed)
            }
            WriteOp::Check { path, version } => {
                self.nodes.check(path, *version)?;
                Ok(CoordinationResponse::Checked)
            }
        }
    }

    fn create(
        &mut self,
        path: &str,
        value: &Value,
        mode: CreateMode,
        session: Option<SessionNumber>,
        edits: &mut Edits,
    ) -> Reply {
        if mode.is_ephemeral() && session.is_none() {
            let text = "session: an ephemeral node needs one";
            return refuse(ErrorCode::MalformedRequest, text);
        }
        if mode.is_sequential() && self.bugs.has(Bug::SequenceReused) {
            self.nodes.count_siblings(path);
        }
        let zxid = self.next_zxid();
        let path = self.nodes.create(path, value, mode, session, zxid, edits)?;
        let stat = self.nodes.find(&path)?.stat;
        Ok(CoordinationResponse::Created { path, stat })
    }

    fn multi(&mut self, ops: &[WriteOp], session: Option<SessionNumber>, edits: &mut Edits) -> Reply {
        let mut results = Vec::with_capacity(ops.len());
        for (index, op) in ops.iter().enumerate() {
            let result = match op {
                WriteOp::Set { path, value, .. } if self.bugs.has(Bug::VersionIgnored) => {
                    let stat = self.nodes.set(path, value, None, self.next_zxid(), edits);
                    stat.map(|stat| CoordinationResponse::SetDone { stat })
                }
                _ => self.write(op, session, edits),
            };
            if result.is_err() && self.bugs.has(Bug::HalfMulti) {
                self.zxid = self.next_zxid();
                self.settle(std::mem::take(edits));
            }
            results.push(result.map_err(|refusal| {
                let text = format!("operation {index} of the multi: {}", refusal.text);
                ErrorReply::new(refusal.code, text)
            })?);
        }
        Ok(CoordinationResponse::MultiDone { results })
    }

    fn put(&mut self, path: &str, value: &Value, edits: &mut Edits) -> Reply {
        path::check(path)?;
        if self.nodes.get(path).is_some() {
            let stat = self.nodes.set(path, value, None, self.next_zxid(), edits)?;
            return Ok(CoordinationResponse::SetDone { stat });
        }
        let zxid = self.next_zxid();
        for above in path::down_to(path).filter(|above| *above != path) {
            if self.nodes.get(above).is_none() {
                self.nodes.create(above, &Value::Null, CreateMode::Persistent, None, zxid, edits)?;
            }
        }
        self.nodes.create(path, value, CreateMode::Persistent, None, zxid, edits)?;
        Ok(CoordinationResponse::SetDone { stat: self.nodes.find(path)?.stat })
    }

    fn swap(&mut self, path: &str, from: &Value, to: &Value, create: bool, edits: &mut Edits) -> Reply {
        match self.nodes.find(path) {
            Ok(node) if node.value == *from => {}
            Ok(node) => {
                return refuse(ErrorCode::PreconditionFailed, format!("the value is {}", node.value));
            }
            Err(refusal) if create && refusal.code == ErrorCode::KeyDoesNotExist => {}
            Err(refusal) => return Err(refusal),
        }
        self.put(path, to, edits)
    }

    fn watch(&mut self, session: SessionNumber, path: &str, view: View, mode: WatchMode) -> Reply {
        let Some(state) = self.sessions.get_mut(&session) else { return Err(expired(session)) };
        path::check(path)?;
        if state.watched.len() >= MAX_WATCHES && !state.watched.contains(path) {
            return refuse(ErrorCode::TemporarilyUnavailable, "the session has too many watches");
        }
        let seen = read(&self.nodes, view, path)?;
        state.watched.insert(path.to_owned());
        if mode == WatchMode::Once && self.bugs.has(Bug::WatchReplaced) {
            self.watches.remove(session, path);
        }
        self.watches.set(session, path, view, mode);
        Ok(seen)
    }

    /// Updates the owners of ephemeral nodes, and fires the watches.
    fn settle(&mut self, edits: Edits) {
        for touched in edits.touched {
            if let Some(session) = touched.owner.and_then(|owner| self.sessions.get_mut(&owner)) {
                match touched.what {
                    WatchEventType::Created => {
                        session.owned.insert(touched.path.clone());
                    }
                    WatchEventType::Removed if !self.bugs.has(Bug::OldOwner) => {
                        session.owned.remove(&touched.path);
                    }
                    _ => {}
                }
            }
            self.notify(&touched.path, touched.what, touched.version);
            if touched.what != WatchEventType::Changed
                && let Some((parent, _)) = path::split(&touched.path)
            {
                self.notify(parent, WatchEventType::Children, Some(touched.siblings));
            }
            self.changes.touched.push((self.zxid, touched));
        }
    }

    fn notify(&mut self, path: &str, what: WatchEventType, version: Option<u64>) {
        let is_forgotten = what == WatchEventType::Removed && self.bugs.has(Bug::WatchRemoved);
        for (session, is_spent) in self.watches.fire(path, what) {
            if is_forgotten {
                self.watches.remove(session, path);
            }
            let Some(state) = self.sessions.get_mut(&session) else { continue };
            if is_spent || is_forgotten {
                state.watched.remove(path);
            }
            state.last_event = state.last_event.saturating_add(1);
            let number = state.last_event;
            let event = Event { number, zxid: self.zxid, path: path.to_owned(), what, version };
            state.outbox.push_back(event);
            self.changes.notified.insert(session);
        }
    }

    fn heartbeat(&self, session: SessionNumber, seen: u64) -> Reply {
        if self.closing.contains(&session) {
            let text = format!("session {session} is about to expire");
            return refuse(ErrorCode::TemporarilyUnavailable, text);
        }
        let events = self.events_after(session, seen).ok_or_else(|| expired(session))?;
        Ok(CoordinationResponse::Alive { events })
    }
}

fn read(nodes: &Nodes, view: View, path: &str) -> Reply {
    if view == View::Existence {
        path::check(path)?;
        return Ok(CoordinationResponse::Existence { stat: nodes.get(path).map(|node| node.stat) });
    }
    let node = nodes.find(path)?;
    Ok(match view {
        View::Children => {
            let names = node.children.iter().cloned().collect();
            CoordinationResponse::Listing { names, stat: node.stat }
        }
        _ => CoordinationResponse::Got { value: node.value.clone(), stat: node.stat },
    })
}

impl StateMachine for Tree {
    type Command = Command;
    type Query = Query;
    type Response = Reply;
    type Snapshot = Snapshot;

    fn apply(&mut self, command: &Command) -> Reply {
        self.bugs = command.bugs;
        self.execute(&command.action)
    }

    const REPORTS_READS: bool = true;

    fn needs_leader(query: &Query) -> bool {
        matches!(query, Query::Heartbeat(..) | Query::Zxid)
    }

    fn query(&self, query: &Query) -> Reply {
        match query {
            Query::Read(view, path) => read(&self.nodes, *view, path),
            Query::Heartbeat(session, seen) => self.heartbeat(*session, *seen),
            Query::Zxid => Ok(CoordinationResponse::Synced { zxid: self.zxid }),
        }
    }

    fn snapshot(&self) -> Cow<'_, Snapshot> {
        Cow::Owned(snapshot::take(self))
    }

    fn restore(snapshot: Snapshot) -> Self {
        snapshot::restore(snapshot)
    }

    fn fingerprint(&self) -> u64 {
        let sizes = [self.node_count(), self.sessions.len(), self.watch_count()];
        sizes.into_iter().fold(self.zxid, |all, size| all.rotate_left(16) ^ size as u64)
    }

    fn weight(command: &Command) -> usize {
        weight::weigh(command)
    }
}
