//! `map-reduce`: a master distributes a word count across workers, and the result is correct regardless of
//! which workers fail.
//!
//! Source: Jeffrey Dean and Sanjay Ghemawat, *MapReduce: Simplified Data Processing on Large Clusters*, OSDI
//! 2004, §3.
//!
//! A *map task* counts the words in one text and stores the result on its worker, split into R partitions. A
//! *reduce task* fetches one partition from every map task and sums the counts. The first node is the master
//! (`master.rs`), and the rest are workers.
//!
//! A task may run several times, either as a *backup* for a straggler (§3.6) or because its output was lost
//! with its worker (§3.3). Each execution is a separately numbered *attempt*, and the master commits exactly
//! one.
//!
//! # Assumptions
//!
//! Tasks are deterministic, and no node is Byzantine. Messages may be lost or delayed. If the master crashes,
//! its jobs fail (§3.3).
//!
//! # Simplifications
//!
//! There are no files: the request contains the input, and the response contains the output. Task durations
//! are sampled at random.

mod master;
mod worker;

use std::collections::BTreeMap;
use std::time::Duration;

use master::Master;
use ordalia_node::{
    Claim, ClusterSizeError, Effects, Env, Input, MessagePurpose, Node, NodeConfig, NodeGroup, NodeId,
    NodeInfo, OptionInfo, RecoveredState, StartError, Status,
};
use ordalia_vocabulary::word_count::{CountWords, Counts};
use serde::{Deserialize, Serialize};
use worker::Worker;

const MASTER: NodeId = NodeId::new(1);
/// The number of partitions, the paper's R.
const PARTITIONS: usize = 3;
/// The interval of heartbeats.
const TICK: Duration = Duration::from_millis(50);
/// The time after which a job fails, and what workers keep for it is dropped.
const JOB_TIMEOUT: Duration = Duration::from_secs(5);

const BACKUP_AFTER: OptionInfo = OptionInfo::new(
    "backup-after-ms",
    "120",
    "how long the master waits before starting a backup attempt of an unfinished task",
);

ordalia_node::bugs! {
    DoubleCount = "double-count", "the output of every map attempt is counted, including duplicates";
    ZombieCommit = "zombie-commit", "a straggling reduce attempt also commits its output";
    MapNotRedone = "map-not-redone", "a completed map task is not re-executed when its worker is lost";
}

/// Identifies one execution of a task.
pub type Attempt = u64;
/// Words with their counts.
pub type WordCounts = Vec<(String, u64)>;

/// A message between nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", content = "content", rename_all = "snake_case")]
pub enum Message {
    /// To a worker: count this text.
    Map(Attempt, String),
    /// To a worker: add up this partition of these outputs.
    Reduce(Attempt, usize, Vec<(Attempt, NodeId)>),
    /// To the master: an attempt is done. For a reduce task, the message has the output.
    Done(Attempt, WordCounts),
    /// A reduce attempt requests one partition of a map attempt's output.
    Fetch(Attempt, usize, Attempt),
    /// The response to `Fetch`, with the partition's contents.
    Fetched(Attempt, Attempt, WordCounts),
    /// To the master: the sender has restarted, and no longer has the output of this attempt.
    Lost(Attempt),
    /// To the master: the sender is alive.
    Heartbeat,
}

/// The timers of the master and the workers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Heartbeats and new attempts are due.
    Tick,
    /// An attempt's processing time has elapsed.
    Finish(Attempt),
}

#[derive(Debug)]
enum Role {
    Master(Master),
    Worker(Worker),
}

/// A MapReduce node: either the master or a worker.
#[derive(Debug)]
pub struct MapReduce(Role);

type Out = Effects<MapReduce>;

impl Node for MapReduce {
    type Message = Message;
    type Record = ();
    type Timer = Timer;
    type Request = CountWords;
    type Reply = Counts;

    const INFO: NodeInfo = NodeInfo {
        name: "map-reduce",
        about: "MapReduce word count with a master, workers, backup tasks and re-execution",
        supports: CountWords::TYPES,
        options: &[BACKUP_AFTER],
        bugs: INFO,
    };
    const WORKLOADS: &[&str] = &["word-count"];
    const CLAIMS: &[Claim] = &[Claim::new("sequential-output", "the output matches a sequential execution")
        .fails_under("byzantine", "1 Byzantine node")];

    fn start(
        config: &NodeConfig,
        _: RecoveredState<()>,
        env: &mut Env,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        out.set_timer(Timer::Tick, Duration::ZERO);
        Ok(Self(if config.id == MASTER {
            Role::Master(Master::start(config, env)?)
        } else {
            Role::Worker(Worker::new(config.id))
        }))
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Out) {
        match &mut self.0 {
            Role::Master(master) => master.step(input, env, out),
            Role::Worker(worker) => worker.step(input, env, out),
        }
    }

    fn status(&self) -> Status {
        Status::new(if matches!(self.0, Role::Master(_)) { "master" } else { "worker" })
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        let (master, workers) = NodeGroup::split(nodes, ("master", 1), "workers");
        vec![workers, NodeGroup { takes_clients: true, ..master }]
    }

    fn check_size(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        ordalia_node::at_least(2, nodes, "a master and a worker")
    }

    fn purpose(message: &Message) -> MessagePurpose {
        if matches!(message, Message::Heartbeat) {
            MessagePurpose::Maintenance
        } else {
            MessagePurpose::Operation
        }
    }
}
