//! The format of `capture.bin`: the bytes that the nodes of a real run have exchanged and stored.
//!
//! Every test captures into bounded memory, because a failure may never recur. The file is written only with `--capture`,
//! because payloads may contain anything. It is binary ([postcard]), because it consists mostly of those payloads.

mod excerpt;
mod log;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

pub use excerpt::{PeerTransfer, TrafficExcerpt};
pub use log::{CaptureLog, CapturedEvent};
use ordalia_history::decompress;
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use super::compress::compress;
use super::{ConfinedPath, RecordError, Redactor, RunDirectory, plain_or_compressed};

const FILE: &str = "capture.bin";

/// The most that is read from the file. A run with 30 busy nodes writes less.
const MAX_FILE_BYTES: u64 = 1 << 30;

/// The traffic and the file operations of a run. All times are nanoseconds on the controller's monotonic clock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Capture {
    /// The start of the load, from which the times of the history count.
    pub load_start_ns: u64,
    /// The traffic, in order of arrival.
    pub traffic: CaptureLog<Transfer>,
    /// Whether `traffic` covers the links between the nodes.
    pub has_peer_traffic: bool,
    /// The file operations of each node whose system calls were intercepted.
    pub files: BTreeMap<NodeId, CaptureLog<FileEvent>>,
}

/// A piece of a TCP stream, or a UDP datagram.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// The sender, or `None` for a client.
    pub from: Option<NodeId>,
    /// The receiver, or `None` for a client.
    pub to: Option<NodeId>,
    /// The ports of the sender and of the receiver.
    pub ports: (u16, u16),
    /// How the bytes are framed.
    pub framing: Framing,
    /// When the network took the bytes. A cut link may take nothing, so the sender may have written them earlier.
    pub sent_ns: u64,
    /// When the bytes reached the receiver's machine, or `None` if a fault dropped them.
    pub arrived_ns: Option<u64>,
    /// The number of bytes that were sent.
    pub length: u32,
    /// Those bytes, or only the first ones.
    #[serde(with = "serde_bytes")]
    pub payload: Vec<u8>,
}

/// What the payload of a [`Transfer`] is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Framing {
    /// The next bytes of a stream.
    #[default]
    Stream,
    /// The next bytes of a stream in which each line is a message.
    Lines,
    /// A TCP segment with this sequence number. It may be a retransmission.
    Segment(u32),
    /// A UDP datagram.
    Datagram,
}

/// An operation on a file in a node's data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileEvent {
    /// When the operation began.
    pub time_ns: u64,
    /// The path within the data directory at that time. Empty for a sync of the whole file system.
    pub path: String,
    /// The inode number, which survives a rename. `None` if the event concerns all files, or a directory entry.
    pub inode: Option<u64>,
    /// What happened.
    pub operation: FileOperation,
}

/// The kinds of [`FileEvent`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileOperation {
    /// The node wrote to the file.
    Write {
        /// The position in the file.
        offset: u64,
        /// The number of bytes written.
        length: u64,
        /// Those bytes, or only the first ones.
        #[serde(with = "serde_bytes")]
        bytes: Vec<u8>,
        /// Whether the call also synced them, as with `O_DSYNC`.
        is_synced: bool,
        /// Whether a fault made the call fail, so that nothing was written.
        has_failed: bool,
    },
    /// The node synced the file.
    Sync {
        /// Whether a fault made the call fail.
        has_failed: bool,
    },
    /// The node cut the file to this length.
    Truncate(u64),
    /// A fault undid a change that was not durable.
    Discard {
        /// Whether the change was to the file's directory entry rather than to its contents.
        is_entry: bool,
        /// A part of the file before the fault.
        #[serde(with = "serde_bytes")]
        before: Vec<u8>,
        /// The same part afterwards.
        #[serde(with = "serde_bytes")]
        after: Vec<u8>,
    },
}

impl Transfer {
    /// The memory for the traffic of a run, in bytes.
    pub const CAPACITY: usize = 48 << 20;

    /// Identifies one direction of a connection.
    pub fn flow(&self) -> (Option<NodeId>, Option<NodeId>, (u16, u16)) {
        (self.from, self.to, self.ports)
    }

    /// Appends this transfer to a stream.
    ///
    /// # Errors
    /// Fails if the stream cannot be written.
    pub fn write_to(&self, mut stream: impl Write) -> io::Result<()> {
        stream.write_all(&postcard::to_vec(self).map_err(io::Error::other)?)
    }

    /// Iterates over what [`write_to`](Self::write_to) has written, up to a torn end.
    pub fn read_all(mut stream: &[u8]) -> impl Iterator<Item = Self> {
        std::iter::from_fn(move || {
            let (transfer, rest) = postcard::take_from_bytes(stream).ok()?;
            stream = rest;
            Some(transfer)
        })
    }
}

impl CapturedEvent for Transfer {
    fn time_ns(&self) -> u64 {
        self.arrived_ns.unwrap_or(self.sent_ns)
    }

    fn payloads(&mut self) -> impl Iterator<Item = &mut Vec<u8>> {
        std::iter::once(&mut self.payload)
    }
}

impl FileEvent {
    /// The memory for the file operations of one node, in bytes.
    pub const CAPACITY: usize = 24 << 20;
}

impl CapturedEvent for FileEvent {
    fn time_ns(&self) -> u64 {
        self.time_ns
    }

    fn payloads(&mut self) -> impl Iterator<Item = &mut Vec<u8>> {
        let payloads = match &mut self.operation {
            FileOperation::Write { bytes, .. } => [Some(bytes), None],
            FileOperation::Discard { before, after, .. } => [Some(before), Some(after)],
            FileOperation::Sync { .. } | FileOperation::Truncate(_) => [None, None],
        };
        payloads.into_iter().flatten()
    }
}

impl Capture {
    /// Creates an empty capture.
    pub fn new(load_start_ns: u64) -> Self {
        Self {
            load_start_ns,
            traffic: CaptureLog::new(Transfer::CAPACITY),
            has_peer_traffic: false,
            files: BTreeMap::new(),
        }
    }

    /// Reads the capture of a run. Returns `None` if it has none.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is corrupt.
    pub fn read(run: &RunDirectory) -> Result<Option<Self>, RecordError> {
        Self::read_file(&plain_or_compressed(run.file(FILE)))
    }

    fn read_file(path: &ConfinedPath) -> Result<Option<Self>, RecordError> {
        if !path.exists() {
            return Ok(None);
        }
        let read = || {
            let mut bytes = Vec::new();
            decompress(path.open()?)?.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
            postcard::from_bytes(&bytes).map_err(|why| io::Error::other(format!("expected a capture: {why}")))
        };
        read().map(Some).map_err(RecordError::at(path))
    }

    /// Prepares the capture of a finished test for the judge, and stores it in the run if the user has asked for that.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn finish(
        &mut self,
        run: &RunDirectory,
        redactor: &Redactor,
        is_requested: bool,
    ) -> Result<(), RecordError> {
        // Paths are part of a trail.
        for event in self.files.values_mut().flat_map(CaptureLog::iter_mut) {
            event.path = redactor.redact(std::mem::take(&mut event.path));
        }
        if !is_requested {
            return Ok(());
        }
        if !redactor.is_empty() {
            // A file may hold a secret in any form.
            self.files.clear();
        }
        redactor
            .mask_streams(self.traffic.iter_mut().map(|transfer| (transfer.flow(), &mut transfer.payload)));
        for log in self.files.values_mut() {
            redactor.mask_streams(
                log.iter_mut().flat_map(|event| std::iter::repeat(event.inode).zip(event.payloads())),
            );
        }
        self.leave_in(&ConfinedPath::new(run.root()))?;
        let path = run.file(FILE);
        compress(&path).map(drop).map_err(RecordError::at(&path))
    }

    /// Writes the capture as it is. A test that runs in a process of its own leaves it in a private directory, for
    /// [`take_from`](Self::take_from).
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn leave_in(&self, directory: &ConfinedPath) -> Result<(), RecordError> {
        let path = directory.join(FILE);
        let written =
            path.replace(|mut file| file.write_all(&postcard::to_vec(self).map_err(io::Error::other)?));
        written.map_err(RecordError::at(&path))
    }

    /// Reads and removes the capture in a directory. Returns `None` if it has none.
    ///
    /// # Errors
    /// Fails if the file cannot be read or removed.
    pub fn take_from(directory: &ConfinedPath) -> Result<Option<Self>, RecordError> {
        let path = plain_or_compressed(directory.join(FILE));
        let capture = Self::read_file(&path)?;
        path.remove().map_err(RecordError::at(&path))?;
        Ok(capture)
    }

    /// Converts a time of the capture to a time of the history. Anything before the load is at 0.
    pub fn since_load(&self, time_ns: u64) -> u64 {
        time_ns.saturating_sub(self.load_start_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(results: &tempfile::TempDir) -> RunDirectory {
        RunDirectory::create(results.path(), "t.w", "20260102T030405Z", 7).unwrap()
    }

    /// A capture whose transfers have these source ports and payloads.
    fn capture(transfers: &[(u16, &str)]) -> Capture {
        let mut capture = Capture::new(0);
        for (port, text) in transfers {
            capture.traffic.push(Transfer {
                ports: (*port, 80),
                payload: (*text).into(),
                ..Transfer::default()
            });
        }
        capture
    }

    fn payloads(run: &RunDirectory) -> Vec<String> {
        let capture = Capture::read(run).unwrap().unwrap();
        capture
            .traffic
            .iter()
            .map(|transfer| String::from_utf8_lossy(&transfer.payload).into_owned())
            .collect()
    }

    #[test]
    fn a_secret_is_masked_even_if_it_spans_two_packets() {
        let results = tempfile::tempdir().unwrap();
        let run = run(&results);
        capture(&[(1, "AUTH hun"), (2, "PING"), (1, "ter2 ok")])
            .finish(&run, &Redactor::new(["hunter2"]), true)
            .unwrap();
        assert_eq!(payloads(&run), ["AUTH ***", "PING", "**** ok"]);
    }

    #[test]
    fn a_cookie_is_masked_although_the_target_has_no_secrets() {
        let results = tempfile::tempdir().unwrap();
        let run = run(&results);
        capture(&[(1, "Set-Coo"), (2, "PING"), (1, "kie: i"), (1, "d=7\r\nok")])
            .finish(&run, &Redactor::default(), true)
            .unwrap();
        assert_eq!(payloads(&run), ["Set-Coo", "PING", "kie: *", "***\r\nok"]);
    }

    #[test]
    fn a_capture_is_stored_only_on_request() {
        let results = tempfile::tempdir().unwrap();
        let run = run(&results);
        capture(&[(1, "PING")]).finish(&run, &Redactor::default(), false).unwrap();
        assert_eq!(Capture::read(&run).unwrap(), None);
    }

    #[test]
    fn a_corrupt_capture_is_an_error() {
        let results = tempfile::tempdir().unwrap();
        let run = run(&results);
        run.file(FILE).write([0xff; 40]).unwrap();
        assert!(Capture::read(&run).unwrap_err().to_string().contains("expected a capture"));
    }
}
