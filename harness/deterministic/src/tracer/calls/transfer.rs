//! What all calls that read or write have in common: their arguments, and how they wait.

use nix::errno::Errno;
use nix::libc;
use nix::sys::socket::{getsockopt, sockopt};
use ordalia_supervisor::Buffers;

use super::addresses::{MAX_ADDRESS_BYTES, read_room};
use crate::Failure;
use crate::time::{MICROSECOND, NEVER, SECOND};
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult, require};
use crate::tracer::state::OpenFile;

/// Offsets within a `struct msghdr`, and the offset of the length that follows it in a `struct mmsghdr`.
const NAME_LENGTH_OFFSET: u64 = 8;
const CONTROL_LENGTH_OFFSET: u64 = 40;
const MESSAGE_LENGTH_OFFSET: u64 = 56;

/// The arguments of a read or a write. Of a call with several messages, only the first is transferred, as the kernel may do too.
#[derive(Debug)]
pub(super) struct Transfer {
    pub buffers: Buffers,
    /// The flags of `send` and `recv`.
    pub flags: i32,
    /// The address of the name of the peer; null if the call has none.
    pub name: u64,
    /// The length of that name for `sendto`, and otherwise the address of the length.
    pub name_length: u64,
    /// The address of the `struct msghdr`; null if the call has none.
    pub header: u64,
    pub has_control_messages: bool,
}

/// Whether a call is only for sockets.
pub(super) fn needs_socket(call: &Call) -> bool {
    is_batch(call)
        || matches!(
            call.number,
            libc::SYS_recvfrom | libc::SYS_sendto | libc::SYS_recvmsg | libc::SYS_sendmsg
        )
}

/// Whether a call has a position of its own in the file.
pub(super) fn has_offset(call: &Call) -> bool {
    match call.number {
        libc::SYS_pread64 | libc::SYS_preadv | libc::SYS_pwrite64 | libc::SYS_pwritev => true,
        libc::SYS_preadv2 | libc::SYS_pwritev2 => call.arguments[3] as i64 != -1,
        _ => false,
    }
}

fn is_batch(call: &Call) -> bool {
    matches!(call.number, libc::SYS_recvmmsg | libc::SYS_sendmmsg)
}

fn read_vectors(call: &Call, address: u64, count: u64) -> Result<Buffers, Errno> {
    let buffers = call.memory.read_buffers(address, count)?;
    require(isize::try_from(buffers.len()).is_ok()).map(|()| buffers)
}

impl Transfer {
    fn new(call: &Call) -> Result<Self, Errno> {
        let [_, address, count, fourth, name, name_length] = call.arguments;
        let buffers = Buffers::single(address, count);
        let plain =
            Self { buffers, flags: 0, name: 0, name_length: 0, header: 0, has_control_messages: false };
        let flags = match call.number {
            libc::SYS_read | libc::SYS_pread64 | libc::SYS_write | libc::SYS_pwrite64 => return Ok(plain),
            libc::SYS_recvfrom | libc::SYS_sendto => {
                return Ok(Self { flags: fourth as i32, name, name_length, ..plain });
            }
            libc::SYS_recvmsg | libc::SYS_sendmsg => count,
            libc::SYS_recvmmsg | libc::SYS_sendmmsg => fourth,
            libc::SYS_preadv2 | libc::SYS_pwritev2 if call.arguments[5] as i32 & libc::RWF_NOWAIT != 0 => {
                return Ok(Self {
                    buffers: read_vectors(call, address, count)?,
                    flags: libc::MSG_DONTWAIT,
                    ..plain
                });
            }
            _ => return Ok(Self { buffers: read_vectors(call, address, count)?, ..plain }),
        };
        let [name, _, vectors, vector_count, _, control_length] = call.memory.read_words(address)?;
        if vector_count > libc::UIO_MAXIOV as u64 {
            return Err(Errno::EMSGSIZE);
        }
        Ok(Self {
            buffers: read_vectors(call, vectors, vector_count)?,
            flags: flags as i32,
            name,
            name_length: address + NAME_LENGTH_OFFSET,
            header: address,
            has_control_messages: control_length != 0,
        })
    }

    /// The arguments with which the kernel makes a call on a socket without blocking, and for only one message.
    pub fn arguments_without_blocking(&self, call: &Call) -> [u64; 6] {
        let mut arguments = call.arguments;
        let has_header_only = call.number == libc::SYS_recvmsg || call.number == libc::SYS_sendmsg;
        arguments[if has_header_only { 2 } else { 3 }] |= libc::MSG_DONTWAIT as u64;
        if is_batch(call) {
            arguments[2] = 1;
        }
        arguments
    }

    /// The length of the name of the receiver.
    pub fn receiver_length(&self, call: &Call) -> Result<u64, Errno> {
        if self.header == 0 {
            Ok(self.name_length)
        } else {
            // Linux shortens a name in a header, and refuses it elsewhere.
            Ok((read_room(call, self.name_length)? as u64).min(MAX_ADDRESS_BYTES))
        }
    }

    /// Completes the header of a read: no control messages, and these flags.
    pub fn set_received_flags(&self, call: &Call, flags: i32) -> Result<(), Errno> {
        if self.header == 0 {
            return Ok(());
        }
        call.memory.write_words(self.header + CONTROL_LENGTH_OFFSET, &[0])?;
        call.memory.write_u32(self.header + CONTROL_LENGTH_OFFSET + 8, flags as u32)
    }

    /// Returns the call's result after `bytes` bytes were transferred.
    pub fn done(&self, call: &Call, bytes: usize) -> HandlerResult {
        if is_batch(call) {
            call.memory.write_u32(self.header + MESSAGE_LENGTH_OFFSET, bytes as u32)?;
            return Ok(Action::Return(1));
        }
        Ok(Action::Return(bytes as i64))
    }
}

impl Tracer {
    /// Checks the descriptor and then the other arguments, as Linux does, and passes them to a handler.
    pub(super) fn transfer(
        &mut self,
        call: &mut Call,
        handle: fn(&mut Self, &mut Call, &Transfer, OpenFile) -> HandlerResult,
    ) -> HandlerResult {
        let [descriptor, _, count, ..] = call.arguments;
        let file = self.file_of(call, descriptor)?;
        if needs_socket(call) && !self.descriptors.is_socket(&file) {
            return Err(Errno::ENOTSOCK.into());
        }
        if is_batch(call) && count as u32 == 0 {
            return Ok(Action::Return(0));
        }
        handle(self, call, &Transfer::new(call)?, file)
    }

    /// Blocks until a file has an event, `POLLIN` or `POLLOUT`. A signal or the timeout of a socket ends the call, and then the
    /// bytes that it has transferred so far are its result.
    pub(super) fn wait_until_ready(
        &mut self,
        call: &mut Call,
        file: OpenFile,
        event: i16,
        flags: i32,
    ) -> HandlerResult {
        let timeout_ns = timeout_ns(&file, event);
        let ending = if !file.is_blocking(flags) || self.has_timed_out(call, timeout_ns) {
            Err(Errno::EAGAIN.into())
        } else if !self.is_interrupted(call.tid) {
            if call.retry_ns.is_none() {
                self.watch(
                    call.tid,
                    file.copy.try_clone().map_err(Failure::internal("copy a descriptor"))?,
                    event,
                )?;
            }
            call.file = Some(file);
            return Ok(Action::Block);
        } else if timeout_ns == NEVER {
            Ok(Action::Interrupt)
        } else {
            Err(Errno::EINTR.into())
        };
        if call.progress > 0 { Ok(Action::Return(call.progress as i64)) } else { ending }
    }
}

/// `SO_RCVTIMEO` or `SO_SNDTIMEO`. A stand-in keeps them like any socket.
fn timeout_ns(file: &OpenFile, event: i16) -> u64 {
    if file.file_type() != libc::S_IFSOCK {
        return NEVER;
    }
    let timeout = if event == libc::POLLIN {
        getsockopt(&file.copy, sockopt::ReceiveTimeout)
    } else {
        getsockopt(&file.copy, sockopt::SendTimeout)
    };
    match timeout.map(|time| {
        (time.tv_sec() as u64).saturating_mul(SECOND).saturating_add(time.tv_usec() as u64 * MICROSECOND)
    }) {
        Ok(0) | Err(_) => NEVER,
        Ok(timeout_ns) => timeout_ns,
    }
}
