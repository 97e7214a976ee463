//! The parts of a file that were synced without the rest: by `msync`, or by a write with `O_DSYNC`.

use std::collections::BTreeMap;
use std::ops::Range;

/// The kernel writes back so many bytes together.
pub(super) const BLOCK: u64 = 4096;

/// What the undoing of earlier writes must spare.
#[derive(Debug, Default)]
pub(super) struct SyncedParts {
    /// For each synced block, the number of the last write to the file before that sync.
    blocks: BTreeMap<u64, u64>,
    /// The file's minimum length after a power loss, because synced data must remain readable.
    pub length: u64,
}

impl SyncedParts {
    /// Notes that these offsets are durable with all writes up to this number.
    pub(super) fn add(&mut self, offsets: &Range<u64>, last_write: u64) {
        if offsets.is_empty() {
            return;
        }
        for block in offsets.start / BLOCK..offsets.end.div_ceil(BLOCK) {
            self.blocks.insert(block, last_write);
        }
        self.length = self.length.max(offsets.end);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Whether a block was synced after the write with this number.
    pub(super) fn covers(&self, write: u64, block: u64) -> bool {
        self.blocks.get(&block).is_some_and(|last_write| write <= *last_write)
    }

    /// The parts of these offsets that were not synced after the write with this number.
    pub(super) fn gaps(&self, write: u64, offsets: Range<u64>) -> Vec<Range<u64>> {
        let mut gaps = Vec::new();
        let mut start = offsets.start;
        for (block, _) in
            self.blocks.range(start / BLOCK..).take_while(|(block, _)| **block * BLOCK < offsets.end)
        {
            if self.covers(write, *block) {
                gaps.push(start..block * BLOCK);
                start = (block + 1) * BLOCK;
            }
        }
        gaps.push(start..offsets.end);
        gaps.retain(|gap| !gap.is_empty());
        gaps
    }

    /// The memory of these notes.
    pub(super) fn bytes(&self) -> usize {
        self.blocks.len() * size_of::<(u64, u64)>()
    }
}
