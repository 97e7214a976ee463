//! An I/O-free ensemble member that nodes can embed.
//!
//! Any member accepts requests from clients and other nodes and forwards them to the leader. The member that
//! received a session's last heartbeat pushes watch events as soon as it applies them. This is fast but
//! unreliable, so the next heartbeat response redelivers any lost events.

mod ask;
mod duplicates;
mod session_tracker;
mod waiting;

use std::collections::BTreeMap;
use std::convert::identity;
use std::time::Duration;

use ask::{Form, Plan};
use duplicates::Duplicates;
use ordalia_node::{
    EffectTypes, Effects, Env, ErrorCode, ErrorReply, NodeId, RecoveredState, RequestHandle, StartError,
    Status, Time, Value,
};
use ordalia_raft::message::{Op, Outcome};
use ordalia_raft::{Cx, Event as RaftEvent, Raft, Settings as RaftSettings};
use ordalia_vocabulary::coordination::{
    CoordinationRequest, CoordinationResponse, Event, SessionNumber, WatchEventType,
};
use ordalia_vocabulary::kv::KvResponse;
use ordalia_vocabulary::leader::LeaderResponse;
use session_tracker::SessionTracker;
use waiting::{Completion, WaitCondition, WaitQueue};

use crate::bugs::{Bug, Bugs};
use crate::tree::command::{Action, Command, Query, Reply};
use crate::tree::{Changes, EndedSession};
use crate::{Message, Request, ServiceResponse, Tree};

/// A record in a member's durable storage.
pub type Record = ordalia_raft::Record<Command>;

/// The interval at which the sessions are checked.
const TICK: Duration = Duration::from_millis(50);
/// How long a `sync` waits until this member has caught up.
const SYNC_TIMEOUT: Duration = Duration::from_secs(5);

/// A member's settings, which are identical across the ensemble.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The settings of the Raft core.
    pub core: RaftSettings,
    /// The bugs planted in the service itself.
    pub bugs: Bugs,
}

/// An ensemble member's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// A Raft timer.
    Raft(ordalia_raft::Timer),
    /// Checks the sessions and the waiting requests.
    Tick,
}

impl EffectTypes for Ensemble {
    type Message = Message;
    type Record = Record;
    type Timer = Timer;
    type Reply = ServiceResponse;
}

/// The sender of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requester {
    /// A client of this node.
    Client(RequestHandle),
    /// Another node, with its request number.
    Node(NodeId, u64),
    /// Another node that relays a request of its client.
    Relay(NodeId, u64),
}

/// The node to which a session's events are pushed.
#[derive(Clone, Copy, Debug)]
struct PushTarget {
    node: NodeId,
    /// The last event that was sent there.
    sent: u64,
    heartbeat: Time,
}

/// A member of the ensemble.
#[derive(Debug)]
pub struct Ensemble {
    raft: Raft<Tree>,
    /// The effects of the core; empty between steps.
    core: Effects<Raft<Tree>>,
    bugs: Bugs,
    /// The requests awaiting a response from the core.
    pending: BTreeMap<RequestHandle, (Requester, Form)>,
    last_handle: u64,
    tracker: SessionTracker,
    push_targets: BTreeMap<SessionNumber, PushTarget>,
    duplicates: Duplicates,
    waiting: WaitQueue,
    is_tick_set: bool,
    /// The last numbered write of each session at this member; only a planted defect uses it.
    remembered: BTreeMap<SessionNumber, (u64, Reply)>,
}

impl Ensemble {
    /// Starts a member, or restarts it from its storage. `others` are the other members.
    ///
    /// # Errors
    /// Fails if the storage is corrupt.
    pub fn start(
        id: NodeId,
        others: Vec<NodeId>,
        settings: &Settings,
        disk: RecoveredState<Record>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut core = Effects::<Raft<Tree>>::new();
        let now = env.now();
        let mut raft = Raft::start(id, others, settings.core.clone(), disk, &mut Cx::new(env, &mut core))?;
        raft.machine_mut().take_changes();
        let tracker = SessionTracker::new(now, raft.machine(), settings.bugs);
        let mut ensemble = Self {
            raft,
            core,
            bugs: settings.bugs,
            pending: BTreeMap::new(),
            last_handle: 0,
            tracker,
            push_targets: BTreeMap::new(),
            duplicates: Duplicates::default(),
            waiting: WaitQueue::default(),
            is_tick_set: false,
            remembered: BTreeMap::new(),
        };
        ensemble.settle(env, out);
        Ok(ensemble)
    }

    /// Returns the Raft core's state.
    pub fn raft(&self) -> &Raft<Tree> {
        &self.raft
    }

    /// Returns this member's applied copy of the tree.
    pub fn tree(&self) -> &Tree {
        self.raft.machine()
    }

    /// Checks the invariant that this member tracks timeouts for the correct sessions.
    pub(crate) fn audit_sessions(&self) -> Result<(), String> {
        self.tracker.audit(self.tree(), self.raft.is_leader())
    }

    /// Returns this member's role, term and leader.
    pub fn brief_status(&self) -> Status {
        self.raft.brief_status()
    }

    /// Returns this member's status.
    pub fn status(&self) -> Status {
        let mut status = self.raft.status();
        let tree = self.tree();
        let fields = [
            ("sessions", Value::from(tree.sessions().len())),
            ("watches", Value::from(tree.watch_count())),
            ("nodes", Value::from(tree.node_count())),
            ("zxid", Value::from(tree.zxid())),
        ];
        status.fields.extend(fields.map(|(name, value)| (name.to_owned(), value)));
        status
    }

    /// Handles a message from another node.
    pub fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Effects<Self>) {
        match message {
            Message::Raft(message) => self.step(RaftEvent::Message(from, message), env, out),
            Message::Ask { id, request } => {
                self.take(Requester::Node(from, id), Request::Coordination(request), env, out);
            }
            Message::Relay { id, request, incarnation }
                if !request.is_read_only() && incarnation != Some(self.raft.incarnation()) =>
            {
                out.send(from, Message::Incarnation { id, incarnation: self.raft.incarnation() });
            }
            Message::Relay { id, request, .. }
                if !request.is_read_only() && !self.duplicates.is_first(from, id) =>
            {
                env.reachable("a relayed write arrived twice");
            }
            Message::Relay { id, request, .. } => self.take(Requester::Relay(from, id), request, env, out),
            Message::Response { .. }
            | Message::Relayed { .. }
            | Message::Incarnation { .. }
            | Message::Events { .. } => {
                out.trace("reject-message", format!("{from} sent an answer to no request"));
            }
        }
    }

    /// Handles a client's request.
    pub fn on_request(
        &mut self,
        handle: RequestHandle,
        request: Request,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) {
        self.take(Requester::Client(handle), request, env, out);
    }

    /// Handles a timer that has fired.
    pub fn on_timer(&mut self, timer: Timer, env: &mut Env, out: &mut Effects<Self>) {
        match timer {
            Timer::Raft(timer) => self.step(RaftEvent::Timer(timer), env, out),
            Timer::Tick => {
                self.is_tick_set = false;
                self.tick(env, out);
            }
        }
    }

    fn take(&mut self, requester: Requester, request: Request, env: &mut Env, out: &mut Effects<Self>) {
        if let Some(reply) = self.short_cut(&request) {
            return respond(requester, ask::convert(Form::Plain, reply), out);
        }
        let (op, form) = match ask::plan(request, self.bugs) {
            Ok(Plan::Ask(op, form)) => (op, form),
            Ok(Plan::AwaitChange(path, ms)) => {
                let until = env.now() + Duration::from_millis(ms);
                return self.defer(requester, WaitCondition::Change(path), until, out);
            }
            Ok(Plan::Leader) => {
                let known = LeaderResponse::new(self.raft.leader(), self.raft.term());
                return respond(requester, known.map(ServiceResponse::Leader), out);
            }
            Err(refusal) => return respond(requester, Err(refusal), out),
        };
        let (op, form) = self.number(op, form);
        self.last_handle += 1;
        let handle = RequestHandle(self.last_handle);
        self.pending.insert(handle, (requester, form));
        self.step(RaftEvent::Request(handle, op), env, out);
    }

    /// Returns a response that bypasses the leader, which happens only with a planted bug.
    fn short_cut(&self, request: &Request) -> Option<Reply> {
        let Request::Coordination(request) = request else { return None };
        if let CoordinationRequest::Sync {} = request {
            let synced = CoordinationResponse::Synced { zxid: self.tree().zxid() };
            return self.bugs.has(Bug::StaleSync).then_some(Ok(synced));
        }
        let (CoordinationRequest::Create { seq, .. } | CoordinationRequest::Multi { seq, .. }) = request
        else {
            return None;
        };
        let (number, reply) = self.remembered.get(&request.session()?)?;
        (Some(*number) == *seq).then(|| reply.clone())
    }

    /// With a planted defect, keeps the number of a write at this member instead of in the log.
    fn number(&self, mut op: Op<Tree>, form: Form) -> (Op<Tree>, Form) {
        if self.bugs.has(Bug::DoubleCreate)
            && let Op::Command(command) = &mut op
            && let Action::Write(_, writer) | Action::Multi(_, writer) = &mut command.action
            && let (Some(session), Some(seq)) = (writer.session, writer.seq.take())
        {
            return (op, Form::Remembered(session, seq));
        }
        (op, form)
    }

    fn step(&mut self, event: RaftEvent<Tree>, env: &mut Env, out: &mut Effects<Self>) {
        self.raft.step(event, &mut Cx::new(env, &mut self.core));
        self.settle(env, out);
    }

    /// Proposes a command of the leader itself.
    fn propose(&mut self, action: Action, env: &mut Env) {
        let command = Command { action, bugs: self.bugs };
        self.raft.step(RaftEvent::Own(command), &mut Cx::new(env, &mut self.core));
    }

    /// Takes over the effects of the core, and processes what it has applied.
    fn settle(&mut self, env: &mut Env, out: &mut Effects<Self>) {
        self.tracker.advance(env.now());
        let term = self.raft.is_leader().then(|| self.raft.term());
        if self.tracker.set_term(term, self.raft.machine()) {
            self.raft.machine_mut().clear_closing();
            let has_sessions = self.tree().sessions().next().is_some();
            env.sometimes("a new leader took over open sessions", term.is_some() && has_sessions);
        }
        let mut received = BTreeMap::new();
        for query in self.raft.take_served() {
            if let Query::Heartbeat(session, seen) = query {
                self.tracker.on_heartbeat(session);
                received.insert(session, seen);
            }
        }
        let mut core = std::mem::take(&mut self.core);
        out.embed(&mut core, Message::Raft, identity, Timer::Raft, |out, handle, result| {
            self.on_outcome(handle, result, env, out);
        });
        self.on_changes(env, out);
        self.set_tick(out);
        self.discard_received(&received, env, out);
    }

    /// Proposes to discard the events that clients have received.
    fn discard_received(
        &mut self,
        received: &BTreeMap<SessionNumber, u64>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) {
        let mut is_proposed = false;
        for (session, seen) in received {
            let unacknowledged = self.raft.machine().unacknowledged(*session);
            if unacknowledged.is_some_and(|(first, _)| first <= *seen) {
                self.propose(Action::Acknowledge(*session, *seen), env);
                is_proposed = true;
            }
        }
        if is_proposed {
            self.settle(env, out);
        }
    }

    fn on_outcome(
        &mut self,
        handle: RequestHandle,
        result: Result<Outcome<Reply>, ErrorReply>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) {
        let now = env.now();
        let Some((requester, form)) = self.pending.remove(&handle) else { return };
        let reply = match result {
            Ok(Outcome::Response(reply)) => reply,
            Ok(Outcome::Transferring) => {
                return respond(requester, Ok(ServiceResponse::Kv(KvResponse::TransferOk)), out);
            }
            // The members of an ensemble are fixed, so it requests no change.
            Ok(Outcome::Reconfigured) => return,
            Ok(Outcome::Refused(refusal)) | Err(refusal) => Err(refusal),
        };
        match (form, &reply) {
            (Form::Sync, Ok(CoordinationResponse::Synced { zxid })) => {
                env.sometimes("a sync waited until its member had caught up", self.tree().zxid() < *zxid);
                return self.defer(requester, WaitCondition::Zxid(*zxid), now + SYNC_TIMEOUT, out);
            }
            (Form::Poll(session, after, wait_ms), Ok(CoordinationResponse::Alive { events }))
                if events.is_empty() && wait_ms > 0 =>
            {
                let until = now + Duration::from_millis(wait_ms);
                return self.defer(requester, WaitCondition::Event(session, after), until, out);
            }
            // Events are pushed to a new session even before its first heartbeat.
            (Form::Plain, Ok(CoordinationResponse::SessionOpened { session })) => {
                if let Requester::Node(node, _) = requester {
                    self.push_targets.insert(*session, PushTarget { node, sent: 0, heartbeat: now });
                }
            }
            (Form::Heartbeat(session, seen), Ok(CoordinationResponse::Alive { events })) => {
                env.sometimes("the answer to a heartbeat repeated watch events", !events.is_empty());
                if let Requester::Node(node, _) = requester {
                    let sent = events.last().map_or(seen, |event| event.number);
                    self.push_targets.insert(session, PushTarget { node, sent, heartbeat: now });
                }
            }
            (Form::Remembered(session, seq), reply) => {
                self.remembered.insert(session, (seq, (*reply).clone()));
            }
            _ => {}
        }
        respond(requester, ask::convert(form, reply), out);
    }

    fn defer(
        &mut self,
        requester: Requester,
        condition: WaitCondition,
        until: Time,
        out: &mut Effects<Self>,
    ) {
        if let Some((requester, result)) = self.waiting.add(requester, condition, until, self.raft.machine())
        {
            respond(requester, result, out);
        }
        self.set_tick(out);
    }

    fn on_changes(&mut self, env: &mut Env, out: &mut Effects<Self>) {
        let changes = self.raft.machine_mut().take_changes();
        for point in changes.points.iter().copied() {
            env.reachable(point);
        }
        if changes.is_empty() {
            return;
        }
        for session in &changes.opened {
            self.tracker.opened(*session);
        }
        for ended in &changes.ended {
            self.on_end(ended, out);
        }
        if changes.replaced {
            env.sometimes("a snapshot replaced a tree with sessions in use", !self.push_targets.is_empty());
            let tree = self.raft.machine();
            self.push_targets.retain(|session, _| tree.timeout_ms(*session).is_some());
            self.remembered.retain(|session, _| tree.timeout_ms(*session).is_some());
        }
        self.push_events(&changes, out);
        if !self.waiting.is_empty() {
            let completions = self.waiting.wake(&changes, self.raft.machine());
            respond_to_all(completions, out);
        }
    }

    fn on_end(&mut self, ended: &EndedSession, out: &mut Effects<Self>) {
        self.tracker.ended(ended);
        self.remembered.remove(&ended.session);
        let cause = if ended.is_expired { "its timeout expired" } else { "its client closed it" };
        out.trace("session-end", format!("{}: {cause}", ended.session));
        if let Some(target) = self.push_targets.remove(&ended.session)
            && ended.is_expired
        {
            let number = ended.last_event.saturating_add(1);
            let zxid = ended.zxid;
            let path = "/".to_owned();
            let events = vec![Event { number, zxid, path, what: WatchEventType::Expired, version: None }];
            out.send(target.node, Message::Events { session: ended.session, events });
        }
    }

    /// Pushes new events to the sessions that use this member.
    fn push_events(&mut self, changes: &Changes, out: &mut Effects<Self>) {
        let tree = self.raft.machine();
        let mut push = |session: SessionNumber, target: &mut PushTarget| {
            let events = tree.events_after(session, target.sent).unwrap_or_default();
            if let Some(last) = events.last() {
                target.sent = last.number;
                out.send(target.node, Message::Events { session, events });
            }
        };
        if changes.replaced {
            for (session, target) in &mut self.push_targets {
                push(*session, target);
            }
        }
        for session in &changes.notified {
            if let Some(target) = self.push_targets.get_mut(session) {
                push(*session, target);
            }
        }
    }

    fn set_tick(&mut self, out: &mut Effects<Self>) {
        let is_needed =
            self.tracker.is_leading() || !self.waiting.is_empty() || !self.push_targets.is_empty();
        if is_needed && !self.is_tick_set {
            self.is_tick_set = true;
            out.set_timer(Timer::Tick, TICK);
        }
    }

    fn tick(&mut self, env: &mut Env, out: &mut Effects<Self>) {
        let now = env.now();
        self.tracker.advance(now);
        let expired = self.waiting.expire(now);
        env.sometimes("a waiting request ran out of time", !expired.is_empty());
        respond_to_all(expired, out);
        // A session without recent heartbeats here uses another member, which pushes its events.
        let tree = self.raft.machine();
        self.push_targets.retain(|session, target| {
            let timeout_ms = tree.timeout_ms(*session).unwrap_or(0);
            now.since(target.heartbeat) < Duration::from_millis(timeout_ms.saturating_mul(2))
        });
        for session in self.tracker.due(self.raft.machine()) {
            out.trace("session-expire", format!("session {session}: no heartbeat within its timeout"));
            env.reachable("a leader expired a session");
            self.raft.machine_mut().set_closing(session);
            let leader_since = match self.bugs.has(Bug::EphemeralLeak) {
                true => self.tracker.leader_since(),
                false => 0,
            };
            self.propose(Action::Expire { session, leader_since }, env);
        }
        if self.bugs.has(Bug::LostWatch) && self.tracker.is_leading() {
            self.discard_sent(env);
        }
        self.settle(env, out);
    }

    /// A planted defect: events count as received once they were sent.
    fn discard_sent(&mut self, env: &mut Env) {
        let tree = self.raft.machine();
        let sent: Vec<_> = tree
            .sessions()
            .filter_map(|(session, _)| Some((session, tree.unacknowledged(session)?.1)))
            .collect();
        for (session, last) in sent {
            self.propose(Action::Acknowledge(session, last), env);
        }
    }
}

fn respond_to_all(completions: Vec<Completion>, out: &mut Effects<Ensemble>) {
    for (requester, result) in completions {
        respond(requester, result, out);
    }
}

fn respond(requester: Requester, result: Result<ServiceResponse, ErrorReply>, out: &mut Effects<Ensemble>) {
    match requester {
        Requester::Client(handle) => out.reply(handle, result),
        Requester::Relay(node, id) => out.send(node, Message::Relayed { id, result }),
        Requester::Node(node, id) => {
            let result = result.and_then(|response| match response {
                ServiceResponse::Coordination(response) => Ok(response),
                _ => Err(ErrorReply::new(ErrorCode::Crash, "unexpected type of answer")),
            });
            out.send(node, Message::Response { id, result });
        }
    }
}
