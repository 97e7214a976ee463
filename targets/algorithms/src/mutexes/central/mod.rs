//! `central-mutex`: a coordinator keeps a queue for each lock, and grants leases with fencing tokens.
//!
//! Sources: the central server algorithm in Coulouris et al., *Distributed Systems*, 5th edition, §15.2; leases: Gray and
//! Cheriton, SOSP 1989; tokens (*sequencers*) and fail-over: Burrows, *The Chubby Lock Service*, OSDI 2006, §2.4, §2.9.
//!
//! # Assumptions
//!
//! Those of the [bully algorithm](crate::elections::bully), which elects the coordinator: nodes crash and restart,
//! and messages arrive in order within [`DELAY`]. Clients may be as slow as they like.
//!
//! # Algorithm
//!
//! An entry takes three messages: request, grant, release. Clients of the coordinator itself need none. A grant is a
//! *lease*: the holder gives it up after `LEASE`, and the coordinator one message delay later. So a crashed holder
//! blocks nobody for long. A slow client may still believe that it has the lock. Its *token* shows that it has not.
//!
//! # Fail-over
//!
//! The queues are lost with the coordinator. The new one (`coordinator.rs`) chooses a new *epoch*. Each node stores it,
//! and answers with its waiting requests. The coordinator grants nothing until
//!
//! - a majority has stored the epoch, so that the next epoch, and with it every later token, is higher;
//! - all leases of the former coordinator have run out.
//!
//! # Left out
//!
//! Leases are not renewed. There is no resource apart from the lock: the release stands for the write that is fenced.

mod coordinator;

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::Coordinator;
use ordalia_node::{
    Claim, Cluster, Effects, Env, ErrorCode, FaultModel, Input, Invariant, InvariantInfo, Key, Node,
    NodeConfig, NodeId, NodeInfo, Purpose, Recovered, StartError, Status, Theory, Ticket,
};
use ordalia_vocabulary::lock::{LockAnswer, LockRequest};
use serde::{Deserialize, Serialize};

use crate::elections::bully::{self, Alarm, Bully, DELAY};
use crate::mutexes::REQUEST_TIMEOUT;
use crate::mutexes::exclusion::{MUTUAL_EXCLUSION, TOKENS_RISE, mutual_exclusion, tokens_rise};

/// How long a client holds a lock at most.
const LEASE: Duration = Duration::from_millis(300);

ordalia_node::bugs! {
    DoubleGrant = "double-grant", "a new coordinator grants locks before the leases of the former one have run out";
    LeaseWithoutFencing = "lease-without-fencing", "the token of a release is not checked, so a former holder is not refused";
    QueueLost = "queue-lost", "a new coordinator does not learn of the waiting requests";
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// A message of the election.
    Election(bully::Message),
    /// From a new coordinator, with its epoch.
    TakeOver(u64),
    /// From the coordinator: the request with this number holds its lock.
    Grant(u64, Token),
    /// To the coordinator, with the epoch of the sender.
    Call(u64, Call),
}

/// A fencing token: the epoch, and the number of the grant in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token(u64, u64);

impl Token {
    const GRANTS: u64 = 1_000_000_000;

    fn number(self) -> u64 {
        self.0.saturating_mul(Self::GRANTS).saturating_add(self.1)
    }
}

/// What a node says to the coordinator. It numbers its requests itself.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Call {
    /// The sender has stored the epoch, and these requests of it wait.
    Joined(Vec<(u64, Key)>),
    /// The sender has stored this epoch before, or a later one.
    Refused,
    /// A new request.
    Request(u64, Key),
    /// A request leaves the queue, or releases its lock.
    Release(u64, Key),
}

/// The timers of a node of `CentralMutex`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The timer of the election.
    Election(Alarm),
    /// The coordinator checks its leases.
    Tick,
    /// The request with this number has waited too long, or its lease is over.
    Expire(u64),
}

/// A request of a client that waits.
#[derive(Debug)]
struct Waiting {
    key: Key,
    ticket: Ticket,
    /// The epoch in which the request was made.
    epoch: u64,
}

/// A node of mutual exclusion with an elected coordinator.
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
    waiting: BTreeMap<u64, Waiting>,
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
    type Reply = LockAnswer;

    const INFO: NodeInfo = NodeInfo {
        name: "central-mutex",
        about: "mutual exclusion by an elected coordinator, with leases and fencing tokens, if messages arrive in time",
        supports: LockRequest::TYPES,
        options: &[],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["mutex"];
    const CLAIMS: &[Claim] = &[
        MUTUAL_EXCLUSION.claim().fails_under("partition", "partitions"),
        TOKENS_RISE.claim().fails_under("partition", "partitions"),
        Claim::new("linearizable", "a client whose lease has run out is refused")
            .fails_under("pause", "pauses"),
        QUEUE_KEPT.claim(),
    ];

    fn start(
        config: &NodeConfig,
        disk: Recovered<u64>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut effects = Effects::new();
        let election = Bully::start(config, Recovered::default(), env, &mut effects)?;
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
            Input::Request { ticket, request: LockRequest::Acquire { key, .. } } => {
                self.request(ticket, key, env, out)
            }
            Input::Request { ticket, request: LockRequest::Release { key, token, .. } } => {
                self.release(ticket, &(key, token), env, out)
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

    fn purpose(message: &Message) -> Purpose {
        match message {
            Message::Grant(..) | Message::Call(_, Call::Request(..) | Call::Release(..)) => {
                Purpose::Operation
            }
            Message::Election(message) => Bully::purpose(message),
            Message::TakeOver(_) | Message::Call(..) => Purpose::Election,
        }
    }

    fn theory(_: f64, _: &BTreeMap<String, String>) -> Vec<Theory> {
        vec![Theory { metric: "messages_per_entry", formula: "3", value: 3.0 }]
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
    fn request(&mut self, ticket: Ticket, key: Key, env: &mut Env, out: &mut Effects<Self>) {
        self.requests += 1;
        self.waiting.insert(self.requests, Waiting { key: key.clone(), ticket, epoch: self.epoch });
        out.set_timer(Timer::Expire(self.requests), REQUEST_TIMEOUT);
        self.call(Call::Request(self.requests, key), env, out);
    }

    fn on_grant(&mut self, number: u64, token: u64, out: &mut Effects<Self>) {
        let Some(Waiting { key, ticket, .. }) = self.waiting.remove(&number) else { return };
        self.held.insert(number, (key, token));
        out.set_timer(Timer::Expire(number), LEASE);
        out.reply(ticket, Ok(LockAnswer::Acquired { token }));
    }

    fn release(&mut self, ticket: Ticket, hold: &(Key, u64), env: &mut Env, out: &mut Effects<Self>) {
        let is_fenced = !self.bugs.has(Bug::LeaseWithoutFencing);
        let found = self.held.iter().find(|(_, held)| held.0 == hold.0 && (held.1 == hold.1 || !is_fenced));
        let Some((&number, _)) = found else {
            return out.refuse(ticket, ErrorCode::PreconditionFailed, "the token has no lease at this node");
        };
        self.held.remove(&number);
        out.cancel_timer(Timer::Expire(number));
        out.reply(ticket, Ok(LockAnswer::Released));
        self.call(Call::Release(number, hold.0.clone()), env, out);
    }

    /// The end of a lease needs no message.
    fn expire(&mut self, number: u64, env: &mut Env, out: &mut Effects<Self>) {
        self.held.remove(&number);
        if let Some(Waiting { key, ticket, .. }) = self.waiting.remove(&number) {
            out.refuse(ticket, ErrorCode::Abort, "the request waited too long, and was withdrawn");
            self.call(Call::Release(number, key), env, out);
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
            return self.send(coordinator, Message::Call(self.epoch, Call::Refused), env, out);
        }
        let waiting = if self.bugs.has(Bug::QueueLost) {
            Vec::new()
        } else {
            self.waiting.iter().map(|(number, waiting)| (*number, waiting.key.clone())).collect()
        };
        self.call(Call::Joined(waiting), env, out);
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
    fn call(&mut self, call: Call, env: &mut Env, out: &mut Effects<Self>) {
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
    about: "a waiting request is in the queue of the next coordinator",
    otherwise: "its client waits in vain",
};

fn queue_kept(cluster: &dyn Cluster<CentralMutex>, changed: NodeId) -> Result<(), String> {
    let Some(coordinator) = cluster.node(changed).and_then(|node| node.coordinator.as_ref()) else {
        return Ok(());
    };
    for (id, node) in cluster.nodes().filter(|(id, node)| coordinator.has_joined(*id, node.epoch)) {
        let mut older = node.waiting.iter().filter(|(_, waiting)| waiting.epoch < node.epoch);
        if let Some((_, lost)) =
            older.find(|(number, waiting)| !coordinator.has_queued(&waiting.key, (id, **number)))
        {
            return Err(format!(
                "a client of {id} waits for {}, but the new coordinator {changed} does not know it",
                lost.key
            ));
        }
    }
    Ok(())
}
