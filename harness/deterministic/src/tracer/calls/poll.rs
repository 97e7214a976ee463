//! `poll`, `select` and `epoll_wait`. The engine polls its own copies of the descriptors, and blocks the thread while none is ready.

use std::fs;
use std::os::fd::{AsFd, OwnedFd};

use nix::errno::Errno;
use nix::libc::{self, POLLERR, POLLHUP, POLLIN, POLLNVAL, POLLOUT, POLLPRI};
use nix::sys::stat::stat;

use crate::time::{MICROSECOND, SECOND};
use crate::tracer::call::{Action, Call, CallError, HandlerResult, require};
use crate::tracer::state::Kind;
use crate::tracer::{Tracer, sys};

/// The size of a `struct pollfd`, and the offset of its result.
const ENTRY_BYTES: usize = 8;
const RESULT_OFFSET: usize = 6;

/// In a `poll` with more entries than this, or a `select` up to a higher descriptor, most sockets are probably idle.
const FEW_DESCRIPTORS: u64 = 8;

/// No guest has more descriptors.
const MAX_DESCRIPTORS: u64 = 1 << 20;

/// For each of the three sets of `select`: the events that it asks for, and those that count.
const SELECTED: [(i16, i16); 3] =
    [(POLLIN, POLLIN | POLLHUP | POLLERR), (POLLOUT, POLLOUT | POLLERR), (POLLPRI, POLLPRI)];

/// A guest's descriptor, and the events that it is waiting for.
type PollInterest = (i32, i16);

/// The events that a file has now, of those that are asked for.
pub(super) fn events_of(file: &OwnedFd, events: i16) -> i16 {
    sys::poll_now(file.as_fd(), events)
}

impl Tracer {
    pub(super) fn epoll_wait(
        &mut self,
        call: &mut Call,
        timeout_ns: u64,
        mask_address: u64,
    ) -> HandlerResult {
        let [descriptor, _, most_events, ..] = call.arguments;
        if timeout_ns == 0 || most_events as i32 <= 0 {
            return Ok(Action::Kernel);
        }
        let copy = self.copy_descriptor(call, descriptor as i32)?;
        if events_of(&copy, POLLIN) != 0 {
            return Ok(Action::Kernel);
        }
        if self.has_timed_out(call, timeout_ns) {
            return Ok(Action::Return(0));
        }
        self.wait_for_any(call, vec![(copy, POLLIN)], mask_address)
    }

    pub(super) fn poll_files(
        &mut self,
        call: &mut Call,
        timeout_ns: u64,
        mask_address: u64,
    ) -> HandlerResult {
        let [address, count, ..] = call.arguments;
        let count = u64::from(count as u32);
        if timeout_ns == 0 || count > MAX_DESCRIPTORS {
            return Ok(Action::Kernel);
        }
        let mut entries = call.memory.read(address, count as usize * ENTRY_BYTES)?;
        let mut ready = 0;
        let mut waiting = Vec::new();
        for entry in entries.as_chunks_mut::<ENTRY_BYTES>().0 {
            let [a, b, c, d, low, high, ..] = *entry;
            let events = self.look_at(
                call,
                (i32::from_ne_bytes([a, b, c, d]), i16::from_ne_bytes([low, high])),
                &mut waiting,
            )?;
            entry[RESULT_OFFSET..].copy_from_slice(&events.to_ne_bytes());
            ready += i64::from(events != 0);
        }

        let has_timed_out = self.has_timed_out(call, timeout_ns);
        let result = if ready == 0 && !has_timed_out {
            self.wait_for_any(call, waiting, mask_address)
        } else {
            Ok(Action::Return(ready))
        };
        if !matches!(result, Ok(Action::Block)) {
            call.memory.write(address, &entries)?;
        }
        self.report_time_left(call, timeout_ns, result)
    }

    /// `unit_ns` is the unit of the timeout's fractional part.
    pub(super) fn select(&mut self, call: &mut Call, unit_ns: u64, mask_address: u64) -> HandlerResult {
        let [count, reading, writing, exceptional, timeout_address, _] = call.arguments;
        let mut count = usize::try_from(count as i32).map_err(|_| Errno::EINVAL)?;
        if count > libc::FD_SETSIZE {
            // Some programs pass their limit of descriptors with smaller sets. Linux does not read beyond its table.
            count = count.min(table_size(call.tid).unwrap_or(libc::FD_SETSIZE));
        }
        let timeout_ns = read_timeout(call, timeout_address, unit_ns)?;
        if timeout_ns == 0 {
            return Ok(Action::Kernel);
        }

        let mut ready = 0;
        let mut waiting = Vec::new();
        let mut results = Vec::new();
        for (address, (asked, counted)) in [reading, writing, exceptional].into_iter().zip(SELECTED) {
            if address == 0 {
                continue;
            }
            let set = call.memory.read(address, count.div_ceil(64) * 8)?;
            let mut result = vec![0_u8; set.len()];
            for descriptor in (0..count).filter(|descriptor| set[descriptor / 8] >> (descriptor % 8) & 1 != 0)
            {
                let events = self.look_at(call, (descriptor as i32, asked), &mut waiting)?;
                if events == POLLNVAL {
                    return Err(Errno::EBADF.into());
                }
                if events & counted != 0 {
                    result[descriptor / 8] |= 1 << (descriptor % 8);
                    ready += 1;
                }
            }
            results.push((address, result));
        }

        let has_timed_out = self.has_timed_out(call, timeout_ns);
        if ready == 0 && !has_timed_out {
            let handled = self.wait_for_any(call, waiting, mask_address);
            return self.report_time_left(call, timeout_ns, handled);
        }
        for (address, result) in results {
            call.memory.write(address, &result)?;
        }
        self.report_time_left(call, timeout_ns, Ok(Action::Return(ready)))
    }

    /// Updates the timeout of a returning call. Loops that retry the call after each signal rely on this.
    fn report_time_left(&self, call: &mut Call, timeout_ns: u64, result: HandlerResult) -> HandlerResult {
        let (address, unit_ns) = match call.number {
            libc::SYS_ppoll => (call.arguments[2], 1),
            libc::SYS_pselect6 => (call.arguments[4], 1),
            libc::SYS_select => (call.arguments[4], MICROSECOND),
            _ => return result,
        };
        let result = match result {
            Ok(Action::Block) => return result,
            // The kernel subtracts real time, so its value must be replaced.
            Ok(Action::Kernel) => Ok(Action::Return(call.perform(call.number, call.arguments)?)),
            _ => result,
        };
        // Some time has always passed, although the deadline was rounded up.
        let left_ns = self.time_left_ns(call).min(timeout_ns.saturating_sub(1));
        // The kernel ignores a timeout that cannot be written.
        let _ = call.memory.write_time(address, left_ns, unit_ns);
        result
    }

    /// Returns the events of a descriptor. If it has none, its copy is added to `waiting`, unless it is an idle socket.
    fn look_at(
        &mut self,
        call: &mut Call,
        (descriptor, asked): PollInterest,
        waiting: &mut Vec<(OwnedFd, i16)>,
    ) -> Result<i16, CallError> {
        if descriptor < 0 || self.watch_idle_socket(call, (descriptor, asked)) {
            return Ok(0);
        }
        let copy = match self.copy_descriptor(call, descriptor) {
            Err(CallError::Guest(_)) => return Ok(POLLNVAL),
            copy => copy?,
        };
        let events = events_of(&copy, asked);
        if events == 0 {
            waiting.push((copy, asked));
        }
        Ok(events)
    }

    /// If a descriptor is an emulated socket without input, lets its next input wake the caller. That takes one system call, whereas
    /// polling and watching a copy takes eight.
    fn watch_idle_socket(&mut self, call: &mut Call, (number, asked): PollInterest) -> bool {
        let is_poll = matches!(call.number, libc::SYS_poll | libc::SYS_ppoll);
        let count = if is_poll { call.arguments[1] } else { call.arguments[0] };
        if count <= FEW_DESCRIPTORS || asked & (POLLOUT | libc::POLLWRNORM) != 0 {
            return false;
        }
        let key = *call.polled.entry(number).or_insert_with(|| {
            let stat = stat(format!("/proc/{}/fd/{number}", call.tid).as_str()).ok()?;
            self.descriptors.key_of(&stat)
        });
        let Some(descriptor) = key.and_then(|key| self.descriptors.all.get_mut(&key)) else { return false };
        let is_idle = matches!(descriptor.kind, Kind::Socket { .. }) && descriptor.stand_in.is_idle();
        if is_idle {
            descriptor.pollers.insert(call.tid);
        }
        is_idle
    }

    /// Blocks until a file is ready, unless a signal interrupts the call. The call may have a mask of signals of its own.
    fn wait_for_any(&mut self, call: &Call, files: Vec<(OwnedFd, i16)>, mask_address: u64) -> HandlerResult {
        let mask = if mask_address == 0 { None } else { Some(call.memory.read_words::<1>(mask_address)?[0]) };
        if self.masks(call.tid).interrupting(mask) != 0 {
            // Only the kernel can deliver a signal under that mask. It does so at once.
            return if mask.is_some() { Ok(Action::Kernel) } else { Err(Errno::EINTR.into()) };
        }
        for (file, events) in files {
            self.watch(call.tid, file, events)?;
        }
        Ok(Action::Block)
    }
}

/// Unlike other calls, `select` accepts a million microseconds or more.
fn read_timeout(call: &Call, address: u64, unit_ns: u64) -> Result<u64, Errno> {
    if address == 0 || unit_ns != MICROSECOND {
        return call.memory.read_time(address, unit_ns);
    }
    let [seconds, microseconds] = call.memory.read_words(address)?;
    require(seconds as i64 >= 0 && microseconds as i64 >= 0)?;
    Ok(seconds.saturating_mul(SECOND).saturating_add(microseconds.saturating_mul(MICROSECOND)))
}

/// The number of descriptors for which the table of a thread has room.
fn table_size(tid: i32) -> Option<usize> {
    let status = fs::read(format!("/proc/{tid}/status")).ok()?;
    String::from_utf8_lossy(&status)
        .lines()
        .find_map(|line| line.strip_prefix("FDSize:")?.trim().parse().ok())
}
