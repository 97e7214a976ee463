//! Timed waits. The kernel knows only real time, so a wait is made in slices, and the clock is read again after each.

use core::ptr::copy_nonoverlapping;

use super::super::layout::{BILLION, TICK_NS, at_rate, is_time_clock, is_wall_clock, number};
use super::sys::{self, Arguments, EAGAIN, EINTR, ETIMEDOUT, syscall};
use super::{CLOCK_MONOTONIC, CLOCK_REALTIME, Time, moment, private, read, real_ns, show, split, timeline};

const TIMER_ABSTIME: u64 = 1;
const FUTEX_WAIT: u64 = 0;
const FUTEX_LOCK_PI: u64 = 6;
/// `FUTEX_LOCK_PI`, `FUTEX_WAIT_BITSET`, `FUTEX_WAIT_REQUEUE_PI` and `FUTEX_LOCK_PI2`.
const FUTEX_ABSOLUTE_WAITS: [u64; 4] = [FUTEX_LOCK_PI, 9, 11, 13];
const FUTEX_COMMAND: u64 = 127;
const FUTEX_CLOCK_REALTIME: u64 = 256;

/// The moment at which a wait ends.
#[derive(Clone, Copy)]
pub struct Deadline {
    clock: i32,
    time_ns: i64,
    /// Whether the call takes a time of the clock, and not a duration.
    is_absolute: bool,
}

impl Deadline {
    pub fn after(span_ns: i64) -> Self {
        let time_ns = read(CLOCK_MONOTONIC).0.saturating_add(span_ns);
        Self { clock: CLOCK_MONOTONIC, time_ns, is_absolute: false }
    }

    fn left_ns(self) -> i64 {
        (self.time_ns - read(self.clock).0).max(0)
    }

    /// The timeout for the next slice. It errs on the early side, because the rate may rise and a wall clock may jump.
    fn slice(self, left_ns: i64) -> Time {
        let (now_ns, segment) = moment();
        let may_jump = is_wall_clock(self.clock) && private().wall_clock.is_some();
        let max_rate = timeline().max_rate.load(core::sync::atomic::Ordering::Relaxed);
        let longest_ns = if may_jump { TICK_NS } else { at_rate(left_ns, max_rate).max(2 * TICK_NS) };
        let span_ns = segment.real_span(now_ns, left_ns).min(longest_ns);
        split(span_ns + if self.is_absolute { real_ns(self.clock) } else { 0 }, 1)
    }

    /// Repeats an attempt with the address of each slice's `timespec`, until it returns something other than `timed_out`, or
    /// the deadline has passed.
    pub fn wait(self, timed_out: i64, mut attempt: impl FnMut(u64) -> i64) -> i64 {
        let mut left_ns = self.left_ns();
        loop {
            let mut slice = self.slice(left_ns);
            let result = attempt(&raw mut slice as u64);
            if result != timed_out {
                return result;
            }
            left_ns = self.left_ns();
            if left_ns == 0 {
                // The program has now learnt what its clock shows.
                show(self.clock);
                return result;
            }
        }
    }
}

/// Converts a time to nanoseconds. `None` if the kernel would reject it.
pub fn nanoseconds([seconds, fraction]: Time, unit_ns: i64) -> Option<i64> {
    let is_valid = seconds >= 0 && (0..BILLION / unit_ns).contains(&fraction);
    is_valid.then(|| seconds.saturating_mul(BILLION).saturating_add(fraction * unit_ns))
}

/// How a call states its timeout, and reports that it has expired.
struct Form {
    /// The index of the argument that points to the timeout.
    index: usize,
    /// The clock of an absolute timeout.
    clock: Option<i32>,
    timed_out: i64,
}

impl Form {
    fn of(number: i64, arguments: &Arguments) -> Option<Self> {
        let relative = |index, timed_out| Some(Self { index, clock: None, timed_out });
        let absolute = |index, clock: i32, timed_out| {
            is_time_clock(clock).then_some(Self { index, clock: Some(clock), timed_out })
        };
        let [first, second, _, _, fifth, sixth] = *arguments;
        match number {
            number::NANOSLEEP => relative(0, 0),
            number::CLOCK_NANOSLEEP if second & TIMER_ABSTIME != 0 => absolute(2, first as i32, 0),
            number::CLOCK_NANOSLEEP if is_time_clock(first as i32) => relative(2, 0),
            number::PPOLL => relative(2, 0),
            number::EPOLL_PWAIT2 => relative(3, 0),
            number::SELECT | number::PSELECT6 | number::IO_GETEVENTS | number::IO_PGETEVENTS => {
                relative(4, 0)
            }
            number::RT_SIGTIMEDWAIT => relative(2, -EAGAIN),
            number::SEMTIMEDOP => relative(3, -EAGAIN),
            number::FUTEX if second & FUTEX_COMMAND == FUTEX_WAIT => relative(3, -ETIMEDOUT),
            number::FUTEX if FUTEX_ABSOLUTE_WAITS.contains(&(second & FUTEX_COMMAND)) => {
                let is_wall = second & FUTEX_COMMAND == FUTEX_LOCK_PI || second & FUTEX_CLOCK_REALTIME != 0;
                absolute(3, if is_wall { CLOCK_REALTIME } else { CLOCK_MONOTONIC }, -ETIMEDOUT)
            }
            number::FUTEX_WAITV => absolute(3, fifth as i32, -ETIMEDOUT),
            number::FUTEX_WAIT => absolute(4, sixth as i32, -ETIMEDOUT),
            number::MQ_TIMEDSEND | number::MQ_TIMEDRECEIVE => absolute(4, CLOCK_REALTIME, -ETIMEDOUT),
            _ => None,
        }
    }

    /// `None` if the call has no valid timeout.
    unsafe fn deadline(&self, arguments: &Arguments, unit_ns: i64) -> Option<Deadline> {
        // SAFETY: the program vouches for the pointer.
        let time_ns =
            nanoseconds(*unsafe { (arguments.get(self.index).copied()? as *const Time).as_ref() }?, unit_ns)?;
        Some(match self.clock {
            Some(clock) => Deadline { clock, time_ns, is_absolute: true },
            None => Deadline::after(time_ns),
        })
    }
}

/// Makes a call whose timeout follows the clock. Returns `None` if it has no valid timeout.
pub unsafe fn wait(number: i64, arguments: &Arguments) -> Option<i64> {
    let [first, second, third, fourth, fifth, sixth] = *arguments;
    let in_ms = |timeout: u64| Deadline::after(i64::from(timeout as i32) * 1_000_000);
    // SAFETY: each call is the program's own, or its variant that takes a `timespec`, with another timeout.
    unsafe {
        // A slice may be shorter than a millisecond.
        match number {
            number::POLL if third as i32 > 0 => {
                return Some(
                    in_ms(third).wait(0, |slice| syscall(number::PPOLL, &[first, second, slice, 0, 0, 0])),
                );
            }
            number::EPOLL_WAIT | number::EPOLL_PWAIT if fourth as i32 > 0 => {
                let mask = if number == number::EPOLL_WAIT { 0 } else { fifth };
                let attempt =
                    |slice| syscall(number::EPOLL_PWAIT2, &[first, second, third, slice, mask, sixth]);
                return Some(in_ms(fourth).wait(0, attempt));
            }
            _ => {}
        }

        let form = Form::of(number, arguments)?;
        let unit_ns = if number == number::SELECT { 1_000 } else { 1 };
        let deadline = form.deadline(arguments, unit_ns)?;
        let result = match number {
            number::SELECT => select(deadline, arguments, 0),
            number::PSELECT6 => select(deadline, arguments, sixth),
            _ => deadline.wait(form.timed_out, |slice| {
                let with_slice = |index: usize| if index == form.index { slice } else { arguments[index] };
                syscall(number, &core::array::from_fn(with_slice))
            }),
        };

        // Some calls report the time that is left.
        let rest = match number {
            number::NANOSLEEP if result == -EINTR => second,
            number::CLOCK_NANOSLEEP if result == -EINTR && !deadline.is_absolute => fourth,
            number::PPOLL => third,
            number::SELECT | number::PSELECT6 => fifth,
            _ => 0,
        };
        // The kernel does not write a timeout of zero, which may therefore be in read-only memory.
        if let Some(rest) = (rest as *mut Time).as_mut().filter(|rest| result == -EINTR || **rest != [0, 0]) {
            *rest = split(deadline.left_ns(), unit_ns);
        }
        Some(result)
    }
}

/// The kernel clears the sets when a slice times out, so each slice starts from a copy of them.
unsafe fn select(deadline: Deadline, &[count, read, write, error, ..]: &Arguments, mask: u64) -> i64 {
    let bytes = ((count as i32).max(0) as usize).div_ceil(8);
    let copies = if bytes == 0 { 0 } else { sys::map(0, 3 * bytes, sys::WRITABLE) };
    if copies < 0 {
        return copies;
    }
    let sets = || {
        let with_copies = [read, write, error].into_iter().zip(0..).filter(|(set, _)| *set != 0 && bytes > 0);
        with_copies.map(|(set, index)| (set as *mut u8, (copies as usize + index * bytes) as *mut u8))
    };
    // SAFETY: the program vouches for its sets, and the copies have the same length.
    unsafe {
        for (set, copy) in sets() {
            copy_nonoverlapping(set, copy, bytes);
        }
        let result = deadline.wait(0, |slice| {
            for (set, copy) in sets() {
                copy_nonoverlapping(copy, set, bytes);
            }
            syscall(number::PSELECT6, &[count, read, write, error, slice, mask])
        });
        if bytes > 0 {
            syscall(number::MUNMAP, &[copies as u64, 3 * bytes as u64, 0, 0, 0, 0]);
        }
        result
    }
}
