//! A read or a write that a client has begun.

use std::collections::BTreeMap;

use ordalia_node::{Key, NodeId, Ticket};

use crate::block_store::{Data, File};

#[derive(Debug)]
pub(crate) struct Operation {
    pub ticket: Ticket,
    pub name: Key,
    pub is_write: bool,
    /// The blocks to write, or those that were read.
    pub content: BTreeMap<u32, Data>,
    pub file: Option<File>,
    /// The blocks that are not done, each with the nodes that are left to ask.
    pub open: BTreeMap<u32, Vec<NodeId>>,
    pub attempts: u32,
}
