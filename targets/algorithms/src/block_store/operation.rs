//! A client read or write in progress.

use std::collections::BTreeMap;

use ordalia_node::{Key, NodeId, RequestHandle};

use crate::block_store::{Data, File};

#[derive(Debug)]
pub(crate) struct Operation {
    pub handle: RequestHandle,
    pub name: Key,
    pub is_write: bool,
    /// The blocks to write, or those that were read.
    pub content: BTreeMap<u32, Data>,
    pub file: Option<File>,
    /// The unfinished blocks, each with the nodes that have not been tried yet.
    pub open: BTreeMap<u32, Vec<NodeId>>,
    pub attempts: u32,
}
