//! Traces a value through the nodes' file operations.

use std::ops::RangeInclusive;

use ordalia_history::verdict::OperationSource;
use ordalia_node::NodeId;
use ordalia_store::record::{
    Capture, FileEvent, FileOperation, JudgeError, RunDirectory, RunInfo, StoredHistory,
};

use super::followed_write::sample_values;
use super::needle::preview;
use super::{Needle, Query, TrailEvent, TrailSource, TrailStep, Visibility};

/// Returns what each node did with the value on disk, and how complete that record is.
pub(super) fn follow(query: &Query<'_>) -> (Vec<TrailStep>, Visibility) {
    let logs = &query.capture.files;
    let Some(complete_after_ns) = logs.values().map(|log| log.complete_after_ns()).max() else {
        return (Vec::new(), Visibility::NotCaptured);
    };
    let mut steps = Vec::new();
    for (&node, log) in logs {
        let mut disk = Disk { query, node, copies: Vec::new(), steps: Vec::new() };
        for event in log.iter().filter(|event| (query.start_ns..=query.end_ns).contains(&event.time_ns)) {
            disk.apply(event);
        }
        steps.append(&mut disk.steps);
    }

    let has_writes = writes(query.capture).next().is_some();
    let is_written = |needle: &Needle, span: RangeInclusive<u64>| {
        writes(query.capture).any(|(time_ns, bytes)| span.contains(&time_ns) && needle.find(bytes).is_some())
    };
    match query.visibility(complete_after_ns, is_written) {
        Visibility::Encoded if !has_writes => (steps, Visibility::Unused),
        visibility => (steps, visibility),
    }
}

/// Returns whether values written by clients are recognizable in the nodes' file writes. Returns `None` if file writes
/// were not captured, or if no value is distinctive.
///
/// # Errors
/// Fails if a file of the run is missing or corrupt.
pub fn stores_plain_values(run: &RunDirectory) -> Result<Option<bool>, JudgeError> {
    Ok(match TrailSource::read(run)? {
        Some(TrailSource::Capture(capture)) => {
            let history = StoredHistory::open(&run.history())?;
            has_plain_values(&capture, &history, &RunInfo::read(&run.run_json())?)
        }
        Some(TrailSource::Stored(stored)) => stored.stores_plain_values,
        None => None,
    })
}

/// Like [`stores_plain_values`], for a capture in memory.
pub(crate) fn has_plain_values(
    capture: &Capture,
    history: &dyn OperationSource,
    info: &RunInfo,
) -> Option<bool> {
    if capture.files.is_empty() {
        return None;
    }
    let needles = sample_values(history, info);
    let is_stored = |needle: &Needle| writes(capture).any(|(_, bytes)| needle.find(bytes).is_some());
    (!needles.is_empty()).then(|| needles.iter().any(is_stored))
}

/// Returns the time and contents of every file write on every node.
fn writes(capture: &Capture) -> impl Iterator<Item = (u64, &[u8])> {
    capture.files.values().flat_map(|log| log.iter()).filter_map(|event| match &event.operation {
        FileOperation::Write { bytes, .. } => Some((event.time_ns, bytes.as_slice())),
        _ => None,
    })
}

/// A location in a file that holds the value.
struct StoredCopy {
    inode: Option<u64>,
    offset: u64,
    /// The index of the corresponding [`TrailEvent::Written`] step.
    step: usize,
}

/// Tracks the copies of the value on one node.
struct Disk<'a> {
    query: &'a Query<'a>,
    node: NodeId,
    /// At most one copy per file.
    copies: Vec<StoredCopy>,
    steps: Vec<TrailStep>,
}

impl Disk<'_> {
    fn apply(&mut self, event: &FileEvent) {
        let path = || event.path.clone();
        match &event.operation {
            FileOperation::Write { bytes, has_failed: true, .. } => {
                if let Some(position) = self.find(event, bytes) {
                    self.add_once(event, TrailEvent::WriteFailed(path()), preview(bytes, position));
                }
            }
            FileOperation::Write { offset, length, bytes, is_synced, .. } => {
                if let Some(position) = self.find(event, bytes) {
                    self.add_copy(
                        event,
                        offset.saturating_add(position as u64),
                        *is_synced,
                        preview(bytes, position),
                    );
                } else if bytes.len() as u64 == *length && self.query.needle.find(bytes).is_none() {
                    let replaced = *offset..offset.saturating_add(*length);
                    self.remove_copy(event, |copy| replaced.contains(&copy), TrailEvent::Overwritten(path()));
                }
            }
            FileOperation::Truncate(length) => {
                self.remove_copy(event, |copy| copy >= *length, TrailEvent::Truncated(path()));
            }
            FileOperation::Sync { has_failed } => self.sync(event, *has_failed),
            FileOperation::Discard { is_entry, before, after } => {
                self.discard(event, *is_entry, before, after)
            }
        }
    }

    fn find(&self, event: &FileEvent, bytes: &[u8]) -> Option<usize> {
        if event.time_ns <= self.query.last_copy_ns { self.query.needle.find(bytes) } else { None }
    }

    /// Adds a step, unless an identical event was already recorded.
    fn add_once(&mut self, cause: &FileEvent, event: TrailEvent, preview: String) {
        if self.steps.iter().all(|step| step.event != event) {
            let time_ns = self.query.capture.since_load(cause.time_ns);
            self.steps.push(TrailStep { time_ns, node: self.node, event, preview });
        }
    }

    fn add_copy(&mut self, event: &FileEvent, offset: u64, is_synced: bool, preview: String) {
        // Track one copy per file, because a system that rewrites whole pages or files stores the value again on every
        // write.
        if let Some(copy) = self.copies.iter_mut().find(|copy| copy.inode == event.inode) {
            copy.offset = offset;
            return;
        }
        let time_ns = self.query.capture.since_load(event.time_ns);
        let written =
            TrailEvent::Written { path: event.path.clone(), offset, synced_ns: is_synced.then_some(time_ns) };
        self.copies.push(StoredCopy { inode: event.inode, offset, step: self.steps.len() });
        self.steps.push(TrailStep { time_ns, node: self.node, event: written, preview });
    }

    /// Removes the copy in the event's file if its offset satisfies `is_hit`, and records `removal` as a step.
    fn remove_copy(&mut self, event: &FileEvent, is_hit: impl Fn(u64) -> bool, removal: TrailEvent) {
        if let Some(position) =
            self.copies.iter().position(|copy| copy.inode == event.inode && is_hit(copy.offset))
        {
            self.copies.remove(position);
            self.add_once(event, removal, String::new());
        }
    }

    fn sync(&mut self, event: &FileEvent, has_failed: bool) {
        let mut is_affected = false;
        for copy in self.copies.iter().filter(|copy| event.inode.is_none() || copy.inode == event.inode) {
            if let TrailEvent::Written { synced_ns: synced_ns @ None, .. } = &mut self.steps[copy.step].event
            {
                is_affected = true;
                *synced_ns = (!has_failed).then(|| self.query.capture.since_load(event.time_ns));
            }
        }
        if is_affected && has_failed {
            self.add_once(event, TrailEvent::SyncFailed(event.path.clone()), String::new());
        }
    }

    fn discard(&mut self, event: &FileEvent, is_entry: bool, before: &[u8], after: &[u8]) {
        let needle = self.query.needle;
        // The discarded bytes may contain a short value by chance, so trust a match only if this node wrote the value.
        let is_known = needle.is_distinctive() || !self.copies.is_empty();
        let Some(position) = needle.find(before).filter(|_| is_known) else { return };
        if needle.count(before) > needle.count(after) {
            self.copies.clear();
            let discarded = TrailEvent::Discarded { path: event.path.clone(), is_entry };
            self.add_once(event, discarded, preview(before, position));
        }
    }
}
