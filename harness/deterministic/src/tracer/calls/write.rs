//! The calls that write.

use nix::errno::Errno;
use nix::libc::{self, POLLOUT};
use nix::sys::uio::pread;
use nix::unistd::{self, Whence, lseek};

use super::poll::events_of;
use super::transfer::{Transfer, has_offset};
use crate::network::{Protocol, SocketId};
use crate::time::MILLISECOND;
use crate::tracer::call::{Action, Call, CallError, HandlerResult, require};
use crate::tracer::interface::is_netlink;
use crate::tracer::state::{Kind, OpenFile};
use crate::tracer::{Tracer, sys};
use crate::{Host, Output};

/// A pipe or a Unix socket that is writable takes so many bytes without blocking.
const ATOMIC_BYTES: usize = 4096;

/// The maximum number of bytes accepted from a guest at a time. No socket buffer is larger.
const MAX_CHUNK_BYTES: usize = 1 << 20;

/// The bytes at the start of a write to a file that go into the record of the output.
const MAX_RECORDED_BYTES: usize = 1 << 16;

impl Tracer {
    pub(super) fn write(&mut self, call: &mut Call, transfer: &Transfer, file: OpenFile) -> HandlerResult {
        if file.file_type() == libc::S_IFREG {
            return self.write_regular(call, transfer, &file);
        }
        if has_offset(call) {
            return Ok(Action::Kernel);
        }
        let Some(key) = file.key else { return self.write_real(call, transfer, file) };
        match self.descriptors.kind(key) {
            Some(&mut Kind::Socket { id, .. }) => self.write_socket(call, transfer, file, id),
            Some(Kind::Control(_)) => {
                let request = call.memory.gather(&transfer.buffers, MAX_CHUNK_BYTES)?;
                self.obey(key, &request)?;
                transfer.done(call, request.len())
            }
            _ => Err(Errno::EINVAL.into()),
        }
    }

    fn write_regular(&mut self, call: &mut Call, transfer: &Transfer, file: &OpenFile) -> HandlerResult {
        let bytes = call.memory.gather(&transfer.buffers, MAX_RECORDED_BYTES)?;
        let mut hasher = crc32fast::Hasher::new();
        hasher.update(&bytes);
        for start in (bytes.len()..transfer.buffers.len()).step_by(MAX_CHUNK_BYTES) {
            // The kernel writes as far as the memory is valid.
            let Ok(more) = call.memory.gather(&transfer.buffers.after(start), MAX_CHUNK_BYTES) else { break };
            hasher.update(&more);
        }
        call.checksum = hasher.finalize();
        self.identities.note_write(&file.stat, self.now_ns);
        if call.host == Host::FIRST {
            return Ok(Action::Kernel);
        }
        if self.is_log(call, file) {
            let text = String::from_utf8_lossy(&bytes).into_owned();
            self.journal.note_output(&Output { time_ns: self.now_ns, host: call.host, text })?;
        } else {
            self.journal.note_write(self.now_ns, call.host, file, &bytes)?;
        }
        Ok(Action::Kernel)
    }

    /// Whether a file is the standard output or the standard error of the caller. It may have opened that file a second time.
    fn is_log(&self, call: &Call, file: &OpenFile) -> bool {
        [1, 2].contains(&call.arguments[0])
            || self.open_file(call, 2).is_ok_and(|errors| errors.is_same_as(file))
    }

    /// Writes to a pipe, a Unix socket, a device or the like.
    fn write_real(&mut self, call: &mut Call, transfer: &Transfer, file: OpenFile) -> HandlerResult {
        if transfer.name != 0 {
            self.check_unix_address(call, transfer.name, transfer.receiver_length(call)?)?;
        }
        let is_socket = file.file_type() == libc::S_IFSOCK;
        if is_socket && is_netlink(&file) {
            self.show_own_address(call.host)?;
        }
        let may_block = is_socket || file.file_type() == libc::S_IFIFO;
        if call.number == libc::SYS_sendmmsg || transfer.has_control_messages || transfer.name != 0 {
            return self.send_message(call, transfer, file);
        }
        if !may_block || !file.is_blocking(transfer.flags) || !file.is_open_for(libc::O_WRONLY) {
            return Ok(Action::Kernel);
        }
        if transfer.buffers.len() <= ATOMIC_BYTES && !file.is_closed && events_of(&file.copy, POLLOUT) != 0 {
            return Ok(Action::Kernel);
        }
        // A file that is not writable may still have room, so only an attempt can tell.
        self.write_in_parts(call, transfer, file)
    }

    /// Only the guest itself can send its descriptors, or to a path. A long message may be cut short, as it is by a signal.
    fn send_message(&mut self, call: &mut Call, transfer: &Transfer, file: OpenFile) -> HandlerResult {
        if file.is_closed {
            return Err(Errno::EBADF.into());
        }
        match call.perform_ok(call.number, transfer.arguments_without_blocking(call)) {
            Err(CallError::Guest(Errno::EAGAIN)) => {
                // It is the receiver's queue that may be full, and the sender's socket does not show that.
                call.retry_ns = Some(self.after(MILLISECOND));
                self.wait_until_ready(call, file, POLLOUT, transfer.flags)
            }
            sent => sent.map(Action::Return),
        }
    }

    /// A long write would block in the kernel when the buffer is full. So the engine writes as much as fits, again and again.
    fn write_in_parts(&mut self, call: &mut Call, transfer: &Transfer, file: OpenFile) -> HandlerResult {
        let bytes = call.memory.gather(&transfer.buffers.after(call.progress), MAX_CHUNK_BYTES)?;
        match file.without_blocking(|copy| unistd::write(copy, &bytes)) {
            Ok(length) => call.progress += length,
            Err(Errno::EAGAIN) => {}
            Err(error) if call.progress == 0 => return Err(self.fail_write(call, error, transfer.flags)),
            Err(_) => return transfer.done(call, call.progress),
        }
        if call.progress == transfer.buffers.len() {
            return transfer.done(call, call.progress);
        }
        self.wait_until_ready(call, file, POLLOUT, transfer.flags)
    }

    fn write_socket(
        &mut self,
        call: &mut Call,
        transfer: &Transfer,
        file: OpenFile,
        id: SocketId,
    ) -> HandlerResult {
        if transfer.flags & (libc::MSG_OOB | libc::MSG_FASTOPEN) != 0 {
            return Err(self.unsupported(call, "TCP urgent data or TCP Fast Open"));
        }
        if call.progress > 0 && self.network.readiness(id).is_broken {
            // The error is left for the next call.
            return transfer.done(call, call.progress);
        }
        let mut receiver = None;
        if transfer.name != 0 && self.network.protocol(id) == Protocol::Udp {
            receiver = Some(self.read_address(call, id, transfer.name, transfer.receiver_length(call)?)?);
        }

        // A write that is short must leave the buffer full, because only then does the socket become writable again.
        let sent = loop {
            let bytes = call.memory.gather(&transfer.buffers.after(call.progress), MAX_CHUNK_BYTES)?;
            let length = match self.network.send(id, &bytes, receiver) {
                Ok(length) => length,
                Err(error) => break Err(error),
            };
            call.checksum ^= crc32fast::hash(&bytes[..length]);
            call.progress += length;
            if call.progress == transfer.buffers.len() {
                break Ok(());
            }
            if length < bytes.len() {
                break Err(Errno::EAGAIN);
            }
        };
        self.show_file(&file)?;
        match sent {
            Err(Errno::EAGAIN) => self.wait_until_ready(call, file, POLLOUT, transfer.flags),
            Err(error) if self.network.protocol(id) == Protocol::Udp => Err(error.into()),
            Err(error) if call.progress == 0 => Err(self.fail_write(call, error, transfer.flags)),
            _ => transfer.done(call, call.progress),
        }
    }

    /// A broken pipe also raises a signal.
    fn fail_write(&mut self, call: &Call, error: Errno, flags: i32) -> CallError {
        if error == Errno::EPIPE && flags & libc::MSG_NOSIGNAL == 0 {
            let mut info = [0; 16];
            info[..2].copy_from_slice(&[libc::SIGPIPE as u64, libc::SI_QUEUE as u32 as u64]);
            // The thread is stopped, so it exists.
            let _ = sys::queue_signal(call.pid, Some(call.tid), &info);
            self.threads.entry(call.tid).and_modify(|thread| thread.may_have_signal = true);
        }
        error.into()
    }

    pub(super) fn send_file(&mut self, call: &mut Call) -> HandlerResult {
        let [target, source, offset_address, count, ..] = call.arguments;
        let target = self.file_of(call, target)?;
        let source = self.open_file(call, source)?;
        if source.file_type() == libc::S_IFREG && target.file_type() == libc::S_IFREG {
            self.identities.note_write(&target.stat, self.now_ns);
            return Ok(Action::Kernel);
        }
        let is_socket = self.descriptors.is_socket(&target);
        // After this error, programs read and write the file themselves.
        require(source.file_type() == libc::S_IFREG && (is_socket || target.file_type() == libc::S_IFIFO))?;
        require(count as i64 >= 0)?;

        let offset = match offset_address {
            0 => lseek(&source.copy, 0, Whence::SeekCur)?,
            address => call.memory.read_words::<1>(address)?[0] as i64,
        };
        let mut bytes = vec![0; (count as usize - call.progress).min(MAX_CHUNK_BYTES)];
        let length = pread(&source.copy, &mut bytes, offset)?;
        let sent = match self.descriptors.socket(&target) {
            _ if length == 0 => Ok(0),
            Some(id) => self.network.send(id, &bytes[..length], None),
            None => target.without_blocking(|copy| unistd::write(copy, &bytes[..length])),
        };
        self.show_file(&target)?;
        let sent = match sent {
            Ok(sent) => sent as i64,
            Err(Errno::EAGAIN) => return self.wait_until_ready(call, target, POLLOUT, 0),
            Err(_) if call.progress > 0 => 0,
            Err(error) => return Err(self.fail_write(call, error, 0)),
        };
        match offset_address {
            0 => _ = lseek(&source.copy, sent, Whence::SeekCur)?,
            address => call.memory.write_words(address, &[(offset + sent) as u64])?,
        }
        call.checksum ^= crc32fast::hash(&bytes[..sent as usize]);
        call.progress += sent as usize;
        if is_socket && sent > 0 && call.progress < count as usize && target.is_blocking(0) {
            return self.wait_until_ready(call, target, POLLOUT, 0);
        }
        Ok(Action::Return(call.progress as i64))
    }
}
