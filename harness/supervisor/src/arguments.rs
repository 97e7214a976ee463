//! The checks that Linux applies to a call before it touches a file.
//!
//! The supervisor decides before the kernel runs a call, and never sees the result. A call that fails these checks is left to the
//! kernel, which rejects it, and changes nothing in the model. Each check holds on every file system, because overlooking a sync
//! that succeeds would lose durable data.

use std::io;
use std::ops::Range;
use std::path::Path;

use nix::errno::Errno;
use nix::libc;
use nix::unistd::{SysconfVar, sysconf};
use rustix::fs::{AtFlags, CWD, StatxFlags, statx};

use crate::caller::{Caller, Extent, OpenFile};
use crate::write::{CopyCall, Length, Offset, Source, Write};
use crate::{Buffers, untraced};

/// No disk accepts a direct write in smaller units.
const SECTOR: u64 = 512;

/// The flags of `pwritev2` whose effect is modelled.
const WRITE_FLAGS: i32 = libc::RWF_HIPRI | libc::RWF_DSYNC | libc::RWF_SYNC | libc::RWF_APPEND;

/// What a call to write will do with a regular file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteOutcome {
    Writes(Extent),
    /// The kernel rejects the call, or finds nothing to write. It then syncs nothing either.
    Nothing,
    /// Only some kernels and file systems accept its flags, so the supervisor must reject them as the others do.
    Unsupported,
}

/// Inspects a write to a regular file.
pub(crate) fn check_write(caller: Caller, write: Write) -> io::Result<WriteOutcome> {
    let file = caller.open_file(write.descriptor)?;
    let position = match write.offset {
        Offset::Current => file.position,
        Offset::At(offset) => offset,
        Offset::StoredAt(address) => caller.memory().read_words::<1>(address)?[0],
    };
    let length = match (write.source, write.length) {
        (Source::Memory(address) | Source::Request(address), Length::Bytes(length)) => {
            length_from_memory(caller, write, file, position, &Buffers::single(address, length))
        }
        (_, Length::Vectors { address, count }) => match caller.memory().read_buffers(address, count) {
            Err(Errno::EINVAL | Errno::EFAULT) => 0,
            buffers => length_from_memory(caller, write, file, position, &buffers?),
        },
        (Source::Copy { .. }, _) if file.has(libc::O_APPEND) => 0,
        (Source::Copy { call, descriptor, offset_address }, Length::Bytes(length)) => {
            length.min(available(caller, write, call, descriptor, offset_address)?)
        }
    };
    if !file.is_writable() || file_range(position, length).is_none() {
        return Ok(WriteOutcome::Nothing);
    }
    let known_flags = if file.has(libc::O_DIRECT) { WRITE_FLAGS | libc::RWF_NOWAIT } else { WRITE_FLAGS };
    if write.flags & !known_flags != 0 {
        return Ok(WriteOutcome::Unsupported);
    }
    // O_SYNC includes the bit of O_DSYNC.
    let is_durable = file.has(libc::O_DSYNC) || write.flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0;
    let offset = (!appends(write, file)).then_some(position);
    Ok(WriteOutcome::Writes(Extent { offset, length, is_durable }))
}

/// On Linux, even `pwrite` appends to a file with `O_APPEND`.
fn appends(write: Write, file: OpenFile) -> bool {
    file.has(libc::O_APPEND) || write.flags & libc::RWF_APPEND != 0
}

/// The number of bytes that a write takes from these buffers.
fn length_from_memory(caller: Caller, write: Write, file: OpenFile, position: u64, buffers: &Buffers) -> u64 {
    let length = buffers.len() as u64;
    let Some(address) = buffers.start() else { return 0 };
    let position = if appends(write, file) { 0 } else { position };
    let is_rejected = caller.memory().read(address, 1) == Err(Errno::EFAULT)
        || file.has(libc::O_DIRECT)
            && is_misaligned(&caller.link(write.descriptor), address, position, length);
    if is_rejected { 0 } else { length }
}

/// Whether a file rejects this direct write. A file system that reports no alignment falls back to a buffered write.
fn is_misaligned(link: &Path, address: u64, position: u64, length: u64) -> bool {
    if (address | position | length).is_multiple_of(SECTOR) {
        return false;
    }
    statx(CWD, link, AtFlags::empty(), StatxFlags::DIOALIGN).is_ok_and(|stat| {
        let is_aligned = (position | length).is_multiple_of(SECTOR)
            && address.is_multiple_of(stat.stx_dio_mem_align.into());
        stat.stx_dio_offset_align != 0 && !is_aligned
    })
}

/// The most that a copy can read from a descriptor.
fn available(
    caller: Caller,
    write: Write,
    call: CopyCall,
    source: i32,
    offset_address: u64,
) -> io::Result<u64> {
    let file = caller.open_file(source)?;
    let stat = untraced::stat(&caller.link(source))?;
    let is_accepted = match call {
        CopyCall::Sendfile => stat.file_type != libc::S_IFDIR,
        CopyCall::Splice => stat.file_type == libc::S_IFIFO && offset_address == 0,
        CopyCall::FileRange { flags } => stat.file_type == libc::S_IFREG && flags == 0,
    };
    if !is_accepted || !file.is_readable() {
        return Ok(0);
    }
    // The length of a file elsewhere, such as in /proc, may mean nothing.
    if stat.file_type != libc::S_IFREG
        || stat.device != untraced::stat(&caller.link(write.descriptor))?.device
    {
        return Ok(u64::MAX);
    }
    let position =
        if offset_address == 0 { file.position } else { caller.memory().read_words::<1>(offset_address)?[0] };
    Ok(stat.length.saturating_sub(position))
}

/// The offsets that a call addresses. `None` if there are none, or if one of them would be negative as an `off_t`.
pub(crate) fn file_range(offset: u64, length: u64) -> Option<Range<u64>> {
    let end = offset.checked_add(length).filter(|end| length > 0 && i64::try_from(*end).is_ok())?;
    Some(offset..end)
}

/// The addresses that an `msync` with `MS_SYNC` covers. `None` if the kernel rejects its arguments.
pub(crate) fn synced_addresses(address: u64, length: u64, flags: i32) -> Option<Range<u64>> {
    let end = address.checked_add(length.checked_next_multiple_of(page_bytes())?)?;
    (is_page_aligned(address) && flags & !libc::MS_INVALIDATE == libc::MS_SYNC).then_some(address..end)
}

pub(crate) fn is_page_aligned(number: u64) -> bool {
    number.is_multiple_of(page_bytes())
}

fn page_bytes() -> u64 {
    sysconf(SysconfVar::PAGE_SIZE).ok().flatten().expect("Linux has a page size").cast_unsigned()
}
