//! Calls that create, set and read timers. A timer on a CPU-time clock never expires, because computation
//! takes no time.

use nix::errno::Errno;
use nix::libc;

use super::clocks::{check_clock, is_cpu_clock, is_wall_clock};
use crate::time::{MICROSECOND, NEVER, SECOND};
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult, check_flags, non_null, require};
use crate::tracer::state::{Key, Kind};
use crate::tracer::state::{Timer, TimerId, TimerSignal};

/// The size of the interval in a `struct itimerspec` or `itimerval`. The value follows it.
const INTERVAL_BYTES: u64 = 16;

/// Where a call has the new setting of a timer, and where it wants the old one. Either address may be null.
#[derive(Clone, Copy, Debug)]
struct Exchange {
    new_address: u64,
    old_address: u64,
    unit_ns: u64,
    is_absolute: bool,
}

impl Exchange {
    /// The arguments of `timer_settime` and `timerfd_settime`, or of the calls that only read.
    fn of(call: &Call, sets: bool) -> Result<Self, Errno> {
        let [_, second, third, fourth, ..] = call.arguments;
        let is_absolute = sets && second as i32 & libc::TIMER_ABSTIME != 0;
        let (new_address, old_address) =
            if sets { (non_null(third)?, fourth) } else { (0, non_null(second)?) };
        Ok(Self { new_address, old_address, unit_ns: 1, is_absolute })
    }
}

impl Tracer {
    pub(super) fn alarm(&mut self, call: &Call) -> HandlerResult {
        let seconds = call.arguments[0] as u32;
        let now_ns = self.now_ns;
        let timer = self
            .timers
            .entry(TimerId::Interval(call.pid, libc::ITIMER_REAL))
            .or_insert(interval_timer(libc::ITIMER_REAL));
        // The rest is rounded, but 0 would mean that there was no alarm.
        let rest = if timer.due_ns == NEVER {
            0
        } else {
            ((timer.due_ns.saturating_sub(now_ns) + SECOND / 2) / SECOND).max(1)
        };
        timer.due_ns = if seconds == 0 { NEVER } else { now_ns + u64::from(seconds) * SECOND };
        timer.interval_ns = 0;
        Ok(Action::Return(rest as i64))
    }

    pub(super) fn interval_timer(
        &mut self,
        call: &Call,
        new_address: u64,
        old_address: u64,
    ) -> HandlerResult {
        let which = call.arguments[0] as i32;
        if !(libc::ITIMER_REAL..=libc::ITIMER_PROF).contains(&which) {
            return Err(Errno::EINVAL.into());
        }
        let id = TimerId::Interval(call.pid, which);
        self.timers.entry(id).or_insert(interval_timer(which));
        let action = self.exchange(
            call,
            id,
            Exchange { new_address, old_address, unit_ns: MICROSECOND, is_absolute: false },
        )?;
        // A missing setting stops the timer, and a stopped timer has no interval.
        let is_stopped = self.timers.get(&id).is_some_and(|timer| timer.due_ns == NEVER);
        if call.number == libc::SYS_setitimer && (new_address == 0 || is_stopped) {
            self.timers.remove(&id);
        }
        Ok(action)
    }

    pub(super) fn create_timer(&mut self, call: &Call) -> HandlerResult {
        let [clock, event_address, id_address, ..] = call.arguments;
        check_clock(clock as i32)?;
        let (_, process) = self.process_of(call.tid)?;
        let number = process.next_timer;
        process.next_timer += 1;

        let mut signal = Some(TimerSignal { number: libc::SIGALRM, tid: None, value: number as u64 });
        if event_address != 0 {
            // A `struct sigevent` has the value, the signal, the way of the notification, and the thread.
            let [value, signal_and_way, tid] = call.memory.read_words(event_address)?;
            let for_process = TimerSignal { number: signal_and_way as i32, tid: None, value };
            signal = match (signal_and_way >> 32) as i32 {
                libc::SIGEV_NONE => None,
                _ if !(1..=64).contains(&for_process.number) => return Err(Errno::EINVAL.into()),
                libc::SIGEV_THREAD_ID => {
                    require(self.threads_of(call.pid).contains(&(tid as i32)))?;
                    Some(TimerSignal { tid: Some(tid as i32), ..for_process })
                }
                libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => Some(for_process),
                _ => return Err(Errno::EINVAL.into()),
            };
        }
        call.memory.write_u32(id_address, number as u32)?;
        self.timers.insert(TimerId::Posix(call.pid, number), Timer::new(clock as i32, signal));
        Ok(Action::Return(0))
    }

    pub(super) fn use_timer(&mut self, call: &Call) -> HandlerResult {
        let id = TimerId::Posix(call.pid, call.arguments[0] as i32);
        let timer = self.timers.get(&id).ok_or(Errno::EINVAL)?;
        match call.number {
            libc::SYS_timer_getoverrun => Ok(Action::Return(timer.expirations.min(i32::MAX as u64) as i64)),
            libc::SYS_timer_delete => {
                self.timers.remove(&id);
                Ok(Action::Return(0))
            }
            libc::SYS_timer_settime if call.arguments[2] == 0 => Err(Errno::EINVAL.into()),
            number => self.exchange(call, id, Exchange::of(call, number == libc::SYS_timer_settime)?),
        }
    }

    pub(super) fn create_timer_descriptor(&mut self, call: &mut Call) -> HandlerResult {
        let [clock, flags, ..] = call.arguments;
        if ![libc::CLOCK_REALTIME, libc::CLOCK_MONOTONIC, libc::CLOCK_BOOTTIME].contains(&(clock as i32)) {
            return Err(Errno::EINVAL.into());
        }
        check_flags(flags, libc::TFD_NONBLOCK | libc::TFD_CLOEXEC)?;
        let (number, key) = self.create_descriptor(call, flags, |_| Kind::Timer)?;
        self.timers.insert(TimerId::Descriptor(key), Timer::new(clock as i32, None));
        Ok(Action::Return(number))
    }

    pub(super) fn use_timer_descriptor(&mut self, call: &Call) -> HandlerResult {
        let file = self.open_file(call, call.arguments[0])?;
        let id = TimerId::Descriptor(file.key.ok_or(Errno::EINVAL)?);
        let sets = call.number == libc::SYS_timerfd_settime;
        if sets {
            check_flags(call.arguments[1], libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET)?;
        }
        let action = self.exchange(call, id, Exchange::of(call, sets)?)?;
        self.show_file(&file)?;
        Ok(action)
    }

    /// Takes the number of expirations of a timer's descriptor, as the bytes that a read returns.
    pub(super) fn read_timer(&mut self, key: Key, length: usize) -> Result<Vec<u8>, Errno> {
        if length < 8 {
            return Err(Errno::EINVAL);
        }
        let timer = self.timers.get_mut(&TimerId::Descriptor(key)).ok_or(Errno::EINVAL)?;
        match std::mem::take(&mut timer.expirations) {
            0 => Err(Errno::EAGAIN),
            count => Ok(count.to_ne_bytes().to_vec()),
        }
    }

    fn exchange(&mut self, call: &Call, id: TimerId, exchange: Exchange) -> HandlerResult {
        let Exchange { new_address, old_address, unit_ns, is_absolute } = exchange;
        let old = *self.timers.get(&id).ok_or(Errno::EINVAL)?;
        if new_address != 0 {
            let interval_ns = call.memory.read_time(new_address, unit_ns)?;
            let value_ns = call.memory.read_time(new_address + INTERVAL_BYTES, unit_ns)?;
            // An absolute time may be in the past, and then the timer has missed some intervals.
            let due_ns = match is_absolute {
                _ if value_ns == 0 || is_cpu_clock(old.clock) => NEVER,
                true if is_wall_clock(old.clock) => self.fix_wall_deadline(call.pid, value_ns),
                true => value_ns,
                false => self.now_ns.saturating_add(value_ns),
            };
            self.timers.insert(id, Timer { due_ns, interval_ns, expirations: 0, ..old });
        }
        if old_address != 0 {
            let rest_ns =
                if old.due_ns == NEVER { 0 } else { old.due_ns.saturating_sub(self.now_ns).max(unit_ns) };
            call.memory.write_time(old_address, old.interval_ns, unit_ns)?;
            call.memory.write_time(old_address + INTERVAL_BYTES, rest_ns, unit_ns)?;
        }
        Ok(Action::Return(0))
    }
}

fn interval_timer(which: i32) -> Timer {
    if which == libc::ITIMER_REAL {
        Timer::new(libc::CLOCK_MONOTONIC, Some(TimerSignal { number: libc::SIGALRM, tid: None, value: 0 }))
    } else {
        Timer::new(libc::CLOCK_PROCESS_CPUTIME_ID, None)
    }
}
