//! Carries out the first half of a write on behalf of the node.
//!
//! A seccomp supervisor cannot change the arguments of a call. It therefore writes the bytes itself, through a duplicate of the
//! node's descriptor, which shares the file position and the flags.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt;

use crate::caller::Caller;
use crate::untraced;
use crate::write::{Offset, Write};

/// The maximum length of a short write.
const MAX_BYTES: usize = 1 << 20;

/// Returns the number of bytes written, or `None` if the call must be left to the kernel. Fails if this machine does not let the
/// supervisor duplicate the descriptor.
pub(crate) fn perform(caller: Caller, write: Write) -> io::Result<Option<usize>> {
    let (Some(bytes), Some(process)) = (first_half(caller, write), caller.process()) else { return Ok(None) };
    let mut file = File::from(untraced::copy_descriptor(process.0, write.descriptor)?);
    let written = match write.offset {
        Offset::At(offset) => file.write_at(&bytes, offset),
        _ => file.write(&bytes),
    };
    // With `O_DIRECT`, for example, the kernel rejects the unaligned half but accepts the whole.
    Ok(written.ok())
}

/// Returns `None` if the write is too small to split, or if a plain write cannot stand in for it.
fn first_half(caller: Caller, write: Write) -> Option<Vec<u8>> {
    if write.flags != 0 {
        return None;
    }
    let bytes = caller.written_bytes(write, |length| (length / 2).min(MAX_BYTES))?;
    (!bytes.is_empty()).then_some(bytes)
}
