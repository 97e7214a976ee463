//! `primary-backup`: one replica executes all commands and sends them to the others.
//!
//! Sources: Peter Alsberg and John Day, *A Principle for Resilient Sharing of Distributed Resources*, ICSE
//! 1976; Navin Budhiraja, Keith Marzullo, Fred Schneider, Sam Toueg, *The Primary-Backup Approach*, in
//! *Distributed Systems*, 1993.
//!
//! | `--replication` | the primary responds | claim |
//! |---|---|---|
//! | `sync` | once the command is durable on all backups | linearizable; no acknowledged write is lost |
//! | `async` | immediately; backups receive the commands on the next tick | none: a promotion loses the most recent writes |
//! | `hybrid` | like `sync` for keys that start with `critical`, otherwise like `async` | the same as `sync`, for those keys |
//!
//! The last node is the *view service* (`view_service.rs`), which assigns the primary and backups in numbered
//! *views*. In each view, the primary (`primary.rs`) first sends a *checkpoint* (its state and log position)
//! and then each command. A backup (`replica.rs`) accepts messages only from the primary of its latest view.
//! This *fences* a deposed primary, which never receives an acknowledgement from the backup that replaced it.
//!
//! # Assumptions
//!
//! Every node restarts with its disk intact. Timeouts may fire spuriously. While the view service is down, a
//! crashed replica blocks progress.
//!
//! # Simplifications
//!
//! The view service is not replicated. The primary sends slow backups a new checkpoint instead of keeping a
//! log for them.

mod primary;
mod progress;
mod replica;
mod view_service;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{
    Claim, ClusterSizeError, Effects, Env, ErrorCode, FaultModel, Input, Invariant, MessagePurpose, Node,
    NodeConfig, NodeGroup, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError, Status, TheoreticalCost,
};
use ordalia_vocabulary::kv::{KvRequest, ResponseWithGuarantee};
use replica::Replica;
use serde::{Deserialize, Serialize};
use view_service::ViewService;

use crate::state_machine::{AGREEMENT, Command, CommandId, Machine, Outcome, REQUESTS, agreement};

const ELECTION_TIMEOUT: OptionInfo = OptionInfo::new(
    "election-timeout-ms",
    "300",
    "how long the view service waits for a silent replica; replicas report, and replicate asynchronously, at one sixth \
     of this interval",
);
/// The number of ticks in that timeout.
const TICKS: u32 = 6;

const REPLICATION: OptionInfo = OptionInfo::one_of(
    "replication",
    &["sync", "async", "hybrid"],
    "which writes wait for the backups: all, none, or only writes to critical keys",
);

ordalia_node::bugs! {
    PromoteStale = "promote-stale", "any replica can be promoted to primary, even one that has missed commands";
    SilentAsync = "silent-async", "the primary silently stops waiting for a slow backup";
    OldPrimaryRejoins = "old-primary-rejoins", "a former primary keeps its own state when it becomes a backup";
    CheckpointWithoutPosition = "checkpoint-without-position", "checkpoints are stored without their log position";
}

/// An assignment of the primary and backup roles to nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    number: u64,
    primary: NodeId,
    backups: BTreeSet<NodeId>,
}

impl View {
    /// The view with which all nodes begin.
    fn first(config: &NodeConfig) -> Self {
        let replicas = &config.nodes[..config.nodes.len() - 1];
        Self { number: 1, primary: replicas[0], backups: replicas[1..].iter().copied().collect() }
    }
}

/// Identifies a replica's state: the view that it comes from and the number of commands executed.
pub type Position = (u64, u64);

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// To the view service: the position of a replica. A primary adds the backups that have its checkpoint.
    Report(Position, BTreeSet<NodeId>),
    /// The response to `Report`: the current view.
    View(View),
    /// From the primary: its state.
    Checkpoint(View, Machine),
    /// From the primary: the commands after this position.
    Append(Position, Vec<Command>),
    /// The response to `Checkpoint` and `Append`: the position that the sender has stored.
    Stored(Position),
    /// Forwards a client's command to the primary.
    Forward(Command),
    /// The response to `Forward`, including whether the primary waited for the backups.
    Result(CommandId, Outcome, bool),
}

/// A record on disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record {
    /// A replica has started in this incarnation.
    Started(u64),
    /// A replica is in this view, and its state comes from the view with this number.
    Entered(View, u64),
    /// A replica has executed a command.
    Executed(Command),
    /// The view of the service, and the backups that it may promote.
    Decided(View, BTreeSet<NodeId>),
}

/// The periodic timer of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tick;

#[derive(Debug)]
enum Role {
    Replica(Box<Replica>),
    Service(ViewService),
}

/// A primary-backup node: either the view service or a replica.
#[derive(Debug)]
pub struct PrimaryBackup(Role);

type Out = Effects<PrimaryBackup>;

impl Node for PrimaryBackup {
    type Message = Message;
    type Record = Record;
    type Timer = Tick;
    type Request = KvRequest;
    type Reply = ResponseWithGuarantee;

    const INFO: NodeInfo = NodeInfo {
        name: "primary-backup",
        about: "a primary-backup key-value store with a view service and synchronous, asynchronous or \
             hybrid replication",
        supports: REQUESTS,
        options: &[REPLICATION, ELECTION_TIMEOUT],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["durability"];
    const NODES: u16 = 4;
    const CLAIMS: &[Claim] = &[
        Claim::new("durable", "no acknowledged write is lost")
            .fails_under("byzantine,kill", "1 Byzantine node"),
        Claim::new("linearizable", "reads and writes are linearizable").tested_by("register").fails_with(
            "--replication async",
            "kill:leader",
            "asynchronous replication",
        ),
        Claim::new("durable", "no acknowledged write to a critical key is lost")
            .with("--replication hybrid")
            .fails_under("byzantine,kill", "1 Byzantine node"),
        Claim { about: "a backup has a prefix of its primary's commands", ..AGREEMENT.claim() }
            .with("--replication async")
            .fails_under("byzantine", "1 Byzantine node"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Record>,
        env: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        Self::check_size(config.nodes.len() as u16, &config.options)?;
        let timeout = Duration::from_millis(ELECTION_TIMEOUT.read_number(&config.options, 10..=60_000)?);
        out.set_timer(Tick, Duration::ZERO);
        Ok(Self(match config.nodes[config.nodes.len() - 1] {
            service if service == config.id => {
                Role::Service(ViewService::start(config, timeout, disk, env.now()))
            }
            service => Role::Replica(Box::new(Replica::start(config, service, timeout / TICKS, disk, out)?)),
        }))
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match (&mut self.0, input) {
            (Role::Replica(replica), input) => replica.step(input, env.now(), out),
            (Role::Service(service), Input::Message { from, message: Message::Report(position, synced) }) => {
                service.on_report(from, position, synced, env.now(), out)
            }
            (Role::Service(service), Input::Timer(Tick)) => service.on_tick(env.now(), out),
            (Role::Service(_), Input::Request { handle, .. }) => {
                out.refuse(handle, ErrorCode::NotSupported, "the view service has no data")
            }
            (Role::Service(_), _) => {}
        }
    }

    fn status(&self) -> Status {
        match &self.0 {
            Role::Replica(replica) => replica.status(),
            Role::Service(_) => Status::new("view service"),
        }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        let (replicas, service) =
            NodeGroup::split(nodes, ("replicas", nodes.saturating_sub(1)), "view-service");
        vec![NodeGroup { takes_clients: true, elects: true, ..replicas }, service]
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(3, nodes, "a primary, a backup and the view service")
    }

    fn sizes() -> &'static [u16] {
        &[3, 3, 4, 4, 4, 5, 6]
    }

    fn fault_model(_: &BTreeMap<String, String>) -> FaultModel {
        FaultModel { needs_all_disks: true, ..FaultModel::default() }
    }

    fn purpose(message: &Message) -> MessagePurpose {
        if matches!(message, Message::Report(..) | Message::View(_)) {
            MessagePurpose::Maintenance
        } else {
            MessagePurpose::Operation
        }
    }

    /// Synchronous replication takes two messages per operation for each backup.
    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let theory =
            TheoreticalCost { metric: "messages_per_op", formula: "2(n−2)", value: 2.0 * (n - 2.0) };
        (REPLICATION.text(options) == "sync").then_some(theory).into_iter().collect()
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![agreement(|node: &Self| match &node.0 {
            Role::Replica(replica) => Some((&replica.machine, replica.state_view)),
            Role::Service(_) => None,
        })]
    }
}
