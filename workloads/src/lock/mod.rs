//! `lock`: clients acquire locks and release them, and hold some of them for long enough to span faults.
//!
//! If an acquire returns a token, the release passes it back. The claim determines whether tokens must
//! increase, and whether a lock may end before it is released. Under every claim, a client that releases a lock
//! successfully must have held it until then.

mod claims;
mod expiring;
mod held;
mod load;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ordalia_checker::{Checker, ClaimInfo};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::{Event, Value};
use ordalia_node::Body;
use ordalia_vocabulary::lock::{LockRequest, LockResponse};
use serde_json::json;

pub(crate) use self::held::HeldLocks;
use self::load::Load;
use crate::shared::claims::default_checkers;
use crate::shared::keys::{Keys, keyed, owner};
use crate::shared::settings::{MIN_TIMEOUT, lenient_stats, request_key, with_general};

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = LockRequest::TYPES;

/// The number of failures, about ten seconds' worth, after which a release leaves the client program that acquired
/// the lock. That program may be bound to a former leader, which would reject the release forever.
const MAX_PINNED_FAILURES: u32 = 100;

/// The `lock` workload.
pub struct Lock {
    settings: WorkloadSettings,
    keys: Keys,
    held: HeldLocks,
    has_load_ended: Arc<AtomicBool>,
}

impl Lock {
    /// Creates the workload, with one lock for every two clients because waiting clients time out.
    pub fn new(settings: &WorkloadSettings) -> Self {
        let locks = (settings.threads as u64).div_ceil(2).max(1);
        Self {
            settings: *settings,
            keys: Keys::new(locks, 300, settings),
            held: HeldLocks::default(),
            has_load_ended: Arc::default(),
        }
    }

    fn ttl_ns(&self) -> Option<u64> {
        self.settings.shape.lock_ttl_ms.map(|ms| ms.saturating_mul(1_000_000))
    }
}

/// Returns the token in a successful response to an acquire, which is null if the lock has no tokens.
fn granted_token(reply: &Reply) -> Option<Value> {
    let Reply::Response(body) = reply else { return None };
    let token = body.get("token").cloned().unwrap_or_default();
    // A system may well return false for a lock that it did not grant.
    (matches!(body.kind(), "acquired" | "acquire_ok") && token != false).then_some(token)
}

/// Releases all locks that are still held. One thread then acquires and releases each of the given locks.
pub(crate) fn take_each(
    held: &HeldLocks,
    mut numbers: impl Iterator<Item = u64> + Clone + Send + 'static,
) -> Box<dyn Generator> {
    let releases = held.release_all();
    let held = held.clone();
    let take = move |last: Option<&Event>| {
        if let Some(completion) = last {
            held.record(0, completion);
        }
        held.newest(0).map(|lock| lock.release).or_else(|| Some(keyed("acquire", numbers.next()?)))
    };
    let takes = generators::on_threads(|thread| thread == 0, generators::per_client(move |_| take.clone()));
    Box::new(generators::then(releases, takes))
}

impl Workload for Lock {
    fn load_settings(&self) -> &'static [&'static str] {
        &["lock-ttl"]
    }

    fn least_timeout(&self) -> Duration {
        MIN_TIMEOUT
    }

    fn load(&self) -> Box<dyn Generator> {
        self.has_load_ended.store(false, Ordering::Relaxed);
        let keys = self.keys.begin();
        let samplers = (0..self.settings.threads).map(|thread| keys.sampler(self.settings.seed, thread));
        self.settings.paced(Load::new(
            samplers,
            self.held.begin(),
            self.ttl_ns(),
            Arc::clone(&self.has_load_ended),
        ))
    }

    /// Acquires and releases each of the locks used last.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        self.has_load_ended.store(true, Ordering::Relaxed);
        take_each(&self.held, self.keys.last())
    }

    /// A lock may belong to a connection. If its node is unavailable, another node may accept the release.
    fn keeps_node(&self, op: &Op) -> bool {
        op.f == "release" && self.held.failures(op) == 0
    }

    /// A client library keeps its locks in memory, so no other process can release them.
    fn keeps_client_program(&self, op: &Op) -> bool {
        op.f == "release" && self.held.failures(op) < MAX_PINNED_FAILURES
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        let key = request_key(op);
        let owner = owner(process);
        match (op.f, op.value.as_u64()) {
            ("release", Some(token)) => Body::new(&LockRequest::Release { key, owner, token }),
            ("release", None) => {
                Body::new(&json!({"type": "release", "key": key, "owner": owner, "token": op.value}))
            }
            _ => Body::new(&LockRequest::Acquire { key, owner }),
        }
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        let result = match op.f {
            "acquire" => granted_token(&reply),
            _ => (reply.response() == Some(LockResponse::Released)).then(|| op.value.clone()),
        };
        result.map_or_else(|| Completion::without_response(op, reply), Completion::ok)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = lenient_stats()
            .expecting(["acquire", "release"])
            .observing(&["acquire"], |operation| operation.f == "release");
        with_general(default_checkers(self.claims()), stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        claims::all(self.ttl_ns())
    }
}
