//! Random sequences of operations give the same results on the simulated disk and on a real one.

use std::io::{ErrorKind, Read, Result, Seek, SeekFrom, Write};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use ordalia_sim::Rng;
use ordalia_turmoil::turmoil::fs::shim::std::fs as simulated_fs;

use crate::machine::after;

const PATHS: [&str; 10] = ["a", "b", "c", "a", "b", "d", "d/a", "d/b", "d/d/a", "./d/d"];
const HANDLES: usize = 3;

#[derive(Clone, Debug)]
enum Operation {
    /// The flags are read, write, append, truncate, create and create_new.
    Open(usize, &'static str, [bool; 6]),
    Clone(usize, usize),
    Use(usize, Access),
    Read(&'static str),
    Write(&'static str, Vec<u8>),
    Copy(&'static str, &'static str),
    Rename(&'static str, &'static str),
    HardLink(&'static str, &'static str),
    Symlink(&'static str, &'static str),
    RemoveFile(&'static str),
    CreateDir(&'static str),
    CreateDirAll(&'static str),
    RemoveDir(&'static str),
    RemoveDirAll(&'static str),
    SyncDir(&'static str),
    List(&'static str),
}

#[derive(Clone, Debug)]
enum Access {
    Read,
    Write(Vec<u8>),
    WriteAt(Vec<u8>, u64),
    Seek(SeekFrom),
    SetLen(u64),
    Sync,
    Metadata,
}

fn random_operation(rng: &mut Rng) -> Operation {
    let [path, other] = [(); 2].map(|()| PATHS[rng.up_to(PATHS.len() as u64 - 1) as usize]);
    let [handle, other_handle] = [(); 2].map(|()| rng.up_to(HANDLES as u64 - 1) as usize);
    match rng.up_to(39) {
        0..=6 => Operation::Open(handle, path, [7, 8, 2, 2, 7, 1].map(|tenths| rng.up_to(9) < tenths)),
        7 => Operation::Clone(handle, other_handle),
        8..=10 => Operation::Read(path),
        11 => Operation::Write(path, random_bytes(rng)),
        12 => Operation::Copy(path, other),
        13..=16 => Operation::Rename(path, other),
        17 => Operation::HardLink(path, other),
        18 => Operation::Symlink(path, other),
        19 | 20 => Operation::RemoveFile(path),
        21 => Operation::CreateDir(path),
        22 => Operation::CreateDirAll(path),
        23 => Operation::RemoveDir(path),
        24 => Operation::RemoveDirAll(path),
        25 => Operation::SyncDir([".", "d/..", "d/."][handle]),
        26 => Operation::List([".", "d", "d/.."][handle]),
        _ => Operation::Use(handle, random_access(rng)),
    }
}

fn random_access(rng: &mut Rng) -> Access {
    let offset = rng.up_to(9_000);
    match rng.up_to(11) {
        0 | 1 => Access::Read,
        2..=4 => Access::Write(random_bytes(rng)),
        5 => Access::WriteAt(random_bytes(rng), offset),
        6 => Access::Seek(SeekFrom::Start(offset)),
        7 => Access::Seek(SeekFrom::End(2_000 - offset.cast_signed())),
        8 | 9 => Access::SetLen(offset),
        10 => Access::Sync,
        _ => Access::Metadata,
    }
}

fn random_bytes(rng: &mut Rng) -> Vec<u8> {
    let length = [0, 7, 100, 5_000][rng.up_to(3) as usize];
    let first = rng.up_to(250);
    (first..first + length).map(|number| (number % 251) as u8).collect()
}

fn digest(bytes: &[u8]) -> String {
    format!("{} bytes with checksum {:x}", bytes.len(), crc32fast::hash(bytes))
}

fn done<T>(_: T) -> String {
    String::new()
}

/// Defines a module that performs operations with the file system module `$fs`.
macro_rules! interpreter {
    ($name:ident, $fs:path, $symlink:path) => {
        mod $name {
            use $fs as fs;

            use super::*;

            pub fn run(root: &Path, operations: &[Operation]) -> Vec<std::result::Result<String, ErrorKind>> {
                let mut handles = [const { None }; HANDLES];
                let results = operations.iter().map(|operation| perform(root, &mut handles, operation));
                results.map(|result| result.map_err(|error| error.kind())).collect()
            }

            fn perform(
                root: &Path,
                handles: &mut [Option<fs::File>],
                operation: &Operation,
            ) -> Result<String> {
                let at = |path: &str| root.join(path);
                match *operation {
                    Operation::Open(handle, path, flags) => {
                        handles[handle] = open(&at(path), flags)?;
                        Ok(handles[handle].is_some().to_string())
                    }
                    Operation::Clone(from, to) => {
                        handles[to] = handles[from].as_ref().map(fs::File::try_clone).transpose()?;
                        Ok(String::new())
                    }
                    Operation::Use(handle, ref how) => {
                        handles[handle].as_mut().map_or(Ok(String::new()), |file| access(file, how))
                    }
                    Operation::Read(path) => fs::read(at(path)).map(|bytes| digest(&bytes)),
                    Operation::Write(path, ref bytes) => fs::write(at(path), bytes).map(done),
                    Operation::Copy(from, to) => fs::copy(at(from), at(to)).map(|length| length.to_string()),
                    Operation::Rename(from, to) => fs::rename(at(from), at(to)).map(done),
                    Operation::HardLink(from, to) => fs::hard_link(at(from), at(to)).map(done),
                    Operation::Symlink(target, link) => $symlink(target, at(link)).map(done),
                    Operation::RemoveFile(path) => fs::remove_file(at(path)).map(done),
                    Operation::CreateDir(path) => fs::create_dir(at(path)).map(done),
                    Operation::CreateDirAll(path) => fs::create_dir_all(at(path)).map(done),
                    Operation::RemoveDir(path) => fs::remove_dir(at(path)).map(done),
                    Operation::RemoveDirAll(path) => fs::remove_dir_all(at(path)).map(done),
                    Operation::SyncDir(path) => fs::File::open(at(path))?.sync_all().map(done),
                    Operation::List(path) => list(&at(path)),
                }
            }

            /// Directories are not kept open, because their lengths and offsets depend on the file system.
            fn open(path: &Path, flags: [bool; 6]) -> Result<Option<fs::File>> {
                let [read, write, append, truncate, create, create_new] = flags;
                let mut options = fs::OpenOptions::new();
                options.read(read).write(write).append(append);
                let file = options.truncate(truncate).create(create).create_new(create_new).open(path)?;
                Ok(file.metadata()?.is_file().then_some(file))
            }

            fn access(file: &mut fs::File, how: &Access) -> Result<String> {
                let mut buffer = [1; 6_000];
                match how {
                    Access::Read => file.read(&mut buffer).map(|length| digest(&buffer[..length])),
                    Access::Write(bytes) => file.write(bytes).map(|length| length.to_string()),
                    Access::WriteAt(bytes, offset) => file.write_all_at(bytes, *offset).map(done),
                    Access::Seek(position) => file.seek(*position).map(|offset| offset.to_string()),
                    Access::SetLen(length) => file.set_len(*length).map(done),
                    Access::Sync => file.sync_data().map(done),
                    Access::Metadata => file.metadata().map(|it| format!("{} {}", it.len(), it.nlink())),
                }
            }

            fn list(directory: &Path) -> Result<String> {
                let mut entries = Vec::new();
                for entry in fs::read_dir(directory)? {
                    let entry = entry?;
                    let kind = entry.file_type()?;
                    entries.push((entry.file_name(), kind.is_dir(), fs::read_link(entry.path()).ok()));
                }
                entries.sort();
                Ok(format!("{entries:?}"))
            }
        }
    };
}

interpreter!(real, std::fs, std::os::unix::fs::symlink);
interpreter!(simulated, super::simulated_fs, fs::symlink);

#[test]
fn the_simulated_disk_agrees_with_a_real_one() {
    for seed in 0..300 {
        let mut rng = Rng::for_setting(seed, "operations");
        let random = (0..200).map(|_| random_operation(&mut rng));
        let operations = Vec::from_iter(random.chain(PATHS.map(Operation::Read)));
        let expected = real::run(tempfile::tempdir().unwrap().path(), &operations);
        after(async move {
            let found = simulated::run(Path::new("/data"), &operations);
            for (step, operation) in operations.iter().enumerate() {
                assert_eq!(found[step], expected[step], "seed {seed}, step {step}: {operation:?}");
            }
            Ok(())
        });
    }
}
