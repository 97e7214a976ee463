//! The memory of a thread that waits in a system call.

use std::ffi::OsString;
use std::io::{IoSlice, IoSliceMut};
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::libc;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

/// Memory is mapped in multiples of this size.
const PAGE_BYTES: u64 = 4096;

/// In nanoseconds.
const SECOND: u64 = 1_000_000_000;

/// The kernel refuses a call with more buffers.
const MAX_BUFFERS: u64 = 1024;

/// A handle to a process's memory, identified by the ID of one of its threads.
///
/// All methods fail with `EFAULT` for an invalid address, just as the thread's system call would. Other
/// errors are the same as for `process_vm_readv(2)`.
#[derive(Clone, Copy, Debug)]
pub struct Memory(pub i32);

/// The buffers passed to a read or write, treated as a single byte sequence.
#[derive(Clone, Debug)]
pub struct Buffers(Vec<RemoteIoVec>);

impl Buffers {
    /// Creates a list containing a single buffer.
    pub fn single(address: u64, length: u64) -> Self {
        Self(vec![RemoteIoVec { base: address as usize, len: length as usize }])
    }

    /// Returns the total length of the buffers in bytes.
    pub fn len(&self) -> usize {
        self.0.iter().fold(0, |total, buffer| total.saturating_add(buffer.len))
    }

    /// Returns whether the total length is zero.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The address of the first byte.
    pub(crate) fn start(&self) -> Option<u64> {
        self.0.iter().find(|buffer| buffer.len > 0).map(|buffer| buffer.base as u64)
    }

    /// Returns the buffers that remain after skipping `skipped` bytes.
    #[must_use]
    pub fn after(&self, mut skipped: usize) -> Self {
        let mut rest = Vec::new();
        for buffer in &self.0 {
            let here = skipped.min(buffer.len);
            skipped -= here;
            rest.push(RemoteIoVec { base: buffer.base.wrapping_add(here), len: buffer.len - here });
        }
        Self(rest)
    }
}

impl Memory {
    /// Reads bytes.
    pub fn read(self, address: u64, length: usize) -> Result<Vec<u8>, Errno> {
        self.gather(&Buffers::single(address, length as u64), length)
    }

    /// Writes bytes.
    pub fn write(self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.scatter(&Buffers::single(address, bytes.len() as u64), bytes).map(drop)
    }

    /// Reads up to `limit` bytes from the start of the buffers.
    pub fn gather(self, buffers: &Buffers, limit: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; buffers.len().min(limit)];
        let read = process_vm_readv(Pid::from_raw(self.0), &mut [IoSliceMut::new(&mut bytes)], &buffers.0)?;
        if read == bytes.len() { Ok(bytes) } else { Err(Errno::EFAULT) }
    }

    /// Writes as many bytes as fit into the buffers, and returns the number written.
    pub fn scatter(self, buffers: &Buffers, bytes: &[u8]) -> Result<usize, Errno> {
        let length = bytes.len().min(buffers.len());
        let written =
            process_vm_writev(Pid::from_raw(self.0), &[IoSlice::new(&bytes[..length])], &buffers.0)?;
        if written == length { Ok(length) } else { Err(Errno::EFAULT) }
    }

    /// Reads an array of `struct iovec`.
    pub fn read_buffers(self, address: u64, count: u64) -> Result<Buffers, Errno> {
        if count > MAX_BUFFERS {
            return Err(Errno::EINVAL);
        }
        let bytes = self.read(address, 16 * count as usize)?;
        let mut buffers = Vec::new();
        for [base, length] in bytes.as_chunks::<8>().0.as_chunks::<2>().0 {
            buffers
                .push(RemoteIoVec { base: usize::from_ne_bytes(*base), len: usize::from_ne_bytes(*length) });
        }
        Ok(Buffers(buffers))
    }

    /// Reads a structure made up of 64-bit words.
    pub fn read_words<const N: usize>(self, address: u64) -> Result<[u64; N], Errno> {
        let bytes = self.read(address, 8 * N)?;
        let (words, _) = bytes.as_chunks::<8>();
        Ok(std::array::from_fn(|index| u64::from_ne_bytes(words[index])))
    }

    /// Writes a structure made up of 64-bit words.
    pub fn write_words(self, address: u64, words: &[u64]) -> Result<(), Errno> {
        self.write(address, &Vec::from_iter(words.iter().flat_map(|word| word.to_ne_bytes())))
    }

    /// Like [`write_words`](Self::write_words), but does nothing if the address is null. Use it for optional
    /// output arguments.
    pub fn write_optional(self, address: u64, words: &[u64]) -> Result<(), Errno> {
        if address == 0 { Ok(()) } else { self.write_words(address, words) }
    }

    /// Reads a 32-bit word.
    pub fn read_u32(self, address: u64) -> Result<u32, Errno> {
        let bytes = self.read(address, 4)?;
        bytes.first_chunk().map(|bytes| u32::from_ne_bytes(*bytes)).ok_or(Errno::EFAULT)
    }

    /// Writes a 32-bit word.
    pub fn write_u32(self, address: u64, value: u32) -> Result<(), Errno> {
        self.write(address, &value.to_ne_bytes())
    }

    /// Reads a `timespec` or `timeval` as nanoseconds. `unit_ns` is the unit of its second word. Returns
    /// `u64::MAX` for a null address.
    pub fn read_time(self, address: u64, unit_ns: u64) -> Result<u64, Errno> {
        if address == 0 {
            return Ok(u64::MAX);
        }
        let [seconds, fraction] = self.read_words(address)?;
        if (seconds as i64) < 0 || fraction >= SECOND / unit_ns {
            return Err(Errno::EINVAL);
        }
        Ok(seconds.saturating_mul(SECOND).saturating_add(fraction * unit_ns))
    }

    /// Writes a `timespec` or a `timeval`, unless the address is null.
    pub fn write_time(self, address: u64, time_ns: u64, unit_ns: u64) -> Result<(), Errno> {
        self.write_optional(address, &[time_ns / SECOND, time_ns % SECOND / unit_ns])
    }

    /// Reads a NUL-terminated path.
    pub fn read_path(self, address: u64) -> Result<PathBuf, Errno> {
        let mut path = Vec::new();
        while path.len() < libc::PATH_MAX as usize {
            // The next page may not be mapped. Most paths are short, so not the whole page is read.
            let position = address.saturating_add(path.len() as u64);
            let part = self.read(position, (PAGE_BYTES - position % PAGE_BYTES).min(256) as usize)?;
            let end = part.iter().position(|byte| *byte == 0);
            path.extend_from_slice(&part[..end.unwrap_or(part.len())]);
            if end.is_some() {
                return Ok(OsString::from_vec(path).into());
            }
        }
        Err(Errno::ENAMETOOLONG)
    }
}
