//! Checks that every key accepts writes again after the faults.
//!
//! A leaked lock, or a shard without a leader, blocks the writes to some keys only. The final reads may still succeed, and any
//! other key confirms a node in the probe. So the write that last hung is repeated, and compared with one to another key.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use ordalia_generator::Settle;
use ordalia_history::nanos;
use ordalia_history::verdict::wording::{key_prefix, span};
use ordalia_history::verdict::{Finding, message, only_reads};
use ordalia_judge::LIVENESS;
use ordalia_node::NodeId;
use tokio::time::{Instant, sleep_until};

use super::Load;
use super::clients::Job;
use super::sessions::MIN_HANG;

/// The requests that hold nothing between two calls, so that nothing in the test itself can block them.
const PLAIN_WRITES: [&str; 4] = ["add", "cas", "delete", "write"];
/// The most keys that are remembered. Those with the fewest hangs are forgotten first.
const MAX_KEYS: usize = 64;
/// A repeated write may take this many client timeouts, so that a slow one is not taken for a stuck one.
const TIMEOUTS_PER_ATTEMPT: u32 = 10;

/// The keys whose latest writes have hung.
#[derive(Debug, Default)]
pub(crate) struct HangingKeys {
    /// The latest write to each key, and how often its writes have hung again after another key had accepted one.
    keys: Vec<(Job, usize)>,
    /// The latest write of each type that got a response while some key hung.
    served: BTreeMap<&'static str, Job>,
}

impl HangingKeys {
    pub(super) fn note(&mut self, job: &Job, is_handled: bool, latency: Duration) {
        let has_hung = !is_handled && latency >= MIN_HANG.min(job.timeout);
        let is_write = || {
            job.op.key.is_some()
                && PLAIN_WRITES.contains(&job.request.kind())
                && !only_reads(job.op.f, &job.op.value)
        };
        if !(has_hung || (is_handled && !self.keys.is_empty())) || !is_write() {
            return;
        }
        let is_same = |(known, _): &(Job, usize)| (&known.op.key, known.op.f) == (&job.op.key, job.op.f);
        let earlier = self.keys.iter().position(is_same).map(|index| self.keys.remove(index));
        if is_handled {
            self.served.insert(job.op.f, job.clone());
            return;
        }
        let repeats =
            earlier.map_or(0, |(hung, repeats)| repeats + usize::from(self.control_for(&hung).is_some()));
        self.keys.insert(self.keys.partition_point(|(_, others)| *others > repeats), (job.clone(), repeats));
        self.keys.truncate(MAX_KEYS);
    }

    /// A later write of the same type, to another key, that got a response.
    fn control_for(&self, hung: &Job) -> Option<&Job> {
        self.served
            .get(hung.op.f)
            .filter(|served| served.invoked_ns > hung.invoked_ns && served.op.key != hung.op.key)
    }
}

impl Load<'_> {
    /// Returns a violation if no node responds to the writes to some key for `patience`, while another key accepts them.
    pub(crate) async fn find_stuck_key(&self, patience: Duration) -> Option<Finding> {
        let timeout = self.timeout.saturating_mul(TIMEOUTS_PER_ATTEMPT).min(patience).max(self.timeout);
        for (job, _) in self.hanging_keys.keys.iter().filter(|(_, repeats)| *repeats > 0) {
            let start = Instant::now();
            let now_ns = || nanos(start.elapsed());
            let settle = Settle::new(0, nanos(patience));
            let mut begun_ns = 0;
            while !self.is_served_anywhere(job, timeout).await {
                let control =
                    self.hanging_keys.served.get(job.op.f).filter(|served| served.op.key != job.op.key)?;
                if !self.is_served_anywhere(control, timeout).await {
                    return None;
                }
                if settle.outcome(begun_ns, false).is_some() {
                    let why = message!(
                        "{}after all faults were healed, no node responded to a {} for {}, while another key accepted one",
                        key_prefix(job.op.key.as_ref()),
                        job.op.f,
                        span(now_ns())
                    );
                    return Some(Finding::violation(LIVENESS, "stuck-key", why));
                }
                sleep_until(start + Duration::from_nanos(settle.retry_ns(now_ns()))).await;
                begun_ns = now_ns();
            }
        }
        None
    }

    /// Repeats a request in a new session at every node. The history is closed, so it is not recorded.
    async fn is_served_anywhere(&self, job: &Job, timeout: Duration) -> bool {
        let call = async |node: NodeId| {
            self.world.helper_client(node).call(&job.request, timeout).await.is_handled()
        };
        FuturesUnordered::from_iter(self.world.nodes.iter().map(|node| call(*node)))
            .any(async |is_handled| is_handled)
            .await
    }
}
