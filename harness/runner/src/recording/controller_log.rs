//! Writes `controller.log`, which records the controller's actions during a run and their results.
//!
//! Each test runs on a dedicated thread, so the log is installed as that thread's [`tracing`] subscriber. Use `INFO`
//! for decisions and state changes, and `DEBUG` for polls and retries. Identical `DEBUG` lines are rate-limited.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::io::{self, Write};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use ordalia_store::record::{Redactor, RunDirectory};
use tracing::subscriber::DefaultGuard;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;

use crate::lock;
use crate::target::Target;

/// The minimum interval between identical `DEBUG` lines.
const REPEAT_PERIOD: Duration = Duration::from_secs(5);

/// The maximum total size of `DEBUG` lines. Later ones are dropped.
const MAX_DEBUG_BYTES: usize = 1 << 20;

static IS_ECHOED: AtomicBool = AtomicBool::new(false);

/// Writes the current thread's tracing events to a run's log until dropped.
pub struct ControllerLog {
    sink: Arc<Sink>,
    _subscription: DefaultGuard,
}

impl ControllerLog {
    /// The name of the file in the run directory.
    pub const FILE: &str = "controller.log";

    /// Also writes the logs of all subsequent runs in this process to standard error.
    pub fn echo_to_stderr() {
        IS_ECHOED.store(true, Relaxed);
    }

    /// Echoes the stored log of a run that another process has recorded, if echoing is enabled.
    pub fn echo_stored(run: &RunDirectory) {
        if IS_ECHOED.load(Relaxed)
            && let Ok(mut file) = run.file(Self::FILE).open()
        {
            let _ = io::copy(&mut file, &mut io::stderr());
        }
    }

    /// Appends a message to a finished run's log. Errors are ignored, because no verdict depends on the log.
    pub fn append(run: &RunDirectory, target: &dyn Target, text: &str) {
        if let Ok(_log) = Self::open(run, Redactor::new(target.inspector().secrets())) {
            tracing::info!("{text}");
        }
    }

    pub(crate) fn open(run: &RunDirectory, redactor: Redactor) -> io::Result<Self> {
        let file = run.file(Self::FILE).open_to_append()?;
        let sink = Arc::new(Sink(Mutex::new(Output { file, redactor, repeats: RepeatFilter::default() })));
        let layer = tracing_subscriber::fmt::layer().with_target(false).with_writer(Arc::clone(&sink));
        // Exclude other crates, some of which log every request.
        let filter = Targets::new().with_target("ordalia", LevelFilter::DEBUG);
        let subscriber = tracing_subscriber::registry().with(layer).with(filter);
        Ok(Self { sink, _subscription: tracing::subscriber::set_default(subscriber) })
    }

    /// Replaces the redactor. A target may know additional secrets once it has been built.
    pub(crate) fn set_redactor(&self, redactor: Redactor) {
        lock(&self.sink.0).redactor = redactor;
    }
}

impl fmt::Debug for ControllerLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ControllerLog").finish_non_exhaustive()
    }
}

/// The log's writer. It expects one complete, formatted event per `write` call.
struct Sink(Mutex<Output>);

struct Output {
    file: File,
    redactor: Redactor,
    repeats: RepeatFilter,
}

impl Write for &Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut output = lock(&self.0);
        let line = String::from_utf8_lossy(bytes);
        if output.repeats.admits(&line, Instant::now()) {
            let line = output.redactor.redact(line.into_owned());
            // Errors are ignored. If the disk is full, writing the history will report it.
            let _ = output.file.write_all(line.as_bytes());
            if IS_ECHOED.load(Relaxed) {
                let _ = io::stderr().write_all(line.as_bytes());
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Keeps polling from flooding the log.
#[derive(Debug, Default)]
struct RepeatFilter {
    /// When each `DEBUG` message was last written.
    written: BTreeMap<String, Instant>,
    debug_bytes: usize,
}

impl RepeatFilter {
    /// Returns whether to write a line, which consists of a time, a level and a message.
    fn admits(&mut self, line: &str, now: Instant) -> bool {
        let Some(message) = line.split_once(' ').and_then(|(_, rest)| rest.strip_prefix("DEBUG")) else {
            return true;
        };
        let is_repeat = self.written.get(message).is_some_and(|written| now - *written < REPEAT_PERIOD);
        if is_repeat || self.debug_bytes >= MAX_DEBUG_BYTES {
            return false;
        }
        self.written.insert(message.to_owned(), now);
        self.debug_bytes += line.len();
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_debug_lines_are_rate_limited() {
        let mut filter = RepeatFilter::default();
        let start = Instant::now();
        let admitted = [0, 4, 5].map(|seconds| {
            filter.admits(&format!("{seconds} DEBUG n1 is not ready"), start + Duration::from_secs(seconds))
        });
        assert_eq!(admitted, [true, false, true]);
    }

    #[test]
    fn only_debug_lines_are_dropped_at_the_size_limit() {
        let mut filter = RepeatFilter { debug_bytes: MAX_DEBUG_BYTES, ..RepeatFilter::default() };
        let admitted = ["0 DEBUG polled", "0  INFO healing"].map(|line| filter.admits(line, Instant::now()));
        assert_eq!(admitted, [false, true]);
    }

    #[test]
    fn secrets_are_redacted() {
        let results = tempfile::tempdir().unwrap();
        let run = RunDirectory::create(results.path(), "test", "now", 1).unwrap();
        let _log = ControllerLog::open(&run, Redactor::new(["hunter2"])).unwrap();
        tracing::info!("server --password hunter2");
        let text = std::fs::read_to_string(run.root().join(ControllerLog::FILE)).unwrap();
        assert!(text.ends_with("INFO server --password ***\n"), "{text}");
    }
}
