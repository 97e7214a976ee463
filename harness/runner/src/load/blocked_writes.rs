//! Repeats the writes that a healthy cluster must accept, but whose failure the probe cannot judge.
//!
//! A leaked lock, or a shard without a leader, blocks the writes to some keys only, and any other key confirms a node in the
//! probe. And if a used cluster accepts no write at all, only a write that it has accepted before shows whether it has failed.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use ordalia_generator::{Reply, Settle};
use ordalia_history::verdict::text::{one_line, shorten};
use ordalia_history::verdict::wording::{key_prefix, span};
use ordalia_history::verdict::{Finding, LivenessProbeResults, Verdict, message, only_reads};
use ordalia_history::{OpError, nanos};
use ordalia_judge::{KEYS_REFUSED, LIVENESS, WRITES_STOPPED, means_full};
use ordalia_node::{Body, NodeId};
use tokio::time::{Instant, sleep_until};

use super::clients::Job;
use super::sessions::MIN_HANG;
use super::{Load, longest_string};
use crate::target::STATELESS_REQUESTS;

/// The requests on one key that hold nothing between two calls, so that nothing in the test itself can block them.
const PLAIN_WRITES: [&str; 4] = ["add", "cas", "delete", "write"];
/// The most keys that are remembered. Those with the fewest hangs are forgotten first.
const MAX_KEYS: usize = 64;
/// The most keys that are tried again. Every outage leaves some keys whose last write has hung.
const MAX_REPEATED_KEYS: usize = 4;
/// A system may reject longer values, in bytes, in any way it likes.
const MAX_VALUE_BYTES: u64 = 4_000;
/// The maximum length of a quoted error, in characters.
const ERROR_LENGTH: usize = 120;

/// The writes that may have to be repeated.
#[derive(Debug, Default)]
pub(crate) struct NotedWrites {
    /// For each key whose latest write has hung, that write and the number of hangs in a row. The most hangs come first, and
    /// then the latest.
    hanging: Vec<(Job, usize)>,
    /// A write that this test has had acknowledged.
    pub acknowledged: Option<Body>,
    /// The same for the previous test on the cluster.
    earlier: Option<Body>,
}

impl NotedWrites {
    pub(crate) fn after(earlier: Option<Body>) -> Self {
        Self { earlier, ..Self::default() }
    }

    pub(super) fn note(&mut self, job: &Job, is_handled: bool, latency: Duration) {
        let has_hung = !is_handled && latency >= MIN_HANG.min(job.timeout);
        if !has_hung && (!is_handled || self.hanging.is_empty()) {
            return;
        }
        if job.op.key.is_none()
            || !PLAIN_WRITES.contains(&job.request.kind())
            || only_reads(job.op.f, &job.op.value)
        {
            return;
        }
        let is_same = |(known, _): &(Job, usize)| (&known.op.key, known.op.f) == (&job.op.key, job.op.f);
        let hangs = 1 + self.hanging.iter().position(is_same).map_or(0, |index| self.hanging.remove(index).1);
        if has_hung && job.request.values().all(|value| longest_string(value) <= MAX_VALUE_BYTES) {
            let index = self.hanging.partition_point(|(_, others)| *others > hangs);
            self.hanging.insert(index, (job.clone(), hangs));
            self.hanging.truncate(MAX_KEYS);
        }
    }

    pub(super) fn note_acknowledged(&mut self, request: &Body) {
        // A repeated `cas` would get a response without writing.
        if self.acknowledged.is_none()
            && STATELESS_REQUESTS.contains(&request.kind())
            && request.kind() != "cas"
        {
            self.acknowledged = Some(request.clone());
        }
    }
}

/// How a repeated request has failed at every node.
struct Failure {
    error: OpError,
    /// Whether some node has kept it waiting.
    has_hung: bool,
}

impl Load<'_> {
    /// Returns a violation if the writes to some key hang for `patience`, although the probe's have succeeded.
    pub(crate) async fn find_stuck_key(
        &self,
        probe: &LivenessProbeResults,
        patience: Duration,
    ) -> Option<Finding> {
        let is_served = |job: &&Job| probe.nodes.iter().any(|node| node.served(job.op.f));
        for job in self.writes.hanging.iter().map(|(job, _)| job).filter(is_served).take(MAX_REPEATED_KEYS) {
            if let Some((time_ns, error)) =
                self.keeps_failing(&job.request, patience, |failure| failure.has_hung).await
            {
                let why = message!(
                    "{}after all faults were healed, no node served a {} for {} ({error}), although other keys accepted one",
                    key_prefix(job.op.key.as_ref()),
                    job.op.f,
                    span(time_ns)
                );
                return Some(Finding::violation(LIVENESS, "stuck-key", why));
            }
        }
        None
    }

    /// If a used cluster has acknowledged no write in this test, says whether it has failed, or only lacks room for the test.
    pub(crate) async fn explain_missing_writes(&self, patience: Duration) -> Option<Finding> {
        let earlier =
            self.writes.earlier.as_ref().filter(|_| !self.availability.borrow().has_write_since(0))?;
        let Some((time_ns, error)) =
            self.keeps_failing(earlier, patience, |failure| !means_full(&failure.error)).await
        else {
            let why = "the cluster is full, or accepts only the keys of the earlier tests";
            return Some(Finding {
                property: LIVENESS.to_owned(),
                ..Finding::new(Verdict::Unknown, KEYS_REFUSED, why)
            });
        };
        let why = message!(
            "the cluster accepted no write in this test, and for {} no node served one that it had accepted in the test before ({error})",
            span(time_ns)
        );
        Some(Finding::violation(LIVENESS, WRITES_STOPPED, why))
    }

    /// Repeats a request for `patience`, as long as it fails in a way that `counts`. Returns the time and the last error if it
    /// always has. Each attempt may take twice as long as the one before, so that a slow write is not taken for a blocked one.
    async fn keeps_failing(
        &self,
        request: &Body,
        patience: Duration,
        counts: impl Fn(&Failure) -> bool,
    ) -> Option<(u64, String)> {
        let start = Instant::now();
        let now_ns = || nanos(start.elapsed());
        let settle = Settle::new(0, nanos(patience));
        let mut timeout = self.timeout;
        loop {
            let begun_ns = now_ns();
            let failure = self.fails_everywhere(request, timeout).await.filter(&counts)?;
            if settle.outcome(begun_ns, false).is_some() {
                return Some((now_ns(), shorten(&one_line(&failure.error.to_string()), ERROR_LENGTH)));
            }
            timeout = timeout.saturating_mul(2).min(patience).max(self.timeout);
            sleep_until(start + Duration::from_nanos(settle.retry_ns(now_ns()))).await;
        }
    }

    /// Sends a request in a new session at every node. The history is closed, so it is not recorded.
    async fn fails_everywhere(&self, request: &Body, timeout: Duration) -> Option<Failure> {
        let sent = Instant::now();
        let call = async |node: NodeId| self.world.helper_client(node).call(request, timeout).await;
        let mut replies = FuturesUnordered::from_iter(self.world.for_clients.iter().map(|node| call(*node)));
        let mut error = None;
        while let Some(reply) = replies.next().await {
            error = match reply {
                _ if reply.is_handled() => return None,
                Reply::Refused(refusal) => Some(OpError::with_text(refusal.code.name(), refusal.text)),
                Reply::NotSent(error) | Reply::Lost(error) => Some(error),
                Reply::Response(_) => unreachable!("a response is handled"),
            };
        }
        Some(Failure { error: error?, has_hung: sent.elapsed() >= MIN_HANG.min(timeout) })
    }
}
