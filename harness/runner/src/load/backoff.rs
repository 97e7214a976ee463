//! Spaces out the requests to nodes that keep failing them.
//!
//! Each such request costs a client program CPU time, or a restart if it hangs, and shows nothing new. A failing node still
//! gets one request per pause, and all requests again as soon as it serves one or claims leadership.

use std::collections::BTreeMap;

use ordalia_node::NodeId;

/// The number of consecutive failures after which a node counts as failing.
const FAILURES: u32 = 3;

/// The pause is this fraction of the time since a node last began to fail, so a failover appears at most that much longer.
const PAUSE_DIVISOR: u64 = 20;

/// The longest pause while no node serves requests.
pub(super) const OUTAGE_PAUSE_NS: u64 = 200_000_000;

/// The longest pause while another node serves requests.
const LONGEST_PAUSE_NS: u64 = 1_000_000_000;

/// Built-in clients fail cheaply, so they back off only once no node has served for this long.
const LONG_OUTAGE_NS: u64 = 2_000_000_000;

/// The latest requests to a node. Times are in nanoseconds since the load started.
#[derive(Clone, Copy, Debug, Default)]
struct Requests {
    sent_ns: u64,
    /// When the node last served a request or was forgiven. Earlier requests no longer count as failures.
    cleared_ns: u64,
    failures: u32,
    /// How long the latest failure took.
    latency_ns: u64,
}

/// Decides when each node may be sent its next request.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    nodes: BTreeMap<NodeId, Requests>,
    leader: Option<NodeId>,
    /// When a node last began to fail.
    changed_ns: u64,
    /// When any node last served a request.
    served_ns: u64,
    /// How long no node must have served before any is backed off from.
    min_outage_ns: u64,
}

impl Backoff {
    /// Returns the back-off of a test, if it has one. On a compressed clock, failing requests would keep the nodes busy.
    pub(crate) fn for_test(has_programs: bool, is_compressed: bool) -> Option<Self> {
        let min_outage_ns = if has_programs { 0 } else { LONG_OUTAGE_NS };
        (has_programs || is_compressed).then(|| Self { min_outage_ns, ..Self::default() })
    }

    pub(super) fn note_request(&mut self, node: NodeId, now_ns: u64) {
        self.nodes.entry(node).or_default().sent_ns = now_ns;
    }

    pub(super) fn note_end(&mut self, node: NodeId, invoked_ns: u64, now_ns: u64, is_handled: bool) {
        let requests = self.nodes.entry(node).or_default();
        if is_handled {
            self.served_ns = now_ns;
            self.forgive(node, now_ns);
        } else if invoked_ns >= requests.cleared_ns {
            requests.failures = requests.failures.saturating_add(1);
            requests.latency_ns = now_ns.saturating_sub(invoked_ns);
            if requests.failures == FAILURES {
                self.changed_ns = now_ns;
            }
        }
    }

    /// Forgives a node that has begun to claim leadership.
    pub(super) fn note_leader(&mut self, leader: Option<NodeId>, now_ns: u64) {
        if std::mem::replace(&mut self.leader, leader) != leader
            && let Some(leader) = leader
        {
            self.forgive(leader, now_ns);
        }
    }

    /// Forgets a node's failures.
    pub(super) fn forgive(&mut self, node: NodeId, now_ns: u64) {
        self.nodes.insert(node, Requests { cleared_ns: now_ns, ..Requests::default() });
    }

    /// Returns the earliest time for the next request to a node. If its requests hang, that is once the latest one has had as
    /// long as the failure before it, but at most `patience_ns`.
    pub(super) fn due_ns(&self, node: NodeId, patience_ns: u64) -> u64 {
        let Some(requests) = self.nodes.get(&node).filter(|requests| requests.failures >= FAILURES) else {
            return 0;
        };
        if requests.sent_ns.saturating_sub(self.served_ns) < self.min_outage_ns {
            return 0;
        }
        let longest_ns = if self.served_ns > requests.sent_ns { LONGEST_PAUSE_NS } else { OUTAGE_PAUSE_NS };
        let pause_ns = (requests.sent_ns.saturating_sub(self.changed_ns) / PAUSE_DIVISOR).min(longest_ns);
        requests.sent_ns + pause_ns.max(requests.latency_ns.min(patience_ns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId::new(1);
    const OTHER: NodeId = NodeId::new(2);
    const MS: u64 = 1_000_000;

    fn fail(backoff: &mut Backoff, sent_ms: u64, latency_ms: u64) {
        backoff.note_request(NODE, sent_ms * MS);
        backoff.note_end(NODE, sent_ms * MS, (sent_ms + latency_ms) * MS, false);
    }

    /// A node that has refused requests from time 0 until `last_ms`.
    fn refusing_until(last_ms: u64) -> Backoff {
        let mut backoff = Backoff::default();
        for sent_ms in [0, 0, 0, last_ms] {
            fail(&mut backoff, sent_ms, 0);
        }
        backoff
    }

    #[test]
    fn the_pause_is_a_small_part_of_the_outage() {
        let pause_ms = |last_ms| refusing_until(last_ms).due_ns(NODE, 0) / MS - last_ms;
        assert_eq!([100, 2_000, 60_000].map(pause_ms), [5, 100, 200]);
    }

    #[test]
    fn the_pause_is_longer_until_the_serving_node_fails() {
        let mut backoff = refusing_until(60_000);
        backoff.note_end(OTHER, 60_000 * MS, 60_001 * MS, true);
        assert_eq!(backoff.due_ns(NODE, 0), 61_000 * MS);
        for _ in 0..FAILURES {
            backoff.note_end(OTHER, 60_002 * MS, 60_003 * MS, false);
        }
        assert_eq!(backoff.due_ns(NODE, 0), 60_000 * MS);
    }

    #[test]
    fn a_node_that_hangs_gets_one_request_per_timeout() {
        let mut backoff = refusing_until(0);
        fail(&mut backoff, 0, 5_000);
        assert_eq!([2_000 * MS, 0].map(|patience_ns| backoff.due_ns(NODE, patience_ns)), [2_000 * MS, 0]);
    }

    #[test]
    fn older_failures_do_not_count_against_a_node_that_serves_again() {
        let mut backoff = refusing_until(1_000);
        backoff.note_end(NODE, 1_000 * MS, 1_001 * MS, true);
        for _ in 0..FAILURES {
            fail(&mut backoff, 900, 1_000);
        }
        assert_eq!(backoff.due_ns(NODE, u64::MAX), 0);
    }

    #[test]
    fn built_in_clients_back_off_only_in_a_long_outage_on_a_compressed_clock() {
        assert!(Backoff::for_test(false, false).is_none());
        let mut backoff = Backoff::for_test(false, true).unwrap();
        let due_ms = [0, 0, 1_000, 3_000].map(|sent_ms| {
            fail(&mut backoff, sent_ms, 0);
            backoff.due_ns(NODE, 0) / MS
        });
        assert_eq!(due_ms, [0, 0, 0, 3_100]);
    }

    #[test]
    fn a_new_leader_is_forgiven_once() {
        let mut backoff = refusing_until(1_000);
        backoff.note_leader(Some(NODE), 1_000 * MS);
        assert_eq!(backoff.due_ns(NODE, 0), 0);
        for _ in 0..FAILURES {
            fail(&mut backoff, 2_000, 0);
        }
        backoff.note_leader(Some(NODE), 2_000 * MS);
        assert_eq!(backoff.due_ns(NODE, 0), 2_000 * MS);
    }
}
