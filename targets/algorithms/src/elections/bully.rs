//! `bully`: the live node with the highest number becomes the leader.
//!
//! Source: Hector Garcia-Molina, *Elections in a Distributed Computing System*, IEEE Transactions on Computers C-31(1),
//! 1982, §III, the algorithm for synchronous systems.
//!
//! # Problem
//!
//! Some work needs exactly one *coordinator*. If it crashes, the other nodes must agree on a new one, although they
//! detect the crash at different times, and although more nodes may crash or restart meanwhile.
//!
//! # Assumptions
//!
//! - Nodes crash and restart without memory. There are no Byzantine failures.
//! - Each message arrives within [`DELAY`], and in the order in which it was sent. None is lost.
//! - A live node answers at once. It never pauses, and all clocks run at the same speed.
//!
//! So a missing answer proves a crash. Partitions, lost messages, pauses and longer delays violate the assumptions: a
//! live node then looks crashed, and there can be two coordinators.
//!
//! # Guarantees
//!
//! - At any time, all nodes that know a coordinator know the same one (assertion 1).
//! - If no node crashes or restarts for a while, all live nodes know the highest of them (assertion 2).
//!
//! A coordinator does not keep its role: a higher node that restarts takes it over, even if the coordinator works
//! correctly.
//!
//! # Election
//!
//! A node starts an election when it starts, when its coordinator does not answer, and, as coordinator, when a lower
//! node knows no coordinator:
//!
//! 1. It asks all higher nodes whether they are alive. If one answers, the node waits for that one's election.
//! 2. It halts the lower nodes, one after the other, from the highest to the lowest. A halted node forgets its
//!    coordinator, stops its own election, and waits for the node that halted it.
//! 3. It announces to them that it is the coordinator.
//!
//! Elections are numbered in *rounds*. A halted node names the last one that it knows, and the winner takes a higher one.
//! So a late announcement is recognised.
//!
//! # Correctness
//!
//! Suppose n5 has halted all lower nodes. None of them knows a coordinator, and from now on they accept only n5. A
//! message that n4 sent as coordinator was sent before n4 was halted, and n3 was halted after n4; this is why the order
//! is from the highest to the lowest. n4 cannot win another election, because n5 answers it. A higher node, n6, either
//! had crashed when n5 asked, or has restarted since and halts n5 first.
//!
//! # Cost
//!
//! With u higher nodes, all crashed, and with r live and d crashed lower nodes, an election takes u + 3r + 2d messages.
//! It waits for one time-out for all higher nodes together, and for d time-outs one after the other. If all nodes
//! detect the crash of the coordinator at the same time, they send n(n−1)/2 requests to higher nodes.
//!
//! # Left out
//!
//! The paper's coordinator also distributes work between steps 2 and 3 (*reorganization*) and at the end (*ready*).
//! Many textbooks omit step 2; the bug `no-halt` is that version. There, the old and the new coordinator both lead until
//! the announcement arrives.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Assumptions, Claim, Cluster, Effects, Env, FaultModel, Input, Invariant, InvariantInfo, Node, NodeConfig,
    NodeId, NodeInfo, Purpose, Recovered, StartError, Status, Theory, Trigger,
};
use ordalia_vocabulary::leader::{LeaderAnswer, LeaderRequest};
use serde::{Deserialize, Serialize};

/// The maximum delay of a message, the paper's T.
pub const DELAY: Duration = Duration::from_millis(100);
/// The time after which a node that has not answered counts as crashed: the delay of a request and its answer.
const ANSWER: Duration = DELAY.saturating_mul(2);
/// The interval at which the coordinator checks the lower nodes.
const CHECK: Duration = Duration::from_millis(25);
/// The time after which a waiting node starts an election itself. It is longer than a check and its message take.
const ELECTION_TIMEOUT: Duration = DELAY.saturating_mul(4);

/// The time from the start of a node to its first election. A real process needs it to connect to its peers.
const START: Duration = DELAY.saturating_mul(3);

ordalia_node::bugs! {
    ClaimWithoutAsking = "claim-without-asking", "the highest node leads at once, without a word to the others before";
    NoRestart = "no-restart", "an answer ends the election for good, even if nobody announces itself";
    LateCoordinator = "late-coordinator", "any message of a coordinator makes it the coordinator, whatever its round";
    NoQuestion = "no-question", "a node becomes leader without asking the higher ones";
    NoHalt = "no-halt", "a new leader does not halt the lower nodes";
    NoCheck = "no-check", "the leader never checks the other nodes";
}

/// A message between nodes, with the paper's names.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// To a higher node: asks whether it is alive.
    AreYouThere,
    /// The answer to `AreYouThere`.
    IAmThere,
    /// To a lower node: it must wait for the sender.
    Halt,
    /// The answer to `Halt`.
    Halted {
        /// The last round that the node knows.
        round: u64,
    },
    /// To a lower node: the sender is the coordinator.
    Coordinator {
        /// The round of the election.
        round: u64,
    },
    /// The heartbeat, to a lower node: asks whether it knows that the sender is the coordinator.
    AreYouNormal {
        /// The round in which the sender was elected.
        round: u64,
    },
    /// The answer to `AreYouNormal` from a node that does not know the sender as its coordinator.
    NotNormal,
}

/// What a node waits for. Its only timer fires if this does not happen in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The node waits for the end of another node's election.
    Waiting,
    /// The node waits for answers of higher nodes.
    Asking,
    /// The node waits for the answer of this lower node to `Halt`.
    Halting(NodeId),
    /// The next check by this coordinator, which may be the node itself.
    Normal(NodeId),
}

/// The only timer of a node. It fires if what the node waits for does not happen in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alarm;

/// A node of the bully election.
#[derive(Debug)]
pub struct Bully {
    id: NodeId,
    /// All nodes, in order.
    nodes: Vec<NodeId>,
    state: State,
    /// The node that halted this one last. Only this node is accepted as the coordinator.
    halted_by: Option<NodeId>,
    /// The number of the last election that this node knows.
    round: u64,
    bugs: Bugs,
}

impl Node for Bully {
    type Message = Message;
    type Record = ();
    type Timer = Alarm;
    type Request = LeaderRequest;
    type Reply = LeaderAnswer;

    const INFO: NodeInfo = NodeInfo {
        name: "bully",
        about: "the bully algorithm: the highest live node is the leader, if messages arrive in time",
        supports: LeaderRequest::TYPES,
        options: &[],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["leader"];
    const CLAIMS: &[Claim] = &[
        ONE_COORDINATOR.claim().fails_under("partition", "partitions"),
        ELECTION_STARTS.claim().fails_under("clock:broken,kill:leader", "slow clocks"),
    ];

    fn start(
        config: &NodeConfig,
        _: Recovered<()>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        out.set_timer(Alarm, START);
        Ok(Self {
            id: config.id,
            nodes: config.nodes.clone(),
            state: State::Waiting,
            halted_by: None,
            round: 0,
            bugs: Bugs::among(&config.bugs),
        })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(Alarm) => self.on_alarm(out),
            Input::Request { ticket, request: LeaderRequest::ClusterLeader } => {
                out.reply(ticket, LeaderAnswer::new(self.coordinator(), self.epoch()));
            }
            // It makes no HTTP calls.
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        let role = match self.state {
            State::Waiting => "waiting",
            State::Asking | State::Halting(_) => "candidate",
            State::Normal(coordinator) if coordinator == self.id => "leader",
            State::Normal(_) => "follower",
        };
        let term = Some(self.round);
        let leader = self.coordinator();
        Status { role: role.to_owned(), term, leader, ..Status::default() }
    }

    fn fault_model(_: &BTreeMap<String, String>) -> FaultModel {
        FaultModel { triggers: &[Trigger::ELECTION], ..Assumptions::SYNCHRONOUS.into() }
    }

    fn purpose(message: &Message) -> Purpose {
        if matches!(message, Message::AreYouNormal { .. }) { Purpose::Maintenance } else { Purpose::Election }
    }

    /// The mean of two elections: (n−1)² + 3(n−2) when the coordinator crashes, and 3(n−1) when it comes back.
    fn theory(n: f64, _: &BTreeMap<String, String>) -> Vec<Theory> {
        vec![Theory {
            metric: "messages_per_election",
            formula: "n²/2 + 2n − 4",
            value: n * n / 2.0 + 2.0 * n - 4.0,
        }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![
            Invariant::new(ONE_COORDINATOR, one_coordinator),
            Invariant::new(HIGHER_LEADS, higher_leads),
            Invariant::asserted(&[EPOCHS_RISE]),
            election_starts(),
        ]
    }
}

impl Bully {
    /// The coordinator, if this node knows one.
    pub fn coordinator(&self) -> Option<NodeId> {
        match self.state {
            State::Normal(coordinator) => Some(coordinator),
            _ => None,
        }
    }

    /// The epoch for clients. Two nodes without contact may lead in rounds with the same number, so the epoch includes
    /// the coordinator's index.
    fn epoch(&self) -> u64 {
        let index = self.coordinator().map_or(0, NodeId::index) as u64;
        self.round.saturating_mul(self.nodes.len() as u64).saturating_add(index)
    }

    fn enter(&mut self, state: State, timeout: Duration, out: &mut Effects<Self>) {
        self.state = state;
        out.set_timer(Alarm, timeout);
    }

    /// Starts an election.
    fn elect(&mut self, out: &mut Effects<Self>) {
        out.trace("become-candidate", format!("after round {}", self.round));
        let higher: Vec<NodeId> = self.nodes.iter().copied().filter(|node| *node > self.id).collect();
        if higher.is_empty() && self.bugs.has(Bug::ClaimWithoutAsking) {
            return self.lead(out);
        }
        if higher.is_empty() || self.bugs.has(Bug::NoQuestion) {
            return self.halt_below(self.id, out);
        }
        out.send_all(&higher, &Message::AreYouThere);
        self.enter(State::Asking, ANSWER, out);
    }

    /// Halts the next lower node. If there is none, the election is won.
    fn halt_below(&mut self, node: NodeId, out: &mut Effects<Self>) {
        self.halted_by = None;
        if self.bugs.has(Bug::NoHalt) {
            return self.lead(out);
        }
        let next = self.nodes.iter().copied().rfind(|lower| *lower < node);
        let Some(next) = next else { return self.lead(out) };
        out.send(next, Message::Halt);
        self.enter(State::Halting(next), ANSWER, out);
    }

    fn lead(&mut self, out: &mut Effects<Self>) {
        self.round = self.round.saturating_add(1);
        out.trace("become-leader", format!("round {}", self.round));
        self.send_to_lower(Message::Coordinator { round: self.round }, out);
        self.enter(State::Normal(self.id), CHECK, out);
    }

    /// Whether an announcement ends the election that this node waits for. Any other is late.
    fn accepts(&self, from: NodeId, round: u64) -> bool {
        let accepts_all = [Bug::ClaimWithoutAsking, Bug::LateCoordinator, Bug::NoHalt]
            .into_iter()
            .any(|bug| self.bugs.has(bug));
        self.halted_by == Some(from) && round > self.round || accepts_all
    }

    fn follow(&mut self, coordinator: NodeId, round: u64, out: &mut Effects<Self>) {
        self.round = round;
        self.enter(State::Normal(coordinator), ELECTION_TIMEOUT, out);
    }

    fn send_to_lower(&self, message: Message, out: &mut Effects<Self>) {
        for node in self.nodes.iter().filter(|node| **node < self.id) {
            out.send(*node, message);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Effects<Self>) {
        match message {
            Message::AreYouThere => out.send(from, Message::IAmThere),
            Message::IAmThere if self.state == State::Asking => {
                self.enter(State::Waiting, ELECTION_TIMEOUT, out);
                if self.bugs.has(Bug::NoRestart) {
                    out.cancel_timer(Alarm);
                }
            }
            Message::Halt if from > self.id => {
                self.halted_by = Some(from);
                self.enter(State::Waiting, ELECTION_TIMEOUT, out);
                out.send(from, Message::Halted { round: self.round });
            }
            Message::Halted { round } if self.state == State::Halting(from) => {
                self.round = self.round.max(round);
                self.halt_below(from, out);
            }
            Message::Coordinator { round } if self.accepts(from, round) => {
                env.check(EPOCHS_RISE, round > self.round, || {
                    format!(
                        "{from} announced itself in round {round}, although {} knew round {} already",
                        self.id, self.round
                    )
                });
                self.follow(from, round, out);
            }
            Message::AreYouNormal { round }
                if self.state == State::Normal(from) || self.bugs.has(Bug::LateCoordinator) =>
            {
                self.follow(from, round, out);
            }
            Message::AreYouNormal { .. } => out.send(from, Message::NotNormal),
            Message::NotNormal if self.state == State::Normal(self.id) => self.elect(out),
            // A late answer, or a message of a coordinator that was halted.
            _ => {}
        }
    }

    /// Handles the time-out of the current state.
    fn on_alarm(&mut self, out: &mut Effects<Self>) {
        match self.state {
            State::Asking => self.halt_below(self.id, out),
            State::Halting(node) => self.halt_below(node, out),
            State::Normal(coordinator) if coordinator == self.id => {
                if !self.bugs.has(Bug::NoCheck) {
                    self.send_to_lower(Message::AreYouNormal { round: self.round }, out);
                }
                self.enter(self.state, CHECK, out);
            }
            State::Waiting | State::Normal(_) => self.elect(out),
        }
    }
}

const ONE_COORDINATOR: InvariantInfo = InvariantInfo {
    name: "one-coordinator",
    source: "Garcia-Molina 1982, assertion 1",
    about: "all nodes that know a coordinator know the same one",
    otherwise: "two nodes act as the coordinator",
};

fn one_coordinator(cluster: &dyn Cluster<Bully>, changed: NodeId) -> Result<(), String> {
    let Some(known) = cluster.node(changed).and_then(Bully::coordinator) else { return Ok(()) };
    let mut others = cluster.nodes().filter_map(|(id, node)| Some((id, node.coordinator()?)));
    match others.find(|(_, coordinator)| *coordinator != known) {
        Some((id, other)) => Err(format!("{changed} knows {known} as coordinator, and {id} knows {other}")),
        None => Ok(()),
    }
}

const HIGHER_LEADS: InvariantInfo = InvariantInfo {
    name: "higher-leads",
    source: "Garcia-Molina 1982, §III",
    about: "no node has a coordinator that is lower than itself",
    otherwise: "a node that should be the coordinator follows a lower one",
};

fn higher_leads(cluster: &dyn Cluster<Bully>, changed: NodeId) -> Result<(), String> {
    match cluster.node(changed).and_then(Bully::coordinator) {
        Some(lower) if lower < changed => Err(format!("{changed} knows {lower} as coordinator")),
        _ => Ok(()),
    }
}

const EPOCHS_RISE: InvariantInfo = InvariantInfo {
    name: "epochs-rise",
    source: "Garcia-Molina 1982, group numbers",
    about: "each new coordinator has a higher round than the one before it",
    otherwise: "the orders of an old coordinator cannot be told from those of a new one",
};

const ELECTION_STARTS: InvariantInfo = InvariantInfo {
    name: "election-starts",
    source: "Garcia-Molina 1982, assertion 2",
    about: "the highest live node leads, or starts an election within 600 ms",
    otherwise: "the nodes wait for a crashed one for ever",
};

fn election_starts() -> Invariant<Bully> {
    let mut waiting: Option<(NodeId, Duration)> = None;
    Invariant::new(ELECTION_STARTS, move |cluster: &dyn Cluster<Bully>, _| {
        let highest = (1..=cluster.size()).map(NodeId::new).rfind(|id| cluster.is_up(*id));
        let waits = |node: &Bully| {
            node.state == State::Waiting
                || node.coordinator().is_some_and(|coordinator| coordinator != node.id)
        };
        let highest = highest.filter(|id| cluster.node(*id).is_some_and(waits));
        waiting = waiting.filter(|(id, _)| Some(*id) == highest).or(highest.map(|id| (id, cluster.now())));
        match waiting.map(|(id, since)| (id, cluster.now() - since)) {
            Some((id, time)) if time > ELECTION_TIMEOUT + ANSWER => Err(format!(
                "{id} has waited for {} ms, although all higher nodes are down",
                time.as_millis()
            )),
            _ => Ok(()),
        }
    })
}
