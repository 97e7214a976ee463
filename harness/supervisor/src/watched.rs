//! The choice of what is watched.

use serde::{Deserialize, Serialize};

/// Selects what a supervisor intercepts. Each option slows the node down slightly, so a test enables only
/// what its faults require.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InterceptOptions {
    /// Whether to track writes to the node's files, and their syncs.
    pub files: bool,
    /// Whether to also track directory entries. This keeps one descriptor open per file.
    pub directories: bool,
    /// Whether the node has a wall clock of its own, which faults can skew.
    pub clock: bool,
    /// Whether to track the order of file operations and sends, for crash points.
    pub steps: bool,
    /// Whether to intercept the calls at which a thread may stall.
    pub stalls: bool,
}

impl InterceptOptions {
    pub(crate) const ALL: Self =
        Self { files: true, directories: true, clock: true, steps: true, stalls: true };

    /// Returns the options that either of the two has.
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self {
            files: self.files || other.files,
            directories: self.directories || other.directories,
            clock: self.clock || other.clock,
            steps: self.steps || other.steps,
            stalls: self.stalls || other.stalls,
        }
    }
}
