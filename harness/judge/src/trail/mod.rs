//! Follows the value of a finding through the history, and through the captured traffic and file operations.
//!
//! No protocol or file format is known, so the value is recognized by its bytes. Its absence proves something only if other values
//! of the run can be recognized in the same place. Otherwise the trail says that it is incomplete.

mod files;
mod needle;
mod subject;
#[cfg(test)]
pub(crate) mod tests;
mod traffic;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

pub use files::stores_plain_values;
pub use needle::Needle;
use ordalia_history::Operation;
use ordalia_history::verdict::{Finding, OperationSource};
use ordalia_node::NodeId;
use ordalia_store::record::{Capture, RunInfo};
pub use subject::FollowedWrite;

/// The value of another write is looked for during this time after its invocation, which covers a periodic flush.
const CONTROL_SPAN_NS: u64 = 2_000_000_000;

/// What became of a written value.
#[derive(Clone, Debug)]
pub struct Trail {
    /// The write, and the reads of its value.
    pub subject: FollowedWrite,
    /// What happened to the value inside the system, in time order.
    pub steps: Vec<TrailStep>,
    /// What the traffic between the nodes can show.
    pub traffic: Visibility,
    /// What the file operations can show.
    pub files: Visibility,
}

/// Something that happened to the value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrailStep {
    /// Nanoseconds since the start of the load.
    pub time_ns: u64,
    /// The node at which it happened. For a message, that is the sender.
    pub node: NodeId,
    /// What happened.
    pub event: TrailEvent,
    /// The bytes around the value as printable text. Empty if the step has no bytes.
    pub preview: String,
}

/// The kinds of [`TrailStep`]. Paths are relative to the node's data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrailEvent {
    /// The value was sent to a peer for the first time.
    Sent {
        /// The receiver.
        to: NodeId,
        /// When the value arrived, or `None` if a fault dropped it.
        arrived_ns: Option<u64>,
    },
    /// The value was written to a file.
    Written {
        /// The file.
        path: String,
        /// The position of the value in the file.
        offset: u64,
        /// When the next successful sync of the file began. `None` if there was none while the file had the value.
        synced_ns: Option<u64>,
    },
    /// A fault made a write of the value to this file fail.
    WriteFailed(String),
    /// A fault made a sync of this file fail while the value was unsynced.
    SyncFailed(String),
    /// The node truncated this file, and so removed the value.
    Truncated(String),
    /// The node wrote other bytes over the value in this file.
    Overwritten(String),
    /// A fault undid the change that had put the value into a file.
    Discarded {
        /// The file.
        path: String,
        /// Whether the file's directory entry was undone, rather than its contents.
        is_entry: bool,
    },
}

/// Whether the absence of the value from a part of the capture means anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Visibility {
    /// Every copy of the value in plain form would have been recognized.
    Complete,
    /// This part was not captured.
    NotCaptured,
    /// The nodes wrote nothing at all to their data directories, except perhaps through memory mappings.
    Unused,
    /// The capture is full, and has lost bytes from the time of the write.
    Overflowed,
    /// Neither this value nor those of other writes can be followed, so the bytes may be encrypted, compressed or encoded.
    Encoded,
    /// The value is so short that it occurs by chance. It was looked for only while its write was in progress.
    Ambiguous,
}

/// The value to look for, and the span of the capture to search, on the capture's clock.
struct Query<'a> {
    capture: &'a Capture,
    needle: &'a Needle,
    /// The values of other writes, each with the time of its invocation since the start of the load.
    controls: &'a [(Needle, u64)],
    start_ns: u64,
    /// The time after which a copy of the value no longer counts.
    last_copy_ns: u64,
    /// When the finding is evident.
    end_ns: u64,
}

impl Query<'_> {
    /// Decides the visibility in a part of the capture, which is complete after a time and `shows` some values in a span of time.
    fn visibility(
        &self,
        complete_after_ns: u64,
        shows: impl Fn(&Needle, RangeInclusive<u64>) -> bool,
    ) -> Visibility {
        let shows_control = |(needle, invoked_ns): &(Needle, u64)| {
            let start_ns = self.capture.load_start_ns.saturating_add(*invoked_ns);
            shows(needle, start_ns..=start_ns.saturating_add(CONTROL_SPAN_NS))
        };
        if !self.needle.is_distinctive() {
            Visibility::Ambiguous
        } else if complete_after_ns >= self.start_ns.max(1) {
            Visibility::Overflowed
        } else if shows(self.needle, self.start_ns..=self.end_ns) || self.controls.iter().any(shows_control) {
            Visibility::Complete
        } else {
            Visibility::Encoded
        }
    }
}

impl Trail {
    /// Follows the value that a finding is about. `cited` contains the finding's operations. Returns `None` unless one of them
    /// writes or returns such a value.
    pub fn new(
        finding: &Finding,
        cited: &[&Operation],
        history: &dyn OperationSource,
        info: &RunInfo,
        capture: Option<&Capture>,
    ) -> Option<Self> {
        let subject = FollowedWrite::new(finding, cited, history, info)?;
        let Some(capture) = capture else {
            let unknown = Visibility::NotCaptured;
            return Some(Self { subject, steps: Vec::new(), traffic: unknown, files: unknown });
        };

        let on_capture_clock = |ns: u64| capture.load_start_ns.saturating_add(ns);
        let end_ns = finding.time_ns().unwrap_or(u64::MAX);
        let last_copy_ns = match subject.write.completed_ns {
            Some(completed_ns) if !subject.needle.is_distinctive() => completed_ns,
            _ => end_ns,
        };
        let query = Query {
            capture,
            needle: &subject.needle,
            controls: &subject.controls,
            start_ns: on_capture_clock(subject.write.invoked_ns),
            last_copy_ns: on_capture_clock(last_copy_ns),
            end_ns: on_capture_clock(end_ns),
        };
        let (mut steps, traffic) = traffic::follow(&query);
        let (file_steps, files) = files::follow(&query);
        steps.extend(file_steps);
        steps.sort_by_key(|step| step.time_ns);
        Some(Self { subject, steps, traffic, files })
    }

    /// Returns the nodes that are known to have had the value by a time.
    pub fn holders(&self, time_ns: u64) -> BTreeSet<NodeId> {
        let mut holders = BTreeSet::from_iter(self.subject.node());
        for step in self.steps.iter().filter(|step| step.time_ns <= time_ns) {
            holders.insert(step.node);
            if let TrailEvent::Sent { to, arrived_ns: Some(arrived_ns) } = step.event
                && arrived_ns <= time_ns
            {
                holders.insert(to);
            }
        }
        holders
    }

    /// Returns the nodes that have written the value to a file, and have not lost it to a fault since.
    pub fn keepers(&self) -> BTreeSet<NodeId> {
        let mut keepers = BTreeSet::new();
        for step in &self.steps {
            match step.event {
                TrailEvent::Written { .. } => keepers.insert(step.node),
                TrailEvent::Discarded { .. } if !self.has_synced_copy(step.node) => {
                    keepers.remove(&step.node)
                }
                _ => continue,
            };
        }
        keepers
    }

    /// Returns whether a node has synced the value to a file from which nothing is known to have removed it.
    pub fn has_synced_copy(&self, node: NodeId) -> bool {
        let mut files = BTreeSet::new();
        for step in self.steps.iter().filter(|step| step.node == node) {
            match &step.event {
                TrailEvent::Written { path, synced_ns: Some(_), .. } => {
                    files.insert(path);
                }
                // The file may have been synced under another name.
                TrailEvent::Discarded { is_entry: true, .. } => files.clear(),
                TrailEvent::Discarded { path, .. }
                | TrailEvent::Truncated(path)
                | TrailEvent::Overwritten(path) => {
                    files.remove(path);
                }
                _ => {}
            }
        }
        !files.is_empty()
    }
}
