//! `block-store`: a file system that splits files into blocks and stores each block on r data nodes.
//!
//! Sources: Ghemawat, Gobioff and Leung, *The Google File System*, SOSP 2003; Shvachko et al., *The Hadoop
//! Distributed File System*, MSST 2010.
//!
//! | file | GFS | |
//! |---|---|---|
//! | `name_node.rs` | §2.6, §4.3, §4.4 | runs on the last node; keeps a durable edit log and learns block locations from reports |
//! | `data_node.rs` | §3.2, §4.5, §5.2 | pipelines, generation stamps, checksums |
//! | `client.rs` | §2.4, §3.1 | runs on each data node |
//!
//! A write replaces a whole file. It obtains a new *generation stamp*, sends each block down a *pipeline* of
//! r data nodes, and commits the stamp at the name node. A read fetches the current stamp and accepts only
//! blocks that carry it. Each file is therefore an atomic register, and the store accepts key-value requests.
//!
//! # Assumptions
//!
//! Message delays are bounded. A data node that crashes loses all its blocks, as if its disk had been
//! replaced. Fewer than r nodes are down or under repair at a time, including any node whose disk flips bits
//! (`--bad-disk on`).
//!
//! # Not implemented
//!
//! Appends and the leases that they require, racks, directories, and a second name node.

mod block;
mod client;
mod data_node;
mod invariants;
mod name_node;
mod operation;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use block::{Block, Data, File};
use data_node::DataNode;
use name_node::NameNode;
use ordalia_node::{
    Claim, ClusterSizeError, CrashLimit, CrashModel, Effects, Env, FaultModel, Input, Invariant, Key,
    MessagePurpose, Node, NodeConfig, NodeGroup, NodeId, NodeInfo, OptionInfo, RecoveredState, StartError,
    Status, SystemAssumptions,
};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use serde::{Deserialize, Serialize};

/// The interval of reports and repairs.
const TICK: Duration = Duration::from_millis(100);
/// The largest block, in bytes: blocks are kept in memory, and sent whole.
const LARGEST_BLOCK: u64 = 1 << 20;

const REPLICAS: OptionInfo =
    OptionInfo::new("replicas", "3", "the number of data nodes that store each block");
const BLOCK_SIZE: OptionInfo = OptionInfo::new("block-size", "128", "the block size in bytes");
const BAD_DISK: OptionInfo =
    OptionInfo::one_of("bad-disk", &["off", "on"], "whether n1's disk flips a bit in some blocks");

ordalia_node::bugs! {
    NoChecksum = "no-checksum", "checksums are not verified", with "bad-disk" = "on";
    AckOne = "ack-one", "the first node in a pipeline acknowledges a write on behalf of all replicas";
    StaleReplica = "stale-replica", "a data node serves a block regardless of its generation stamp";
    DeleteBeforeVerified = "delete-before-verified", "a block is deleted from its old location as soon as a copy is requested";
}

/// A message between nodes. Client messages carry an attempt number.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// Requests a stamp and pipelines from the name node for the given number of blocks.
    Create(u64, Key, u32),
    /// Requests a file's current version from the name node.
    Open(u64, Key),
    /// The response to `Create` and `Open`: the file, if it exists, and each block's data nodes.
    Located(u64, Option<File>, Vec<Vec<NodeId>>),
    /// Stores a block and forwards it to the given nodes. The last node responds to the client, if there is
    /// one.
    Put(Block, Data, Vec<NodeId>, Option<(NodeId, u64)>),
    /// The response to `Put`, with the block index.
    Stored(u64, u32),
    /// To the name node: all blocks are stored.
    Commit(u64, File),
    /// The response to `Commit`.
    Committed(u64),
    /// Reads a block.
    Get(u64, Block),
    /// The response to `Get`, with the block index.
    Got(u64, u32, Option<Data>),
    /// Reports all of the sender's blocks with valid checksums to the name node.
    Report(BTreeSet<Block>),
    /// From the name node: copy a block to this node.
    Copy(Block, NodeId),
    /// From the name node: delete these blocks.
    Delete(Vec<Block>),
}

/// A record in the name node's edit log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Edit {
    /// The stamps up to this one may be in use.
    Reserved(u64),
    /// A file has this version.
    Committed(File),
}

/// The timers of the name node and the data nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Reports and repairs are due.
    Tick,
    /// The attempt with this number has failed.
    Retry(u64),
}

#[derive(Debug)]
enum Role {
    Name(NameNode),
    Data(DataNode),
}

/// A node of the block store: the name node or a data node.
#[derive(Debug)]
pub struct BlockStore(Role);

type Out = Effects<BlockStore>;

fn replicas(options: &BTreeMap<String, String>) -> Result<u16, StartError> {
    REPLICAS.read_number(options, 1 + u64::from(has_bad_disk(options))..=9).map(|replicas| replicas as u16)
}

fn has_bad_disk(options: &BTreeMap<String, String>) -> bool {
    BAD_DISK.text(options) == "on"
}

impl Node for BlockStore {
    type Message = Message;
    type Record = Edit;
    type Timer = Timer;
    type Request = KvRequest;
    type Reply = KvResponse;

    const INFO: NodeInfo = NodeInfo {
        name: "block-store",
        about: "a file store with replicated blocks, a name node, write pipelines, generation stamps and \
             checksums",
        supports: &["read", "write"],
        options: &[REPLICAS, BLOCK_SIZE, BAD_DISK],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["read-write"];
    const NODES: u16 = 6;
    const CLAIMS: &[Claim] = &[
        invariants::NO_BLOCK_LOST.claim().fails_under("kill:majority", "3 or more nodes down"),
        Claim::new("atomic", "each file is an atomic register").fails_under("byzantine", "1 Byzantine node"),
        Claim::new("authentic", "corrupted data is never returned").with("--bad-disk on"),
    ];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Edit>,
        env: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        out.set_timer(Timer::Tick, Duration::ZERO);
        Ok(Self(match config.nodes[config.nodes.len() - 1] {
            last if last == config.id => Role::Name(NameNode::start(config, disk, env.now(), out)?),
            name_node => Role::Data(DataNode::start(config, name_node)?),
        }))
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match &mut self.0 {
            Role::Name(node) => node.step(input, env.now(), out),
            Role::Data(node) => node.step(input, env, out),
        }
    }

    fn status(&self) -> Status {
        match &self.0 {
            Role::Name(node) => Status::new("name node").with("files", node.files.len()),
            Role::Data(node) => Status::new("data node").with("blocks", node.blocks.len()),
        }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        let (data, name) = NodeGroup::split(nodes, ("data-nodes", nodes.saturating_sub(1)), "name-node");
        vec![NodeGroup { takes_clients: true, ..data }, name]
    }

    fn check_size(nodes: u16, options: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(
            replicas(options)? + 1,
            nodes,
            "the name node, plus one data node per replica (--replicas)",
        )
    }

    fn sizes() -> &'static [u16] {
        &[4, 5, 5, 6, 6, 7, 10]
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        let nodes = replicas(options).map_or(0, |replicas| replicas - 1 - u16::from(has_bad_disk(options)));
        SystemAssumptions {
            crashes: CrashModel::Limited(CrashLimit { nodes, repair_ms: 2_000 }),
            ..SystemAssumptions::SYNCHRONOUS
        }
        .into()
    }

    fn purpose(message: &Message) -> MessagePurpose {
        if matches!(message, Message::Report(_)) {
            MessagePurpose::Maintenance
        } else {
            MessagePurpose::Operation
        }
    }

    fn invariants() -> Vec<Invariant<Self>> {
        vec![invariants::enough_copies(), invariants::no_block_lost()]
    }
}
