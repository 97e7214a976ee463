//! The wall clocks of single nodes. Their supervisors skew them in shared memory, which the engine reads in place of the stub.

use std::rc::Rc;

use nix::errno::Errno;
use ordalia_supervisor::clock::{Escape, Request, Shared, WallClock};

use super::clocks::is_wall_clock;
use crate::time::{MILLISECOND, NEVER};
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult};

/// How often a wait looks at a wall clock that may jump.
const JUMP_POLL_NS: u64 = 20 * MILLISECOND;

impl Tracer {
    pub(super) fn answer_clock_request(&mut self, tid: i32, request: u64, value: u64) -> HandlerResult {
        if request == Request::Join as u64 {
            let wall_clock = Shared::attach(value as i32).map_err(|_| Errno::EINVAL)?;
            self.process_of(tid)?.1.wall_clock = Some(Rc::new(wall_clock));
        }
        Ok(Action::Return(0))
    }

    fn wall_clock(&self, pid: i32) -> Option<&WallClock> {
        self.processes.get(&pid)?.wall_clock.as_deref().map(|shared| &**shared)
    }

    /// How far a process's wall clock was ahead at a monotonic time.
    pub(in crate::tracer) fn skew_ns(&self, pid: i32, time_ns: u64) -> i64 {
        self.wall_clock(pid).map_or(0, |clock| clock.ahead_at(time_ns as i64))
    }

    /// What a process's wall clock showed at a monotonic time.
    pub(super) fn wall_ns(&self, pid: i32, time_ns: u64) -> u64 {
        (time_ns + self.page.wall_offset_ns).saturating_add_signed(self.skew_ns(pid, time_ns))
    }

    /// Records that a process has just read its wall clock so often.
    pub(in crate::tracer) fn note_wall_readings(&self, pid: i32, count: i64) {
        if let Some(clock) = self.wall_clock(pid).filter(|_| count > 0) {
            clock.note_readings(count, self.wall_ns(pid, self.now_ns) as i64, self.skew_ns(pid, self.now_ns));
        }
    }

    /// Sets the deadline of a call to the moment at which a clock shows `time_ns`. Call this whenever the call is looked at.
    pub(super) fn wait_until(&self, call: &mut Call, clock: i32, time_ns: u64) {
        let may_jump = time_ns != NEVER && is_wall_clock(clock) && self.wall_clock(call.pid).is_some();
        if call.deadline_ns.is_some() && !may_jump {
            return;
        }
        let now_ns = if is_wall_clock(clock) { self.wall_ns(call.pid, self.now_ns) } else { self.now_ns };
        call.deadline_ns =
            Some(if time_ns == NEVER { NEVER } else { self.after(time_ns.saturating_sub(now_ns)) });
        if may_jump && time_ns <= now_ns {
            self.note_wall_readings(call.pid, 1);
        } else if may_jump {
            call.retry_ns = Some(self.after(JUMP_POLL_NS));
        }
    }

    /// Converts the wall-clock deadline of a timer to a monotonic time, which then does not follow later jumps.
    pub(super) fn fix_wall_deadline(&self, pid: i32, time_ns: u64) -> u64 {
        if let Some(clock) = self.wall_clock(pid) {
            clock.note_escape(Escape::Timer);
        }
        time_ns.saturating_sub(self.page.wall_offset_ns)
    }
}
