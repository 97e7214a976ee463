//! Faults in a proxy network, implemented as link rules with the link counters as evidence.

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join_all;
use ordalia_nemesis::{
    CutMode, EvidenceItem, Link, LinkChange, LinkMessageCounts, LinkState, Outcome, compose,
};
use ordalia_node::NodeId;
use ordalia_store::record::LinkTotals;
use tokio::sync::mpsc;

use crate::lock;
use crate::network::proxy::{LinkCounters, Mode, Proxies, ProxyError, Rule};
use crate::network::{Network, Traffic, TrafficCapture, affected};
use crate::target::{BoxedFuture, Transport, Wiring};

/// The timeout for probing an idle link with a test connection.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);

/// The active faults by ID. Each entry holds the fault's change, and its links' counters at the start of the fault.
type Changes = BTreeMap<u64, (LinkChange, BTreeMap<Link, LinkCounters>)>;

/// A link's counters at the start and end of a fault.
struct Measurement {
    link: Link,
    before: LinkCounters,
    after: LinkCounters,
}

/// A [`Network`] in which nodes reach each other through [`Proxies`]. Faults cannot affect a link that has no
/// proxy.
#[derive(Debug)]
pub struct ProxyNetwork {
    proxies: Proxies,
    wiring: Wiring,
    changes: Mutex<Changes>,
    /// Links that have delivered nothing since the heal, with their delivered byte count at the time of the heal.
    silent: Mutex<BTreeMap<Link, u64>>,
}

impl ProxyNetwork {
    /// Creates a network with no active faults for nodes with the given wiring.
    pub fn new(proxies: Proxies, wiring: Wiring) -> Self {
        if wiring.transport == Transport::Streams {
            proxies.carry_streams();
        }
        Self { proxies, wiring, changes: Mutex::default(), silent: Mutex::default() }
    }

    fn counters(&self, link: Link) -> LinkCounters {
        self.proxies.counters(link.from, link.to).unwrap_or_default()
    }

    /// Whether the link has a proxy. It has none if its sender never connects to its receiver.
    fn has_proxy(&self, link: Link) -> bool {
        self.proxies.address(link.from, link.to).is_ok()
    }

    /// Whether nodes respond on the connection that carried the request. If so, B's responses to A pass through the A →
    /// B proxy, but are subject to the faults on the B → A link.
    fn has_responses(&self) -> bool {
        self.wiring.transport == Transport::Streams
    }

    /// Returns the counters for everything that `link.from` has sent to `link.to`. This includes responses on
    /// connections that `link.to` opened: they are counted in `returned_bytes`, and those connections in
    /// `connections_accepted`.
    fn sent(&self, link: Link) -> LinkCounters {
        let reverse =
            if self.has_responses() { self.counters(link.reversed()) } else { LinkCounters::default() };
        let mut counters = self.counters(link);
        counters.returned_bytes = reverse.returned_bytes;
        counters.connections_accepted += reverse.connections_accepted;
        counters
    }

    fn begin_change(&self, fault: u64, links: &[Link], change: LinkChange) -> Result<Outcome, ProxyError> {
        let affects_responses = self.has_responses() && applies_to_streams(change);
        let exists =
            |link: &Link| self.has_proxy(*link) || affects_responses && self.has_proxy(link.reversed());
        let links: Vec<Link> = links.iter().copied().filter(exists).collect();
        let read_counters = || links.iter().map(|link| (*link, self.sent(*link))).collect();

        // Insert the change first, because each link's rule is composed from all active changes.
        let mut changes = lock(&self.changes);
        changes.insert(fault, (change, read_counters()));
        for link in &links {
            self.apply(*link, &changes)?;
        }

        // Take a new baseline, to exclude messages delivered before the rule took effect.
        changes.insert(fault, (change, read_counters()));
        Ok(Outcome::observed(false, EvidenceItem::LinkRule { links: links.len(), rule: change }))
    }

    fn end_fault(&self, fault: u64) -> Result<Outcome, ProxyError> {
        let mut changes = lock(&self.changes);
        let Some((change, links)) = changes.remove(&fault).filter(|(_, links)| !links.is_empty()) else {
            return Ok(Outcome::default());
        };

        // Read the counters before lifting the rule, because delivery resumes immediately afterwards.
        let mut measurements = Vec::new();
        for (link, before) in links {
            measurements.push(Measurement { link, before, after: self.sent(link) });
        }
        for measurement in &measurements {
            self.end_connections(measurement.link, change)?;
            self.apply(measurement.link, &changes)?;
        }
        Ok(evaluate(change, self.wiring.transport, &measurements))
    }

    /// Resets or abandons a link's connections when a `Discard` or `Abandon` cut ends.
    fn end_connections(&self, link: Link, change: LinkChange) -> Result<(), ProxyError> {
        match change {
            // An `Abandon` cut abandons connections only with `Transport::Streams`, where they belong to the system
            // under test. With `Transport::Lines`, the held messages simply arrive late.
            _ if !self.has_proxy(link) || self.wiring.transport == Transport::Datagrams => Ok(()),
            LinkChange::Cut(CutMode::Discard) => self.proxies.reset_connections(link.from, link.to),
            LinkChange::Cut(CutMode::Abandon) if self.has_responses() => {
                self.proxies.abandon_connections(link.from, link.to)
            }
            _ => Ok(()),
        }
    }

    /// Updates the proxies that carry a link's traffic to reflect all active faults.
    fn apply(&self, link: Link, changes: &Changes) -> Result<(), ProxyError> {
        for proxied in [link, link.reversed()] {
            if !self.has_proxy(proxied) {
                continue;
            }
            let requests = self.current_rule(proxied, changes);
            let responses = if self.has_responses() {
                self.current_rule(proxied.reversed(), changes)
            } else {
                Rule { mode: requests.mode, ..Rule::pass() }
            };
            self.proxies.set_rules(proxied.from, proxied.to, requests, responses)?;
        }
        Ok(())
    }

    /// Combines all active faults on a link into one rule.
    fn current_rule(&self, link: Link, changes: &Changes) -> Rule {
        let current = changes.values().filter(|(_, links)| links.contains_key(&link));
        let current = Vec::from_iter(current.map(|(change, _)| *change));
        let mut state = compose(&current);
        // Every mode except `Reject` stalls the link. `end_connections` handles their differences when the cut ends.
        let has_mode = |mode| current.contains(&LinkChange::Cut(mode));
        let is_stalled = state.cut.is_some() && !has_mode(CutMode::Reject);
        if is_stalled {
            state.cut = Some(CutMode::Drop);
        }
        if self.wiring.transport == Transport::Datagrams && state.cut.is_some() {
            // Model the cut as 100% loss: datagrams must be lost, but a stalled proxy would buffer them until the heal.
            state.cut = None;
            state.loss = 1.0;
        }
        Rule { accepts_connections: is_stalled && !has_mode(CutMode::Drop), ..rule(&state) }
    }
}

/// Whether a change works without message boundaries.
fn applies_to_streams(change: LinkChange) -> bool {
    matches!(
        change,
        LinkChange::Cut(_) | LinkChange::Delay { .. } | LinkChange::Bandwidth(_) | LinkChange::Jam { .. }
    )
}

impl Network for ProxyNetwork {
    fn refresh_port(&self, node: NodeId) {
        self.proxies.refresh_upstream(node);
    }

    fn change_links<'a>(
        &'a self,
        fault: u64,
        links: &'a [Link],
        change: LinkChange,
    ) -> BoxedFuture<'a, Outcome> {
        Box::pin(async move {
            self.begin_change(fault, links, change).unwrap_or_else(|why| Outcome::failed(&why))
        })
    }

    fn mute<'a>(&'a self, _: u64, nodes: &'a [NodeId]) -> BoxedFuture<'a, io::Result<()>> {
        // With other transports, connections belong to the harness rather than the system under test.
        if self.wiring.transport == Transport::Streams {
            for &node in nodes {
                self.proxies.announce_power_loss(node);
            }
        }
        Box::pin(async { Ok(()) })
    }

    fn end(&self, fault: u64) -> BoxedFuture<'_, Outcome> {
        Box::pin(async move { self.end_fault(fault).unwrap_or_else(|why| Outcome::failed(&why)) })
    }

    fn heal(&self) -> BoxedFuture<'_, ()> {
        self.proxies.heal();
        // Skip links that were never used: the receiver might not listen at all, like a worker in a job queue.
        let is_used =
            |link: &Link| self.wiring.sends_when_idle || self.counters(*link).connections_accepted > 0;
        let links = self.proxies.links().into_iter().map(Link::from).filter(is_used);
        *lock(&self.silent) = links.map(|link| (link, self.counters(link).delivered_bytes)).collect();
        Box::pin(async {})
    }

    /// A link is considered working once it has delivered data since the heal. If the nodes do not send messages when
    /// idle, a successful test connection also suffices.
    fn broken_links(&self) -> BoxedFuture<'_, Vec<Link>> {
        let test = move |link: Link| async move {
            if self.proxies.is_passable(link.from, link.to, CONNECT_TIMEOUT).await.unwrap_or(false) {
                lock(&self.silent).remove(&link);
            }
        };
        let silent = move || lock(&self.silent).keys().copied().collect::<Vec<_>>();
        Box::pin(async move {
            lock(&self.silent).retain(|link, before| self.counters(*link).delivered_bytes == *before);
            if !self.wiring.sends_when_idle {
                join_all(silent().into_iter().map(test)).await;
            }
            silent()
        })
    }

    fn activity(&self) -> BoxedFuture<'_, BTreeMap<Link, u64>> {
        let links = self.proxies.links().into_iter().map(Link::from);
        Box::pin(std::future::ready(links.map(|link| (link, self.counters(link).delivered_bytes)).collect()))
    }

    fn watch_traffic(&self) -> BoxedFuture<'_, std::io::Result<Option<mpsc::UnboundedReceiver<Traffic>>>> {
        Box::pin(async { Ok(Some(self.proxies.watch_traffic())) })
    }

    fn capture(&self, capture: &TrafficCapture) -> bool {
        self.proxies.capture(capture, Some);
        !self.proxies.links().is_empty()
    }

    fn totals(&self) -> Vec<LinkTotals> {
        let total = |link: Link| {
            let counters = self.counters(link);
            LinkTotals {
                from: link.from.to_string(),
                to: link.to.to_string(),
                messages: counters.delivered_messages,
                bytes: counters.delivered_bytes,
                dropped: counters.dropped_messages,
                duplicated: counters.duplicated_messages,
                connections: counters.connections_accepted,
            }
        };
        self.proxies.links().into_iter().map(Link::from).map(total).collect()
    }
}

/// Converts a link state into a proxy rule.
fn rule(state: &LinkState) -> Rule {
    Rule {
        mode: match state.cut {
            None => Mode::Pass,
            Some(CutMode::Reject) => Mode::Reject,
            Some(_) => Mode::Drop,
        },
        accepts_connections: false,
        truncates: false,
        delay: Duration::from_millis(state.delay_ms),
        jitter: Duration::from_millis(state.jitter_ms),
        loss: state.loss,
        duplicate: state.duplicate,
        reorder: state.reorder,
        bandwidth: state.bandwidth,
        jam: Duration::from_millis(state.jam_ms),
        held_types: state.held_types,
        replay: state.replay,
    }
}

/// Uses the counters to decide whether a fault was effective: a cut must have blocked all delivery, message loss must
/// have dropped at least one message, and so on. The result is unknown if there was too little traffic to tell.
fn evaluate(change: LinkChange, transport: Transport, measurements: &[Measurement]) -> Outcome {
    // A counter's increase during the fault, summed over all links.
    let increase = |counter: fn(&LinkCounters) -> u64| -> u64 {
        measurements
            .iter()
            .map(|Measurement { before, after, .. }| counter(after).saturating_sub(counter(before)))
            .sum()
    };
    let delivered = increase(|counters| counters.delivered_messages);
    let offered = increase(|counters| counters.offered_messages);
    let is_unused = |measurement: &Measurement| measurement.after.connections_accepted == 0;

    let (name, effective) = match change {
        // Messages that were delayed before the cut still arrive, so deliveries do not prove that it failed.
        LinkChange::Cut(_) if transport == Transport::Datagrams => {
            ("cut", (delivered == 0 || increase(|counters| counters.dropped_messages) > 0).then_some(true))
        }
        // No connection has ever used these proxies. The nodes may be bypassing them, so the effect is unknown.
        LinkChange::Cut(_) if transport == Transport::Streams && measurements.iter().all(is_unused) => {
            ("cut", None)
        }
        LinkChange::Cut(_) => {
            ("cut", Some(increase(|counters| counters.delivered_bytes + counters.returned_bytes) == 0))
        }
        LinkChange::Loss(_) => ("lost", affected(increase(|counters| counters.dropped_messages), offered)),
        LinkChange::Duplicate(_) => {
            ("doubled", affected(increase(|counters| counters.duplicated_messages), offered))
        }
        LinkChange::Reorder(_) => {
            ("overtaken", affected(increase(|counters| counters.reordered_messages), offered))
        }
        LinkChange::Replay(_) => {
            ("replayed", affected(increase(|counters| counters.duplicated_messages), offered))
        }
        // If nothing was held, the effect is unknown: the selected message type may simply not have been sent.
        LinkChange::Hold(_) => (
            "held",
            measurements.iter().any(|measurement| measurement.after.held_messages > 0).then_some(true),
        ),
        LinkChange::Delay { .. } | LinkChange::Bandwidth(_) | LinkChange::Jam { .. } => (
            "shaped",
            affected(increase(|counters| counters.offered_bytes + counters.returned_bytes), offered),
        ),
    };

    let per_link = measurements.iter().map(|Measurement { link, before, after }| LinkMessageCounts {
        link: link.to_string(),
        delivered_before: before.delivered_messages,
        delivered_after: after.delivered_messages,
        dropped: after.dropped_messages.saturating_sub(before.dropped_messages),
        duplicated: after.duplicated_messages.saturating_sub(before.duplicated_messages),
        reordered: after.reordered_messages.saturating_sub(before.reordered_messages),
    });
    let traffic =
        EvidenceItem::ProxyTraffic { kind: name.to_owned(), delivered, offered, links: per_link.collect() };
    Outcome { effective, evidence: traffic.into(), error: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measurements(before: u64, after: u64) -> Vec<Measurement> {
        let counters = |delivered_messages| LinkCounters {
            delivered_messages,
            delivered_bytes: delivered_messages,
            ..LinkCounters::default()
        };
        let link = Link { from: NodeId::new(1), to: NodeId::new(2) };
        vec![Measurement { link, before: counters(before), after: counters(after) }]
    }

    #[test]
    fn a_cut_that_delivers_a_message_is_not_effective() {
        let cut = LinkChange::Cut(CutMode::Drop);
        assert_eq!(evaluate(cut, Transport::Lines, &measurements(7, 7)).effective, Some(true));
        assert_eq!(evaluate(cut, Transport::Lines, &measurements(7, 8)).effective, Some(false));
    }

    #[test]
    fn cut_of_unused_links_is_inconclusive() {
        let cut = LinkChange::Cut(CutMode::Drop);
        let mut measurements = measurements(0, 0);
        assert_eq!(evaluate(cut, Transport::Streams, &measurements).effective, None);
        measurements[0].after.connections_accepted = 1;
        assert_eq!(evaluate(cut, Transport::Streams, &measurements).effective, Some(true));
    }

    #[test]
    fn delayed_responses_make_a_delay_effective() {
        let delay = LinkChange::Delay { delay_ms: 100, jitter_ms: 0 };
        let mut measurements = measurements(0, 0);
        assert_eq!(evaluate(delay, Transport::Streams, &measurements).effective, None);
        measurements[0].after.returned_bytes = 1;
        assert_eq!(evaluate(delay, Transport::Streams, &measurements).effective, Some(true));
    }

    #[test]
    fn hold_is_inconclusive_until_a_message_is_held() {
        let mut measurements = measurements(7, 800);
        assert_eq!(evaluate(LinkChange::Hold(3), Transport::Lines, &measurements).effective, None);
        measurements[0].after.held_messages = 1;
        assert_eq!(evaluate(LinkChange::Hold(3), Transport::Lines, &measurements).effective, Some(true));
    }

    #[test]
    fn loss_without_traffic_is_inconclusive() {
        assert_eq!(evaluate(LinkChange::Loss(0.5), Transport::Lines, &measurements(7, 7)).effective, None);
        assert_eq!(affected(0, 1000), Some(false));
        assert_eq!(affected(3, 10), Some(true));
    }
}
