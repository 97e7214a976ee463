//! `dht`: a distributed hash table. Each node tracks O(log n) others and finds any key's owner in O(log n)
//! hops.
//!
//! Source: Ion Stoica, Robert Morris, David Karger, Frans Kaashoek, Hari Balakrishnan, *Chord: A Scalable
//! Peer-to-peer Lookup Service for Internet Applications*, SIGCOMM 2001.
//!
//! | file | paper | |
//! |---|---|---|
//! | `circle.rs` | §4.2 | consistent hashing: a key belongs to the next node on a ring |
//! | `routing.rs` | §4.3 | lookups via *fingers*, or with `--routing flood`, as in an unstructured network |
//! | `stabilization.rs` | §5 | repairs neighbour pointers when nodes join and leave |
//! | `replication.rs` | §5.2 | stores each key on its owner and the next r−1 nodes |
//!
//! # Assumptions
//!
//! Message delays are bounded, so silence implies a crash. Keys are held only in memory: a crashed node
//! leaves, and a restarted node joins with no data. Fewer than r nodes are down or have joined within the
//! last [`REPAIR_MS`].
//!
//! # Simplifications
//!
//! At startup, a node derives its neighbours from the full node list, assuming that all nodes are up, instead
//! of performing a lookup. Each node has a single position on the ring, so load is uneven (§6.2). Values
//! never change.

mod circle;
mod replication;
mod routing;
mod stabilization;

use std::collections::BTreeMap;
use std::time::Duration;

use circle::Circle;
use ordalia_node::{
    Claim, ClusterSizeError, CrashLimit, CrashModel, Effects, Env, FaultModel, Input, Invariant,
    MessagePurpose, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError,
    Status, SystemAssumptions, TheoreticalCost, Time,
};
use ordalia_vocabulary::lookup::{LookupRequest, LookupResponse, REPAIR_MS};
pub use replication::ReplicationMessage;
use replication::Store;
use routing::Router;
pub use routing::RoutingMessage;
use serde::{Deserialize, Serialize};
use stabilization::{Neighbours, TICK};

const REPLICAS: OptionInfo = OptionInfo::new("replicas", "3", "the number of nodes that store each key");
const ROUTING: OptionInfo =
    OptionInfo::one_of("routing", &["chord", "flood"], "how a lookup finds a key's owner")
        .sampled_from(&["flood"]);

ordalia_node::bugs! {
    ModuloRing = "modulo-ring", "keys are assigned to nodes by hash modulo the number of live nodes";
    StaleFinger = "stale-finger", "finger tables are never updated to point to newly joined nodes", with "routing" = "chord";
    HandoffLost = "handoff-lost", "a joining node does not receive its keys from its successor";
}

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// To the successor: the sender may be its predecessor, and has these predecessors.
    Notify(Vec<NodeId>),
    /// The response to `Notify`: the sender's predecessor and successors.
    Neighbours(NodeId, Vec<NodeId>),
    /// A lookup routing message.
    Routing(RoutingMessage),
    /// A key replication message.
    Replication(ReplicationMessage),
}

/// The timers of a Chord node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Repairs neighbours, fingers and copies.
    Tick,
    /// The given lookup has not received a response yet.
    Retry(u64),
}

/// A node of the Chord hash table.
#[derive(Debug)]
pub struct Dht {
    id: NodeId,
    circle: Circle,
    neighbours: Neighbours,
    router: Router,
    store: Store,
    replicas: usize,
    bugs: Bugs,
}

fn replicas(options: &BTreeMap<String, String>) -> Result<u16, StartError> {
    REPLICAS.read_number(options, 1..=9).map(|replicas| replicas as u16)
}

impl Node for Dht {
    type Message = Message;
    type Record = ();
    type Timer = Timer;
    type Request = LookupRequest;
    type Reply = LookupResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "dht",
        about: "a distributed hash table that routes with Chord or flooding and replicates each key to \
             its owner's successors",
        supports: LookupRequest::TYPES,
        options: &[REPLICAS, ROUTING],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["lookup"];
    const NODES: u16 = 7;
    const CLAIMS: &[Claim] = &[
        Claim::new("no-lost-key", "no key is lost").fails_under("kill:minority", "3 or more nodes down"),
        Claim::new("minimal-movement", "a join or leave moves only that node's keys")
            .fails_under("partition", "partitions"),
        routing::FINGERS_CONVERGE.claim().fails_under("partition", "partitions"),
        Claim::new("no-lost-key", "no key is lost").with("--replicas 2").fails_with(
            "--replicas 1",
            "kill:one",
            "1 copy and 1 node down",
        ),
    ];

    fn start(
        config: &NodeConfig,
        _: RecoveredState<()>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Self::check_size(config.nodes.len() as u16, &config.options)?;
        let id = config.id;
        let circle = Circle::new(&config.nodes);
        let replicas = replicas(&config.options)?.into();
        out.set_timer(Timer::Tick, Duration::ZERO);
        Ok(Self {
            id,
            neighbours: Neighbours::new(id, &circle, replicas, env.now()),
            router: Router::new(config, &circle, env),
            store: Store::new(),
            circle,
            replicas,
            bugs: Bugs::among(&config.bugs),
        })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } => self.begin(handle, request, 1, out),
            Input::Message { from, message } => match message {
                Message::Notify(predecessors) => self.on_notify(from, predecessors, env.now(), out),
                Message::Neighbours(predecessor, successors) => {
                    self.neighbours.on_response(from, predecessor, successors, env.now())
                }
                Message::Routing(message) => self.on_routing(message, out),
                Message::Replication(message) => self.on_replication(from, message, out),
            },
            Input::Timer(Timer::Tick) => {
                out.set_timer(Timer::Tick, TICK);
                self.stabilize(env.now(), out);
                self.fix_finger(out);
                self.repair_copies(out);
            }
            Input::Timer(Timer::Retry(number)) => self.retry(number, out),
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("node")
            .with("keys", self.store.len())
            .with("successor", self.neighbours.successor().to_string())
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn check_size(nodes: u16, options: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        let replicas = replicas(options)?;
        ordalia_node::at_least(replicas + 1, nodes, "the cluster must be larger than --replicas")
    }

    fn sizes() -> &'static [u16] {
        &[3, 4, 5, 5, 6, 7, 8, 9, 12, 16]
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        let limit =
            CrashLimit { nodes: replicas(options).map_or(0, |replicas| replicas - 1), repair_ms: REPAIR_MS };
        SystemAssumptions { crashes: CrashModel::Limited(limit), ..SystemAssumptions::SYNCHRONOUS }.into()
    }

    fn purpose(message: &Message) -> MessagePurpose {
        match message {
            Message::Routing(message) if message.is_for_client() => MessagePurpose::Operation,
            _ => MessagePurpose::Maintenance,
        }
    }

    /// The paper counts the hops to the predecessor of the owner.
    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let routing = match ROUTING.text(options) {
            "flood" => TheoreticalCost { metric: "messages_per_request", formula: "4n", value: 4.0 * n },
            _ => TheoreticalCost { metric: "hops", formula: "½ log₂ n + 1", value: n.log2() / 2.0 + 1.0 },
        };
        vec![routing, TheoreticalCost { metric: "moved", formula: "1/n", value: 1.0 / n }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![routing::fingers_converge(), replication::copies_placed()]
    }
}

impl Dht {
    fn stabilize(&mut self, now: Time, out: &mut Effects<Self>) {
        let neighbours = &mut self.neighbours;
        if let Some(silent) = neighbours.skip_silent(&self.circle, now) {
            out.trace("skip", format!("{silent} is silent, the successor is {}", neighbours.successor()));
        }
        out.send(neighbours.successor(), Message::Notify(neighbours.predecessors.clone()));
    }

    fn on_notify(&mut self, from: NodeId, predecessors: Vec<NodeId>, now: Time, out: &mut Effects<Self>) {
        let neighbours = &mut self.neighbours;
        neighbours.on_notify(from, predecessors, now);
        out.send(from, Message::Neighbours(neighbours.predecessor(), neighbours.successors.clone()));
    }
}
