//! Guest timers: `alarm` and `setitimer` timers, POSIX timers, and timer descriptors.

use nix::libc;

use super::signals::{Masks, bit};
use super::state::{Timer, TimerId};
use super::{Tracer, sys};
use crate::Failure;
use crate::time::{MICROSECOND, NEVER};

/// The expirations of a quicker timer are counted together, because a run would otherwise consist of them.
const MIN_GAP_NS: u64 = 250 * MICROSECOND;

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
