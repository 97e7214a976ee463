//! `broadcast`: a message received by one node eventually reaches all nodes.
//!
//! A node stores each new message and forwards it to every neighbour except the sender. Each neighbour
//! acknowledges the messages that it has stored. Unacknowledged messages are retransmitted every [`RETRY`],
//! so a message survives packet loss, partitions and restarts. Duplicates are detected by content and
//! ignored.
//!
//! Assumptions: each link delivers at least some messages, and the topology is strongly connected. Until a
//! node receives a topology, it treats all other nodes as neighbours.
//!
//! Not implemented: suppressing messages that the neighbours already know, as epidemic protocols do. This
//! protocol is *direct mail* with acknowledgements (Demers et al., *Epidemic Algorithms for Replicated
//! Database Maintenance*, PODC 1987, §1.2).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{
    Claim, Effects, Env, Input, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, RecoveredState, RequestHandle,
    StartError, Status, Value,
};
use serde::{Deserialize, Serialize};

/// The interval at which unacknowledged messages are sent again.
const RETRY: Duration = Duration::from_millis(200);

ordalia_node::bugs! {
    NoRetry = "no-retry", "each message is sent to a neighbour only once";
    EarlyAck = "early-ack", "messages are acknowledged before they are durable";
}

/// A client's request.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Sets the topology.
    Topology {
        /// The neighbours of each node.
        topology: BTreeMap<NodeId, Vec<NodeId>>,
    },
    /// Sends a message to all nodes.
    Broadcast {
        /// The message, which may be any JSON value.
        message: Value,
    },
    /// Reads all messages.
    Read,
}

/// The node's response.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The topology is stored.
    TopologyOk,
    /// The message is stored and will be forwarded.
    BroadcastOk,
    /// All messages that this node has received.
    ReadOk {
        /// The messages, in an arbitrary order.
        messages: Vec<Value>,
    },
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Messages that the receiver may not know.
    Gossip {
        /// The broadcast messages that are passed on.
        messages: Vec<Value>,
    },
    /// Acknowledges messages.
    GossipOk {
        /// The broadcast messages that are acknowledged.
        messages: Vec<Value>,
    },
}

/// A record in durable storage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record {
    /// New neighbours.
    Neighbours(Vec<NodeId>),
    /// A new message.
    Learned(Value),
}

/// The timer for retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Retry;

/// A node that implements Maelstrom's broadcast workload.
#[derive(Debug)]
pub struct Broadcast {
    id: NodeId,
    /// All messages, by their text.
    messages: BTreeMap<String, Value>,
    /// The messages that each neighbour has not acknowledged.
    unacknowledged: BTreeMap<NodeId, BTreeSet<String>>,
    is_timer_set: bool,
    bugs: Bugs,
}

impl Node for Broadcast {
    type Message = Message;
    type Record = Record;
    type Timer = Retry;
    type Request = Request;
    type Reply = Reply;

    const INFO: NodeInfo = NodeInfo {
        name: "broadcast",
        about: "Maelstrom's broadcast: gossips each message over a topology until every neighbour \
             acknowledges it",
        supports: &["topology", "broadcast", "read"],
        options: &[],
        bugs: INFO,
    };
    const CLAIMS: &[Claim] = &[Claim::new("set-full", "every acknowledged message reaches all nodes")];
    const WORKLOADS: &[&str] = &["broadcast"];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Record>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut node = Self {
            id: config.id,
            messages: BTreeMap::new(),
            unacknowledged: config.peers().map(|peer| (peer, BTreeSet::new())).collect(),
            is_timer_set: false,
            bugs: Bugs::among(&config.bugs),
        };
        for record in disk.records {
            match record {
                Record::Learned(message) => drop(node.messages.insert(message.to_string(), message)),
                Record::Neighbours(neighbours) => node.adopt(neighbours),
            }
        }
        // Acknowledgements are not stored, so after a restart all messages count as unacknowledged.
        node.adopt(node.unacknowledged.keys().copied().collect());
        node.send_all(out);
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } => self.on_request(handle, request, out),
            Input::Message { from, message: Message::Gossip { messages } } => {
                for message in &messages {
                    self.learn(message, Some(from), out);
                }
                out.send(from, Message::GossipOk { messages });
            }
            Input::Message { from, message: Message::GossipOk { messages } } => {
                if let Some(unacknowledged) = self.unacknowledged.get_mut(&from) {
                    for message in &messages {
                        unacknowledged.remove(&message.to_string());
                    }
                }
            }
            Input::Timer(Retry) => {
                self.is_timer_set = false;
                self.send_all(out);
            }
            // It makes no HTTP calls.
            Input::HttpReply { .. } => {}
        }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn status(&self) -> Status {
        let waiting: usize = self.unacknowledged.values().map(BTreeSet::len).sum();
        Status::new("node").with("messages", self.messages.len()).with("unacknowledged", waiting)
    }
}

impl Broadcast {
    fn on_request(&mut self, handle: RequestHandle, request: Request, out: &mut Effects<Self>) {
        let reply = match request {
            Request::Topology { mut topology } => {
                let neighbours = topology.remove(&self.id).unwrap_or_default();
                out.persist(Record::Neighbours(neighbours.clone()));
                self.adopt(neighbours);
                self.send_all(out);
                Reply::TopologyOk
            }
            Request::Broadcast { message } => {
                self.learn(&message, None, out);
                Reply::BroadcastOk
            }
            Request::Read => Reply::ReadOk { messages: self.messages.values().cloned().collect() },
        };
        out.reply(handle, Ok(reply));
    }

    /// Sets the neighbours; no message counts as acknowledged.
    fn adopt(&mut self, neighbours: Vec<NodeId>) {
        let known: BTreeSet<String> = self.messages.keys().cloned().collect();
        self.unacknowledged = neighbours.into_iter().map(|neighbour| (neighbour, known.clone())).collect();
    }

    /// Stores and forwards a new message. Later effects wait until it is durable.
    fn learn(&mut self, message: &Value, from: Option<NodeId>, out: &mut Effects<Self>) {
        let text = message.to_string();
        if self.messages.contains_key(&text) {
            return;
        }
        self.messages.insert(text.clone(), message.clone());
        let record = Record::Learned(message.clone());
        if self.bugs.has(Bug::EarlyAck) {
            out.write_behind(record)
        } else {
            out.persist(record)
        }
        for (neighbour, unacknowledged) in &mut self.unacknowledged {
            if Some(*neighbour) != from {
                unacknowledged.insert(text.clone());
                out.send(*neighbour, Message::Gossip { messages: vec![message.clone()] });
            }
        }
        self.set_timer(out);
    }

    /// Sends each neighbour all messages that it has not acknowledged.
    fn send_all(&mut self, out: &mut Effects<Self>) {
        for (neighbour, unacknowledged) in &self.unacknowledged {
            let messages: Vec<Value> =
                unacknowledged.iter().filter_map(|text| self.messages.get(text)).cloned().collect();
            if !messages.is_empty() {
                out.send(*neighbour, Message::Gossip { messages });
            }
        }
        self.set_timer(out);
    }

    fn set_timer(&mut self, out: &mut Effects<Self>) {
        let is_waiting = self.unacknowledged.values().any(|messages| !messages.is_empty());
        if is_waiting && !self.is_timer_set && !self.bugs.has(Bug::NoRetry) {
            self.is_timer_set = true;
            out.set_timer(Retry, RETRY);
        }
    }
}
