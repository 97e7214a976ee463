//! Waits for the running thread, and notices if it will never stop.
//!
//! This is the only use of real time. It can end a run, but it never changes one. The limits count the thread's CPU time and its
//! time asleep, so a busy machine does not reach them.

use std::fs;
use std::time::Duration;

use nix::errno::Errno;

use super::sys;
use crate::Failure;

const TICK: Duration = Duration::from_millis(250);

/// The CPU time that a thread may use between two stops.
pub(super) const MAX_CPU_SECONDS: u64 = 10;

/// The number of ticks in a row at which a thread may be found asleep in the kernel.
const MAX_TICKS_ASLEEP: u32 = 12;

/// The unit of CPU times in `/proc`.
const CLOCK_TICKS_PER_SECOND: u64 = 100;

/// Why a thread does not stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stuck {
    Computing,
    Asleep,
}

/// Watches one thread from its resumption to its next stop.
#[derive(Debug, Default)]
pub(super) struct Watchdog {
    first_cpu_ticks: Option<u64>,
    ticks_asleep: u32,
    /// Whether the thread was last found dead. The kernel reports the end of a main thread only after those of all others.
    pub is_zombie: bool,
}

pub(super) fn start() -> Result<(), Failure> {
    sys::start_ticks(TICK).map_err(Failure::internal("start a timer"))
}

impl Watchdog {
    /// Looks at the thread after a tick.
    pub fn look(&mut self, tid: i32) -> Result<(), Stuck> {
        let stat = fs::read(format!("/proc/{tid}/task/{tid}/stat")).unwrap_or_default();
        let stat = String::from_utf8_lossy(&stat);
        // The fields after the name are the state, ten others, and the times in user mode and in the kernel.
        let fields = Vec::from_iter(stat.rsplit(") ").next().unwrap_or_default().split(' '));
        let number =
            |index: usize| fields.get(index).and_then(|field| field.parse::<u64>().ok()).unwrap_or(0);
        let cpu_ticks = number(11) + number(12);

        self.is_zombie = fields.first() == Some(&"Z");
        self.ticks_asleep = if fields.first() == Some(&"S") { self.ticks_asleep + 1 } else { 0 };
        if self.ticks_asleep > MAX_TICKS_ASLEEP {
            return Err(Stuck::Asleep);
        }
        let used = cpu_ticks.saturating_sub(*self.first_cpu_ticks.get_or_insert(cpu_ticks));
        if used > MAX_CPU_SECONDS * CLOCK_TICKS_PER_SECOND { Err(Stuck::Computing) } else { Ok(()) }
    }
}

/// Waits for a stop or an end that needs nothing but the kernel, and returns the status.
pub(super) fn wait_briefly(tid: i32) -> Result<i32, Failure> {
    let mut watchdog = Watchdog::default();
    loop {
        match sys::wait(Some(tid), 0) {
            Ok((_, status)) => return Ok(status),
            Err(Errno::EINTR) if watchdog.look(tid).is_ok() => {}
            Err(errno) => return Err(Failure::Internal(format!("thread {tid} does not stop: {errno}"))),
        }
    }
}
