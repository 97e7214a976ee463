//! The undo log of one file.

use std::fs::{File, Metadata, Permissions};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::PathBuf;

use super::attributes;
use super::disk::{Disk, LostBlockFilter};
use super::image::{Image, MAX_COPIED_BYTES};
use super::synced_parts::SyncedParts;
use super::unwritten::UnwrittenParts;
use crate::caller::Extent;
use crate::data::path_of;
use crate::untraced;

/// The size of the largest pages of any processor. A sync of a part of a file covers whole pages.
const MAX_PAGE_BYTES: u64 = if cfg!(target_arch = "x86_64") { 4096 } else { 1 << 16 };

/// Which changes to a file are undone.
#[derive(Clone, Copy, Debug)]
pub(super) enum UndoScope {
    Everything(Resizes),
    /// The writes from this number on.
    From(u64),
    /// The end of the last write. The random number chooses the sector.
    Torn(u64),
    /// Half of the blocks. The random number chooses them.
    Blocks(u64),
    /// The extensions of the file, but no overwrites.
    Growth,
    /// Only what failed syncs have left unwritten, which the other variants include.
    Unwritten,
}

/// A write that was not synced.
#[derive(Clone, Debug)]
pub(super) struct Write {
    /// The position among all writes of the node.
    pub number: u64,
    pub offsets: Range<u64>,
    pub length_before: u64,
    /// The bytes that it has replaced. There are none beyond `length_before`.
    pub replaced: Vec<u8>,
    /// The shortest length to which the file was truncated afterwards.
    cut_at: u64,
}

impl Write {
    /// The part of this write at some of its offsets.
    pub(super) fn part(&self, offsets: Range<u64>) -> Self {
        let index = |offset: u64| ((offset - self.offsets.start) as usize).min(self.replaced.len());
        let replaced = self.replaced[index(offsets.start)..index(offsets.end)].to_vec();
        Self { offsets, replaced, ..*self }
    }
}

/// A change of the length that was not synced.
#[derive(Debug)]
pub(super) struct Resize {
    /// The number of writes that the log of the file had then.
    writes_before: usize,
    pub length_before: u64,
    /// The bytes that it has cut off.
    pub tail: Vec<u8>,
}

/// Which changes of the length a power loss undoes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Resizes {
    /// Those that no write has followed. So a file that was being replaced in place ends up empty.
    Last,
    /// All of them. So a journal comes back whose truncation was meant to be a commit.
    All,
}

#[derive(Debug)]
pub(super) struct UnsyncedFile {
    /// It is open only for reading, because a program that is open for writing cannot be executed.
    file: File,
    writes: Vec<Write>,
    write_bytes: usize,
    /// The resizes since the last sync of any part of the file, in order.
    resizes: Vec<Resize>,
    resize_bytes: usize,
    /// What was synced after some of these writes.
    synced: SyncedParts,
    /// For a file that was mapped for writing: its contents then, or at a later sync.
    image: Option<Image>,
    /// Whether it was truncated since its last full sync in a way that cannot be undone.
    pub has_kept_truncation: bool,
    pub has_last_sync_failed: bool,
    /// The number of writes that the log had when a sync last failed.
    failed_writes: usize,
    /// Whether the data of a failed sync is treated like other unsynced data, because stores may have replaced it.
    pub has_kept_failure: bool,
    /// What earlier syncs have failed to write.
    unwritten: UnwrittenParts,
    /// Whether it was in the data directory at one of the calls in this log.
    pub is_data: bool,
}

impl UnsyncedFile {
    pub(super) fn new(file: File, is_data: bool) -> Self {
        Self {
            file,
            writes: Vec::new(),
            write_bytes: 0,
            resizes: Vec::new(),
            resize_bytes: 0,
            synced: SyncedParts::default(),
            image: None,
            has_kept_truncation: false,
            has_last_sync_failed: false,
            failed_writes: 0,
            has_kept_failure: false,
            unwritten: UnwrittenParts::default(),
            is_data,
        }
    }

    pub(super) fn metadata(&self) -> io::Result<Metadata> {
        self.file.metadata()
    }

    /// Unlike a `stat`, a seek is not intercepted in the deterministic engine.
    pub(super) fn length(&self) -> io::Result<u64> {
        (&self.file).seek(SeekFrom::End(0))
    }

    /// A path at which the file can be opened while this log exists.
    pub(super) fn path(&self) -> PathBuf {
        path_of(&self.file)
    }

    pub(super) fn has_name(&self) -> bool {
        self.metadata().is_ok_and(|metadata| metadata.nlink() > 0)
    }

    /// The memory of the log.
    pub(super) fn bytes(&self) -> usize {
        let image_bytes = self.image.as_ref().map_or(0, Image::bytes);
        self.write_bytes + self.synced.bytes() + self.resize_bytes + image_bytes + self.unwritten.bytes()
    }

    /// The numbers of the unsynced writes, in order.
    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.writes.iter().map(|write| write.number)
    }

    /// The offsets from the first to the last unsynced byte. `None` if there are no writes, or a mapping hides some of them.
    pub(super) fn written_range(&self) -> Option<Range<u64>> {
        let start = self.writes.iter().map(|write| write.offsets.start).min()?;
        let end = self.writes.iter().map(|write| write.offsets.end).max()?;
        (!self.is_mapped()).then_some(start..end)
    }

    /// The offsets that may hold unsynced bytes, in order and without overlaps.
    pub(super) fn unsynced_ranges(&self) -> Vec<Range<u64>> {
        let writes = self.writes.iter().chain(self.unwritten.parts());
        let mut ranges = Vec::from_iter(writes.map(|write| write.offsets.clone()));
        if self.is_mapped() {
            ranges.push(0..self.length().unwrap_or(0));
        }
        ranges.sort_by_key(|range| range.start);
        ranges.dedup_by(|next, previous| {
            let is_adjacent = next.start <= previous.end;
            if is_adjacent {
                previous.end = previous.end.max(next.end);
            }
            is_adjacent
        });
        ranges
    }

    pub(super) fn is_mapped(&self) -> bool {
        self.image.is_some()
    }

    /// Whether the file may have unsynced changes.
    pub(super) fn has_changes(&self) -> bool {
        self.has_dirty_pages() || !self.resizes.is_empty() || !self.unwritten.parts().is_empty()
    }

    /// Whether a sync may have contents to write.
    pub(super) fn has_dirty_pages(&self) -> bool {
        self.is_mapped() || !self.writes.is_empty()
    }

    /// Whether the file has both grown and been overwritten since its last sync.
    pub(super) fn has_growth_and_overwrite(&self) -> bool {
        let kept = self.length_without_growth();
        self.writes.iter().any(|write| write.offsets.start < kept)
            && self.length().is_ok_and(|length| length > kept)
    }

    /// The shortest length that the file has had before a call in this log, unless a synced part lies beyond it.
    fn length_without_growth(&self) -> u64 {
        let before_writes = self.writes.iter().map(|write| write.length_before);
        let before_resizes = self.resizes.iter().map(|resize| resize.length_before);
        before_writes.chain(before_resizes).min().unwrap_or(u64::MAX).max(self.synced.length)
    }

    /// Whether a failed sync may have left data only in the page cache.
    pub(super) fn has_failed_sync(&self) -> bool {
        self.has_last_sync_failed || !self.unwritten.parts().is_empty()
    }

    /// Excludes the writes so far from all later syncs.
    pub(super) fn note_failed_sync(&mut self) -> io::Result<()> {
        self.has_last_sync_failed = true;
        if self.is_mapped() {
            self.has_kept_failure = true;
            return Ok(());
        }
        let length = self.length()?;
        for write in &self.writes[self.failed_writes..] {
            let offsets = write.offsets.start..write.offsets.end.min(write.cut_at).min(length);
            for gap in self.synced.gaps(write.number, offsets) {
                self.unwritten.add(write.part(gap));
            }
        }
        self.failed_writes = self.writes.len();
        Ok(())
    }

    /// These offsets change in a way that the log does not show, which replaces what a sync has failed to write there.
    pub(super) fn forget_failures(&mut self, offsets: &Range<u64>) {
        self.unwritten.remove(offsets);
    }

    /// Whether the kernel syncs each write to this file.
    pub(super) fn syncs_writes(&self) -> bool {
        attributes::syncs_writes(&self.file)
    }

    /// Keeps what a write is about to replace.
    pub(super) fn note(&mut self, number: u64, length_before: u64, extent: Extent) -> io::Result<()> {
        self.note_length(length_before);
        let start = extent.offset.unwrap_or(length_before);
        let offsets = start..start.saturating_add(extent.length);
        if offsets.is_empty() {
            return Ok(());
        }
        let mut replaced = self.read(start..offsets.end.min(length_before))?;
        self.unwritten.uncache(start, &mut replaced);
        self.unwritten.remove(&offsets);
        self.write_bytes += size_of::<Write>() + replaced.len();
        self.writes.push(Write { number, offsets, length_before, replaced, cut_at: u64::MAX });
        Ok(())
    }

    /// Keeps what a new length is about to cut off.
    pub(super) fn resize(&mut self, length: u64) -> io::Result<()> {
        let length_before = self.length()?;
        self.note_length(length_before);
        if length == length_before {
            return Ok(());
        }
        if length < length_before {
            self.writes.iter_mut().for_each(|write| write.cut_at = write.cut_at.min(length));
        }
        // The order of stores through a mapping is not known, and a part that was synced alone must not be cut off again.
        if self.is_mapped() || !self.synced.is_empty() || self.syncs_writes() {
            self.has_kept_truncation |= length < length_before && !self.syncs_writes();
            return Ok(());
        }
        let tail = self.read(length..length_before)?;
        if tail.len() as u64 != length_before.saturating_sub(length) {
            // Another thread has truncated the file in the meantime.
            self.keep_resizes();
            return Ok(());
        }
        self.resize_bytes += size_of::<Resize>() + tail.len();
        self.resizes.push(Resize { writes_before: self.writes.len(), length_before, tail });
        Ok(())
    }

    fn keep_resizes(&mut self) {
        self.resizes.clear();
        self.resize_bytes = 0;
    }

    /// Takes the image if there is none.
    pub(super) fn map(&mut self) -> io::Result<()> {
        let length = self.length()?;
        self.note_length(length);
        self.keep_resizes();
        if self.image.is_none() {
            self.has_kept_failure = !std::mem::take(&mut self.unwritten).parts().is_empty();
            self.image.insert(Image::default()).update(&self.file, &(0..length))?;
        }
        Ok(())
    }

    /// Takes the pages with these offsets as durable.
    pub(super) fn sync(&mut self, offsets: &Range<u64>) -> io::Result<()> {
        let length = self.length()?;
        self.note_length(length);
        self.keep_resizes();
        self.has_last_sync_failed = false;
        let start = offsets.start - offsets.start % MAX_PAGE_BYTES;
        let end = offsets.end.min(length).next_multiple_of(MAX_PAGE_BYTES).min(length);
        if start == 0 && end == length {
            self.has_kept_truncation = false;
            self.writes.clear();
            self.failed_writes = 0;
            self.write_bytes = 0;
            self.synced = SyncedParts::default();
        } else if let Some(last) = self.writes.last() {
            self.synced.add(&(start..end), last.number);
        }
        match &mut self.image {
            Some(image) => image.update(&self.file, &(start..end)),
            None => Ok(()),
        }
    }

    /// Forgets what is beyond the present length, because a truncation of a mapped or partly synced file stays.
    pub(super) fn note_length(&mut self, length: u64) {
        self.synced.length = self.synced.length.min(length);
        self.unwritten.remove(&(length..u64::MAX));
        if let Some(image) = &mut self.image {
            image.truncate(length);
        }
    }

    fn read(&self, offsets: Range<u64>) -> io::Result<Vec<u8>> {
        let length = offsets.end.saturating_sub(offsets.start);
        if length > MAX_COPIED_BYTES {
            let why = format!("a single call overwrote more than {} MiB of it", MAX_COPIED_BYTES >> 20);
            return Err(io::Error::other(why));
        }
        let mut bytes = vec![0; length as usize];
        // Another thread may have truncated the file in the meantime.
        let found = untraced::read_at(&self.file, &mut bytes, offsets.start)?;
        bytes.truncate(found);
        Ok(bytes)
    }

    /// The node may have made the file read-only.
    fn open_for_writing(&self) -> io::Result<File> {
        let open = || File::options().read(true).write(true).open(self.path());
        open().or_else(|_| {
            let former = self.metadata()?.permissions();
            self.file.set_permissions(Permissions::from_mode(former.mode() | 0o600))?;
            let opened = open();
            self.file.set_permissions(former).and(opened)
        })
    }

    /// Changes the file, and returns the number of bytes that it has lost.
    pub(super) fn undo(&self, undo: UndoScope) -> io::Result<u64> {
        let disk = Disk { file: self.open_for_writing()?, synced: &self.synced };
        let undo_stores = |is_lost: LostBlockFilter<'_>| match &self.image {
            Some(image) => disk.restore_image(image, is_lost),
            None => Ok(0),
        };
        let mut lost = 0;
        match (undo, self.writes.last()) {
            // The order of stores through a mapping is not known.
            (UndoScope::From(_) | UndoScope::Torn(_), None) => lost += undo_stores(&|_| true)?,
            (UndoScope::Everything(resizes), _) => {
                lost += undo_stores(&|_| true)?;
                lost += self.undo_all(&disk, resizes)?;
            }
            (UndoScope::From(first), Some(_)) => lost += self.undo_writes(&disk, first)?,
            (UndoScope::Torn(random), Some(last)) => lost += disk.tear(last, random)?,
            (UndoScope::Blocks(random), _) => {
                let is_lost = |block: u64| {
                    let mut hasher = DefaultHasher::new();
                    (random, block).hash(&mut hasher);
                    hasher.finish().is_multiple_of(2)
                };
                lost += undo_stores(&is_lost)?;
                for write in self.writes.iter().rev() {
                    lost += disk.undo_blocks(write, &is_lost)?;
                }
            }
            (UndoScope::Growth, _) => lost += disk.cut(self.length_without_growth())?,
            (UndoScope::Unwritten, _) => {}
        }
        // No later sync has written these bytes, whichever blocks it has covered.
        let disk = Disk { file: disk.file, synced: &SyncedParts::default() };
        for part in self.unwritten.parts().iter().rev() {
            lost += disk.undo_blocks(part, &|_| true)?;
        }
        Ok(lost)
    }

    /// The length of the last unsynced write, or 0 if there is none.
    pub(super) fn last_write_bytes(&self) -> u64 {
        self.writes.last().map_or(0, |write| write.offsets.end - write.offsets.start)
    }

    /// Undoes all writes and these resizes, the latest first.
    fn undo_all(&self, disk: &Disk<'_>, which: Resizes) -> io::Result<u64> {
        let mut lost = 0;
        let mut resizes = self.resizes.iter().rev().peekable();
        for position in (0..=self.writes.len()).rev() {
            if let Some(write) = self.writes.get(position) {
                lost += disk.undo_from(write, write.offsets.start)?;
            }
            while let Some(resize) = resizes.next_if(|resize| resize.writes_before == position) {
                if which == Resizes::All || position == self.writes.len() {
                    lost += disk.undo_resize(resize)?;
                }
            }
        }
        Ok(lost)
    }

    /// Undoes the writes from a number on, the latest first.
    fn undo_writes(&self, disk: &Disk<'_>, first: u64) -> io::Result<u64> {
        let mut lost = 0;
        for write in self.writes.iter().rev().take_while(|write| write.number >= first) {
            lost += disk.undo_from(write, write.offsets.start)?;
        }
        Ok(lost)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use std::fs;

    use super::*;

    /// The contents after these writes and their undoing. The file has 1,000 ones before, and write n has the byte n + 2.
    fn after(writes: &[Range<u64>], undo: UndoScope) -> Vec<u8> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, [1; 1000]).unwrap();
        let mut log = UnsyncedFile::new(File::open(&file).unwrap(), true);
        for (number, offsets) in (0..).zip(writes) {
            let extent = Extent {
                offset: Some(offsets.start),
                length: offsets.end - offsets.start,
                is_durable: false,
            };
            log.note(number, log.metadata().unwrap().len(), extent).unwrap();
            file.as_file()
                .write_all_at(&vec![number as u8 + 2; extent.length as usize], offsets.start)
                .unwrap();
        }
        log.undo(undo).unwrap();
        fs::read(&file).unwrap()
    }

    /// Each run of equal bytes, with its length.
    fn runs(bytes: &[u8]) -> Vec<(u8, usize)> {
        bytes.chunk_by(|one, next| one == next).map(|run| (run[0], run.len())).collect()
    }

    #[test]
    fn later_writes_are_undone_first() {
        let writes = [900..1100, 950..1200, 5000..5001];
        assert_eq!(runs(&after(&writes, UndoScope::Everything(Resizes::All))), [(1, 1000)]);
        assert_eq!(runs(&after(&writes, UndoScope::From(1))), [(1, 900), (2, 200)]);
    }

    #[test]
    fn a_write_is_torn_only_between_sectors() {
        let torn = |random| runs(&after(&[0..1, 400..1100], UndoScope::Torn(random)));
        assert_eq!(torn(0), [(2, 1), (1, 399), (3, 112), (1, 488)]);
        assert_eq!(torn(1), [(2, 1), (1, 399), (3, 624)]);
        assert_eq!(runs(&after(&[0..1, 1000..1024], UndoScope::Torn(0))), [(2, 1), (1, 999)]);
    }

    #[test]
    fn lost_blocks_keep_the_synced_part_and_have_zeros_after_it() {
        let all = Vec::from_iter(
            (0..20).map(|random| runs(&after(&[1000..3000, 3000..5000], UndoScope::Blocks(random)))),
        );
        assert!(all.iter().all(|runs| runs[0] == (1, 1000)));
        assert!(all.contains(&vec![(1, 1000), (0, 3096), (3, 904)]));
        assert!(all.contains(&vec![(1, 1000), (2, 2000), (3, 1096), (0, 904)]));
    }
}
