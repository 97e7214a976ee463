//! `paxos`: a key-value store replicated by Multi-Paxos with a stable leader.
//!
//! Source: Leslie Lamport, *Paxos Made Simple*, ACM SIGACT News 32(4), 2001.
//!
//! Each log *slot* is one instance of single-decree Paxos, and every node plays all three roles:
//!
//! | file | paper | |
//! |---|---|---|
//! | `acceptor.rs` | §2.2 | promises to ignore lower *ballots*, and accepts values |
//! | `proposer.rs` | §2.2, §3 | runs phase 1 once for all slots and phase 2 per command; fills gaps with no-ops |
//! | `learner.rs` | §2.3 | executes chosen values in order; handles catch-up and snapshots |
//! | `invariants.rs` | §2.1, §2.2 | the per-slot invariants |
//!
//! # Assumptions
//!
//! Nodes crash and restart with their disks intact. Messages may be lost, duplicated or delayed, but never
//! corrupted (§2.1). Safety requires nothing more. Progress requires a majority and a single active proposer,
//! which randomized timeouts provide (§2.4).
//!
//! # Not implemented
//!
//! Membership changes, batching and leases. Every command, including a read, occupies its own slot.

mod acceptor;
mod invariants;
mod learner;
mod proposer;

use std::collections::BTreeMap;
use std::time::Duration;

use acceptor::Acceptor;
use ordalia_node::{
    Claim, Effects, Env, FaultModel, FaultTrigger, Input, Invariant, MessagePurpose, Node, NodeConfig,
    NodeId, NodeInfo, OptionInfo, RecoveredState, StartError, Status, TheoreticalCost,
};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use proposer::Proposer;
use rand::RngExt;
use serde::{Deserialize, Serialize};

use crate::state_machine::{AGREEMENT, Clients, Command, CommandId, Machine, Outcome, REQUESTS, agreement};

const ELECTION_TIMEOUT: OptionInfo = OptionInfo::new(
    "election-timeout-ms",
    "300",
    "the minimum time without a leader before a node proposes itself; the maximum is twice this value, and the \
     heartbeat interval is one sixth of it",
);
const PREPARE: OptionInfo = OptionInfo::one_of(
    "prepare",
    &["once", "always"],
    "whether phase 1 runs once per leader, or once per command as in single-decree Paxos",
)
.with_extremes(&["always"]);
const SNAPSHOT_EVERY: OptionInfo =
    OptionInfo::new("snapshot-every", "1000", "the number of slots between snapshots")
        .sampled_from(&["20", "100"]);

ordalia_node::bugs! {
    AcceptBelowPromise = "accept-below-promise", "an acceptor accepts a ballot lower than the one it promised";
    ForgetPromise = "forget-promise", "a promise is sent before it is durable";
    OwnValue = "own-value", "a new leader ignores the values that the acceptors report";
    MixedBallots = "mixed-ballots", "promises for earlier ballots are counted towards the current ballot";
    GapExecuted = "gap-executed", "the leader executes a chosen value while an earlier slot is still undecided";
}

/// A proposal number: a round, combined with the proposer's ID to make it unique.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Ballot(u64, NodeId);

impl std::fmt::Debug for Ballot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}", self.0, self.1)
    }
}

/// A log position, starting at 1.
pub type Slot = u64;
/// The value proposed for a slot; `None` is a no-op.
pub type Value = Option<Command>;

/// A value for a slot in a ballot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Proposal(Slot, Ballot, Value);

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// Phase 1a, for all slots after this one.
    Prepare(Ballot, Slot),
    /// Phase 1b: what the acceptor has accepted, and its state if it has forgotten some of these slots.
    Promise(Ballot, Vec<Proposal>, Option<Machine>),
    /// Phase 2a. All slots up to the given one are chosen.
    Accept(Proposal, Slot),
    /// Phase 2b: the sender has accepted the proposal of this ballot for this slot.
    Accepted(Ballot, Slot),
    /// The sender has promised this higher ballot.
    Reject(Ballot),
    /// The leader is alive, and all slots up to this one are chosen.
    Heartbeat(Ballot, Slot),
    /// The sender does not know the value after this slot.
    Missing(Slot),
    /// The response to `Missing`: the chosen values after a slot.
    Chosen(Slot, Vec<Value>),
    /// The response to `Missing` if the values are no longer in the log.
    Snapshot(Machine),
    /// Forwards a client's command to the leader.
    Forward(Command),
    /// The response to `Forward`.
    Result(CommandId, Outcome),
}

/// A record on disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record {
    /// The node has started in this incarnation.
    Started(u64),
    /// The acceptor has promised this ballot.
    Promised(Ballot),
    /// An accepted proposal, which also implies a promise.
    Accepted(Proposal),
}

/// The timers of a Paxos node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Heartbeats and retransmissions are due.
    Tick,
    /// The node has not heard from a leader in time.
    Election,
}

/// A Multi-Paxos node.
#[derive(Debug)]
pub struct Paxos {
    id: NodeId,
    peers: Vec<NodeId>,
    acceptor: Acceptor,
    /// The state of the proposer, while this node leads or tries to.
    proposer: Option<Proposer>,
    /// The highest ballot that the node has seen.
    highest: Ballot,
    /// Whether the proposer of the highest ballot is known to lead.
    has_leader: bool,
    machine: Machine,
    /// The chosen values since the last snapshot.
    log: Vec<Value>,
    clients: Clients,
    snapshot_every: u64,
    prepares_always: bool,
    election_timeout: Duration,
    bugs: Bugs,
}

type Out = Effects<Paxos>;

impl Node for Paxos {
    type Message = Message;
    type Record = Record;
    type Timer = Timer;
    type Request = KvRequest;
    type Reply = KvResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "paxos",
        about: "a key-value store replicated by Multi-Paxos",
        supports: REQUESTS,
        options: &[PREPARE, SNAPSHOT_EVERY, ELECTION_TIMEOUT],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["register"];
    const POINTS: &[&str] = &["a gap was filled with a no-op", "a snapshot was installed"];
    const CLAIMS: &[Claim] = &[
        invariants::ONE_VALUE.claim().fails_under("byzantine", "1 Byzantine node"),
        AGREEMENT.claim().fails_under("byzantine", "1 Byzantine node"),
        Claim::new("linearizable", "reads and writes are linearizable")
            .fails_under("byzantine", "1 Byzantine node"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Record>,
        env: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        let machine = Machine::restore(disk.snapshot.as_deref())?;
        let mut acceptor = Acceptor::new(machine.applied);
        let mut incarnation = 0;
        for record in disk.records {
            match record {
                Record::Started(last) => incarnation = last + 1,
                Record::Promised(ballot) => acceptor.promised = ballot,
                Record::Accepted(proposal) => acceptor.store(proposal),
            }
        }
        out.persist(Record::Started(incarnation));
        let mut node = Self {
            id: config.id,
            peers: config.peers().collect(),
            highest: acceptor.promised,
            acceptor,
            proposer: None,
            has_leader: false,
            machine,
            log: Vec::new(),
            clients: Clients::new(config.id, incarnation),
            snapshot_every: SNAPSHOT_EVERY.read_number(&config.options, 1..)?,
            prepares_always: PREPARE.text(&config.options) == "always",
            election_timeout: Duration::from_millis(
                ELECTION_TIMEOUT.read_number(&config.options, 10..=60_000)?,
            ),
            bugs: Bugs::among(&config.bugs),
        };
        out.set_timer(Timer::Tick, node.tick());
        await_leader(node.election_timeout, env, out);
        if node.peers.is_empty() {
            // There is no other leader to wait for.
            node.prepare(env, out);
        }
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match input {
            Input::Request { handle, request } => {
                let command = self.clients.open(handle, request, env.now());
                self.send(self.highest.1, Message::Forward(command), env, out);
            }
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(Timer::Election) => self.campaign(env, out),
            Input::Timer(Timer::Tick) => {
                out.set_timer(Timer::Tick, self.tick());
                self.lead(env, out);
                for command in self.clients.overdue(env.now(), out) {
                    self.send(self.highest.1, Message::Forward(command), env, out);
                }
            }
            Input::HttpReply { .. } => {}
        }
        self.propose_waiting(env, out);
    }

    fn status(&self) -> Status {
        let role = self
            .proposer
            .as_ref()
            .map_or("follower", |_| if self.has_leader { "leader" } else { "candidate" });
        let status = Status {
            term: Some(self.highest.0),
            leader: self.has_leader.then_some(self.highest.1),
            ..Status::new(role)
        };
        status.with("applied_index", self.machine.applied)
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        FaultModel {
            triggers: &[FaultTrigger::ELECTION],
            election_timeout: ELECTION_TIMEOUT.text(options).parse().ok().map(Duration::from_millis),
            ..FaultModel::default()
        }
    }

    fn purpose(message: &Message) -> MessagePurpose {
        match message {
            Message::Heartbeat(..) => MessagePurpose::Maintenance,
            Message::Prepare(..) | Message::Promise(..) | Message::Reject(_) => MessagePurpose::Election,
            _ => MessagePurpose::Operation,
        }
    }

    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let (formula, value) =
            if PREPARE.text(options) == "always" { ("4n", 4.0 * n) } else { ("2(n−1)", 2.0 * (n - 1.0)) };
        vec![TheoreticalCost { metric: "messages_per_op", formula, value }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![invariants::promises(), invariants::values(), agreement(|node: &Self| Some((&node.machine, 0)))]
    }
}

fn await_leader(timeout: Duration, env: &mut Env, out: &mut Out) {
    out.set_timer(Timer::Election, env.rng().random_range(timeout..timeout * 2));
}

impl Paxos {
    /// The interval of heartbeats and of repeated messages.
    fn tick(&self) -> Duration {
        self.election_timeout / 6
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        match message {
            Message::Prepare(ballot, after) => self.on_prepare(ballot, after, env, out),
            Message::Promise(ballot, accepted, state) => {
                self.on_promise((from, ballot), accepted, state, env, out)
            }
            Message::Accept(proposal, chosen) => self.on_accept(proposal, chosen, env, out),
            Message::Accepted(ballot, slot) => self.on_accepted(from, ballot, slot, out),
            Message::Reject(ballot) => self.observe(ballot, false, env, out),
            Message::Heartbeat(ballot, _) if ballot < self.highest => {
                out.send(from, Message::Reject(self.highest))
            }
            Message::Heartbeat(ballot, chosen) => self.on_heartbeat(ballot, chosen, env, out),
            Message::Missing(after) => out.send(from, self.catch_up(after)),
            // A proposer learns only from its own ballot, because its followers rely on that.
            Message::Chosen(..) | Message::Snapshot(_) if self.proposer.is_some() => {}
            Message::Chosen(after, values) => self.on_chosen(after, values, out),
            Message::Snapshot(state) => self.install(state, env, out),
            Message::Forward(command) => self.on_command(command),
            Message::Result(id, outcome) => self.respond(id, outcome, out),
        }
    }

    /// Notes a ballot. A higher one ends the own attempt, and gives its proposer time.
    fn observe(&mut self, ballot: Ballot, leads: bool, env: &mut Env, out: &mut Out) {
        if ballot > self.highest {
            self.has_leader &= ballot.1 == self.highest.1;
            self.highest = ballot;
            self.proposer = None;
        }
        if ballot == self.highest {
            self.has_leader |= leads;
            await_leader(self.election_timeout, env, out);
        }
    }

    fn send(&mut self, to: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        if to == self.id { self.on_message(to, message, env, out) } else { out.send(to, message) }
    }

    fn majority(&self) -> usize {
        self.peers.len().div_ceil(2) + 1
    }
}
