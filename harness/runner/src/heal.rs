//! Heals all faults and checks that the cluster recovers.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use ordalia_history::verdict::text::many;
use ordalia_history::verdict::wording::listed;
use ordalia_node::NodeId;
use ordalia_store::plan::span;
use ordalia_store::record::HealInfo;
use tokio::time::sleep;

use crate::RunError;
use crate::network::proxy::Network;
use crate::world::{POLL_INTERVAL, World};

/// The timeout of a test connection over an idle link.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);

/// Heals all links, and continues or starts all nodes. Then waits until every node responds, all agree on a leader
/// and every link works, or until the time limit is over.
pub(crate) async fn heal(world: &World<'_>, limit: Duration) -> Result<HealInfo, RunError> {
    let begun = Instant::now();
    if let Some(network) = &world.network {
        network.heal();
    }
    let mut silent = Silent::since_now(world);
    start_all(world).await?;
    // The links belong to the harness, so the wait for them is not the cluster's time.
    let mut ready_after = None;
    loop {
        let problems = problems(world).await;
        ready_after = problems.is_empty().then(|| ready_after.unwrap_or_else(|| begun.elapsed()));
        silent.update().await;
        if problems.is_empty() && silent.links.is_empty() || begun.elapsed() > limit {
            let took_ms = span::in_ms(ready_after.unwrap_or_else(|| begun.elapsed()));
            let network_problems = [describe(silent.links.keys(), "messages"), closed_paths(world)];
            return Ok(HealInfo {
                took_ms,
                problems,
                network_problems: network_problems.into_iter().flatten().collect(),
            });
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// One sentence for all links that deliver nothing; `None` if there are none.
fn describe<'a>(links: impl ExactSizeIterator<Item = &'a (NodeId, NodeId)>, what: &str) -> Option<String> {
    let count = links.len();
    let names = listed(links.map(|(from, to)| format!("{from}→{to}"))).text();
    (count > 0).then(|| format!("no {what} pass on {}: {names}", many(count, "link")))
}

/// Continues all nodes that run, and starts those that are down, whether or not a fault was the cause.
async fn start_all(world: &World<'_>) -> Result<(), RunError> {
    for node in &world.nodes {
        if world.placement.pid(*node).is_some() {
            world.placement.resume(*node).await?;
        } else {
            world.start_node(*node).await?;
        }
    }
    Ok(())
}

/// Why the cluster has not recovered yet.
async fn problems(world: &World<'_>) -> Vec<String> {
    let mut problems = Vec::new();
    for node in &world.nodes {
        if let Err(why) = world.is_ready(*node).await {
            problems.push(format!("{node} is not ready: {why}"));
        }
    }
    if !world.cluster_view().await.settled() {
        problems.push("the nodes do not agree on a leader".to_owned());
    }
    problems.extend(world.health().await.err());
    problems
}

/// The paths through the router that no test packet passes.
fn closed_paths(world: &World<'_>) -> Option<String> {
    let router = world.router.as_ref()?;
    let pairs = world.nodes.iter().flat_map(|from| world.nodes.iter().map(|to| (*from, *to)));
    let closed = pairs.filter(|(from, to)| !(0..3).any(|_| router.passes(*from, *to)));
    describe(closed.collect::<Vec<_>>().iter(), "packets")
}

/// The links on which nothing was delivered since the heal.
struct Silent<'a> {
    network: Option<&'a Network>,
    /// Whether peers send messages on every link even if they are idle.
    sends_when_idle: bool,
    /// The links, each with the number of bytes that it had delivered at the heal.
    links: BTreeMap<(NodeId, NodeId), u64>,
}

impl<'a> Silent<'a> {
    fn since_now(world: &'a World<'_>) -> Self {
        let network = world.network.as_ref();
        let links = network.map_or_else(Vec::new, Network::links);
        let links = links.into_iter().map(|link| (link, delivered(network, link))).collect();
        Self { network, sends_when_idle: world.target.info().wiring.sends_when_idle, links }
    }

    /// Removes the links that work again. If peers may be idle, a successful test connection is enough.
    async fn update(&mut self) {
        let network = self.network;
        self.links.retain(|link, before| delivered(network, *link) == *before);
        let Some(network) = network.filter(|_| !self.sends_when_idle) else { return };
        let connections = self.links.keys().map(|(from, to)| async move {
            let passable = network.is_passable(*from, *to, CONNECT_TIMEOUT).await;
            passable.unwrap_or(false).then_some((*from, *to))
        });
        for link in join_all(connections).await.into_iter().flatten() {
            self.links.remove(&link);
        }
    }
}

/// The number of bytes that a link has delivered.
fn delivered(network: Option<&Network>, (from, to): (NodeId, NodeId)) -> u64 {
    network.and_then(|network| network.counters(from, to).ok()).map_or(0, |counters| counters.delivered_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_silent_links_are_one_short_sentence() {
        let links: Vec<_> = (2..=501).map(|to| (NodeId::new(1), NodeId::new(to))).collect();
        assert_eq!(describe(links[..0].iter(), "messages"), None);
        assert_eq!(describe(links[..1].iter(), "packets").unwrap(), "no packets pass on 1 link: n1→n2");
        let all = describe(links.iter(), "messages").unwrap();
        assert!(all.starts_with("no messages pass on 500 links: n1→n2, "), "{all}");
        assert!(all.ends_with("n1→n11 and 490 more"), "{all}");
    }
}
