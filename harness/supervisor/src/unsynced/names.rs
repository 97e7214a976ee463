//! The names that a power loss may undo. POSIX makes a creation, a rename or a removal durable only with a sync of its directory.
//!
//! Each sync of a directory lists it. The durable tree consists of the listings that can be reached from the top. A file that
//! has a place in that tree goes back there, and one that has none is removed. A file that was replaced or removed comes back.
//!
//! # A sync of a file also saves a new name
//! ext4, XFS and btrfs all make the name of a new file or directory durable when that is synced, together with the new directories
//! above it. The same holds for a rename to a free name. It does not hold for a rename over another file: ext4 keeps the old one
//! after an `fdatasync` of an overwrite, and without a journal after any sync. See `ext4_sync_parent` in `fs/ext4/fsync.c`.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::os::unix::fs::{DirEntryExt, MetadataExt, chown};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::attributes;
use super::pinned::PinnedInode;
use super::power_loss::EntryChange;
use super::snapshot::Snapshot;
use crate::DataDirectory;
use crate::data::{Entry, Inode, path_of};

/// Where entries wait while they change places.
const WAITING_ROOM: &str = ".ordalia-renames";

/// A directory that changes during so many attempts to list it is given up.
const MAX_ATTEMPTS: usize = 8;

/// After so many single names, a directory counts as written back. That releases the files that were removed meanwhile.
const MAX_ADDED_NAMES: usize = 256;

#[derive(Debug)]
struct Listing {
    directory: PinnedInode,
    entries: BTreeMap<OsString, PinnedInode>,
    /// The number of entries that were added since the directory was listed.
    added: usize,
}

/// The directory changes that a power loss has undone.
#[derive(Debug, Default)]
pub(super) struct UndoneNameChanges {
    /// The number of creations, renames and removals that were undone.
    pub count: usize,
    /// The paths of those changes. The contents of a directory that has come back are not listed.
    pub changes: BTreeMap<PathBuf, EntryChange>,
    /// The paths at which another entry has taken the durable place of a directory. That is never undone.
    pub replaced_directories: Vec<PathBuf>,
}

/// A place in the tree: a directory, and a name in it.
type Place<'a> = (Inode, &'a OsStr);

#[derive(Debug)]
pub(super) struct Names {
    /// The time at which all names were durable.
    since: SystemTime,
    listings: HashMap<Inode, Listing>,
    /// What has left a directory that was synced afterwards. Its old name is gone for good, so it keeps its new one.
    moved: Vec<PinnedInode>,
    /// Why a directory could not be listed. Then all names stay.
    pub doubt: Option<String>,
}

impl Listing {
    /// A listing can miss an entry that is renamed meanwhile, so it counts only if the next one is the same.
    fn new(directory: &Path, former: Option<&Self>) -> io::Result<Self> {
        let mut outcome = Err(io::Error::other("it keeps changing"));
        for _ in 0..MAX_ATTEMPTS {
            let first = list(directory)?;
            match hold_all(directory, &first, former) {
                Ok(entries) if list(directory)? == first => {
                    return Ok(Self { directory: PinnedInode::new(directory)?, entries, added: 0 });
                }
                Ok(_) => {}
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }
}

/// The names in a directory, each with the number of its inode.
fn list(directory: &Path) -> io::Result<Vec<(OsString, u64)>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        names.push((entry.file_name(), entry.ino()));
    }
    Ok(names)
}

/// Holds these entries of a directory. Only those are opened that have changed since its former listing.
fn hold_all(
    directory: &Path,
    names: &[(OsString, u64)],
    former: Option<&Listing>,
) -> io::Result<BTreeMap<OsString, PinnedInode>> {
    let mut entries = Vec::new();
    for (name, number) in names {
        let pinned = match former.and_then(|former| former.entries.get(name)) {
            Some(pinned) if pinned.inode.number == *number => pinned.clone(),
            _ => PinnedInode::from_entry(&directory.join(name))?,
        };
        entries.push((name.clone(), pinned));
    }
    Ok(BTreeMap::from_iter(entries))
}

impl Names {
    /// The names of a directory in which all are durable.
    pub(super) fn new(data: &DataDirectory) -> Self {
        let mut names =
            Self { since: SystemTime::now(), listings: HashMap::new(), moved: Vec::new(), doubt: None };
        let mut directories = Vec::from_iter(PinnedInode::new(data.path()));
        names.doubt = directories.is_empty().then(|| "it cannot be opened".to_owned());
        while let Some(PinnedInode { inode, handle }) = directories.pop() {
            match Listing::new(&path_of(&handle), None) {
                Ok(listing) => drop(names.listings.insert(inode, listing)),
                Err(error) => names.doubt = Some(error.to_string()),
            }
            let entries = names.listings.get(&inode).into_iter().flat_map(|listing| listing.entries.values());
            let inner =
                entries.filter(|pinned| pinned.handle.metadata().is_ok_and(|metadata| metadata.is_dir()));
            directories.extend(inner.cloned());
        }
        names
    }

    /// A directory of the data is about to be synced.
    pub(super) fn sync(&mut self, directory: &Path, inode: Inode) {
        // If the path is gone, the thread was killed in its sync.
        if let Err(error) = self.list_again(directory, inode)
            && directory.exists()
        {
            self.doubt = Some(error.to_string());
        }
    }

    /// A directory is about to be synced that may be moved into the data later.
    pub(super) fn sync_outside(&mut self, data: &DataDirectory, link: &Path, inode: Inode) {
        // Those above the data cannot be moved there, and may be large.
        if fs::read_link(link).is_ok_and(|path| !data.path().starts_with(path)) {
            // A directory that others change all the time is not one that the node will move.
            let _ = self.list_again(link, inode);
        }
    }

    /// The file or the directory at a link is about to be synced.
    pub(super) fn sync_own_name(&mut self, data: &DataDirectory, link: &Path, inode: Inode) {
        if fs::read_link(link).and_then(|path| self.add_name(data, &path, inode, false)).is_err()
            && let Ok(pinned) = PinnedInode::new(link)
        {
            self.keep(pinned);
        }
    }

    /// Lets an inode keep whichever name it has at a power loss.
    fn keep(&mut self, pinned: PinnedInode) {
        if pinned.has_name() && self.moved.iter().all(|moved| moved.inode != pinned.inode) {
            self.moved.retain(PinnedInode::has_name);
            self.moved.push(pinned);
        }
    }

    /// Makes a path durable as the name of an inode. Unless `is_forced`, a rename over another file stays unsynced. Fails if the
    /// inode is not at that path.
    fn add_name(
        &mut self,
        data: &DataDirectory,
        path: &Path,
        inode: Inode,
        is_forced: bool,
    ) -> io::Result<()> {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return Ok(()) };
        if data.path().starts_with(parent) && parent != data.path() {
            return Ok(());
        }
        let metadata = parent.metadata()?;
        let directory = Inode::new(&metadata);
        let former = self.listings.get(&directory).and_then(|listing| listing.entries.get(name)).cloned();
        // An old directory that is moved into the data keeps all of its names anyway.
        let is_followed = data.holds(parent) || metadata.created().is_ok_and(|created| created >= self.since);
        if former.as_ref().is_some_and(|former| former.inode == inode) || !is_followed {
            return Ok(());
        }
        let is_known = self.is_listed(inode);
        if is_known && !is_forced && former.as_ref().is_some_and(|former| !former.has_name()) {
            return Ok(());
        }
        let pinned = PinnedInode::from_entry(path)?;
        if pinned.inode != inode {
            return Err(io::ErrorKind::NotFound.into());
        }
        if is_known {
            self.remove_old_names(&HashSet::from([inode]));
        }
        match self.listings.get_mut(&directory).filter(|listing| listing.added < MAX_ADDED_NAMES) {
            Some(listing) => {
                listing.entries.insert(name.to_owned(), pinned);
                listing.added += 1;
            }
            None => self.list_again(&path_of(&PinnedInode::new(parent)?.handle), directory)?,
        }
        // What had this name before has made room, so its own rename is durable too.
        if let Some(former) = former.filter(PinnedInode::has_name)
            && former.last_path().and_then(|path| self.add_name(data, &path, former.inode, true)).is_err()
        {
            self.keep(former);
        }
        if self.is_listed(directory) { Ok(()) } else { self.add_name(data, parent, directory, true) }
    }

    fn is_listed(&self, inode: Inode) -> bool {
        self.listings
            .values()
            .flat_map(|listing| listing.entries.values())
            .any(|pinned| pinned.inode == inode)
    }

    /// Removes the entries from which these inodes have been moved.
    fn remove_old_names(&mut self, inodes: &HashSet<Inode>) {
        for Listing { directory, entries, .. } in self.listings.values_mut() {
            entries.retain(|name, pinned| {
                let present = || path_of(&directory.handle).join(name).symlink_metadata();
                !inodes.contains(&pinned.inode)
                    || present().is_ok_and(|found| Inode::new(&found) == pinned.inode)
            });
        }
    }

    fn list_again(&mut self, directory: &Path, inode: Inode) -> io::Result<()> {
        // A node's descriptor belongs to its mount namespace, and nothing could be renamed from ours into that directory.
        let own = fs::read_link(directory)
            .and_then(|path| PinnedInode::new(&path))
            .ok()
            .filter(|own| own.inode == inode);
        let directory = own.as_ref().map_or(directory.to_owned(), |own| path_of(&own.handle));
        let listing = Listing::new(&directory, self.listings.get(&inode))?;
        let staying: HashSet<Inode> = listing.entries.values().map(|pinned| pinned.inode).collect();
        let former = self.listings.remove(&inode);
        let mut arrived = staying.clone();
        for pinned in former.iter().flat_map(|former| former.entries.values()) {
            arrived.remove(&pinned.inode);
        }
        if !arrived.is_empty() {
            self.remove_old_names(&arrived);
        }
        self.listings.insert(inode, listing);
        let Some(former) = former else { return Ok(()) };
        self.moved.extend(former.entries.into_values().filter(|pinned| !staying.contains(&pinned.inode)));
        self.moved.retain(PinnedInode::has_name);
        self.listings.retain(|_, listing| listing.directory.has_name());
        Ok(())
    }

    /// Lists the directories whose names are durable although no sync was seen: those that the kernel syncs by itself, and old
    /// ones that were moved here.
    fn sync_implicitly(&mut self, data: &DataDirectory, top: Inode, entries: &[Entry]) {
        if attributes::syncs_names(data.path()) {
            self.sync(data.path(), top);
        }
        for entry in entries.iter().filter(|entry| entry.metadata.is_dir()) {
            let inode = Inode::new(&entry.metadata);
            let path = data.path().join(&entry.path);
            let is_old = entry.metadata.created().is_ok_and(|created| created < self.since);
            if is_old && !self.listings.contains_key(&inode) || attributes::syncs_names(&path) {
                self.sync(&path, inode);
            }
        }
    }

    /// Maps each place in the durable tree to its inode. The walk starts at `top` and at each directory in `kept`.
    fn tree(&self, top: Inode, kept: &HashSet<Inode>) -> BTreeMap<Place<'_>, &PinnedInode> {
        let mut tree = BTreeMap::new();
        let mut seen = HashSet::new();
        let mut directories = Vec::from_iter(kept.iter().copied().chain([top]));
        while let Some(directory) = directories.pop() {
            let Some(listing) = self.listings.get(&directory) else { continue };
            if !seen.insert(directory) {
                continue;
            }
            for (name, pinned) in &listing.entries {
                tree.insert((directory, name.as_os_str()), pinned);
                directories.push(pinned.inode);
            }
        }
        tree
    }

    /// Undoes the changes of names that are not durable. `entries` are the present ones, and those that lose their place are
    /// added to `displaced`.
    pub(super) fn undo(
        &mut self,
        data: &DataDirectory,
        entries: &[Entry],
        displaced: &mut Snapshot<'_>,
    ) -> io::Result<UndoneNameChanges> {
        let top = Inode::new(&data.path().metadata()?);
        self.sync_implicitly(data, top, entries);
        if let Some(why) = &self.doubt {
            return Err(io::Error::other(format!(
                "no directory entries were rolled back, because a directory could not be listed: {why}"
            )));
        }
        let room = data.path().join(WAITING_ROOM);
        let plan = Plan::settled(self, top, entries);
        fs::create_dir(&room)?;
        let mut returning = Vec::new();
        let mut vacated = Vec::new();
        let mut changes = BTreeMap::new();
        // The contents of a directory go first, so that their paths are still right.
        for (number, entry) in entries.iter().enumerate().rev() {
            let path = data.path().join(&entry.path);
            let waiting = room.join(number.to_string());
            let fate = plan.fate(entry);
            if !matches!(fate, Fate::Stays) {
                displaced.add_entry(entry);
            }
            match fate {
                Fate::Stays => continue,
                Fate::Returns(home) => {
                    fs::rename(path, &waiting).map(|()| returning.push((waiting, home)))?
                }
                Fate::Vanishes if !entry.metadata.is_dir() => fs::remove_file(path)?,
                // It stays if something in it does.
                Fate::Vanishes if fs::remove_dir(path).is_err() => continue,
                Fate::Vanishes => {}
            }
            vacated.push(place(entry));
            changes.insert(entry.path.clone(), plan.change_of(entry));
        }
        for (waiting, home) in returning {
            fs::rename(waiting, self.path(home))?;
        }
        fs::remove_dir(room)?;
        for (path, pinned) in
            vacated.iter().filter_map(|place| Some((self.path(*place), plan.tree.get(place)?)))
        {
            if path.symlink_metadata().is_err() && !plan.was_renamed(pinned.inode) {
                pinned.copy_to(&path)?;
            }
        }
        let count = vacated.len() + self.undo_removals(&plan, &mut changes)?;
        let replacements = entries.iter().filter(|entry| plan.replaces_directory(entry));
        Ok(UndoneNameChanges {
            count,
            changes,
            replaced_directories: replacements.map(|entry| entry.path.clone()).collect(),
        })
    }

    /// Brings back the files and directories whose removal is not durable, and returns their number. Adds them to
    /// `changes`.
    fn undo_removals(
        &self,
        plan: &Plan<'_>,
        changes: &mut BTreeMap<PathBuf, EntryChange>,
    ) -> io::Result<usize> {
        let mut count = 0;
        for (place, pinned) in &plan.tree {
            let has_directory = place.0 == plan.top || plan.first.contains_key(&place.0);
            if has_directory && !plan.present.contains_key(place) {
                let restored = self.undo_removal(*place, pinned, &self.path(*place))?;
                if restored > 0 {
                    changes.insert(plan.relative_path(*place), EntryChange::Removal);
                }
                count += restored;
            }
        }
        Ok(count)
    }

    /// Creates at a path what was removed at a place, and returns the number of names that have come back.
    fn undo_removal(&self, place: Place<'_>, pinned: &PinnedInode, path: &Path) -> io::Result<usize> {
        if !self.was_removed_at(place, pinned)? || path.symlink_metadata().is_ok() {
            return Ok(0);
        }
        if pinned.can_be_copied() {
            pinned.copy_to(path)?;
            return Ok(1);
        }
        let metadata = pinned.handle.metadata()?;
        if !metadata.is_dir() {
            return Ok(0);
        }
        fs::create_dir(path)?;
        let mut count = 1;
        if let Some(listing) = self.listings.get(&pinned.inode) {
            for (name, entry) in &listing.entries {
                count += self.undo_removal((pinned.inode, name), entry, &path.join(name))?;
            }
        }
        // An unprivileged user owns all of the data anyway.
        let _ = chown(path, Some(metadata.uid()), Some(metadata.gid()));
        fs::set_permissions(path, metadata.permissions())?;
        Ok(count)
    }

    /// Whether a file had its last name at this place. If it was moved first, a sync elsewhere may have made its end durable.
    fn was_removed_at(&self, (directory, name): Place<'_>, pinned: &PinnedInode) -> io::Result<bool> {
        let Some(listing) = self.listings.get(&directory) else { return Ok(false) };
        if pinned.handle.metadata()?.nlink() > 0 {
            return Ok(false);
        }
        Ok(pinned.last_path()? == listing.directory.last_path()?.join(name))
    }

    /// The path of a place in the durable tree, wherever its directory is now.
    fn path(&self, (directory, name): Place<'_>) -> PathBuf {
        self.listings
            .get(&directory)
            .map(|listing| path_of(&listing.directory.handle).join(name))
            .unwrap_or_default()
    }
}

fn place(entry: &Entry) -> Place<'_> {
    (entry.parent, entry.path.file_name().unwrap_or_default())
}

/// What a power loss does with an entry.
enum Fate<'a> {
    Stays,
    Returns(Place<'a>),
    Vanishes,
}

/// The durable tree beside the present one.
struct Plan<'a> {
    tree: BTreeMap<Place<'a>, &'a PinnedInode>,
    /// A durable place of each inode that has one.
    homes: HashMap<Inode, Place<'a>>,
    present: HashMap<Place<'a>, &'a Entry>,
    /// The first present entry of each inode. Only that one returns.
    first: HashMap<Inode, Place<'a>>,
    /// What stays where it is, unless it has a durable place.
    kept: HashSet<Inode>,
    top: Inode,
}

impl<'a> Plan<'a> {
    /// A directory that stays, or in which something stays, keeps all that was synced in it.
    fn settled(names: &'a Names, top: Inode, entries: &'a [Entry]) -> Self {
        let mut kept: HashSet<Inode> = names.moved.iter().map(|pinned| pinned.inode).collect();
        loop {
            let plan = Self::new(names, top, entries, kept.clone());
            let is_exception =
                |entry: &&Entry| !plan.is_in_place(entry) && matches!(plan.fate(entry), Fate::Stays);
            let exceptions = entries.iter().filter(is_exception).map(|entry| Inode::new(&entry.metadata));
            let parents = kept.iter().filter_map(|inode| Some(plan.first.get(inode)?.0));
            let more = Vec::from_iter(exceptions.chain(parents).filter(|inode| !kept.contains(inode)));
            if more.is_empty() {
                return plan;
            }
            kept.extend(more);
        }
    }

    fn new(names: &'a Names, top: Inode, entries: &'a [Entry], kept: HashSet<Inode>) -> Self {
        let tree = names.tree(top, &kept);
        Self {
            homes: tree.iter().map(|(place, pinned)| (pinned.inode, *place)).collect(),
            tree,
            present: entries.iter().map(|entry| (place(entry), entry)).collect(),
            first: entries.iter().rev().map(|entry| (Inode::new(&entry.metadata), place(entry))).collect(),
            kept,
            top,
        }
    }

    /// What is undone if an entry does not stay.
    fn change_of(&self, entry: &Entry) -> EntryChange {
        match self.fate(entry) {
            Fate::Returns(_) => EntryChange::Rename,
            _ if self.tree.contains_key(&place(entry)) => EntryChange::Replacement,
            _ => EntryChange::Creation,
        }
    }

    /// The path of a place within the data directory, as it was just before the power loss.
    fn relative_path(&self, (directory, name): Place<'_>) -> PathBuf {
        let parent = self.first.get(&directory).and_then(|place| self.present.get(place));
        parent.map_or(PathBuf::from(name), |parent| parent.path.join(name))
    }

    fn is_in_place(&self, entry: &Entry) -> bool {
        self.tree.get(&place(entry)).is_some_and(|pinned| pinned.inode == Inode::new(&entry.metadata))
    }

    fn replaces_directory(&self, entry: &Entry) -> bool {
        let Some(durable) = self.tree.get(&place(entry)) else { return false };
        !self.is_in_place(entry) && durable.handle.metadata().is_ok_and(|metadata| metadata.is_dir())
    }

    /// Whether an inode lives on under a new name. Then a copy at its old one would double it.
    fn was_renamed(&self, inode: Inode) -> bool {
        self.first
            .get(&inode)
            .and_then(|place| self.present.get(place))
            .is_some_and(|entry| !self.is_in_place(entry))
    }

    /// Whatever cannot be undone in a simple way stays, which a disk may do too.
    fn fate(&self, entry: &Entry) -> Fate<'a> {
        let inode = Inode::new(&entry.metadata);
        if self.tree.get(&place(entry)).is_some_and(|pinned| pinned.inode == inode || !pinned.can_be_copied())
        {
            return Fate::Stays;
        }
        let Some(&home) = self.homes.get(&inode) else {
            return if self.kept.contains(&inode) { Fate::Stays } else { Fate::Vanishes };
        };
        let has_directory = home.0 == self.top || self.first.contains_key(&home.0);
        match self.present.get(&home) {
            // This is only another name.
            Some(there) if Inode::new(&there.metadata) == inode => Fate::Vanishes,
            Some(there) if !self.leaves(there) => Fate::Stays,
            _ if has_directory && self.first.get(&inode) == Some(&place(entry)) => Fate::Returns(home),
            _ => Fate::Stays,
        }
    }

    /// Whether an entry at the durable place of another one is a new file, and so certainly makes room.
    fn leaves(&self, entry: &Entry) -> bool {
        !entry.metadata.is_dir()
            && !self.homes.contains_key(&Inode::new(&entry.metadata))
            && matches!(self.fate(entry), Fate::Vanishes)
    }
}
