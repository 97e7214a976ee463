//! Crash points, torn writes and damage.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use proptest::prelude::*;

use super::*;

fn number(json: &str) -> serde_json::Result<u32> {
    serde_json::from_str(json)
}

fn open(path: &Path) -> Result<(Storage<Directory>, RecoveredState<u32>), StorageError> {
    Storage::open(Directory::open(path).unwrap(), number)
}

fn persist<D: Disk>(storage: &mut Storage<D>, records: &[u32]) -> Result<(), StorageError> {
    for record in records {
        storage.stage(&Payload::new(*record))?;
    }
    storage.require_commit();
    storage.commit()
}

/// Writes a log of `count` records; returns its bytes, and the offset of each record.
fn log_of(path: &Path, count: u32) -> (Vec<u8>, Vec<usize>) {
    let (mut storage, _) = open(path).unwrap();
    let mut starts = Vec::new();
    for record in 0..count {
        starts.push(fs::read(path.join("log-0")).unwrap().len());
        persist(&mut storage, &[record * 1000]).unwrap();
    }
    (fs::read(path.join("log-0")).unwrap(), starts)
}

#[test]
fn each_commit_is_one_fsync_and_a_snapshot_four() {
    let directory = tempfile::tempdir().unwrap();
    let (mut storage, _) = open(directory.path()).unwrap();
    assert_eq!(storage.fsyncs(), 1, "the directory, for the name of the first log");
    persist(&mut storage, &[1, 2, 3]).unwrap();
    storage.commit().unwrap();
    assert_eq!(storage.fsyncs(), 2, "an empty commit does not sync");
    storage.stage_snapshot(b"state", &[Payload::new(4)]).unwrap();
    storage.commit().unwrap();
    assert_eq!(storage.fsyncs(), 6, "log, snapshot, and the directory before and after the rename");
}

#[test]
fn a_truncated_log_gives_the_complete_records() {
    let directory = tempfile::tempdir().unwrap();
    let (bytes, starts) = log_of(directory.path(), 5);
    for length in 0..=bytes.len() {
        fs::write(directory.path().join("log-0"), &bytes[..length]).unwrap();
        let (mut storage, recovered) = open(directory.path()).unwrap();
        let ends = starts[1..].iter().copied().chain([bytes.len()]);
        let whole = ends.filter(|end| *end <= length).count();
        let expected: Vec<u32> = (0..).map(|record| record * 1000).take(whole).collect();
        assert_eq!(recovered.records, expected, "cut to {length}");
        // New records must follow the last complete one.
        persist(&mut storage, &[7]).unwrap();
        let again = open(directory.path()).unwrap().1.records;
        assert_eq!(again, [&expected[..], &[7]].concat(), "cut to {length}");
    }
}

#[test]
fn a_flipped_bit_before_the_last_record_is_an_error_with_file_and_offset() {
    let directory = tempfile::tempdir().unwrap();
    let (bytes, starts) = log_of(directory.path(), 5);
    for at in 0..starts[4] {
        for bit in 0..8 {
            let mut damaged = bytes.clone();
            damaged[at] ^= 1 << bit;
            fs::write(directory.path().join("log-0"), &damaged).unwrap();
            let Err(StorageError::Damaged { file, offset, .. }) = open(directory.path()) else {
                panic!("bit {bit} of byte {at} was not detected");
            };
            let start = starts.iter().rfind(|start| **start <= at).unwrap();
            assert_eq!(offset, *start as u64, "bit {bit} of byte {at}");
            assert!(file.ends_with("log-0"), "{file}");
            assert_eq!(
                fs::read(directory.path().join("log-0")).unwrap(),
                damaged,
                "the damaged file is not changed"
            );
        }
    }
}

#[test]
fn a_last_record_with_a_wrong_checksum_is_removed() {
    let directory = tempfile::tempdir().unwrap();
    let (bytes, starts) = log_of(directory.path(), 3);
    for at in starts[2]..bytes.len() {
        let mut torn = bytes.clone();
        torn[at] ^= 0x10;
        fs::write(directory.path().join("log-0"), &torn).unwrap();
        assert_eq!(open(directory.path()).unwrap().1.records, [0, 1000], "byte {at}");
    }
}

#[test]
fn a_frame_that_is_not_a_record_of_this_node_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let mut storage = open(directory.path()).unwrap().0;
    storage.stage(&Payload::new("text")).unwrap();
    storage.require_commit();
    storage.commit().unwrap();
    let error = open(directory.path()).unwrap_err().to_string();
    assert!(error.contains("log-0 is damaged at offset 0: expected a valid record for this node"), "{error}");
}

/// Writes a snapshot with the state `b"state"`, followed by the records 4 and 5; returns the bytes of its file.
fn with_snapshot(path: &Path) -> Vec<u8> {
    let (mut storage, _) = open(path).unwrap();
    persist(&mut storage, &[1, 2, 3]).unwrap();
    storage.stage_snapshot(b"state", &[Payload::new(4_u32)]).unwrap();
    storage.commit().unwrap();
    persist(&mut storage, &[5]).unwrap();
    fs::read(path.join("snapshot-1")).unwrap()
}

fn names(path: &Path) -> Vec<String> {
    let mut names = Directory::open(path).unwrap().list().unwrap();
    names.sort();
    names
}

#[test]
fn a_snapshot_replaces_earlier_records() {
    let directory = tempfile::tempdir().unwrap();
    with_snapshot(directory.path());
    assert_eq!(names(directory.path()), ["log-1", "snapshot-1"]);
    let recovered = open(directory.path()).unwrap().1;
    assert_eq!(recovered, RecoveredState { snapshot: Some(b"state".to_vec()), records: vec![4, 5] });
}

#[test]
fn a_snapshot_replaces_earlier_records_of_the_same_commit_but_not_later_ones() {
    let directory = tempfile::tempdir().unwrap();
    let (mut storage, _) = open(directory.path()).unwrap();
    storage.stage(&Payload::new(1_u32)).unwrap();
    storage.stage_snapshot(b"", &[Payload::new(2_u32)]).unwrap();
    storage.stage(&Payload::new(3_u32)).unwrap();
    storage.require_commit();
    storage.stage(&Payload::new(4_u32)).unwrap();
    storage.commit().unwrap();
    let recovered = open(directory.path()).unwrap().1;
    assert_eq!(recovered, RecoveredState { snapshot: Some(Vec::new()), records: vec![2, 3] });
    storage.require_commit();
    storage.commit().unwrap();
    assert_eq!(open(directory.path()).unwrap().1.records, [2, 3, 4]);
}

#[test]
fn a_damaged_or_truncated_snapshot_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let whole = with_snapshot(directory.path());
    let path = directory.path().join("snapshot-1");
    let flipped = (0..whole.len()).map(|at| {
        let mut bytes = whole.clone();
        bytes[at] ^= 1;
        bytes
    });
    let cut = (0..whole.len()).map(|length| whole[..length].to_vec());
    let longer = [[&whole[..], b"x"].concat()];
    for bytes in flipped.chain(cut).chain(longer) {
        fs::write(&path, &bytes).unwrap();
        let error = open(directory.path()).unwrap_err();
        assert!(matches!(error, StorageError::Damaged { offset: 0, .. }), "{bytes:?}: {error}");
    }
}

#[test]
fn a_missing_file_is_an_error() {
    for lost in ["log-1", "snapshot-1"] {
        let directory = tempfile::tempdir().unwrap();
        with_snapshot(directory.path());
        fs::remove_file(directory.path().join(lost)).unwrap();
        let error = open(directory.path()).unwrap_err();
        assert!(matches!(error, StorageError::Missing { .. }), "without {lost}: {error}");
    }
}

/// A file: its current content, and its content after a power failure.
#[derive(Clone, Default)]
struct Inode {
    now: Vec<u8>,
    synced: Vec<u8>,
}

#[derive(Clone)]
enum NameChange {
    Create(String, usize),
    Rename(String, String),
    Remove(String),
}

type Names = BTreeMap<String, usize>;

fn change(names: &mut Names, change: &NameChange) {
    match change {
        NameChange::Create(name, inode) => drop(names.insert(name.clone(), *inode)),
        NameChange::Remove(name) => drop(names.remove(name)),
        NameChange::Rename(from, to) => {
            if let Some(inode) = names.remove(from) {
                names.insert(to.clone(), inode);
            }
        }
    }
}

/// An in-memory disk that fails after a given number of operations, and can list its possible states after the crash.
#[derive(Clone, Default)]
struct CrashingDisk {
    inodes: Vec<Inode>,
    synced_names: Names,
    /// The changes since the directory was last synced. A crash may keep any of them.
    changes: Vec<NameChange>,
    operations_left: usize,
}

impl CrashingDisk {
    fn names(&self) -> Names {
        let mut names = self.synced_names.clone();
        for made in &self.changes {
            change(&mut names, made);
        }
        names
    }

    fn inode(&mut self, file: &str) -> io::Result<&mut Inode> {
        let inode = *self.names().get(file).ok_or(io::ErrorKind::NotFound)?;
        Ok(&mut self.inodes[inode])
    }

    fn operate(&mut self) -> io::Result<()> {
        self.operations_left = self.operations_left.checked_sub(1).ok_or(io::ErrorKind::Other)?;
        Ok(())
    }

    fn change(&mut self, change: NameChange) -> io::Result<()> {
        self.operate()?;
        self.changes.push(change);
        Ok(())
    }

    /// All possible disks after a crash at this point.
    fn after_crash(&self) -> Vec<CrashingDisk> {
        let kept = (0_u32..1 << self.changes.len()).flat_map(|kept| [(kept, false), (kept, true)]);
        let left = kept.map(|(kept, synced_only)| {
            let mut left = CrashingDisk { operations_left: usize::MAX, ..self.clone() };
            let changes = left.changes.drain(..).enumerate().filter(|(at, _)| kept & 1 << at != 0);
            for (_, made) in changes {
                change(&mut left.synced_names, &made);
            }
            if synced_only {
                for inode in &mut left.inodes {
                    inode.now = inode.synced.clone();
                }
            }
            left
        });
        left.collect()
    }
}

impl Disk for &mut CrashingDisk {
    fn list(&mut self) -> io::Result<Vec<String>> {
        Ok(self.names().into_keys().collect())
    }
    fn read(&mut self, file: &str) -> io::Result<Vec<u8>> {
        Ok(self.inode(file)?.now.clone())
    }
    fn create(&mut self, file: &str) -> io::Result<()> {
        self.inodes.push(Inode::default());
        let inode = self.inodes.len() - 1;
        self.change(NameChange::Create(file.into(), inode))
    }
    fn append(&mut self, file: &str, bytes: &[u8]) -> io::Result<()> {
        let ahead = self.operate();
        // A write that is interrupted by the crash is half done.
        let written = if ahead.is_ok() { bytes } else { &bytes[..bytes.len() / 2] };
        self.inode(file)?.now.extend_from_slice(written);
        ahead
    }
    fn sync(&mut self, file: &str) -> io::Result<()> {
        self.operate()?;
        let inode = self.inode(file)?;
        inode.synced = inode.now.clone();
        Ok(())
    }
    fn truncate(&mut self, file: &str, length: u64) -> io::Result<()> {
        self.operate()?;
        self.inode(file)?.now.truncate(usize::try_from(length).unwrap());
        Ok(())
    }
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.change(NameChange::Rename(from.into(), to.into()))
    }
    fn remove(&mut self, file: &str) -> io::Result<()> {
        self.change(NameChange::Remove(file.into()))
    }
    fn sync_directory(&mut self) -> io::Result<()> {
        self.operate()?;
        let names = self.names();
        self.synced_names = names;
        self.changes.clear();
        Ok(())
    }
}

/// Writes the records 0, 1, 2, … until the disk fails; the state of a snapshot is the number of records that it
/// replaces. Returns how many records were confirmed, and how many were attempted.
fn count_up(disk: &mut CrashingDisk) -> (u32, u32) {
    let mut confirmed = 0;
    let mut attempted = 0;
    let mut write = || -> Result<(), StorageError> {
        let (mut storage, _) = Storage::open(&mut *disk, number)?;
        for round in 0..4 {
            attempted += 2;
            persist(&mut storage, &[attempted - 2, attempted - 1])?;
            confirmed = attempted;
            if round % 2 == 1 {
                // The last record stays in the log.
                storage.stage_snapshot(
                    &[u8::try_from(attempted - 1).unwrap()],
                    &[Payload::new(attempted - 1)],
                )?;
                storage.commit()?;
            }
        }
        Ok(())
    };
    let _ = write();
    (confirmed, attempted)
}

fn recovered_count(disk: &mut CrashingDisk) -> u32 {
    let recovered = Storage::open(disk, number).unwrap().1;
    let start = recovered.snapshot.map_or(0, |state| u32::from(state[0]));
    let count = start + u32::try_from(recovered.records.len()).unwrap();
    assert_eq!(recovered.records, (start..count).collect::<Vec<_>>());
    count
}

#[test]
fn a_crash_at_any_operation_loses_no_confirmed_record() {
    let mut crashes = 0;
    for operations in 0.. {
        let mut disk = CrashingDisk { operations_left: operations, ..CrashingDisk::default() };
        let (confirmed, attempted) = count_up(&mut disk);
        if disk.operations_left > 0 {
            break;
        }
        for mut left in disk.after_crash() {
            let count = recovered_count(&mut left);
            assert!((confirmed..=attempted).contains(&count), "after {operations} operations: {count}");
            assert_eq!(recovered_count(&mut left), count, "recovery must be repeatable");
            crashes += 1;
        }
    }
    assert!(crashes > 50, "{crashes} crashes are too few to have covered two snapshots");
}

proptest! {
    #[test]
    fn no_content_of_the_log_causes_a_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        let mut disk = CrashingDisk { operations_left: usize::MAX, ..CrashingDisk::default() };
        (&mut disk).create("log-0").unwrap();
        (&mut disk).append("log-0", &bytes).unwrap();
        let _ = Storage::open(&mut disk, number);
    }
}
