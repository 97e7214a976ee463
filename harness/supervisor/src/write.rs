//! The system calls that write to a descriptor.

use nix::libc;

/// The crate libc has no number of `sendfile` for ARM64.
pub(crate) const SENDFILE: i64 = if cfg!(target_arch = "aarch64") { 71 } else { 40 };

/// The calls that are a [`Write`].
pub(crate) const WRITES: [i64; 8] = [
    libc::SYS_write,
    libc::SYS_pwrite64,
    libc::SYS_writev,
    libc::SYS_pwritev,
    libc::SYS_pwritev2,
    SENDFILE,
    libc::SYS_splice,
    libc::SYS_copy_file_range,
];

/// A call that writes to a descriptor, which need not be a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Write {
    pub descriptor: i32,
    pub offset: Offset,
    pub length: Length,
    /// The flags of `pwritev2`.
    pub flags: i32,
    pub source: Source,
}

/// Where the bytes of a write come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The address of the buffer or the vectors.
    Memory(u64),
    /// The same for an asynchronous write.
    Request(u64),
    Copy {
        call: CopyCall,
        descriptor: i32,
        /// The address of the offset in that file. Null for its position.
        offset_address: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CopyCall {
    Sendfile,
    Splice,
    FileRange { flags: u32 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Offset {
    /// The position of the descriptor.
    Current,
    At(u64),
    /// The address of the offset.
    StoredAt(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Length {
    Bytes(u64),
    /// The sum over an array of `iovec`.
    Vectors {
        address: u64,
        count: u64,
    },
}
