//! Repeats the writes that a healthy cluster must accept, but whose failure the probe cannot judge.
//!
//! A leaked lock, or a shard without a leader, blocks the writes to some keys only, and any other key confirms a node in the
//! probe. And if a type of request never succeeds on a used cluster, only one that it has served before shows whether it has failed.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_history::verdict::text::quoted_error;
use ordalia_history::verdict::wording::{key_prefix, span};
use ordalia_history::verdict::{
    Finding, LivenessProbeResults, Message, Verdict, message, only_reads, probe_kind,
};
use ordalia_judge::{KEYS_REFUSED, KIND_NOT_RECOVERED, LIVENESS, STORE_FULL, WRITES_STOPPED, means_full};
use ordalia_node::{Body, ErrorCode, NodeId, Value};
use serde_json::json;
use tokio::time::Instant;

use super::clients::Job;
use super::repeated::{LastingFailure, MIN_HANG, keeps_failing};
use super::{Load, longest_string};
use crate::target::STATELESS_REQUESTS;

/// The requests on one key that hold nothing between two calls, so that nothing in the test itself can block them.
const PLAIN_WRITES: [&str; 4] = ["add", "cas", "delete", "write"];
/// The most keys that are remembered for each way to fail. The ones with the fewest failures are forgotten first.
const MAX_KEYS: usize = 64;
/// The most of them that are tried again. Every outage leaves some keys whose last write has failed.
const MAX_REPEATED_KEYS: usize = 4;
/// A system may keep longer values, in bytes, waiting for good instead of rejecting them.
const MAX_VALUE_BYTES: u64 = 4_000;
/// A key that refuses writes must have accepted this many, because a system may know only some keys, or let each be written once.
const MIN_OVERWRITES: u64 = 2;
/// A key is tried again after this many refusals in a row. A follower or a conflict explains fewer.
const MIN_REFUSALS: usize = 3;
/// The most keys whose accepted writes are counted. The count then starts over.
const MAX_COUNTED_KEYS: usize = 10_000;

/// The writes that may have to be repeated.
#[derive(Debug, Default)]
pub(crate) struct NotedWrites {
    hanging: FailingKeys,
    refusing: FailingKeys,
    overwrites: HashMap<Value, Overwrites>,
    /// The number of acknowledged writes to any key.
    acknowledgements: u64,
    /// Whether a write has failed for lack of space before any was acknowledged.
    has_begun_full: bool,
    /// This test's part of [`Legacy::served`](crate::world::kept::Legacy::served).
    pub served: BTreeMap<&'static str, Body>,
}

/// The `write` requests that a key has accepted.
#[derive(Debug, Default)]
struct Overwrites {
    count: u64,
    /// The length of the latest value. A store that is nearly full may refuse a longer one in any words.
    value_bytes: u64,
}

/// The keys whose latest writes have failed in one way. The most suspect ones come first, and then the latest.
#[derive(Debug, Default)]
struct FailingKeys(Vec<FailingKey>);

#[derive(Debug)]
struct FailingKey {
    /// The latest write.
    job: Job,
    /// The number of failures in a row.
    failures: usize,
    /// How many of them followed a write that another key accepted. During an outage, every key fails.
    lone_failures: usize,
    /// The number of acknowledged writes to any key at the latest failure.
    acknowledgements: u64,
}

impl FailingKeys {
    fn take(&mut self, job: &Job) -> Option<FailingKey> {
        let is_same = |known: &FailingKey| (&known.job.op.key, known.job.op.f) == (&job.op.key, job.op.f);
        self.0.iter().position(is_same).map(|index| self.0.remove(index))
    }

    fn add_failure(&mut self, job: &Job, acknowledgements: u64) {
        let mut key = FailingKey { job: job.clone(), failures: 1, lone_failures: 0, acknowledgements };
        if let Some(known) = self.take(job) {
            key.failures += known.failures;
            key.lone_failures = known.lone_failures + usize::from(known.acknowledgements < acknowledgements);
        }
        let rank = |key: &FailingKey| (key.lone_failures, key.failures);
        let index = self.0.partition_point(|other| rank(other) > rank(&key));
        self.0.insert(index, key);
        self.0.truncate(MAX_KEYS);
    }
}

/// Whether a node has carried out a request. A conflict that lasts in an idle cluster is a leaked lock.
pub(super) fn is_served(reply: &Reply) -> bool {
    reply.is_handled() && !matches!(reply, Reply::Refused(refusal) if refusal.code == ErrorCode::TxnConflict)
}

fn value_bytes(request: &Body) -> u64 {
    request.values().map(longest_string).max().unwrap_or(0)
}

impl NotedWrites {
    pub(super) fn note(&mut self, job: &Job, is_served: bool, latency: Duration) {
        let Some(key) = &job.op.key else { return };
        if !PLAIN_WRITES.contains(&job.request.kind()) || only_reads(job.op.f, &job.op.value) {
            return;
        }
        if is_served {
            self.hanging.take(job);
            self.refusing.take(job);
            return;
        }

        let value_bytes = value_bytes(&job.request);
        if latency >= MIN_HANG.min(job.timeout) && value_bytes <= MAX_VALUE_BYTES {
            self.hanging.add_failure(job, self.acknowledgements);
        }
        let has_accepted_such =
            |accepted: &Overwrites| accepted.count >= MIN_OVERWRITES && value_bytes <= accepted.value_bytes;
        if job.request.kind() == "write" && self.overwrites.get(key).is_some_and(has_accepted_such) {
            self.refusing.add_failure(job, self.acknowledgements);
        }
    }

    pub(super) fn note_error(&mut self, error: &OpError) {
        self.has_begun_full |= self.acknowledgements == 0 && means_full(error);
    }

    pub(super) fn note_acknowledged(&mut self, job: &Job) {
        let request = &job.request;
        self.acknowledgements += 1;
        if let (Some(key), "write") = (&job.op.key, request.kind()) {
            if self.overwrites.len() >= MAX_COUNTED_KEYS {
                self.overwrites.clear();
            }
            let accepted = self.overwrites.entry(key.clone()).or_default();
            *accepted = Overwrites { count: accepted.count + 1, value_bytes: value_bytes(request) };
        }
    }

    pub(super) fn note_success(&mut self, job: &Job) {
        // No write can restore what a `cas` that creates its key expects.
        if STATELESS_REQUESTS.contains(&job.request.kind()) && job.request.get("from") != Some(&Value::Null) {
            self.served.entry(probe_kind(job.op.f, &job.op.value)).or_insert_with(|| job.request.clone());
        }
    }
}

/// How a repeated request has failed at every node.
struct Failure {
    error: OpError,
    /// Whether some node has kept it waiting.
    has_hung: bool,
}

impl Failure {
    fn has_room(&self) -> bool {
        !means_full(&self.error)
    }
}

fn stuck_key(job: &Job, failure: &LastingFailure<Failure>, advice: &str) -> Finding {
    let why = message!(
        "{}after all faults were healed, no node served a {} for {} ({}), although other keys accepted one{advice}",
        key_prefix(job.op.key.as_ref()),
        job.op.f,
        span(failure.time_ns),
        quoted_error(&failure.last.error.to_string())
    );
    Finding::violation(LIVENESS, "stuck-key", why)
}

fn not_served_again(failure: &LastingFailure<Failure>) -> Message {
    message!(
        "for {} no node served one that it had accepted in an earlier test ({})",
        span(failure.time_ns),
        quoted_error(&failure.last.error.to_string())
    )
}

impl Load<'_> {
    /// Returns a violation if the writes to some key fail for `patience`, although the probe's have succeeded.
    pub(crate) async fn find_stuck_key(
        &self,
        probe: &LivenessProbeResults,
        patience: Duration,
    ) -> Option<Finding> {
        let is_suspect = |key: &&FailingKey| probe.nodes.iter().any(|node| node.served(key.job.op.f));
        for key in self.writes.hanging.0.iter().filter(is_suspect).take(MAX_REPEATED_KEYS) {
            if let Some(failure) = self.repeat(&key.job.request, patience, |failure| failure.has_hung).await {
                return Some(stuck_key(&key.job, &failure, ""));
            }
        }

        let refusing = self.writes.refusing.0.iter().filter(|key| key.failures >= MIN_REFUSALS);
        for key in refusing.filter(is_suspect).take(MAX_REPEATED_KEYS) {
            if let Some(failure) = self.repeat(&key.job.request, patience, Failure::has_room).await {
                let advice = "; if the system limits the writes to a key by design, set max-writes-per-key";
                return Some(stuck_key(&key.job, &failure, advice));
            }
        }
        None
    }

    /// If something never works in this test that has been `served` in an earlier one, says whether the cluster has failed.
    pub(crate) async fn find_lost_service(
        &self,
        served: &BTreeMap<&'static str, Body>,
        probe: Option<&LivenessProbeResults>,
        patience: Duration,
    ) -> Option<Finding> {
        if !self.availability.borrow().has_write_since(0) {
            // A repeated `cas` or `delete` would get a response without writing.
            let is_write = |request: &&Body| {
                !["cas", "delete"].contains(&request.kind())
                    && !only_reads(request.kind(), request.get("txn").unwrap_or(&Value::Null))
            };
            return self.explain_missing_writes(served.values().find(is_write)?, patience).await;
        }
        // The probe's judge reports the types that have succeeded in this test.
        for kind in probe?.failing_kinds().filter(|kind| !self.writes.served.contains_key(kind)) {
            let Some(request) = served.get(kind) else { continue };
            // A mismatch would count as a response, so a `cas` must find what it expects.
            if let Some((key, from)) = request.get("key").zip(request.get("from")) {
                let write = Body::new(&json!({"type": "write", "key": key, "value": from}));
                self.fails_everywhere(&write, self.timeout).await;
            }
            let Some(failure) = self.repeat(request, patience, Failure::has_room).await else { continue };
            let why =
                message!("no {kind} operation succeeded in this test, and {}", not_served_again(&failure));
            return Some(Finding::violation(LIVENESS, KIND_NOT_RECOVERED, why));
        }
        None
    }

    /// Says whether a used cluster that has acknowledged no write in this test has failed, or only lacks room for the test.
    async fn explain_missing_writes(&self, earlier: &Body, patience: Duration) -> Option<Finding> {
        let unknown = |kind, why| Finding {
            property: LIVENESS.to_owned(),
            ..Finding::new(Verdict::Unknown, kind, why)
        };
        if self.writes.has_begun_full {
            return Some(unknown(STORE_FULL, "the earlier tests have filled the store"));
        }
        let Some(failure) = self.repeat(earlier, patience, Failure::has_room).await else {
            let why = "the cluster accepts only the keys of the earlier tests; if it limits its keys by design, set \
                 max-writes-per-key, which gives each test a new cluster";
            return Some(unknown(KEYS_REFUSED, why));
        };
        let why = message!("the cluster accepted no write in this test, and {}", not_served_again(&failure));
        Some(Finding::violation(LIVENESS, WRITES_STOPPED, why))
    }

    /// Repeats a request for `patience`, as long as it fails in a way that `counts`. Each attempt may take twice as long as the
    /// one before, so that a slow write is not taken for a blocked one.
    async fn repeat(
        &self,
        request: &Body,
        patience: Duration,
        counts: impl Fn(&Failure) -> bool,
    ) -> Option<LastingFailure<Failure>> {
        let mut timeout = self.timeout;
        let attempt = async || {
            let failure = self.fails_everywhere(request, timeout).await;
            timeout = timeout.saturating_mul(2).min(patience).max(self.timeout);
            failure.filter(&counts)
        };
        keeps_failing(patience, attempt).await
    }

    /// Sends a request in a new session at every node. The history is closed, so it is not recorded.
    async fn fails_everywhere(&self, request: &Body, timeout: Duration) -> Option<Failure> {
        let sent = Instant::now();
        let call = async |node: NodeId| self.world.helper_client(node).call(request, timeout).await;
        let mut replies = FuturesUnordered::from_iter(self.world.for_clients.iter().map(|node| call(*node)));
        let mut error = None;
        while let Some(reply) = replies.next().await {
            error = match reply {
                _ if is_served(&reply) => return None,
                Reply::Refused(refusal) => Some(OpError::with_text(refusal.code.name(), refusal.text)),
                Reply::NotSent(error) | Reply::Lost(error) => Some(error),
                Reply::Response(_) => unreachable!("a response is handled"),
            };
        }
        Some(Failure { error: error?, has_hung: sent.elapsed() >= MIN_HANG.min(timeout) })
    }
}
