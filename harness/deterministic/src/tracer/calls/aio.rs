//! Linux asynchronous I/O; see `io_submit(2)`.
//!
//! The guests' files are in memory, so the kernel completes a read or a write within `io_submit`. The engine only has to keep
//! syncs away from kernel threads, and to block the threads that wait for completions.

use nix::errno::Errno;
use nix::libc;
use ordalia_supervisor::{AioOperation, AioRequest};

use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult};

/// The offset of the capacity, the head and the tail in a `struct aio_ring`. The id of a context is the address of its ring.
const RING_OFFSETS: [u64; 3] = [4, 8, 12];

impl Tracer {
    pub(super) fn submit_requests(&mut self, call: &mut Call) -> HandlerResult {
        let [_, count, list, ..] = call.arguments;
        let mut syncs = Vec::new();
        for request in AioRequest::read_all(call.memory, list, count) {
            // The kernel reports a bad descriptor, and submits nothing after it.
            let Ok(file) = self.open_file(call, request.descriptor as u64) else { break };
            if file.file_type() != libc::S_IFREG || !self.identities.own_devices.contains(&file.stat.st_dev) {
                return Err(self
                    .unsupported(call, "asynchronous I/O on something other than the run's regular files"));
            }
            match request.operation {
                AioOperation::Write => self.identities.note_write(&file.stat, self.now_ns),
                AioOperation::Sync => syncs.push(request),
                AioOperation::Other => {}
            }
        }

        // A sync has no buffer. As a write it is empty, and has the same result at once.
        for sync in &syncs {
            sync.set_opcode(call.memory, AioRequest::PWRITE)?;
        }
        let result = call.perform(call.number, call.arguments)?;
        for sync in &syncs {
            sync.set_opcode(call.memory, sync.opcode)?;
        }

        for tid in self.threads_of(call.pid) {
            if self.threads.get(&tid).is_some_and(|thread| thread.last_number == libc::SYS_io_getevents) {
                self.wake(tid);
            }
        }
        Ok(Action::Return(result))
    }

    pub(super) fn wait_for_completions(&mut self, call: &mut Call) -> HandlerResult {
        let [context, min_count, max_count, events, timeout_address, _] = call.arguments;
        if (max_count as i64) < 0 || min_count > max_count {
            return Err(Errno::EINVAL.into());
        }
        let [Ok(capacity @ 1..), Ok(head), Ok(tail)] =
            RING_OFFSETS.map(|offset| call.memory.read_u32(context.wrapping_add(offset)))
        else {
            return Err(Errno::EINVAL.into());
        };
        let completed = u64::from(tail.wrapping_add(capacity).wrapping_sub(head) % capacity);

        let timeout_ns = call.memory.read_time(timeout_address, 1)?;
        if completed < min_count && !self.has_timed_out(call, timeout_ns) {
            if !self.is_interrupted(call.tid) {
                return Ok(Action::Block);
            }
            if completed == 0 {
                return Err(Errno::EINTR.into());
            }
        }
        // Without a minimum, the kernel does not wait.
        Ok(Action::Return(call.perform(call.number, [context, 0, max_count, events, 0, 0])?))
    }
}
