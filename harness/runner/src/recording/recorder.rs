//! Writes the history.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Mutex;
use std::time::Instant;

use ordalia_history::{Event, EventType, jsonl};
use ordalia_store::record::{Redactor, ShortSecrets};

use crate::lock;

/// Assigns each event an index and a timestamp, and appends it to `history.jsonl`.
///
/// Both are assigned under one lock, so the file is in chronological order. An invocation is timestamped
/// before its request is sent, and a completion after its reply is received. An operation's true interval
/// therefore lies within the recorded interval, as the checkers require.
#[derive(Debug)]
pub struct Recorder {
    start: Instant,
    /// The output stream. Poisoning is ignored: a panic while writing leaves at most an incomplete line, which readers
    /// detect.
    file: Mutex<Stream>,
    error_redactor: Redactor,
    /// Redacts keys and values. A workload may write a secret, which must then look the same when it is read.
    value_redactor: Redactor,
}

#[derive(Debug)]
struct Stream {
    writer: BufWriter<File>,
    next_index: u64,
    last_time: u64,
    is_closed: bool,
    short_secrets: ShortSecrets,
}

impl Recorder {
    /// Creates an empty history, whose clock starts now.
    ///
    /// # Errors
    /// Fails if the file cannot be created.
    pub fn create(path: &Path) -> io::Result<Self> {
        let writer = BufWriter::with_capacity(1 << 16, File::create(path)?);
        let file = Mutex::new(Stream {
            writer,
            next_index: 0,
            last_time: 0,
            is_closed: false,
            short_secrets: ShortSecrets::default(),
        });
        Ok(Self {
            start: Instant::now(),
            file,
            error_redactor: Redactor::default(),
            value_redactor: Redactor::default(),
        })
    }

    /// Makes the recorder redact these secrets from all events.
    #[must_use]
    pub(crate) fn redacting(self, redactor: &Redactor) -> Self {
        lock(&self.file).short_secrets = ShortSecrets::of(redactor);
        Self {
            error_redactor: redactor.clone(),
            value_redactor: redactor.for_data(Redactor::MIN_BYTES_IN_VALUES),
            ..self
        }
    }

    /// Returns the redactor for values.
    pub(super) fn value_redactor(&self) -> &Redactor {
        &self.value_redactor
    }

    /// Returns the number of nanoseconds since the load phase started.
    pub fn now_ns(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    /// Returns the instant at which the load phase started.
    pub fn start(&self) -> Instant {
        self.start
    }

    /// Assigns an event its index and timestamp, appends it to the buffer, and returns the timestamp.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn record(&self, mut event: Event) -> io::Result<u64> {
        if let Some((error, node)) = event.error.as_ref().zip(event.node.as_ref()) {
            tracing::debug!("{} at {node} returned an error: {error}", event.f);
        }
        if let Some(error) = &mut event.error {
            error.text = error.text.take().map(|text| self.error_redactor.redact(text));
        }
        if !self.value_redactor.is_empty() {
            for value in event.key.iter_mut().chain([&mut event.value]) {
                self.value_redactor.redact_value(value);
            }
        }
        let mut stream = lock(&self.file);
        if event.process.is_client() {
            for value in event.key.iter_mut().chain([&mut event.value]) {
                stream.short_secrets.redact(value, event.kind == EventType::Invoke);
            }
        }
        event.index = stream.next_index;
        event.time = self.now_ns().max(stream.last_time);
        if stream.is_closed {
            return Ok(event.time);
        }
        jsonl::write_event(&mut stream.writer, &event)?;
        stream.next_index += 1;
        stream.last_time = event.time;
        Ok(event.time)
    }

    /// Closes the history, so that later events are dropped. Returns the end time in nanoseconds since the
    /// load phase started.
    pub fn close(&self) -> u64 {
        let mut stream = lock(&self.file);
        stream.is_closed = true;
        self.now_ns().max(stream.last_time)
    }

    /// Flushes the buffer to the operating system, so that the events survive if this process is killed.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn flush(&self) -> io::Result<()> {
        lock(&self.file).writer.flush()
    }

    /// Flushes the history and syncs it to disk.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn sync(&self) -> io::Result<()> {
        let mut stream = lock(&self.file);
        stream.writer.flush()?;
        stream.writer.get_ref().sync_all()
    }
}
