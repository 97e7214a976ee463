//! The code that is mapped into every process on a clock. It replaces the vDSO's clock functions, and carries out the timed
//! waits that the tracer redirects to it.
//!
//! A pointer that the program passes is used as the vDSO would use it: a null pointer is left to the kernel, and any other
//! invalid one raises `SIGSEGV`.

#![expect(unsafe_code, reason = "all of this code handles raw system calls and their pointers")]

mod shortcuts;
mod sockets;
mod sys;
mod waits;

use core::sync::atomic::AtomicU64;

use self::sys::{Arguments, syscall};
use super::layout::{
    BILLION, PRIVATE, STUB, Segment, TIMELINE, TIMER_SLOTS, TRAMPOLINE_BYTES, TRANSFERS, Timeline,
    WALL_CLOCK, WallClock, is_time_clock, is_wall_clock, number,
};

const CLOCK_REALTIME: i32 = 0;
const CLOCK_MONOTONIC: i32 = 1;

/// The seconds and the fraction of a `timespec` or a `timeval`.
type Time = [i64; 2];

/// The `clock_gettime` of the kernel's vDSO.
type ReadReal = unsafe extern "C" fn(i32, *mut Time) -> i32;

/// The variables of one process. A forked child gets a copy.
#[repr(C)]
struct Private {
    read_real: ReadReal,
    wall_clock: Option<&'static WallClock>,
    /// One bit for each descriptor whose calls are intercepted.
    watched: [AtomicU64; 500],
}

fn private() -> &'static Private {
    // SAFETY: `start` has initialised the page before any other function can run.
    unsafe { &*(PRIVATE as *const Private) }
}

fn timeline() -> &'static Timeline {
    // SAFETY: the timeline is in the same segment as this code, and has only atomic fields.
    unsafe { &*(TIMELINE as *const Timeline) }
}

/// Sets up a new program, and returns the address for its shortcuts, or an error. The first three arguments are left over from the `shmat` that has mapped
/// the stub. `wall_clock` is the ID of a segment, or negative.
pub unsafe extern "C" fn start(_: u64, _: u64, _: u64, _: u64, read_real: ReadReal, wall_clock: i64) -> i64 {
    // SAFETY: neither call replaces an existing mapping, and the results are checked before the memory is used.
    unsafe {
        if sys::map(PRIVATE, (STUB - PRIVATE) as usize, sys::WRITABLE) != PRIVATE as i64 {
            return -sys::ENOMEM;
        }
        // A child has no timers of its own.
        syscall(number::MADVISE, &[TIMER_SLOTS, 4096, sys::MADV_WIPEONFORK, 0, 0, 0]);
        let private = &mut *(PRIVATE as *mut Private);
        private.read_real = read_real;
        if wall_clock >= 0 {
            let address = syscall(number::SHMAT, &[wall_clock as u64, WALL_CLOCK, 0, 0, 0, 0]);
            if address < 0 {
                return address;
            }
            private.wall_clock = Some(&*(WALL_CLOCK as *const WallClock));
        }
    }
    sys::map(0, TRAMPOLINE_BYTES, sys::EXECUTABLE)
}

/// Reads a clock of the machine.
fn real_ns(clock: i32) -> i64 {
    let mut time = [0; 2];
    // SAFETY: the function only writes the time.
    unsafe { (private().read_real)(clock, &raw mut time) };
    time[0] * BILLION + time[1]
}

/// Returns the machine's monotonic time, and the segment of the timeline that it belongs to.
fn moment() -> (i64, Segment) {
    loop {
        if let Some(moment) = timeline().try_read(|| real_ns(CLOCK_MONOTONIC)) {
            return moment;
        }
        // SAFETY: this call has no arguments.
        unsafe { syscall(number::SCHED_YIELD, &[0; 6]) };
    }
}

/// The time that a clock shows to this process, and the part of it that is due to a clock fault.
fn read(clock: i32) -> (i64, i64) {
    let (monotonic_ns, segment) = moment();
    let ahead_ns = segment.ahead_at(monotonic_ns);
    let skew_ns = match private().wall_clock {
        Some(wall_clock) if is_wall_clock(clock) => wall_clock.ahead_ns(monotonic_ns + ahead_ns),
        _ => 0,
    };
    let base_ns = if clock == CLOCK_MONOTONIC { monotonic_ns } else { real_ns(clock) };
    ((base_ns + ahead_ns).saturating_add(skew_ns).max(0), skew_ns)
}

/// Reads a clock for the program, which is evidence that a clock fault has had an effect.
fn show(clock: i32) -> i64 {
    let (time_ns, skew_ns) = read(clock);
    if let Some(wall_clock) = private().wall_clock {
        wall_clock.note_readings(1, time_ns, skew_ns);
    }
    time_ns
}

/// Splits nanoseconds into seconds and a fraction in the given unit.
fn split(time_ns: i64, unit_ns: i64) -> Time {
    [time_ns / BILLION, time_ns % BILLION / unit_ns]
}

pub unsafe extern "C" fn clock_gettime(clock: i32, result: *mut Time) -> i64 {
    // SAFETY: the program vouches for the pointer.
    unsafe {
        if !is_time_clock(clock) || result.is_null() {
            return syscall(number::CLOCK_GETTIME, &[clock as u64, result as u64, 0, 0, 0, 0]);
        }
        result.write(split(show(clock), 1));
    }
    0
}

pub unsafe extern "C" fn gettimeofday(result: *mut Time, zone: u64) -> i64 {
    // SAFETY: the program vouches for the pointers.
    unsafe {
        if !result.is_null() {
            result.write(split(show(CLOCK_REALTIME), 1_000));
        }
        if zone == 0 { 0 } else { syscall(number::GETTIMEOFDAY, &[0, zone, 0, 0, 0, 0]) }
    }
}

pub unsafe extern "C" fn time(result: *mut i64) -> i64 {
    let seconds = show(CLOCK_REALTIME) / BILLION;
    if !result.is_null() {
        // SAFETY: the program vouches for the pointer.
        unsafe { result.write(seconds) };
    }
    seconds
}

/// Carries out a system call that the tracer has redirected.
pub unsafe extern "C" fn call(number: i64, arguments: &Arguments) -> i64 {
    let [first, second, ..] = *arguments;
    // SAFETY: the program was about to make this call itself.
    unsafe {
        match number {
            number::CLOCK_GETTIME => clock_gettime(first as i32, second as *mut Time),
            number::GETTIMEOFDAY => gettimeofday(first as *mut Time, second),
            number::TIME => time(first as *mut i64),
            number::SETSOCKOPT => sockets::set_timeout(arguments),
            number::CONNECT => sockets::connect(arguments),
            _ if TRANSFERS.contains(&number) => {
                sockets::note_filter(first as u32);
                sockets::transfer(number, arguments)
            }
            _ => waits::wait(number, arguments).unwrap_or_else(|| syscall(number, arguments)),
        }
    }
}

/// Carries out a system call that has taken a shortcut, or else returns to its `syscall` instruction.
pub unsafe extern "C" fn shortcut(number: i64, arguments: &Arguments, return_address: &mut u64) -> i64 {
    // SAFETY: the program was about to make this call itself.
    unsafe { shortcuts::call(number, arguments) }.unwrap_or_else(|| {
        *return_address -= 2;
        number
    })
}
