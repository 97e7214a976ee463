//! The client. If a node involved in a request crashes, the client starts over, using a new stamp and new
//! pipelines for a write.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{Env, ErrorCode, ErrorReply, RequestHandle, Value};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use rand::RngExt;

use crate::block_store::data_node::DataNode;
use crate::block_store::operation::Operation;
use crate::block_store::{Block, Data, Message, Out, Timer};

const RETRY: Duration = Duration::from_millis(280);
const ATTEMPTS: u32 = 3;
/// The maximum number of blocks per file.
const MAX_BLOCKS: usize = 1_024;

impl DataNode {
    pub fn begin(&mut self, handle: RequestHandle, request: KvRequest, env: &mut Env, out: &mut Out) {
        let (name, text) = match request {
            KvRequest::Read { key } => (key, String::new()),
            KvRequest::Write { key, value } => (key, value.to_string()),
            _ => return out.refuse(handle, ErrorCode::NotSupported, "files are read and written"),
        };
        if text.len() > MAX_BLOCKS * self.block_size {
            let why = format!(
                "expected at most {MAX_BLOCKS} blocks of {} bytes, found {} bytes",
                self.block_size,
                text.len()
            );
            return out.refuse(handle, ErrorCode::MalformedRequest, why);
        }
        let content = (0..).zip(text.as_bytes().chunks(self.block_size).map(Data::new)).collect();
        self.attempt(
            Operation {
                handle,
                name,
                is_write: !text.is_empty(),
                content,
                file: None,
                open: BTreeMap::new(),
                attempts: 0,
            },
            env,
            out,
        );
    }

    pub fn retry(&mut self, attempt: u64, env: &mut Env, out: &mut Out) {
        match self.operations.remove(&attempt) {
            Some(Operation { handle, attempts: ATTEMPTS, .. }) => {
                out.refuse(handle, ErrorCode::Timeout, "the name node or a block cannot be reached")
            }
            Some(operation) => self.attempt(operation, env, out),
            None => {}
        }
    }

    fn attempt(&mut self, mut operation: Operation, env: &mut Env, out: &mut Out) {
        let attempt = env.rng().random::<u32>().into();
        let message = match &operation.file {
            _ if !operation.is_write => Message::Open(attempt, operation.name.clone()),
            // It may be committed already. With a new stamp it would be written twice.
            Some(file) if operation.open.is_empty() => Message::Commit(attempt, file.clone()),
            _ => Message::Create(attempt, operation.name.clone(), operation.content.len() as u32),
        };
        operation.attempts += 1;
        self.operations.insert(attempt, operation);
        out.send(self.name_node, message);
        out.set_timer(Timer::Retry(attempt), RETRY);
    }

    pub fn on_response(&mut self, message: Message, env: &mut Env, out: &mut Out) {
        match message {
            Message::Located(attempt, None, _) => {
                self.finish(attempt, Err(ErrorReply::new(ErrorCode::KeyDoesNotExist, "no such file")), out)
            }
            Message::Located(attempt, Some(file), nodes) => {
                let Some(operation) = self.operations.get_mut(&attempt) else { return };
                let blocks = file.blocks;
                operation.file = Some(file);
                operation.open = (0..).zip(nodes).collect();
                operation.content.retain(|_, _| operation.is_write);
                for index in 0..blocks {
                    self.transfer(attempt, index, env, out);
                }
            }
            Message::Got(attempt, index, None) => self.transfer(attempt, index, env, out),
            Message::Got(attempt, index, data) => self.on_block(attempt, index, data, out),
            Message::Stored(attempt, index) => self.on_block(attempt, index, None, out),
            Message::Committed(attempt) => self.finish(attempt, Ok(KvResponse::WriteOk), out),
            // For the name node.
            _ => {}
        }
    }

    /// Sends a block down its pipeline, or asks the next node for it.
    fn transfer(&mut self, attempt: u64, index: u32, env: &mut Env, out: &mut Out) {
        let Some(Operation { file: Some(file), open, content, .. }) = self.operations.get_mut(&attempt)
        else {
            return;
        };
        let Some(nodes) = open.get_mut(&index).filter(|nodes| !nodes.is_empty()) else { return };
        let block = Block(file.name.clone(), index, file.stamp);
        let node = nodes.swap_remove(attempt as usize % nodes.len());
        let message = match content.get(&index) {
            Some(data) => Message::Put(block, data.clone(), nodes.clone(), Some((self.id, attempt))),
            None => Message::Get(attempt, block),
        };
        self.send(node, message, env, out);
    }

    fn on_block(&mut self, attempt: u64, index: u32, data: Option<Data>, out: &mut Out) {
        let Some(Operation { file: Some(file), open, content, is_write, .. }) =
            self.operations.get_mut(&attempt)
        else {
            return;
        };
        content.extend(data.map(|data| (index, data)));
        if open.remove(&index).is_none() || !open.is_empty() {
            return;
        }
        if *is_write {
            return out.send(self.name_node, Message::Commit(attempt, file.clone()));
        }
        let bytes: Vec<u8> = content.values().flat_map(|data| data.0.iter().copied()).collect();
        let text = String::from_utf8_lossy(&bytes);
        let value = text.parse().unwrap_or_else(|_| Value::from(text));
        self.finish(attempt, Ok(KvResponse::ReadOk { value }), out);
    }

    fn finish(&mut self, attempt: u64, result: Result<KvResponse, ErrorReply>, out: &mut Out) {
        if let Some(operation) = self.operations.remove(&attempt) {
            out.cancel_timer(Timer::Retry(attempt));
            out.reply(operation.handle, result);
        }
    }
}
