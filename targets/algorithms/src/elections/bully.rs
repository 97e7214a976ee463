//! `bully`: the highest-numbered live node becomes the leader.
//!
//! Source: Hector Garcia-Molina, *Elections in a Distributed Computing System*, IEEE Transactions on
//! Computers C-31(1), 1982, §III, the algorithm for synchronous systems.
//!
//! # Problem
//!
//! Some tasks require exactly one *coordinator*. If it crashes, the remaining nodes must agree on a new one,
//! even though they detect the crash at different times and other nodes may crash or restart in the meantime.
//!
//! # Assumptions
//!
//! - Nodes crash and restart with no state. There are no Byzantine failures.
//! - Every message arrives in order and within [`DELAY`].
//! - A live node responds immediately and never pauses, and all clocks run at the same rate.
//!
//! A missing response therefore implies a crash. Partitions, message loss, pauses and longer delays violate
//! these assumptions: a live node appears to have crashed, and two coordinators can be elected.
//!
//! # Guarantees
//!
//! - At any time, all nodes that have a coordinator agree on which node it is (assertion 1).
//! - If no node crashes or restarts for a while, all live nodes follow the highest live node (assertion 2).
//!
//! Leadership is not stable: a higher node takes over when it restarts, even if the current coordinator is
//! healthy.
//!
//! # Election
//!
//! A node starts an election at startup, when its coordinator does not respond, or when it is the coordinator
//! and finds a lower node that has none:
//!
//! 1. It checks whether any higher node is alive. If one responds, it waits for that node's election.
//! 2. It halts the lower nodes one at a time, from highest to lowest. A halted node forgets its coordinator,
//!    abandons its own election, and waits for the node that halted it.
//! 3. It announces itself to the lower nodes as the coordinator.
//!
//! Elections are numbered by *round*. Each halted node reports the latest round that it has seen, and the
//! winner picks a higher one, so that stale announcements can be detected.
//!
//! # Correctness
//!
//! Suppose n5 has halted all lower nodes. None of them has a coordinator, and from now on they accept only
//! n5. Any message that n4 sent as coordinator was sent before n4 was halted, and n3 was halted after n4,
//! which is why nodes are halted from highest to lowest. n4 cannot win another election, because n5 responds
//! to it. A higher node, n6, was down when n5 queried it, and if it has since restarted, it halts n5 first.
//!
//! # Cost
//!
//! With u higher nodes, all crashed, and r live and d crashed lower nodes, an election takes u + 3r + 2d
//! messages. It waits for a single timeout for all higher nodes, followed by d consecutive timeouts. If all
//! nodes detect the coordinator's crash simultaneously, they send n(n−1)/2 requests to higher nodes.
//!
//! # Simplifications
//!
//! In the paper, the coordinator also distributes work between steps 2 and 3 (*reorganization*) and at the
//! end (*ready*). Many textbooks omit step 2. The `no-halt` bug implements that version, in which the old and
//! new coordinators are both active until the announcement arrives.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Claim, Effects, Env, FaultModel, FaultTrigger, GlobalClusterState, Input, Invariant, InvariantInfo,
    MessagePurpose, Node, NodeConfig, NodeId, NodeInfo, RecoveredState, StartError, Status,
    SystemAssumptions, TheoreticalCost,
};
use ordalia_vocabulary::leader::{LeaderRequest, LeaderResponse};
use serde::{Deserialize, Serialize};

/// The maximum delay of a message, the paper's T.
pub const DELAY: Duration = Duration::from_millis(100);
/// The time after which an unresponsive node is considered crashed: one round trip.
const RESPONSE_TIMEOUT: Duration = DELAY.saturating_mul(2);
/// The interval at which the coordinator checks the lower nodes.
const CHECK: Duration = Duration::from_millis(25);
/// The time after which a waiting node starts an election itself. It is longer than a check and its message take.
const ELECTION_TIMEOUT: Duration = DELAY.saturating_mul(4);

/// The time from the start of a node to its first election. A real process needs it to connect to its peers.
const START: Duration = DELAY.saturating_mul(3);

ordalia_node::bugs! {
    ClaimWithoutAsking = "claim-without-asking", "the highest node becomes leader immediately, without contacting the others first";
    NoRestart = "no-restart", "a response ends the election permanently, even if no coordinator announces itself";
    LateCoordinator = "late-coordinator", "a node accepts any coordinator's message, regardless of its round";
    NoQuestion = "no-question", "a node becomes leader without querying the higher nodes";
    NoHalt = "no-halt", "a new leader does not halt the lower nodes";
    NoCheck = "no-check", "the leader never checks the other nodes";
}

/// A message between nodes, with the paper's names.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// To a higher node: asks whether it is alive.
    AreYouThere,
    /// The response to `AreYouThere`.
    IAmThere,
    /// To a lower node: it must wait for the sender.
    Halt,
    /// The response to `Halt`.
    Halted {
        /// The latest round that the node has seen.
        round: u64,
    },
    /// To a lower node: the sender is the coordinator.
    Coordinator {
        /// The round of the election.
        round: u64,
    },
    /// A heartbeat that checks whether a lower node still follows the sender as coordinator.
    AreYouNormal {
        /// The round in which the sender was elected.
        round: u64,
    },
    /// The response to `AreYouNormal` from a node that does not follow the sender as coordinator.
    NotNormal,
}

/// What a node waits for. Its only timer fires if this does not happen in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The node waits for the end of another node's election.
    Waiting,
    /// The node is waiting for responses from higher nodes.
    Asking,
    /// The node is waiting for this lower node to respond to `Halt`.
    Halting(NodeId),
    /// The next check by this coordinator, which may be the node itself.
    Normal(NodeId),
}

/// A node's only timer, which fires when an expected event does not occur in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ElectionTimer;

/// A node that runs the bully algorithm.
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
    type Timer = ElectionTimer;
    type Request = LeaderRequest;
    type Reply = LeaderResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "bully",
        about: "the bully algorithm: elects the highest-numbered live node, assuming bounded message delays",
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
        _: RecoveredState<()>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        out.set_timer(ElectionTimer, START);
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
            Input::Timer(ElectionTimer) => self.on_alarm(out),
            Input::Request { handle, request: LeaderRequest::ClusterLeader } => {
                out.reply(handle, LeaderResponse::new(self.coordinator(), self.epoch()));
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
        FaultModel { triggers: &[FaultTrigger::ELECTION], ..SystemAssumptions::SYNCHRONOUS.into() }
    }

    fn purpose(message: &Message) -> MessagePurpose {
        if matches!(message, Message::AreYouNormal { .. }) {
            MessagePurpose::Maintenance
        } else {
            MessagePurpose::Election
        }
    }

    /// The mean of two elections: (n−1)² + 3(n−2) when the coordinator crashes, and 3(n−1) when it comes back.
    fn theory(n: f64, _: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        vec![TheoreticalCost {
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
    /// Returns the coordinator, if known.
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
        out.set_timer(ElectionTimer, timeout);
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
        self.enter(State::Asking, RESPONSE_TIMEOUT, out);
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
        self.enter(State::Halting(next), RESPONSE_TIMEOUT, out);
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
                    out.cancel_timer(ElectionTimer);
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
                        "{from} announced itself in round {round}, although {} had already seen round {}",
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
            // A late response, or a message from a halted coordinator.
            _ => {}
        }
    }

    /// Handles a timeout in the current state.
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
    about: "all nodes that have a coordinator agree on which node it is",
    otherwise: "two nodes act as the coordinator",
};

fn one_coordinator(cluster: &dyn GlobalClusterState<Bully>, changed: NodeId) -> Result<(), String> {
    let Some(known) = cluster.node(changed).and_then(Bully::coordinator) else { return Ok(()) };
    let mut others = cluster.nodes().filter_map(|(id, node)| Some((id, node.coordinator()?)));
    match others.find(|(_, coordinator)| *coordinator != known) {
        Some((id, other)) => Err(format!(
            "{changed} considers {known} the coordinator, but {id} considers {other} the coordinator"
        )),
        None => Ok(()),
    }
}

const HIGHER_LEADS: InvariantInfo = InvariantInfo {
    name: "higher-leads",
    source: "Garcia-Molina 1982, §III",
    about: "no node follows a coordinator with a lower number than its own",
    otherwise: "a node that should be the coordinator follows a lower one",
};

fn higher_leads(cluster: &dyn GlobalClusterState<Bully>, changed: NodeId) -> Result<(), String> {
    match cluster.node(changed).and_then(Bully::coordinator) {
        Some(lower) if lower < changed => Err(format!("{changed} considers {lower} the coordinator")),
        _ => Ok(()),
    }
}

const EPOCHS_RISE: InvariantInfo = InvariantInfo {
    name: "epochs-rise",
    source: "Garcia-Molina 1982, group numbers",
    about: "each new coordinator has a higher round number than its predecessor",
    otherwise: "commands from old and new coordinators are indistinguishable",
};

const ELECTION_STARTS: InvariantInfo = InvariantInfo {
    name: "election-starts",
    source: "Garcia-Molina 1982, assertion 2",
    about: "the highest live node either is the leader or starts an election within 600 ms",
    otherwise: "the cluster waits forever for a crashed node",
};

fn election_starts() -> Invariant<Bully> {
    let mut waiting: Option<(NodeId, Duration)> = None;
    Invariant::new(ELECTION_STARTS, move |cluster: &dyn GlobalClusterState<Bully>, _| {
        let highest = (1..=cluster.size()).map(NodeId::new).rfind(|id| cluster.is_up(*id));
        let waits = |node: &Bully| {
            node.state == State::Waiting
                || node.coordinator().is_some_and(|coordinator| coordinator != node.id)
        };
        let highest = highest.filter(|id| cluster.node(*id).is_some_and(waits));
        waiting = waiting.filter(|(id, _)| Some(*id) == highest).or(highest.map(|id| (id, cluster.now())));
        match waiting.map(|(id, since)| (id, cluster.now() - since)) {
            Some((id, time)) if time > ELECTION_TIMEOUT + RESPONSE_TIMEOUT => Err(format!(
                "{id} has waited for {} ms, although all higher nodes are down",
                time.as_millis()
            )),
            _ => Ok(()),
        }
    })
}
