//! Reports the calls on data files to the observer.

use std::fs;

use super::{CallTarget, UnsyncedChanges};
use crate::FileChange;
use crate::caller::{Caller, Extent};
use crate::file_events::MAX_OBSERVED_BYTES;
use crate::write::Write;

impl UnsyncedChanges {
    /// Reports a call, if it concerns a data file.
    pub(crate) fn observe(&mut self, target: &CallTarget, change: FileChange) {
        if !self.is_observed(target) {
            return;
        }
        let path = fs::read_link(&target.link).unwrap_or_default();
        let path = path.strip_prefix(self.data.path()).unwrap_or(&path).to_owned();
        self.observer.report(path, Some(target.inode.number), change);
    }

    /// Reports a write with its bytes, if it concerns a data file.
    pub(crate) fn observe_write(
        &mut self,
        caller: Caller,
        target: &CallTarget,
        write: Write,
        extent: Extent,
        has_failed: bool,
    ) {
        if !self.is_observed(target) {
            return;
        }
        let Extent { offset, length, is_durable } = extent;
        let bytes =
            caller.written_bytes(write, |_| length.min(MAX_OBSERVED_BYTES) as usize).unwrap_or_default();
        let offset = offset.unwrap_or(target.length);
        self.observe(target, FileChange::Write { offset, length, bytes, is_synced: is_durable, has_failed });
    }

    fn is_observed(&self, target: &CallTarget) -> bool {
        target.is_data && target.is_file && self.observer.is_set()
    }
}
