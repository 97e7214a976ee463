//! Counts that several tasks share.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use ordalia_history::EventType;

/// Completions so far, by outcome.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    ok: AtomicU64,
    fail: AtomicU64,
    info: AtomicU64,
    slowest_ns: AtomicU64,
}

impl Counts {
    pub(crate) fn count(&self, kind: EventType, took_ns: u64) {
        if kind == EventType::Ok {
            self.slowest_ns.fetch_max(took_ns, Relaxed);
        }
        let counter = match kind {
            EventType::Ok => &self.ok,
            EventType::Fail => &self.fail,
            EventType::Info => &self.info,
            EventType::Invoke => return,
        };
        counter.fetch_add(1, Relaxed);
    }

    /// The latency of the slowest ok operation since the last call.
    pub(crate) fn take_slowest_ns(&self) -> u64 {
        self.slowest_ns.swap(0, Relaxed)
    }

    /// `(ok, fail, info)`
    pub(crate) fn totals(&self) -> (u64, u64, u64) {
        (self.ok.load(Relaxed), self.fail.load(Relaxed), self.info.load(Relaxed))
    }
}
