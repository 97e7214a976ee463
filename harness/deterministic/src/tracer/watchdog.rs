//! Notices if the running thread is stuck in the kernel.
//!
//! Real time can end a run, but it never changes one. The limits count the thread's CPU time and its
//! time asleep, so a busy machine does not reach them.

use std::fs;
use std::time::Duration;

use nix::errno::Errno;

use super::sys;
use crate::Failure;

const TICK: Duration = Duration::from_millis(4);

/// The number of ticks from one look at the thread to the next: about a quarter of a second.
const TICKS_PER_LOOK: u64 = 64;

/// The CPU time that a thread may use between two stops. A loop in user mode is reported earlier, as a spin.
const MAX_CPU_SECONDS: u64 = 30;

/// The number of looks in a row at which a thread may be found asleep in the kernel.
const MAX_LOOKS_ASLEEP: u32 = 12;

/// The unit of CPU times in `/proc`.
const CLOCK_TICKS_PER_SECOND: u64 = 100;

/// Watches one thread from its resumption to its next stop.
#[derive(Debug, Default)]
pub(super) struct Watchdog {
    ticks: u64,
    first_cpu_ticks: Option<u64>,
    looks_asleep: u32,
    /// Whether the thread was dead when last checked. The kernel reports a main thread's exit only after all
    /// other threads have exited.
    pub is_zombie: bool,
}

pub(super) fn start() -> Result<(), Failure> {
    sys::start_ticks(TICK).map_err(Failure::internal("start a timer"))
}

impl Watchdog {
    /// Counts a tick, and returns true if the thread will never stop.
    pub fn is_stuck(&mut self, tid: i32) -> bool {
        self.ticks += 1;
        if !self.ticks.is_multiple_of(TICKS_PER_LOOK) {
            return false;
        }
        let stat = fs::read(format!("/proc/{tid}/task/{tid}/stat")).unwrap_or_default();
        let stat = String::from_utf8_lossy(&stat);
        // The fields after the name are the state, ten others, and the times in user mode and in the kernel.
        let fields = Vec::from_iter(stat.rsplit(") ").next().unwrap_or_default().split(' '));
        let number =
            |index: usize| fields.get(index).and_then(|field| field.parse::<u64>().ok()).unwrap_or(0);
        let cpu_ticks = number(11) + number(12);

        self.is_zombie = fields.first() == Some(&"Z");
        self.looks_asleep = if fields.first() == Some(&"S") { self.looks_asleep + 1 } else { 0 };
        let used = cpu_ticks.saturating_sub(*self.first_cpu_ticks.get_or_insert(cpu_ticks));
        self.looks_asleep > MAX_LOOKS_ASLEEP || used > MAX_CPU_SECONDS * CLOCK_TICKS_PER_SECOND
    }
}

/// Waits for a stop or an end that needs nothing but the kernel, and returns the status.
pub(super) fn wait_briefly(tid: i32) -> Result<i32, Failure> {
    let mut watchdog = Watchdog::default();
    loop {
        match sys::wait(Some(tid), 0) {
            Ok((_, status)) => return Ok(status),
            Err(Errno::EINTR) if !watchdog.is_stuck(tid) => {}
            Err(errno) => return Err(Failure::Internal(format!("thread {tid} did not stop: {errno}"))),
        }
    }
}
