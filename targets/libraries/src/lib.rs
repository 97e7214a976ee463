//! Third-party consensus libraries as targets. They perform no I/O, so they also run unmodified in the
//! simulator.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! A [`Library`] only orders commands. [`LibraryNode`] adds the key-value store and client handling.
//!
//! Not implemented: snapshots (the logs grow without bound), membership changes, and fast reads (every read
//! goes through the log).

mod omni_paxos;
mod raft_rs;

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::time::Duration;

use ordalia_algorithms::state_machine::{AGREEMENT, Clients, Command, Machine, REQUESTS, agreement};
use ordalia_node::{
    Claim, ClusterSizeError, Effects, Env, FaultModel, Input, Invariant, Node, NodeConfig, NodeId, NodeInfo,
    OptionInfo, RecoveredState, StartError, Status, TheoreticalCost,
};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The `raft-rs` target.
pub type RaftRs = LibraryNode<raft_rs::Core>;
/// The `omnipaxos` target.
pub type OmniPaxos = LibraryNode<omni_paxos::Core>;

/// The interval of the ticks by which the libraries measure time.
const TICK: Duration = Duration::from_millis(25);

/// An adapter for a consensus library.
pub trait Library: Sized + 'static {
    /// A message between the nodes of the library.
    type Message: Clone + Debug + Send + Serialize + DeserializeOwned + 'static;
    /// A change to the library's storage.
    type Change: Clone + Debug + Send + Serialize + DeserializeOwned + 'static;
    /// The name of the target.
    const NAME: &str;
    /// A short description of the target.
    const ABOUT: &str;
    /// The options of the target.
    const OPTIONS: &[OptionInfo] = &[];

    /// Starts the library, rebuilding its storage from `changes`.
    ///
    /// # Errors
    /// Fails if the library rejects the configuration or the storage.
    fn start(config: &NodeConfig, incarnation: u64, changes: Vec<Self::Change>) -> Result<Self, StartError>;
    /// Advances the library's clock by one tick.
    fn tick(&mut self, env: &mut Env);
    /// Passes a peer's message to the library.
    fn receive(&mut self, from: NodeId, message: Self::Message);
    /// Proposes a command, which may be lost.
    fn propose(&mut self, command: Command);
    /// Stores and sends what the library has produced, and returns the next entries of the log.
    fn drain(&mut self, out: &mut Effects<LibraryNode<Self>>) -> Vec<Option<Command>>;
    /// Returns the library's current term and known leader.
    fn leader(&self) -> (u64, Option<NodeId>);
}

/// A record on disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record<C> {
    /// The node has started.
    Started,
    /// The library has changed its storage.
    Changed(C),
}

/// The timer that advances the library by one tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tick;

/// A node that embeds a consensus library.
pub struct LibraryNode<L> {
    id: NodeId,
    library: L,
    machine: Machine,
    clients: Clients,
}

impl<L> Debug for LibraryNode<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}

/// The node with the number that a library uses for it.
fn node(number: u64) -> Option<NodeId> {
    u16::try_from(number).ok().filter(|number| *number > 0).map(NodeId::new)
}

impl<L: Library> Node for LibraryNode<L> {
    type Message = L::Message;
    type Record = Record<L::Change>;
    type Timer = Tick;
    type Request = KvRequest;
    type Reply = KvResponse;

    const INFO: NodeInfo =
        NodeInfo { name: L::NAME, about: L::ABOUT, supports: REQUESTS, options: L::OPTIONS, bugs: &[] };
    const WORKLOADS: &'static [&'static str] = &["register"];
    const CLAIMS: &'static [Claim] = &[
        AGREEMENT.claim().fails_under("byzantine", "1 Byzantine node"),
        Claim::new("linearizable", "reads and writes are linearizable")
            .fails_under("byzantine", "1 Byzantine node"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let mut incarnation = 0;
        let mut changes = Vec::new();
        for record in disk.records {
            match record {
                Record::Started => incarnation += 1,
                Record::Changed(change) => changes.push(change),
            }
        }
        out.persist(Record::Started);
        out.set_timer(Tick, TICK);
        let library = L::start(config, incarnation, changes)?;
        Ok(Self {
            id: config.id,
            library,
            machine: Machine::default(),
            clients: Clients::new(config.id, incarnation),
        })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Request { handle, request } => {
                self.library.propose(self.clients.open(handle, request, env.now()))
            }
            Input::Message { from, message } => self.library.receive(from, message),
            Input::Timer(Tick) => {
                out.set_timer(Tick, TICK);
                self.library.tick(env);
                for command in self.clients.overdue(env.now(), out) {
                    self.library.propose(command);
                }
            }
            Input::HttpReply { .. } => {}
        }
        for command in self.library.drain(out) {
            if let Some((id, outcome)) = self.machine.apply(command.as_ref())
                && let Some(handle) = self.clients.close(id)
            {
                out.reply(handle, outcome);
            }
        }
    }

    fn status(&self) -> Status {
        let (term, leader) = self.library.leader();
        let role = leader.map_or("candidate", |leader| if leader == self.id { "leader" } else { "follower" });
        Status { term: Some(term), leader, ..Status::new(role) }.with("applied_index", self.machine.applied)
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(2, nodes, "replication requires more than one node")
    }

    fn sizes() -> &'static [u16] {
        &[2, 3, 3, 3, 4, 5, 5, 7]
    }

    fn fault_model(_: &BTreeMap<String, String>) -> FaultModel {
        FaultModel { election_timeout: Some(TICK * 12), ..FaultModel::default() }
    }

    fn theory(n: f64, _: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        vec![TheoreticalCost { metric: "messages_per_op", formula: "2(n−1)", value: 2.0 * (n - 1.0) }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![agreement(|node: &Self| Some((&node.machine, 0)))]
    }
}
