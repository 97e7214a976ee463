//! Blocks, their contents, and the files that consist of them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// A block's identifier: its file, its index within the file, and its generation stamp.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Block(pub(crate) Arc<str>, pub(crate) u32, pub(crate) u64);

impl std::fmt::Debug for Block {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "block {} of {} with stamp {}", self.1, self.0, self.2)
    }
}

/// A block's contents and the CRC-32 computed by its writer.
#[derive(Clone, Serialize, Deserialize)]
pub struct Data(pub(crate) Arc<[u8]>, pub(crate) u32);

impl Data {
    pub(crate) fn new(bytes: &[u8]) -> Self {
        Self(bytes.into(), crc32fast::hash(bytes))
    }

    pub(crate) fn is_intact(&self) -> bool {
        crc32fast::hash(&self.0) == self.1
    }
}

impl std::fmt::Debug for Data {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} B", self.0.len())
    }
}

/// One version of a file, as recorded in the name node's edit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct File {
    pub(crate) name: Arc<str>,
    pub(crate) stamp: u64,
    pub(crate) blocks: u32,
}

impl File {
    pub(crate) fn blocks(&self) -> impl Iterator<Item = Block> {
        (0..self.blocks).map(|index| Block(self.name.clone(), index, self.stamp))
    }
}
