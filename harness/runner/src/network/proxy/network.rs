//! [`Proxies`], the handle for controlling all link proxies in a cluster.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use ordalia_node::NodeId;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::lock;
use crate::network::proxy::close_reason::CloseReason;
use crate::network::proxy::link::{self, Link, Tap};
use crate::network::proxy::listener::Listener;
use crate::network::proxy::rules::Rules;
use crate::network::proxy::traffic::TrafficLog;
use crate::network::proxy::upstream::Upstream;
use crate::network::proxy::{LinkCounters, Mode, ProxyError, Rule};
use crate::network::{Traffic, TrafficCapture};

/// The proxies for all links in a cluster. Dropping this value closes every listener and connection.
#[derive(Debug)]
pub struct Proxies {
    links: BTreeMap<(NodeId, NodeId), Entry>,
    upstreams: BTreeMap<NodeId, Arc<Upstream>>,
    /// The tasks that poll closed upstream ports.
    watchers: JoinSet<()>,
}

#[derive(Debug)]
struct Entry {
    link: Arc<Link>,
    listener: Arc<Listener>,
    /// The rule for requests. Dropping this sender stops the link's tasks.
    rules: watch::Sender<Rule>,
    /// The rule for responses.
    response_rules: watch::Sender<Rule>,
}

impl Entry {
    /// Applies rules that have already been validated.
    fn apply(&self, requests: Rule, responses: Rule) -> Result<(), ProxyError> {
        let Link { from, to, .. } = *self.link;
        let directions = [
            (&self.link.requests, &self.rules, requests),
            (&self.link.responses, &self.response_rules, responses),
        ];
        for (direction, sender, new_rule) in directions {
            if sender.borrow().bandwidth.is_none() {
                direction.reset_bucket();
            }
            sender.send_replace(new_rule);
        }
        if !self.link.carries_streams() {
            return Ok(());
        }

        // A TCP handshake needs both directions, so the listener accepts connections only if both rules allow it.
        let for_handshake = |rule: Rule| match rule.mode {
            Mode::Drop if rule.accepts_connections => Mode::Pass,
            mode => mode,
        };
        let mode = match for_handshake(requests) {
            Mode::Pass => for_handshake(responses),
            mode => mode,
        };
        self.listener.set_mode(mode).map_err(|source| ProxyError::Listen { from, to, source })
    }
}

impl Proxies {
    /// Opens a listener on a free port on 127.0.0.1 for each ordered pair of nodes. Every link starts with
    /// [`Rule::pass`] and no upstream address. The tasks run on the current tokio runtime. Each link's random
    /// stream is derived from the seed and the link.
    ///
    /// # Errors
    /// Fails if there is no runtime, a node is listed twice, or a listener cannot be opened.
    pub fn start(nodes: &[NodeId], seed: u64) -> Result<Proxies, ProxyError> {
        Self::start_where(nodes, seed, |_, _| true)
    }

    /// Opens a proxy for each link for which `exists(from, to)` is true. See [`start`](Proxies::start) for the details.
    ///
    /// # Errors
    /// Fails if there is no runtime, a node is listed twice, or a listener cannot be opened.
    pub fn start_where(
        nodes: &[NodeId],
        seed: u64,
        exists: impl Fn(NodeId, NodeId) -> bool,
    ) -> Result<Proxies, ProxyError> {
        let runtime = Handle::try_current().map_err(|_| ProxyError::NoRuntime)?;
        let mut network =
            Proxies { links: BTreeMap::new(), upstreams: BTreeMap::new(), watchers: JoinSet::new() };
        for node in nodes {
            if network.upstreams.insert(*node, Arc::default()).is_some() {
                return Err(ProxyError::Duplicate(*node));
            }
        }

        // All links to a node share one upstream, so a single `set_upstream` call updates them all.
        for (&to, upstream) in &network.upstreams {
            network.watchers.spawn(Arc::clone(upstream).watch());
            for &from in network.upstreams.keys().filter(|from| **from != to && exists(**from, to)) {
                let listener = Listener::open(runtime.clone()).map_err(|source| ProxyError::Listen {
                    from,
                    to,
                    source,
                })?;
                let listener = Arc::new(listener);
                let origin = Arc::clone(&network.upstreams[&from]);
                let link = Arc::new(Link::new(from, to, origin, Arc::clone(upstream), seed));
                let (rules, requests) = watch::channel(Rule::pass());
                let (response_rules, responses) = watch::channel(Rule::pass());
                runtime.spawn(link::serve(
                    Arc::clone(&link),
                    Arc::clone(&listener),
                    Rules { requests, responses },
                ));
                network.links.insert((from, to), Entry { link, listener, rules, response_rules });
            }
        }
        Ok(network)
    }

    /// Treats all links as opaque byte streams rather than lines, so that cuts, delays and bandwidth limits
    /// work with any protocol. Afterwards, `connect` fails across a cut, or if the receiver is not listening.
    pub fn carry_streams(&self) {
        for entry in self.links.values() {
            entry.link.requests.is_stream.store(true, Relaxed);
            entry.link.upstream.add_mirror(Arc::clone(&entry.listener));
        }
        for upstream in self.upstreams.values() {
            upstream.refresh();
        }
    }

    /// Probes a node's port, and makes the links to that node accept or refuse connections accordingly. Without this
    /// call, a link would not notice a closed port until the next connection attempt. Has an effect only after
    /// [`carry_streams`](Self::carry_streams).
    pub fn refresh_upstream(&self, node: NodeId) {
        if let Some(upstream) = self.upstreams.get(&node) {
            upstream.refresh();
        }
    }

    /// Starts capturing traffic. `node_at` maps each link endpoint to its node, or to `None` if it represents the
    /// clients.
    pub fn capture(&self, capture: &TrafficCapture, node_at: impl Fn(NodeId) -> Option<NodeId>) {
        let log = |from, to| TrafficLog { from: node_at(from), to: node_at(to), capture: capture.clone() };
        for (&(from, to), entry) in &self.links {
            entry.link.requests.log.get_or_init(|| log(from, to));
            entry.link.responses.log.get_or_init(|| log(to, from));
        }
    }

    /// Returns the address that node `from` must use to reach node `to`.
    ///
    /// # Errors
    /// Fails if there is no such link.
    pub fn address(&self, from: NodeId, to: NodeId) -> Result<SocketAddr, ProxyError> {
        Ok(self.entry(from, to)?.listener.address())
    }

    /// Sets a node's real address. Only new connections are affected.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub fn set_upstream(&self, to: NodeId, address: SocketAddr) -> Result<(), ProxyError> {
        let upstream = self.upstreams.get(&to).ok_or(ProxyError::UnknownNode(to))?;
        upstream.set_address(address);
        Ok(())
    }

    /// Replaces a link's rule. When this method returns, the rule is in effect for all connections, including
    /// existing ones. Messages that are already queued are delayed no longer than the new rule specifies.
    ///
    /// # Errors
    /// Fails if there is no such link or the rule is invalid. The old rule remains in effect.
    pub fn set_rule(&self, from: NodeId, to: NodeId, rule: Rule) -> Result<(), ProxyError> {
        let Rule { mode, accepts_connections, .. } = rule;
        self.set_rules(from, to, rule, Rule { mode, accepts_connections, ..Rule::pass() })
    }

    /// Like [`set_rule`](Proxies::set_rule), but with a separate rule for the responses that `to` sends on the
    /// link's connections. Only `mode`, `delay`, `jitter`, `bandwidth`, `jam` and `truncates` of `responses` apply,
    /// because they are safe for any protocol.
    ///
    /// # Errors
    /// Fails if there is no such link or a rule is invalid. The old rules then remain in effect. Also fails if
    /// the link's port cannot be reopened.
    pub fn set_rules(&self, from: NodeId, to: NodeId, rule: Rule, responses: Rule) -> Result<(), ProxyError> {
        let entry = self.entry(from, to)?;
        let Rule { accepts_connections, delay, jitter, bandwidth, jam, truncates, .. } = responses;
        let mode = match (rule.mode, responses.mode) {
            (Mode::Reject, _) => Mode::Reject,
            // A firewall notifies only the sender of a rejected packet, which for a response is `to`. To `from`, the
            // response appears to be dropped.
            (_, Mode::Reject) => Mode::Drop,
            (_, mode) => mode,
        };
        let responses =
            Rule { mode, accepts_connections, delay, jitter, bandwidth, jam, truncates, ..Rule::pass() };
        for checked in [rule, responses] {
            checked.check().map_err(|source| ProxyError::Rule { from, to, source })?;
        }
        entry.apply(rule, responses)
    }

    /// Announces that a node is about to lose power. Its peers will not see its current connections close; instead,
    /// each receives a reset the next time it sends a segment.
    pub fn announce_power_loss(&self, node: NodeId) {
        for (&(from, to), entry) in &self.links {
            if from == node || to == node {
                entry.link.power_losses.send_replace(node);
            }
        }
    }

    /// Resets a link's open connections and discards their buffered data. New connections are not affected.
    ///
    /// # Errors
    /// Fails if there is no such link.
    pub fn reset_connections(&self, from: NodeId, to: NodeId) -> Result<(), ProxyError> {
        self.entry(from, to)?.link.resets.send_replace(CloseReason::Rejected);
        Ok(())
    }

    /// Resets a link's open connections at `from`, but keeps the data already sent on them. After the link is restored,
    /// that data is delivered at the next cut or after one second, whichever comes first. To the receiver, this looks
    /// like packets that were delayed beyond the sender's timeout.
    ///
    /// # Errors
    /// Fails if there is no such link.
    pub fn abandon_connections(&self, from: NodeId, to: NodeId) -> Result<(), ProxyError> {
        self.entry(from, to)?.link.resets.send_replace(CloseReason::Abandoned);
        Ok(())
    }

    /// Subscribes to traffic events, in place of any earlier subscriber.
    pub fn watch_traffic(&self) -> mpsc::UnboundedReceiver<Traffic> {
        let (events, receiver) = mpsc::unbounded_channel();
        for (&(from, to), entry) in &self.links {
            *lock(&entry.link.requests.tap) = Some(Tap { from, to, events: events.clone() });
            *lock(&entry.link.responses.tap) = Some(Tap { from: to, to: from, events: events.clone() });
        }
        receiver
    }

    /// Sets all links to [`Rule::pass`].
    pub fn heal(&self) {
        for entry in self.links.values() {
            // Logging is enough, because `is_passable` will detect that the link is still closed.
            if let Err(error) = entry.apply(Rule::pass(), Rule::pass()) {
                tracing::warn!(%error, "cannot heal a link");
            }
        }
    }

    /// Returns whether a new connection over a link reaches the receiver within the time limit. No data is
    /// sent on the connection.
    ///
    /// # Errors
    /// Fails if there is no such link.
    pub async fn is_passable(&self, from: NodeId, to: NodeId, limit: Duration) -> Result<bool, ProxyError> {
        let entry = self.entry(from, to)?;
        let mut reached = entry.link.reached.subscribe();
        let attempt = async {
            let Ok(stream) = TcpStream::connect(entry.listener.address()).await else { return false };
            let mut byte = [0];
            tokio::select! {
                biased;
                _ = reached.changed() => true,
                // If the receiver is unreachable, the proxy resets the connection.
                received = stream.peek(&mut byte) => received.is_ok(),
            }
        };
        Ok(timeout(limit, attempt).await.unwrap_or(false))
    }

    /// Returns a link's counters without locking.
    ///
    /// # Errors
    /// Fails if there is no such link.
    pub fn counters(&self, from: NodeId, to: NodeId) -> Result<LinkCounters, ProxyError> {
        Ok(self.entry(from, to)?.link.counters())
    }

    /// Returns all links as sorted `(from, to)` pairs.
    pub fn links(&self) -> Vec<(NodeId, NodeId)> {
        self.links.keys().copied().collect()
    }

    fn entry(&self, from: NodeId, to: NodeId) -> Result<&Entry, ProxyError> {
        self.links.get(&(from, to)).ok_or(ProxyError::UnknownLink { from, to })
    }
}
