//! Classifies system calls by what they do with the disk.

/// What a call does with the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Write {
        is_durable: bool,
        /// False if the file already has space for all of the bytes.
        needs_space: bool,
    },
    /// A sync of a file or a file system that has unsynced data.
    Writeback,
    /// Any other sync that can report an error.
    Sync,
    /// A sync that has no way to report an error.
    SilentSync,
    Allocation,
}

impl Access {
    pub(crate) fn writes(self) -> bool {
        matches!(self, Self::Write { .. })
    }

    pub(crate) fn needs_space(self) -> bool {
        matches!(self, Self::Write { needs_space: true, .. } | Self::Allocation)
    }

    pub(crate) fn syncs(self) -> bool {
        self.writes_back() || matches!(self, Self::Sync | Self::SilentSync)
    }

    /// Whether the call waits for file contents to reach the disk.
    pub(crate) fn writes_back(self) -> bool {
        matches!(self, Self::Writeback | Self::Write { is_durable: true, .. })
    }
}
