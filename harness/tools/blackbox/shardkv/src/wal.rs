//! The log file: a checkpoint followed by appended records, one checksummed line each.

use crate::bugs;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

/// The length of the checksum and the space that begin a line.
const PREFIX_LENGTH: usize = 9;

pub struct Wal {
    file: File,
    synced_length: u64,
    /// The lines that follow the first `synced_length` bytes.
    unsynced: String,
    /// The number of records since the checkpoint.
    pub appended: usize,
}

/// The 32-bit FNV-1a hash.
pub fn hash(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

/// The line that stores a record.
fn frame(record: &str) -> String {
    format!("{:08x} {record}\n", hash(record))
}

/// Blocks until the disk works again.
fn retry<T>(what: &str, mut attempt: impl FnMut() -> io::Result<T>) -> T {
    loop {
        match attempt() {
            Ok(result) => return result,
            Err(error) => eprintln!("ERROR cannot {what}, retrying: {error}"),
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Returns the records that precede the first incomplete one.
pub fn read(directory: &Path) -> Vec<String> {
    let bytes = retry("read the log", || match fs::read(directory.join("wal")) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    });
    let text = String::from_utf8_lossy(&bytes);
    let mut records = Vec::new();
    let mut offset = 0;
    for line in text.split_inclusive('\n') {
        let record = line.get(PREFIX_LENGTH..line.len() - 1).unwrap_or_default();
        // BUG large-record: a record above 64 KiB is mistaken for the torn end of the log.
        let too_large = bugs::enabled("large-record") && record.len() > 65_535;
        if too_large || frame(record) != line {
            break;
        }
        records.push(record.to_string());
        offset += line.len();
    }
    if offset < text.len() {
        eprintln!("WARN discarding {} bytes at the end of the log", text.len() - offset);
    }
    records
}

impl Wal {
    /// Atomically replaces the log with a checkpoint.
    pub fn create(directory: &Path, checkpoint: &[String]) -> Wal {
        let text: String = checkpoint.iter().map(|record| frame(record)).collect();
        let file = retry("write a checkpoint", || {
            let mut file = File::create(directory.join("wal.new"))?;
            file.write_all(text.as_bytes())?;
            file.sync_all()?;
            fs::rename(directory.join("wal.new"), directory.join("wal"))?;
            File::open(directory)?.sync_all()?;
            Ok(file)
        });
        Wal { file, synced_length: text.len() as u64, unsynced: String::new(), appended: 0 }
    }

    pub fn append(&mut self, record: &str, sync: bool) {
        self.unsynced += &frame(record);
        self.appended += 1;
        // A failed sync may discard dirty pages, so every attempt writes all unsynced bytes again.
        retry("append to the log", || {
            self.file.write_all_at(self.unsynced.as_bytes(), self.synced_length)?;
            if sync { self.sync() } else { Ok(()) }
        });
        if sync {
            self.synced_length += self.unsynced.len() as u64;
            self.unsynced.clear();
        }
    }

    fn sync(&self) -> io::Result<()> {
        // BUG fsync-retry: only the sync is repeated, and it succeeds without the discarded pages.
        if bugs::enabled("fsync-retry") {
            retry("sync the log", || self.file.sync_data());
            return Ok(());
        }
        self.file.sync_data()
    }
}
