//! The timers of the guests.

use super::Key;
use crate::time::NEVER;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tracer) enum TimerId {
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
pub(in crate::tracer) struct Timer {
    /// [`NEVER`] while the timer is not armed.
    pub due_ns: u64,
    /// 0 if it expires only once.
    pub interval_ns: u64,
    /// The clock in which its absolute times are given.
    pub clock: i32,
    /// The number of expirations that a descriptor has not reported yet, or a pending signal's overrun count.
    pub expirations: u64,
    pub signal: Option<TimerSignal>,
    /// The earliest time at which the engine looks at it again.
    pub next_look_ns: u64,
}

/// The signal that a timer sends.
#[derive(Clone, Copy, Debug)]
pub(in crate::tracer) struct TimerSignal {
    pub number: i32,
    /// The thread that receives the signal, or `None` for the whole process.
    pub tid: Option<i32>,
    /// The `sigval` for the handler.
    pub value: u64,
}

impl Timer {
    pub fn new(clock: i32, signal: Option<TimerSignal>) -> Self {
        Self { due_ns: NEVER, interval_ns: 0, clock, expirations: 0, signal, next_look_ns: 0 }
    }

    pub fn next_time_ns(&self) -> u64 {
        self.due_ns.max(self.next_look_ns)
    }
}
