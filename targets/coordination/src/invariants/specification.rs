//! The service's sequential specification (ZooKeeper §2.1, §2.2), written for clarity rather than speed. It
//! shares no state or logic with the [`Tree`] apart from path syntax, and omits the limits on sessions and
//! watches.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::ErrorCode::{
    self, KeyAlreadyExists, KeyDoesNotExist, MalformedRequest, PreconditionFailed, SessionExpired,
};
use ordalia_node::Value;
use ordalia_raft::StateMachine;
use ordalia_vocabulary::coordination::{
    CoordinationResponse as Response, CreateMode, Event, SessionNumber, Stat, WatchEventType, WatchMode,
    WriteOp, Zxid,
};
use serde::Serialize;

use crate::Tree;
use crate::tree::command::{Action, Query, Reply, View, Writer};
use crate::tree::path;

/// A reply without the text of a refusal.
pub(crate) type Outcome = Result<Response, ErrorCode>;

/// Whether a reply of the service is the specified one.
pub(crate) fn agrees(reply: &Reply, expected: &Outcome) -> bool {
    reply.as_ref().map_err(|refusal| &refusal.code) == expected.as_ref()
}

/// The state of the service according to its specification.
#[derive(Debug)]
pub(crate) struct Specification {
    zxid: Zxid,
    nodes: BTreeMap<String, Node>,
    sessions: BTreeMap<SessionNumber, Session>,
    /// The notices of the last command.
    pub notices: Notices,
}

/// What a command means for the member's tracker of sessions, for waiting requests, and for the events that it pushes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Notices {
    pub opened: Vec<SessionNumber>,
    pub ended: Vec<SessionNumber>,
    pub with_events: BTreeSet<SessionNumber>,
    pub changed_paths: Vec<String>,
}

#[derive(Clone, Debug)]
struct Node {
    value: Value,
    stat: Stat,
    next_sequence: u64,
}

#[derive(Debug, Default)]
struct Session {
    timeout_ms: u64,
    watches: Vec<(String, View, WatchMode)>,
    events: u64,
    unacknowledged: Vec<Event>,
    last_write: Option<(u64, Outcome)>,
}

impl Node {
    fn new(value: &Value, zxid: Zxid, owner: Option<SessionNumber>) -> Self {
        let stat = Stat { version: 0, children_version: 0, created: zxid, modified: zxid, owner };
        Self { value: value.clone(), stat, next_sequence: 0 }
    }
}

impl Default for Specification {
    fn default() -> Self {
        let nodes = [("/".to_owned(), Node::new(&Value::Null, 0, None))].into();
        Self { zxid: 0, nodes, sessions: BTreeMap::new(), notices: Notices::default() }
    }
}

impl Specification {
    /// Executes a command.
    pub fn apply(&mut self, action: &Action) -> Outcome {
        self.notices = Notices::default();
        match action {
            Action::Open(timeout_ms) => {
                self.zxid += 1;
                self.sessions.insert(self.zxid, Session { timeout_ms: *timeout_ms, ..Session::default() });
                self.notices.opened.push(self.zxid);
                Ok(Response::SessionOpened { session: self.zxid })
            }
            Action::Close(session) | Action::Expire { session, .. } => self.end(*session),
            Action::Acknowledge(session, number) => {
                self.session(*session)?.unacknowledged.retain(|event| event.number > *number);
                Ok(Response::Alive { events: Vec::new() })
            }
            Action::Write(op, writer) => self.once(*writer, |draft| draft.write(op, writer.session)),
            Action::Multi(ops, writer) => self.once(*writer, |draft| {
                let results = ops.iter().map(|op| draft.write(op, writer.session));
                Ok(Response::MultiDone { results: results.collect::<Result<_, _>>()? })
            }),
            Action::Put(path, value) => self.atomically(|draft| draft.put(path, value)),
            Action::Swap(path, from, to, create) => match self.nodes.get(path) {
                Some(node) if node.value != *from => Err(PreconditionFailed),
                None if !create => Err(KeyDoesNotExist),
                _ => self.atomically(|draft| draft.put(path, to)),
            },
            Action::Watch { session, path, view, mode } => {
                self.session(*session)?;
                let seen = self.read(*view, path)?;
                let watch = (path.clone(), *view, *mode);
                let watches = &mut self.session(*session)?.watches;
                watches.retain(|other| *other != watch);
                watches.push(watch);
                Ok(seen)
            }
            Action::Unwatch(session, path) => {
                self.session(*session)?.watches.retain(|(watched, ..)| watched != path);
                Ok(Response::Unwatched)
            }
        }
    }

    fn session(&mut self, session: SessionNumber) -> Result<&mut Session, ErrorCode> {
        self.sessions.get_mut(&session).ok_or(SessionExpired)
    }

    fn end(&mut self, session: SessionNumber) -> Outcome {
        self.sessions.remove(&session).ok_or(SessionExpired)?;
        self.notices.ended.push(session);
        let zxid = self.zxid + 1;
        let outcome = self.atomically(|draft| {
            let mut owned = draft.before.iter().filter(|(_, node)| node.stat.owner == Some(session));
            owned.try_for_each(|(path, _)| draft.remove(path, None)).map(|()| Response::SessionClosed)
        });
        self.zxid = zxid;
        outcome
    }

    /// A numbered write that is repeated gets its first outcome.
    fn once(&mut self, writer: Writer, write: impl FnOnce(&mut Draft<'_>) -> Outcome) -> Outcome {
        writer.session.map(|session| self.session(session)).transpose()?;
        let Some(seq) = writer.seq else { return self.atomically(write) };
        let session = writer.session.ok_or(MalformedRequest)?;
        let outcome = match &self.session(session)?.last_write {
            Some((last, _)) if *last > seq => return Err(MalformedRequest),
            Some((last, outcome)) if *last == seq => outcome.clone(),
            _ => self.atomically(write),
        };
        self.session(session)?.last_write = Some((seq, outcome.clone()));
        outcome
    }

    fn atomically(&mut self, write: impl FnOnce(&mut Draft<'_>) -> Outcome) -> Outcome {
        let zxid = self.zxid + 1;
        let written = BTreeMap::new();
        let changes = Vec::new();
        let mut draft = Draft { before: &self.nodes, zxid, written, changes };
        let response = write(&mut draft)?;
        let Draft { written, changes, .. } = draft;
        for (path, node) in written {
            match node {
                Some(node) => self.nodes.insert(path, node),
                None => self.nodes.remove(&path),
            };
        }
        for change in changes {
            self.zxid = zxid;
            let notified = self
                .sessions
                .iter_mut()
                .filter_map(|(number, session)| session.notify(&change).then_some(*number));
            self.notices.with_events.extend(notified);
            self.notices
                .changed_paths
                .extend((change.what != WatchEventType::Children).then_some(change.path));
        }
        Ok(response)
    }

    fn read(&self, view: View, path: &str) -> Outcome {
        check_syntax(path)?;
        match (view, self.nodes.get(path)) {
            (View::Existence, node) => Ok(Response::Existence { stat: node.map(|node| node.stat) }),
            (_, None) => Err(KeyDoesNotExist),
            (View::Data, Some(node)) => Ok(Response::Got { value: node.value.clone(), stat: node.stat }),
            (View::Children, Some(node)) => {
                let names = children(&self.nodes, path).map(|(_, name)| name.to_owned()).collect();
                Ok(Response::Listing { names, stat: node.stat })
            }
        }
    }

    /// Returns the number of nodes and sessions, which determines the cost of [`compare`](Self::compare).
    pub fn size(&self) -> u64 {
        (self.nodes.len() + self.sessions.len()) as u64
    }

    /// Compares a tree's client-visible state with the specification.
    ///
    /// # Errors
    /// Fails with a description of the first difference.
    pub(crate) fn compare(&self, tree: &Tree) -> Result<(), String> {
        let watched =
            |session: &Session| session.watches.iter().map(|(path, ..)| path).collect::<BTreeSet<_>>().len();
        same("the zxid", &tree.zxid(), &self.zxid)?;
        same("the number of nodes", &tree.node_count(), &self.nodes.len())?;
        same("the number of watches", &tree.watch_count(), &self.sessions.values().map(watched).sum())?;
        same("the number of sessions", &tree.sessions().len(), &self.sessions.len())?;
        for (path, view) in self.nodes.keys().flat_map(|path| [(path, View::Data), (path, View::Children)]) {
            let found = tree.query(&Query::Read(view, path.clone())).map_err(|refusal| refusal.code);
            let expected = self.read(view, path);
            if found != expected {
                let [found, expected] =
                    [found, expected].map(|result| outcome(result.as_ref().map_err(|code| *code)));
                return Err(format!("a read of {path} returns {found}, not {expected}"));
            }
        }
        self.sessions.iter().try_for_each(|(number, session)| {
            session.compare(*number, tree).map_err(|difference| format!("in session {number} {difference}"))
        })
    }
}

impl Session {
    /// One event for a change, however many watches it fires. False if it fires none.
    fn notify(&mut self, change: &Event) -> bool {
        let fires = |(path, view, mode): &(String, View, WatchMode)| {
            let is_its_kind = (*view == View::Children) == (change.what == WatchEventType::Children);
            *path == change.path
                && (is_its_kind || change.what == WatchEventType::Removed || *mode == WatchMode::Persistent)
        };
        let is_fired = self.watches.iter().any(fires);
        if is_fired {
            self.events += 1;
            self.unacknowledged.push(Event { number: self.events, ..change.clone() });
            self.watches.retain(|watch| watch.2 == WatchMode::Persistent || !fires(watch));
        }
        is_fired
    }

    fn compare(&self, number: SessionNumber, tree: &Tree) -> Result<(), String> {
        let ends = self.unacknowledged.first().map(|first| (first.number, self.events));
        same("the number of events", &tree.unacknowledged_count(number), &self.unacknowledged.len())?;
        let is_confirmed = tree.query(&Query::Heartbeat(number, self.events)).is_ok();
        same("whether heartbeats are confirmed", &is_confirmed, &!tree.closing().contains(&number))?;
        same("the timeout", &tree.timeout_ms(number), &Some(self.timeout_ms))?;
        same("the range of unacknowledged events", &tree.unacknowledged(number), &ends)?;
        same("the list of events", &tree.events_after(number, 0).unwrap_or_default(), &self.unacknowledged)?;
        same("the list after the last event", &tree.events_after(number, self.events), &Some(Vec::new()))
    }
}

pub(super) fn same<T: PartialEq + Serialize>(what: &str, found: &T, expected: &T) -> Result<(), String> {
    if found == expected {
        Ok(())
    } else {
        Err(format!("{what} is {}, not {}", shown(found), shown(expected)))
    }
}

/// A value as JSON, in the form in which clients see it.
pub(super) fn shown(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

/// Formats a response as JSON, or a rejection as its error name.
pub(super) fn outcome<T: Serialize>(result: Result<&T, ErrorCode>) -> String {
    result.map_or_else(|code| format!("the error {}", code.name()), shown)
}

fn check_syntax(path: &str) -> Result<(), ErrorCode> {
    path::check(path).map_err(|refusal| refusal.code)
}

/// The paths and names of the children of a node.
fn children<'a, T>(nodes: &'a BTreeMap<String, T>, path: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let prefix = format!("{}/", path.trim_end_matches('/'));
    let below = nodes
        .range(prefix.clone()..)
        .map_while(move |(path, _)| Some((&**path, path.strip_prefix(&prefix)?)));
    below.filter(|(_, name)| !name.is_empty() && !name.contains('/'))
}

/// The writes of one command, which count only if all succeed.
struct Draft<'a> {
    before: &'a BTreeMap<String, Node>,
    zxid: Zxid,
    /// The nodes that were written, by path; `None` for a node that is removed.
    written: BTreeMap<String, Option<Node>>,
    /// The events for watches, without their numbers.
    changes: Vec<Event>,
}

impl Draft<'_> {
    fn get(&self, path: &str) -> Option<&Node> {
        self.written.get(path).map_or_else(|| self.before.get(path), Option::as_ref)
    }

    /// A node that must exist, with this version if one is given.
    fn expect(&self, path: &str, version: Option<u64>) -> Result<Node, ErrorCode> {
        check_syntax(path)?;
        let node = self.get(path).ok_or(KeyDoesNotExist)?;
        version
            .is_none_or(|version| version == node.stat.version)
            .then(|| node.clone())
            .ok_or(PreconditionFailed)
    }

    fn change(&mut self, path: &str, what: WatchEventType, node: Option<Node>) {
        let version_of =
            |stat: Stat| if what == WatchEventType::Children { stat.children_version } else { stat.version };
        let version = node.as_ref().map(|node| version_of(node.stat));
        self.changes.push(Event { number: 0, zxid: self.zxid, path: path.to_owned(), what, version });
        self.written.insert(path.to_owned(), node);
    }

    fn change_children(&mut self, path: &str, mut parent: Node) {
        parent.stat.children_version += 1;
        self.change(path, WatchEventType::Children, Some(parent));
    }

    fn write(&mut self, op: &WriteOp, session: Option<SessionNumber>) -> Outcome {
        match op {
            WriteOp::Create { path, value, mode } => self.create(path, value, *mode, session),
            WriteOp::Set { path, value, version } => self.set(path, value, *version),
            WriteOp::Remove { path, version } => self.remove(path, *version).map(|()| Response::Removed),
            WriteOp::Check { path, version } => self.expect(path, *version).map(|_| Response::Checked),
        }
    }

    fn create(
        &mut self,
        path: &str,
        value: &Value,
        mode: CreateMode,
        session: Option<SessionNumber>,
    ) -> Outcome {
        let owner = if mode.is_ephemeral() { Some(session.ok_or(MalformedRequest)?) } else { None };
        if !mode.is_sequential() {
            check_syntax(path)?;
        }
        let above = path::split(path).map_or("/", |(above, _)| above);
        let mut parent = self.get(above).ok_or(KeyDoesNotExist)?.clone();
        let mut name = path.to_owned();
        while mode.is_sequential() && (name == path || self.get(&name).is_some()) {
            name = format!("{path}{:010}", parent.next_sequence);
            parent.next_sequence += 1;
        }
        check_syntax(&name)?;
        if self.get(&name).is_some() {
            return Err(KeyAlreadyExists);
        }
        if parent.stat.owner.is_some() {
            return Err(MalformedRequest);
        }
        let node = Node::new(value, self.zxid, owner);
        let stat = node.stat;
        self.change(&name, WatchEventType::Created, Some(node));
        self.change_children(above, parent);
        Ok(Response::Created { path: name, stat })
    }

    fn set(&mut self, path: &str, value: &Value, version: Option<u64>) -> Outcome {
        let node = self.expect(path, version)?;
        let stat = Stat { version: node.stat.version + 1, modified: self.zxid, ..node.stat };
        self.change(path, WatchEventType::Changed, Some(Node { value: value.clone(), stat, ..node }));
        Ok(Response::SetDone { stat })
    }

    fn remove(&mut self, path: &str, version: Option<u64>) -> Result<(), ErrorCode> {
        self.expect(path, version)?;
        let (above, _) = path::split(path).ok_or(MalformedRequest)?;
        let exists = |(child, _): (&str, &str)| self.get(child).is_some();
        if children(self.before, path).chain(children(&self.written, path)).any(exists) {
            return Err(PreconditionFailed);
        }
        self.change(path, WatchEventType::Removed, None);
        self.change_children(above, self.expect(above, None)?);
        Ok(())
    }

    /// Sets a node, or creates it with the missing nodes above it.
    fn put(&mut self, path: &str, value: &Value) -> Outcome {
        check_syntax(path)?;
        if self.get(path).is_some() {
            return self.set(path, value, None);
        }
        if let Some((above, _)) = path::split(path).filter(|(above, _)| self.get(above).is_none()) {
            self.put(above, &Value::Null)?;
        }
        self.create(path, value, CreateMode::Persistent, None)?;
        Ok(Response::SetDone { stat: self.expect(path, None)?.stat })
    }
}
