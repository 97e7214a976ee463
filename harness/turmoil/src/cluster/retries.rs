//! Retries requests that timed out.

use ordalia::node::{Body, NodeId};
use ordalia_store::record::Retry;

use super::calls::{Call, RETRIES};
use super::{Cluster, Result};

impl Cluster<'_> {
    /// Retries the last request for each node and operation type if it timed out, to distinguish a slow node
    /// from a hung one.
    ///
    /// This runs after the history is closed, so the retries are not part of it. They are sent one at a time,
    /// with ten times the client timeout, capped at `liveness` but never less than the client timeout.
    ///
    /// Returns one record per retry; none is `early` (sent during the run). A retry without a response is not
    /// an error: this fails only if a simulation step does.
    pub(super) fn retry_requests(&mut self) -> Result<Vec<Retry>> {
        let client_timeout = self.settings.client_timeout();
        let timeout =
            client_timeout.saturating_mul(10).min(self.settings.plan.liveness()).max(client_timeout);
        let timed_out = std::mem::take(&mut self.blame.timed_out);
        let retry = |((node, f), request): ((NodeId, &str), Body)| {
            let begun_ns = self.log.now_ns();
            self.clients.caller.begin(Call { thread: RETRIES, node, request, timeout });
            self.wait_until(timeout.saturating_add(client_timeout), |cluster| {
                cluster.blame.is_retry_answered.is_some()
            })?;
            let waited_ms = (self.log.now_ns() - begun_ns) / 1_000_000;
            let answered = self.blame.is_retry_answered.take() == Some(true);
            Ok(Retry { node: node.to_string(), f: f.to_owned(), waited_ms, answered, early: false })
        };
        timed_out.into_iter().map(retry).collect()
    }
}
