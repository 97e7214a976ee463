//! The name node. It persists each file's version but not the block locations, for which the data nodes are
//! authoritative.
//!
//! A block belongs on the r live nodes that rank highest for it (rendezvous hashing). It is copied to any of
//! those nodes that lack it, and deleted elsewhere only once all of them have reported it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ordalia_node::{ErrorCode, Input, NodeConfig, NodeId, RecoveredState, StartError, Time};

use crate::block_store::{
    Block, BlockStore, Bug, Bugs, Edit, File, Message, Out, TICK, Timer, has_bad_disk, replicas,
};

/// The time after which a silent data node counts as crashed.
const SILENCE: Duration = Duration::from_millis(400);
/// The number of stamps that one incarnation of the name node can issue.
const STAMPS: u64 = 1_000_000_000_000;
/// The stamps between two checkpoints of the edits.
const CHECKPOINT_EVERY: u64 = 1_000;

#[derive(Debug)]
pub(crate) struct NameNode {
    pub files: BTreeMap<Arc<str>, File>,
    pub last_commit: Option<File>,
    last_stamp: u64,
    /// The last report of each live data node.
    reports: BTreeMap<NodeId, (Time, BTreeSet<Block>)>,
    /// The copies that were missing at the last tick. A new block is missing until the next report.
    missing: BTreeSet<(Block, NodeId)>,
    pub replicas: usize,
    pub bad_disks: usize,
    bugs: Bugs,
}

impl NameNode {
    pub fn start(
        config: &NodeConfig,
        disk: RecoveredState<Edit>,
        now: Time,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        let mut files = BTreeMap::new();
        let mut last_stamp = 0;
        for edit in disk.records {
            match edit {
                Edit::Reserved(stamp) => last_stamp = stamp,
                Edit::Committed(file) => drop(files.insert(file.name.clone(), file)),
            }
        }
        out.persist(Edit::Reserved(last_stamp + STAMPS));
        Ok(Self {
            files,
            last_commit: None,
            last_stamp,
            reports: config.peers().map(|node| (node, (now, BTreeSet::new()))).collect(),
            missing: BTreeSet::new(),
            replicas: replicas(&config.options)?.into(),
            bad_disks: has_bad_disk(&config.options).into(),
            bugs: Bugs::among(&config.bugs),
        })
    }

    pub fn step(&mut self, input: Input<BlockStore>, now: Time, out: &mut Out) {
        match input {
            Input::Message { from, message } => self.on_message(from, message, now, out),
            Input::Timer(_) => {
                out.set_timer(Timer::Tick, TICK);
                self.reports.retain(|_, (at, _)| now.since(*at) <= SILENCE);
                self.order_copies(out);
                self.order_deletions(out);
            }
            Input::Request { handle, .. } => {
                out.refuse(handle, ErrorCode::NotSupported, "this is the name node; ask a data node")
            }
            Input::HttpReply { .. } => {}
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, now: Time, out: &mut Out) {
        match message {
            Message::Create(attempt, name, blocks) => {
                self.last_stamp += 1;
                let file = File { name: name.0.into(), stamp: self.last_stamp, blocks };
                let pipelines = file.blocks().map(|block| self.locations(&block)).collect();
                out.send(from, Message::Located(attempt, Some(file), pipelines));
            }
            Message::Open(attempt, name) => {
                let file = self.files.get(name.0.as_str()).cloned();
                let nodes = |block: Block| self.holders(&block).chain(self.locations(&block)).collect();
                let locations = file.iter().flat_map(File::blocks).map(nodes).collect();
                out.send(from, Message::Located(attempt, file, locations));
            }
            Message::Commit(attempt, file) => {
                self.commit(file, out);
                out.send(from, Message::Committed(attempt));
            }
            Message::Report(blocks) => drop(self.reports.insert(from, (now, blocks))),
            // For data nodes.
            _ => {}
        }
    }

    /// A write that a concurrent one has overtaken counts as overwritten at once.
    fn commit(&mut self, file: File, out: &mut Out) {
        if self.files.get(&file.name).is_some_and(|current| current.stamp >= file.stamp) {
            return;
        }
        self.files.insert(file.name.clone(), file.clone());
        out.persist(Edit::Committed(file.clone()));
        if file.stamp.is_multiple_of(CHECKPOINT_EVERY) {
            let files = self.files.values().cloned().map(Edit::Committed);
            out.snapshot(Vec::new(), files.chain([Edit::Reserved(self.last_stamp + STAMPS)]).collect());
        }
        self.last_commit = Some(file);
    }

    /// The data nodes that should store a block.
    fn locations(&self, Block(name, index, _): &Block) -> Vec<NodeId> {
        let seed = u64::from(crc32fast::hash(name.as_bytes())) << 32 | u64::from(*index) << 16;
        let rank = |node: &NodeId| {
            (0..2).fold(seed | u64::from(node.number()), |bits, _| {
                (bits ^ (bits >> 31)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
            })
        };
        let mut nodes: Vec<NodeId> = self.reports.keys().copied().collect();
        nodes.sort_by_key(rank);
        nodes.truncate(self.replicas);
        nodes
    }

    fn holders(&self, block: &Block) -> impl Iterator<Item = NodeId> {
        self.reports.keys().copied().filter(|node| self.has(*node, block))
    }

    fn has(&self, node: NodeId, block: &Block) -> bool {
        self.reports[&node].1.contains(block)
    }

    /// Orders a copy for each block that a node should have, but has lacked at this tick and the one before. Waiting for a tick
    /// gives the node time to report a new block.
    ///
    /// Any live node that has reported the block can be the source. The order is repeated at each tick until the copy is
    /// reported, so it may get lost.
    fn order_copies(&mut self, out: &mut Out) {
        let mut missing = BTreeSet::new();
        for block in self.files.values().flat_map(File::blocks) {
            missing.extend(
                self.locations(&block)
                    .into_iter()
                    .filter(|node| !self.has(*node, &block))
                    .map(|node| (block.clone(), node)),
            );
        }
        for (block, to) in missing.intersection(&self.missing) {
            if let Some(source) = self.holders(block).last() {
                out.send(source, Message::Copy(block.clone(), *to));
            }
        }
        self.missing = missing;
    }

    fn order_deletions(&self, out: &mut Out) {
        for (node, (_, blocks)) in &self.reports {
            let surplus: Vec<Block> =
                blocks.iter().filter(|block| self.is_surplus(*node, block)).cloned().collect();
            if !surplus.is_empty() {
                out.send(*node, Message::Delete(surplus));
            }
        }
    }

    /// A block with a later stamp than its file may still be committed.
    fn is_surplus(&self, node: NodeId, block: &Block) -> bool {
        let stamp = self.files.get(&block.0).map_or(0, |file| file.stamp);
        let is_verified = |location: NodeId| {
            location != node && (self.has(location, block) || self.bugs.has(Bug::DeleteBeforeVerified))
        };
        block.2 < stamp || block.2 == stamp && self.locations(block).into_iter().all(is_verified)
    }
}
