//! The thread that waits in a system call: its descriptors and its memory, as `proc(5)` shows them.

use std::fs;
use std::io;
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use nix::libc;
use rustix::fs::{Mode, OFlags, ResolveFlags, open, openat2};

use crate::write::{Length, Source, WRITES, Write};
use crate::{Buffers, Mapping, Memory, clock, untraced};

/// Whether an executable is a shell.
pub(crate) fn is_shell(executable: &Path) -> bool {
    ["sh", "ash", "bash", "busybox", "dash", "ksh", "zsh"].iter().any(|shell| executable.ends_with(shell))
}

/// A thread, by its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Caller(pub i32);

/// Where a write goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Extent {
    /// `None` for the end of the file.
    pub offset: Option<u64>,
    pub length: u64,
    /// Whether the data is synced before the call returns.
    pub is_durable: bool,
}

/// The state of an open file description.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenFile {
    pub position: u64,
    flags: i32,
}

impl OpenFile {
    pub(crate) fn has(self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    /// False for a descriptor that only names a file, which every operation on the contents rejects.
    pub(crate) fn is_usable(self) -> bool {
        !self.has(libc::O_PATH)
    }

    pub(crate) fn is_readable(self) -> bool {
        self.is_usable() && matches!(self.flags & libc::O_ACCMODE, libc::O_RDONLY | libc::O_RDWR)
    }

    pub(crate) fn is_writable(self) -> bool {
        matches!(self.flags & libc::O_ACCMODE, libc::O_WRONLY | libc::O_RDWR)
    }
}

impl Caller {
    /// The path of an entry in the thread's directory in `/proc`.
    pub(crate) fn entry(self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.0).into()
    }

    /// The main thread of this thread's process.
    pub(crate) fn process(self) -> Option<Self> {
        self.related("Tgid:")
    }

    /// The thread that a field of the `status` file refers to, such as `PPid:`.
    pub(crate) fn related(self, field: &str) -> Option<Self> {
        self.relatives([field]).map(|[relative]| relative)
    }

    /// Like [`related`](Self::related), for several fields. Of a field with one ID for each namespace, this returns the innermost.
    pub(crate) fn relatives<const N: usize>(self, fields: [&str; N]) -> Option<[Self; N]> {
        let status = fs::read(self.entry("status")).ok()?;
        let status = String::from_utf8_lossy(&status);
        let read = |field: &str| {
            let ids = status.lines().find_map(|line| line.strip_prefix(field))?;
            ids.split_whitespace().last()?.parse().ok().map(Self)
        };
        Vec::from_iter(fields.into_iter().map_while(read)).try_into().ok()
    }

    /// The processes of this thread's node: its ancestors below the supervisor's process, and all of their descendants.
    pub(crate) fn family(self) -> Vec<Self> {
        let parent = |process: &Self| {
            process.related("PPid:").filter(|parent| parent.0 > 1 && !parent.is_in_this_process())
        };
        let mut family = Vec::from_iter(std::iter::successors(self.process(), parent));
        let mut unvisited = family.clone();
        while let Some(process) = unvisited.pop() {
            for thread in fs::read_dir(process.entry("task")).into_iter().flatten().flatten() {
                let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
                for child in children.split_whitespace().filter_map(|id| id.parse().ok().map(Self)) {
                    if !family.contains(&child) {
                        family.push(child);
                        unvisited.push(child);
                    }
                }
            }
        }
        family
    }

    /// Whether the thread belongs to the supervisor's own process.
    pub(crate) fn is_in_this_process(self) -> bool {
        Path::new(&format!("/proc/self/task/{}", self.0)).exists()
    }

    /// Whether the supervisor or the test's clock traces the thread, and so restarts its interrupted calls.
    pub(crate) fn is_traced_by_supervisor(self) -> bool {
        self.related("TracerPid:").is_some_and(Self::is_in_this_process) || clock::is_inherited()
    }

    /// The program that the thread runs. `None` if it has exited.
    pub(crate) fn executable(self) -> Option<PathBuf> {
        fs::read_link(self.entry("exe")).ok()
    }

    /// A link to the file of a descriptor. It works even if the file has no name any more.
    pub(crate) fn link(self, descriptor: i32) -> PathBuf {
        format!("/proc/{}/fd/{descriptor}", self.0).into()
    }

    /// Resolves a file as the thread would in a call like `fstatat`. `address` points to the path, and may be
    /// null.
    pub(crate) fn open_at(self, directory: i32, address: u64, at_flags: i32) -> io::Result<OwnedFd> {
        let path = if address == 0 { PathBuf::new() } else { self.memory().read_path(address)? };
        let is_absolute = path.is_absolute();
        let start = if is_absolute {
            self.entry("root")
        } else if directory == libc::AT_FDCWD {
            self.entry("cwd")
        } else {
            self.link(directory)
        };
        let mut flags = OFlags::PATH | OFlags::CLOEXEC;
        let start = open(start, flags, Mode::empty())?;
        if path.as_os_str().is_empty() && at_flags & libc::AT_EMPTY_PATH != 0 {
            return Ok(start);
        }
        flags.set(OFlags::NOFOLLOW, at_flags & libc::AT_SYMLINK_NOFOLLOW != 0);
        // A path such as /dev/stdout would lead to a file of the supervisor.
        let mut resolve = ResolveFlags::NO_MAGICLINKS;
        resolve.set(ResolveFlags::IN_ROOT, is_absolute);
        Ok(openat2(start, path, flags, Mode::empty(), resolve)?)
    }

    /// False if the thread has certainly returned from its last write: it has ended, or waits in another call.
    pub(crate) fn may_be_writing(self) -> bool {
        match fs::read_to_string(self.entry("syscall")) {
            Ok(call) => call
                .split(' ')
                .next()
                .and_then(|number| number.parse().ok())
                .is_none_or(|number| WRITES.contains(&number) || number == libc::SYS_fallocate),
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        }
    }

    /// The signals for which the process has a handler. Bit 0 is for signal 1.
    pub(crate) fn caught_signals(self) -> io::Result<u64> {
        self.signal_sets(["SigCgt:"]).map(|[caught]| caught)
    }

    /// The sets of signals in these fields of the `status` file.
    pub(crate) fn signal_sets<const N: usize>(self, fields: [&str; N]) -> io::Result<[u64; N]> {
        let status = fs::read(self.entry("status"))?;
        let status = String::from_utf8_lossy(&status);
        let mut sets = [0; N];
        for (set, field) in sets.iter_mut().zip(fields) {
            let mask = status.lines().find_map(|line| line.strip_prefix(field)).unwrap_or_default();
            *set = u64::from_str_radix(mask.trim(), 16).map_err(io::Error::other)?;
        }
        Ok(sets)
    }

    /// The first bytes of a write, as many as `limit` returns for its length. `None` if they are not in the thread's memory.
    pub(crate) fn written_bytes(self, write: Write, limit: impl FnOnce(usize) -> usize) -> Option<Vec<u8>> {
        let Source::Memory(source) = write.source else { return None };
        let buffers = match write.length {
            Length::Bytes(length) => Buffers::single(source, length),
            Length::Vectors { address, count } => self.memory().read_buffers(address, count).ok()?,
        };
        self.memory().gather(&buffers, limit(buffers.len())).ok()
    }

    pub(crate) fn open_file(self, descriptor: i32) -> io::Result<OpenFile> {
        let mut start = [0; 64];
        let file = untraced::open(&self.entry(&format!("fdinfo/{descriptor}")))?;
        let length = untraced::read_at(&file, &mut start, 0)?;
        let text = String::from_utf8_lossy(&start[..length]);
        let parsed = match Vec::from_iter(text.split_whitespace().take(4))[..] {
            ["pos:", position, "flags:", flags] => {
                position.parse().ok().zip(i32::from_str_radix(flags, 8).ok())
            }
            _ => None,
        };
        let parsed = parsed.map(|(position, flags)| OpenFile { position, flags });
        parsed.ok_or_else(|| io::Error::other(format!("expected pos and flags in fdinfo, found {text:?}")))
    }

    /// The shared mappings at these addresses, each with the offsets in its file. A private mapping never changes its file.
    pub(crate) fn shared_at(self, addresses: &Range<u64>) -> io::Result<Vec<(Mapping, Range<u64>)>> {
        let mut parts = Vec::new();
        for mapping in Mapping::for_process(self.0)? {
            if let Some(offsets) = mapping.offsets_at(addresses).filter(|_| mapping.is_shared) {
                parts.push((mapping, offsets));
            }
        }
        Ok(parts)
    }

    pub(crate) fn memory(self) -> Memory {
        Memory(self.0)
    }
}
