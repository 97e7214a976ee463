//! Collects the [`Capture`] of a run from its network and its supervisors.

use std::sync::{Arc, Mutex};

use ordalia_store::record::{CaptureLog, FileEvent, FileOperation, Transfer};
use ordalia_supervisor::{FileChange, ObservedCall, Supervisor};

use crate::lock;

/// The network traffic captured so far. Clones share the same log.
#[derive(Clone, Debug)]
pub struct TrafficCapture(Arc<Mutex<CaptureLog<Transfer>>>);

impl Default for TrafficCapture {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(CaptureLog::new(Transfer::CAPACITY))))
    }
}

impl TrafficCapture {
    pub(crate) fn push(&self, transfer: Transfer) {
        lock(&self.0).push(transfer);
    }

    pub(crate) fn note_gap(&self, time_ns: u64) {
        lock(&self.0).note_gap(time_ns);
    }

    /// Drains the log.
    pub fn take(&self) -> CaptureLog<Transfer> {
        lock(&self.0).take()
    }
}

/// One node's file operations captured so far.
#[derive(Debug)]
pub(crate) struct FileCapture(Arc<Mutex<CaptureLog<FileEvent>>>);

impl FileCapture {
    /// Starts capturing the file operations that a supervisor observes.
    pub(crate) fn start(supervisor: &Supervisor) -> Self {
        let log = Arc::new(Mutex::new(CaptureLog::new(FileEvent::CAPACITY)));
        let shared = Arc::clone(&log);
        supervisor.observe_files(move |call| {
            let event = file_event(call, ordalia_host::monotonic_ns());
            lock(&shared).push(event);
        });
        Self(log)
    }

    /// Drains the log.
    pub(crate) fn take(&self) -> CaptureLog<FileEvent> {
        lock(&self.0).take()
    }
}

fn file_event(call: ObservedCall, time_ns: u64) -> FileEvent {
    let operation = match call.change {
        FileChange::Write { offset, length, bytes, is_synced, has_failed } => {
            FileOperation::Write { offset, length, bytes, is_synced, has_failed }
        }
        FileChange::Sync { has_failed } => FileOperation::Sync { has_failed },
        FileChange::Truncate(length) => FileOperation::Truncate(length),
        FileChange::Discard { is_entry, before, after } => FileOperation::Discard { is_entry, before, after },
    };
    FileEvent { time_ns, path: call.path.display().to_string(), inode: call.inode, operation }
}
