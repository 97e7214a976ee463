//! Lets other threads run while one waits in a loop without a system call.
//!
//! A thread that has computed for some milliseconds is interrupted and single-stepped. If its state recurs, the loop can never end
//! by itself, and the thread is parked at a canonical point of it. Otherwise the thread just continues. So real time decides when
//! the engine looks, but not what the guests see.
//!
//! A loop that counts its iterations has no such point. The run then fails with a [breakpoint](super::breakpoints), at which a
//! restarted run parks the thread from the first iteration on.

mod interrupt;
mod proof;
mod symbols;

use std::time::Duration;

use nix::libc;
use nix::sys::ptrace;
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;

use self::proof::{Examination, examine};
use super::names::call_name;
use super::{Tracer, call, sys, watchdog};
use crate::Failure;
use crate::time::{MICROSECOND, MILLISECOND, SECOND};

/// The status of a thread after a single step or a breakpoint.
pub(super) const TRAPPED: i32 = libc::W_STOPCODE(libc::SIGTRAP);

/// An examination takes this many steps, and one more for each `CPU_TIME_PER_STEP` that the thread has computed.
const MIN_STEPS: usize = 32;
const CPU_TIME_PER_STEP: Duration = Duration::from_micros(200);

/// The CPU time after which a loop gets a breakpoint if its registers recur, and the time after which any loop does.
const POLLING_TIME: Duration = Duration::from_secs(2);
const MAX_CPU_TIME: Duration = Duration::from_secs(10);

/// A spinning thread is parked for an eighth of the virtual time for which it has spun, within these limits.
const MIN_PARK_NS: u64 = 20 * MICROSECOND;
const MAX_PARK_NS: u64 = 100 * MILLISECOND;
/// The virtual time after which a loop is reported, and the time after which it counts as endless.
const LONG_SPIN_NS: u64 = SECOND;
const MAX_SPIN_NS: u64 = 120 * SECOND;

/// Why a running thread has halted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Halt {
    /// It has stopped or ended, with this id and status. An `execve` gives it the id of its process.
    Event(i32, i32),
    /// It waits for another thread, and is stopped at a point that is the same in each run.
    Spinning,
}

/// Measures the user-mode CPU time of the running thread.
#[derive(Debug, Default)]
pub(super) struct CpuMeter {
    first: Option<Duration>,
    next: Duration,
}

impl CpuMeter {
    /// Returns the time whenever it has doubled. By then, the system call in which the thread was resumed is over.
    fn take_due(&mut self, pid: i32) -> Option<Duration> {
        // This is the kernel's encoding of `CPUCLOCK_VIRT`. The other threads of the process are stopped.
        let total = Duration::from(clock_gettime(ClockId::from_raw(!pid << 3 | 1)).ok()?);
        let used = total.saturating_sub(*self.first.get_or_insert(total));
        if used <= self.next {
            return None;
        }
        self.next = MAX_CPU_TIME.min(2 * used);
        Some(used)
    }
}

impl Tracer {
    /// Examines the running thread if that is due. Returns `None` if it keeps running.
    pub(super) fn check_for_spin(&mut self, tid: i32, meter: &mut CpuMeter) -> Result<Option<Halt>, Failure> {
        let Some(pid) = self.threads.get(&tid).map(|thread| thread.pid) else { return Ok(None) };
        let Some(used) = meter.take_due(pid) else { return Ok(None) };
        if let Some(status) = interrupt::interrupt(pid, tid)? {
            return Ok(Some(Halt::Event(tid, status)));
        }

        let path = match examine(tid, MIN_STEPS + used.div_duration_f64(CPU_TIME_PER_STEP) as usize)? {
            Examination::Halted(halt) => return Ok(Some(halt)),
            Examination::BacksOff(address) if symbols::locate(tid, address).is_some() => {
                return Err(self.describe_spin(tid, Some(address))?);
            }
            // Generated code cannot have a breakpoint.
            Examination::BacksOff(_) => return Ok(Some(Halt::Spinning)),
            Examination::Unproven(path) => path,
        };
        if used >= MAX_CPU_TIME || (used >= POLLING_TIME && path.has_recurring_registers()) {
            return Err(self.describe_spin(tid, path.loop_address())?);
        }
        sys::resume(tid, 0).map_err(Failure::internal("resume a thread"))?;
        Ok(None)
    }

    /// Lets the other threads run for a while.
    pub(super) fn park_spinner(&mut self, tid: i32, since_ns: u64) -> Result<(), Failure> {
        let spun_ns = self.now_ns - since_ns;
        if spun_ns > MAX_SPIN_NS {
            return Err(self.describe_spin(tid, None)?);
        }
        let host = self.process_of(tid)?.1.host;
        if spun_ns > LONG_SPIN_NS && !self.long_spins.contains_key(&host) {
            self.long_spins.insert(host, self.describe_spin(tid, None)?);
        }
        self.threads.entry(tid).and_modify(|thread| thread.spinning_since_ns = Some(since_ns));
        self.schedule(tid, self.now_ns + self.vary(tid, (spun_ns / 8).clamp(MIN_PARK_NS, MAX_PARK_NS)));
        Ok(())
    }

    /// The failure for a stopped thread. `breakpoint` is an address at which a restarted run could park it.
    pub(super) fn describe_spin(&self, tid: i32, breakpoint: Option<u64>) -> Result<Failure, Failure> {
        let location = symbols::locate(tid, breakpoint.unwrap_or(call::registers(tid)?.rip));
        Ok(Failure::Spins {
            guest: self.guest(tid),
            call: call_name(self.threads.get(&tid).map_or(-1, |thread| thread.last_number)),
            symbol: location.as_ref().map_or("generated code".to_owned(), symbols::describe),
            breakpoint: breakpoint.and(location).map(Box::new),
        })
    }
}

/// Checks whether a parked thread is still in a short loop. Returns `None` if it must be resumed.
pub(super) fn examine_briefly(tid: i32) -> Result<Option<Halt>, Failure> {
    Ok(match examine(tid, MIN_STEPS)? {
        Examination::Halted(halt) => Some(halt),
        Examination::BacksOff(_) => Some(Halt::Spinning),
        Examination::Unproven(_) => None,
    })
}

/// Lets a stopped thread execute one instruction, and returns its status.
pub(super) fn single_step(tid: i32) -> Result<i32, Failure> {
    ptrace::step(Pid::from_raw(tid), None).map_err(Failure::internal("single-step a thread"))?;
    watchdog::wait_briefly(tid)
}

/// Runs `action` while a stopped thread has another mask of blocked signals, which `change` computes from its own.
fn with_signal_mask<T>(
    tid: i32,
    change: fn(u64) -> u64,
    action: impl FnOnce() -> Result<T, Failure>,
) -> Result<T, Failure> {
    let replace =
        |mask| sys::replace_signal_mask(tid, mask).map_err(Failure::internal("change a signal mask"));
    let own = replace(u64::MAX)?;
    replace(change(own))?;
    let result = action()?;
    replace(own)?;
    Ok(result)
}
