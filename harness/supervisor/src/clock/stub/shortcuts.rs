//! The calls that arrive through a shortcut, unseen by the filter. Each function returns `None` to decline its call.

use core::sync::atomic::Ordering::SeqCst;

use super::super::layout::{BILLION, TIMER_SLOT_COUNT, TIMER_SLOTS, TRANSFERS, TimerSlot, number};
use super::sys::{Arguments, syscall};
use super::waits::{self, nanoseconds};
use super::{CLOCK_MONOTONIC, CLOCK_REALTIME, Time, read, real_ns, sockets, timeline};

pub unsafe fn call(number: i64, arguments: &Arguments) -> Option<i64> {
    // SAFETY: the program was about to make this call itself.
    unsafe {
        match number {
            number::OPENAT => open(arguments),
            number::STAT | number::FSTAT | number::LSTAT => stat(number, arguments, arguments[1] + 72, 3),
            number::NEWFSTATAT => stat(number, arguments, arguments[2] + 72, 3),
            number::STATX => stat(number, arguments, arguments[4] + 64, 4),
            number::TIMERFD_SETTIME => set_timer(arguments),
            _ if TRANSFERS.contains(&number) => {
                sockets::is_watched(arguments[0] as u32).then(|| sockets::transfer(number, arguments))
            }
            _ => waits::wait(number, arguments),
        }
    }
}

/// Opens a file whose name shows that it has no times to shift. An `open` that may block is declined, so that a thread can be
/// cancelled in it as usual.
unsafe fn open(arguments: &Arguments) -> Option<i64> {
    const WRITING: u64 = 3;
    let start = arguments[1] as *const u8;
    if start.is_null() || arguments[2] & WRITING != 0 {
        return None;
    }
    let mut ending = 0_u32;
    // SAFETY: the program vouches for the path, which ends with a null byte.
    unsafe {
        for byte in (0..).map(|index| start.add(index).read()).take_while(|byte| *byte != 0) {
            ending = ending << 8 | u32::from(byte);
        }
        (!matches!(&ending.to_be_bytes(), b"stat" | b"time")).then(|| syscall(number::OPENAT, arguments))
    }
}

/// Describes a file that is older than the clock. The result has `count` timestamps at `times`.
unsafe fn stat(number: i64, arguments: &Arguments, times: u64, count: usize) -> Option<i64> {
    let started_ns = timeline().segment(0).start_ns + real_ns(CLOCK_REALTIME) - real_ns(CLOCK_MONOTONIC);
    // SAFETY: the kernel has written the timestamps if the call has succeeded.
    unsafe {
        let result = syscall(number, arguments);
        let is_old = |index| (times as *const Time).add(index).read_unaligned()[0] < started_ns / BILLION - 1;
        (result < 0 || (0..count).all(is_old)).then_some(result)
    }
}

/// Disarms a timer descriptor, or sets it to a time no earlier than the tracer's next look at it; see [`TimerSlot`].
unsafe fn set_timer(&[descriptor, flags, setting, old, ..]: &Arguments) -> Option<i64> {
    // SAFETY: `start` has mapped the slots, and the program vouches for the setting.
    let (slots, [interval, value]) = unsafe {
        (&*(TIMER_SLOTS as *const [TimerSlot; TIMER_SLOT_COUNT]), *(setting as *const [Time; 2]).as_ref()?)
    };
    let slot = slots.get(descriptor as u32 as usize)?;
    if flags as u32 != 0 || old != 0 || interval != [0, 0] || slot.look_ns.load(SeqCst) == 0 {
        return None;
    }
    let due_ns = match nanoseconds(value, 1)? {
        0 => TimerSlot::DISARMED,
        span_ns => read(CLOCK_MONOTONIC).0.saturating_add(span_ns),
    };
    // This discards an unread expiry. It comes first, so that it cannot discard the new one.
    let disarmed: [Time; 2] = [[0; 2]; 2];
    // SAFETY: the kernel only reads the setting.
    if unsafe { syscall(number::TIMERFD_SETTIME, &[descriptor, 0, &raw const disarmed as u64, 0, 0, 0]) } < 0
    {
        return None;
    }
    slot.due_ns.store(due_ns, SeqCst);
    (1..=due_ns).contains(&slot.look_ns.load(SeqCst)).then_some(0)
}
