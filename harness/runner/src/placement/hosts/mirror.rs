//! Streams a node's logs from its host as they grow, so that they survive the loss of the host.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use nix::unistd::{Whence, lseek};

use super::protocol::{Bytes, CHUNK, Chunk};
use crate::placement::log_cap::LogCap;

/// The file name for the copy of the node's main log.
const LOG: &str = "log";

/// Returns whether a file in the node's directory is an append-only log that should be mirrored.
fn is_copied(name: &str) -> bool {
    !name.contains('/') && (name == LOG || name.ends_with(".log") || name.ends_with(".jsonl"))
}

/// The agent's side of the mirror, which tracks how much of each log has been sent.
#[derive(Debug)]
pub(crate) struct Tails {
    directory: PathBuf,
    tails: BTreeMap<String, Tail>,
}

#[derive(Debug)]
struct Tail {
    path: PathBuf,
    /// The next read offset in the original.
    read: u64,
    /// The next write offset in the copy.
    written: u64,
}

impl Tails {
    pub(crate) fn new(directory: PathBuf) -> Self {
        Self { directory, tails: BTreeMap::new() }
    }

    /// Starts following the main log from its current end, because a log at a custom path may predate the run. Call
    /// this before starting the node.
    pub(crate) fn follow_log(&mut self, path: &Path) {
        let read = fs::metadata(path).map_or(0, |log| log.len());
        self.tails.entry(LOG.to_owned()).or_insert_with(|| Tail { path: path.to_owned(), read, written: 0 });
    }

    /// Pushes the next chunk of each log that has grown onto `chunks`. Returns whether there may be more to read.
    pub(crate) fn read(&mut self, chunks: &mut Vec<Chunk>) -> io::Result<bool> {
        for entry in fs::read_dir(&self.directory)? {
            let entry = entry?;
            if let Some(name) = entry.file_name().into_string().ok().filter(|name| is_copied(name)) {
                self.tails.entry(name).or_insert_with(|| Tail { path: entry.path(), read: 0, written: 0 });
            }
        }
        // Ignore files that do not exist yet or have been deleted.
        chunks.extend(self.tails.iter_mut().filter_map(|(name, tail)| tail.next(name).ok().flatten()));
        Ok(chunks.iter().any(|chunk| chunk.bytes.0.len() as u64 == CHUNK))
    }
}

impl Tail {
    fn next(&mut self, name: &str) -> io::Result<Option<Chunk>> {
        let file = File::open(&self.path)?;
        let length = file.metadata()?.len();
        if length < self.read {
            // The log was truncated or rotated.
            self.read = 0;
        }
        if length == self.read {
            return Ok(None);
        }
        // Skip holes punched by the log cap, so that they become holes in the copy too.
        let start = lseek(&file, self.read.cast_signed(), Whence::SeekData)?.cast_unsigned();
        let mut bytes = vec![0; length.saturating_sub(start).min(CHUNK) as usize];
        file.read_exact_at(&mut bytes, start)?;
        let offset = self.written + (start - self.read);
        self.read = start + bytes.len() as u64;
        self.written = offset + bytes.len() as u64;
        Ok(Some(Chunk { name: name.to_owned(), offset, bytes: Bytes(bytes) }))
    }
}

/// The controller's side of the mirror, which writes the copies to the node's directory in the run.
#[derive(Debug)]
pub(crate) struct Mirror {
    directory: PathBuf,
    caps: BTreeMap<String, LogCap>,
}

impl Mirror {
    pub(crate) fn new(directory: PathBuf) -> Self {
        Self { directory, caps: BTreeMap::new() }
    }

    /// Records a restart, so that the log cap preserves the lines around the current end of the log.
    pub(crate) fn note_start(&mut self) {
        let length = fs::metadata(self.directory.join(LOG)).map_or(0, |log| log.len());
        if let Some(cap) = self.caps.get_mut(LOG) {
            cap.keep_restart(length);
        }
    }

    /// Writes a chunk to its copy. The file name comes from another machine, so it is validated first.
    pub(crate) fn write(&mut self, Chunk { name, offset, bytes }: &Chunk) -> io::Result<()> {
        if !is_copied(name) {
            return Err(io::Error::other(format!("expected the name of a log, found {name:?}")));
        }
        let path = self.directory.join(name);
        File::options()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&path)?
            .write_all_at(&bytes.0, *offset)?;
        if !name.ends_with(".jsonl") {
            // Capping is best effort.
            let _ = self.caps.entry(name.clone()).or_insert_with(|| LogCap::new(0)).trim(&path);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mirror_skips_old_content_and_survives_truncation() {
        let [host, elsewhere, run] = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let mut tails = Tails::new(host.path().to_owned());
        let mut mirror = Mirror::new(run.path().to_owned());
        let log = elsewhere.path().join("server.txt");
        let long = "x".repeat(CHUNK as usize + 1);
        fs::write(&log, "old ").unwrap();
        fs::write(host.path().join("faults.json"), "{}").unwrap();
        tails.follow_log(&log);
        for text in [format!("old {long}"), " new".to_owned()] {
            fs::write(&log, text).unwrap();
            let mut chunks = Vec::new();
            while tails.read(&mut chunks).unwrap()
                | (chunks.drain(..).map(|it| mirror.write(&it).unwrap()).count() > 0)
            {}
        }
        assert_eq!(fs::read_to_string(run.path().join(LOG)).unwrap(), long + " new");
        assert_eq!(run.path().read_dir().unwrap().count(), 1);
    }

    #[test]
    fn mirror_rejects_path_traversal() {
        let chunk = Chunk { name: "../history.jsonl".to_owned(), offset: 0, bytes: Bytes(Vec::new()) };
        assert!(
            Mirror::new(tempfile::tempdir().unwrap().path().join("n1"))
                .write(&chunk)
                .is_err_and(|it| it.raw_os_error().is_none())
        );
    }
}
