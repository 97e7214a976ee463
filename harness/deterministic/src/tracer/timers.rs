//! The timers of guests: that of `alarm` and `setitimer`, POSIX timers, and those behind a descriptor.

use nix::libc;

use super::descriptors::Key;
use super::signals::{Masks, bit};
use super::{Tracer, sys};
use crate::Failure;
use crate::time::{MICROSECOND, NEVER};

/// The expirations of a quicker timer are counted together, because a run would otherwise consist of them.
const MIN_GAP_NS: u64 = 250 * MICROSECOND;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TimerId {
    /// A timer of `setitimer`: the process, and which of its three timers.
    Interval(i32, i32),
    /// The process, and the id that `timer_create` has returned.
    Posix(i32, i32),
    Descriptor(Key),
}

impl TimerId {
    pub fn belongs_to(self, pid: i32) -> bool {
        matches!(self, Self::Interval(owner, _) | Self::Posix(owner, _) if owner == pid)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Timer {
    /// [`NEVER`] while the timer is not armed.
    pub due_ns: u64,
    /// 0 if it expires only once.
    pub interval_ns: u64,
    /// The clock in which its absolute times are given.
    pub clock: i32,
    /// The expirations that a descriptor has not reported yet, or that a pending signal stands for beside its own.
    pub expirations: u64,
    pub signal: Option<TimerSignal>,
    /// The earliest time at which the engine looks at it again.
    pub next_look_ns: u64,
}

/// The signal that a timer sends.
#[derive(Clone, Copy, Debug)]
pub(super) struct TimerSignal {
    pub number: i32,
    /// The thread that gets it; `None` for the whole process.
    pub tid: Option<i32>,
    /// The `sigval` for the handler.
    pub value: u64,
}

impl Timer {
    pub fn new(clock: i32, signal: Option<TimerSignal>) -> Self {
        Self { due_ns: NEVER, interval_ns: 0, clock, expirations: 0, signal, next_look_ns: 0 }
    }

    fn next_time_ns(&self) -> u64 {
        self.due_ns.max(self.next_look_ns)
    }
}

impl Tracer {
    pub(super) fn next_timer_ns(&self) -> u64 {
        self.timers.values().map(Timer::next_time_ns).min().unwrap_or(NEVER)
    }

    /// Lets all timers expire that are due. Returns whether there was any.
    pub(super) fn expire_timers(&mut self) -> Result<bool, Failure> {
        let due =
            self.timers.iter().filter(|(_, timer)| timer.next_time_ns() <= self.now_ns).map(|(id, _)| *id);
        let due = Vec::from_iter(due);
        for id in &due {
            self.expire(*id)?;
        }
        Ok(!due.is_empty())
    }

    fn expire(&mut self, id: TimerId) -> Result<(), Failure> {
        let Some(timer) = self.timers.get_mut(&id) else { return Ok(()) };
        // A timer that was set to a time in the past has missed several intervals.
        let count = 1 + (self.now_ns - timer.due_ns).checked_div(timer.interval_ns).unwrap_or(0);
        timer.due_ns = match timer.interval_ns {
            0 => NEVER,
            interval_ns => timer.due_ns.saturating_add(count.saturating_mul(interval_ns)),
        };
        timer.expirations = timer.expirations.saturating_add(count);
        timer.next_look_ns = self.now_ns + MIN_GAP_NS;

        let (pid, timer_number) = match id {
            TimerId::Descriptor(key) => return self.show(key, None, true),
            TimerId::Interval(pid, _) => (pid, 0),
            TimerId::Posix(pid, number) => (pid, number),
        };
        let Some(signal) = timer.signal else { return Ok(()) };
        if Masks::read(signal.tid.unwrap_or(pid)).pending() & bit(signal.number) != 0 {
            return Ok(());
        }
        timer.expirations = count - 1;

        // A `siginfo_t` has the signal, the code, the id of the timer and the value, in this order.
        let mut info = [0; 16];
        info[..4].copy_from_slice(&[
            signal.number as u64,
            libc::SI_TIMER as u32 as u64,
            timer_number as u64,
            signal.value,
        ]);
        // The thread may have ended.
        let _ = sys::queue_signal(pid, signal.tid, &info);
        self.notice_signals(pid, signal.tid)
    }
}
