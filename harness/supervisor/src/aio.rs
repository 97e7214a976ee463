//! Linux asynchronous I/O requests; see `io_submit(2)`.

use nix::errno::Errno;

use crate::Memory;
use crate::write::{Length, Offset, Source, Write};

const PREAD: u16 = 0;
const FSYNC: u16 = 2;
const FDSYNC: u16 = 3;
const POLL: u16 = 5;
const PREADV: u16 = 7;
const PWRITEV: u16 = 8;

/// The offset of the opcode in a `struct iocb`.
const OPCODE_OFFSET: u64 = 16;
/// The default limit for the requests of a whole machine.
const MAX_REQUESTS: i64 = 65_536;

/// The offset and the value of the magic number in a `struct aio_ring`.
const RING_MAGIC: (u64, u32) = (16, 0xa10a_10a1);

/// Whether a number is the ID of a context, which is the address of its ring.
pub(crate) fn is_context(memory: Memory, context: u64) -> bool {
    let (offset, magic) = RING_MAGIC;
    memory.read_u32(context.wrapping_add(offset)) == Ok(magic)
}

/// What a request does with its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AioOperation {
    /// A write from one buffer or from several.
    Write,
    /// An `fsync` or an `fdatasync`.
    Sync,
    /// A read or a poll.
    Other,
}

/// A `struct iocb` in the memory of a process.
#[derive(Clone, Copy, Debug)]
pub struct AioRequest {
    /// The file descriptor that the request operates on.
    pub descriptor: i32,
    /// One of the `IOCB_CMD_*` constants.
    pub opcode: u16,
    /// The meaning of the opcode.
    pub operation: AioOperation,
    /// Its arguments, if it is a write.
    pub(crate) write: Write,
    address: u64,
}

impl AioRequest {
    /// `IOCB_CMD_PWRITE`.
    pub const PWRITE: u16 = 1;

    /// Reads the requests to which an array of `count` pointers refers. Like the kernel, it stops at the first bad address
    /// or malformed request.
    pub fn read_all(memory: Memory, list: u64, count: u64) -> Vec<Self> {
        let indexes = 0..(count as i64).clamp(0, MAX_REQUESTS) as u64;
        indexes.map_while(|index| Self::read(memory, list.wrapping_add(8 * index)).ok()).collect()
    }

    fn read(memory: Memory, pointer: u64) -> Result<Self, Errno> {
        let [address] = memory.read_words(pointer)?;
        let [_, key_and_flags, opcode_and_descriptor, buffer, count, offset, reserved] =
            memory.read_words(address)?;
        let flags = (key_and_flags >> 32) as i32;
        let opcode = opcode_and_descriptor as u16;
        let descriptor = (opcode_and_descriptor >> 32) as i32;
        let operation = match opcode {
            _ if reserved != 0 => return Err(Errno::EINVAL),
            Self::PWRITE | PWRITEV => AioOperation::Write,
            FSYNC | FDSYNC if (buffer, count, offset, flags) == (0, 0, 0, 0) => AioOperation::Sync,
            PREAD | PREADV | POLL => AioOperation::Other,
            _ => return Err(Errno::EINVAL),
        };
        let length =
            if opcode == PWRITEV { Length::Vectors { address: buffer, count } } else { Length::Bytes(count) };
        let write =
            Write { descriptor, offset: Offset::At(offset), length, flags, source: Source::Request(buffer) };
        Ok(Self { descriptor, opcode, operation, write, address })
    }

    /// Changes the opcode in the memory of the process.
    ///
    /// # Errors
    /// Fails with `EFAULT` if that memory is not writable.
    pub fn set_opcode(&self, memory: Memory, opcode: u16) -> Result<(), Errno> {
        memory.write(self.address + OPCODE_OFFSET, &opcode.to_ne_bytes())
    }
}
