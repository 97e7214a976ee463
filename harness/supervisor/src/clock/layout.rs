//! The memory that every process on a clock has, at the same addresses. This file is also compiled into the stub.
//!
//! The addresses are below 2 GiB, because the sanitizers and the JVM claim most of the higher ones.

#![allow(dead_code, reason = "some items are used only by the stub, and others only outside it")]

use core::sync::atomic::Ordering::{Acquire, Relaxed};
use core::sync::atomic::{AtomicI64, AtomicUsize};

pub const BILLION: i64 = 1_000_000_000;

/// The stub's code, which is followed by the [`Timeline`]. Processes can only read these.
pub const STUB: u64 = 0x7000_0000;
pub const STUB_BYTES: usize = 1 << 16;
pub const TIMELINE: u64 = STUB + STUB_BYTES as u64;
/// The [`WallClock`] of the process's node, if it has one.
pub const WALL_CLOCK: u64 = 0x7200_0000;
/// Memory that is private to the process: a page for the stub's variables, a page of [`TimerSlot`]s, and its spare stacks.
pub const PRIVATE: u64 = TIMER_SLOTS - 4096;
pub const TIMER_SLOTS: u64 = STUB - SPARE_STACKS as u64 * STACK_BYTES - 4096;
pub const TIMER_SLOT_COUNT: usize = 4096 / size_of::<TimerSlot>();
pub const SPARE_STACKS: usize = 254;
/// The stub needs about a quarter of this.
pub const STACK_BYTES: u64 = 4096;

/// The stub's entry points. The one for a new program is at [`STUB`] itself.
pub const ENTRY_CALL: u64 = STUB + 8;
pub const ENTRY_CLOCK_GETTIME: u64 = STUB + 16;
pub const ENTRY_GETTIMEOFDAY: u64 = STUB + 24;
pub const ENTRY_TIME: u64 = STUB + 32;
pub const ENTRY_SHORTCUT: u64 = STUB + 40;

/// The memory that the stub reserves next to a program's libraries, for the code of its shortcuts.
pub const TRAMPOLINE_BYTES: usize = 16_384;

/// Lets the stub postpone a timer descriptor's expiry without stopping. Event loops do that each time they sleep.
///
/// The stub writes `due_ns` and then reads `look_ns`, whereas the tracer clears `look_ns` and then reads `due_ns`. So either the
/// tracer sees the new time, or the stub sees that it must stop.
#[repr(C)]
pub struct TimerSlot {
    /// When the tracer will next look at the timer, or [`DISARMED`](Self::DISARMED). 0 makes the stub stop for every change.
    pub look_ns: AtomicI64,
    /// The time that the stub has set since, or 0.
    pub due_ns: AtomicI64,
}

impl TimerSlot {
    pub const DISARMED: i64 = i64::MAX;
}

/// A process makes a [`Request`] of its tracer by calling `getpriority` with this first argument, which the kernel rejects.
/// Containers forbid calls with unassigned numbers.
pub const REQUEST: i32 = 0x0DA1;

/// The second argument of a [`REQUEST`]. The third is a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Returns the highest rate that the clock may now have, and so shows that there is a tracer.
    Probe,
    /// Gives the process and its descendants the [`WallClock`] with this ID.
    Join,
    /// The stub has been set up in a new program. The value is the address for its shortcuts, or an error.
    Started,
    /// The stub cannot intercept the calls on a socket that has a timeout.
    Unwatched,
    /// Keeps to real time for this many nanoseconds.
    Hold,
}

/// Rates are multiples of 1/64.
pub const RATE_UNIT: i64 = 64;

/// The real time between two changes of the rate.
pub const TICK_NS: i64 = 20_000_000;

/// A rate lapses after this much real time, so the clock does not race ahead while the thread that adapts it cannot run.
const LAPSE_NS: i64 = 2 * TICK_NS;

/// No wait is compressed to less than this, or threads that poll would use up the processors.
const SHORTEST_WAIT_NS: i64 = 2_000_000;

/// How far the clock has been ahead of the machine's monotonic clock at each moment. Segments are only ever appended.
#[repr(C)]
pub struct Timeline {
    /// Twice the number of segments, plus one while another is being appended.
    pub version: AtomicUsize,
    /// No segment has a higher rate.
    pub max_rate: AtomicI64,
    pub segments: [[AtomicI64; 3]; Self::CAPACITY],
}

/// A period with one rate.
#[derive(Clone, Copy, Debug)]
pub struct Segment {
    pub start_ns: i64,
    /// How far the clock was ahead at the start.
    pub ahead_ns: i64,
    pub rate: i64,
}

impl Timeline {
    /// Enough for almost six hours of real time at a rate above 1.
    pub const CAPACITY: usize = 1 << 20;

    pub fn segment(&self, index: usize) -> Segment {
        let [start_ns, ahead_ns, rate] = &self.segments[index % Self::CAPACITY];
        Segment {
            start_ns: start_ns.load(Relaxed),
            ahead_ns: ahead_ns.load(Relaxed),
            rate: rate.load(Relaxed),
        }
    }

    /// Returns the result of `read_real`, and the segment in which it was called. `None` if the rate is just being changed.
    pub fn try_read(&self, read_real: impl FnOnce() -> i64) -> Option<(i64, Segment)> {
        let version = self.version.load(Acquire);
        let real_ns = read_real();
        // The processor could otherwise load the version below before it reads its time stamp counter.
        #[cfg(target_arch = "x86_64")]
        #[expect(unsafe_code, reason = "see the SAFETY comment")]
        // SAFETY: every x86-64 processor has this instruction, which only orders others.
        unsafe {
            core::arch::x86_64::_mm_lfence();
        }
        let is_stable = version.is_multiple_of(2) && self.version.load(Acquire) == version;
        is_stable.then(|| (real_ns, self.segment((version / 2).wrapping_sub(1))))
    }
}

impl Segment {
    pub fn ahead_at(self, real_ns: i64) -> i64 {
        self.ahead_ns + (real_ns - self.start_ns).clamp(0, LAPSE_NS) * (self.rate - RATE_UNIT) / RATE_UNIT
    }

    /// The real time for a wait of `span_ns`, if the clock keeps the rate that it has at `real_ns`.
    pub fn real_span(self, real_ns: i64, span_ns: i64) -> i64 {
        let rate = if real_ns - self.start_ns < LAPSE_NS { self.rate } else { RATE_UNIT };
        at_rate(span_ns, rate).max(span_ns.min(SHORTEST_WAIT_NS))
    }
}

/// The real time in which a clock with this rate advances by `span_ns`, rounded up.
pub fn at_rate(span_ns: i64, rate: i64) -> i64 {
    const LONGEST_NS: i64 = 1 << 55;
    let rate = rate.max(RATE_UNIT);
    (span_ns.clamp(0, LONGEST_NS) * RATE_UNIT + rate - 1) / rate
}

/// The faults of one node's wall clock, and the evidence that its processes were exposed to them.
#[repr(C)]
pub struct WallClock {
    /// The periods before this index have ended.
    pub(super) first_open: AtomicUsize,
    pub(super) count: AtomicUsize,
    /// The number of skewed readings, the last of them, and how far that one was ahead.
    pub(super) readings: AtomicI64,
    pub(super) read_ns: AtomicI64,
    pub(super) read_ahead_ns: AtomicI64,
    /// How one of the node's processes has escaped the clock, or 0.
    pub(super) escape: AtomicUsize,
    pub(super) periods: [Period; Self::CAPACITY],
}

/// A time of the test's monotonic clock during which a wall clock has an offset and a rate of its own.
#[repr(C)]
pub struct Period {
    pub start_ns: AtomicI64,
    /// `i64::MAX` while the period lasts.
    pub end_ns: AtomicI64,
    pub offset_ns: AtomicI64,
    pub drift_ppm: AtomicI64,
    /// If positive, the offset is toggled on and off at this interval.
    pub strobe_ns: AtomicI64,
}

impl WallClock {
    const CAPACITY: usize = 1 << 16;

    /// How far the wall clock is ahead at the current monotonic time.
    pub fn ahead_ns(&self, now_ns: i64) -> i64 {
        self.sum_from(self.first_open.load(Acquire), now_ns)
    }

    /// How far the wall clock was ahead at an earlier monotonic time.
    pub fn ahead_at(&self, time_ns: i64) -> i64 {
        self.sum_from(0, time_ns)
    }

    fn sum_from(&self, first: usize, time_ns: i64) -> i64 {
        let periods = self.periods.get(first..self.count.load(Acquire)).unwrap_or_default();
        periods.iter().fold(0, |sum, period| sum.saturating_add(period.ahead_at(time_ns)))
    }

    /// Records that a process has seen the time `read_ns` so many times, when the clock was `ahead_ns` ahead.
    pub fn note_readings(&self, count: i64, read_ns: i64, ahead_ns: i64) {
        if ahead_ns != 0 && count != 0 {
            self.read_ns.store(read_ns, Relaxed);
            self.read_ahead_ns.store(ahead_ns, Relaxed);
            self.readings.fetch_add(count, Relaxed);
        }
    }
}

impl Period {
    fn ahead_at(&self, time_ns: i64) -> i64 {
        let elapsed_ns = time_ns.saturating_sub(self.start_ns.load(Relaxed));
        if elapsed_ns < 0 || time_ns >= self.end_ns.load(Relaxed) {
            return 0;
        }
        let strobe_ns = self.strobe_ns.load(Relaxed);
        let is_off = strobe_ns > 0 && elapsed_ns / strobe_ns % 2 == 1;
        let drift_ns = (elapsed_ns / 1_000).saturating_mul(self.drift_ppm.load(Relaxed)) / 1_000;
        drift_ns.saturating_add(if is_off { 0 } else { self.offset_ns.load(Relaxed) })
    }
}

/// Whether a clock ID names a wall clock: `CLOCK_REALTIME`, its coarse and alarm variants, or `CLOCK_TAI`.
pub fn is_wall_clock(id: i32) -> bool {
    matches!(id, 0 | 5 | 8 | 11)
}

/// Whether a clock ID names a clock that measures passing time, and not CPU time.
pub fn is_time_clock(id: i32) -> bool {
    matches!(id, 0 | 1 | 4..=9 | 11)
}

/// The calls that obey a socket's timeouts, except for `connect`.
#[rustfmt::skip]
pub const TRANSFERS: [i64; 12] = {
    use number::*;
    [READ, READV, RECVFROM, RECVMSG, RECVMMSG, ACCEPT, ACCEPT4, WRITE, WRITEV, SENDTO, SENDMSG, SENDMMSG]
};

/// The numbers of system calls on x86-64, the only processor that the stub supports.
#[rustfmt::skip]
pub mod number {
    macro_rules! numbers {
        ($($name:ident = $number:literal),* $(,)?) => { $(pub const $name: i64 = $number;)* };
    }
    numbers! {
        READ = 0, WRITE = 1, OPEN = 2, STAT = 4, FSTAT = 5, LSTAT = 6, POLL = 7, MMAP = 9, MUNMAP = 11, READV = 19, WRITEV = 20,
        SELECT = 23, SCHED_YIELD = 24, MADVISE = 28, SHMAT = 30, NANOSLEEP = 35, GETITIMER = 36, ALARM = 37, SETITIMER = 38, CONNECT = 42,
        ACCEPT = 43, SENDTO = 44, RECVFROM = 45, SENDMSG = 46, RECVMSG = 47, LISTEN = 50, SETSOCKOPT = 54, GETSOCKOPT = 55, FCNTL = 72,
        GETTIMEOFDAY = 96, SYSINFO = 99, TIMES = 100, PTRACE = 101, RT_SIGTIMEDWAIT = 128, GETPRIORITY = 140, PRCTL = 157,
        ADJTIMEX = 159, TIME = 201, FUTEX = 202, IO_GETEVENTS = 208, SEMTIMEDOP = 220, TIMER_SETTIME = 223, TIMER_GETTIME = 224,
        TIMER_DELETE = 226, CLOCK_GETTIME = 228, CLOCK_NANOSLEEP = 230, EPOLL_WAIT = 232, MQ_TIMEDSEND = 242,
        MQ_TIMEDRECEIVE = 243, OPENAT = 257, NEWFSTATAT = 262, PSELECT6 = 270, PPOLL = 271, UTIMENSAT = 280, EPOLL_PWAIT = 281,
        TIMERFD_CREATE = 283, TIMERFD_SETTIME = 286, TIMERFD_GETTIME = 287, ACCEPT4 = 288, RECVMMSG = 299, CLOCK_ADJTIME = 305,
        SENDMMSG = 307, SECCOMP = 317, MEMFD_CREATE = 319, STATX = 332, IO_PGETEVENTS = 333, IO_URING_SETUP = 425, EPOLL_PWAIT2 = 441,
        FUTEX_WAITV = 449, FUTEX_WAIT = 455,
    }
}
