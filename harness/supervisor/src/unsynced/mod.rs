//! Tracks what a power loss may undo: everything that a node has written to a file since that file was last
//! synced.
//!
//! This is an undo log. The bytes that a write will replace are saved beforehand, and a sync discards them.
//! Anything that the supervisor does not see or understand therefore stays on disk, and ambiguous cases are
//! resolved by discarding undo records. This never loses data that POSIX considers durable. It could hide a
//! bug, so a power loss lists the files that it could not track. The cost depends on how much is written, not
//! on how much is stored.
//!
//! Files are identified by inode, so renames, hard links and other processes need no special handling. Files
//! outside the data directory are also logged if they could be moved into it, but are modified only after
//! such a move.
//!
//! A disk may persist a length change immediately, or not until the next sync. Each behaviour exposes
//! different bugs, so a node's power losses alternate between them ([`Resizes`]). A file's length is also durable
//! independently of its contents: ext4 and XFS overwrite blocks in place, but record a new length in their journal. A later
//! overwrite can therefore survive an earlier extension ([`DataLossMode::Growth`]).

mod attributes;
mod disk;
mod file;
mod image;
mod names;
mod observed;
mod pinned;
mod power_loss;
mod snapshot;
mod synced_parts;
mod unfollowed;
mod unwritten;
mod writer;

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::io;
use std::ops::{Range, RangeInclusive};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use file::{Resizes, UnsyncedFile};
use names::Names;
use nix::libc;
pub(crate) use pinned::PinnedInode;
pub use power_loss::{DataLossMode, EntryChange, PowerLossReport};
use unfollowed::UnfollowedFiles;
use writer::Writer;

use crate::caller::{Caller, Extent};
use crate::data::{Inode, path_of};
use crate::file_events::FileObserver;
use crate::{DataDirectory, FileChange, Mapping, untraced};

/// The most memory for the log of one node. Beyond it, the oldest data counts as written back.
const MAX_BYTES: usize = 256 << 20;

/// The maximum number of files in a node's log. Beyond this, the oldest data is treated as written back.
const MAX_FILES: usize = 1024;

/// The memory limit for writes to one file outside the data directory. Most such files are logs, which are
/// never synced.
const MAX_OUTSIDE_BYTES: usize = 16 << 20;

const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// The file or directory that a call operates on.
#[derive(Debug)]
pub(crate) struct CallTarget {
    /// A path at which it can be opened while the call waits.
    pub link: PathBuf,
    pub inode: Inode,
    /// False for a directory.
    pub is_file: bool,
    pub length: u64,
    pub allocated_bytes: u64,
    /// Whether it is in the data directory. Otherwise it could be moved there.
    pub is_data: bool,
}

/// A call that makes part of a file durable, and that may not have executed yet.
#[derive(Debug)]
struct PendingSync {
    inode: Inode,
    offsets: Range<u64>,
    /// The lengths of the file afterwards that show that the call has failed.
    failed_lengths: RangeInclusive<u64>,
}

#[derive(Debug)]
pub(crate) struct UnsyncedChanges {
    data: DataDirectory,
    /// The file system of the data. No file can be moved there from another one.
    device: Option<u64>,
    /// The same in the result of an untraced `stat`. `None` if such a call also returns other inode numbers.
    untraced_device: Option<u64>,
    files: BTreeMap<Inode, UnsyncedFile>,
    /// The memory of their logs.
    bytes: usize,
    unfollowed: UnfollowedFiles,
    /// The files with a mapping that `mprotect` could make writable.
    mapped_for_reading: BTreeMap<Inode, PinnedInode>,
    /// The threads whose last call was a write that syncs. Its part of the file is taken as durable when it has returned.
    syncing: HashMap<Caller, PendingSync>,
    /// The number of all writes.
    writes: u64,
    /// The number of writes to the data while the node was ready. A file with its process id proves nothing.
    writes_when_ready: u64,
    pub is_ready: bool,
    /// The process that first wrote each data file. `None` after the first start.
    first_writers: Option<BTreeMap<Inode, Option<Writer>>>,
    unseen: Option<String>,
    names: Option<Names>,
    /// What the next loss of everything does with changes of lengths.
    resizes: Resizes,
    pub observer: FileObserver,
}

fn untraced_device(path: &Path) -> Option<u64> {
    let stat = untraced::stat(path).ok()?;
    (stat.inode == path.metadata().ok()?.ino()).then_some(stat.device)
}

impl UnsyncedChanges {
    pub(crate) fn new(data: &DataDirectory, with_names: bool) -> Self {
        Self {
            data: data.clone(),
            device: data.path().metadata().ok().map(|metadata| metadata.dev()),
            untraced_device: untraced_device(data.path()),
            files: BTreeMap::new(),
            bytes: 0,
            unfollowed: UnfollowedFiles::default(),
            mapped_for_reading: BTreeMap::new(),
            syncing: HashMap::new(),
            writes: 0,
            writes_when_ready: 0,
            is_ready: false,
            first_writers: Some(BTreeMap::new()),
            unseen: None,
            resizes: Resizes::All,
            observer: FileObserver::default(),
            names: with_names.then(|| Names::new(data)),
        }
    }

    /// The file or the directory at a link, if it is in the data directory or could be moved there.
    pub(crate) fn look_up(&self, link: PathBuf) -> io::Result<Option<CallTarget>> {
        let stat = untraced::stat(&link)?;
        let is_file = stat.file_type == libc::S_IFREG;
        if !is_file && stat.file_type != libc::S_IFDIR {
            return Ok(None);
        }
        let inode = match self.device {
            Some(device) if self.untraced_device == Some(stat.device) => Inode { device, number: stat.inode },
            _ => Inode::new(&fs::metadata(&link)?),
        };
        // A known file may have been opened through a hard link from elsewhere.
        let is_known = self.files.get(&inode).is_some_and(|file| file.is_data);
        let is_data = is_known || self.data.holds(&fs::read_link(&link)?);
        let is_followed = is_data || self.device == Some(inode.device);
        let untraced::Stat { length, allocated_bytes, .. } = stat;
        Ok(is_followed.then_some(CallTarget { link, inode, is_file, length, allocated_bytes, is_data }))
    }

    /// Whether a mapping belongs to the data. On some file systems a mapping shows another device than its file, so only the
    /// number of the inode is compared.
    pub(crate) fn is_mapped_data(&self, number: u64) -> bool {
        self.files.iter().any(|(inode, file)| inode.number == number && file.is_data)
            || self.unfollowed.is_mapped(number)
    }

    /// Whether the inode with this number has been mapped through a descriptor that is open for writing.
    pub(crate) fn may_be_mapped_for_writing(&self, number: u64) -> bool {
        self.files.iter().any(|(inode, file)| inode.number == number && file.is_mapped())
            || self.mapped_for_reading.keys().any(|inode| inode.number == number)
            || self.unfollowed.is_mapped(number)
    }

    /// A thread makes another call, so its last one has returned.
    pub(crate) fn note_return(&mut self, caller: Caller) {
        let Some(PendingSync { inode, offsets, failed_lengths }) = self.syncing.remove(&caller) else {
            return;
        };
        self.change(inode, |file| {
            if failed_lengths.contains(&file.length()?) {
                return Ok(());
            }
            file.forget_failures(&offsets);
            file.sync(&offsets)
        });
    }

    /// A write is about to be carried out.
    pub(crate) fn write(&mut self, caller: Caller, target: &CallTarget, extent: Extent) {
        let inode = target.inode;
        let number = self.writes;
        self.writes += 1;
        self.writes_when_ready += u64::from(self.is_ready && target.is_data);
        if target.is_data
            && let Some(writers) = &mut self.first_writers
        {
            writers.entry(inode).or_insert_with(|| Writer::new(caller));
        }
        let has_syncing_threads = self.note_returns_from(inode);
        // One of those writes may have been carried out since the call was inspected.
        let length = untraced::stat(&target.link).map_or(target.length, |stat| stat.length);
        if !extent.is_durable {
            self.open(target, false);
        }
        if extent.is_durable || self.files.get(&inode).is_some_and(UnsyncedFile::syncs_writes) {
            let offsets = match extent.offset {
                Some(offset) if !has_syncing_threads => offset..offset.saturating_add(extent.length),
                // Other writes can come first, and move this one towards the end.
                offset => offset.unwrap_or(target.length)..u64::MAX,
            };
            self.sync_name(target);
            self.begin_syncing(caller, PendingSync { inode, failed_lengths: 0..=offsets.start, offsets });
        } else {
            self.change(inode, |file| file.note(number, length, extent));
        }
    }

    /// A part of a file is about to become zeros, as in a hole.
    pub(crate) fn zero(&mut self, caller: Caller, target: &CallTarget, offsets: &Range<u64>) {
        let inode = target.inode;
        if self.files.get(&inode).is_some_and(UnsyncedFile::is_mapped) {
            let failed_lengths = 0..=offsets.start;
            self.begin_syncing(caller, PendingSync { inode, offsets: offsets.clone(), failed_lengths });
        } else {
            let length = offsets.end - offsets.start;
            self.write(caller, target, Extent { offset: Some(offsets.start), length, is_durable: false });
        }
    }

    /// A part of a file is about to be cut out or inserted. That is never undone, and neither is what came before.
    pub(crate) fn shift(&mut self, caller: Caller, target: &CallTarget) {
        let failed_lengths = target.length..=target.length;
        self.begin_syncing(caller, PendingSync { inode: target.inode, offsets: WHOLE_FILE, failed_lengths });
    }

    /// A file is about to get a new length.
    pub(crate) fn resize(&mut self, target: &CallTarget, length: u64) {
        if !target.is_data || !target.is_file {
            return;
        }
        if length < target.length {
            self.observe(target, FileChange::Truncate(length));
        }
        self.note_returns_from(target.inode);
        if length != target.length {
            self.open(target, false);
        }
        self.change(target.inode, |file| file.resize(length));
    }

    /// A file may be about to grow. A truncation can be seen only until then, because it has many ways.
    pub(crate) fn note_lengths(&mut self) {
        let concerned = self.files.iter().filter(|(_, file)| file.is_mapped() || file.has_failed_sync());
        for inode in Vec::from_iter(concerned.map(|(inode, _)| *inode)) {
            self.change(inode, |file| file.length().map(|length| file.note_length(length)));
        }
    }

    /// A file is about to be mapped for writing.
    pub(crate) fn map(&mut self, target: &CallTarget) {
        self.note_returns_from(target.inode);
        self.open(target, true);
        self.change(target.inode, UnsyncedFile::map);
    }

    /// A file that is open for writing is about to be mapped only for reading.
    pub(crate) fn map_for_reading(&mut self, target: &CallTarget) {
        self.mapped_for_reading.retain(|_, pinned| pinned.has_name());
        if let Ok(pinned) = PinnedInode::new(&target.link) {
            self.mapped_for_reading.insert(pinned.inode, pinned);
        }
    }

    /// Whether [`UnsyncedChanges::make_writable`] could have something to do.
    pub(crate) fn has_mappings_for_reading(&self) -> bool {
        !self.mapped_for_reading.is_empty()
    }

    /// A mapping of the inode with this number is about to become writable.
    pub(crate) fn make_writable(&mut self, number: u64) -> io::Result<()> {
        let inode = self.mapped_for_reading.keys().copied().find(|inode| inode.number == number);
        if let Some(pinned) = inode.and_then(|inode| self.mapped_for_reading.remove(&inode))
            && let Some(target) = self.look_up(path_of(&pinned.handle))?
        {
            self.map(&target);
        }
        Ok(())
    }

    /// A file or a directory is about to be synced.
    pub(crate) fn sync(&mut self, target: &CallTarget) {
        let inode = target.inode;
        if target.is_file {
            // A synchronous write that has returned may have replaced what a sync has failed to write.
            self.note_returns_from(inode);
            self.unfollowed.sync(inode);
            self.sync_file(inode, &WHOLE_FILE);
        } else if let Some(names) = &mut self.names {
            if target.is_data {
                names.sync(&target.link, inode);
            } else {
                names.sync_outside(&self.data, &target.link, inode);
            }
        }
        self.sync_name(target);
    }

    fn sync_name(&mut self, target: &CallTarget) {
        if let Some(names) = &mut self.names {
            names.sync_own_name(&self.data, &target.link, target.inode);
        }
    }

    /// A part of a mapped file is about to be synced.
    pub(crate) fn sync_mapping(&mut self, mapping: &Mapping, offsets: &Range<u64>) {
        for inode in Vec::from_iter(self.files.keys().copied().filter(|inode| inode.number == mapping.inode))
        {
            self.change(inode, |file| {
                // The description behind a mapping is not known, so this call cannot report an earlier error.
                file.forget_failures(offsets);
                file.sync(offsets)
            });
        }
        if let Some(names) = &mut self.names
            && let Ok(pinned) = PinnedInode::new(Path::new(&mapping.path))
        {
            names.sync_own_name(&self.data, &path_of(&pinned.handle), pinned.inode);
        }
    }

    /// The numbers of the data files that may have unsynced contents.
    pub(crate) fn dirty_data(&self) -> Vec<u64> {
        let dirty = self.files.iter().filter(|(_, file)| file.is_data && file.has_dirty_pages());
        dirty.map(|(inode, _)| inode.number).collect()
    }

    /// Whether one of the inodes with these numbers may have unsynced contents.
    pub(crate) fn has_data_in(&self, numbers: &[u64]) -> bool {
        self.files.iter().any(|(inode, file)| numbers.contains(&inode.number) && file.has_dirty_pages())
    }

    /// Whether a loss of this file's growth would keep an unsynced overwrite.
    pub(crate) fn has_growth_and_overwrite(&self, inode: Inode) -> bool {
        self.files.get(&inode).is_some_and(UnsyncedFile::has_growth_and_overwrite)
    }

    /// A sync of the inodes with these numbers fails. Returns the numbers of those whose data no later sync will write.
    pub(crate) fn note_failed_sync(&mut self, numbers: &[u64]) -> Vec<u64> {
        let mut failed =
            Vec::from_iter(self.files.keys().copied().filter(|inode| numbers.contains(&inode.number)));
        for inode in &failed {
            self.note_returns_from(*inode);
            self.change(*inode, UnsyncedFile::note_failed_sync);
        }
        failed.retain(|inode| self.files.get(inode).is_some_and(|file| !file.is_mapped()));
        failed.iter().map(|inode| inode.number).collect()
    }

    /// Whether a failed sync may have left data only in the page cache.
    pub(crate) fn has_failed_syncs(&self) -> bool {
        self.files.values().any(UnsyncedFile::has_failed_sync)
    }

    /// A call is about to be carried out that may make anything durable.
    pub(crate) fn sync_unseen(&mut self, why: &io::Error) {
        self.files.clear();
        self.bytes = 0;
        self.unseen = Some(why.to_string());
        self.sync_all();
    }

    /// See [`Supervisor::end_first_start`](crate::Supervisor::end_first_start).
    pub(crate) fn end_first_start(&mut self) {
        let mut writers = self.first_writers.take().unwrap_or_default();
        writers.retain(|_, writer| writer.as_ref().is_some_and(Writer::is_server));
        self.sync_all_except(&Vec::from_iter(writers.into_keys()));
    }

    /// Takes the present contents of all files as durable, even those that a sync has failed to write.
    pub(crate) fn declare_durable(&mut self) {
        for inode in Vec::from_iter(self.files.keys().copied()) {
            self.change(inode, |file| {
                file.forget_failures(&WHOLE_FILE);
                Ok(())
            });
        }
        self.sync_all();
    }

    /// All files are about to be synced.
    pub(crate) fn sync_all(&mut self) {
        self.sync_all_except(&[]);
    }

    fn sync_all_except(&mut self, unsynced: &[Inode]) {
        for inode in Vec::from_iter(self.files.keys().copied()) {
            if !unsynced.contains(&inode) {
                self.sync_file(inode, &WHOLE_FILE);
            }
        }
        self.unfollowed.sync_all();
        if let Some(names) = &mut self.names {
            *names = Names::new(&self.data);
        }
    }

    /// Notes which of the threads that sync a part of a file have returned. True if some may not have.
    fn note_returns_from(&mut self, inode: Inode) -> bool {
        let of_file = self.syncing.iter().filter(|(_, syncing)| syncing.inode == inode);
        let mut has_syncing_threads = false;
        for caller in Vec::from_iter(of_file.map(|(caller, _)| *caller)) {
            if caller.may_be_writing() {
                has_syncing_threads = true;
            } else {
                self.note_return(caller);
            }
        }
        has_syncing_threads
    }

    fn begin_syncing(&mut self, caller: Caller, syncing: PendingSync) {
        // Threads that share a descriptor can overtake each other, so the earlier calls may end up further back too.
        for earlier in self.syncing.values_mut().filter(|earlier| earlier.inode == syncing.inode) {
            earlier.offsets.end = u64::MAX;
        }
        self.syncing.insert(caller, syncing);
    }

    fn sync_file(&mut self, inode: Inode, offsets: &Range<u64>) {
        self.change(inode, |file| file.sync(offsets));
    }

    /// Gives a file an empty log if it has none.
    fn open(&mut self, target: &CallTarget, is_mapped: bool) {
        if let Some(file) = self.files.get_mut(&target.inode) {
            file.is_data |= target.is_data;
            return;
        }
        match untraced::open(&target.link) {
            Ok(file) => {
                self.files.insert(target.inode, UnsyncedFile::new(file, target.is_data));
            }
            Err(error) => self.unfollowed.add(&target.link, is_mapped, format!("it cannot be read: {error}")),
        }
    }

    /// Changes the log of a file, if it has one. If that fails, the file is no longer followed.
    fn change(&mut self, inode: Inode, change: impl FnOnce(&mut UnsyncedFile) -> io::Result<()>) {
        let Some(mut file) = self.take(inode) else { return };
        if let Err(error) = change(&mut file) {
            self.unfollowed.add(&file.path(), file.is_mapped(), error.to_string());
            return;
        }
        let is_long_log = !file.is_data && !file.is_mapped() && file.bytes() > MAX_OUTSIDE_BYTES;
        if file.has_changes() && !is_long_log {
            self.bytes += file.bytes();
            self.files.insert(inode, file);
        }
        while self.bytes > MAX_BYTES || self.files.len() > MAX_FILES {
            self.make_room();
        }
    }

    /// Drops the log of the file that was written longest ago. A later write begins a new log, but a later store does not.
    /// So mapped files go only if they take more than half of the room.
    fn make_room(&mut self) {
        let mapped = Vec::from_iter(self.files.values().filter(|file| file.is_mapped()));
        let mapped_bytes: usize = mapped.iter().map(|file| file.bytes()).sum();
        let drops_mapped = mapped.len() > MAX_FILES / 2 || mapped_bytes > MAX_BYTES / 2;
        let candidates = self.files.iter().filter(|(_, file)| file.is_mapped() == drops_mapped);
        let oldest = candidates.min_by_key(|(_, file)| (file.has_name(), file.writes().next_back()));
        if let Some(inode) = oldest.map(|(inode, _)| *inode)
            && let Some(file) = self.take(inode)
            && file.is_mapped()
        {
            self.unfollowed.add(&file.path(), true, "there are too many mapped files to track".to_owned());
        }
    }

    fn take(&mut self, inode: Inode) -> Option<UnsyncedFile> {
        let file = self.files.remove(&inode)?;
        self.bytes -= file.bytes();
        Some(file)
    }
}
