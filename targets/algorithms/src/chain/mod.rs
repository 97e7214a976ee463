//! `chain`: a blockchain ledger that uses proof of work or proof of stake.
//!
//! Source: Satoshi Nakamoto, *Bitcoin: A Peer-to-Peer Electronic Cash System*, 2008, §5.
//!
//! Each node collects payments in its *mempool*. When it wins the lottery, it appends a block of these
//! payments to the tip of its chain. No hashing is performed: the time until a node wins is sampled from the
//! exponential distribution that hashing would produce. All nodes have equal hash power or stake. Two nearly
//! simultaneous blocks create a *fork*, which `ledger.rs` resolves.
//!
//! | `--consensus` | a payment is confirmed | assumptions |
//! |---|---|---|
//! | `work` | once enough blocks follow it, which makes it final with high probability | messages are much faster than blocks; most hash power is online |
//! | `stake` | once two thirds of the nodes have finalized it; see `finality.rs` | nodes keep their disks |
//!
//! During a partition, each side confirms its own payments under `work`, whereas confirmation stops under
//! `stake`. `attacker.rs` measures how often a secret chain catches up.
//!
//! # Not implemented
//!
//! Signatures, fees, difficulty adjustment, and tolerance of Byzantine nodes: blocks and votes are trusted
//! without verification.

mod attacker;
mod bugs;
mod finality;
mod invariants;
mod ledger;

use std::collections::BTreeMap;
use std::time::Duration;

use attacker::Attacker;
pub use bugs::{Bug, Bugs, INFO};
use finality::Finality;
pub use finality::Link;
use invariants::{COMMON_PREFIX, common_prefix, most_work, not_slashable};
pub use ledger::{Block, Id, Payment};
use ledger::{GENESIS, Ledger};
use ordalia_node::{
    Claim, ClusterSizeError, CrashLimit, CrashModel, Effects, Env, FaultModel, Input, Invariant,
    MessagePurpose, Node, NodeConfig, NodeEvent, NodeEventKind, NodeGroup, NodeId, NodeInfo, OptionInfo,
    RecoveredState, StartError, Status, SystemAssumptions, TheoreticalCost,
};
use ordalia_vocabulary::ledger::{LedgerRequest, LedgerResponse, REORGANISE};
use rand::RngExt;
use serde::{Deserialize, Serialize};

/// The mean time between two blocks of all honest nodes.
const INTERVAL: Duration = Duration::from_millis(250);
/// The interval at which a node shows its tip.
const TICK: Duration = Duration::from_millis(200);

const CONSENSUS: OptionInfo = OptionInfo::one_of(
    "consensus",
    &["work", "stake"],
    "proof of work, or proof of stake with finality votes",
);
const CONFIRMATIONS: OptionInfo = OptionInfo::new(
    "confirmations",
    "6",
    "the number of blocks required on top of a block to confirm it under proof of work; if too low, a \
     chance fork can violate the claims",
);
const DIFFICULTY: OptionInfo = OptionInfo::one_of(
    "difficulty",
    &["equal", "mixed"],
    "the mining difficulty; with mixed, n1 mines blocks with three times the work at a third of the rate",
);
const ATTACKER: OptionInfo = OptionInfo::new(
    "attacker",
    "0",
    "the percentage of total hash power that mines secret chains; these are measured but never \
     published, so no claim is violated",
);
const DEFICIT: OptionInfo = OptionInfo::new(
    "deficit",
    "2",
    "how many blocks behind the honest chain a secret chain starts (Nakamoto's z)",
);

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// Blocks, each after its parent.
    Blocks(Vec<Block>),
    /// Requests the blocks that follow the first listed block on the receiver's chain.
    GetBlocks(Vec<Id>),
    /// The sender's tip, mempool, and latest finalized and justified checkpoints.
    Inventory(Id, Vec<Payment>, Link),
    /// A finality vote.
    Vote(Link),
}

/// A record on disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Record {
    /// A payment submitted by one of this node's clients.
    Paid(Payment),
    /// A block that the node has stored.
    Block(Block),
    /// The node's own finality vote.
    Voted(Link),
}

/// The timers of a miner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// This node won the lottery, and mines a block.
    Mined,
    /// The attacker mined a block.
    MinedSecretly,
    /// The node announces the tip of its chain.
    Tick,
}

/// A node that keeps the ledger as a chain of blocks.
#[derive(Debug)]
pub struct Chain {
    id: NodeId,
    peers: Vec<NodeId>,
    ledger: Ledger,
    /// The work that each block of this node adds to its chain.
    work: u32,
    confirmations: u64,
    finality: Option<Finality>,
    attacker: Option<Attacker>,
}

type Out = Effects<Chain>;

impl Node for Chain {
    type Message = Message;
    type Record = Record;
    type Timer = Timer;
    type Request = LedgerRequest;
    type Reply = LedgerResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "chain",
        about: "a blockchain ledger that uses proof of work, or proof of stake with Casper FFG finality",
        supports: LedgerRequest::TYPES,
        options: &[CONSENSUS, CONFIRMATIONS, DIFFICULTY, ATTACKER, DEFICIT],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["payments"];
    const CLAIMS: &[Claim] = &[
        COMMON_PREFIX.claim().fails_under("partition:halves", "partitions"),
        Claim::new("no-double-spend", "no coin is spent twice").fails_under("partition:halves", "partitions"),
        Claim::new("ledger-grows", "every payment is eventually confirmed")
            .fails_under("byzantine", "1 Byzantine node"),
        COMMON_PREFIX.claim().with("--consensus stake"),
        Claim::new("no-double-spend", "no coin is spent twice")
            .with("--consensus stake")
            .fails_under("byzantine", "1 Byzantine node"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Record>,
        env: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        let options = &config.options;
        let bugs = Bugs::among(&config.bugs);
        let is_first = config.id.index() == 0;
        let confirmations = CONFIRMATIONS.read_number(options, 0..=12)?;
        // All nodes check the options of the attacker, but only the first node attacks.
        let attacker = Attacker::new(options)?;
        let mut node = Self {
            id: config.id,
            peers: config.peers().collect(),
            ledger: Ledger::new(bugs),
            work: if is_first && DIFFICULTY.text(options) == "mixed" { 3 } else { 1 },
            confirmations,
            finality: (CONSENSUS.text(options) == "stake").then(|| Finality::new(config.nodes.len(), bugs)),
            attacker: if is_first { attacker } else { None },
        };
        for record in disk.records {
            match record {
                Record::Paid(payment) => node.ledger.offer(payment),
                Record::Block(block) => drop(node.ledger.add(block)),
                Record::Voted(link) => {
                    if let Some(finality) = &mut node.finality {
                        finality.recover(link);
                    }
                }
            }
        }
        node.ledger.choose(node.checkpoints().1);
        node.start_lottery(env, out);
        if let Some(attacker) = &node.attacker {
            attacker.start_lottery(env, out);
        }
        out.set_timer(Timer::Tick, TICK);
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match input {
            Input::Request { handle, request: LedgerRequest::Pay { coin, to } } => {
                out.persist(Record::Paid((coin, to)));
                self.ledger.offer((coin, to));
                out.reply(handle, Ok(LedgerResponse::PayOk));
            }
            Input::Request { handle, request: LedgerRequest::Ledger } => {
                let height = self.confirmed();
                out.reply(
                    handle,
                    Ok(LedgerResponse::LedgerOk { height, payments: self.ledger.payments(height) }),
                );
            }
            Input::Message { from, message } => self.on_message(from, message, out),
            Input::Timer(Timer::Mined) => self.mine(env, out),
            Input::Timer(Timer::MinedSecretly) => {
                if let Some(attacker) = &mut self.attacker {
                    attacker.mine(env, out);
                }
            }
            Input::Timer(Timer::Tick) => {
                out.set_timer(Timer::Tick, TICK);
                out.send_all(
                    &self.peers,
                    &Message::Inventory(self.ledger.tip(), self.ledger.mempool(), self.checkpoints()),
                );
            }
            Input::HttpReply { .. } => {}
        }
    }

    fn status(&self) -> Status {
        Status::new("node").with("height", self.ledger.tip().0).with("confirmed", self.confirmed())
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(3, nodes, "no single node may control half of the hash power")
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        let crashes = CrashModel::Limited(CrashLimit { nodes: 1, repair_ms: 500 });
        if CONSENSUS.text(options) == "stake" {
            FaultModel::default()
        } else {
            SystemAssumptions { crashes, ..SystemAssumptions::SYNCHRONOUS }.into()
        }
    }

    fn purpose(message: &Message) -> MessagePurpose {
        if matches!(message, Message::Inventory(..)) {
            MessagePurpose::Maintenance
        } else {
            MessagePurpose::Operation
        }
    }

    fn theory(_: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let growth = TheoreticalCost {
            metric: "growth",
            formula: "1 / interval",
            value: 1.0 / INTERVAL.as_secs_f64(),
        };
        Attacker::new(options).ok().flatten().iter().map(Attacker::theory).chain([growth]).collect()
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![common_prefix(), most_work(), not_slashable()]
    }
}

/// The time until the next win of a lottery.
fn exponential(mean: Duration, env: &mut Env) -> Duration {
    mean.mul_f64(libm::log(1.0 - env.rng().random::<f64>()).abs())
}

impl Chain {
    fn start_lottery(&self, env: &mut Env, out: &mut Out) {
        out.set_timer(Timer::Mined, exponential(INTERVAL * (self.peers.len() as u32 + 1) * self.work, env));
    }

    fn mine(&mut self, env: &mut Env, out: &mut Out) {
        self.start_lottery(env, out);
        let block = self.ledger.next_block(env.rng().random(), self.work);
        out.send_all(&self.peers, &Message::Blocks(vec![block.clone()]));
        self.on_message(self.id, Message::Blocks(vec![block]), out);
    }

    fn on_message(&mut self, from: NodeId, message: Message, out: &mut Out) {
        let before = self.checkpoints();
        match message {
            Message::Blocks(blocks) => {
                // A block whose parent is unknown comes again after the next inventory.
                for block in blocks.into_iter().filter(|block| self.ledger.add(block.clone())) {
                    out.persist(Record::Block(block));
                }
                return self.follow(out);
            }
            Message::GetBlocks(known) => out.send(from, Message::Blocks(self.ledger.blocks_after(&known))),
            Message::Inventory(tip, payments, checkpoints) => {
                for payment in payments {
                    self.ledger.offer(payment);
                }
                if let Some(finality) = &mut self.finality {
                    finality.adopt(checkpoints, &self.ledger);
                }
                if !self.ledger.knows(tip) {
                    out.send(from, Message::GetBlocks(self.ledger.locator()));
                }
            }
            Message::Vote(link) => {
                if let Some(finality) = &mut self.finality {
                    finality.count(from, link, &self.ledger);
                }
            }
        }
        if self.checkpoints() != before {
            self.follow(out);
        }
    }

    /// Goes to the best branch, and votes for it.
    fn follow(&mut self, out: &mut Out) {
        let given_up = self.ledger.choose(self.checkpoints().1);
        if given_up > 0 {
            out.node_event(NodeEvent::new(0, NodeEventKind::Ok, REORGANISE, given_up));
        }
        if let Some(attacker) = &mut self.attacker {
            attacker.on_height(self.ledger.tip().0, out);
        }
        if let Some(link) = self.finality.as_mut().and_then(|finality| finality.vote(&self.ledger)) {
            out.persist(Record::Voted(link));
            out.send_all(&self.peers, &Message::Vote(link));
            self.on_message(self.id, Message::Vote(link), out);
        }
    }

    /// The last finalized and justified checkpoints.
    fn checkpoints(&self) -> Link {
        self.finality.as_ref().map_or((GENESIS, GENESIS), |finality| (finality.finalized, finality.justified))
    }

    /// The height up to which payments are confirmed.
    fn confirmed(&self) -> u64 {
        self.finality
            .as_ref()
            .map_or(self.ledger.tip().0.saturating_sub(self.confirmations), |finality| finality.finalized.0)
    }
}
