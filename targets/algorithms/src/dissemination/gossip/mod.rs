//! `gossip`: in each round, every node contacts a random peer, until every update has reached every node.
//!
//! Source: Alan Demers et al., *Epidemic Algorithms for Replicated Database Maintenance*, PODC 1987.
//!
//! # Algorithm
//!
//! - **Rumour mongering** (§1.4). A new update is a *hot rumour*, which the node sends in every round. If the
//!   receiver already knew it, the node loses interest with probability 1/k. This is cheap, but some nodes
//!   never hear the rumour: 20 % with k = 1, and 6 % with k = 2.
//! - **Anti-entropy** (§1.3). Two nodes compare *digests*, which count the updates that they hold from each
//!   node. With *push*, the initiator sends the updates that its peer lacks; with *pull*, it fetches the ones
//!   that it lacks; and *push–pull* does both. Updates reach all nodes in O(log n) rounds.
//!
//! Updates may be reordered or duplicated, so the data types are CRDTs; see `crdt.rs`.
//!
//! # Assumptions
//!
//! A node persists its own updates and fetches the rest again after a restart. Faults eventually heal, and
//! nothing is guaranteed until they do.
//!
//! # Simplifications
//!
//! Nothing is deleted, so there are no death certificates (§2). Peers are chosen uniformly (§3), regardless
//! of the topology.

mod crdt;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crdt::Replica;
pub use crdt::Update;
use ordalia_node::{
    Claim, ClusterSizeError, CrashModel, Effects, Env, FaultModel, GlobalClusterState, Input, Invariant,
    InvariantInfo, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError,
    Status, SystemAssumptions, TheoreticalCost,
};
use ordalia_vocabulary::replicated::{AddPayload, ReplicaRequest, ReplicaResponse};
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};

use crate::dissemination::{Dot, STORAGE, crashes, learned};

/// The length of a round of gossip, in milliseconds.
const ROUND_MS: u64 = 100;
/// The maximum number of updates per message.
const BATCH: usize = 10_000;

const EXCHANGE: OptionInfo =
    OptionInfo::one_of("exchange", &["push-pull", "push", "pull"], "the direction of anti-entropy")
        .sampled_from(&["push", "pull"]);
const RUMOURS: OptionInfo = OptionInfo::new(
    "rumours",
    "2",
    "k, where a node stops spreading an already known rumour with probability 1/k; 0 disables rumours",
)
.sampled_from(&["0", "1", "4"]);

ordalia_node::bugs! {
    NoAntiEntropy = "no-anti-entropy", "anti-entropy is disabled, so updates spread only as rumours";
    LwwClock = "lww-clock", "counter values are merged by last-write-wins";
    RedeliveredAdd = "redelivered-add", "an addition is applied again each time it is redelivered";
}

/// The number of consecutive updates known from each node.
pub type Digest = BTreeMap<NodeId, u32>;

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// Hot rumours.
    Rumours(Vec<(Dot, Update)>),
    /// The response to `Rumours`: the updates that the sender already knew.
    Known(Vec<Dot>),
    /// Invites the receiver to pull.
    Push,
    /// Requests the updates that are missing from this digest.
    Pull(Digest),
    /// Requests the updates that are missing from this digest. The receiver in turn pulls any updates that it
    /// lacks.
    PushPull(Digest),
    /// The response to a pull.
    Updates(Vec<(Dot, Update)>),
}

/// The timer that starts a round of gossip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Round;

/// A node that spreads updates by gossip.
#[derive(Debug)]
pub struct Gossip {
    id: NodeId,
    peers: Vec<NodeId>,
    updates: BTreeMap<Dot, Update>,
    digest: Digest,
    hot: BTreeSet<Dot>,
    replica: Replica,
    /// The message that begins an exchange.
    exchange: fn(&Digest) -> Message,
    k: u32,
    is_durable: bool,
    bugs: Bugs,
}

impl Node for Gossip {
    type Message = Message;
    type Record = Update;
    type Timer = Round;
    type Request = ReplicaRequest;
    type Reply = ReplicaResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "gossip",
        about: "set and counter CRDTs replicated by rumour mongering and anti-entropy",
        supports: ReplicaRequest::TYPES,
        options: &[EXCHANGE, RUMOURS, STORAGE],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["broadcast", "pn-counter", "g-set", "g-counter"];
    const CLAIMS: &[Claim] = &[
        REPLICAS_CONVERGE.claim().fails_with("--storage memory", "kill", "restarts without a disk"),
        Claim::new("set-full", "no acknowledged element is lost").tested_by("g-set").fails_with(
            "--storage memory",
            "kill",
            "restarts without a disk",
        ),
        Claim::new("final-sum", "each addition is applied once").tested_by("pn-counter").fails_with(
            "--storage memory",
            "kill",
            "restarts without a disk",
        ),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Update>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut node = Self {
            id: config.id,
            peers: config.peers().collect(),
            updates: BTreeMap::new(),
            digest: Digest::new(),
            hot: BTreeSet::new(),
            replica: Replica::default(),
            exchange: match EXCHANGE.text(&config.options) {
                "push" => |_| Message::Push,
                "pull" => |digest| Message::Pull(digest.clone()),
                _ => |digest| Message::PushPull(digest.clone()),
            },
            k: RUMOURS.read_number(&config.options, 0..=100)? as u32,
            is_durable: crashes(&config.options) == CrashModel::Recovery,
            bugs: Bugs::among(&config.bugs),
        };
        for (number, update) in (1..).zip(disk.records) {
            node.learn((config.id, number), update, &mut Effects::new());
        }
        // The rounds of the nodes do not begin together.
        out.set_timer(Round, Duration::from_millis(env.rng().random_range(1..=ROUND_MS)));
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } => {
                let response = self.on_request(request, env, out);
                out.reply(handle, Ok(response));
            }
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(Round) => self.round(env, out),
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("node").with("updates", self.updates.len()).with("hot", self.hot.len())
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(2, nodes, "each node needs a peer to gossip with")
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        SystemAssumptions { crashes: crashes(options), ..SystemAssumptions::ASYNCHRONOUS }.into()
    }

    /// For anti-entropy alone, in rounds that begin together: Pittel 1987, and Karp et al. 2000.
    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let (formula, value) = match EXCHANGE.text(options) {
            _ if RUMOURS.text(options) != "0" => return Vec::new(),
            "push" => ("log₂ n + ln n", n.log2() + n.ln()),
            "pull" => ("log₂ n + log₂ ln n", n.log2() + n.ln().log2()),
            _ => ("log₃ n + log₂ ln n", n.log(3.0) + n.ln().log2()),
        };
        vec![TheoreticalCost { metric: "rounds", formula, value }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![Invariant::eventually(REPLICAS_CONVERGE, replicas_converge)]
    }
}

impl Gossip {
    fn on_request(&mut self, request: ReplicaRequest, env: &Env, out: &mut Effects<Self>) -> ReplicaResponse {
        let (update, response) = match request {
            ReplicaRequest::Topology { .. } => return ReplicaResponse::TopologyOk,
            ReplicaRequest::Read => return self.replica.read(),
            ReplicaRequest::Broadcast { message } => {
                (Update::Message(message.to_string()), ReplicaResponse::BroadcastOk)
            }
            ReplicaRequest::Add(AddPayload::Element { element }) => {
                (Update::Element(element.to_string()), ReplicaResponse::AddOk)
            }
            ReplicaRequest::Add(AddPayload::Delta { delta }) => {
                (self.replica.add(self.id, delta, env.now(), self.bugs), ReplicaResponse::AddOk)
            }
        };
        if self.is_durable {
            out.persist(update.clone());
        }
        let dot = (self.id, self.digest.get(&self.id).map_or(1, |count| count + 1));
        self.hear(dot, update, out);
        response
    }

    fn round(&mut self, env: &mut Env, out: &mut Effects<Self>) {
        out.set_timer(Round, Duration::from_millis(ROUND_MS));
        if let Some(peer) = self.peers.choose(env.rng())
            && !self.hot.is_empty()
        {
            let rumours = self.hot.iter().take(BATCH).map(|dot| (*dot, self.updates[dot].clone()));
            out.send(*peer, Message::Rumours(rumours.collect()));
        }
        if let Some(peer) = self.peers.choose(env.rng())
            && !self.bugs.has(Bug::NoAntiEntropy)
        {
            out.send(*peer, (self.exchange)(&self.digest));
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Effects<Self>) {
        match message {
            Message::Rumours(rumours) => {
                let known: Vec<Dot> = rumours
                    .into_iter()
                    .filter_map(|(dot, update)| (!self.hear(dot, update, out)).then_some(dot))
                    .collect();
                if !known.is_empty() {
                    out.send(from, Message::Known(known));
                }
            }
            Message::Known(dots) => {
                // The node stops spreading a rumour that the peer knew already, with a probability of 1/k.
                for dot in &dots {
                    if env.rng().random_ratio(1, self.k.max(1)) {
                        self.hot.remove(dot);
                    }
                }
            }
            Message::Push => out.send(from, Message::Pull(self.digest.clone())),
            Message::Pull(digest) => self.send_missing(from, &digest, out),
            Message::PushPull(digest) => {
                self.send_missing(from, &digest, out);
                if digest.iter().any(|(origin, count)| self.digest.get(origin) < Some(count)) {
                    out.send(from, Message::Pull(self.digest.clone()));
                }
            }
            Message::Updates(updates) => {
                for (dot, update) in updates {
                    self.learn(dot, update, out);
                }
            }
        }
    }

    fn send_missing(&self, to: NodeId, theirs: &Digest, out: &mut Effects<Self>) {
        let missing = self.digest.iter().flat_map(|(origin, count)| {
            (theirs.get(origin).copied().unwrap_or(0)..*count).map(|before| (*origin, before + 1))
        });
        let updates: Vec<_> = missing.take(BATCH).map(|dot| (dot, self.updates[&dot].clone())).collect();
        if !updates.is_empty() {
            out.send(to, Message::Updates(updates));
        }
    }

    /// Takes a rumour. If it is new, it is hot.
    fn hear(&mut self, dot: Dot, update: Update, out: &mut Effects<Self>) -> bool {
        let is_new = self.learn(dot, update, out);
        self.hot.extend((is_new && self.k > 0).then_some(dot));
        is_new
    }

    /// Merges an update, and returns whether it is new.
    fn learn(&mut self, dot: Dot, update: Update, out: &mut Effects<Self>) -> bool {
        self.replica.merge(dot.0, &update, self.bugs);
        if self.updates.insert(dot, update).is_some() {
            return false;
        }
        let count = self.digest.entry(dot.0).or_default();
        while self.updates.contains_key(&(dot.0, *count + 1)) {
            *count += 1;
        }
        if let Some(event) = learned(dot, ROUND_MS.into()) {
            out.node_event(event);
        }
        true
    }
}

const REPLICAS_CONVERGE: InvariantInfo = InvariantInfo {
    name: "replicas-converge",
    source: "Demers et al. 1987, §1.3",
    about: "all nodes eventually hold the same data",
    otherwise: "clients of different nodes read different data indefinitely",
};

fn replicas_converge(cluster: &dyn GlobalClusterState<Gossip>) -> Result<(), String> {
    let Some((best, fullest)) = cluster.nodes().max_by_key(|(_, node)| node.updates.len()) else {
        return Ok(());
    };
    let Some((id, node)) = cluster.nodes().find(|(_, node)| node.replica != fullest.replica) else {
        return Ok(());
    };
    Err(match fullest.updates.keys().find(|dot| !node.updates.contains_key(dot)) {
        Some((origin, number)) => {
            format!("{id} never received update {number} from {origin}, although {best} did")
        }
        None => format!("{id} and {best} have the same digest, but different data"),
    })
}
