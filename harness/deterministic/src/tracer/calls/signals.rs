//! The calls that send signals and wait for them.

use nix::errno::Errno;
use nix::libc;
use nix::unistd::{Pid, getpgid};

use crate::Failure;
use crate::time::NEVER;
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult, check_flags, require};
use crate::tracer::state::Kind;
use crate::tracer::sys::SIGNAL_SET_BYTES;

/// The size of a `struct signalfd_siginfo`.
const RECORD_BYTES: usize = 128;

impl Tracer {
    /// `target` is a process or a group, as for `kill`. `tid` is present if the signal is for one of its threads.
    pub(super) fn kill(
        &mut self,
        call: &mut Call,
        target: i32,
        tid: Option<i32>,
        signal: i32,
    ) -> HandlerResult {
        let receivers = self.receivers(call, target, tid);
        match signal {
            _ if receivers.is_empty() || signal == 0 => Ok(Action::Kernel),
            libc::SIGKILL => self.kill_in_turn(call, receivers),
            libc::SIGSTOP => {
                for pid in receivers {
                    self.set_paused(pid, true);
                }
                Ok(Action::Yield(0))
            }
            _ => {
                call.perform_ok(call.number, call.arguments)?;
                for pid in receivers {
                    if signal == libc::SIGCONT {
                        self.set_paused(pid, false);
                    }
                    self.notice_signals(pid, tid)?;
                }
                // The main thread of the sender's own process must get its chance to take the signal.
                Ok(if tid.is_none() { Action::Yield(0) } else { Action::Return(0) })
            }
        }
    }

    /// The living processes that a signal reaches.
    fn receivers(&self, call: &Call, target: i32, tid: Option<i32>) -> Vec<i32> {
        if let Some(tid) = tid {
            return Vec::from_iter(
                self.threads.get(&tid).map(|thread| thread.pid).filter(|pid| *pid == target),
            );
        }
        let group_of = |pid: i32| getpgid(Some(Pid::from_raw(pid))).map(Pid::as_raw);
        let mut all = Vec::from_iter(self.processes.keys().copied());
        match target {
            // The id of any thread stands for its process.
            1.. => return Vec::from_iter(self.threads.get(&target).map(|thread| thread.pid)),
            0 => all.retain(|pid| group_of(*pid) == group_of(call.pid)),
            -1 => all.retain(|pid| *pid != call.pid),
            _ => all.retain(|pid| group_of(*pid) == Ok(target.saturating_neg())),
        }
        all
    }

    /// Processes that die at the same time would close their files in any order. The sender is the last.
    fn kill_in_turn(&mut self, call: &Call, mut receivers: Vec<i32>) -> HandlerResult {
        receivers.sort_by_key(|pid| *pid == call.pid);
        for pid in receivers {
            if self.processes.contains_key(&pid) {
                self.kill_process(pid)?;
            }
        }
        Ok(if self.threads.contains_key(&call.tid) { Action::Return(0) } else { Action::Gone })
    }

    /// `pause`, and with a mask `sigsuspend`. The kernel makes the call as soon as it would return at once.
    pub(super) fn suspend(&mut self, call: &Call, mask_address: u64) -> HandlerResult {
        let mask = if mask_address == 0 { None } else { Some(call.memory.read_words::<1>(mask_address)?[0]) };
        Ok(if self.masks(call.tid).interrupting(mask) != 0 { Action::Kernel } else { Action::Block })
    }

    pub(super) fn wait_for_signal(&mut self, call: &mut Call) -> HandlerResult {
        let [set_address, _, timeout_address, size, ..] = call.arguments;
        require(size == SIGNAL_SET_BYTES)?;
        let [set] = call.memory.read_words(set_address)?;
        let timeout_ns = call.memory.read_time(timeout_address, 1)?;
        let masks = self.masks(call.tid);
        if masks.pending() & set != 0 || timeout_ns == 0 {
            Ok(Action::Kernel)
        } else if timeout_ns != NEVER && self.has_timed_out(call, timeout_ns) {
            Err(Errno::EAGAIN.into())
        } else if masks.interrupting(None) != 0 {
            Err(Errno::EINTR.into())
        } else {
            Ok(Action::Block)
        }
    }

    /// `signalfd`. The kernel's own cannot be polled by the engine, because it looks at the signals of whoever polls it.
    pub(super) fn signal_descriptor(&mut self, call: &mut Call, flags: u64) -> HandlerResult {
        let [descriptor, mask_address, size, ..] = call.arguments;
        require(size == SIGNAL_SET_BYTES)?;
        check_flags(flags, libc::SFD_NONBLOCK | libc::SFD_CLOEXEC)?;
        let [mask] = call.memory.read_words(mask_address)?;
        let signals = Kind::Signals { pid: call.pid, mask };
        if descriptor as i32 == -1 {
            let (number, key) = self.create_descriptor(call, flags, |_| signals)?;
            self.process_of(call.tid)?.1.signal_descriptors.push(key);
            return Ok(Action::Return(number));
        }

        let file = self.open_file(call, descriptor)?;
        let kind = file.key.and_then(|key| self.descriptors.kind(key));
        *kind.filter(|kind| matches!(kind, Kind::Signals { .. })).ok_or(Errno::EINVAL)? = signals;
        self.show_file(&file)?;
        Ok(Action::Return(descriptor as i64))
    }

    /// Takes the pending signals of a mask, as the bytes that a read of a `signalfd` returns. The inner error is the guest's.
    pub(super) fn read_signals(
        &mut self,
        call: &mut Call,
        mask: u64,
        length: usize,
    ) -> Result<Result<Vec<u8>, Errno>, Failure> {
        if length < RECORD_BYTES {
            return Ok(Err(Errno::EINVAL));
        }
        // The scratch area gets the set, a timeout of zero, and then the `siginfo_t`.
        let scratch = self.scratch(call);
        let info_address = scratch + 24;
        let mut records = Vec::new();
        while records.len() + RECORD_BYTES <= length && self.masks(call.tid).pending() & mask != 0 {
            call.memory
                .write_words(scratch, &[mask, 0, 0])
                .map_err(Failure::internal("use the shared page"))?;
            if call.perform(
                libc::SYS_rt_sigtimedwait,
                [scratch, info_address, scratch + 8, SIGNAL_SET_BYTES, 0, 0],
            )? < 0
            {
                break;
            }
            records.extend(to_record(
                call.memory.read_words(info_address).map_err(Failure::internal("use the shared page"))?,
            ));
        }
        Ok(if records.is_empty() { Err(Errno::EAGAIN) } else { Ok(records) })
    }
}

/// Converts the first words of a `siginfo_t` into a `struct signalfd_siginfo`.
fn to_record([signal, code, sender, value]: [u64; 4]) -> [u8; RECORD_BYTES] {
    let mut record = [0; RECORD_BYTES];
    let mut put = |offset: usize, bytes: &[u8]| record[offset..][..bytes.len()].copy_from_slice(bytes);
    put(0, &(signal as u32).to_ne_bytes());
    put(8, &(code as u32).to_ne_bytes());
    if code as i32 == libc::SI_TIMER {
        // In place of the sender's ids, it has the timer's id and the overrun.
        put(24, &(sender as u32).to_ne_bytes());
        put(32, &((sender >> 32) as u32).to_ne_bytes());
    } else {
        put(12, &sender.to_ne_bytes());
    }
    if signal as i32 == libc::SIGCHLD && code as i32 > 0 {
        // This is the child's status.
        put(40, &(value as u32).to_ne_bytes());
    } else {
        put(44, &(value as u32).to_ne_bytes());
        put(48, &value.to_ne_bytes());
    }
    record
}
