//! `ring`: the nodes form a ring, and an election that travels around it selects the highest live node.
//!
//! Sources: Gérard Le Lann, *Distributed Systems — Towards a Formal Approach*, IFIP Congress 1977; Ernest
//! Chang and Rosemary Roberts, *An Improved Algorithm for Decentralized Extrema-Finding in Circular
//! Configurations of Processes*, CACM 22(5), 1979.
//!
//! # Problem
//!
//! A *token* circulates around the ring and is lost when a node crashes. Exactly one node, the leader, must
//! then regenerate it.
//!
//! # Assumptions
//!
//! Nodes crash and restart with no state. Messages arrive in order and within `HOP`, so silence implies a
//! crash.
//!
//! # Election
//!
//! A node that times out waiting for the token starts a new *round* and sends a *probe* with its ID to its
//! successor.
//!
//! - **Le Lann:** every node sends a probe and forwards all others. When its own probe returns, it knows
//!   whether it is the highest node. This takes n² probes.
//! - **Chang–Roberts:** a node *swallows* a probe from a lower node and sends its own instead, so only the
//!   highest node's probe returns. With a single initiator, this takes n to 2n−1 probes. If all nodes
//!   initiate, it takes 2n−1 on an ascending ring, n(n+1)/2 on a descending ring, and n·Hₙ on average.
//!
//! The new token's first lap announces the leader, which takes another n messages. A node forgets its leader
//! when it forwards a probe. The winner's probe has visited every live node, so no other leader remains.
//!
//! # Repair
//!
//! Each node periodically pings its successor and skips it if it does not respond. It also pings the skipped
//! nodes and switches to the nearest one that responds. Any probe lost in the meantime is replaced in the
//! next round.
//!
//! # Simplifications
//!
//! The token does not protect anything here; in Le Lann's paper, its holder may use a resource.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{
    Claim, ClusterSizeError, Effects, Env, FaultModel, GlobalClusterState, Input, Invariant, InvariantInfo,
    MessagePurpose, Node, NodeConfig, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError, Status,
    SystemAssumptions, TheoreticalCost,
};
use ordalia_vocabulary::leader::{LeaderRequest, LeaderResponse};
use serde::{Deserialize, Serialize};

/// The maximum delay of a message.
const HOP: Duration = Duration::from_millis(40);
/// The interval at which a node asks its successor, and the time for which the leader keeps the token.
const CHECK: Duration = Duration::from_millis(50);
/// The time after which a silent successor counts as crashed.
const SILENCE: Duration = Duration::from_millis(200);

const ALGORITHM: OptionInfo = OptionInfo::one_of(
    "algorithm",
    &["chang-roberts", "le-lann"],
    "whether probes from lower nodes are discarded or every probe travels around the ring",
)
.sampled_from(&["le-lann"]);
const RING: OptionInfo = OptionInfo::new(
    "ring",
    "ascending",
    "the order of the nodes: ascending, descending, or a list such as n1,n3,n2",
)
.sampled_from(&["descending"]);

ordalia_node::bugs! {
    LostToken = "lost-token", "nodes start an election only at startup, so a lost token is never replaced";
    TwoTokens = "two-tokens", "a node that times out waiting for the token creates a new one without an election";
    NoSwallow = "no-swallow", "probes from lower nodes are forwarded instead of discarded", with "algorithm" = "chang-roberts";
}

/// A message between neighbours on the ring.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// A candidate's probe.
    Probe {
        /// The round of the election.
        round: u64,
        /// The node that originated the probe.
        candidate: NodeId,
        /// For Le Lann's algorithm: whether the probe has passed a higher node.
        is_beaten: bool,
    },
    /// The token, which the leader sends around the ring.
    Token {
        /// The round in which the token was created.
        round: u64,
        /// The node that created the token.
        leader: NodeId,
        /// The number of times the leader has sent the token, starting at 1.
        lap: u64,
    },
    /// Asks whether a node is alive.
    AreYouThere,
    /// The response to `AreYouThere`.
    IAmThere,
}

/// The timers of a node in the ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Neither the token nor a probe arrived in time.
    Missing,
    /// The leader sends the token again.
    Lap,
    /// The node asks its successor whether it is alive.
    Check,
    /// The successor has not responded.
    Silence,
}

/// A node that runs the ring election algorithm.
#[derive(Debug)]
pub struct Ring {
    id: NodeId,
    /// The nodes after this one, in the order of the ring.
    others: Vec<NodeId>,
    /// How many of the nodes in `others` are skipped, because they are silent.
    skipped: usize,
    round: u64,
    /// The candidates whose probes the node has sent in this round. No probe is sent twice, so the probe of a crashed node stops.
    sent: BTreeSet<NodeId>,
    leader: Option<NodeId>,
    /// The last lap of the token that it has sent.
    lap: u64,
    is_le_lann: bool,
    bugs: Bugs,
}

impl Node for Ring {
    type Message = Message;
    type Record = ();
    type Timer = Timer;
    type Request = LeaderRequest;
    type Reply = LeaderResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "ring",
        about: "ring-based leader election (Chang–Roberts or Le Lann), assuming bounded message delays",
        supports: LeaderRequest::TYPES,
        options: &[ALGORITHM, RING],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["leader"];
    const CLAIMS: &[Claim] = &[
        ONE_TOKEN.claim().fails_under("partition", "partitions"),
        TOKEN_RETURNS.claim().fails_under("pause", "pauses"),
    ];

    fn start(
        config: &NodeConfig,
        _: RecoveredState<()>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let ring = order(config.nodes.clone(), &config.options)?;
        let after = ring.iter().chain(&ring).skip_while(|node| **node != config.id).skip(1);
        let node = Self {
            id: config.id,
            others: after.take(ring.len() - 1).copied().collect(),
            skipped: 0,
            round: 0,
            sent: BTreeSet::new(),
            leader: None,
            lap: 0,
            is_le_lann: ALGORITHM.text(&config.options) == "le-lann",
            bugs: Bugs::among(&config.bugs),
        };
        // Until its first election, its predecessor has time to take it back into the ring.
        out.set_timer(Timer::Missing, node.patience());
        out.set_timer(Timer::Check, Duration::ZERO);
        out.set_timer(Timer::Silence, SILENCE * 2);
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        match input {
            Input::Message { from, message } => self.on_message(from, message, out),
            Input::Timer(timer) => self.on_timer(timer, out),
            Input::Request { handle, request: LeaderRequest::ClusterLeader } => {
                // Nodes forget their rounds, so the epoch includes the leader.
                let index = self.leader.map_or(0, NodeId::index) as u64;
                let epoch = self.round.saturating_mul(self.others.len() as u64 + 1).saturating_add(index);
                out.reply(handle, LeaderResponse::new(self.leader, epoch));
            }
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        let role = self.leader.map_or("candidate", |_| if self.leads() { "leader" } else { "follower" });
        let status = Status { term: Some(self.round), leader: self.leader, ..Status::new(role) };
        status.with("successor", self.others.get(self.skipped).unwrap_or(&self.id).to_string())
    }

    fn check_size(nodes: u16, options: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(2, nodes, "a single node cannot form a ring")?;
        order(NodeId::all(nodes), options).map(drop).map_err(ClusterSizeError::Options)
    }

    fn sizes() -> &'static [u16] {
        &[5, 2, 3, 3, 4, 4, 5, 5, 6, 7, 8, 9]
    }

    fn fault_model(_: &BTreeMap<String, String>) -> FaultModel {
        SystemAssumptions::SYNCHRONOUS.into()
    }

    fn purpose(message: &Message) -> MessagePurpose {
        match message {
            Message::Probe { .. } | Message::Token { lap: 1, .. } => MessagePurpose::Election,
            _ => MessagePurpose::Maintenance,
        }
    }

    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let (formula, value) = match (ALGORITHM.text(options), RING.text(options)) {
            ("le-lann", _) => ("n² + n", n * n + n),
            (_, "ascending") => ("at most 3n − 1", 3.0 * n - 1.0),
            _ => ("at most n(n+1)/2 + n", n * (n + 1.0) / 2.0 + n),
        };
        vec![TheoreticalCost { metric: "messages_per_election", formula, value }]
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![
            Invariant::new(ONE_TOKEN, one_token),
            Invariant::new(HIGHEST_WINS, highest_wins),
            token_returns(),
        ]
    }
}

/// The nodes in the order of the ring.
fn order(nodes: Vec<NodeId>, options: &BTreeMap<String, String>) -> Result<Vec<NodeId>, StartError> {
    let ring: Option<Vec<NodeId>> = match RING.text(options) {
        "ascending" => return Ok(nodes),
        "descending" => return Ok(nodes.into_iter().rev().collect()),
        list => list.split(',').map(|name| name.trim().parse().ok()).collect(),
    };
    let is_ring =
        |ring: &Vec<NodeId>| ring.len() == nodes.len() && nodes.iter().all(|node| ring.contains(node));
    let expected =
        format!("ascending, descending, or a list that contains each of n1 to n{} once", nodes.len());
    ring.filter(is_ring).ok_or_else(|| RING.refuse(options, &expected))
}

impl Ring {
    fn leads(&self) -> bool {
        self.leader == Some(self.id)
    }

    /// The time after which the token counts as lost, and the ring is repaired.
    fn patience(&self) -> Duration {
        HOP * (self.others.len() as u32 + 1) + CHECK + SILENCE
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Effects<Self>) {
        match timer {
            Timer::Missing if self.bugs.has(Bug::LostToken) && self.round > 0 => {}
            Timer::Missing if self.bugs.has(Bug::TwoTokens) && self.leader.is_some() => self.lead(out),
            Timer::Missing => self.elect(self.round, out),
            Timer::Lap if self.leads() => self.pass_token(self.id, self.lap + 1, out),
            Timer::Lap => {}
            Timer::Check => {
                for node in self.others.iter().take(self.skipped + 1) {
                    out.send(*node, Message::AreYouThere);
                }
                out.set_timer(Timer::Check, CHECK);
            }
            Timer::Silence => self.skip(self.others.len().min(self.skipped + 1), out),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, out: &mut Effects<Self>) {
        match message {
            Message::Probe { round, .. } | Message::Token { round, .. } if round < self.round => {}
            Message::Probe { round, candidate, is_beaten } => {
                self.enter(round);
                self.on_probe(candidate, is_beaten, out);
            }
            Message::Token { round, leader, lap } => {
                self.enter(round);
                self.on_token(leader, lap, out);
            }
            Message::AreYouThere => out.send(from, Message::IAmThere),
            Message::IAmThere => {
                if let Some(position) =
                    self.others.iter().take(self.skipped + 1).position(|node| *node == from)
                {
                    self.skip(position, out);
                }
            }
        }
    }

    fn skip(&mut self, skipped: usize, out: &mut Effects<Self>) {
        self.skipped = skipped;
        out.set_timer(Timer::Silence, SILENCE);
    }

    /// Advances to a later round and forgets the leader.
    fn enter(&mut self, round: u64) {
        if round > self.round {
            self.round = round;
            self.leader = None;
            self.lap = 0;
            self.sent.clear();
        }
    }

    fn elect(&mut self, after: u64, out: &mut Effects<Self>) {
        self.enter(after.saturating_add(1));
        out.trace("become-candidate", format!("round {}", self.round));
        self.pass_probe(self.id, false, out);
    }

    fn on_probe(&mut self, candidate: NodeId, is_beaten: bool, out: &mut Effects<Self>) {
        let highest = self.sent.last().copied().max(self.leader);
        if candidate == self.id {
            if !is_beaten && self.leader.is_none() && highest == Some(self.id) {
                self.lead(out);
            }
        } else if self.is_le_lann {
            self.pass_probe(self.id, false, out);
            self.pass_probe(candidate, is_beaten || self.id > candidate, out);
        } else if self.bugs.has(Bug::NoSwallow) {
            self.pass_probe(candidate, false, out);
        } else if Some(candidate.max(self.id)) > highest {
            self.pass_probe(candidate.max(self.id), false, out);
        }
    }

    fn on_token(&mut self, leader: NodeId, lap: u64, out: &mut Effects<Self>) {
        if leader == self.id && self.leads() {
            out.set_timer(Timer::Lap, CHECK);
        } else if leader <= self.id {
            // This node has restarted, and takes over.
            self.elect(self.round, out);
        } else if (Some(leader), lap) > (self.leader, self.lap) {
            self.pass_token(leader, lap, out);
        }
    }

    fn lead(&mut self, out: &mut Effects<Self>) {
        out.trace("become-leader", format!("round {}", self.round));
        self.pass_token(self.id, 1, out);
    }

    fn pass_probe(&mut self, candidate: NodeId, is_beaten: bool, out: &mut Effects<Self>) {
        if self.sent.insert(candidate) {
            self.leader = self.leader.filter(|leader| *leader > candidate);
            self.pass(Message::Probe { round: self.round, candidate, is_beaten }, out);
        }
    }

    fn pass_token(&mut self, leader: NodeId, lap: u64, out: &mut Effects<Self>) {
        self.leader = Some(leader);
        self.lap = lap;
        self.pass(Message::Token { round: self.round, leader, lap }, out);
    }

    /// Sends to the successor. The last live node is its own.
    fn pass(&mut self, message: Message, out: &mut Effects<Self>) {
        out.set_timer(Timer::Missing, self.patience());
        match self.others.get(self.skipped) {
            Some(successor) => out.send(*successor, message),
            None => self.on_message(self.id, message, out),
        }
    }
}

const ONE_TOKEN: InvariantInfo = InvariantInfo {
    name: "one-token",
    source: "Le Lann 1977",
    about: "at most one node is the leader and creates the token",
    otherwise: "two nodes use the resource that the token protects",
};

fn one_token(cluster: &dyn GlobalClusterState<Ring>, changed: NodeId) -> Result<(), String> {
    let Some(own) = cluster.node(changed).filter(|node| node.leads()) else { return Ok(()) };
    match cluster.nodes().find(|(id, node)| *id != changed && node.leads()) {
        Some((id, other)) => Err(format!(
            "{changed} created a token in round {}, while {id} is the leader of round {}",
            own.round, other.round
        )),
        None => Ok(()),
    }
}

const HIGHEST_WINS: InvariantInfo = InvariantInfo {
    name: "highest-wins",
    source: "Chang and Roberts 1979",
    about: "a node cannot win if its probe has reached a higher node",
    otherwise: "several candidates can win the same election",
};

fn highest_wins(cluster: &dyn GlobalClusterState<Ring>, changed: NodeId) -> Result<(), String> {
    let Some(own) = cluster.node(changed).filter(|node| node.leads() && node.lap == 1) else { return Ok(()) };
    let has_passed = |node: &Ring| node.round == own.round && node.sent.contains(&changed);
    match cluster.nodes().find(|(id, node)| *id > changed && has_passed(node)) {
        Some((id, _)) => Err(format!("{changed} won round {} because {id} forwarded its probe", own.round)),
        None => Ok(()),
    }
}

const TOKEN_RETURNS: InvariantInfo = InvariantInfo {
    name: "token-returns",
    source: "Le Lann 1977",
    about: "a live node either receives the token in time or starts an election",
    otherwise: "a lost token stalls the ring forever",
};

fn token_returns() -> Invariant<Ring> {
    // What each node has sent last, and when.
    let mut last = BTreeMap::new();
    Invariant::new(TOKEN_RETURNS, move |cluster: &dyn GlobalClusterState<Ring>, changed| {
        let before = last.remove(&changed);
        let now = cluster.now();
        let Some(node) = cluster.node(changed) else { return Ok(()) };
        if !cluster.is_up(changed) {
            return Ok(());
        }
        let progress = (node.round, node.leader, node.lap, node.sent.len());
        last.insert(changed, before.filter(|(known, _)| *known == progress).unwrap_or((progress, now)));
        match before.map(|(_, since)| now - since).filter(|time| *time > node.patience() + CHECK) {
            Some(time) => Err(format!(
                "{changed} went {} ms without the token and did not start an election",
                time.as_millis()
            )),
            None => Ok(()),
        }
    })
}
