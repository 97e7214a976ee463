//! `gateway`: clients connect to gateways, which send writes to a Raft cluster's leader and reads to its
//! followers.
//!
//! The guarantee comes from Douglas Terry et al., *Session Guarantees for Weakly Consistent Replicated Data*,
//! PDIS 1994.
//!
//! The last two nodes are gateways (`router.rs`), and the rest are replicas (`replica.rs`). Each replica
//! periodically reports the current leader to the gateways. A gateway holds writes during an election. It
//! retries each request with the same ID until it receives a response, so no request is executed twice.
//! `balancer.rs` chooses the follower for each read.
//!
//! Because a follower may lag, each read carries the highest log position that its gateway has seen and waits
//! for the follower to reach it. Reads through one gateway are therefore *monotonic* and observe that
//! gateway's writes. They may miss a write made through the other gateway, so they are not linearizable. A
//! restarted gateway sends reads through the log until it learns a position.
//!
//! With real processes, all communication uses gRPC; see the `ordalia-gateway-grpc` crate.
//!
//! # Assumptions
//!
//! As in Raft, nodes crash and restart with their disks intact, and messages may be lost or delayed.

mod balancer;
mod bugs;
mod replica;
mod router;

use std::collections::BTreeMap;
use std::time::Duration;

use balancer::BALANCE;
pub use bugs::{Bug, Bugs, INFO};
use ordalia_node::{
    Claim, ClusterSizeError, Effects, Env, FaultModel, FaultTrigger, Input, Invariant, Key, MessagePurpose,
    Node, NodeConfig, NodeGroup, NodeId, NodeInfo, RecoveredState, StartError, Status, TheoreticalCost,
};
use ordalia_vocabulary::kv::{KvRequest, ResponseWithGuarantee};
use replica::Replica;
pub use replica::Store;
use router::Router;
use serde::{Deserialize, Serialize};

use crate::state_machine::{Command, CommandId, Outcome, REQUESTS};

/// The interval at which replicas report and gateways retry requests.
const TICK: Duration = Duration::from_millis(50);
const GATEWAYS: u16 = 2;

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// A Raft message between replicas.
    Raft(ordalia_raft::message::Message<Store>),
    /// To the leader: a command for the log.
    WriteRequest(Command),
    /// A read that a follower may serve once it has reached the given position.
    ReadRequest(CommandId, Key, u64),
    /// The response to a `WriteRequest` or `ReadRequest`, with the replica's position.
    Response(CommandId, Outcome, u64),
    /// Reports a replica's term, known leader and position to a gateway.
    LeaderInfo(u64, Option<NodeId>, u64),
}

/// The timers of the load balancers and the replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// A Raft timer.
    Raft(ordalia_raft::Timer),
    /// Reports and retries are due.
    Tick,
}

#[derive(Debug)]
enum Role {
    Replica(Box<Replica>),
    Router(Box<Router>),
}

/// A node in the `gateway` target: either a load balancer or a replica.
#[derive(Debug)]
pub struct Gateway(Role);

type Out = Effects<Gateway>;

impl Node for Gateway {
    type Message = Message;
    type Record = ordalia_raft::Record<Command>;
    type Timer = Timer;
    type Request = KvRequest;
    type Reply = ResponseWithGuarantee;

    const INFO: NodeInfo = NodeInfo {
        name: "gateway",
        about: "gRPC gateways in front of Raft: writes go to the leader, and reads are balanced across \
             the followers",
        supports: REQUESTS,
        options: &[BALANCE],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["read-write", "durability"];
    const CLAIMS: &[Claim] = &[
        Claim::new("durable", "no write is lost or executed twice")
            .tested_by("durability")
            .fails_under("byzantine", "1 Byzantine node"),
        Claim::new("monotonic-at-node", "reads through one gateway are monotonic")
            .tested_by("read-write")
            .fails_under("byzantine", "1 Byzantine node"),
        router::KEYS_STAY.claim().with("--balance consistent-hashing"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        env: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        Self::check_size(config.nodes.len() as u16, &config.options)?;
        out.set_timer(Timer::Tick, TICK);
        let (replicas, gateways) = config.nodes.split_at(config.nodes.len() - usize::from(GATEWAYS));
        Ok(Self(match gateways.contains(&config.id) {
            true => Role::Router(Box::new(Router::start(config, replicas, disk.snapshot, out)?)),
            false => Role::Replica(Box::new(Replica::start(config, gateways, disk, env, out)?)),
        }))
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match &mut self.0 {
            Role::Replica(replica) => replica.step(input, env, out),
            Role::Router(router) => router.step(input, env, out),
        }
    }

    fn status(&self) -> Status {
        match &self.0 {
            Role::Replica(replica) => replica.raft.status(),
            Role::Router(_) => Status::new("gateway"),
        }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        let (replicas, gateways) =
            NodeGroup::split(nodes, ("replicas", nodes.saturating_sub(GATEWAYS)), "gateways");
        vec![NodeGroup { elects: true, ..replicas }, NodeGroup { takes_clients: true, ..gateways }]
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(3 + GATEWAYS, nodes, "three replicas and two gateways")
    }

    fn sizes() -> &'static [u16] {
        &[5, 5, 6, 7, 7]
    }

    fn fault_model(_: &BTreeMap<String, String>) -> FaultModel {
        FaultModel { triggers: &[FaultTrigger::ELECTION], ..FaultModel::default() }
    }

    fn purpose(message: &Message) -> MessagePurpose {
        match message {
            Message::Raft(message) => message.purpose(),
            Message::LeaderInfo(..) => MessagePurpose::Maintenance,
            _ => MessagePurpose::Operation,
        }
    }

    /// The predicted load factor and share of moved keys, for m followers with v points each.
    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let m = n - f64::from(GATEWAYS) - 1.0;
        let [load, moved] = match BALANCE.text(options) {
            "consistent-hashing" => [
                ("1 + √(2 ln m / v)", 1.0 + (2.0 * m.ln() / f64::from(balancer::POINTS)).sqrt()),
                ("1/m, if it is a replica", 1.0 / m),
            ],
            _ => [("1", 1.0), ("1 − 1/m", 1.0 - 1.0 / m)],
        };
        [("load_factor", load), ("moved", moved)]
            .map(|(metric, (formula, value))| TheoreticalCost { metric, formula, value })
            .into()
    }

    fn invariants() -> Vec<Invariant<Self>> {
        let mut invariants = ordalia_raft::invariants(|node: &Self| {
            if let Role::Replica(replica) = &node.0 { Some(&replica.raft) } else { None }
        });
        invariants.extend([router::terms_rise(), router::connections_counted(), router::keys_stay()]);
        invariants
    }
}

impl Gateway {
    fn router(&self) -> Option<&Router> {
        if let Role::Router(router) = &self.0 { Some(router) } else { None }
    }
}
