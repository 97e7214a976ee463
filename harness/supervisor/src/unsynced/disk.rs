//! The changes with which a power loss undoes writes in one file.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use super::file::{Resize, Write};
use super::image::{Image, pieces_with_data};
use super::synced_parts::{BLOCK, SyncedParts};

/// Disks write so many bytes atomically, and systems rely on that.
const SECTOR: u64 = 512;

/// Returns whether the block with a given number is lost.
pub(super) type LostBlockFilter<'a> = &'a dyn Fn(u64) -> bool;

/// A file that is open for writing. Undoing a write never makes it grow, so a truncation after that write stays. All methods
/// return the number of bytes that they have changed or removed.
pub(super) struct Disk<'a> {
    pub file: File,
    pub synced: &'a SyncedParts,
}

impl Disk<'_> {
    /// Undoes the stores through a mapping in the blocks that are lost.
    pub(super) fn restore_image(&self, image: &Image, is_lost: LostBlockFilter<'_>) -> io::Result<u64> {
        let mut changed = 0;
        for piece in pieces_with_data(&self.file, &(0..self.length()?))? {
            changed += self.restore_blocks(image.piece(&piece), piece.start, is_lost)?;
        }
        Ok(changed)
    }

    /// Undoes a change of the length. This does nothing if the call has failed, or if its thread was killed first.
    pub(super) fn undo_resize(&self, resize: &Resize) -> io::Result<u64> {
        let length = self.length()?;
        self.file.write_all_at(&resize.tail, resize.length_before - resize.tail.len() as u64)?;
        self.file.set_len(resize.length_before)?;
        Ok(length.abs_diff(resize.length_before))
    }

    /// Cuts off what lies beyond a length.
    pub(super) fn cut(&self, length: u64) -> io::Result<u64> {
        let excess = self.length()?.saturating_sub(length);
        if excess > 0 {
            self.file.set_len(length)?;
        }
        Ok(excess)
    }

    /// Undoes a write from an offset on.
    pub(super) fn undo_from(&self, write: &Write, from: u64) -> io::Result<u64> {
        let length = self.length()?;
        let has_appended = write.offsets.end > write.length_before;
        // An append is cut off, but not so far that a synced part behind it would be lost.
        let former_length =
            if from == write.offsets.start { write.length_before } else { write.length_before.max(from) };
        let kept = if has_appended { former_length.max(self.synced.length).min(length) } else { length };
        let changed = self.undo_part(write, &(from..write.offsets.end.min(kept)), &|_| true)?;
        if kept < length {
            self.file.set_len(kept)?;
        }
        Ok(changed + length.min(write.offsets.end).saturating_sub(kept))
    }

    /// Undoes the end of a write. A write within one sector is lost as a whole.
    pub(super) fn tear(&self, write: &Write, random: u64) -> io::Result<u64> {
        let first = write.offsets.start / SECTOR + 1;
        let end = write.offsets.end.min(self.length()?).div_ceil(SECTOR);
        let boundary = random.checked_rem(end.saturating_sub(first)).map(|later| (first + later) * SECTOR);
        self.undo_from(write, boundary.unwrap_or(write.offsets.start))
    }

    /// Undoes a write in the blocks that are lost. The length of the file stays.
    pub(super) fn undo_blocks(&self, write: &Write, is_lost: LostBlockFilter<'_>) -> io::Result<u64> {
        let end = write.offsets.end.min(self.length()?);
        self.undo_part(write, &(write.offsets.start..end), is_lost)
    }

    /// Puts back what a write has replaced at some of its offsets. Where it has appended, these are zeros.
    fn undo_part(
        &self,
        write: &Write,
        offsets: &Range<u64>,
        is_lost: LostBlockFilter<'_>,
    ) -> io::Result<u64> {
        let is_undone = |block| is_lost(block) && !self.synced.covers(write.number, block);
        let replaced =
            write.replaced.get((offsets.start - write.offsets.start) as usize..).unwrap_or_default();
        let mut changed = self.restore_blocks(replaced, offsets.start, &is_undone)?;
        let mut position = offsets.start + replaced.len() as u64;
        while position < offsets.end {
            let length = BLOCK.min(offsets.end - position);
            changed += self.restore_blocks(&[0; BLOCK as usize][..length as usize], position, &is_undone)?;
            position += length;
        }
        Ok(changed)
    }

    /// Puts former bytes back at an offset, in the blocks that are lost.
    fn restore_blocks(
        &self,
        mut former: &[u8],
        mut offset: u64,
        is_lost: LostBlockFilter<'_>,
    ) -> io::Result<u64> {
        former = &former[..former.len().min(self.length()?.saturating_sub(offset) as usize)];
        let mut changed = 0;
        let mut buffer = [0; BLOCK as usize];
        while !former.is_empty() {
            let (part, rest) = former.split_at(former.len().min((BLOCK - offset % BLOCK) as usize));
            let present = &mut buffer[..part.len()];
            self.file.read_exact_at(present, offset)?;
            if present != part && is_lost(offset / BLOCK) {
                changed += present.iter().zip(part).filter(|(now, before)| now != before).count() as u64;
                self.file.write_all_at(part, offset)?;
            }
            former = rest;
            offset += part.len() as u64;
        }
        Ok(changed)
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }
}
