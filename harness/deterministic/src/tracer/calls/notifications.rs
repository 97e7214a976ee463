//! Seccomp filters with a listener; see `seccomp_unotify(2)`.
//!
//! A guest can watch the calls of other guests in this way, and so inject faults into their disks. The kernel's own
//! mechanism would hide these calls from the engine, and let the caller sleep. So the engine installs the guest's filter with
//! another action, which stops the caller for the engine, and plays the listener itself.
//!
//! The listener is a socket that carries the kernel's structures. The supervisor reads and writes them without being stopped, so a
//! watched call costs it one intercepted `poll`. The ioctls of a listener are not supported.

use nix::errno::Errno;
use nix::libc;
use nix::sys::epoll::EpollFlags;
use ordalia_supervisor::bpf::ONLY_FILES;

use crate::Failure;
use crate::time::MILLISECOND;
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, CallError, HandlerResult, require};
use crate::tracer::schedule::EventSource;
use crate::tracer::state::{Key, Kind, Listener, Notification, SyscallResponse};
use crate::tracer::sys::SharedPage;

/// The sizes of a filter instruction and of a `struct sock_fprog`.
const INSTRUCTION_BYTES: usize = 8;
const PROGRAM_BYTES: usize = 16;

/// `AUDIT_ARCH_X86_64`.
const ARCHITECTURE: u64 = 0xC000_003E;

/// Marks the stops that a guest's filter has caused.
const WATCHED: u32 = 1;

impl Tracer {
    /// Whether the listener wants to hear of a call. `data` is what the filters have returned with their action.
    pub(in crate::tracer) fn is_watched(&self, call: &Call, data: u32) -> bool {
        // Most writes go to sockets, and each notification costs a switch to the supervisor.
        let is_file =
            || self.open_file(call, call.arguments[0]).is_ok_and(|file| file.file_type() == libc::S_IFREG);
        data & WATCHED != 0 && (data & ONLY_FILES == 0 || is_file())
    }

    pub(super) fn install_filter(&mut self, call: &mut Call) -> HandlerResult {
        let [operation, flags, program_address, ..] = call.arguments;
        if operation != u64::from(libc::SECCOMP_SET_MODE_FILTER)
            || flags & libc::SECCOMP_FILTER_FLAG_NEW_LISTENER == 0
        {
            return Ok(Action::Kernel);
        }
        if self.process_of(call.tid)?.1.listener.is_some() {
            return Err(Errno::EBUSY.into());
        }

        let [count, instructions_address] = call.memory.read_words(program_address)?;
        let count = count as u16;
        require(i32::from(count) <= libc::BPF_MAXINSNS)?;
        let mut instructions =
            call.memory.read(instructions_address, usize::from(count) * INSTRUCTION_BYTES)?;
        if PROGRAM_BYTES + instructions.len() > SharedPage::SCRATCH_BYTES {
            return Err(self.unsupported(call, "a seccomp filter of this length"));
        }
        // The engine's own filter stops a call with the data 0. The filter that was installed last decides the data.
        let returning = |action: u32| (u64::from(action) << 32 | u64::from(libc::BPF_RET)).to_ne_bytes();
        for instruction in instructions.as_chunks_mut::<INSTRUCTION_BYTES>().0 {
            for hint in [0, ONLY_FILES] {
                if *instruction == returning(libc::SECCOMP_RET_USER_NOTIF | hint) {
                    *instruction = returning(libc::SECCOMP_RET_TRACE | WATCHED | hint);
                }
            }
        }

        let scratch = self.scratch(call);
        call.memory.write_words(scratch, &[count.into(), scratch + PROGRAM_BYTES as u64])?;
        call.memory.write(scratch + PROGRAM_BYTES as u64, &instructions)?;
        call.perform_ok(
            libc::SYS_seccomp,
            [operation, flags & libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW, scratch, 0, 0, 0],
        )?;
        let (number, key) =
            self.create_descriptor(call, (libc::O_CLOEXEC | libc::O_NONBLOCK) as u64, |_| {
                Kind::Listener(Listener::default())
            })?;
        self.watch_for_responses(key).map_err(Failure::internal("watch a listener"))?;
        self.process_of(call.tid)?.1.listener = Some(key);
        Ok(Action::Return(number))
    }

    fn watch_for_responses(&self, key: Key) -> Result<(), Errno> {
        let stand_in = &self.descriptors.all.get(&key).ok_or(Errno::EBADF)?.stand_in;
        // The twin of a new stand-in has one unread byte.
        stand_in.receive(&mut [0])?;
        let twin = stand_in.twin.as_ref().ok_or(Errno::EBADF)?;
        self.poller.modify(twin, &mut EventSource::Responses(key).event(EpollFlags::EPOLLIN))
    }

    /// Holds a watched call until its listener responds. Returns `None` if the call should then proceed.
    pub(super) fn ask_listener(&mut self, call: &mut Call) -> Result<Option<Action>, CallError> {
        let key = self.process_of(call.tid)?.1.listener.ok_or(Errno::ENOSYS)?;
        let listener = self.listener(key).ok_or(Errno::ENOSYS)?;
        let Some((&id, known)) = listener.calls.iter().find(|(_, known)| known.tid == call.tid) else {
            self.notify(key, call)?;
            return Ok(Some(Action::Block));
        };

        let Some(response) = known.response else { return Ok(Some(Action::Block)) };
        listener.calls.remove(&id);
        call.is_watched = false;
        Ok(match response {
            SyscallResponse::Continue => None,
            SyscallResponse::Return(result) => Some(Action::Return(result)),
        })
    }

    fn notify(&mut self, key: Key, call: &mut Call) -> Result<(), Errno> {
        let descriptor = self.descriptors.all.get_mut(&key).ok_or(Errno::ENOSYS)?;
        let Kind::Listener(listener) = &mut descriptor.kind else { return Err(Errno::ENOSYS) };
        let id = listener.last_id + 1;
        if descriptor.stand_in.send(&encode(id, call)).is_ok() {
            listener.last_id = id;
            listener.calls.insert(id, Notification { tid: call.tid, response: None });
        } else {
            // The socket is full.
            call.retry_ns = Some(self.after(MILLISECOND));
        }
        Ok(())
    }

    /// Reads responses from a listener that has become readable, or detects that it was closed.
    pub(in crate::tracer) fn take_responses(&mut self, key: Key) {
        let mut raw = [[0; 8]; 3];
        while let Some(descriptor) = self.descriptors.all.get(&key) {
            match descriptor.stand_in.receive(raw.as_flattened_mut()) {
                Ok(length) if length == size_of_val(&raw) => {}
                Err(Errno::EAGAIN) => return,
                _ => return self.close_descriptor(key),
            }
            let (id, response) = decode(raw);
            if let Some(notification) = self.listener(key).and_then(|listener| listener.calls.get_mut(&id)) {
                notification.response = Some(response);
                let tid = notification.tid;
                self.wake(tid);
            }
        }
    }

    /// An `ioctl` on a stand-in that is no socket.
    pub(super) fn use_listener(&mut self, call: &Call, key: Key) -> HandlerResult {
        self.listener(key).ok_or(Errno::ENOTTY)?;
        Err(self.unsupported(call, "a seccomp listener"))
    }

    /// Withdraws an exited thread's call, which no longer needs a response.
    pub(in crate::tracer) fn withdraw_notification(&mut self, key: Key, tid: i32) {
        if let Some(listener) = self.listener(key) {
            listener.calls.retain(|_, call| call.tid != tid);
        }
    }

    /// A process has ended. If it was the last one with its filter, the listener hangs up.
    pub(in crate::tracer) fn leave_listener(&mut self, key: Key) {
        let is_deserted = self.processes.values().all(|process| process.listener != Some(key));
        if is_deserted && let Some(listener) = self.listener(key) {
            listener.is_deserted = true;
            // Breaking a stand-in cannot fail.
            let _ = self.show(key, None, false);
        }
    }

    fn listener(&mut self, key: Key) -> Option<&mut Listener> {
        match self.descriptors.kind(key)? {
            Kind::Listener(listener) => Some(listener),
            _ => None,
        }
    }
}

/// A call as a `struct seccomp_notif`.
fn encode(id: u64, call: &Call) -> Vec<u8> {
    // The id, the thread, the call with its architecture, and the address of the instruction, which is left out.
    let header = [id, call.tid as u64, ARCHITECTURE << 32 | call.number as u64, 0];
    header.into_iter().chain(call.arguments).flat_map(u64::to_ne_bytes).collect()
}

/// Decodes the ID and response from a `struct seccomp_notif_resp`.
fn decode(raw: [[u8; 8]; 3]) -> (u64, SyscallResponse) {
    let [id, value, error_and_flags] = raw.map(u64::from_ne_bytes);
    let response = match error_and_flags as i32 {
        _ if error_and_flags >> 32 & libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE != 0 => SyscallResponse::Continue,
        0 => SyscallResponse::Return(value as i64),
        error => SyscallResponse::Return(error.into()),
    };
    (id, response)
}
