//! Generates the load of the `lock` workload.
//!
//! Most locks are released immediately, so a fault rarely hits one. One client at a time therefore makes a *long
//! hold*, and the others *challenge* it by trying to acquire the same lock. A long hold uses a fresh key, so it
//! does not block the rest of the load, and no earlier indeterminate operation can excuse its loss.
//!
//! One challenge comes just before the release. It detects a loss at any earlier time, and does not time out if
//! acquires block. If the system rejects acquires instead of blocking, there are also periodic challenges, in
//! case the last one coincides with a fault.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ordalia_generator::{Context, Generator, NextOp, Op, Thread};
use ordalia_history::{Event, EventType, Process, Value};

use super::expiring::min_lifetime_ns;
use super::held::HeldLocks;
use crate::shared::keys::{OperationSampler, keyed};
use crate::shared::settings::RETRY_NS;

/// The length of a long hold if the TTL is unknown, and its maximum length otherwise.
const DEFAULT_HOLD_NS: u64 = 5_000_000_000;
const MAX_HOLD_NS: u64 = 30_000_000_000;
/// The interval between periodic challenges.
const CHALLENGE_PERIOD_NS: u64 = 500_000_000;
/// The maximum time between the last challenge and the release.
const LAST_CHALLENGE_NS: u64 = 250_000_000;

/// The state of one thread.
struct Client {
    sampler: OperationSampler,
    /// The earliest time for retrying a failed release.
    retry_ns: u64,
    /// When the thread's last acquire was invoked.
    requested_ns: u64,
}

/// A long hold, from the invocation of its acquire.
struct LongHold {
    thread: Thread,
    acquire: Op,
    is_granted: bool,
    /// When the lock was last requested, by its holder or a challenger.
    requested_ns: u64,
    /// The thread whose challenge is in flight.
    challenger: Option<Thread>,
    last_challenge_ns: u64,
    release_ns: u64,
}

/// The generator for all threads.
pub(super) struct Load {
    clients: Vec<Client>,
    held: HeldLocks,
    ttl_ns: Option<u64>,
    /// Whether the load phase is over, so that further operations belong to the recovery probe.
    has_ended: Arc<AtomicBool>,
    long_hold: Option<LongHold>,
    /// The number of long holds attempted so far.
    long_holds: u64,
    /// The earliest start of the next long hold. `None` until a release succeeds, so that long holds cannot
    /// displace the rest of the load.
    next_hold_ns: Option<u64>,
    /// Whether the last unsuccessful acquire was rejected, rather than timing out.
    rejects_acquires: bool,
    /// The thread that is considered first, so that threads take turns.
    turn: Thread,
}

impl Load {
    /// Creates the load from one sampler per thread. `ttl_ns` is the time after which a lock expires, if known.
    pub fn new(
        samplers: impl Iterator<Item = OperationSampler>,
        held: HeldLocks,
        ttl_ns: Option<u64>,
        has_ended: Arc<AtomicBool>,
    ) -> Self {
        Self {
            clients: samplers.map(|sampler| Client { sampler, retry_ns: 0, requested_ns: 0 }).collect(),
            held,
            ttl_ns,
            has_ended,
            long_hold: None,
            long_holds: 0,
            next_hold_ns: None,
            rejects_acquires: false,
            turn: 0,
        }
    }

    /// The length of a long hold, which leaves time to release the lock before it expires.
    fn hold_ns(&self) -> u64 {
        self.ttl_ns.map_or(DEFAULT_HOLD_NS, |ttl_ns| (ttl_ns / 5 * 4).min(MAX_HOLD_NS))
    }

    /// Whether a thread's lock may have reached its TTL. At a low rate or between bursts, a release waits that long for its
    /// turn. A prompt release is never late, because it is the only evidence under a nominal TTL such as 1 ms.
    fn is_release_late(&self, thread: Thread, now_ns: u64) -> bool {
        let age_ns = now_ns.saturating_sub(self.clients[thread].requested_ns);
        self.ttl_ns.is_some_and(|ttl_ns| age_ns >= min_lifetime_ns(ttl_ns).max(RETRY_NS))
    }

    /// Returns a thread's release and its due time, or `None` if the thread has nothing to release.
    fn release(&mut self, thread: Thread, now_ns: u64) -> Option<(Op, u64)> {
        let lock = self.held.newest(thread)?;
        let long_hold = self.long_hold.as_ref().filter(|hold| hold.thread == thread);
        // Many systems acknowledge the release of an expired lock. That must not count as a second holder if the
        // workload itself may have waited beyond the TTL.
        let may_have_expired = lock.failures > 0
            || (long_hold.is_some() && self.ttl_ns.is_none())
            || self.is_release_late(thread, now_ns);
        if lock.is_taken_over && may_have_expired {
            self.held.abandon(thread);
            return None;
        }
        let release_ns = long_hold.filter(|_| !lock.is_taken_over).map_or(0, |hold| hold.release_ns);
        Some((lock.release, release_ns.max(self.clients[thread].retry_ns)))
    }

    /// Returns the next acquire for a thread that holds no lock.
    fn acquire(&mut self, thread: Thread, now_ns: u64) -> Op {
        self.clients[thread].requested_ns = now_ns;
        if self.long_hold.take_if(|hold| hold.thread == thread).is_some() {
            self.next_hold_ns = None;
            // The other threads may have moved on to new keys, where this one must contend with them.
            let done = self.clients.iter().map(|client| client.sampler.done).max().unwrap_or(0);
            self.clients[thread].sampler.done = done;
        }
        if self.long_hold.is_none() && self.next_hold_ns.is_some_and(|start_ns| now_ns >= start_ns) {
            return self.begin_long_hold(thread, now_ns);
        }
        self.challenge(thread, now_ns)
            .unwrap_or_else(|| keyed("acquire", self.clients[thread].sampler.object()))
    }

    fn begin_long_hold(&mut self, thread: Thread, now_ns: u64) -> Op {
        let acquire =
            Op { f: "acquire", key: Some(format!("held{}", self.long_holds).into()), value: Value::Null };
        let release_ns = now_ns + self.hold_ns();
        self.long_holds += 1;
        self.long_hold = Some(LongHold {
            thread,
            acquire: acquire.clone(),
            is_granted: false,
            requested_ns: now_ns,
            challenger: None,
            last_challenge_ns: release_ns - LAST_CHALLENGE_NS.min(self.hold_ns() / 4),
            release_ns,
        });
        acquire
    }

    /// Returns a challenge, if one is due.
    fn challenge(&mut self, thread: Thread, now_ns: u64) -> Option<Op> {
        let hold = self.long_hold.as_mut().filter(|hold| hold.is_granted && hold.challenger.is_none())?;
        let is_last_due = hold.requested_ns < hold.last_challenge_ns && now_ns >= hold.last_challenge_ns;
        let is_periodic_due = self.rejects_acquires && now_ns >= hold.requested_ns + CHALLENGE_PERIOD_NS;
        if !is_last_due && !is_periodic_due {
            return None;
        }
        hold.requested_ns = now_ns;
        hold.challenger = Some(thread);
        Some(hold.acquire.clone())
    }

    fn on_acquire(&mut self, thread: Thread, outcome: EventType) {
        self.clients[thread].retry_ns = 0;
        if outcome != EventType::Ok {
            self.rejects_acquires = outcome == EventType::Fail;
        }
        if let Some(hold) = &mut self.long_hold {
            hold.is_granted |= hold.thread == thread && outcome == EventType::Ok;
            hold.challenger.take_if(|challenger| *challenger == thread);
        }
    }

    fn on_release(&mut self, thread: Thread, outcome: EventType, now_ns: u64) {
        self.clients[thread].retry_ns = now_ns + RETRY_NS;
        if outcome != EventType::Ok || self.next_hold_ns.is_some() {
            return;
        }
        // A long hold needs a challenger, and contention for the other locks needs two more clients.
        self.next_hold_ns = match self.clients.len() {
            1 => None,
            2 => Some(now_ns + self.hold_ns() / 4),
            _ => Some(now_ns),
        };
    }
}

impl Generator for Load {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        if self.has_ended.load(Ordering::Relaxed) {
            // Success on a fresh key would hide from the probe that the other locks are stuck.
            self.long_hold = None;
            self.next_hold_ns = None;
        }
        let (before, after) =
            context.free.split_at(context.free.partition_point(|thread| *thread < self.turn));
        let mut until: Option<u64> = None;
        for &thread in after.iter().chain(before) {
            let op = match self.release(thread, context.time) {
                Some((_, due_ns)) if context.time < due_ns => {
                    until = Some(until.map_or(due_ns, |earliest| earliest.min(due_ns)));
                    continue;
                }
                Some((release, _)) => release,
                None => self.acquire(thread, context.time),
            };
            self.clients[thread].sampler.done += 1;
            self.turn = thread + 1;
            return NextOp::Op { op, thread, intended: context.time };
        }
        NextOp::Pending { until }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        let Process::Client(process) = event.process else { return };
        if event.kind == EventType::Invoke {
            return;
        }
        let thread = process as Thread % context.threads;
        self.held.record(thread, event);
        if event.f == "acquire" {
            self.on_acquire(thread, event.kind);
        } else {
            self.on_release(thread, event.kind, context.time);
        }
    }
}
