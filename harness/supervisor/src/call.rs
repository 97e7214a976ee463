//! The system calls that are watched, and what their arguments mean.

use nix::libc;

use crate::arguments::is_page_aligned;
use crate::seccomp::{Condition, Rule};
use crate::write::{CopyCall, Length, Offset, SENDFILE, Source, WRITES, Write};
use crate::{InterceptOptions, interruptions, stalls};

/// ARM64 has only `openat`.
const OPEN: Option<i64> = if cfg!(target_arch = "x86_64") { Some(2) } else { None };

/// ARM64 has only `unlinkat`.
const UNLINK: Option<i64> = if cfg!(target_arch = "x86_64") { Some(87) } else { None };
/// ARM64 has only `renameat` and `renameat2`.
const RENAME: Option<i64> = if cfg!(target_arch = "x86_64") { Some(82) } else { None };
/// The `libc` crate does not define this number for all targets.
const RENAMEAT: i64 = if cfg!(target_arch = "x86_64") { 264 } else { 38 };

/// Marks the `sendmsg` that hands a new process's listener to the supervisor, because nothing could respond
/// to that call yet. Unix sockets ignore this flag.
pub(crate) const HANDOVER_FLAG: i32 = libc::MSG_DONTROUTE;

/// The rules for these things.
pub(crate) fn rules(intercept: InterceptOptions) -> Vec<Rule> {
    let mut rules = Vec::from(interruptions::rules());
    if intercept.stalls {
        rules.extend(stalls::rules());
    }
    // A thread may stall before each step.
    let has_steps = intercept.steps || intercept.stalls;
    if has_steps {
        rules.extend([libc::SYS_sendto, libc::SYS_sendmmsg].map(Rule::always));
        let is_not_handover = Condition { is_negated: true, ..Condition::has_flag(2, HANDOVER_FLAG) };
        rules.push(Rule::always(libc::SYS_sendmsg).only_if(is_not_handover));
        rules.extend([RENAMEAT, libc::SYS_renameat2, libc::SYS_unlinkat].map(Rule::always));
        rules.extend([RENAME, UNLINK].into_iter().flatten().map(Rule::always));
    }
    if intercept.files || has_steps {
        let syncs = [libc::SYS_fsync, libc::SYS_fdatasync, libc::SYS_sync, libc::SYS_syncfs];
        for number in WRITES.into_iter().chain(syncs) {
            // A write to a socket matters only as a step.
            let is_only_for_files = !has_steps && [libc::SYS_write, libc::SYS_writev].contains(&number);
            rules.push(Rule { is_only_for_files, ..Rule::always(number) });
        }
        rules.extend([libc::SYS_fallocate, libc::SYS_ftruncate, libc::SYS_truncate].map(Rule::always));
        rules.push(Rule::always(libc::SYS_openat).only_if(Condition::has_flag(2, libc::O_TRUNC)));
        if let Some(open) = OPEN {
            rules.push(Rule::always(open).only_if(Condition::has_flag(1, libc::O_TRUNC)));
        }
    }
    if intercept.files {
        rules.push(Rule::always(libc::SYS_msync).only_if(Condition::has_flag(2, libc::MS_SYNC)));
        rules.push(Rule::always(libc::SYS_mmap).only_if(Condition::has_flag(3, libc::MAP_SHARED)));
        rules.push(Rule::always(libc::SYS_mprotect).only_if(Condition::has_flag(2, libc::PROT_WRITE)));
        rules.push(Rule::always(libc::SYS_io_submit));
        // A ring could sync a file without a system call. Programs that use one can do without on older kernels.
        rules.push(Rule { is_refused: true, ..Rule::always(libc::SYS_io_uring_setup) });
    }
    rules
}

/// What a call asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Call {
    Write(Write),
    /// Requests of asynchronous I/O: the address of an array of pointers to them, and their number.
    Submit {
        context: u64,
        list: u64,
        count: u64,
    },
    /// Space for a file. The call may also change its contents.
    Allocate {
        descriptor: i32,
        mode: AllocationMode,
        offset: u64,
        length: u64,
    },
    /// A new length for a file.
    Resize {
        file: FileName,
        /// `None` if the arguments rule out a change to an existing file.
        length: Option<u64>,
    },
    /// A shared mapping of a file.
    Map {
        descriptor: i32,
        is_writable: bool,
    },
    /// The right to write at these addresses, where files may be mapped.
    MakeWritable {
        address: u64,
        length: u64,
    },
    /// The sync of a file or a directory.
    Sync {
        descriptor: i32,
    },
    /// The sync of the files that are mapped at these addresses.
    SyncMemory {
        address: u64,
        length: u64,
        flags: i32,
    },
    /// The sync of the file system that a descriptor belongs to.
    SyncFileSystem {
        descriptor: i32,
    },
    /// The sync of all file systems, which cannot report an error.
    SyncAll,
    Rename {
        from: FileName,
        to: FileName,
    },
    Unlink(FileName),
    /// A call that can only write to a socket.
    Send,
    /// A new action for a signal, which is at this address.
    SetSignalAction {
        signal: i32,
        address: u64,
    },
    /// Nothing that concerns the supervisor.
    Other,
}

/// What `fallocate` does with its range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AllocationMode {
    Reserve,
    /// Reserves it and fills it with zeros.
    Zero,
    PunchHole,
    /// Cuts it out or inserts it, which moves the rest of the file.
    Shift,
    /// A mode that is invalid, or that few kernels have.
    Unsupported,
}

impl AllocationMode {
    fn new(mode: i32) -> Self {
        match (mode & !libc::FALLOC_FL_KEEP_SIZE, mode & libc::FALLOC_FL_KEEP_SIZE != 0) {
            (0 | libc::FALLOC_FL_UNSHARE_RANGE, _) => Self::Reserve,
            (libc::FALLOC_FL_ZERO_RANGE, _) => Self::Zero,
            (libc::FALLOC_FL_PUNCH_HOLE, true) => Self::PunchHole,
            (libc::FALLOC_FL_COLLAPSE_RANGE | libc::FALLOC_FL_INSERT_RANGE, false) => Self::Shift,
            _ => Self::Unsupported,
        }
    }
}

/// How a call names a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileName {
    Descriptor(i32),
    /// The address of a path, and the descriptor at which it starts if it is relative.
    Path {
        directory: i32,
        address: u64,
    },
}

impl FileName {
    /// The path at an address, which starts at the working directory.
    fn path(address: u64) -> Self {
        Self::Path { directory: libc::AT_FDCWD, address }
    }
}

impl Call {
    pub(crate) fn new(number: i64, arguments: [u64; 6]) -> Self {
        // These are the six arguments of the system call, in the order of its manual page.
        let [a, b, c, d, e, f] = arguments;
        let write = |descriptor: u64, offset, length, flags: u64| {
            let source = Source::Memory(b);
            Self::Write(Write { descriptor: descriptor as i32, offset, length, flags: flags as i32, source })
        };
        let copy = |call, [from, offset_address, to, target_address, length]: [u64; 5]| {
            Self::Write(Write {
                descriptor: to as i32,
                offset: if target_address == 0 { Offset::Current } else { Offset::StoredAt(target_address) },
                length: Length::Bytes(length),
                flags: 0,
                source: Source::Copy { call, descriptor: from as i32, offset_address },
            })
        };
        let truncate = |file| Self::Resize { file, length: i64::try_from(b).is_ok().then_some(b) };
        let open = |file, flags: u64| {
            let has = |wanted: i32| flags as i32 & wanted == wanted;
            let is_spared = has(libc::O_PATH) || has(libc::O_DIRECTORY) || has(libc::O_CREAT | libc::O_EXCL);
            Self::Resize { file, length: (!is_spared).then_some(0) }
        };
        let vectors = Length::Vectors { address: b, count: c };
        match number {
            libc::SYS_write => write(a, Offset::Current, Length::Bytes(c), 0),
            libc::SYS_pwrite64 => write(a, Offset::At(d), Length::Bytes(c), 0),
            libc::SYS_writev => write(a, Offset::Current, vectors, 0),
            libc::SYS_pwritev => write(a, Offset::At(d), vectors, 0),
            // An offset of -1 means the current position of the file.
            libc::SYS_pwritev2 => {
                write(a, if d == u64::MAX { Offset::Current } else { Offset::At(d) }, vectors, f)
            }
            SENDFILE => copy(CopyCall::Sendfile, [b, c, a, 0, d]),
            libc::SYS_splice => copy(CopyCall::Splice, [a, b, c, d, e]),
            libc::SYS_copy_file_range => copy(CopyCall::FileRange { flags: f as u32 }, [a, b, c, d, e]),
            libc::SYS_io_submit => Self::Submit { context: a, list: c, count: b },
            libc::SYS_fallocate => Self::Allocate {
                descriptor: a as i32,
                mode: AllocationMode::new(b as i32),
                offset: c,
                length: d,
            },
            libc::SYS_ftruncate => truncate(FileName::Descriptor(a as i32)),
            libc::SYS_truncate => truncate(FileName::path(a)),
            libc::SYS_openat => open(FileName::Path { directory: a as i32, address: b }, c),
            number if Some(number) == OPEN => open(FileName::path(a), b),
            libc::SYS_mmap if b == 0 || !is_page_aligned(f) => Self::Other,
            // An anonymous mapping has no file.
            libc::SYS_mmap if d as i32 & libc::MAP_ANONYMOUS != 0 => Self::Other,
            libc::SYS_mmap => {
                Self::Map { descriptor: e as i32, is_writable: c as i32 & libc::PROT_WRITE != 0 }
            }
            libc::SYS_mprotect => Self::MakeWritable { address: a, length: b },
            libc::SYS_fsync | libc::SYS_fdatasync => Self::Sync { descriptor: a as i32 },
            libc::SYS_msync => Self::SyncMemory { address: a, length: b, flags: c as i32 },
            libc::SYS_sync => Self::SyncAll,
            libc::SYS_syncfs => Self::SyncFileSystem { descriptor: a as i32 },
            RENAMEAT | libc::SYS_renameat2 => Self::Rename {
                from: FileName::Path { directory: a as i32, address: b },
                to: FileName::Path { directory: c as i32, address: d },
            },
            number if Some(number) == RENAME => {
                Self::Rename { from: FileName::path(a), to: FileName::path(b) }
            }
            libc::SYS_unlinkat => Self::Unlink(FileName::Path { directory: a as i32, address: b }),
            number if Some(number) == UNLINK => Self::Unlink(FileName::path(a)),
            libc::SYS_sendto | libc::SYS_sendmsg | libc::SYS_sendmmsg => Self::Send,
            libc::SYS_rt_sigaction => Self::SetSignalAction { signal: a as i32, address: b },
            _ => Self::Other,
        }
    }
}
