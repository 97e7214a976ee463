//! `mutex` and `deadlock`: all clients contend for a few locks and hold each for a few milliseconds.
//!
//! In `mutex`, one client is occasionally slow enough for its lease to expire. In `deadlock`, clients often
//! acquire a second lock while holding the first, in arbitrary order.

mod fairness;

use std::time::Duration;

use ordalia_checker::{Checker, ClaimInfo};
use ordalia_generator::{
    Completion, Context, Generator, NextOp, Op, Reply, Thread, Workload, WorkloadSettings, generators,
};
use ordalia_history::{Event, EventType, Process};
use ordalia_node::Body;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use crate::lock::{self, HeldLocks, Lock};
use crate::shared::claims;
use crate::shared::keys::{keyed, rng};
use crate::shared::settings::{MIN_TIMEOUT, lenient_stats, with_general};

/// The longest usual work in the critical section.
const WORK_NS: u64 = 20_000_000;
/// The work of the slow client, and how often it is slow.
const SLOW_WORK_NS: u64 = 450_000_000;
const SLOW_EVERY_NS: u64 = 4_000_000_000;
/// A lock that its client has abandoned is free after this time. Each acquire that times out before may abandon it again.
const ABANDONED_NS: u64 = 4_000_000_000;
/// The usual number of locks, and the most: with more of them, clients would not compete.
const LOCKS: u64 = 2;
const MAX_LOCKS: u64 = 8;

/// The `mutex` and `deadlock` workloads, which use the same requests as [`Lock`].
pub struct Mutex {
    settings: WorkloadSettings,
    takes_two: bool,
    lock: Lock,
    held: HeldLocks,
}

impl Mutex {
    /// Creates the `mutex` workload.
    pub fn new(settings: &WorkloadSettings) -> Self {
        Self { settings: *settings, takes_two: false, lock: Lock::new(settings), held: HeldLocks::default() }
    }

    /// Creates the `deadlock` workload.
    pub fn with_deadlocks(settings: &WorkloadSettings) -> Self {
        Self { takes_two: true, ..Self::new(settings) }
    }
}

/// The operations of one thread.
struct Client {
    rng: ChaCha8Rng,
    locks: u64,
    takes_two: bool,
    /// The mean time between a release and the next acquire. Releases are never delayed by the rate.
    rest_ns: u64,
    /// When the client is slow next, in nanoseconds.
    slow_ns: u64,
    /// When the client's next operation is due, in nanoseconds.
    due_ns: u64,
    /// The process with the open operation.
    open: Option<Process>,
    thread: Thread,
    held: HeldLocks,
    /// The lock that the client takes next, if that is a second one.
    second: Option<u64>,
}

impl Client {
    fn op(&mut self) -> Op {
        let acquire = |number| keyed("acquire", number);
        if let Some(lock) = self.held.newest(self.thread) {
            return self
                .second
                .take()
                .map_or(lock.release, |second| Op { value: SECOND.into(), ..acquire(second) });
        }
        let [first, second] = [(); 2].map(|()| self.rng.random_range(0..self.locks));
        self.second = (self.takes_two && first != second).then_some(second);
        acquire(first)
    }

    /// Takes the result of an operation, and returns the time until the next one.
    fn on_completion(&mut self, event: &Event, now_ns: u64) -> u64 {
        self.held.record(self.thread, event);
        if event.f == "acquire" && event.kind == EventType::Ok && now_ns >= self.slow_ns {
            self.slow_ns = now_ns + SLOW_EVERY_NS;
            return SLOW_WORK_NS;
        }
        let longest_ns =
            if self.held.newest(self.thread).is_none() { self.rest_ns.saturating_mul(2) } else { WORK_NS };
        self.rng.random_range(0..=longest_ns)
    }
}

/// The argument of an acquire by a client that holds a lock already.
const SECOND: &str = "second";

impl Generator for Client {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        if self.open.is_some() {
            return NextOp::Pending { until: None };
        }
        match context.free.first() {
            None => NextOp::Pending { until: None },
            Some(_) if context.time < self.due_ns => NextOp::Pending { until: Some(self.due_ns) },
            Some(thread) => NextOp::Op { op: self.op(), thread: *thread, intended: context.time },
        }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        if event.kind == EventType::Invoke {
            self.open = Some(event.process);
        } else if self.open.take_if(|open| *open == event.process).is_some() {
            self.due_ns = context.time.saturating_add(self.on_completion(event, context.time));
        }
    }
}

impl Workload for Mutex {
    fn least_timeout(&self) -> Duration {
        MIN_TIMEOUT
    }

    fn load(&self) -> Box<dyn Generator> {
        if self.settings.is_idle() {
            return Box::new(generators::idle());
        }
        let Self { settings, takes_two, .. } = *self;
        // An entry is two operations.
        let rest_ns = settings.rate.map_or(0, |rate| (2e9 * settings.threads as f64 / rate) as u64);
        let held = self.held.begin();
        Box::new(generators::each_thread(move |thread| Client {
            rng: rng(settings.seed, thread),
            locks: settings.shape.keys_or(LOCKS + u64::from(takes_two)).min(MAX_LOCKS),
            takes_two,
            rest_ns,
            slow_ns: if thread == 0 && !takes_two { SLOW_EVERY_NS / 2 } else { u64::MAX },
            due_ns: 0,
            open: None,
            thread,
            held: held.clone(),
            second: None,
        }))
    }

    /// Acquires the first lock twice, so that even a run that was never available has enough responses.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::then(
            generators::sleep(ABANDONED_NS),
            lock::take_each(&self.held, [0, 0].into_iter()),
        ))
    }

    fn keeps_node(&self, op: &Op) -> bool {
        op.f == "release" || op.value == SECOND
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        self.lock.request(op, process)
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        self.lock.complete(op, request, reply)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = lenient_stats()
            .expecting(["acquire", "release"])
            .observing(&["acquire"], |operation| operation.f == "release");
        let mut checkers = claims::default_checkers(self.claims());
        checkers.push(Box::new(fairness::Fairness));
        with_general(checkers, stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        self.lock.claims()
    }
}
