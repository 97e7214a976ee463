//! Link faults between network namespaces, implemented as rules in the router and its packet queue.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use ordalia_nemesis::{CutMode, Injector, Link, LinkChange, LinkState, Outcome, Schedule};
use ordalia_node::NodeId;
use ordalia_supervisor::clock::hold_real_time;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::queue::{PacketQueue, queue_error};
use super::rules::QUEUED;
use super::sniffer::Sniffer;
use super::tools::run;
use super::{PacketCounters, Path, Router, Rule, ShaperStats, address};
use crate::lock;
use crate::network::packets::{PacketFaults, PacketRules, client_paths, link, outcome, passed_packets, path};
use crate::network::{Network, Traffic, TrafficCapture};
use crate::placement::LaunchSpec;
use crate::target::BoxedFuture;

/// TCP's timers stay in real time, and it repeats a dropped connection request after this long. A compressed clock waits for that
/// when a link is restored.
const TCP_RECOVERY: Duration = Duration::from_secs(1);

/// A [`Network`] in which each node has its own network namespace and a [`Router`] filters the packets
/// between them.
#[derive(Debug)]
pub struct NamespaceNetwork {
    router: Router,
    queue: OnceLock<PacketQueue>,
    links: Vec<Link>,
    faults: PacketFaults,
    /// The rules installed in the router. A missing entry means [`Rule::Pass`].
    rules: Mutex<BTreeMap<Path, Rule>>,
    /// Whether every link is routed through the queue, so that its traffic can be reported.
    is_watched: AtomicBool,
    /// The packet capture task.
    sniffer: Mutex<JoinSet<()>>,
}

impl NamespaceNetwork {
    /// Creates the nodes' namespaces and **permanently** moves the calling thread into the router's
    /// namespace.
    ///
    /// # Errors
    /// Fails if [`acquire`](crate::network::namespaces::acquire) has not succeeded or the kernel lacks a
    /// required feature.
    pub fn enter(nodes: &[NodeId]) -> io::Result<Self> {
        let pairs = nodes.iter().flat_map(|&from| nodes.iter().map(move |&to| Link { from, to }));
        let links = pairs.filter(|link| link.from != link.to).collect();
        Ok(Self {
            router: Router::enter(nodes)?,
            queue: OnceLock::new(),
            links,
            faults: PacketFaults::default(),
            rules: Mutex::default(),
            is_watched: AtomicBool::new(false),
            sniffer: Mutex::default(),
        })
    }

    /// Opens the packet queue, which enables faults such as delay and duplication. The seed determines which
    /// packets are affected.
    ///
    /// # Errors
    /// Fails if iptables is not installed or the kernel does not support packet queues. The error suggests a
    /// fix.
    pub fn open_queue(&self, seed: u64) -> io::Result<()> {
        if self.queue.get().is_some() {
            return Ok(());
        }
        // Use iptables, because nft's `queue` statement requires an extra module that some kernels lack.
        let rule =
            format!("-A FORWARD -m mark --mark {QUEUED} -j NFQUEUE --queue-num {QUEUED} --queue-bypass");
        run("iptables-nft", &Vec::from_iter(rule.split(' ')), "").map_err(queue_error)?;
        let addresses = self.links.iter().map(|link| (link.from, address(link.from))).collect();
        let queue = PacketQueue::open(seed, &addresses)?;
        self.queue.get_or_init(|| queue);
        Ok(())
    }

    /// Returns whether a test packet crosses the link. Blocks for 100 ms if it does not.
    pub(crate) fn passes(&self, link: Link) -> bool {
        self.router.passes(link.from, link.to)
    }

    fn rule(&self, path: &Path, state: LinkState) -> Rule {
        let (Some(queue), Some(link)) = (self.queue.get(), link(path)) else { return Rule::new(state) };
        if state.cut.is_none() && (self.is_watched.load(Relaxed) || queue.is_holding(link)) {
            return Rule::Queue(state.loss);
        }
        Rule::new(state)
    }
}

impl PacketRules for NamespaceNetwork {
    fn set<'a>(&'a self, states: &'a [(Path, LinkState)]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async move {
            if let Some(queue) = self.queue.get() {
                let link_states = states.iter().filter_map(|(path, state)| Some((link(path)?, *state)));
                for (link, state) in link_states {
                    queue.set(link, state);
                }
            }

            // Skip unchanged rules: running nft takes several milliseconds, which is too slow for short partition
            // rounds.
            let mut changes =
                Vec::from_iter(states.iter().map(|(path, state)| (*path, self.rule(path, *state))));
            changes.retain(|(path, rule)| rule != lock(&self.rules).get(path).unwrap_or(&Rule::Pass));
            if changes.is_empty() {
                return Ok(());
            }
            if changes.iter().any(|(_, rule)| *rule == Rule::Pass) {
                hold_real_time(TCP_RECOVERY);
            }
            self.router.set(&changes).await?;
            lock(&self.rules).extend(changes);
            Ok(())
        })
    }

    fn packets<'a>(&'a self, paths: &'a [Path]) -> BoxedFuture<'a, io::Result<Vec<PacketCounters>>> {
        Box::pin(self.router.packets(paths))
    }

    fn shaped<'a>(&'a self, links: &'a [Link]) -> BoxedFuture<'a, io::Result<Vec<ShaperStats>>> {
        let read_counts =
            |link: &Link| self.queue.get().map_or(Ok(ShaperStats::default()), |queue| queue.shaped(*link));
        Box::pin(std::future::ready(links.iter().map(read_counts).collect()))
    }

    fn holding_queue(&self) -> Option<&PacketQueue> {
        self.queue.get()
    }
}

impl Network for NamespaceNetwork {
    fn amend(&self, node: NodeId, launch: &mut LaunchSpec) {
        launch.network_namespace = self.router.namespace(node);
    }

    fn equip(&self, schedule: &Schedule, seed: u64) -> io::Result<()> {
        if schedule.faults.iter().any(|timed| Injector::PacketQueue.supports(timed.fault.kind())) {
            return self.open_queue(seed);
        }
        if schedule.has_rounds() {
            // Partition rounds use the packet queue to hold packets. If it is unavailable, they drop the packets
            // instead, so ignore the error.
            let _ = self.open_queue(seed);
        }
        Ok(())
    }

    fn change_links<'a>(
        &'a self,
        fault: u64,
        links: &'a [Link],
        change: LinkChange,
    ) -> BoxedFuture<'a, Outcome> {
        outcome(self.faults.begin(self, fault, links.iter().map(path).collect(), change))
    }

    fn cut_clients<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> BoxedFuture<'a, Outcome> {
        outcome(self.faults.begin(self, fault, client_paths(nodes), LinkChange::Cut(CutMode::Drop)))
    }

    fn mute<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(self.faults.mute(self, fault, &self.links, nodes))
    }

    fn forget_connections<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async move {
            let mut destroyed = Ok(());
            for &node in nodes {
                destroyed = destroyed.and(self.router.destroy_orphans(node).await);
            }
            // Unmute the nodes even if destroying their sockets failed.
            self.faults.unmute(self, fault).await?;
            destroyed
        })
    }

    fn end(&self, fault: u64) -> BoxedFuture<'_, Outcome> {
        outcome(self.faults.end(self, fault))
    }

    fn activity(&self) -> BoxedFuture<'_, BTreeMap<Link, u64>> {
        Box::pin(passed_packets(self, &self.links))
    }

    fn watch_traffic(&self) -> BoxedFuture<'_, io::Result<Option<mpsc::UnboundedReceiver<Traffic>>>> {
        Box::pin(async {
            let Some(queue) = self.queue.get() else { return Ok(None) };
            self.is_watched.store(true, Relaxed);
            self.faults.refresh(self, &Vec::from_iter(self.links.iter().map(path))).await?;
            Ok(Some(queue.watch_traffic()))
        })
    }

    fn capture(&self, capture: &TrafficCapture) -> bool {
        // A container may withhold `CAP_NET_RAW`. The report then says that the traffic was not captured.
        let Ok(sniffer) = Sniffer::open() else { return false };
        lock(&self.sniffer).spawn(sniffer.run(capture.clone()));
        true
    }

    fn heal(&self) -> BoxedFuture<'_, ()> {
        // Stop routing everything through the queue: `broken_links` blocks the thread that serves it, so queued test
        // packets would never arrive.
        self.is_watched.store(false, Relaxed);
        if let Some(queue) = self.queue.get() {
            for link in &self.links {
                queue.hold(*link, None);
            }
        }
        // A cancelled update may still have taken effect, so invalidate the cache to force all rules to be rewritten.
        lock(&self.rules).extend(self.links.iter().map(|link| (path(link), Rule::Drop)));
        let clear = Vec::from_iter(self.links.iter().map(|link| (path(link), LinkState::default())));
        // Errors can be ignored, because `broken_links` detects the links that are still cut.
        Box::pin(async move { drop(self.set(&clear).await) })
    }

    fn broken_links(&self) -> BoxedFuture<'_, Vec<Link>> {
        let is_broken = |link: &Link| !(0..3).any(|_| self.passes(*link));
        Box::pin(std::future::ready(self.links.iter().copied().filter(is_broken).collect()))
    }
}
