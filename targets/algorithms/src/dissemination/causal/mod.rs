//! `causal-broadcast`: no node delivers a message before its causal predecessors.
//!
//! Sources: Kenneth Birman, André Schiper, Pat Stephenson, *Lightweight Causal and Atomic Group Multicast*,
//! ACM TOCS 9(3), 1991, §5.1 (CBCAST); Leslie Lamport, *Time, Clocks, and the Ordering of Events*, CACM
//! 21(7), 1978.
//!
//! # Algorithm
//!
//! A node's *vector clock* counts the messages that it has delivered from each node. A sender increments its
//! own entry and attaches the clock to the message. A receiver holds back message m from node j until m is
//! j's next message and everything that j had delivered has been delivered locally: m\[j\] = own\[j\] + 1,
//! and m\[k\] ≤ own\[k\] for all other k. A broadcast costs n−1 messages of n counters each.
//!
//! Each message also carries a *Lamport timestamp*. A cause always has a lower timestamp than its effect, but
//! a lower timestamp does not imply causality, and gaps do not reveal missing messages. Lamport timestamps
//! therefore cannot determine when to deliver, as the `scalar-order` bug demonstrates.
//!
//! Every message is delivered exactly once, so the set and the counter simply apply each addition.
//!
//! # Assumptions
//!
//! The paper assumes reliable links and that a crashed node returns as a new member, which corresponds to
//! `--repair off --storage memory`. By default, a node persists what it delivers and tells each peer how many
//! of that peer's messages it has, so that the peer can retransmit the rest. This configuration tolerates all
//! faults.
//!
//! # Simplifications
//!
//! Messages are kept forever. Only the original sender retransmits a message, so delivery waits while that
//! node is down.

mod happens_before;

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Claim, ClusterSizeError, CrashModel, Effects, Env, FaultModel, Input, Invariant, LinkModel,
    MessagePurpose, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError,
    Status, SystemAssumptions, Value,
};
use ordalia_vocabulary::replicated::{AddPayload, ReplicaRequest, ReplicaResponse};
use serde::{Deserialize, Serialize};

use crate::dissemination::{Dot, STORAGE, crashes, learned};

/// The interval at which a node reports which messages it has delivered.
const REPAIR_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum number of messages retransmitted at a time.
const BATCH: usize = 200;

const REPAIR: OptionInfo = OptionInfo::one_of(
    "repair",
    &["on", "off"],
    "whether lost messages are retransmitted; off assumes reliable links and no crashes",
);

ordalia_node::bugs! {
    ScalarOrder = "scalar-order", "delivery is ordered by Lamport clocks instead of vector clocks";
    TickOnReceive = "tick-on-receive", "a node increments its own clock entry when it delivers a message";
    NoMax = "no-max", "a message's vector clock omits the messages that its sender has delivered from other nodes";
}

/// A client's update with its clocks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TimestampedUpdate {
    sender: NodeId,
    vector: Vec<u32>,
    lamport: u64,
    update: ReplicaRequest,
}

impl TimestampedUpdate {
    fn dot(&self) -> Dot {
        (self.sender, self.vector.get(self.sender.index()).copied().unwrap_or(0))
    }
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// A new message.
    Cast(TimestampedUpdate),
    /// The sender has delivered this number of the receiver's messages.
    Have(u32),
    /// The response to `Have`: the sender's next messages.
    Again(Vec<TimestampedUpdate>),
}

/// The timer that prompts a node to report which messages it has delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RepairTimer;

/// A node that delivers broadcast messages in causal order.
#[derive(Debug)]
pub struct CausalBroadcast {
    id: NodeId,
    peers: Vec<NodeId>,
    vector: Vec<u32>,
    lamport: u64,
    /// All delivered messages, in order. `own` holds the positions of this node's own messages among them.
    delivered: Vec<TimestampedUpdate>,
    own: Vec<usize>,
    held_back: BTreeMap<Dot, TimestampedUpdate>,
    is_durable: bool,
    bugs: Bugs,
}

impl Node for CausalBroadcast {
    type Message = Message;
    type Record = TimestampedUpdate;
    type Timer = RepairTimer;
    type Request = ReplicaRequest;
    type Reply = ReplicaResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "causal-broadcast",
        about: "causal broadcast using vector clocks, with a replicated set and counter built on top",
        supports: ReplicaRequest::TYPES,
        options: &[REPAIR, STORAGE],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["causal", "pn-counter", "g-set"];
    const CLAIMS: &[Claim] = &[
        happens_before::VECTOR_CLOCK.claim().fails_with(
            "--storage memory",
            "kill",
            "restarts without a disk",
        ),
        Claim::new("causal-order", "causes are delivered before their effects")
            .tested_by("causal")
            .fails_with("--storage memory", "kill:one", "restarts without a disk"),
        Claim::new("set-full", "every message reaches all nodes")
            .tested_by("causal")
            .with("--repair off")
            .fails_under("loss", "lost messages"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<TimestampedUpdate>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut node = Self {
            id: config.id,
            peers: config.peers().collect(),
            vector: vec![0; config.nodes.len()],
            lamport: 0,
            delivered: Vec::new(),
            own: Vec::new(),
            held_back: BTreeMap::new(),
            is_durable: crashes(&config.options) == CrashModel::Recovery,
            bugs: Bugs::among(&config.bugs),
        };
        for message in disk.records {
            node.apply(message);
        }
        if REPAIR.text(&config.options) == "on" {
            out.set_timer(RepairTimer, REPAIR_INTERVAL);
        }
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } => {
                let response = self.on_request(request, out);
                out.reply(handle, Ok(response));
            }
            Input::Message { message: Message::Cast(message), .. } => self.receive([message], out),
            Input::Message { message: Message::Again(messages), .. } => self.receive(messages, out),
            Input::Message { from, message: Message::Have(count) } if self.own.len() > count as usize => {
                let missing = self.own[count as usize..].iter().take(BATCH);
                out.send(
                    from,
                    Message::Again(missing.map(|position| self.delivered[*position].clone()).collect()),
                );
            }
            Input::Timer(RepairTimer) => {
                for peer in &self.peers {
                    out.send(*peer, Message::Have(self.vector[peer.index()]));
                }
                out.set_timer(RepairTimer, REPAIR_INTERVAL);
            }
            Input::Message { message: Message::Have(_), .. } | Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("node").with("delivered", self.delivered.len()).with("held_back", self.held_back.len())
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(2, nodes, "a broadcast requires at least one other node")
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        let (crashes, links) = if REPAIR.text(options) == "on" {
            (crashes(options), LinkModel::Cuts)
        } else {
            (CrashModel::None, LinkModel::Reliable)
        };
        SystemAssumptions { crashes, links, ..SystemAssumptions::ASYNCHRONOUS }.into()
    }

    fn purpose(message: &Message) -> MessagePurpose {
        if matches!(message, Message::Cast(_)) {
            MessagePurpose::Operation
        } else {
            MessagePurpose::Maintenance
        }
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![happens_before::invariants()]
    }
}

impl CausalBroadcast {
    fn on_request(&mut self, request: ReplicaRequest, out: &mut Effects<Self>) -> ReplicaResponse {
        let response = match request {
            ReplicaRequest::Topology { .. } => return ReplicaResponse::TopologyOk,
            ReplicaRequest::Read => return self.read(),
            ReplicaRequest::Broadcast { .. } => ReplicaResponse::BroadcastOk,
            ReplicaRequest::Add(_) => ReplicaResponse::AddOk,
        };
        let mut vector =
            if self.bugs.has(Bug::NoMax) { vec![0; self.vector.len()] } else { self.vector.clone() };
        vector[self.id.index()] = self.vector[self.id.index()] + 1;
        let message = TimestampedUpdate {
            sender: self.id,
            vector,
            lamport: self.lamport.saturating_add(1),
            update: request,
        };
        self.deliver(message.clone(), out);
        out.send_all(&self.peers, &Message::Cast(message));
        response
    }

    fn receive(&mut self, messages: impl IntoIterator<Item = TimestampedUpdate>, out: &mut Effects<Self>) {
        let is_new = |((sender, number), _): &(Dot, _)| {
            self.vector.get(sender.index()).is_some_and(|count| number > count)
        };
        self.held_back.extend(messages.into_iter().map(|message| (message.dot(), message)).filter(is_new));
        while let Some(message) = self.deliverable().and_then(|dot| self.held_back.remove(&dot)) {
            self.deliver(message, out);
        }
    }

    /// The next message of some peer, if all its causes are delivered.
    fn deliverable(&self) -> Option<Dot> {
        let has_causes = |message: &TimestampedUpdate| {
            if self.bugs.has(Bug::ScalarOrder) {
                return message.lamport <= self.lamport + 1;
            }
            let mut pairs = message.vector.iter().zip(&self.vector).enumerate();
            pairs.all(|(node, (needed, own))| node == message.sender.index() || needed <= own)
        };
        let mut next = self.peers.iter().map(|peer| (*peer, self.vector[peer.index()] + 1));
        next.find(|dot| self.held_back.get(dot).is_some_and(has_causes))
    }

    fn deliver(&mut self, message: TimestampedUpdate, out: &mut Effects<Self>) {
        // Messages of others can be fetched again. They become durable before the next own one, which depends on them.
        match (self.is_durable, message.sender == self.id) {
            (true, true) => out.persist(message.clone()),
            (true, false) => out.write_behind(message.clone()),
            (false, _) => {}
        }
        if let Some(event) = learned(message.dot(), Value::Null) {
            out.node_event(event);
        }
        self.apply(message);
    }

    fn apply(&mut self, message: TimestampedUpdate) {
        // All causes are delivered, so the maximum of both vectors differs only in this entry.
        if let Some(count) = self.vector.get_mut(message.sender.index()) {
            *count += 1;
        }
        self.lamport = self.lamport.max(message.lamport);
        if message.sender == self.id {
            self.own.push(self.delivered.len());
        } else if self.bugs.has(Bug::TickOnReceive) {
            self.vector[self.id.index()] += 1;
        }
        self.delivered.push(message);
    }

    fn read(&self) -> ReplicaResponse {
        let mut messages = Vec::new();
        let mut elements = Vec::new();
        let mut sum = None;
        for TimestampedUpdate { update, .. } in &self.delivered {
            match update {
                ReplicaRequest::Broadcast { message } => messages.push(message.clone()),
                ReplicaRequest::Add(AddPayload::Element { element }) => elements.push(element),
                ReplicaRequest::Add(AddPayload::Delta { delta }) => {
                    *sum.get_or_insert(0) += i64::from(*delta)
                }
                ReplicaRequest::Topology { .. } | ReplicaRequest::Read => {}
            }
        }
        let mut seen = std::collections::HashSet::new();
        elements.retain(|element| seen.insert(*element));
        let value = if elements.is_empty() { sum.into() } else { elements.into_iter().cloned().collect() };
        ReplicaResponse::ReadOk { messages: messages.into(), value }
    }
}
