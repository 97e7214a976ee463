//! Tells a slow node from one that hangs.
//!
//! A client that gives up cannot know whether the answer would have come. So requests that timed out are sent once more, and
//! get more time. That happens after the last operation of the history, so no checker can see their effect.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use ordalia_node::{Body, NodeId};
use ordalia_store::plan::span;
use ordalia_store::record::Retry;

use crate::clients::Job;
use crate::world::World;

/// For each node and kind of operation, the last request that timed out, unless a later one was answered.
#[derive(Debug)]
pub(crate) struct Timeouts {
    timeout: Duration,
    requests: BTreeMap<(NodeId, &'static str), Body>,
    /// Whether any request of the run was answered.
    pub(crate) has_answers: bool,
}

impl Timeouts {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, requests: BTreeMap::new(), has_answers: false }
    }

    pub(crate) fn note(&mut self, job: &Job, is_answered: bool, latency_ns: u64) {
        self.has_answers |= is_answered;
        if is_answered {
            self.requests.remove(&(job.node, job.op.f));
        } else if Duration::from_nanos(latency_ns) >= self.timeout {
            self.requests.insert((job.node, job.op.f), job.request.clone());
        }
    }

    /// Repeats the requests, each with ten times the timeout of the clients, but with no more than `limit`.
    pub(crate) async fn retry(&self, world: &World<'_>, limit: Duration) -> Vec<Retry> {
        let patience = self.timeout.saturating_mul(10).min(limit).max(self.timeout);
        let retries = self.requests.iter().map(|((node, f), request)| async move {
            let (mut client, begun) =
                (world.target.client(*node, world.addresses[node], "c0"), Instant::now());
            let answered = client.call(request, patience).await.is_answered();
            Retry {
                node: node.to_string(),
                f: (*f).to_owned(),
                waited_ms: span::in_ms(begun.elapsed()),
                answered,
            }
        });
        join_all(retries).await
    }
}
