//! Raft for any state machine. It does no I/O itself.
//!
//! A cluster of nodes agrees on a log of commands. Time is divided into *terms*. In each term a majority elects at most
//! one *leader*, which appends commands to its log and replicates the log to the others. An entry that a majority holds
//! durably is *committed*: every later leader has it, so every node may apply it. "§" refers to the extended paper
//! (Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm*), "thesis" to Ongaro's dissertation
//! (*Consensus: Bridging Theory and Practice*).
//!
//! | module | part | source |
//! |---|---|---|
//! | `election` | pre-vote, votes, terms, CheckQuorum | §5.2, §5.4.1; thesis §6.2, §9.6 |
//! | `replication` | the leader's side of the log | §5.3, §5.4.2, §8; thesis §10.2 |
//! | `follower` | the follower's side | §5.3 |
//! | `reads` | reads without a log entry (ReadIndex, leases) | thesis §6.4 |
//! | `compaction` | taking and installing snapshots | §7; thesis §5 |
//! | `transfer` | leadership transfer | thesis §3.10 |
//! | `configuration`, `quorum`, `membership` | membership changes, one server at a time, with learners | thesis chapter 4 |
//! | `session`, `gateway`, `pending` | exactly-once requests, accepted by any node | thesis §6.3 |
//! | `invariants` | what Raft guarantees, and what leaders and clients rely on | Figures 2 and 3 |
//! | `rules` | what each step of a node must do, checked by a monitor | Figures 2, 4 and 13 |
//!
//! The order of effects is part of the protocol. A message that reveals a term, a vote or an entry comes after the
//! record that stores it. The leader sends AppendEntries before its own write, so that all nodes write at the same time
//! (thesis §10.2.1).
//!
//! Left out: joint consensus (§6), leases with measured clock drift, witnesses, and batching by time
//! (batches form because the number of unanswered messages is limited).
//!
//! Defects can be planted with [`bugs`]. Each is a small branch where a real implementation would have the defect.

mod apply;
pub mod bugs;
mod compaction;
mod configuration;
mod cx;
mod dispatch;
mod election;
mod event;
mod faults;
mod follower;
mod gateway;
mod incoming;
mod invariants;
mod log;
mod machine;
mod membership;
pub mod message;
pub mod options;
mod pending;
mod points;
mod progress;
mod quorum;
mod reads;
mod record;
#[cfg(test)]
mod register;
mod replication;
mod role;
mod rules;
mod session;
mod settings;
mod transfer;

use std::collections::BTreeMap;

pub use configuration::Configuration;
pub use cx::Cx;
pub use event::{Event, Timer};
pub use faults::fault_model;
use incoming::Incoming;
pub use invariants::invariants;
pub use log::Log;
pub use machine::StateMachine;
use message::Proposal;
use ordalia_node::{NodeId, Status, Time, Value};
use pending::Gateway;
pub use points::POINTS;
pub use record::Record;
use record::Snapshot;
use role::{ReadCounts, Role};
use rules::Monitor;
pub use session::Sessions;
pub use settings::{MAX_COMMAND_BYTES, Reads, Settings};

/// One node of the cluster.
#[derive(Debug)]
pub struct Raft<S: StateMachine> {
    id: NodeId,
    peers: Vec<NodeId>,
    settings: Settings,
    term: u64,
    voted_for: Option<NodeId>,
    log: Log<S::Command>,
    commit_index: u64,
    applied_index: u64,
    machine: S,
    sessions: Sessions<S::Response>,
    snapshot: Snapshot,
    incoming: Option<Incoming>,
    role: Role<S>,
    leader: Option<NodeId>,
    /// When the last message of a leader arrived, for leader stickiness.
    heard_leader: Time,
    /// When the last message of each peer arrived; only a planted defect uses it.
    heard: BTreeMap<NodeId, Time>,
    election_deadline: Time,
    election_armed: bool,
    gateway: Gateway<S>,
    served: Vec<S::Query>,
    read_counts: ReadCounts,
    /// The last configuration that this node appended as the leader, for the invariants.
    appended: Option<Configuration>,
    /// The monitor of the rules. It is present only while assertions are recorded, and until a rule is broken.
    monitor: Option<Box<Monitor>>,
}

impl<S: StateMachine> Raft<S> {
    /// The current term.
    pub fn term(&self) -> u64 {
        self.term
    }

    /// The candidate that this node voted for in the current term, if it has voted.
    pub fn voted_for(&self) -> Option<NodeId> {
        self.voted_for
    }

    /// The role: `follower`, `pre-candidate`, `candidate` or `leader`.
    pub fn role_name(&self) -> &'static str {
        self.role.name()
    }

    /// A random number that is new after each start of this node.
    pub fn incarnation(&self) -> u64 {
        self.gateway.session().incarnation
    }

    /// Whether this node believes that it is the leader.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// The leader that this node believes in.
    pub fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// The node's copy of the replicated log.
    pub fn log(&self) -> &Log<S::Command> {
        &self.log
    }

    /// The highest index known to be committed.
    pub fn commit_index(&self) -> u64 {
        self.commit_index
    }

    /// The highest index applied to the state machine.
    pub fn applied_index(&self) -> u64 {
        self.applied_index
    }

    /// The last index that the snapshot covers.
    pub fn snapshot_index(&self) -> u64 {
        self.snapshot.index
    }

    /// The state machine, with the entries that this node has applied.
    pub fn machine(&self) -> &S {
        &self.machine
    }

    /// The state machine, to change the parts of it that are not replicated. Only commands may change the replicated
    /// state.
    pub fn machine_mut(&mut self) -> &mut S {
        &mut self.machine
    }

    /// The response to a command that this node applied, as long as its client may need it.
    pub fn response_to(&self, proposal: &Proposal<S::Command>) -> Option<&S::Response> {
        let responses = self.sessions.responses(proposal.session);
        let position = responses.binary_search_by_key(&proposal.seq, |(seq, _)| *seq).ok()?;
        responses.get(position).map(|(_, response)| response)
    }

    /// Takes the reads that this node served as the leader since the last call: a majority confirmed its leadership
    /// after the read arrived, or the lease was valid. Empty unless [`StateMachine::REPORTS_READS`]. A read that was
    /// forwarded twice may appear twice. Reads answered under [`Reads::Local`] are not included.
    pub fn take_served(&mut self) -> Vec<S::Query> {
        std::mem::take(&mut self.served)
    }

    /// The settings with which the node was started.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The status, to which a target may add fields. It has the `members` only if they are not all nodes.
    pub fn status(&self) -> Status {
        let voted_for = self.voted_for.map_or(Value::Null, |node| Value::from(node.to_string()));
        let fields = [
            ("commit_index", Value::from(self.commit_index)),
            ("applied_index", Value::from(self.applied_index)),
            ("last_index", Value::from(self.log.last_index())),
            ("snapshot_index", Value::from(self.snapshot.index)),
            ("voted_for", voted_for),
            ("reads", Value::from(self.settings.reads.name())),
        ];
        let is_partial = self.voter_count() <= self.peers.len();
        let members = is_partial.then(|| ("members", Value::from(configuration::names(&self.voters()))));
        let fields =
            fields.into_iter().chain(members).map(|(name, value)| (name.to_owned(), value)).collect();
        Status { fields, ..self.brief_status() }
    }

    /// The role, term and leader of this member.
    pub fn brief_status(&self) -> Status {
        Status { term: Some(self.term), leader: self.leader, ..Status::new(self.role_name()) }
    }
}
