//! Link faults between network namespaces. They are rules of the router, and its counters are the evidence.

use std::collections::BTreeMap;
use std::io;

use ordalia_nemesis::{CutMode, Link, LinkChange, Outcome, compose};
use ordalia_node::NodeId;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::network::namespaces::{End, Packets, Path, Router, Rule};
use crate::network::{Network, affected};
use crate::placement::LaunchSpec;
use crate::target::Async;

/// What a fault does to packets.
#[derive(Clone, Debug)]
struct Change {
    paths: Vec<Path>,
    change: LinkChange,
    /// The counters of the paths when it began.
    before: Vec<Packets>,
}

impl Change {
    /// A cut was effective if nothing passed, and a loss if something was dropped.
    fn evaluate(&self, after: &[Packets]) -> Outcome {
        let (mut all_passed, mut all_dropped, mut links) = (0, 0, Vec::<Value>::new());
        for ((path, before), after) in self.paths.iter().zip(&self.before).zip(after) {
            let (passed, dropped) =
                (after.passed.saturating_sub(before.passed), after.dropped.saturating_sub(before.dropped));
            (all_passed, all_dropped) = (all_passed + passed, all_dropped + dropped);
            links.push(json!({"link": path.to_string(), "passed": passed, "dropped": dropped}));
        }
        let is_cut = matches!(self.change, LinkChange::Cut(_));
        let effective = if is_cut { Some(all_passed == 0) } else { affected(all_dropped, all_passed) };
        let evidence = json!({"packets_passed": all_passed, "packets_dropped": all_dropped, "links": links});
        Outcome { effective, evidence, error: None }
    }
}

/// The [`Network`] of nodes in network namespaces, between which a [`Router`] filters the packets.
#[derive(Debug)]
pub struct NamespaceNetwork {
    router: Router,
    links: Vec<Link>,
    /// The current faults. The lock also keeps the calls of nft in order.
    faults: Mutex<BTreeMap<u64, Change>>,
}

impl NamespaceNetwork {
    /// Makes the namespaces of the nodes, and moves this thread to their router **for good**.
    ///
    /// # Errors
    /// Fails if [`acquire`](crate::network::namespaces::acquire) has not succeeded, or the kernel lacks something.
    pub fn enter(nodes: &[NodeId]) -> io::Result<Self> {
        let pairs = nodes.iter().flat_map(|&from| nodes.iter().map(move |&to| Link { from, to }));
        let links = pairs.filter(|link| link.from != link.to).collect();
        Ok(Self { router: Router::enter(nodes)?, links, faults: Mutex::default() })
    }

    async fn begin(&self, fault: u64, paths: Vec<Path>, change: LinkChange) -> io::Result<Outcome> {
        let mut change = Change { paths, change, before: Vec::new() };
        let mut faults = self.faults.lock().await;
        faults.insert(fault, change.clone());
        self.router.set(&rules(&change.paths, &faults)).await?;
        change.before = self.router.packets(&change.paths).await?;
        let evidence = json!({"links": change.paths.len(), "rule": change.change});
        faults.insert(fault, change);
        Ok(Outcome { evidence, ..Outcome::default() })
    }

    async fn end_fault(&self, fault: u64) -> io::Result<Outcome> {
        let mut faults = self.faults.lock().await;
        let Some(change) = faults.remove(&fault) else { return Ok(Outcome::default()) };
        let after = self.router.packets(&change.paths).await;
        self.router.set(&rules(&change.paths, &faults)).await?;
        Ok(change.evaluate(&after?))
    }
}

impl Network for NamespaceNetwork {
    fn amend(&self, node: NodeId, launch: &mut LaunchSpec) {
        launch.network_namespace = self.router.namespace(node);
    }

    fn change_links<'a>(&'a self, fault: u64, links: &'a [Link], change: LinkChange) -> Async<'a, Outcome> {
        outcome(self.begin(fault, links.iter().map(path).collect(), change))
    }

    fn cut_clients<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> Async<'a, Outcome> {
        let both_ways = |node| [Path(End::Clients, node), Path(node, End::Clients)];
        let paths = nodes.iter().copied().map(End::Node).flat_map(both_ways).collect();
        outcome(self.begin(fault, paths, LinkChange::Cut(CutMode::Drop)))
    }

    fn end(&self, fault: u64) -> Async<'_, Outcome> {
        outcome(self.end_fault(fault))
    }

    fn heal(&self) -> Async<'_, ()> {
        let rules: Vec<_> = self.links.iter().map(|link| (path(link), Rule::Pass)).collect();
        // If nft fails, the links that stay cut are found by the test packets.
        Box::pin(async move { drop(self.router.set(&rules).await) })
    }

    fn broken_links(&self) -> Async<'_, Vec<Link>> {
        let is_broken = |link: &Link| !(0..3).any(|_| self.router.passes(link.from, link.to));
        Box::pin(std::future::ready(self.links.iter().copied().filter(is_broken).collect()))
    }
}

fn path(link: &Link) -> Path {
    Path(End::Node(link.from), End::Node(link.to))
}

fn outcome<'a>(step: impl Future<Output = io::Result<Outcome>> + Send + 'a) -> Async<'a, Outcome> {
    Box::pin(async { step.await.unwrap_or_else(|error| Outcome::failed(&error)) })
}

/// The rules of some paths under all current faults.
fn rules(paths: &[Path], faults: &BTreeMap<u64, Change>) -> Vec<(Path, Rule)> {
    let rule = |path: &Path| {
        let changes: Vec<_> =
            faults.values().filter(|fault| fault.paths.contains(path)).map(|fault| fault.change).collect();
        let state = compose(&changes);
        match state.cut {
            Some(CutMode::Drop) => Rule::Drop,
            Some(CutMode::Reject) => Rule::Reject,
            None if state.loss > 0.0 => Rule::Lose(state.loss),
            None => Rule::Pass,
        }
    };
    paths.iter().map(|path| (*path, rule(path))).collect()
}
