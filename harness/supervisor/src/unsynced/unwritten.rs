//! The data that a failed sync has left only in the page cache.
//!
//! Linux marks dirty pages as clean even if their writeback fails. Reads still return the new contents, and the next sync
//! succeeds without writing them. See Rebello et al., "Can Applications Recover from fsync Failures?" (USENIX ATC 2020).
//!
//! Only the bytes that the node writes again are saved. The kernel would write a whole page, but it may first have evicted the
//! clean page and read its old contents from the disk.

use std::ops::Range;

use super::file::Write;
use crate::caller::Caller;

/// A file descriptor of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Descriptor {
    /// The main thread of the process.
    pub process: Caller,
    pub number: i32,
}

/// The parts of one file that no sync will write.
#[derive(Debug, Default)]
pub(super) struct UnwrittenParts {
    /// The remains of the failed writes, in order.
    parts: Vec<Write>,
}

impl UnwrittenParts {
    pub(super) fn parts(&self) -> &[Write] {
        &self.parts
    }

    /// The memory of these records.
    pub(super) fn bytes(&self) -> usize {
        self.parts.iter().map(|part| size_of::<Write>() + part.replaced.len()).sum()
    }

    pub(super) fn add(&mut self, writes: &[Write]) {
        self.parts.extend_from_slice(writes);
    }

    /// Forgets the bytes at these offsets, because they are written again or cut off.
    pub(super) fn remove(&mut self, offsets: &Range<u64>) {
        for part in std::mem::take(&mut self.parts) {
            let Range { start, end } = part.offsets;
            if end <= offsets.start || offsets.end <= start {
                self.parts.push(part);
                continue;
            }
            let rests = [start..offsets.start, offsets.end..end];
            self.parts.extend(rests.into_iter().filter(|rest| !rest.is_empty()).map(|rest| part.part(rest)));
        }
    }
}
