//! The system calls that are watched, and what their arguments mean.

use nix::libc;

use crate::clock::{self, Reading, Stat, Timer, Wait};
use crate::seccomp::{Condition, Rule};
use crate::write::{Length, Offset, SENDFILE, WRITES, Write};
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
    let mut rules = if intercept.clock { clock::rules() } else { Vec::new() };
    rules.extend(interruptions::rules());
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
        list: u64,
        count: u64,
    },
    /// Space for a file. The call may also change its contents.
    Allocate {
        descriptor: i32,
        change: ContentChange,
    },
    /// A new length for a file.
    Resize {
        file: FileName,
        length: u64,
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
    },
    /// `sync` cannot report an error, but `syncfs` can.
    SyncAll {
        may_fail: bool,
    },
    Rename {
        from: FileName,
        to: FileName,
    },
    Unlink(FileName),
    /// A call that can only write to a socket.
    Send,
    ReadClock(Reading),
    Wait(Wait),
    SetTimer(Timer),
    Stat(Stat),
    /// New times for a file, which are at this address.
    SetFileTimes {
        address: u64,
    },
    /// A new action for a signal, which is at this address.
    SetSignalAction {
        signal: i32,
        address: u64,
    },
    /// A program has just been executed.
    Start,
    /// Nothing that concerns the supervisor.
    Other,
}

/// What `fallocate` does with the contents of its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ContentChange {
    None,
    /// These bytes become zeros.
    Zeros {
        offset: u64,
        length: u64,
    },
    /// Any other change, such as a range that is cut out.
    Other,
}

impl ContentChange {
    fn new(mode: i32, offset: u64, length: u64) -> Self {
        match mode & !libc::FALLOC_FL_KEEP_SIZE {
            0 => Self::None,
            libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE => Self::Zeros { offset, length },
            _ => Self::Other,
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
            let is_copy = [SENDFILE, libc::SYS_splice, libc::SYS_copy_file_range].contains(&number);
            let source = (!is_copy).then_some(b);
            Self::Write(Write { descriptor: descriptor as i32, offset, length, flags: flags as i32, source })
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
            SENDFILE => write(a, Offset::Current, Length::Bytes(d), 0),
            // The target is the third argument. The fourth points to its offset, or is null for the current position.
            libc::SYS_splice | libc::SYS_copy_file_range => {
                write(c, if d == 0 { Offset::Current } else { Offset::StoredAt(d) }, Length::Bytes(e), 0)
            }
            libc::SYS_io_submit => Self::Submit { list: c, count: b },
            libc::SYS_fallocate => {
                Self::Allocate { descriptor: a as i32, change: ContentChange::new(b as i32, c, d) }
            }
            libc::SYS_ftruncate => Self::Resize { file: FileName::Descriptor(a as i32), length: b },
            libc::SYS_truncate => Self::Resize { file: FileName::path(a), length: b },
            libc::SYS_openat => {
                Self::Resize { file: FileName::Path { directory: a as i32, address: b }, length: 0 }
            }
            number if Some(number) == OPEN => Self::Resize { file: FileName::path(a), length: 0 },
            // An anonymous mapping has no file.
            libc::SYS_mmap if d as i32 & libc::MAP_ANONYMOUS != 0 => Self::Other,
            libc::SYS_mmap => {
                Self::Map { descriptor: e as i32, is_writable: c as i32 & libc::PROT_WRITE != 0 }
            }
            libc::SYS_mprotect => Self::MakeWritable { address: a, length: b },
            libc::SYS_fsync | libc::SYS_fdatasync => Self::Sync { descriptor: a as i32 },
            libc::SYS_msync => Self::SyncMemory { address: a, length: b },
            libc::SYS_sync => Self::SyncAll { may_fail: false },
            libc::SYS_syncfs => Self::SyncAll { may_fail: true },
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
            libc::SYS_exit_group => Self::Other,
            libc::SYS_futex if stalls::futex_wake().matches(number, arguments) => Self::Other,
            number => clock::call(number, arguments),
        }
    }
}
