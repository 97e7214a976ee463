//! Distinguishes a slow node from a hung node.
//!
//! A client that gives up cannot know whether a response would have arrived. Timed-out requests are therefore
//! retried once with a longer timeout. This happens after the last operation in the history, so no checker
//! sees their effects.
//!
//! By then, a slow single-threaded server has a long queue of abandoned requests and appears hung. Reads have
//! no side effects, so they are also retried as soon as they time out, while that queue is still short.
//!
//! A request type that never received a response may simply be slow. A node with timeouts is therefore also
//! sent one request of each type that it responded to earlier. If that also times out, the node is hung.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::join_all;
use ordalia_history::verdict::objects_read;
use ordalia_node::{Body, NodeId};
use ordalia_store::plan::span;
use ordalia_store::record::Retry;
use tokio::task::JoinHandle;

use crate::load::clients::Job;
use crate::target::Client;
use crate::world::World;

/// The timeout for a read that is retried during the load. It can be very long, because nothing waits for the retry.
const EARLY_RETRY_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Tracks timed-out requests, so that they can be retried. Keeps the latest one per node and operation type, and
/// forgets it if a later request of that type gets a response from that node.
#[derive(Debug)]
pub(crate) struct Timeouts {
    timeout: Duration,
    requests: BTreeMap<(NodeId, &'static str), Body>,
    /// The first request that received a response, per node and operation type. It is resent as a control, to check
    /// whether the node still responds at all.
    controls: BTreeMap<(NodeId, &'static str), Body>,
    /// At most one retry per node, for a read that timed out after the node's last response.
    early: BTreeMap<NodeId, EarlyRetry>,
    /// Whether any request in the run received a response.
    pub(crate) has_responses: bool,
}

/// A retry that runs concurrently with the load. Dropping it cancels the request.
#[derive(Debug)]
enum EarlyRetry {
    InFlight(JoinHandle<Retry>),
    Responded(Retry),
}

impl EarlyRetry {
    /// Stores the retry's result if it has finished. Returns false if it finished without a response.
    fn update(&mut self) -> bool {
        let Self::InFlight(task) = self else { return true };
        if !task.is_finished() {
            return true;
        }
        let answered = task.now_or_never().and_then(Result::ok).filter(|retry| retry.answered);
        answered.map(|retry| *self = Self::Responded(retry)).is_some()
    }
}

impl Drop for EarlyRetry {
    fn drop(&mut self) {
        if let Self::InFlight(task) = self {
            task.abort();
        }
    }
}

impl Timeouts {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            requests: BTreeMap::new(),
            controls: BTreeMap::new(),
            early: BTreeMap::new(),
            has_responses: false,
        }
    }

    pub(crate) fn note(&mut self, world: &World<'_>, job: &Job, is_handled: bool, latency_ns: u64) {
        self.has_responses |= is_handled;
        if is_handled {
            self.requests.remove(&(job.node, job.op.f));
            self.early.remove(&job.node);
            self.controls.entry((job.node, job.op.f)).or_insert_with(|| job.request.clone());
        } else if Duration::from_nanos(latency_ns) >= self.timeout {
            self.requests.insert((job.node, job.op.f), job.request.clone());
            if world.is_external() && objects_read(job.op.f, job.op.key.as_ref(), &job.op.value).is_some() {
                self.retry_early(world, job);
            }
        }
    }

    fn retry_early(&mut self, world: &World<'_>, job: &Job) {
        self.early.retain(|_, retry| retry.update());
        self.early.entry(job.node).or_insert_with(|| {
            let retry = resend(
                world.helper_client(job.node),
                job.node,
                job.op.f,
                job.request.clone(),
                EARLY_RETRY_TIMEOUT,
            );
            EarlyRetry::InFlight(tokio::spawn(retry))
        });
    }

    /// Retries the requests with ten times the client timeout, capped at `limit`. The result includes early
    /// retries that received a response.
    pub(crate) async fn retry(&mut self, world: &World<'_>, limit: Duration) -> Vec<Retry> {
        let timeout = self.timeout.saturating_mul(10).min(limit).max(self.timeout);
        let never_served = self.requests.keys().filter(|kind| !self.controls.contains_key(kind));
        let suspects: BTreeSet<NodeId> = never_served.map(|(node, _)| *node).collect();
        let is_control =
            |kind: &(NodeId, &'static str)| suspects.contains(&kind.0) && !self.requests.contains_key(kind);
        let requests = self.requests.iter().chain(self.controls.iter().filter(|(kind, _)| is_control(kind)));
        let retries = requests
            .map(|((node, f), body)| resend(world.helper_client(*node), *node, f, body.clone(), timeout));
        let mut retries = join_all(retries).await;
        for early in self.early.values_mut() {
            early.update();
            if let EarlyRetry::Responded(retry) = early {
                retries.push(Retry { early: true, ..retry.clone() });
            }
        }
        retries
    }
}

async fn resend(
    mut client: Box<dyn Client>,
    node: NodeId,
    f: &'static str,
    request: Body,
    timeout: Duration,
) -> Retry {
    let begun = Instant::now();
    let answered = client.call(&request, timeout).await.is_handled();
    tracing::info!(answered, "retried {f} at {node} with a timeout of {timeout:?}");
    Retry {
        node: node.to_string(),
        f: f.to_owned(),
        waited_ms: span::in_ms(begun.elapsed()),
        answered,
        early: false,
    }
}
