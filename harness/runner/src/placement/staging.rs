//! Keeps secrets out of a run directory, however the run ends.
//!
//! If a target has secrets, no program writes directly to the run directory. Nodes, commands and the processes that
//! stream container logs write to a private staging directory with the same layout. A thread copies the growing logs
//! from there to the run directory through a [`Redactor`]. Node data is never copied, because a server may store a
//! password in a form that the redactor would not recognize.
//!
//! Redacting through a pipe from each process would not work. A pipe would miss programs that open their own log file,
//! block a node while the controller is busy, and break a server that must outlive the controller.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use ordalia_store::record::{RedactedStream, Redactor};

use super::hosts::mirror::{Mirror, Tails};
use super::hosts::protocol::{Bytes, Chunk};
use super::janitor::{Janitor, quoted_path};
use super::log::RESTART_MARK;
use crate::compressed::chore_interval;
use crate::lock;

/// The interval between copies. If the controller is killed, the logs lose roughly this last interval of output.
const COPY_INTERVAL: Duration = Duration::from_millis(50);
/// The maximum number of chunks that a flush copies per log. Without a limit, a server that outlives the test and keeps
/// logging could prevent the flush from finishing.
const MAX_FLUSH_CHUNKS: usize = 4096;
/// A longer line of a log is redacted in pieces.
const MAX_LINE_BYTES: u64 = 16 << 20;
/// The minimum length of a secret to redact in JSON files. A shorter one, such as `true`, could match JSON syntax.
pub(crate) const MIN_BYTES_IN_JSON: usize = 6;

/// A temporary directory. It is removed when it is dropped, or when this process is killed.
#[derive(Debug)]
pub struct ScratchDirectory {
    path: PathBuf,
    _janitor: Janitor,
}

impl ScratchDirectory {
    /// Creates an empty, private directory in `$TMPDIR`.
    ///
    /// # Errors
    /// Fails if the directory cannot be created, or if the process that removes it cannot be started.
    pub fn new() -> io::Result<Self> {
        Self::create(&std::env::temp_dir(), "ordalia-", 0o700)
    }

    /// Creates an empty, hidden directory in `parent`. Like a run directory, it is open to programs that change their user.
    ///
    /// # Errors
    /// Fails like [`Self::new`].
    pub fn inside(parent: &Path) -> io::Result<Self> {
        fs::create_dir_all(parent)?;
        Self::create(&std::path::absolute(parent)?, ".cluster-", 0o777)
    }

    fn create(parent: &Path, prefix: &str, mode: u32) -> io::Result<Self> {
        let permissions = Permissions::from_mode(mode);
        let directory =
            tempfile::Builder::new().prefix(prefix).permissions(permissions).tempdir_in(parent)?;
        let janitor = Janitor::start(Path::new("/"))?;
        let path = quoted_path(directory.path())?;
        // Retry once, because `rm` fails if a directory is read-only or a dying node creates another file.
        janitor.set(&format!("rm -rf {path} || {{ sleep 1; chmod -R u+rwX {path}; rm -rf {path}; }}"))?;
        Ok(Self { path: directory.keep(), _janitor: janitor })
    }

    /// Returns the directory's absolute path.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// Continuously copies logs from a staging directory to a run directory. Dropping it flushes the copies.
pub struct Staging {
    copier: Arc<Mutex<LogCopier>>,
    stop: mpsc::Sender<()>,
    thread: Option<JoinHandle<()>>,
}

impl Staging {
    /// Starts copying the logs in `directory` to the same relative paths in `run`, including their existing content.
    ///
    /// # Errors
    /// Fails if no thread can be started.
    pub fn start(directory: &Path, run: &Path, redactor: &Redactor) -> io::Result<Self> {
        let copier = Arc::new(Mutex::new(LogCopier::new(directory, run, redactor)));
        let shared = Arc::clone(&copier);
        let (stop, stopped) = mpsc::channel();
        let thread = thread::Builder::new().name("redactor".to_owned()).spawn(move || {
            let mut delay = COPY_INTERVAL;
            while stopped.recv_timeout(delay) == Err(RecvTimeoutError::Timeout) {
                delay = if lock(&shared).advance() {
                    Duration::from_millis(1)
                } else {
                    chore_interval(COPY_INTERVAL)
                };
            }
        })?;
        Ok(Self { copier, stop, thread: Some(thread) })
    }

    /// Copies any remaining log output. Call this after the programs have exited.
    ///
    /// # Errors
    /// Fails if any part of a log could not be copied.
    pub fn flush(&self) -> io::Result<()> {
        lock(&self.copier).flush()
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        if let (Ok(()), Some(thread)) = (self.stop.send(()), self.thread.take()) {
            // If the thread panicked, the panic hook has already reported it.
            let _ = thread.join();
        }
        if let Err(error) = self.flush() {
            tracing::warn!(%error, "the stored logs are incomplete");
        }
    }
}

/// Copies the complete logs below `from` to the same relative paths below `to`, with their secrets masked.
///
/// # Errors
/// Fails if a copy cannot be written.
pub fn copy_redacted_logs(from: &Path, to: &Path, redactor: &Redactor) -> io::Result<()> {
    LogCopier::new(from, to, redactor).flush()
}

/// Masks the secrets in the logs of the nodes and services in a run directory, after their programs have exited.
pub(crate) fn redact_logs(run: &Path, redactor: &Redactor) -> io::Result<()> {
    for name in ["nodes", "services"] {
        redact_logs_below(&run.join(name), redactor)?;
    }
    Ok(())
}

fn redact_logs_below(directory: &Path, redactor: &Redactor) -> io::Result<()> {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let kind = entry.file_type()?;
        if kind.is_dir() && !name.starts_with("data") {
            redact_logs_below(&entry.path(), redactor)?;
        } else if kind.is_file() && (name == "log" || name.ends_with(".log")) {
            redact_log(&entry.path(), redactor)?;
        }
    }
    Ok(())
}

/// Only the lines with a secret are rewritten, so the holes in a trimmed log take no space.
fn redact_log(path: &Path, redactor: &Redactor) -> io::Result<()> {
    let file = File::options().read(true).write(true).open(path)?;
    let mut reader = BufReader::new(&file);
    let mut line = Vec::new();
    let mut offset = 0;
    while (&mut reader).take(MAX_LINE_BYTES).read_until(b'\n', &mut line)? > 0 {
        if redactor.mask(&mut line) {
            file.write_all_at(&line, offset)?;
        }
        offset += line.len() as u64;
        line.clear();
    }
    Ok(())
}

/// Copies the logs in one directory and its subdirectories.
struct LogCopier {
    from: PathBuf,
    to: PathBuf,
    redactor: Redactor,
    tails: Tails,
    mirror: Mirror,
    /// Each log's redacting stream and next output offset, by file name.
    streams: BTreeMap<String, (RedactedStream, u64)>,
    children: BTreeMap<PathBuf, LogCopier>,
    /// The first error since the last flush.
    error: Option<io::Error>,
}

impl LogCopier {
    fn new(from: &Path, to: &Path, redactor: &Redactor) -> Self {
        Self {
            from: from.to_owned(),
            to: to.to_owned(),
            redactor: redactor.clone(),
            tails: Tails::new(from.to_owned()),
            mirror: Mirror::new(to.to_owned()),
            streams: BTreeMap::new(),
            children: BTreeMap::new(),
            error: None,
        }
    }

    /// Copies the next chunk of each log, and returns whether there may be more.
    fn advance(&mut self) -> bool {
        self.discover();
        let mut chunks = Vec::new();
        // Ignore errors, because a program may have removed the directory.
        let mut has_more = self.tails.read(&mut chunks).unwrap_or(false);
        for chunk in chunks {
            self.copy(chunk);
        }
        for child in self.children.values_mut() {
            has_more |= child.advance();
        }
        has_more
    }

    /// Finds new subdirectories, except for node data and its backups.
    fn discover(&mut self) {
        for entry in fs::read_dir(&self.from).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if entry.file_type().is_ok_and(|kind| kind.is_dir())
                && !name.to_string_lossy().starts_with("data")
            {
                let create = || Self::new(&entry.path(), &self.to.join(&name), &self.redactor);
                self.children.entry(entry.path()).or_insert_with(create);
            } else if name == "log" && !self.streams.contains_key("log") {
                // Create the copy now, so that even a node that prints nothing has a log in the run directory.
                self.copy(Chunk { name: "log".to_owned(), offset: 0, bytes: Bytes(Vec::new()) });
            }
        }
    }

    fn copy(&mut self, Chunk { name, offset, bytes }: Chunk) {
        let (stream, next_offset) = self.streams.entry(name.clone()).or_insert_with(|| {
            let mut redactor = self.redactor.clone();
            if name.ends_with(".jsonl") {
                redactor = redactor.for_data(MIN_BYTES_IN_JSON);
            }
            (RedactedStream::new(redactor), 0)
        });
        // Compute where the output goes in the copy. Redaction preserves length, and the output begins with the bytes
        // that were held back from the previous chunk. `next_offset` cannot be used here, because trimming an oversized
        // log may have left a hole between the two chunks.
        let offset = offset - stream.held_back().len() as u64;
        let output = stream.push(&bytes.0);
        *next_offset = offset + output.len() as u64;
        if memchr::memmem::find(&bytes.0, RESTART_MARK.as_bytes()).is_some() {
            self.mirror.note_start();
        }
        let chunk = Chunk { name, offset, bytes: Bytes(output) };
        if let Err(error) = fs::create_dir_all(&self.to).and_then(|()| self.mirror.write(&chunk)) {
            self.error.get_or_insert(error);
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        for _ in 0..MAX_FLUSH_CHUNKS {
            if !self.advance() {
                break;
            }
        }
        self.write_held_back()
    }

    /// Writes the bytes that each stream is holding back because they could be the start of a secret. If the log grows
    /// later, the next chunk overwrites them.
    fn write_held_back(&mut self) -> io::Result<()> {
        for (name, (stream, offset)) in &self.streams {
            let bytes = Bytes(stream.held_back().to_vec());
            self.mirror.write(&Chunk { name: name.clone(), offset: *offset, bytes })?;
        }
        for child in self.children.values_mut() {
            child.write_held_back()?;
        }
        self.error.take().map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_split_across_writes_is_redacted() {
        let [staging, run] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let mut copier = LogCopier::new(staging.path(), run.path(), &Redactor::new(["hunter2"]));
        let copy = || fs::read_to_string(run.path().join("log")).unwrap();
        for (log, expected) in [("> hunt", "> "), ("> hunter2, hu", "> *******, ")] {
            fs::write(staging.path().join("log"), log).unwrap();
            copier.advance();
            assert_eq!(copy(), expected);
        }
        copier.flush().unwrap();
        assert_eq!(copy(), "> *******, hu");
    }

    #[test]
    fn nested_logs_are_copied_but_node_data_is_not() {
        let [staging, run] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        for directory in ["n1/first-start", "n1/data", "n1/data-before-3"] {
            fs::create_dir_all(staging.path().join(directory)).unwrap();
            fs::write(staging.path().join(directory).join("node.log"), "hunter2").unwrap();
        }
        copy_redacted_logs(staging.path(), run.path(), &Redactor::new(["hunter2"])).unwrap();
        assert_eq!(fs::read(run.path().join("n1/first-start/node.log")).unwrap(), b"*******");
        assert_eq!(fs::read_dir(run.path().join("n1")).unwrap().count(), 1);
    }

    #[test]
    fn the_logs_in_a_run_are_redacted_in_place() {
        let run = tempfile::tempdir().unwrap();
        fs::create_dir_all(run.path().join("nodes/n1/data")).unwrap();
        let [log, data] = ["nodes/n1/log", "nodes/n1/data/log"].map(|name| run.path().join(name));
        for file in [&log, &data] {
            fs::write(file, "started\nTOKEN=hunter2\nready\n").unwrap();
        }
        redact_logs(run.path(), &Redactor::new(["hunter2"])).unwrap();
        assert_eq!(fs::read_to_string(log).unwrap(), "started\nTOKEN=*******\nready\n");
        assert!(fs::read_to_string(data).unwrap().contains("hunter2"));
    }
}
