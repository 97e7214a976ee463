//! Combines the per-node filters into a [`Network`].

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddrV4;

use futures_util::future::join_all;
use ordalia_nemesis::{FaultKind, Injector, Link, LinkChange, LinkState, Outcome};
use ordalia_node::NodeId;
use tokio::sync::Mutex;

use super::{Counts, Filter, FilterConfig, Port, Reply, Request, SharedHost};
use crate::network::Network;
use crate::network::namespaces::{PacketCounters, Path, ShaperStats};
use crate::network::packets::{PacketFaults, PacketRules, link, outcome, passed_packets, path};
use crate::target::BoxedFuture;

/// Starts a node's filter.
type FilterFactory = Box<dyn Fn(NodeId) -> io::Result<Box<dyn Filter>> + Send + Sync>;

/// How long a node's network namespace lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lifetime {
    /// The namespace survives restarts of the node.
    Run,
    /// Every restart creates a new namespace with no rules.
    Incarnation,
}

/// A [`Network`] with one filter per node. Filters are started lazily, so a test without link faults needs no network
/// privileges.
pub(crate) struct FilterNetwork {
    start: FilterFactory,
    lifetime: Lifetime,
    nodes: BTreeMap<NodeId, Node>,
    /// The nodes that share their network namespace with other programs.
    hosts: BTreeMap<NodeId, SharedHost>,
    /// The ports of those nodes, as last sent to the filters. The lock also serializes updates.
    ports: Mutex<BTreeSet<Port>>,
    seed: u64,
    faults: PacketFaults,
}

struct Node {
    /// The node's host or service, as shown in error messages.
    name: String,
    /// The address on which the node listens for peers.
    address: SocketAddrV4,
    slot: Mutex<Slot>,
}

#[derive(Default)]
struct Slot {
    filter: Option<Box<dyn Filter>>,
    /// The state of each incoming link, by sender.
    states: BTreeMap<NodeId, LinkState>,
    /// Counts carried over from the filters of previous incarnations.
    carried_over: BTreeMap<NodeId, Counts>,
}

impl FilterNetwork {
    /// Each item in `nodes` is a node's ID, its host or service name, and its peer address.
    pub(crate) fn new(
        nodes: impl IntoIterator<Item = (NodeId, String, SocketAddrV4)>,
        hosts: BTreeMap<NodeId, SharedHost>,
        seed: u64,
        lifetime: Lifetime,
        start: FilterFactory,
    ) -> Self {
        let nodes = nodes
            .into_iter()
            .map(|(node, name, address)| (node, Node { name, address, slot: Mutex::default() }));
        Self {
            start,
            lifetime,
            nodes: nodes.collect(),
            hosts,
            ports: Mutex::default(),
            seed,
            faults: PacketFaults::default(),
        }
    }

    /// Starts a node's filter and applies the given link states.
    async fn open(&self, node: NodeId, states: &BTreeMap<NodeId, LinkState>) -> io::Result<Box<dyn Filter>> {
        let addresses = self.nodes.iter().map(|(node, endpoint)| (*node, *endpoint.address.ip())).collect();
        let filter = (self.start)(node)?;
        let host = self.hosts.get(&node).cloned();
        let seed = self.seed ^ u64::from(node.number());
        filter.call(Request::Open(FilterConfig { node, addresses, host, seed })).await?;
        if !states.is_empty() {
            filter.call(Request::Set(states.clone())).await?;
        }
        Ok(filter)
    }

    async fn call(&self, node: NodeId, request: Request) -> io::Result<Reply> {
        let Node { name, slot, .. } = self.nodes.get(&node).ok_or(io::ErrorKind::InvalidInput)?;
        let with_name = |error| io::Error::other(format!("{name}: {error}"));
        let Slot { filter, states, carried_over } = &mut *slot.lock().await;
        if let Request::Set(changed) = &request {
            states.extend(changed);
        }
        let filter = match filter {
            Some(filter) => filter,
            None => filter.insert(self.open(node, states).await.map_err(with_name)?),
        };
        let mut reply = filter.call(request).await.map_err(with_name)?;
        if let Reply::Counts(counts) = &mut reply {
            for (from, count) in counts.iter_mut() {
                *count = count.plus(carried_over.get(from).copied().unwrap_or_default());
            }
        }
        Ok(reply)
    }

    /// Sends a request to the filters of all shared hosts.
    async fn call_hosts(&self, request: Request) -> io::Result<Vec<Reply>> {
        join_all(self.hosts.keys().map(|node| self.call(*node, request.clone()))).await.into_iter().collect()
    }

    /// Tells the filters of shared hosts which ports the nodes currently have.
    async fn update_ports(&self) -> io::Result<()> {
        let mut known = self.ports.lock().await;
        let mut ports = BTreeSet::new();
        for reply in self.call_hosts(Request::FindPorts).await? {
            if let Reply::Ports(found) = reply {
                ports.extend(found);
            }
        }
        if ports != *known {
            // If this call fails or is cancelled, some filters have the old ports and others the new.
            known.clear();
            self.call_hosts(Request::SetPorts(ports.clone())).await?;
            *known = ports;
        }
        Ok(())
    }

    async fn counts(&self, links: &[Link]) -> io::Result<Vec<Counts>> {
        let receivers = BTreeMap::from_iter(links.iter().map(|link| (link.to, ())));
        let replies = join_all(receivers.keys().map(|node| self.call(*node, Request::Count))).await;
        let replies = receivers.keys().zip(replies).map(|(node, reply)| Ok((*node, reply?)));
        let replies: BTreeMap<NodeId, Reply> = replies.collect::<io::Result<_>>()?;
        let counts_for = |link: &Link| match replies.get(&link.to) {
            Some(Reply::Counts(counts)) => counts.get(&link.from).copied(),
            _ => None,
        };
        links
            .iter()
            .map(|link| counts_for(link).ok_or_else(|| io::Error::other(format!("{link} has no counters"))))
            .collect()
    }

    /// Returns the incoming links of nodes that have a filter. No other link can have been faulted.
    async fn filtered_links(&self) -> Vec<Link> {
        let mut links = Vec::new();
        for (&to, node) in &self.nodes {
            if node.slot.lock().await.filter.is_some() {
                links.extend(self.nodes.keys().filter(|from| **from != to).map(|&from| Link { from, to }));
            }
        }
        links
    }

    /// Replaces a restarted node's filter, carrying over its link states and counts.
    async fn replace_filter(&self, node: NodeId) -> io::Result<()> {
        let Some(Node { slot, .. }) = self.nodes.get(&node) else { return Ok(()) };
        let Slot { filter, states, carried_over } = &mut *slot.lock().await;
        let Some(filter) = filter else { return Ok(()) };
        let old = std::mem::replace(filter, self.open(node, states).await?);
        if let Reply::Counts(counts) = old.call(Request::Count).await? {
            for (from, counted) in counts {
                let total = carried_over.entry(from).or_default();
                *total = total.plus(counted);
            }
        }
        Ok(())
    }
}

impl PacketRules for FilterNetwork {
    fn set<'a>(&'a self, states: &'a [(Path, LinkState)]) -> BoxedFuture<'a, io::Result<()>> {
        let mut changes: BTreeMap<NodeId, BTreeMap<NodeId, LinkState>> = BTreeMap::new();
        for (link, state) in states.iter().filter_map(|(path, state)| Some((link(path)?, *state))) {
            changes.entry(link.to).or_default().insert(link.from, state);
        }
        let requests =
            join_all(changes.into_iter().map(|(node, states)| self.call(node, Request::Set(states))));
        Box::pin(async { requests.await.into_iter().try_for_each(|reply| reply.map(drop)) })
    }

    fn packets<'a>(&'a self, paths: &'a [Path]) -> BoxedFuture<'a, io::Result<Vec<PacketCounters>>> {
        let links = Vec::from_iter(paths.iter().filter_map(link));
        Box::pin(async move { Ok(self.counts(&links).await?.iter().map(|counts| counts.packets).collect()) })
    }

    fn shaped<'a>(&'a self, links: &'a [Link]) -> BoxedFuture<'a, io::Result<Vec<ShaperStats>>> {
        Box::pin(async move { Ok(self.counts(links).await?.iter().map(|counts| counts.shaped).collect()) })
    }
}

impl Network for FilterNetwork {
    fn prepare<'a>(&'a self, kinds: &'a [FaultKind]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async move {
            if !kinds.iter().any(|kind| kind.is_of_links()) {
                return Ok(());
            }
            let needs_queue = kinds.iter().any(|kind| Injector::PacketQueue.supports(*kind));
            let request = if needs_queue { Request::OpenQueue } else { Request::Count };
            let replies = join_all(self.nodes.keys().map(|node| self.call(*node, request.clone()))).await;
            replies.into_iter().try_for_each(|reply| reply.map(drop))?;
            self.update_ports().await
        })
    }

    fn follow_ports(&self) -> BoxedFuture<'_, ()> {
        Box::pin(async {
            if !self.hosts.is_empty() && self.faults.any_active().await {
                // Errors can be ignored, because a filter that has failed cannot end its fault either.
                drop(self.update_ports().await);
            }
        })
    }

    fn follow_start(&self, node: NodeId) -> BoxedFuture<'_, io::Result<()>> {
        Box::pin(async move {
            if self.lifetime == Lifetime::Run { Ok(()) } else { self.replace_filter(node).await }
        })
    }

    fn change_links<'a>(
        &'a self,
        fault: u64,
        links: &'a [Link],
        change: LinkChange,
    ) -> BoxedFuture<'a, Outcome> {
        outcome(async move {
            self.update_ports().await?;
            self.faults.begin(self, fault, links.iter().map(path).collect(), change).await
        })
    }

    fn end(&self, fault: u64) -> BoxedFuture<'_, Outcome> {
        outcome(self.faults.end(self, fault))
    }

    fn activity(&self) -> BoxedFuture<'_, BTreeMap<Link, u64>> {
        Box::pin(async { passed_packets(self, &self.filtered_links().await).await })
    }

    fn heal(&self) -> BoxedFuture<'_, ()> {
        Box::pin(async {
            let clear = Vec::from_iter(
                self.filtered_links().await.iter().map(|link| (path(link), LinkState::default())),
            );
            // Errors can be ignored, because `broken_links` detects the links that are still cut.
            drop(self.set(&clear).await);
        })
    }

    fn broken_links(&self) -> BoxedFuture<'_, Vec<Link>> {
        let test = move |link: Link| async move {
            let reply = self.call(link.from, Request::Reaches(self.nodes[&link.to].address.into())).await;
            (!matches!(reply, Ok(Reply::Reaches(true)))).then_some(link)
        };
        Box::pin(async move {
            join_all(self.filtered_links().await.into_iter().map(test)).await.into_iter().flatten().collect()
        })
    }
}
