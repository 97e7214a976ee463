//! Locks with fencing tokens: a client acquires a lock and releases it with the token that it received.
//!
//! A lock is lost when its session ends, which can happen before the client releases it. However, tokens must
//! increase with every holder, and a client that releases a lock successfully must have held it until then.

use std::time::Duration;

use ordalia_checker::{Checker, ClaimInfo};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType};
use ordalia_node::Body;
use ordalia_vocabulary::lock::{LockRequest, LockResponse};

use crate::shared::claims;
use crate::shared::keys::{Keys, OperationSampler, keyed, owner};
use crate::shared::settings::{MIN_TIMEOUT, is_gone, lenient_stats, request_key, with_general};

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = LockRequest::TYPES;

/// The `lock` workload.
pub struct Lock {
    settings: WorkloadSettings,
    keys: Keys,
}

impl Lock {
    /// Creates the workload, with one lock for every two clients because waiting clients time out.
    pub fn new(settings: &WorkloadSettings) -> Self {
        let locks = (settings.threads as u64).div_ceil(2).max(1);
        Self { settings: *settings, keys: Keys::new(locks, 300, settings) }
    }
}

/// Generates the operations of one thread.
struct Client(OperationSampler);

/// The release that must follow an operation: after a successful acquire, and after a failed release if the lock is
/// still held.
fn release(last: &Event) -> Option<Op> {
    let token = match (&*last.f, last.kind) {
        ("acquire", EventType::Ok) => last.value.clone(),
        ("release", EventType::Fail) if !is_gone(last) => last.value.clone(),
        _ => return None,
    };
    Some(Op { f: "release", key: last.key.clone(), value: token })
}

/// One thread acquires and releases these locks, one after the other.
pub(crate) fn take_each(
    mut numbers: impl Iterator<Item = u64> + Clone + Send + 'static,
) -> Box<dyn Generator> {
    let take = move |ended: Option<&Event>| {
        ended.and_then(release).or_else(|| Some(keyed("acquire", numbers.next()?)))
    };
    Box::new(generators::on_threads(|thread| thread == 0, generators::per_client(move |_| take.clone())))
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        self.0.done += 1;
        if let Some(release) = last.and_then(release) {
            return Some(release);
        }
        let number = self.0.object();
        Some(keyed("acquire", number))
    }
}

impl Workload for Lock {
    fn least_timeout(&self) -> Duration {
        MIN_TIMEOUT
    }

    fn load(&self) -> Box<dyn Generator> {
        self.settings.paced(self.keys.begin().clients(self.settings.seed, Client))
    }

    /// Acquires and releases each of the locks used last.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        take_each(self.keys.last())
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        let key = request_key(op);
        let owner = owner(process);
        Body::new(&match op.f {
            "release" => LockRequest::Release { key, owner, token: op.value.as_u64().unwrap_or_default() },
            _ => LockRequest::Acquire { key, owner },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match (op.f, reply.response()) {
            ("acquire", Some(LockResponse::Acquired { token })) => Completion::ok(token.into()),
            ("release", Some(LockResponse::Released)) => Completion::ok(op.value.clone()),
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = lenient_stats()
            .expecting(["acquire", "release"])
            .observing(&["acquire"], |operation| operation.f == "release");
        with_general(claims::default_checkers(self.claims()), stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        claims::locks()
    }
}
