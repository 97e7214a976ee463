//! Leases with a TTL: each client keeps one lease alive, lets others expire, and reads them both before and
//! after expiry.

mod checker;

use std::collections::VecDeque;

use ordalia_checker::{Checker, CheckerInfo};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, Value};
use ordalia_judge::Stats;
use ordalia_node::Body;
use ordalia_vocabulary::lease::{LeaseRequest, LeaseResponse};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use crate::shared::keys::rng;
use crate::shared::settings::with_general;

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = LeaseRequest::TYPES;

/// The checker of the workload.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: checker::NAME,
    about: "a lease lasts for its TTL after each grant or keep-alive and then expires permanently",
    make: |_| Box::new(checker::TimeToLive),
}];

/// The time to live of all leases. It is the shortest that etcd grants with its default election timeout.
const TTL_MS: u64 = 2_000;

/// The `lease` workload.
pub struct Lease(pub WorkloadSettings);

/// Generates the operations of one thread.
struct Client {
    rng: ChaCha8Rng,
    /// The number of its next lease, and the step to the one after it. No other thread has these numbers.
    next: u64,
    step: u64,
    /// The lease that it keeps alive.
    kept: Option<u64>,
    /// The leases that it lets end and has not seen end, the oldest first.
    abandoned: VecDeque<u64>,
    /// The last lease that it has seen end. Neither a fault nor a keep-alive may bring it back.
    ended: Option<u64>,
}

impl Client {
    fn learn(&mut self, lease: u64, last: &Event) {
        match (&*last.f, last.kind) {
            // Most leases are never kept alive, so that the kept one outlasts several faults.
            ("grant", EventType::Ok) if self.kept.is_none() || self.rng.random_ratio(1, 16) => {
                self.abandoned.extend(self.kept.replace(lease));
            }
            ("grant", EventType::Ok) => self.abandoned.push_back(lease),
            ("read", EventType::Ok) if last.value == false => {
                self.kept.take_if(|kept| *kept == lease);
                self.abandoned.retain(|other| *other != lease);
                self.ended = Some(lease);
            }
            _ => {}
        }
    }
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        if let Some((last, lease)) = last.and_then(|last| Some((last, last.key.as_ref()?.as_u64()?))) {
            self.learn(lease, last);
            // Otherwise many leases would be read only after their end.
            if last.f == "grant" && last.kind == EventType::Ok {
                return Some(on("read", lease));
            }
        }
        Some(match (self.rng.random_range(0..100), self.kept) {
            (..8, _) | (_, None) => {
                let lease = self.next;
                self.next += self.step;
                Op { value: TTL_MS.into(), ..on("grant", lease) }
            }
            (8..50, Some(kept)) => on("keep-alive", kept),
            (50..68, Some(kept)) => on("read", kept),
            (68..76, Some(kept)) => on("read", self.ended.unwrap_or(kept)),
            (76..80, Some(kept)) => on("keep-alive", self.ended.unwrap_or(kept)),
            (_, Some(kept)) => on("read", self.abandoned.front().copied().unwrap_or(kept)),
        })
    }
}

fn on(f: &'static str, lease: u64) -> Op {
    Op { f, key: Some(lease.into()), value: Value::Null }
}

impl Workload for Lease {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        let Self(settings) = *self;
        settings.paced(generators::per_client(move |thread| Client {
            rng: rng(settings.seed, thread),
            next: thread as u64 + 1,
            step: settings.threads as u64,
            kept: None,
            abandoned: VecDeque::new(),
            ended: None,
        }))
    }

    /// Reads the first two leases of each thread, which have had the most time to end.
    fn final_reads(&self, _: u64) -> Vec<Op> {
        (1..=2 * self.0.threads as u64).map(|lease| on("read", lease)).collect()
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let lease = op.key.as_ref().and_then(Value::as_u64).unwrap_or_default();
        Body::new(&match op.f {
            "grant" => LeaseRequest::GrantLease { lease, ttl_ms: TTL_MS },
            "keep-alive" => LeaseRequest::KeepAlive { lease },
            _ => LeaseRequest::ReadLease { lease },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match (op.f, reply.response()) {
            ("grant", Some(LeaseResponse::GrantLeaseOk))
            | ("keep-alive", Some(LeaseResponse::KeepAliveOk)) => Completion::ok(op.value.clone()),
            ("read", Some(LeaseResponse::ReadLeaseOk { exists })) => Completion::ok(exists.into()),
            ("read", _) => Completion::unread(op, reply),
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default()
            .expecting(["grant", "keep-alive", "read"])
            .observing(&["grant"], |operation| operation.f == "read" && operation.output == true);
        with_general(vec![Box::new(checker::TimeToLive)], stats)
    }
}
