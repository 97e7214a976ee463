//! Socket timeouts (`SO_RCVTIMEO` and `SO_SNDTIMEO`).
//!
//! Intercepting every read and write would be too slow. So the first timeout on a descriptor adds a filter for that descriptor
//! alone, and its calls then wait in `ppoll`. The kernel keeps the timeout too, so a call that is missed, such as one on a
//! duplicate of the descriptor, times out in real time, which is never too early.

use core::sync::atomic::Ordering::Relaxed;

use super::super::layout::{REQUEST, Request, STUB, STUB_BYTES, TRANSFERS, number};
use super::sys::{Arguments, EACCES, EAGAIN, EINPROGRESS, syscall};
use super::waits::{Deadline, nanoseconds};
use super::{Time, private};

const SOL_SOCKET: u64 = 1;
const SO_ERROR: u64 = 4;
const SO_RCVTIMEO: u64 = 20;
const SO_SNDTIMEO: u64 = 21;
const POLLIN: u64 = 1;
const POLLOUT: u64 = 4;
const F_GETFL: u64 = 3;
const F_SETFL: u64 = 4;
const O_NONBLOCK: i64 = 0x800;
/// `MSG_OOB`, `MSG_DONTWAIT` and `MSG_ERRQUEUE`.
const NOT_WAITING: u64 = 0x2041;

/// A `setsockopt` for one of the two timeouts.
pub unsafe fn set_timeout(arguments: &Arguments) -> i64 {
    // SAFETY: this is the program's own call.
    let result = unsafe { syscall(number::SETSOCKOPT, arguments) };
    if result == 0 && timeout(arguments[0], arguments[2] as u32 as u64).is_some() {
        watch(arguments[0] as u32);
    }
    result
}

/// Makes one of the [`TRANSFERS`] once its socket is ready.
pub unsafe fn transfer(number: i64, arguments: &Arguments) -> i64 {
    let [descriptor, _, third, fourth, ..] = *arguments;
    let (option, events, flags) = match number {
        number::RECVFROM | number::RECVMMSG => (SO_RCVTIMEO, POLLIN, fourth),
        number::RECVMSG => (SO_RCVTIMEO, POLLIN, third),
        number::SENDTO | number::SENDMMSG => (SO_SNDTIMEO, POLLOUT, fourth),
        number::SENDMSG => (SO_SNDTIMEO, POLLOUT, third),
        // An empty transfer never waits.
        number::READ | number::WRITE if third == 0 => (SO_RCVTIMEO, POLLIN, NOT_WAITING),
        number::WRITE | number::WRITEV => (SO_SNDTIMEO, POLLOUT, 0),
        _ => (SO_RCVTIMEO, POLLIN, 0),
    };
    let timeout_ns = if flags & NOT_WAITING == 0 { timeout(descriptor, option) } else { None };
    if let Some(timeout_ns) = timeout_ns.filter(|_| control(descriptor, F_GETFL, 0) & O_NONBLOCK == 0) {
        match poll(descriptor, events, timeout_ns) {
            0 => return -EAGAIN,
            error @ ..0 => return error,
            _ => {}
        }
    }
    // SAFETY: this is the program's own call.
    let result = unsafe { syscall(number, arguments) };
    // A connection inherits the timeouts of its listener.
    if matches!(number, number::ACCEPT | number::ACCEPT4) && result >= 0 && timeout_ns.is_some() {
        watch(result as u32);
    }
    result
}

/// A blocking `connect` is subject to the timeout for sending.
pub unsafe fn connect(arguments: &Arguments) -> i64 {
    let descriptor = arguments[0];
    let flags = control(descriptor, F_GETFL, 0);
    // SAFETY: this is the program's own call.
    let connect = || unsafe { syscall(number::CONNECT, arguments) };
    let Some(timeout_ns) = timeout(descriptor, SO_SNDTIMEO).filter(|_| flags & O_NONBLOCK == 0) else {
        return connect();
    };
    control(descriptor, F_SETFL, flags | O_NONBLOCK);
    let result = connect();
    control(descriptor, F_SETFL, flags);
    match result {
        _ if result == -EINPROGRESS => match poll(descriptor, POLLOUT, timeout_ns) {
            0 => -EINPROGRESS,
            error @ ..0 => error,
            _ => -option(descriptor, SO_ERROR)[0],
        },
        _ => result,
    }
}

/// Returns a socket option, or zeros if the descriptor is not a socket.
fn option(descriptor: u64, name: u64) -> Time {
    let mut value = [0; 2];
    let mut length = size_of::<Time>() as u32;
    // SAFETY: the kernel writes at most `length` bytes.
    unsafe {
        syscall(
            number::GETSOCKOPT,
            &[descriptor, SOL_SOCKET, name, &raw mut value as u64, &raw mut length as u64, 0],
        );
    }
    value
}

fn timeout(descriptor: u64, name: u64) -> Option<i64> {
    nanoseconds(option(descriptor, name), 1_000).filter(|timeout_ns| *timeout_ns > 0)
}

fn control(descriptor: u64, command: u64, flags: i64) -> i64 {
    // SAFETY: the commands of this module take no pointer.
    unsafe { syscall(number::FCNTL, &[descriptor, command, flags as u64, 0, 0, 0]) }
}

fn poll(descriptor: u64, events: u64, timeout_ns: i64) -> i64 {
    let mut entry = events << 32 | u64::from(descriptor as u32);
    // SAFETY: the entry has the layout of a `pollfd`.
    let attempt = |slice| unsafe { syscall(number::PPOLL, &[&raw mut entry as u64, 1, slice, 0, 0, 0]) };
    Deadline::after(timeout_ns).wait(0, attempt)
}

/// Notes that a descriptor has a filter, which the process may also have inherited from another program. Returns false if
/// its number is too high.
pub fn note_filter(descriptor: u32) -> bool {
    let word = private().watched.get(descriptor as usize / 64);
    word.map(|word| word.fetch_or(1 << (descriptor % 64), Relaxed)).is_some()
}

/// Whether a descriptor has had a timeout.
pub fn is_watched(descriptor: u32) -> bool {
    private()
        .watched
        .get(descriptor as usize / 64)
        .is_some_and(|word| word.load(Relaxed) >> (descriptor % 64) & 1 != 0)
}

/// Adds the filter for a descriptor to all threads of the process, unless it has one already.
fn watch(descriptor: u32) {
    const SET_MODE_FILTER: u64 = 1;
    /// `SECCOMP_FILTER_FLAG_TSYNC` and `SECCOMP_FILTER_FLAG_SPEC_ALLOW`.
    const FLAGS: u64 = 5;
    const PR_SET_NO_NEW_PRIVS: u64 = 38;
    if is_watched(descriptor) {
        return;
    }
    let instructions = filter(descriptor);
    let program = [instructions.len() as u64, instructions.as_ptr() as u64];
    // SAFETY: the kernel only reads the program, and the other calls take no pointer.
    unsafe {
        let install =
            || syscall(number::SECCOMP, &[SET_MODE_FILTER, FLAGS, &raw const program as u64, 0, 0, 0]);
        let mut result = install();
        if result == -EACCES {
            syscall(number::PRCTL, &[PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0, 0]);
            result = install();
        }
        if result != 0 || !note_filter(descriptor) {
            syscall(number::GETPRIORITY, &[REQUEST as u64, Request::Unwatched as u64, 0, 0, 0, 0]);
        }
    }
}

/// A classic BPF program that stops the [`TRANSFERS`] on a descriptor, unless the stub makes them.
fn filter(descriptor: u32) -> [u64; TRANSFERS.len() + 10] {
    let instruction = |code: u64, if_true: usize, if_false: usize, value: u64| {
        value << 32 | (if_false as u64) << 24 | (if_true as u64) << 16 | code
    };
    let load = |offset| instruction(0x20, 0, 0, offset);
    let skip = |value, if_equal, otherwise| instruction(0x15, if_equal, otherwise, value);
    let finish = |action| instruction(0x06, 0, 0, action);
    let last = TRANSFERS.len();
    core::array::from_fn(|index| match index.checked_sub(last + 1) {
        None if index == 0 => load(0),
        None => skip(TRANSFERS[index - 1] as u64, last - index, if index == last { 7 } else { 0 }),
        Some(0) => load(16),
        Some(1) => skip(descriptor.into(), 0, 5),
        // The upper and the lower half of the instruction's address.
        Some(2) => load(12),
        Some(3) => skip(0, 0, 4),
        Some(4) => load(8),
        Some(5) => instruction(0x54, 0, 0, u64::from(!(STUB_BYTES as u32 - 1))),
        Some(6) => skip(STUB, 0, 1),
        // `SECCOMP_RET_ALLOW` and `SECCOMP_RET_TRACE`.
        Some(7) => finish(0x7FFF_0000),
        _ => finish(0x7FF0_0000),
    })
}
