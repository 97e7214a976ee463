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
//! | `configuration`, `membership` | membership changes, one server at a time, with learners | thesis chapter 4 |
//! | `session`, `gateway` | exactly-once requests, accepted by any node | thesis §6.3 |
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
mod election;
mod faults;
mod follower;
mod gateway;
mod invariants;
mod log;
mod machine;
mod membership;
pub mod message;
pub mod options;
mod points;
mod progress;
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

use compaction::Incoming;
pub use configuration::Configuration;
pub use cx::Cx;
pub use faults::fault_model;
use gateway::Gateway;
pub use invariants::invariants;
pub use log::Log;
pub use machine::StateMachine;
use membership::Action;
use message::{Message, Op, Proposal, SessionId};
use ordalia_node::{NodeId, Recovered, StartError, Status, Ticket, Time, Value};
pub use points::POINTS;
use reads::ReadCounts;
pub use record::Record;
use record::{Snapshot, Stored};
use role::Role;
use rules::Monitor;
pub use session::Sessions;
use settings::MAX_TERM_STEP;
pub use settings::{MAX_COMMAND_BYTES, Reads, Settings};

/// The timers of a Raft node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The election time-out.
    Election,
    /// The leader's next round of heartbeats.
    Heartbeat,
    /// Checks the unanswered client requests.
    Gateway,
}

/// An input of the protocol.
#[derive(Clone, Debug)]
pub enum Event<S: StateMachine> {
    /// A peer's message.
    Message(NodeId, Message<S>),
    /// A client's request.
    Request(Ticket, Op<S>),
    /// A command of the node itself, without a client. Only a leader accepts it, and not during a leadership transfer;
    /// otherwise it is dropped. It is never retried: the state machine shows whether it took effect.
    Own(S::Command),
    /// A timer fired.
    Timer(Timer),
}

/// The reason for one step: an event, or an action of a leader for a membership change.
enum Work<S: StateMachine> {
    Event(Event<S>),
    Action(Action),
}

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
    /// Starts a node, or restarts it from its storage.
    ///
    /// # Errors
    /// Fails if the storage is corrupt.
    pub fn start(
        id: NodeId,
        peers: Vec<NodeId>,
        settings: Settings,
        disk: Recovered<Record<S::Command>>,
        cx: &mut Cx<'_, S>,
    ) -> Result<Self, StartError> {
        let mut stored = Stored::<S>::recover(disk)?;
        if settings.membership_bugs.has(bugs::membership::Bug::ForgetMembers) {
            stored.log.forget_configurations();
        }
        let now = cx.now();
        let session = SessionId { node: id.number(), incarnation: cx.sample_incarnation() };
        let heard = peers.iter().map(|peer| (*peer, now)).collect();
        let mut raft = Self {
            id,
            peers,
            settings,
            term: stored.term,
            voted_for: stored.voted_for,
            commit_index: stored.snapshot.index,
            applied_index: stored.snapshot.index,
            log: stored.log,
            machine: stored.machine,
            sessions: stored.sessions,
            snapshot: stored.snapshot,
            incoming: None,
            role: Role::Follower,
            leader: None,
            // Before its restart the node may have promised not to vote against a leader.
            heard_leader: now,
            heard,
            election_deadline: now,
            election_armed: false,
            gateway: Gateway::new(session),
            served: Vec::new(),
            read_counts: ReadCounts::default(),
            appended: None,
            monitor: None,
        };
        let is_behind = raft.snapshot.index > 0 && raft.log.last_index() > raft.snapshot.index;
        cx.sometimes("a node restarted with a snapshot and entries after it", is_behind);
        raft.reset_election(cx);
        let is_monitored = raft.settings.checks_rules && cx.env.records_assertions();
        raft.monitor = is_monitored.then(|| Box::new(Monitor::new(&raft, now)));
        Ok(raft)
    }

    /// Handles one event.
    pub fn step(&mut self, event: Event<S>, cx: &mut Cx<'_, S>) {
        self.handle_monitored(Work::Event(event), cx);
        while let Some(action) = self.next_action(cx.now()) {
            self.handle_monitored(Work::Action(action), cx);
        }
    }

    fn handle_monitored(&mut self, work: Work<S>, cx: &mut Cx<'_, S>) {
        let Some(mut monitor) = self.monitor.take() else { return self.handle(work, cx) };
        match monitor.step(self, work, cx) {
            Ok(()) => self.monitor = Some(monitor),
            Err(violation) => cx.env.violated(&violation),
        }
    }

    fn handle(&mut self, work: Work<S>, cx: &mut Cx<'_, S>) {
        match work {
            Work::Event(event) => self.on_event(event, cx),
            Work::Action(action) => self.act(action, cx),
        }
    }

    fn on_event(&mut self, event: Event<S>, cx: &mut Cx<'_, S>) {
        match event {
            Event::Message(from, message) => self.on_message(from, message, cx),
            Event::Request(ticket, op) => self.on_request(ticket, op, cx),
            Event::Own(command) => self.on_own(command, cx),
            Event::Timer(Timer::Election) => self.on_election_timer(cx),
            Event::Timer(Timer::Heartbeat) => self.on_heartbeat_timer(cx),
            Event::Timer(Timer::Gateway) => self.on_gateway_timer(cx),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message<S>, cx: &mut Cx<'_, S>) {
        let Some(heard) = self.heard.get_mut(&from) else {
            return cx.reject(format!("from {from}, which is not a peer"));
        };
        *heard = cx.now();
        if message.term().is_some_and(|term| term.saturating_sub(self.term) > MAX_TERM_STEP) {
            cx.out.trace("reject-message", format!("from {from}: its term is too far ahead"));
            return;
        }
        match message {
            Message::RequestVote(vote) => self.on_request_vote(from, &vote, cx),
            Message::VoteResponse(response) => self.on_vote_response(from, &response, cx),
            Message::AppendEntries(append) => self.on_append_entries(from, append, cx),
            Message::AppendResponse(response) => self.on_append_response(from, &response, cx),
            Message::Heartbeat(heartbeat) => self.on_heartbeat(from, &heartbeat, cx),
            Message::HeartbeatResponse(response) => self.on_heartbeat_response(from, &response, cx),
            Message::InstallSnapshot(install) => self.on_install_snapshot(from, install, cx),
            Message::InstallResponse(response) => self.on_install_response(from, &response, cx),
            Message::TimeoutNow(now) => self.on_timeout_now(from, &now, cx),
            Message::Forward(forward) => self.on_forward(from, forward, cx),
            Message::Answers(answers) => self.on_answers(answers, cx),
        }
    }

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
