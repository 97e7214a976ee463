//! The calls that read.

use std::os::fd::AsRawFd;

use nix::errno::Errno;
use nix::libc::{self, MSG_PEEK, MSG_TRUNC, MSG_WAITALL, POLLIN};
use nix::sys::socket::{MsgFlags, SockType, getsockopt, recv, sockopt};
use nix::unistd;

use super::machine::MAX_RANDOM_BYTES;
use super::poll::events_of;
use super::transfer::{Transfer, has_offset, needs_socket};
use crate::network::{Protocol, SocketId};
use crate::time::MILLISECOND;
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult};
use crate::tracer::state::{Kind, OpenFile};

/// The numbers of `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [u64; 2] = [libc::makedev(1, 8), libc::makedev(1, 9)];

/// The maximum size of a single read on behalf of a guest. No pipe or Unix socket holds more.
const MAX_PART_BYTES: usize = 1 << 20;

impl Tracer {
    pub(super) fn read(&mut self, call: &mut Call, transfer: &Transfer, file: OpenFile) -> HandlerResult {
        if has_offset(call) && file.file_type() != libc::S_IFCHR {
            return Ok(Action::Kernel);
        }
        if transfer.buffers.is_empty() && !needs_socket(call) && self.descriptors.is_socket(&file) {
            return Ok(Action::Return(0));
        }
        let Some(key) = file.key else { return self.read_real(call, transfer, file) };
        let length = transfer.buffers.len();
        let bytes = match self.descriptors.kind(key) {
            Some(&mut Kind::Socket { id, .. }) => return self.read_socket(call, transfer, file, id),
            Some(Kind::Timer) => self.read_timer(key, length),
            Some(&mut Kind::Signals { mask, .. }) => self.read_signals(call, mask, length)?,
            Some(Kind::Control(reply)) => Ok(std::mem::take(reply)),
            Some(Kind::Listener(_)) | None => Err(Errno::EINVAL),
        };
        self.show_file(&file)?;
        match bytes {
            Err(Errno::EAGAIN) => self.wait_until_ready(call, file, POLLIN, 0),
            bytes => transfer.done(call, call.memory.scatter(&transfer.buffers, &bytes?)?),
        }
    }

    fn read_real(&mut self, call: &mut Call, transfer: &Transfer, file: OpenFile) -> HandlerResult {
        match file.file_type() {
            libc::S_IFCHR
                if RANDOM_DEVICES.contains(&file.stat.st_rdev) && file.is_open_for(libc::O_RDONLY) =>
            {
                let bytes = self.random_bytes(call.host, transfer.buffers.len().min(MAX_RANDOM_BYTES));
                return transfer.done(call, call.memory.scatter(&transfer.buffers, &bytes)?);
            }
            libc::S_IFREG | libc::S_IFDIR | libc::S_IFCHR => return Ok(Action::Kernel),
            // An `eventfd` or a similar descriptor has no file type, and no shorter records.
            0 if transfer.buffers.len() < 8 => return Err(Errno::EINVAL.into()),
            _ if transfer.buffers.is_empty() && file.file_type() == libc::S_IFIFO => {
                return Ok(Action::Kernel);
            }
            _ if !file.is_blocking(transfer.flags) || !file.is_open_for(libc::O_RDONLY) => {
                return Ok(Action::Kernel);
            }
            _ => {}
        }
        if events_of(&file.copy, POLLIN) == 0 {
            return self.wait_until_ready(call, file, POLLIN, transfer.flags);
        }

        let is_stream = getsockopt(&file.copy, sockopt::SockType) == Ok(SockType::Stream);
        let wants_all = is_stream && transfer.flags & MSG_WAITALL != 0;
        let is_plain = transfer.flags & MSG_PEEK == 0 && !transfer.has_control_messages;
        if file.is_closed || wants_all && is_plain {
            return self.read_in_parts(call, transfer, file, wants_all);
        }
        if wants_all {
            // Only the guest itself can receive descriptors, so it waits until all bytes are there.
            let mut bytes = vec![0; transfer.buffers.len().min(MAX_PART_BYTES)];
            let available =
                recv(file.copy.as_raw_fd(), &mut bytes, MsgFlags::MSG_PEEK | MsgFlags::MSG_DONTWAIT)?;
            if available < bytes.len()
                && events_of(&file.copy, libc::POLLRDHUP) == 0
                && transfer.flags & MSG_PEEK == 0
            {
                return self.wait_for_more(call, transfer, file);
            }
        }
        if wants_all || call.number == libc::SYS_recvmmsg {
            return Ok(Action::Return(call.perform(call.number, transfer.arguments_without_blocking(call))?));
        }
        Ok(Action::Kernel)
    }

    /// The engine reads for the guest, because the kernel would block until all bytes are there, or no longer knows the file.
    fn read_in_parts(
        &mut self,
        call: &mut Call,
        transfer: &Transfer,
        file: OpenFile,
        wants_all: bool,
    ) -> HandlerResult {
        let buffers = transfer.buffers.after(call.progress);
        let mut bytes = vec![0; buffers.len().min(MAX_PART_BYTES)];
        let length = match file.without_blocking(|copy| unistd::read(copy, &mut bytes)) {
            Err(_) if call.progress > 0 => 0,
            length => length?,
        };
        call.progress += call.memory.scatter(&buffers, &bytes[..length])?;
        if wants_all && (1..buffers.len()).contains(&length) {
            return self.wait_until_ready(call, file, POLLIN, transfer.flags);
        }
        if transfer.name != 0 {
            call.memory.write_u32(transfer.name_length, 0)?;
        }
        transfer.set_received_flags(call, 0)?;
        transfer.done(call, call.progress)
    }

    /// Waits although the file is readable, so nothing would wake the thread.
    fn wait_for_more(&mut self, call: &mut Call, transfer: &Transfer, file: OpenFile) -> HandlerResult {
        call.retry_ns = Some(self.after(MILLISECOND));
        self.wait_until_ready(call, file, POLLIN, transfer.flags)
    }

    fn read_socket(
        &mut self,
        call: &mut Call,
        transfer: &Transfer,
        file: OpenFile,
        id: SocketId,
    ) -> HandlerResult {
        if transfer.flags & libc::MSG_OOB != 0 {
            return Err(Errno::EINVAL.into());
        }
        if transfer.flags & libc::MSG_ERRQUEUE != 0 {
            return Err(Errno::EAGAIN.into());
        }
        let is_stream = self.network.protocol(id) == Protocol::Tcp;
        let buffers = transfer.buffers.after(call.progress);
        if is_stream && buffers.is_empty() {
            return transfer.done(call, 0);
        }

        let readiness = self.network.readiness(id);
        if call.progress > 0 && readiness.is_broken && !readiness.is_readable {
            // The error is left for the next call.
            return transfer.done(call, call.progress);
        }
        let peeks_at_all = is_stream && transfer.flags & (MSG_WAITALL | MSG_PEEK) == MSG_WAITALL | MSG_PEEK;
        let may_get_more = readiness.is_readable && !readiness.has_ended && !readiness.is_broken;
        if peeks_at_all
            && may_get_more
            && self.network.queued_bytes(id).0 < buffers.len()
            && file.is_blocking(transfer.flags)
        {
            return self.wait_for_more(call, transfer, file);
        }

        let received = self.network.receive(id, buffers.len(), transfer.flags & MSG_PEEK != 0);
        self.show_file(&file)?;
        let received = match received {
            Err(Errno::EAGAIN) => return self.wait_until_ready(call, file, POLLIN, transfer.flags),
            Err(_) if call.progress > 0 => return transfer.done(call, call.progress),
            Err(error) => {
                // The error is reported now, so this clears `POLLERR`.
                getsockopt(&file.copy, sockopt::SocketError)?;
                return Err(error.into());
            }
            Ok(received) => received,
        };
        let discards = is_stream && transfer.flags & MSG_TRUNC != 0;
        let copied =
            if discards { received.bytes.len() } else { call.memory.scatter(&buffers, &received.bytes)? };
        call.progress += copied;
        let wants_more = transfer.flags & (MSG_WAITALL | MSG_PEEK) == MSG_WAITALL && copied < buffers.len();
        if is_stream && wants_more && copied > 0 {
            return self.wait_until_ready(call, file, POLLIN, transfer.flags);
        }

        match received.sender {
            Some(sender) => self.write_address(call, id, (transfer.name, transfer.name_length), sender)?,
            None if transfer.name != 0 => call.memory.write_u32(transfer.name_length, 0)?,
            None => {}
        }
        transfer.set_received_flags(call, if copied < received.bytes.len() { MSG_TRUNC } else { 0 })?;
        let wants_whole_length = !is_stream && transfer.flags & MSG_TRUNC != 0;
        transfer.done(call, if wants_whole_length { received.bytes.len() } else { call.progress })
    }
}
