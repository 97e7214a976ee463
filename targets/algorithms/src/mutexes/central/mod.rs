//! `central-mutex`: a coordinator keeps a queue for each lock and grants leases with fencing tokens.
//!
//! Sources: the central server algorithm in Coulouris et al., *Distributed Systems*, 5th edition, §15.2;
//! leases: Gray and Cheriton, SOSP 1989; tokens (*sequencers*) and failover: Burrows, *The Chubby Lock
//! Service*, OSDI 2006, §2.4, §2.9.
//!
//! # Assumptions
//!
//! As in the [bully algorithm](crate::elections::bully), which elects the coordinator, nodes crash and
//! restart, and messages arrive in order within [`DELAY`]. Clients may be arbitrarily slow.
//!
//! # Algorithm
//!
//! Each critical section costs three messages (request, grant and release), or none for the coordinator's own
//! clients. A grant is a *lease*, which expires on the holder after `LEASE` and on the coordinator one
//! message delay later, so a crashed holder cannot block others for long. A slow client may still believe
//! that it holds the lock, but its *token* reveals that it does not.
//!
//! # Failover
//!
//! The queues are lost when the coordinator crashes. The new coordinator (`coordinator.rs`) chooses a new
//! *epoch*. Each node stores the epoch and responds with its waiting requests. The coordinator grants no
//! locks until:
//!
//! - a majority has stored the epoch, which ensures that the next epoch and all later tokens are higher;
//! - all of the previous coordinator's leases have expired.
//!
//! # Simplifications
//!
//! Leases are not renewed. There is no protected resource, so the release stands in for the fenced write.

mod coordinator;

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::Coordinator;
use ordalia_node::{
    Claim, Effects, Env, ErrorCode, FaultModel, GlobalClusterState, Input, Invariant, InvariantInfo, Key,
    MessagePurpose, Node, NodeConfig, NodeId, NodeInfo, RecoveredState, RequestHandle, StartError, Status,
    TheoreticalCost,
};
use ordalia_vocabulary::lock::{LockRequest, LockResponse};
use serde::{Deserialize, Serialize};

use crate::elections::bully::{self, Bully, DELAY, ElectionTimer};
use crate::mutexes::REQUEST_TIMEOUT;
use crate::mutexes::exclusion::{MUTUAL_EXCLUSION, TOKENS_RISE, mutual_exclusion, tokens_rise};

/// How long a client holds a lock at most.
const LEASE: Duration = Duration::from_millis(300);

ordalia_node::bugs! {
    DoubleGrant = "double-grant", "a new coordinator grants locks before its predecessor's leases have expired";
    LeaseWithoutFencing = "lease-without-fencing", "the fencing token is not checked on release, so a former holder is not rejected";
    QueueLost = "queue-lost", "a new coordinator does not recover the waiting requests";
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// An election message.
    Election(bully::Message),
    /// From a new coordinator, with its epoch.
    TakeOver(u64),
    /// From the coordinator: the request with this number holds its lock.
    Grant(u64, Token),
    /// To the coordinator, with the epoch of the sender.
    Call(u64, CoordinatorRequest),
}

/// A fencing token: an epoch and the grant's sequence number within that epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token(u64, u64);

impl Token {
    const GRANTS: u64 = 1_000_000_000;

    fn number(self) -> u64 {
        self.0.saturating_mul(Self::GRANTS).saturating_add(self.1)
    }
}

/// A message from a node to the coordinator. Each node numbers its own requests.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CoordinatorRequest {
    /// The sender has stored the epoch and has these requests waiting.
    Joined(Vec<(u64, Key)>),
    /// The sender had already stored this epoch or a later one.
    Refused,
    /// A new request.
    Request(u64, Key),
    /// A request leaves the queue, or releases its lock.
    Release(u64, Key),
}

/// The timers of a `CentralMutex` node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The election timer.
    Election(ElectionTimer),
    /// The coordinator checks its leases.
    Tick,
    /// The given request has waited too long, or its lease has expired.
    Expire(u64),
}

/// A request of a client that waits.
#[derive(Debug)]
struct PendingRequest {
    key: Key,
    handle: RequestHandle,
    /// The epoch in which the request was made.
    epoch: u64,
}

/// A node that implements mutual exclusion with an elected coordinator.
#[derive(Debug)]
pub struct CentralMutex {
    id: NodeId,
    nodes: Vec<NodeId>,
    election: Bully,
    /// The highest epoch that the node has stored.
    epoch: u64,
    /// The coordinator of that epoch. It is forgotten in a crash, like the numbers of the requests.
    joined: Option<NodeId>,
    requests: u64,
    waiting: BTreeMap<u64, PendingRequest>,
    held: BTreeMap<u64, (Key, u64)>,
    /// The state of this node as the coordinator; `None` while it is not the coordinator.
    coordinator: Option<Coordinator>,
    bugs: Bugs,
}

impl Node for CentralMutex {
    type Message = Message;
    type Record = u64;
    type Timer = Timer;
    type Request = LockRequest;
    type Reply = LockResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "central-mutex",
        about: "mutual exclusion with an elected coordinator, leases and fencing tokens, assuming bounded \
             message delays",
        supports: LockRequest::TYPES,
        options: &[],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["mutex"];
    const CLAIMS: &[Claim] = &[
        MUTUAL_EXCLUSION.claim().fails_under("partition", "partitions"),
        TOKENS_RISE.claim().fails_under("partition", "partitions"),
        Claim::new("linearizable", "a client with an expired lease is rejected")
            .fails_under("pause", "pauses"),
        QUEUE_KEPT.claim(),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut effects = Effects::new();
        let election = Bully::start(config, RecoveredState::default(), env, &mut effects)?;
        embed(&mut effects, out);
        Ok(Self {
            id: config.id,
            nodes: config.nodes.clone(),
            election,
            epoch: disk.records.last().copied().unwrap_or(0),
            joined: None,
            requests: 0,
            waiting: BTreeMap::new(),
            held: BTreeMap::new(),
            coordinator: None,
            bugs: Bugs::among(&config.bugs),
        })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request: LockRequest::Acquire { key, .. } } => {
                self.request(handle, key, env, out)
            }
            Input::Request { handle, request: LockRequest::Release { key, token, .. } } => {
                self.release(handle, &(key, token), env, out)
            }
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(Timer::Election(alarm)) => self.elect(Input::Timer(alarm), env, out),
            Input::Timer(Timer::Tick) => self.tick(env, out),
            Input::Timer(Timer::Expire(number)) => self.expire(number, env, out),
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        self.election.status().with("epoch", self.epoch).with("waiting", self.waiting.len())
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        Bully::fault_model(options)
    }

    fn purpose(message: &Message) -> MessagePurpose {
        match message {
            Message::Grant(..)
            | Message::Call(_, CoordinatorRequest::Request(..) | CoordinatorRequest::Release(..)) => {
                MessagePurpose::Operation
            }
            Message::Election(message) => Bully::purpose(message),
            Message::TakeOver(_) | Message::Call(..) => MessagePurpose::Election,
        }
    }

    fn theory(_: f64, _: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        vec![TheoreticalCost { metric: "messages_per_entry", formula: "3", value: 3.0 }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![mutual_exclusion(Self::held), tokens_rise(Self::held), Invariant::new(QUEUE_KEPT, queue_kept)]
    }
}

/// The election stores nothing, and has no clients.
fn embed(effects: &mut Effects<Bully>, out: &mut Effects<CentralMutex>) {
    out.embed(effects, Message::Election, |()| 0, Timer::Election, |_, _, _| {});
}

impl CentralMutex {
    fn request(&mut self, handle: RequestHandle, key: Key, env: &mut Env, out: &mut Effects<Self>) {
        self.requests += 1;
        self.waiting.insert(self.requests, PendingRequest { key: key.clone(), handle, epoch: self.epoch });
        out.set_timer(Timer::Expire(self.requests), REQUEST_TIMEOUT);
        self.call(CoordinatorRequest::Request(self.requests, key), env, out);
    }

    fn on_grant(&mut self, number: u64, token: u64, out: &mut Effects<Self>) {
        let Some(PendingRequest { key, handle, .. }) = self.waiting.remove(&number) else { return };
        self.held.insert(number, (key, token));
        out.set_timer(Timer::Expire(number), LEASE);
        out.reply(handle, Ok(LockResponse::Acquired { token }));
    }

    fn release(&mut self, handle: RequestHandle, hold: &(Key, u64), env: &mut Env, out: &mut Effects<Self>) {
        let is_fenced = !self.bugs.has(Bug::LeaseWithoutFencing);
        let found = self.held.iter().find(|(_, held)| held.0 == hold.0 && (held.1 == hold.1 || !is_fenced));
        let Some((&number, _)) = found else {
            return out.refuse(handle, ErrorCode::PreconditionFailed, "the token has no lease at this node");
        };
        self.held.remove(&number);
        out.cancel_timer(Timer::Expire(number));
        out.reply(handle, Ok(LockResponse::Released));
        self.call(CoordinatorRequest::Release(number, hold.0.clone()), env, out);
    }

    /// The end of a lease needs no message.
    fn expire(&mut self, number: u64, env: &mut Env, out: &mut Effects<Self>) {
        self.held.remove(&number);
        if let Some(PendingRequest { key, handle, .. }) = self.waiting.remove(&number) {
            out.refuse(handle, ErrorCode::Abort, "the request waited too long, and was withdrawn");
            self.call(CoordinatorRequest::Release(number, key), env, out);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Effects<Self>) {
        match message {
            Message::Election(message) => self.elect(Input::Message { from, message }, env, out),
            Message::TakeOver(epoch) if self.election.coordinator() == Some(from) => {
                self.join(from, epoch, env, out)
            }
            Message::Grant(number, token) if (self.joined, self.epoch) == (Some(from), token.0) => {
                self.on_grant(number, token.number(), out)
            }
            Message::Call(epoch, call) => self.on_call(from, epoch, call, env, out),
            // From a former coordinator.
            Message::TakeOver(_) | Message::Grant(..) => {}
        }
    }

    fn join(&mut self, coordinator: NodeId, epoch: u64, env: &mut Env, out: &mut Effects<Self>) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.joined = Some(coordinator);
            out.persist(epoch);
        } else if (self.epoch, self.joined) != (epoch, Some(coordinator)) {
            return self.send(coordinator, Message::Call(self.epoch, CoordinatorRequest::Refused), env, out);
        }
        let waiting = if self.bugs.has(Bug::QueueLost) {
            Vec::new()
        } else {
            self.waiting.iter().map(|(number, waiting)| (*number, waiting.key.clone())).collect()
        };
        self.call(CoordinatorRequest::Joined(waiting), env, out);
    }

    /// Runs the election, and begins or ends the work of the coordinator.
    fn elect(&mut self, input: Input<Bully>, env: &mut Env, out: &mut Effects<Self>) {
        let mut effects = Effects::new();
        self.election.step(input, env, &mut effects);
        embed(&mut effects, out);
        if self.election.coordinator() != Some(self.id) {
            self.coordinator = None;
        } else if self.coordinator.is_none() {
            self.take_over(self.epoch, env, out);
        }
    }

    /// Sends a call to the coordinator. Without a coordinator nothing is sent, and the request waits for the next one.
    fn call(&mut self, call: CoordinatorRequest, env: &mut Env, out: &mut Effects<Self>) {
        if let Some(coordinator) = self.joined {
            self.send(coordinator, Message::Call(self.epoch, call), env, out);
        }
    }

    fn send(&mut self, to: NodeId, message: Message, env: &mut Env, out: &mut Effects<Self>) {
        if to == self.id { self.on_message(to, message, env, out) } else { out.send(to, message) }
    }

    fn held(&self) -> Vec<(&Key, u64)> {
        self.held.values().map(|(key, token)| (key, *token)).collect()
    }
}

const QUEUE_KEPT: InvariantInfo = InvariantInfo {
    name: "queue-kept",
    source: "Burrows 2006, §2.9",
    about: "waiting requests carry over to the next coordinator's queue",
    otherwise: "their clients time out",
};

fn queue_kept(cluster: &dyn GlobalClusterState<CentralMutex>, changed: NodeId) -> Result<(), String> {
    let Some(coordinator) = cluster.node(changed).and_then(|node| node.coordinator.as_ref()) else {
        return Ok(());
    };
    for (id, node) in cluster.nodes().filter(|(id, node)| coordinator.has_joined(*id, node.epoch)) {
        let mut older = node.waiting.iter().filter(|(_, waiting)| waiting.epoch < node.epoch);
        if let Some((_, lost)) =
            older.find(|(number, waiting)| !coordinator.has_queued(&waiting.key, (id, **number)))
        {
            return Err(format!(
                "a client of {id} is waiting for {}, but the new coordinator {changed} has no record \
                 of the request",
                lost.key
            ));
        }
    }
    Ok(())
}
