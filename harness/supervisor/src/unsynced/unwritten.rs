//! The data that a failed sync has left only in the page cache.
//!
//! Linux marks dirty pages as clean even if their writeback fails. Reads still return the new contents, and the next sync
//! succeeds without writing them. See Rebello et al., "Can Applications Recover from fsync Failures?" (USENIX ATC 2020).
//!
//! Only the bytes that the node writes again are saved. The kernel would write a whole page, but it may first have evicted the
//! clean page and read its old contents from the disk.

use std::ops::Range;

use super::file::Write;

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

    pub(super) fn add(&mut self, part: Write) {
        self.parts.push(part);
    }

    /// Turns bytes that were read from the page cache at an offset into those that are on the disk.
    pub(super) fn uncache(&self, offset: u64, bytes: &mut [u8]) {
        for part in self.parts.iter().rev() {
            let shared = part.offsets.start.max(offset)..part.offsets.end.min(offset + bytes.len() as u64);
            if !shared.is_empty() {
                let cached = &mut bytes[(shared.start - offset) as usize..(shared.end - offset) as usize];
                let mut stored = part.part(shared).replaced;
                stored.resize(cached.len(), 0);
                cached.copy_from_slice(&stored);
            }
        }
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
