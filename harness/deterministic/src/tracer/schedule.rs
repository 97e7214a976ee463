//! The main loop: which thread is next, and when.
//!
//! In virtual time all threads run in parallel. Each call takes its own thread a few microseconds, and so does waking up. The seed
//! varies these times, and the thread whose time comes first is next. So a busy host does not slow down another host.
//!
//! Computing takes no time, so threads would hardly ever overtake each other. Therefore some calls are followed by a stall.

use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::sys::epoll::{EpollEvent, EpollFlags, EpollTimeout};

use super::Tracer;
use super::names::call_name;
use super::state::Key;
use crate::random::mix;
use crate::time::{END_NS, MICROSECOND, NEVER};
use crate::{Failure, Host, TerminationReason};

/// The minimum delay between waking a thread and running it. The maximum is twice this.
const WAKE_NS: u64 = 10 * MICROSECOND;

/// The least time of a call, by the number of calls that its thread has made since it last waited. A thread that polls without
/// a pause gets slower, so that it does not take a million stops for each virtual second.
const CALL_NS: [(u32, u64); 3] =
    [(20_000, 200 * MICROSECOND), (1_000, 20 * MICROSECOND), (0, 2 * MICROSECOND)];

/// A stall takes this time, doubled up to nine times: at most 8 ms.
const SHORTEST_STALL_NS: u64 = 16 * MICROSECOND;
const STALL_LENGTHS: u64 = 10;

/// Timeouts end at multiples of this time. Some runtimes poll with sleeps of 20 µs, which would cost most of the stops.
const TIMER_SLACK_NS: u64 = 250 * MICROSECOND;

/// The [`stall_odds`] of the seeds that explore the most interleavings.
pub(super) const FREQUENT_STALL_ODDS: u64 = 100;

/// One in so many calls stalls in the run of a seed; 0 for none.
pub(super) fn stall_odds(seed: u64) -> u64 {
    const CHOICES: [u64; 4] = [0, 10_000, 1_000, FREQUENT_STALL_ODDS];
    CHOICES[mix(&[seed]) as usize % CHOICES.len()]
}

/// An event source that the poller watches. Simultaneous events are handled in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EventSource {
    /// The twin of a stand-in, which hangs up when the guests have closed the stand-in.
    Twin(Key),
    /// The twin of a seccomp listener, which is readable when the supervisor has responded. It is watched permanently.
    Responses(Key),
    /// A file for which this thread waits.
    FileOf(i32),
}

impl EventSource {
    pub fn event(self, flags: EpollFlags) -> EpollEvent {
        match self {
            Self::Twin(Key(key)) => EpollEvent::new(flags | EpollFlags::EPOLLONESHOT, key << 2),
            Self::Responses(Key(key)) => EpollEvent::new(flags, key << 2 | 1),
            Self::FileOf(tid) => EpollEvent::new(flags | EpollFlags::EPOLLONESHOT, (tid as u64) << 2 | 2),
        }
    }

    fn of(event: &EpollEvent) -> Self {
        let data = event.data();
        match data & 3 {
            0 => Self::Twin(Key(data >> 2)),
            1 => Self::Responses(Key(data >> 2)),
            _ => Self::FileOf((data >> 2) as i32),
        }
    }
}

impl Tracer {
    /// Runs the guests until the first one has ended, or until a time.
    pub(super) fn run(&mut self, stop_at_ns: Option<u64>) -> Result<TerminationReason, Failure> {
        loop {
            if let Some(status) = self.first_status {
                return Ok(TerminationReason::Exited(status));
            }
            let event_ns = self.network.next_time_ns().min(self.next_timer_ns());
            let (thread_ns, tid) = self.agenda.first().copied().unwrap_or((NEVER, 0));
            let next_ns = event_ns.min(thread_ns);
            if stop_at_ns.is_some_and(|stop_ns| next_ns > stop_ns) {
                self.write_cores()?;
                return Ok(TerminationReason::Stopped);
            }
            if next_ns >= END_NS {
                let number = self.threads.get(&self.first_pid).map_or(-1, |thread| thread.last_number);
                return Err(Failure::Deadlock { guest: self.guest(self.first_pid), call: call_name(number) });
            }

            self.now_ns = self.now_ns.max(next_ns);
            self.network.advance(self.now_ns);
            let mut has_effects = true;
            if event_ns <= thread_ns {
                has_effects = self.expire_timers()? | self.show_network()?;
            } else {
                self.step(tid)?;
            }
            if has_effects {
                self.poll()?;
            }
        }
    }

    /// Wakes the threads whose files have become ready, and closes what the guests have closed.
    fn poll(&mut self) -> Result<(), Failure> {
        let mut events = [EpollEvent::empty(); 32];
        let mut ready = Vec::new();
        loop {
            let count = match self.poller.wait(&mut events, EpollTimeout::ZERO) {
                Err(Errno::EINTR) => continue,
                count => count.map_err(Failure::internal("poll"))?,
            };
            ready.extend(events[..count].iter().map(EventSource::of));
            if count < events.len() {
                break;
            }
        }
        ready.sort_unstable();
        ready.dedup();
        for watched in ready {
            match watched {
                EventSource::Twin(key) => self.close_descriptor(key),
                EventSource::Responses(key) => self.take_responses(key),
                EventSource::FileOf(tid) => self.wake(tid),
            }
        }
        Ok(())
    }

    /// Sets when a thread resumes; [`NEVER`] if something must wake it first.
    pub(super) fn schedule(&mut self, tid: i32, due_ns: u64) {
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        self.agenda.remove(&(thread.due_ns, tid));
        thread.due_ns = due_ns;
        if due_ns != NEVER {
            self.agenda.insert((due_ns, tid));
        }
    }

    /// Schedules a thread to resume after a call's duration, or after a stall.
    pub(super) fn schedule_call(&mut self, tid: i32, host: Host) {
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        thread.streak = thread.streak.saturating_add(1);
        let min_ns =
            CALL_NS.iter().find(|(calls, _)| thread.streak > *calls).map_or(1, |(_, min_ns)| *min_ns);
        let mut delay_ns = self.vary(tid, min_ns);

        let chance = mix(&[self.seed, self.now_ns, tid as u64]);
        if host != Host::FIRST && chance.checked_rem(self.stall_odds) == Some(0) {
            delay_ns += SHORTEST_STALL_NS << ((chance >> 32) % STALL_LENGTHS);
        }
        self.schedule(tid, self.now_ns + delay_ns);
    }

    /// Lets the handler of a blocked thread look at its call again soon. A needless wake-up does no harm.
    pub(super) fn wake(&mut self, tid: i32) {
        self.wake_at(tid, self.now_ns + self.vary(tid, WAKE_NS));
    }

    pub(super) fn wake_at(&mut self, tid: i32, due_ns: u64) {
        if self.threads.get(&tid).is_some_and(|thread| thread.is_blocked && due_ns < thread.due_ns) {
            self.schedule(tid, due_ns);
        }
    }

    /// Wakes a thread when a file is ready. `file` is the engine's own copy of the descriptor.
    pub(super) fn watch(&mut self, tid: i32, file: OwnedFd, events: i16) -> Result<(), Failure> {
        let flags = EpollFlags::from_bits_truncate(i32::from(events as u16));
        match self.poller.add(&file, EventSource::FileOf(tid).event(flags)) {
            // A regular file cannot be watched, and its readiness never changes.
            Err(Errno::EPERM) => return Ok(()),
            added => added.map_err(Failure::internal("watch a file"))?,
        }
        if let Some(thread) = self.threads.get_mut(&tid) {
            thread.watched.push(file);
        }
        Ok(())
    }

    pub(super) fn unwatch(&mut self, tid: i32) {
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        for file in thread.watched.drain(..) {
            // Closing would not remove it, because the guest has the same file open.
            let _ = self.poller.delete(&file);
        }
    }

    /// The time at which a timeout of this length ends.
    pub(super) fn after(&self, timeout_ns: u64) -> u64 {
        if timeout_ns == 0 {
            return self.now_ns;
        }
        self.now_ns.saturating_add(timeout_ns).checked_next_multiple_of(TIMER_SLACK_NS).unwrap_or(NEVER)
    }

    /// A time between `min_ns` and twice as much.
    pub(super) fn vary(&self, tid: i32, min_ns: u64) -> u64 {
        min_ns + mix(&[self.seed, tid as u64, self.now_ns]) % min_ns
    }
}
