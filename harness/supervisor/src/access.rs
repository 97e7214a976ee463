//! Classifies system calls by what they do with the disk.

/// What a call does with the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Write,
    DurableWrite,
    /// A sync of a file that has unsynced data.
    Writeback,
    /// A sync of a directory, of a file system, or of a file without unsynced data.
    Sync,
    /// A sync that has no way to report an error.
    SilentSync,
    Allocation,
}

impl Access {
    pub(crate) fn writes(self) -> bool {
        matches!(self, Self::Write | Self::DurableWrite)
    }

    pub(crate) fn needs_space(self) -> bool {
        self.writes() || self == Self::Allocation
    }

    pub(crate) fn syncs(self) -> bool {
        self.writes_back() || matches!(self, Self::Sync | Self::SilentSync)
    }

    /// Whether the call waits for file contents to reach the disk.
    pub(crate) fn writes_back(self) -> bool {
        matches!(self, Self::Writeback | Self::DurableWrite)
    }
}
