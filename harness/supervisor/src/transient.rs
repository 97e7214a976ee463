//! Disk errors that pass by themselves, so that the process can continue on a healthy disk.

use std::time::{Duration, Instant};

use nix::errno::Errno;
use serde::{Deserialize, Serialize};

use crate::access::Access;

/// A disk error that affects only a few calls. A duration counts from the node's next write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TransientError {
    /// One write fails with `EIO`, and writes nothing.
    FailedWrite {
        /// The number of writes that succeed first.
        skip: u64,
    },
    /// One synchronous write, or one sync of a file with unsynced data, fails with `EIO`.
    FailedSync {
        /// The number of such calls that succeed first.
        skip: u64,
    },
    /// One write that needs space is short, and then all calls that need space fail with `ENOSPC` for this duration.
    BriefFull(Duration),
    /// Every second write is short for this duration.
    ShortWrites(Duration),
}

/// What a node has done since the last call that a [`TransientError`] affected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinceError {
    /// The time since that call, in milliseconds.
    pub elapsed_ms: u64,
    /// The number of calls that have made data durable.
    pub syncs: u64,
}

/// The progress of a [`TransientError`].
#[derive(Debug, Default)]
pub(crate) struct TransientProgress {
    /// The number of calls that the error could have affected.
    candidates: u64,
    first_write: Option<Instant>,
    last_error: Option<Instant>,
    syncs_since_error: u64,
}

impl TransientProgress {
    /// Counts an access, and returns the error with which it fails, if any.
    pub(crate) fn fail(&mut self, error: TransientError, access: Access) -> Option<Errno> {
        let errno = match error {
            TransientError::FailedWrite { skip } if access.writes() => {
                (self.count() == skip).then_some(Errno::EIO)
            }
            TransientError::FailedSync { skip } if access.writes_back() => {
                (self.count() == skip).then_some(Errno::EIO)
            }
            TransientError::BriefFull(duration) if access.needs_space() => {
                self.first_write.filter(|first| first.elapsed() < duration).map(|_| Errno::ENOSPC)
            }
            _ => None,
        };
        match errno {
            Some(_) => self.note_error(),
            None => self.syncs_since_error += u64::from(access.writes_back()),
        }
        errno
    }

    /// Counts a write that has not failed, and returns true if it should be short.
    pub(crate) fn shortens(&mut self, error: TransientError, access: Access) -> bool {
        if matches!(error, TransientError::BriefFull(_)) && !access.needs_space() {
            return false;
        }
        let first_write = *self.first_write.get_or_insert_with(Instant::now);
        match error {
            TransientError::BriefFull(_) => self.count() == 0,
            // The next write usually has the remainder. If it were short too, each record would take many calls.
            TransientError::ShortWrites(duration) => {
                first_write.elapsed() < duration && self.count().is_multiple_of(2)
            }
            TransientError::FailedWrite { .. } | TransientError::FailedSync { .. } => false,
        }
    }

    /// Records that a call has failed or was short.
    pub(crate) fn note_error(&mut self) {
        self.last_error = Some(Instant::now());
        self.syncs_since_error = 0;
    }

    /// Discounts the syncs so far as evidence of a recovery.
    pub(crate) fn forget_syncs(&mut self) {
        self.syncs_since_error = 0;
    }

    /// Returns `None` if no call has been affected yet.
    pub(crate) fn since_error(&self) -> Option<SinceError> {
        let elapsed_ms = self.last_error?.elapsed().as_millis() as u64;
        Some(SinceError { elapsed_ms, syncs: self.syncs_since_error })
    }

    /// Counts a candidate, and returns the number of earlier ones.
    fn count(&mut self) -> u64 {
        self.candidates += 1;
        self.candidates - 1
    }
}
