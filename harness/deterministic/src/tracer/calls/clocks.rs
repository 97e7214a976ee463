//! Reading the clocks, and the calls that only take time.

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;

use crate::time::{MICROSECOND, NEVER, SECOND};
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult, non_null, require};

/// The CPU time that a process is said to have used for each of its calls.
const CPU_NS_PER_CALL: u64 = 20 * MICROSECOND;

/// The minimum duration of a sync. The maximum is twice this.
const SYNC_NS: u64 = 400 * MICROSECOND;

/// A thread that yields again and again sleeps four times as long each time, up to about a millisecond.
const MAX_YIELD_STEPS: u32 = 5;

pub(super) fn is_wall_clock(clock: i32) -> bool {
    [libc::CLOCK_REALTIME, libc::CLOCK_REALTIME_COARSE, libc::CLOCK_REALTIME_ALARM, libc::CLOCK_TAI]
        .contains(&clock)
}

/// Negative ids name the CPU clocks of other threads and processes.
pub(super) fn is_cpu_clock(clock: i32) -> bool {
    clock < 0 || clock == libc::CLOCK_PROCESS_CPUTIME_ID || clock == libc::CLOCK_THREAD_CPUTIME_ID
}

fn check_readable_clock(clock: i32) -> Result<(), Errno> {
    require(clock <= libc::CLOCK_BOOTTIME_ALARM || clock == libc::CLOCK_TAI)
}

/// Checks the clock of a sleep or a timer.
pub(super) fn check_clock(clock: i32) -> Result<(), Errno> {
    match clock {
        libc::CLOCK_MONOTONIC_RAW | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_MONOTONIC_COARSE => {
            Err(Errno::EOPNOTSUPP)
        }
        _ => check_readable_clock(clock),
    }
}

impl Tracer {
    pub(super) fn read_clock(&mut self, call: &Call) -> HandlerResult {
        let [first, second, ..] = call.arguments;
        // The guests may have read the clock a little beyond the time of the engine.
        let monotonic_ns = self.page.set_time(self.now_ns, 0);
        let wall_ns = self.wall_ns(call.pid, monotonic_ns);
        if call.number != libc::SYS_clock_gettime || is_wall_clock(first as i32) {
            self.note_wall_readings(call.pid, 1);
        }
        match call.number {
            libc::SYS_time => {
                call.memory.write_optional(first, &[wall_ns / SECOND])?;
                return Ok(Action::Return((wall_ns / SECOND) as i64));
            }
            libc::SYS_gettimeofday => {
                call.memory.write_time(first, wall_ns, MICROSECOND)?;
                call.memory.write_optional(second, &[0])?;
            }
            _ => {
                let clock = first as i32;
                check_readable_clock(clock)?;
                let time_ns = match clock {
                    _ if is_cpu_clock(clock) => self.cpu_time_ns(call.pid),
                    _ if is_wall_clock(clock) => wall_ns,
                    _ => monotonic_ns,
                };
                call.memory.write_time(non_null(second)?, time_ns, 1)?;
            }
        }
        Ok(Action::Return(0))
    }

    pub(super) fn cpu_time_ns(&self, pid: i32) -> u64 {
        self.processes.get(&pid).map_or(0, |process| process.calls * CPU_NS_PER_CALL)
    }

    pub(super) fn sleep(
        &mut self,
        call: &mut Call,
        clock: i32,
        is_absolute: bool,
        time_address: u64,
        rest_address: u64,
    ) -> HandlerResult {
        check_clock(clock)?;
        if is_cpu_clock(clock) {
            return Err(self.unsupported(call, "a sleep on a CPU-time clock"));
        }
        if time_address == 0 {
            return Err(Errno::EFAULT.into());
        }
        let time_ns = call.memory.read_time(time_address, 1)?;
        if is_absolute {
            self.wait_until(call, clock, time_ns);
        }
        self.stretch_sleep(call, time_ns);
        if self.has_timed_out(call, time_ns) {
            return Ok(Action::Return(0));
        }
        if !self.is_interrupted(call.tid) {
            return Ok(Action::Block);
        }
        if !is_absolute {
            call.memory.write_time(rest_address, self.time_left_ns(call).min(time_ns), 1)?;
        }
        Err(Errno::EINTR.into())
    }

    pub(super) fn time_left_ns(&self, call: &Call) -> u64 {
        call.deadline_ns.unwrap_or(NEVER).saturating_sub(self.now_ns)
    }

    pub(super) fn yield_processor(&mut self, call: &mut Call) -> HandlerResult {
        let yields = self.threads.get(&call.tid).map_or(0, |thread| thread.yields);
        let is_over = self.has_taken(call, MICROSECOND << (2 * yields.min(MAX_YIELD_STEPS)));
        Ok(if is_over { Action::Return(0) } else { Action::Block })
    }

    /// The files of the guests are in memory, so a sync only takes time. A supervisor inside knows what it has made durable.
    pub(super) fn sync(&mut self, call: &mut Call) -> HandlerResult {
        if !self.has_taken(call, self.vary(call.tid, SYNC_NS)) {
            return Ok(Action::Block);
        }
        if call.number == libc::SYS_syncfs {
            let file = self.open_file(call, call.arguments[0])?;
            if fcntl(&file.copy, FcntlArg::F_GETFL)? & libc::O_PATH != 0 {
                return Err(Errno::EBADF.into());
            }
        }
        // The kernel checks the descriptor. But it would really sync the disks of the machine.
        let is_of_all_files = call.number == libc::SYS_sync || call.number == libc::SYS_syncfs;
        Ok(if is_of_all_files { Action::Return(0) } else { Action::Kernel })
    }

    /// Whether a call has lasted for an exact time. The time begins when the handler first asks this.
    fn has_taken(&self, call: &mut Call, duration_ns: u64) -> bool {
        *call.deadline_ns.get_or_insert(self.now_ns + duration_ns) <= self.now_ns
    }
}
