//! The second try of requests that have timed out.

use ordalia::node::{Body, NodeId};
use ordalia_store::record::Retry;

use super::calls::{Call, RETRIES};
use super::{Cluster, Result};

impl Cluster<'_> {
    /// Repeats the last request for each node and kind of operation, if it timed out. That tells a slow node from one that hangs.
    ///
    /// This runs after the history is closed, so the retries are not part of it. They are sent one at a time, with ten times
    /// the client timeout, limited to `liveness` but never less than the client timeout.
    ///
    /// Returns one record for each retry; none is `early`, which means sent during the run. An unanswered retry is no error:
    /// this fails only if a step of the simulation does.
    pub(super) fn retry_requests(&mut self) -> Result<Vec<Retry>> {
        let client_timeout = self.settings.client_timeout();
        let timeout = client_timeout.saturating_mul(10).min(self.settings.plan.liveness()).max(client_timeout);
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
