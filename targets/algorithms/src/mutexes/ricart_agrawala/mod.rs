//! `ricart-agrawala`: a node enters the critical section once every other node has replied to its request.
//!
//! Source: Glenn Ricart and Ashok Agrawala, *An Optimal Algorithm for Mutual Exclusion in Computer Networks*,
//! CACM 24(1), 1981, §2.
//!
//! # Assumptions
//!
//! No node crashes. Every message eventually arrives, in any order.
//!
//! # Algorithm
//!
//! Each request carries a [`RequestTimestamp`], which is a Lamport timestamp with the node ID as a tie-breaker. For each
//! lock, a node keeps a timestamp-ordered queue of its own requests and the requests that it has not replied
//! to. It *defers* its reply if it holds the lock or has an earlier request of its own, and replies
//! immediately otherwise.
//!
//! Given two requests, the later one needs a reply from the node that made the earlier one. That node cannot
//! have replied before making its own request, or its request would have the later timestamp. It therefore
//! defers, and requests enter in timestamp order, which lets the timestamp serve as the fencing token. Each
//! entry costs 2(n−1) messages.
//!
//! # Extensions
//!
//! A request that waits too long is *withdrawn*: the node leaves the queue as if it had entered and exited. A
//! client that never releases its lock loses it in the same way. Clients may hold several locks, so deadlocks
//! are possible; see `deadlock.rs`.
//!
//! # Simplifications
//!
//! The paper also sketches how nodes join, leave and fail. Here, a restarted node forgets its clock and its
//! replies.

mod deadlock;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use deadlock::Probe;
use ordalia_node::{
    Claim, ClusterSizeError, CrashModel, Effects, Env, ErrorCode, FaultModel, GlobalClusterState, Input,
    Invariant, InvariantInfo, Key, LinkModel, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, RecoveredState,
    RequestHandle, StartError, Status, SystemAssumptions, TheoreticalCost,
};
use ordalia_vocabulary::lock::{LockRequest, LockResponse};
use serde::{Deserialize, Serialize};

use crate::mutexes::REQUEST_TIMEOUT;
use crate::mutexes::exclusion::{MUTUAL_EXCLUSION, TOKENS_RISE, mutual_exclusion, tokens_rise};

/// The time after which a client has lost its lock. It is long enough to wait for a second one.
const HOLD_TIMEOUT: Duration = Duration::from_secs(1);

ordalia_node::bugs! {
    NoTieBreak = "no-tie-break", "ties between requests with the same timestamp are not broken";
    ClockNotMerged = "clock-not-merged", "a node does not advance its clock when it receives a request";
    ReplyWhileInside = "reply-while-inside", "a node replies to requests while it holds the lock";
    TimeoutIsPermission = "timeout-is-permission", "a request that times out enters the critical section anyway";
    DeferredDropped = "deferred-dropped", "deferred replies are dropped when the lock is released";
    PhantomDeadlock = "phantom-deadlock", "deadlock probes still follow a holder that has released its lock";
}

/// A request's priority: a Lamport timestamp and the requesting node. Lower values are earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestTimestamp(u64, NodeId);

impl RequestTimestamp {
    /// A number with the same order: the clock, and then four digits for the node.
    fn token(self) -> u64 {
        self.0.saturating_mul(10_000).saturating_add(self.1.number().into())
    }
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Requests permission to acquire a lock.
    Request {
        /// The name of the lock.
        key: Key,
        /// The request's Lamport timestamp.
        clock: u64,
    },
    /// Grants permission to acquire a lock.
    Reply {
        /// The request's Lamport timestamp.
        clock: u64,
    },
    /// Looks for a deadlock.
    Probe(Probe),
}

/// The timers of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The request has waited, or held its lock, for too long.
    Expire(RequestTimestamp),
    /// The request starts to look for a deadlock.
    Probe(RequestTimestamp),
}

/// A request of a client of this node.
#[derive(Debug)]
struct LocalRequest {
    key: Key,
    owner: String,
    /// The client that waits. `None` when it holds the lock.
    waiting: Option<RequestHandle>,
    /// The nodes that have not replied.
    missing: BTreeSet<NodeId>,
}

/// A node that runs the Ricart–Agrawala mutual exclusion algorithm.
#[derive(Debug)]
pub struct RicartAgrawala {
    id: NodeId,
    peers: Vec<NodeId>,
    /// The highest clock of all requests that it has seen.
    clock: u64,
    /// The two parts of the queues: this node's requests, and other nodes' requests with their locks.
    own: BTreeMap<RequestTimestamp, LocalRequest>,
    deferred: BTreeMap<RequestTimestamp, Key>,
    /// The number of replies that each peer owes, also for withdrawn requests.
    owed: BTreeMap<NodeId, u64>,
    /// The client that holds each lock, for the probes.
    holders: BTreeMap<Key, String>,
    /// The last request that was aborted to end a deadlock.
    victim: Option<RequestTimestamp>,
    bugs: Bugs,
}

impl Node for RicartAgrawala {
    type Message = Message;
    type Record = ();
    type Timer = Timer;
    type Request = LockRequest;
    type Reply = LockResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "ricart-agrawala",
        about: "permission-based mutual exclusion with deadlock detection, assuming that no node crashes",
        supports: LockRequest::TYPES,
        options: &[],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["mutex", "deadlock"];
    const POINTS: &[&str] = &["a request was withdrawn", "a deadlock was ended"];
    const CLAIMS: &[Claim] = &[
        MUTUAL_EXCLUSION.claim().fails_under("kill,delay", "restarts"),
        TOKENS_RISE.claim().fails_under("kill", "restarts"),
        ALL_REPLY.claim().fails_under("loss", "lost messages"),
        deadlock::NO_PHANTOM.claim(),
        deadlock::ONE_VICTIM.claim(),
    ];

    fn start(
        config: &NodeConfig,
        _: RecoveredState<()>,
        _: &mut Env,
        _: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Ok(Self {
            id: config.id,
            peers: config.peers().collect(),
            clock: 0,
            own: BTreeMap::new(),
            deferred: BTreeMap::new(),
            owed: config.peers().map(|peer| (peer, 0)).collect(),
            holders: BTreeMap::new(),
            victim: None,
            bugs: Bugs::among(&config.bugs),
        })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request: LockRequest::Acquire { key, owner } } => {
                self.request(handle, key, owner, out)
            }
            Input::Request { handle, request: LockRequest::Release { key, owner, token } } => {
                self.release(handle, (&key, &owner, token), out)
            }
            Input::Message { from, message: Message::Request { key, clock } } => {
                self.on_request(RequestTimestamp(clock, from), &key, out)
            }
            Input::Message { from, message: Message::Reply { clock } } => {
                self.on_reply(from, RequestTimestamp(clock, self.id), out)
            }
            Input::Message { message: Message::Probe(probe), .. } => self.chase(probe, env, out),
            Input::Timer(Timer::Probe(stamp)) => self.start_probe(stamp, env, out),
            Input::Timer(Timer::Expire(stamp)) => self.expire(stamp, env, out),
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("node")
            .with("clock", self.clock)
            .with("requests", self.own.len())
            .with("deferred", self.deferred.len())
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(2, nodes, "each node needs a peer to request permission from")
    }

    fn fault_model(_: &BTreeMap<String, String>) -> FaultModel {
        SystemAssumptions {
            crashes: CrashModel::None,
            links: LinkModel::Reliable,
            ..SystemAssumptions::ASYNCHRONOUS
        }
        .into()
    }

    fn theory(n: f64, _: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        vec![TheoreticalCost { metric: "messages_per_entry", formula: "2(n−1)", value: 2.0 * (n - 1.0) }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![
            mutual_exclusion(Self::held),
            tokens_rise(Self::held),
            Invariant::eventually(ALL_REPLY, all_reply),
            deadlock::invariants(),
        ]
    }
}

impl RicartAgrawala {
    fn request(&mut self, handle: RequestHandle, key: Key, owner: String, out: &mut Effects<Self>) {
        self.clock = self.clock.saturating_add(1);
        let stamp = RequestTimestamp(self.clock, self.id);
        out.send_all(&self.peers, &Message::Request { key: key.clone(), clock: self.clock });
        for owed in self.owed.values_mut() {
            *owed += 1;
        }
        out.set_timer(Timer::Expire(stamp), REQUEST_TIMEOUT);
        // Only a client that holds a lock can be part of a deadlock.
        if self.own.values().any(|own| own.owner == owner) {
            out.set_timer(Timer::Probe(stamp), deadlock::PROBE_INTERVAL);
        }
        self.own.insert(
            stamp,
            LocalRequest { key, owner, waiting: Some(handle), missing: self.peers.iter().copied().collect() },
        );
    }

    fn on_request(&mut self, stamp: RequestTimestamp, key: &Key, out: &mut Effects<Self>) {
        if !self.bugs.has(Bug::ClockNotMerged) {
            self.clock = self.clock.max(stamp.0);
        }
        self.deferred.insert(stamp, key.clone());
        self.advance(key, out);
    }

    fn on_reply(&mut self, from: NodeId, stamp: RequestTimestamp, out: &mut Effects<Self>) {
        self.owed.entry(from).and_modify(|owed| *owed = owed.saturating_sub(1));
        if let Some(own) = self.own.get_mut(&stamp) {
            own.missing.remove(&from);
            let key = own.key.clone();
            self.advance(&key, out);
        }
    }

    /// Serves the head of a queue: replies to all before the first own request, which enters if it has all replies.
    fn advance(&mut self, key: &Key, out: &mut Effects<Self>) {
        let first = self.own.iter().find(|(_, own)| own.key == *key);
        let defers = |other: RequestTimestamp| match first {
            None => false,
            Some((_, LocalRequest { waiting: None, .. })) => !self.bugs.has(Bug::ReplyWhileInside),
            Some((stamp, _)) if self.bugs.has(Bug::NoTieBreak) => stamp.0 < other.0,
            Some((stamp, _)) => *stamp < other,
        };
        self.deferred.retain(|stamp, wanted| {
            let stays = wanted != key || defers(*stamp);
            if !stays {
                out.send(stamp.1, Message::Reply { clock: stamp.0 });
            }
            stays
        });
        if let Some((stamp, _)) = first.filter(|(_, own)| own.missing.is_empty()) {
            self.enter(*stamp, out);
        }
    }

    fn enter(&mut self, stamp: RequestTimestamp, out: &mut Effects<Self>) {
        let Some(own) = self.own.get_mut(&stamp) else { return };
        let Some(handle) = own.waiting.take() else { return };
        self.holders.insert(own.key.clone(), own.owner.clone());
        out.reply(handle, Ok(LockResponse::Acquired { token: stamp.token() }));
        out.set_timer(Timer::Expire(stamp), HOLD_TIMEOUT);
    }

    fn release(&mut self, handle: RequestHandle, hold: (&Key, &String, u64), out: &mut Effects<Self>) {
        let is_held = |(stamp, own): &(&RequestTimestamp, &LocalRequest)| {
            own.waiting.is_none() && (&own.key, &own.owner, stamp.token()) == hold
        };
        let Some((&stamp, _)) = self.own.iter().find(is_held) else {
            return out.refuse(
                handle,
                ErrorCode::PreconditionFailed,
                "the client does not hold the lock at this node",
            );
        };
        if self.bugs.has(Bug::DeferredDropped) {
            self.deferred.retain(|_, key| key != hold.0);
        }
        out.reply(handle, Ok(LockResponse::Released));
        self.leave(stamp, out);
    }

    fn expire(&mut self, stamp: RequestTimestamp, env: &mut Env, out: &mut Effects<Self>) {
        if let Some(handle) = self.own.get(&stamp).and_then(|own| own.waiting) {
            if self.bugs.has(Bug::TimeoutIsPermission) {
                return self.enter(stamp, out);
            }
            env.reachable("a request was withdrawn");
            out.refuse(handle, ErrorCode::Abort, "the request waited too long, and was withdrawn");
        }
        self.leave(stamp, out);
    }

    /// Removes an own request from its queue.
    fn leave(&mut self, stamp: RequestTimestamp, out: &mut Effects<Self>) {
        let Some(own) = self.own.remove(&stamp) else { return };
        if own.waiting.is_none() && !self.bugs.has(Bug::PhantomDeadlock) {
            self.holders.remove(&own.key);
        }
        out.cancel_timer(Timer::Expire(stamp));
        self.advance(&own.key, out);
    }

    fn held(&self) -> Vec<(&Key, u64)> {
        self.own
            .iter()
            .filter(|(_, own)| own.waiting.is_none())
            .map(|(stamp, own)| (&own.key, stamp.token()))
            .collect()
    }
}

const ALL_REPLY: InvariantInfo = InvariantInfo {
    name: "all-reply",
    source: "Ricart and Agrawala 1981, §3",
    about: "every request eventually receives a reply from every node",
    otherwise: "a client starves",
};

fn all_reply(cluster: &dyn GlobalClusterState<RicartAgrawala>) -> Result<(), String> {
    let missing_reply = |(id, node): (NodeId, &RicartAgrawala)| {
        let (peer, owed) = node.owed.iter().find(|(_, owed)| **owed > 0)?;
        Some(format!("{id} never received {peer}'s reply to {owed} of its requests"))
    };
    cluster.nodes().find_map(missing_reply).map_or(Ok(()), Err)
}
