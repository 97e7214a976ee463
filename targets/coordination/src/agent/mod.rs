//! An agent is a node outside the ensemble that serves clients by sending requests to members.
//!
//! It executes recipes for its clients, using one session per owner and a few shared sessions for requests
//! without an owner. Concurrent additions to a counter are batched. Requests time out after 2 s. The error is
//! definite if the request changed nothing, or if it was waiting for a lock or leadership, which is then
//! released; otherwise the outcome is indeterminate. If an owner sends no request for 3 s, its session is
//! closed and it loses its resources.
//!
//! When an agent is queried for the members of the [`NODES`] group, it joins that group permanently under its
//! own name. The sessions thus serve as a failure detector for the agents.
//!
//! Other requests are relayed to a member. A request that may modify the state is addressed to a single
//! incarnation of a single member, because no other could tell whether the first copy was executed. A read is
//! retried on the next member if no response arrives.

mod owner;
mod owners;
mod reading;
mod resource;

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Effects, Env, ErrorCode, ErrorReply, Key, NodeConfig, NodeId, RequestHandle, Status, Time, Value,
};
use ordalia_vocabulary::coordination::{CoordinationRequest, SessionNumber};
use ordalia_vocabulary::detection::NODES;
use ordalia_vocabulary::recipes::RecipeRequest;
use owners::Owners;
use rand::RngExt;

use crate::{Coordination, Message, Request};

/// The interval at which pending requests are checked.
const TICK: Duration = Duration::from_millis(100);
/// The time after which a read is sent to the next member.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// The time after which a request fails, in addition to the time that it may wait.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of pending requests; any more are rejected.
const MAX_PENDING: usize = 10_000;

/// The interval at which an agent confirms that it is in the group of the nodes.
const REJOIN: Duration = Duration::from_millis(500);
/// The handle for the agent's own requests. No client holds it, so the responses are dropped.
const OWN: RequestHandle = RequestHandle(u64::MAX);

/// The timers of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Checks the pending requests.
    Tick,
    /// Checks the owners.
    Owners,
    /// Rejoins the `nodes` group.
    Rejoin,
}

/// A relayed client request that is awaiting a response.
#[derive(Debug)]
struct RelayedRequest {
    handle: RequestHandle,
    request: Request,
    since: Time,
    sent: Time,
    /// The index of the member to which it was sent last.
    to: usize,
    /// For a write, the incarnation of that member that may execute it. Without one, none does.
    incarnation: Option<u64>,
}

/// A node outside the ensemble that executes recipes and relays client requests.
#[derive(Debug)]
pub struct Agent {
    id: NodeId,
    /// Whether the agent takes part in the group of the nodes.
    is_monitored: bool,
    members: Vec<NodeId>,
    /// The index of the member that gets new requests.
    preferred: usize,
    /// The incarnation of that member, if it has told it.
    incarnation: Option<u64>,
    pending: BTreeMap<u64, RelayedRequest>,
    last_id: u64,
    is_tick_set: bool,
    owners: Owners,
}

impl Agent {
    /// Starts an agent, which has no durable state. `members` must not be empty.
    pub fn start(config: &NodeConfig, members: Vec<NodeId>, env: &mut Env) -> Self {
        // Different agents start with different members.
        let preferred = config.id.index() % members.len().max(1);
        // Members remember request numbers, so the numbers of an earlier incarnation must not be reused.
        let last_id = env.rng().random::<u64>() >> 12;
        let owners = Owners::new(config.id, members.clone());
        Self {
            id: config.id,
            is_monitored: false,
            members,
            preferred,
            incarnation: None,
            pending: BTreeMap::new(),
            last_id,
            is_tick_set: false,
            owners,
        }
    }

    /// Handles a message from a member of the ensemble.
    pub fn on_message(
        &mut self,
        from: NodeId,
        message: Message,
        env: &mut Env,
        out: &mut Effects<Coordination>,
    ) {
        match message {
            Message::Relayed { id, result } => {
                if let Some(pending) = self.pending.remove(&id) {
                    out.reply(pending.handle, result);
                }
            }
            Message::Incarnation { id, incarnation } => self.on_incarnation(from, id, incarnation, out),
            Message::Response { id, result } => {
                self.owners.on_response(from, id, result, env.now(), out);
                self.wake_for_owners(out);
            }
            Message::Events { session, events } => {
                self.owners.on_events(from, session, &events, env.now(), out);
                self.wake_for_owners(out);
            }
            // Other nodes send no requests to agents.
            Message::Raft(_) | Message::Ask { .. } | Message::Relay { .. } => {}
        }
    }

    /// A member has not executed a copy of a write, because it has this other incarnation.
    fn on_incarnation(&mut self, from: NodeId, id: u64, incarnation: u64, out: &mut Effects<Coordination>) {
        let Some(mut pending) = self.pending.remove(&id) else { return };
        if self.members.get(self.preferred) == Some(&from) {
            self.incarnation = Some(incarnation);
        }
        match pending.incarnation {
            None => {
                pending.incarnation = Some(incarnation);
                self.send(id, &pending, out);
            }
            // This is a response to a duplicate of the first attempt.
            Some(meant) if meant == incarnation => {}
            Some(_) => {
                let why = "the member has restarted, and may have executed the request before";
                return out.reply(pending.handle, Err(ErrorReply::new(ErrorCode::Crash, why)));
            }
        }
        self.pending.insert(id, pending);
    }

    /// Handles a client's request.
    pub fn on_request(
        &mut self,
        handle: RequestHandle,
        request: Request,
        env: &mut Env,
        out: &mut Effects<Coordination>,
    ) {
        if self.pending.len() + self.owners.counts().0 >= MAX_PENDING {
            let refusal = ErrorReply::new(ErrorCode::TemporarilyUnavailable, "too many requests are waiting");
            return out.reply(handle, Err(refusal));
        }
        let request = match request {
            Request::Recipe(request) => {
                if !self.is_monitored && matches!(&request, RecipeRequest::Members { key } if key.0 == NODES)
                {
                    self.join_nodes(env, out);
                }
                self.owners.on_request(handle, request, env, out);
                return self.wake_for_owners(out);
            }
            request => request,
        };
        self.last_id += 1;
        let id = self.last_id;
        let now = env.now();
        let to = self.preferred;
        let incarnation = if request.is_read_only() { None } else { self.incarnation };
        let pending = RelayedRequest { handle, request, since: now, sent: now, to, incarnation };
        self.send(id, &pending, out);
        self.pending.insert(id, pending);
        self.set_tick(out);
    }

    /// Handles a timer that has fired.
    pub fn on_timer(&mut self, timer: Timer, env: &mut Env, out: &mut Effects<Coordination>) {
        match timer {
            Timer::Tick => {
                let before = self.preferred;
                self.on_tick(env.now(), out);
                env.sometimes("an agent turned to another member", self.preferred != before);
            }
            Timer::Rejoin => self.join_nodes(env, out),
            Timer::Owners => {
                self.owners.on_tick(env.now(), out);
                self.wake_for_owners(out);
            }
        }
    }

    fn join_nodes(&mut self, env: &mut Env, out: &mut Effects<Coordination>) {
        self.is_monitored = true;
        self.owners.on_request(
            OWN,
            RecipeRequest::Join { key: Key::new(NODES), owner: self.id.to_string() },
            env,
            out,
        );
        self.wake_for_owners(out);
        out.set_timer(crate::Timer::Agent(Timer::Rejoin), REJOIN);
    }

    fn wake_for_owners(&self, out: &mut Effects<Coordination>) {
        if let Some(after) = self.owners.until_tick() {
            out.set_timer(crate::Timer::Agent(Timer::Owners), after);
        }
    }

    fn on_tick(&mut self, now: Time, out: &mut Effects<Coordination>) {
        self.is_tick_set = false;
        let mut expired = Vec::new();
        let mut retries = Vec::new();
        for (id, pending) in &mut self.pending {
            if now.since(pending.since) >= timeout(&pending.request) {
                expired.push(*id);
            } else if now.since(pending.sent) >= RETRY_AFTER && wait_time(&pending.request).is_zero() {
                if pending.to == self.preferred {
                    self.preferred = (self.preferred + 1) % self.members.len().max(1);
                    self.incarnation = None;
                }
                if pending.request.is_read_only() {
                    pending.to = self.preferred;
                    pending.sent = now;
                    retries.push(*id);
                }
            }
        }
        for id in retries {
            if let Some(pending) = self.pending.get(&id) {
                self.send(id, pending, out);
            }
        }
        for pending in expired.iter().filter_map(|id| self.pending.remove(id)) {
            let refusal = ErrorReply::new(ErrorCode::Timeout, "no member of the ensemble answered");
            out.reply(pending.handle, Err(refusal));
        }
        self.set_tick(out);
    }

    /// Returns the number of the last watch event that a session received, if this agent owns the session.
    pub fn received(&self, session: SessionNumber) -> Option<u64> {
        self.owners.received(session)
    }

    /// Returns this agent's status.
    pub fn status(&self) -> Status {
        let (pending, sessions) = self.owners.counts();
        let fields = BTreeMap::from([
            ("pending".to_owned(), Value::from(self.pending.len() + pending)),
            ("sessions".to_owned(), Value::from(sessions)),
        ]);
        Status { role: "agent".to_owned(), term: None, leader: None, fields }
    }

    fn send(&self, id: u64, pending: &RelayedRequest, out: &mut Effects<Coordination>) {
        if let Some(member) = self.members.get(pending.to) {
            let request = pending.request.clone();
            let incarnation = pending.incarnation;
            out.send(*member, Message::Relay { id, request, incarnation });
        }
    }

    fn set_tick(&mut self, out: &mut Effects<Coordination>) {
        if !self.is_tick_set && !self.pending.is_empty() {
            self.is_tick_set = true;
            out.set_timer(crate::Timer::Agent(Timer::Tick), TICK);
        }
    }
}

/// How long a request may wait by itself.
fn wait_time(request: &Request) -> Duration {
    match request {
        Request::Coordination(CoordinationRequest::Events { wait_ms, .. }) => {
            Duration::from_millis((*wait_ms).min(30_000))
        }
        Request::Coordination(CoordinationRequest::SimpleWatch { .. }) => Duration::from_secs(30),
        _ => Duration::ZERO,
    }
}

fn timeout(request: &Request) -> Duration {
    REQUEST_TIMEOUT + wait_time(request)
}
