//! Stretches the sleeps of Go's monitor thread, `sysmon`.
//!
//! It polls every 20 µs while its process is active, and goes to sleep on a futex in between. That makes a quarter of the calls of
//! a lightly loaded server. Its purpose here is to let other goroutines run while one blocks in a system call. So it sleeps for
//! its own maximum of 10 ms, unless a goroutine has recently blocked.
//!
//! Other goroutines then rarely run during a sync, so the seeds with the most stalls keep the real sleeps.

use nix::libc;

use crate::time::{MICROSECOND, MILLISECOND};
use crate::tracer::Tracer;
use crate::tracer::call::Call;
use crate::tracer::schedule::FREQUENT_STALL_ODDS;

const POLL_NS: u64 = 20 * MICROSECOND;
const STRETCHED_NS: u64 = 10 * MILLISECOND;

/// The waits of the runtime itself, and those that are always short.
const HARMLESS_WAITS: [i64; 6] = [
    libc::SYS_futex,
    libc::SYS_epoll_pwait,
    libc::SYS_nanosleep,
    libc::SYS_sched_yield,
    libc::SYS_fsync,
    libc::SYS_fdatasync,
];

impl Tracer {
    /// Moves the deadline of a sleep of `time_ns`, if it is a poll of the monitor thread.
    pub(super) fn stretch_sleep(&mut self, call: &mut Call, time_ns: u64) {
        // The C library uses `clock_nanosleep`.
        if call.number != libc::SYS_nanosleep || time_ns != POLL_NS || self.stall_odds == FREQUENT_STALL_ODDS
        {
            return;
        }
        let Some(process) = self.processes.get_mut(&call.pid) else { return };
        if std::mem::replace(&mut call.has_begun, true) {
            // Whatever has woken the thread early, the sleep now ends soon.
            process.sysmon = None;
            call.deadline_ns = call.deadline_ns.min(Some(self.after(POLL_NS)));
        } else if self.now_ns >= process.blocked_ns + STRETCHED_NS {
            process.sysmon = Some(call.tid);
            call.deadline_ns = Some(self.after(STRETCHED_NS));
        }
    }

    /// Ends the stretched sleep in the process of a call that blocks.
    pub(in crate::tracer) fn alert_sysmon(&mut self, call: &Call) {
        if call.is_watched || HARMLESS_WAITS.contains(&call.number) {
            return;
        }
        let Some(process) = self.processes.get_mut(&call.pid) else { return };
        process.blocked_ns = self.now_ns;
        if let Some(tid) = process.sysmon.take() {
            self.wake(tid);
        }
    }
}
