//! The thread that waits in a system call: its descriptors and its memory, as `proc(5)` shows them.

use std::fs::{self, File};
use std::io::{self, IoSlice, IoSliceMut, Read};
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::path::PathBuf;

use nix::libc;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use rustix::fs::{Mode, OFlags, ResolveFlags, open, openat2};

use crate::write::{Length, Offset, WRITES, Write};

/// The kernel refuses a call with more vectors.
const MAX_VECTORS: u64 = 1024;

/// Memory is mapped in multiples of this size.
const PAGE_BYTES: u64 = 4096;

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

impl Caller {
    /// The path of an entry in the thread's directory in `/proc`.
    pub(crate) fn entry(self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.0).into()
    }

    /// A link to the file of a descriptor. It works even if the file has no name any more.
    pub(crate) fn link(self, descriptor: i32) -> PathBuf {
        format!("/proc/{}/fd/{descriptor}", self.0).into()
    }

    /// Finds a file as the thread would with a call like `fstatat`. `address` is that of the path, and may be null.
    pub(crate) fn open_at(self, directory: i32, address: u64, at_flags: i32) -> io::Result<OwnedFd> {
        let path = if address == 0 { Vec::new() } else { self.read_path(address)? };
        let is_absolute = path.starts_with(b"/");
        let start = if is_absolute {
            self.entry("root")
        } else if directory == libc::AT_FDCWD {
            self.entry("cwd")
        } else {
            self.link(directory)
        };
        let mut flags = OFlags::PATH | OFlags::CLOEXEC;
        let start = open(start, flags, Mode::empty())?;
        if path.is_empty() && at_flags & libc::AT_EMPTY_PATH != 0 {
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

    /// Whether a signal has come for a thread whose call the supervisor holds. The thread then goes on waiting, but its state
    /// changes from interruptible to uninterruptible.
    pub(crate) fn is_held_back_from_signal(self) -> bool {
        let Ok(stat) = fs::read(self.entry("stat")) else { return false };
        // The state follows the name, which is in parentheses and may contain some.
        let after_name = stat.rsplit(|byte| *byte == b')').next().unwrap_or_default();
        after_name.starts_with(b" D")
    }

    /// The signals for which the process has a handler. Bit 0 is for signal 1.
    pub(crate) fn caught_signals(self) -> io::Result<u64> {
        let status = fs::read(self.entry("status"))?;
        let status = String::from_utf8_lossy(&status);
        let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).unwrap_or_default();
        u64::from_str_radix(mask.trim(), 16).map_err(io::Error::other)
    }

    pub(crate) fn is_open_for_writing(self, descriptor: i32) -> io::Result<bool> {
        let (_, flags) = self.position_and_flags(descriptor)?;
        Ok(flags & libc::O_ACCMODE != libc::O_RDONLY)
    }

    pub(crate) fn extent(self, write: Write) -> io::Result<Extent> {
        let (position, flags) = self.position_and_flags(write.descriptor)?;
        let offset = match write.offset {
            // On Linux, even pwrite appends then.
            _ if flags & libc::O_APPEND != 0 || write.flags & libc::RWF_APPEND != 0 => None,
            Offset::Current => Some(position),
            Offset::At(offset) => Some(offset),
            Offset::StoredAt(address) => self.read_words(address, 1)?.pop(),
        };
        let length = match write.length {
            Length::Bytes(length) => length,
            Length::Vectors { address, count } => {
                let words = self.read_words(address, 2 * count.min(MAX_VECTORS) as usize)?;
                words.into_iter().skip(1).step_by(2).fold(0, u64::saturating_add)
            }
        };
        // O_SYNC includes the bit of O_DSYNC.
        let is_durable = flags & libc::O_DSYNC != 0 || write.flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0;
        Ok(Extent { offset, length, is_durable })
    }

    fn position_and_flags(self, descriptor: i32) -> io::Result<(u64, i32)> {
        let mut start = [0; 64];
        let length = File::open(self.entry(&format!("fdinfo/{descriptor}")))?.read(&mut start)?;
        let text = String::from_utf8_lossy(&start[..length]);
        let parsed = match Vec::from_iter(text.split_whitespace().take(4))[..] {
            ["pos:", position, "flags:", flags] => {
                position.parse().ok().zip(i32::from_str_radix(flags, 8).ok())
            }
            _ => None,
        };
        parsed.ok_or_else(|| io::Error::other(format!("expected pos and flags in fdinfo, found {text:?}")))
    }

    /// The parts of files that are mapped at these addresses: the number of each inode, and the offsets in it.
    pub(crate) fn mapped_at(self, addresses: &Range<u64>) -> io::Result<Vec<(u64, Range<u64>)>> {
        let maps = fs::read(self.entry("maps"))?;
        Ok(String::from_utf8_lossy(&maps).lines().filter_map(|line| overlap(line, addresses)).collect())
    }

    fn read(self, address: u64, bytes: &mut [u8]) -> io::Result<()> {
        let remote = [RemoteIoVec { base: address as usize, len: bytes.len() }];
        process_vm_readv(Pid::from_raw(self.0), &mut [IoSliceMut::new(bytes)], &remote)?;
        Ok(())
    }

    fn read_words(self, address: u64, count: usize) -> io::Result<Vec<u64>> {
        let mut words = vec![[0; 8]; count];
        self.read(address, words.as_flattened_mut())?;
        Ok(words.into_iter().map(u64::from_ne_bytes).collect())
    }

    /// Reads a structure that consists of words of 64 bits.
    pub(crate) fn read_array<const N: usize>(self, address: u64) -> io::Result<[u64; N]> {
        let mut words = [[0; 8]; N];
        self.read(address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    pub(crate) fn read_u32(self, address: u64) -> io::Result<u32> {
        let mut bytes = [0; 4];
        self.read(address, &mut bytes)?;
        Ok(u32::from_ne_bytes(bytes))
    }

    /// Reads a path, without the zero at its end.
    pub(crate) fn read_path(self, address: u64) -> io::Result<Vec<u8>> {
        let mut path = Vec::new();
        while path.len() < libc::PATH_MAX as usize {
            // The next page may not be mapped.
            let position = address.saturating_add(path.len() as u64);
            let mut rest_of_page = vec![0; (PAGE_BYTES - position % PAGE_BYTES) as usize];
            self.read(position, &mut rest_of_page)?;
            let end = rest_of_page.iter().position(|byte| *byte == 0);
            path.extend_from_slice(&rest_of_page[..end.unwrap_or(rest_of_page.len())]);
            if end.is_some() {
                return Ok(path);
            }
        }
        Err(io::ErrorKind::InvalidFilename.into())
    }

    pub(crate) fn write_words(self, address: u64, words: &[i64]) -> io::Result<()> {
        let bytes = Vec::from_iter(words.iter().flat_map(|word| word.to_ne_bytes()));
        let remote = [RemoteIoVec { base: address as usize, len: bytes.len() }];
        Ok(process_vm_writev(Pid::from_raw(self.0), &[IoSlice::new(&bytes)], &remote).map(drop)?)
    }
}

/// The inode and the offsets that a line of `maps` has at these addresses.
fn overlap(line: &str, addresses: &Range<u64>) -> Option<(u64, Range<u64>)> {
    let [span, _, offset, _, inode] = Vec::from_iter(line.split_whitespace().take(5))[..] else {
        return None;
    };
    let hex = |digits| u64::from_str_radix(digits, 16).ok();
    let (first, last) = span.split_once('-')?;
    let first = hex(first)?;
    let last = hex(last)?;
    let offset = hex(offset)?;
    let from = addresses.start.max(first);
    let to = addresses.end.min(last);
    if from >= to {
        return None;
    }
    Some((inode.parse().ok()?, offset + (from - first)..offset + (to - first)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_become_offsets_in_the_mapped_file() {
        let line = "7000-a000 rw-s 00002000 fe:00 41 /data/with a space";
        assert_eq!(overlap(line, &(0x8000..0x20000)), Some((41, 0x3000..0x5000)));
        assert_eq!(overlap(line, &(0xa000..0xb000)), None);
    }
}
