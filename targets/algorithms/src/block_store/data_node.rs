//! A data node. It verifies a block whenever it serves or reports it, and drops corrupt blocks.

use std::collections::BTreeMap;

use ordalia_node::{Env, Input, NodeConfig, NodeId, StartError};
use rand::RngExt;

use crate::block_store::operation::Operation;
use crate::block_store::{
    BLOCK_SIZE, Block, BlockStore, Bug, Bugs, Data, LARGEST_BLOCK, Message, Out, TICK, Timer, has_bad_disk,
};

#[derive(Debug)]
pub(crate) struct DataNode {
    pub id: NodeId,
    pub name_node: NodeId,
    pub blocks: BTreeMap<Block, Data>,
    /// The blocks that the node deleted in its last step.
    pub deleted: Vec<Block>,
    /// The pending client requests, keyed by attempt number.
    pub operations: BTreeMap<u64, Operation>,
    pub block_size: usize,
    has_bad_disk: bool,
    bugs: Bugs,
}

impl DataNode {
    pub fn start(config: &NodeConfig, name_node: NodeId) -> Result<Self, StartError> {
        let expected = format!("1 to {LARGEST_BLOCK} bytes, because blocks are kept in memory");
        let block_size = BLOCK_SIZE
            .read_number(&config.options, 1..=LARGEST_BLOCK)
            .map_err(|_| BLOCK_SIZE.refuse(&config.options, &expected))?;
        Ok(Self {
            id: config.id,
            name_node,
            blocks: BTreeMap::new(),
            deleted: Vec::new(),
            operations: BTreeMap::new(),
            block_size: block_size as usize,
            has_bad_disk: has_bad_disk(&config.options) && config.id.index() == 0,
            bugs: Bugs::among(&config.bugs),
        })
    }

    pub fn step(&mut self, input: Input<BlockStore>, env: &mut Env, out: &mut Out) {
        self.deleted.clear();
        match input {
            Input::Request { handle, request } => self.begin(handle, request, env, out),
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(Timer::Retry(attempt)) => self.retry(attempt, env, out),
            Input::Timer(Timer::Tick) => {
                out.set_timer(Timer::Tick, TICK);
                self.blocks.retain(|_, data| data.is_intact() || self.bugs.has(Bug::NoChecksum));
                out.send(self.name_node, Message::Report(self.blocks.keys().cloned().collect()));
            }
            Input::HttpReply { .. } => {}
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        match message {
            Message::Put(block, data, rest, mut client) => {
                self.store(block.clone(), data.clone(), env);
                if let Some((node, attempt)) =
                    client.take_if(|_| rest.is_empty() || self.bugs.has(Bug::AckOne))
                {
                    self.send(node, Message::Stored(attempt, block.1), env, out);
                }
                if let Some((next, rest)) = rest.split_first() {
                    out.send(*next, Message::Put(block, data, rest.to_vec(), client));
                }
            }
            Message::Get(attempt, block) => {
                self.send(from, Message::Got(attempt, block.1, self.read(&block)), env, out)
            }
            Message::Copy(block, to) => {
                if let Some(data) = self.read(&block) {
                    out.send(to, Message::Put(block, data, Vec::new(), None));
                }
            }
            Message::Delete(blocks) => {
                self.deleted.extend(blocks.into_iter().filter(|block| self.blocks.remove(block).is_some()))
            }
            response => self.on_response(response, env, out),
        }
    }

    fn store(&mut self, block: Block, mut data: Data, env: &mut Env) {
        if self.has_bad_disk && env.rng().random_ratio(1, 10) {
            let at = env.rng().random_range(0..data.0.len().max(1));
            data.0 =
                data.0.iter().enumerate().map(|(position, byte)| byte ^ u8::from(position == at)).collect();
        }
        self.blocks.insert(block, data);
    }

    fn read(&self, block: &Block) -> Option<Data> {
        let oldest = if self.bugs.has(Bug::StaleReplica) { 0 } else { block.2 };
        let (_, data) = self.blocks.range(&Block(block.0.clone(), block.1, oldest)..=block).next()?;
        (data.is_intact() || self.bugs.has(Bug::NoChecksum)).then(|| data.clone())
    }

    pub fn send(&mut self, to: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        if to == self.id { self.on_message(to, message, env, out) } else { out.send(to, message) }
    }
}
