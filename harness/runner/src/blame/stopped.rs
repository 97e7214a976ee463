//! Tracks what clients and probes observe while a node's processes are killed or paused.
//!
//! A signal only proves what happened to the processes that Ordalia started. If a node's command is a wrapper
//! such as `docker run` or `ssh`, the server keeps running. If a node responds to a request sent after the
//! signal, the fault did not reach it.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use ordalia_node::{Body, NodeId};
use tokio::time::sleep;

use crate::lock;
use crate::target::{ClientKind, Target};
use crate::world::World;

/// Requests sent within this period after a node is stopped are ignored, because a signal takes a moment to reach all
/// of a process's threads and children.
pub(crate) const GRACE: Duration = Duration::from_millis(100);

/// How long a node must stay stopped to guarantee that it is probed.
const PROBE_DEADLINE: Duration = GRACE.saturating_mul(3);

/// Responses from a stopped node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct ResponseCounts {
    /// Requests and probes that this node definitely responded to.
    attributed: u64,
    /// Responses that may have come from another node, because a client program can choose which node to contact.
    unattributed: u64,
}

#[derive(Debug)]
struct StoppedNode {
    since: Instant,
    was_probed: bool,
    responses: ResponseCounts,
}

/// Tracks which nodes of an external system are currently killed or paused. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoppedNodes {
    stops: Arc<Mutex<BTreeMap<NodeId, StoppedNode>>>,
    /// Nodes that kept responding after they were killed.
    survivors: Arc<Mutex<BTreeSet<NodeId>>>,
    /// The nodes that a client program might contact instead of its assigned node.
    alternatives: Vec<NodeId>,
    /// Whether the nodes are external programs. If not, nothing is tracked: built-in nodes report their PID, so they
    /// cannot be hidden behind a wrapper.
    is_external: bool,
}

impl StoppedNodes {
    pub(crate) fn new(target: &dyn Target, for_clients: &[NodeId]) -> Self {
        let kind = for_clients.first().map(|node| target.inspector().client_kind(*node)).unwrap_or_default();
        let is_program = matches!(kind, ClientKind::Program { .. });
        let alternatives = if is_program { for_clients.to_vec() } else { Vec::new() };
        Self { alternatives, is_external: kind != ClientKind::BuiltIn, ..Self::default() }
    }

    /// Marks a node as stopped. Call this once the signal has taken effect.
    pub(crate) fn begin(&self, node: NodeId) {
        if self.is_external {
            let stop = StoppedNode {
                since: Instant::now(),
                was_probed: false,
                responses: ResponseCounts::default(),
            };
            lock(&self.stops).entry(node).or_insert(stop);
        }
    }

    /// Records that a node has just responded to a request sent at `sent`.
    pub(crate) fn note_response(&self, node: NodeId, request: &Body, sent: Instant) {
        // Ignore `topology` requests, because the harness responds to repeated ones on a Maelstrom program's behalf.
        if !self.is_external || request.kind() == "topology" {
            return;
        }
        let mut stops = lock(&self.stops);
        let is_stopped = |stop: &StoppedNode| stop.since + GRACE <= sent;
        let is_attributed = self.alternatives.iter().all(|other| stops.get(other).is_some_and(is_stopped));
        match stops.get_mut(&node).filter(|stop| is_stopped(stop)) {
            Some(stop) if is_attributed => stop.responses.attributed += 1,
            Some(stop) => stop.responses.unattributed += 1,
            None => {}
        }
    }

    pub(crate) fn note_survivor(&self, node: NodeId) {
        lock(&self.survivors).insert(node);
    }

    /// Returns the names of the nodes that survived a kill.
    pub(crate) fn survivors(&self) -> Vec<String> {
        lock(&self.survivors).iter().map(NodeId::to_string).collect()
    }

    /// Returns how much longer a node must stay stopped to guarantee a probe, or `None` if no wait is needed.
    fn time_until_probed(&self, node: NodeId, now: Instant) -> Option<Duration> {
        PROBE_DEADLINE.checked_sub(now.saturating_duration_since(lock(&self.stops).get(&node)?.since))
    }

    fn take(&self, node: NodeId) -> ResponseCounts {
        lock(&self.stops).remove(&node).map(|stop| stop.responses).unwrap_or_default()
    }

    /// Returns the stopped nodes that are due for a probe, with their stop times, and marks them as probed.
    fn take_unprobed(&self) -> Vec<(NodeId, Instant)> {
        let due = |(node, stop): (&NodeId, &mut StoppedNode)| {
            let is_due = stop.since.elapsed() >= GRACE && !std::mem::replace(&mut stop.was_probed, true);
            is_due.then_some((*node, stop.since))
        };
        lock(&self.stops).iter_mut().filter_map(due).collect()
    }
}

impl World<'_> {
    /// Probes each stopped node once, because the clients might never contact it.
    pub(crate) async fn probe_stopped(&self) -> Infallible {
        let probe = async |(node, since): (NodeId, Instant)| {
            if self.responds_to_probes(node).await
                && let Some(stop) =
                    lock(&self.stopped.stops).get_mut(&node).filter(|stop| stop.since == since)
            {
                stop.responses.attributed += 1;
            }
        };
        loop {
            sleep(GRACE).await;
            join_all(self.stopped.take_unprobed().into_iter().map(&probe)).await;
        }
    }

    /// Stops tracking a killed or paused node, and returns the number of requests that it responded to while stopped.
    /// Call this before restarting or resuming the node.
    pub(crate) async fn end_stop(&self, node: NodeId) -> u64 {
        // A short fault can end before any request tests it. If the port is still open, allow time for a probe.
        if let Some(remaining) = self.stopped.time_until_probed(node, Instant::now())
            && self.has_surviving_listener(node).await
        {
            sleep(remaining).await;
        }
        let ResponseCounts { attributed, unattributed } = self.stopped.take(node);
        let is_still_listening = unattributed > 0 && self.has_surviving_listener(node).await;
        attributed + if is_still_listening { unattributed } else { 0 }
    }

    /// Returns whether a process that escaped the fault is listening on a stopped node's address.
    async fn has_surviving_listener(&self, node: NodeId) -> bool {
        match self.placement.pid(node).is_some() {
            true => self.placement.has_running_listener(node, self.addresses[&node]).await,
            false => self.accepts_connections(node).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: NodeId = NodeId::new(1);
    const TWO: NodeId = NodeId::new(2);

    fn respond(stopped: &StoppedNodes, node: NodeId, sent: Instant) {
        stopped.note_response(node, &Body::new(&serde_json::json!({"type": "read"})), sent);
    }

    #[test]
    fn counts_only_requests_sent_while_stopped() {
        let stopped = StoppedNodes { is_external: true, ..StoppedNodes::default() };
        let before = Instant::now();
        stopped.begin(ONE);
        let later = Instant::now() + GRACE;
        for (node, sent) in [(ONE, before), (TWO, later), (ONE, later)] {
            respond(&stopped, node, sent);
        }
        assert_eq!(stopped.take(ONE), ResponseCounts { attributed: 1, unattributed: 0 });
        respond(&stopped, ONE, later);
        assert_eq!(stopped.take(ONE), ResponseCounts::default(), "it runs again");
    }

    #[test]
    fn response_is_unattributed_while_another_node_is_running() {
        let stopped =
            StoppedNodes { is_external: true, alternatives: vec![ONE, TWO], ..StoppedNodes::default() };
        for node in [ONE, TWO] {
            stopped.begin(node);
            respond(&stopped, ONE, Instant::now() + GRACE);
        }
        assert_eq!(stopped.take(ONE), ResponseCounts { attributed: 1, unattributed: 1 });
    }

    #[test]
    fn waits_for_probe_only_after_recent_stop_of_external_node() {
        let external = StoppedNodes { is_external: true, ..StoppedNodes::default() };
        let built_in = StoppedNodes::default();
        external.begin(ONE);
        built_in.begin(ONE);
        let since = lock(&external.stops)[&ONE].since;
        let short = Duration::from_millis(10);
        let remaining = external.time_until_probed(ONE, since + short).unwrap();
        // A probe becomes due after one grace period, and the runner checks for due probes once per period.
        assert!(short + remaining > 2 * GRACE && remaining < PROBE_DEADLINE, "{remaining:?}");
        assert_eq!(external.time_until_probed(ONE, since + PROBE_DEADLINE + short), None);
        assert_eq!(external.time_until_probed(TWO, since), None);
        assert_eq!(built_in.time_until_probed(ONE, since), None);
    }
}
