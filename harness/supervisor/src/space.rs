//! The space that files already own, which a full disk cannot deny them; see `posix_fallocate(3)`.
//!
//! The file system is asked about written blocks. It reports a range that was only reserved as a hole, so the reservations are
//! tracked here.

use std::collections::BTreeMap;
use std::ops::Range;

use rustix::fs::{SeekFrom, seek};

use crate::data::Inode;
use crate::unsynced::{CallTarget, PinnedInode};
use crate::untraced;

#[derive(Debug, Default)]
pub(crate) struct Reservations(BTreeMap<Inode, Reserved>);

#[derive(Debug)]
struct Reserved {
    pinned: PinnedInode,
    /// No two of them overlap.
    ranges: Vec<Range<u64>>,
}

impl Reservations {
    pub(crate) fn reserve(&mut self, file: &CallTarget, offsets: Range<u64>) {
        if !self.0.contains_key(&file.inode) {
            self.0.retain(|_, reserved| reserved.pinned.has_name());
            // If the link is gone, its thread was killed before the call was carried out.
            let Ok(pinned) = PinnedInode::new(&file.link) else { return };
            self.0.insert(file.inode, Reserved { pinned, ranges: Vec::new() });
        }
        self.release(file, &offsets);
        let Some(Reserved { ranges, .. }) = self.0.get_mut(&file.inode) else { return };
        match ranges.last_mut() {
            Some(last) if last.end == offsets.start => last.end = offsets.end,
            _ => ranges.push(offsets),
        }
    }

    /// A truncation or a hole frees these offsets.
    pub(crate) fn release(&mut self, file: &CallTarget, offsets: &Range<u64>) {
        if let Some(reserved) = self.0.get_mut(&file.inode) {
            reserved.ranges = without(&reserved.ranges, offsets);
        }
    }

    /// Whether a file needs no further space for these offsets.
    pub(crate) fn cover(&self, file: &CallTarget, offsets: Range<u64>) -> bool {
        let reserved = self.0.get(&file.inode).into_iter().flat_map(|reserved| &reserved.ranges);
        let rest = reserved.fold(vec![offsets], |rest, range| without(&rest, range));
        rest.iter().all(|offsets| is_allocated(file, offsets))
    }
}

/// Whether a file has blocks at these offsets. One that is not sparse may have reserved them before it was supervised.
fn is_allocated(file: &CallTarget, offsets: &Range<u64>) -> bool {
    let next_hole = || seek(untraced::open(&file.link).ok()?, SeekFrom::Hole(offsets.start)).ok();
    offsets.end <= file.length
        && (file.allocated_bytes >= file.length || next_hole().is_none_or(|hole| hole >= offsets.end))
}

fn without(ranges: &[Range<u64>], removed: &Range<u64>) -> Vec<Range<u64>> {
    let rests = |range: &Range<u64>| {
        [range.start..range.end.min(removed.start), range.start.max(removed.end)..range.end]
    };
    ranges.iter().flat_map(rests).filter(|rest| !rest.is_empty()).collect()
}
