//! Timers: `alarm`, `setitimer`, POSIX timers and timer descriptors.
//!
//! The kernel would count down in real time, and the rate is not known in advance. So a timer stays disarmed in the kernel, and
//! the clock's own thread delivers each expiry.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::fence;
use std::{fs, io};

use nix::errno::Errno;
use nix::libc;
use nix::time::ClockId;

use super::descriptors::{Abandoned, WeakFile, is_same_file};
use super::expiry::{self, Delivery};
use super::layout::{
    BILLION, TIMER_SLOT_COUNT, TIMER_SLOTS, TimerSlot, WallClock, is_time_clock, is_wall_clock, number,
};
use super::timeline::{offset_ns, real_ns};
use super::{Inner, Shared};
use crate::caller::Caller;
use crate::{Memory, lock};

/// The size of a `timespec` or a `timeval`. A timer's setting has two: the interval, and the time until the first expiry.
const TIME_BYTES: u64 = 16;

/// A timer of one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Name {
    Interval,
    Posix(i32),
    Descriptor(i32),
}

#[derive(Debug)]
struct Timer {
    /// The monotonic time of the next expiry, if the wall clock is not skewed then.
    due_ns: i64,
    interval_ns: i64,
    /// Present if the expiry is at a time of this wall clock.
    wall_clock: Option<Arc<Shared<WallClock>>>,
    delivery: Delivery,
    /// Present if the stub may postpone the expiry.
    slot: Option<Slot>,
    /// How long before the expiry the slot is read. An event loop sets the same time again and again, give or take a little.
    margin_ns: i64,
    /// Present for a descriptor.
    file: Option<WeakFile>,
}

/// A [`TimerSlot`] in another process. If it cannot be accessed, the stub makes no use of it.
#[derive(Clone, Copy, Debug)]
struct Slot(Memory, u64);

impl Slot {
    fn new(pid: i32, name: Name) -> Option<Self> {
        let Name::Descriptor(descriptor) = name else { return None };
        let index = usize::try_from(descriptor).ok().filter(|index| *index < TIMER_SLOT_COUNT)?;
        Some(Self(Memory(pid), TIMER_SLOTS + (index * size_of::<TimerSlot>()) as u64))
    }

    /// Lets the stub set any time from `look_ns` on, unless that is 0.
    fn open(self, look_ns: i64) {
        let _ = self.0.write_words(self.1, &[look_ns as u64]);
    }

    /// Discards the time that the stub has set. Returns false if that is impossible.
    fn clear(self) -> bool {
        self.0.write_words(self.1 + 8, &[0]).is_ok()
    }

    /// Makes the stub stop for its next change, and returns the time that it has set, if any.
    fn close(self) -> Option<i64> {
        self.0.write_words(self.1, &[0]).ok()?;
        fence(SeqCst);
        let [due_ns] = self.0.read_words(self.1 + 8).ok()?;
        (due_ns != 0).then_some(due_ns as i64)
    }
}

impl Timer {
    /// Takes over any change that the stub has made. Returns false if it has disarmed the timer.
    fn close_slot(&mut self) -> bool {
        self.margin_ns = 0;
        self.due_ns = self.slot.and_then(Slot::close).unwrap_or(self.due_ns);
        self.due_ns != TimerSlot::DISARMED
    }

    /// Gives up a timer of the process `pid`. Returns its file if it is still armed.
    fn abandon(&mut self, pid: i32, is_exiting: bool) -> Option<Abandoned> {
        if !self.close_slot() {
            return None;
        }
        Some(Abandoned::new(self.file.take()?, pid, is_exiting))
    }

    fn open_slot(&self) {
        if let Some(slot) = self.slot {
            slot.open(self.due_ns - self.margin_ns);
        }
    }

    /// The time until the timer is next looked at, which is its expiry once the slot is closed.
    fn left_ns(&self, now_ns: i64) -> i64 {
        let skew_ns = self.wall_clock.as_ref().map_or(0, |clock| clock.ahead_ns(now_ns));
        (self.due_ns - self.margin_ns).saturating_sub(now_ns.saturating_add(skew_ns))
    }
}

/// The armed timers of all processes on a clock.
#[derive(Debug, Default)]
pub(super) struct Timers {
    armed: BTreeMap<(i32, Name), Timer>,
    abandoned: Vec<Abandoned>,
    /// The real time at which the clock's thread will next look at the timers.
    pub next_look_ns: i64,
}

impl Timers {
    pub fn note_exit(&mut self, pid: i32) {
        self.armed.retain(|(owner, _), timer| {
            if *owner == pid {
                self.abandoned.extend(timer.abandon(pid, true));
            }
            *owner != pid
        });
    }

    pub fn note_exec(&mut self, pid: i32) {
        self.armed.retain(|(owner, name), _| *owner != pid || !matches!(name, Name::Posix(_)));
    }

    /// An earlier timer with the same descriptor has been closed.
    pub fn note_new_descriptor(&mut self, pid: i32, descriptor: i32) {
        if let Some(mut closed) = self.armed.remove(&(pid, Name::Descriptor(descriptor))) {
            self.abandoned.extend(closed.abandon(pid, false));
        }
    }

    /// Returns true if an armed timer has outlived its descriptor, so that its expiries cannot be delivered.
    pub fn has_lost_timer(&mut self) -> bool {
        let now_ns = real_ns();
        let mut has_lost = false;
        self.abandoned.retain_mut(|timer| {
            let has_copy = if timer.limit_ns <= now_ns { timer.has_copy() } else { None };
            has_lost |= has_copy == Some(true);
            has_copy.is_none()
        });
        has_lost
    }

    /// Returns the key under which a timer is armed, which may name a copy of its descriptor.
    fn find(&self, key: (i32, Name)) -> (i32, Name) {
        let is_copy = |other: &(i32, Name)| match (key, *other) {
            ((pid, Name::Descriptor(own)), (other_pid, Name::Descriptor(other))) => {
                is_same_file((pid, own), (other_pid, other))
            }
            _ => false,
        };
        if self.armed.contains_key(&key) {
            key
        } else {
            self.armed.keys().copied().find(is_copy).unwrap_or(key)
        }
    }

    /// Adds a timer, and wakes the clock's thread if it would look too late.
    fn insert(&mut self, clock: &Inner, key: (i32, Name), timer: Timer) {
        timer.open_slot();
        let (now_ns, segment) = clock.timeline().moment();
        let look_ns = now_ns + segment.real_span(now_ns, timer.left_ns(now_ns + segment.ahead_at(now_ns)));
        self.armed.insert(key, timer);
        if look_ns < self.next_look_ns {
            self.next_look_ns = look_ns;
            clock.wake.notify_one();
        }
    }

    /// Delivers the expiries that are due, and returns the time until the next one.
    pub fn expire(&mut self, now_ns: i64) -> Option<i64> {
        self.armed.retain(|(pid, _), timer| {
            if timer.left_ns(now_ns) > 0 {
                return true;
            }
            if !timer.close_slot() {
                timer.open_slot();
                return false;
            }
            let left_ns = timer.left_ns(now_ns);
            if left_ns > 0 {
                timer.open_slot();
                return true;
            }
            let count = 1 + left_ns.saturating_neg().checked_div(timer.interval_ns).unwrap_or(0);
            timer.due_ns = timer.due_ns.saturating_add(count.saturating_mul(timer.interval_ns));
            // A delivery fails if the timer's descriptor or thread is gone.
            if timer.delivery.deliver(*pid, count, timer.interval_ns > 0).is_err() {
                self.abandoned.extend(timer.abandon(*pid, false));
                return false;
            }
            timer.interval_ns > 0
        });
        self.armed.values().map(|timer| timer.left_ns(now_ns)).min()
    }
}

/// A system call that sets or reads a timer.
pub(super) struct TimerCall {
    pub caller: Caller,
    pub pid: i32,
    pub wall_clock: Option<Arc<Shared<WallClock>>>,
    pub number: i64,
    pub arguments: [u64; 6],
}

/// A new setting for a timer.
#[derive(Clone, Copy)]
struct Setting {
    /// 0 disarms the timer.
    value_ns: i64,
    interval_ns: i64,
    is_absolute: bool,
}

impl TimerCall {
    #[rustfmt::skip]
    pub const NUMBERS: [i64; 8] = {
        use number::*;
        [ALARM, SETITIMER, GETITIMER, TIMER_SETTIME, TIMER_GETTIME, TIMER_DELETE, TIMERFD_SETTIME, TIMERFD_GETTIME]
    };

    /// Returns the call's result, or `None` if the kernel should carry it out.
    ///
    /// # Errors
    /// Fails if the process cannot be inspected.
    pub fn perform(&self, clock: &Inner) -> io::Result<Option<i64>> {
        match self.exchange(clock) {
            // The kernel gives the same answer to a call with a wrong argument.
            Err(error) if error.raw_os_error().is_some_and(is_callers_mistake) => Ok(None),
            outcome => outcome,
        }
    }

    fn exchange(&self, clock: &Inner) -> io::Result<Option<i64>> {
        let [first, second, third, fourth, ..] = self.arguments;
        let (name, unit_ns) = match self.number {
            number::ALARM | number::SETITIMER | number::GETITIMER => (Name::Interval, 1_000),
            number::TIMERFD_SETTIME | number::TIMERFD_GETTIME => (Name::Descriptor(first as i32), 1),
            _ => (Name::Posix(first as i32), 1),
        };
        let relative = |value_ns| Setting { value_ns, interval_ns: 0, is_absolute: false };
        let (setting, old_address) = match self.number {
            number::ALARM => (Some(relative(i64::from(first as u32) * BILLION)), 0),
            number::SETITIMER if second == 0 => (Some(relative(0)), third),
            number::SETITIMER => (Some(self.read_setting(second, unit_ns, 0)?), third),
            number::TIMER_SETTIME | number::TIMERFD_SETTIME => {
                (Some(self.read_setting(third, 1, second)?), fourth)
            }
            number::TIMER_DELETE => (Some(relative(0)), 0),
            _ => (None, second),
        };

        let mut timers = lock(&clock.timers);
        let now_ns = clock.timeline().now_ns();
        let key = timers.find((self.pid, name));
        let old = timers.armed.remove(&key).and_then(|mut old| old.close_slot().then_some(old));
        let old_setting = old.as_ref().map(|old| (old.interval_ns, old.left_ns(now_ns).max(unit_ns)));
        let is_emulated = match (setting, old) {
            (Some(setting), _) => self.arm(clock, &mut timers, name, setting)?,
            (None, Some(old)) => {
                timers.insert(clock, key, old);
                true
            }
            (None, None) => false,
        };
        if !is_emulated {
            return Ok(None);
        }
        let (interval_ns, left_ns) = old_setting.unwrap_or_default();
        if old_address != 0 {
            self.caller.memory().write_time(old_address, interval_ns as u64, unit_ns as u64)?;
            self.caller.memory().write_time(old_address + TIME_BYTES, left_ns as u64, unit_ns as u64)?;
        }
        // `alarm` rounds to the nearest second, but never to 0.
        let seconds = (left_ns.saturating_add(BILLION / 2) / BILLION).max(left_ns.signum());
        Ok(Some(if self.number == number::ALARM { seconds } else { 0 }))
    }

    fn read_setting(&self, address: u64, unit_ns: i64, flags: u64) -> io::Result<Setting> {
        if address == 0 {
            return Err(Errno::EFAULT.into());
        }
        let read = |address| self.caller.memory().read_time(address, unit_ns as u64);
        let [interval_ns, value_ns] = [read(address)?, read(address + TIME_BYTES)?]
            .map(|time_ns| time_ns.min(i64::MAX as u64 / 2) as i64);
        Ok(Setting { value_ns, interval_ns, is_absolute: flags as i32 & libc::TIMER_ABSTIME != 0 })
    }

    /// Applies a setting. Returns false if the timer is one that the kernel keeps correctly.
    fn arm(&self, clock: &Inner, timers: &mut Timers, name: Name, setting: Setting) -> io::Result<bool> {
        if self.number == number::TIMER_DELETE || !(clock.is_compressed() || setting.is_absolute) {
            return Ok(false);
        }
        let (clock_id, delivery) = match name {
            Name::Interval => (libc::CLOCK_MONOTONIC, Delivery::Alarm),
            Name::Posix(id) => self.describe_posix_timer(id)?,
            Name::Descriptor(descriptor) if setting.is_absolute => (
                expiry::descriptor_field(self.pid, descriptor, "clockid:")? as i32,
                Delivery::Descriptor(descriptor),
            ),
            Name::Descriptor(descriptor) => (libc::CLOCK_MONOTONIC, Delivery::Descriptor(descriptor)),
        };
        if !is_time_clock(clock_id) || !(clock.is_compressed() || is_wall_clock(clock_id)) {
            return Ok(false);
        }
        delivery.reset(self.pid)?;
        let slot = Slot::new(self.pid, name);
        if let Some(slot) = slot {
            slot.open(if setting.value_ns == 0 { TimerSlot::DISARMED } else { 0 });
        }
        if setting.value_ns == 0 {
            return Ok(true);
        }

        let origin_ns = if setting.is_absolute {
            -offset_ns(ClockId::from_raw(clock_id))
        } else {
            clock.timeline().now_ns()
        };
        let wall_clock = self.wall_clock.clone().filter(|_| setting.is_absolute && is_wall_clock(clock_id));
        let slot = slot.filter(|slot| !setting.is_absolute && setting.interval_ns == 0 && slot.clear());
        let margin_ns = if slot.is_some() { setting.value_ns / 4 } else { 0 };
        let file = match name {
            Name::Descriptor(descriptor) => Some(WeakFile::new(self.pid, descriptor)?),
            _ => None,
        };
        let (due_ns, interval_ns) = (origin_ns + setting.value_ns, setting.interval_ns);
        timers.insert(
            clock,
            (self.pid, name),
            Timer { due_ns, interval_ns, wall_clock, delivery, slot, margin_ns, file },
        );
        Ok(true)
    }

    /// Returns the clock of a POSIX timer, and how it notifies its process; see `proc_pid_timers(5)`.
    fn describe_posix_timer(&self, id: i32) -> io::Result<(i32, Delivery)> {
        let text = fs::read_to_string(Caller(self.pid).entry("timers")).map_err(io::Error::other)?;
        let words = Vec::from_iter(text.split_whitespace());
        let entries = words.as_chunks::<8>().0;
        let [_, _, _, signal, _, notify, _, clock] =
            entries.iter().find(|entry| entry[1] == id.to_string()).ok_or(Errno::EINVAL)?;
        let parse = || {
            let (signal, value) = signal.split_once('/')?;
            let thread = notify.split_once("/tid.").and_then(|(_, thread)| thread.parse().ok());
            let signal = if notify.starts_with("none") { 0 } else { signal.parse().ok()? };
            let value = u64::from_str_radix(value, 16).ok()?;
            Some((clock.parse().ok()?, Delivery::Signal { id, signal, value, thread }))
        };
        parse().ok_or_else(|| io::Error::other("unknown format of /proc/PID/timers"))
    }
}

fn is_callers_mistake(errno: i32) -> bool {
    [libc::EFAULT, libc::EINVAL, libc::EBADF, libc::ENOENT].contains(&errno)
}
