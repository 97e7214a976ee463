//! Heals all faults and checks that the cluster recovers.

use std::time::{Duration, Instant};

use ordalia_history::verdict::text::many;
use ordalia_history::verdict::wording::listed;
use ordalia_nemesis::Link;
use ordalia_node::NodeId;
use ordalia_store::plan::span;
use ordalia_store::record::HealInfo;
use tokio::time::sleep;

use crate::RunError;
use crate::placement::PlacementError;
use crate::world::{POLL_INTERVAL, World};

/// Heals all links and resumes or restarts all nodes, then waits up to `limit` for the cluster to recover: every node
/// responds, they agree on a leader, and every link works. Gives up early if all unready nodes have crashed.
pub(crate) async fn heal(world: &World<'_>, limit: Duration) -> Result<HealInfo, RunError> {
    world.network.heal().await;
    let begun = Instant::now();
    repair_refused(world).await?;
    start_all(world).await?;
    // Measure the cluster's recovery separately from the wait for the links, which are the harness's responsibility.
    let mut ready_after = None;
    loop {
        repair_refused(world).await?;
        let (problems, absent) = problems(world).await;
        ready_after = problems.is_empty().then(|| ready_after.unwrap_or_else(|| begun.elapsed()));
        let mut broken = world.network.broken_links().await;
        if !world.info.site.is_here() {
            // Unless the nodes are local processes, a link can be probed only while both ends are up. Ignore links to
            // nodes that are not ready, so that the network is not blamed for them.
            broken.retain(|link| !absent.contains(&link.from) && !absent.contains(&link.to));
        }
        let is_hopeless = !absent.is_empty() && absent.iter().all(|node| world.has_crashed(*node));
        if problems.is_empty() && broken.is_empty() || is_hopeless || begun.elapsed() > limit {
            let took_ms = span::in_ms(ready_after.unwrap_or_else(|| begun.elapsed()));
            return Ok(HealInfo {
                took_ms,
                problems,
                network_problems: describe(&broken).into_iter().collect(),
            });
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Describes the broken links in one sentence, or returns `None` if there are none.
fn describe(links: &[Link]) -> Option<String> {
    let names = listed(links.iter().map(|Link { from, to }| format!("{from}→{to}"))).text();
    (!links.is_empty())
        .then(|| format!("no messages are getting through on {}: {names}", many(links.len(), "link")))
}

/// Resumes all running nodes and starts those that are down, except those that an active fault or the watchdog will
/// restart.
async fn start_all(world: &World<'_>) -> Result<(), RunError> {
    for &node in world.nodes.iter().filter(|node| !world.holds.is_down(**node)) {
        if world.placement.pid(node).is_some() {
            match world.placement.resume(node).await {
                // The process has just exited.
                Err(PlacementError::NotRunning { .. }) => {}
                resumed => _ = resumed?,
            }
        } else if !world.needs_watchdog_restart(node) {
            world.start_node(node).await?;
        }
    }
    Ok(())
}

/// Repairs and restarts the nodes that exited because their data was corrupt.
async fn repair_refused(world: &World<'_>) -> Result<(), RunError> {
    for &node in world.nodes.iter().filter(|node| world.has_died(**node) && world.damages.can_repair(**node))
    {
        // Flag the node as permanently damaged before repairing it. Otherwise the repair would clear its damage, and
        // its exit would be recorded as an unexplained crash.
        world.damages.keep(node);
        world
            .damages
            .repair(world.placement.as_ref(), node)
            .await
            .map_err(RunError::system("cannot repair the damaged data"))?;
        world.start_node(node).await?;
    }
    Ok(())
}

/// True if all nodes are ready, agree on a leader, and pass their probes.
pub(crate) async fn works(world: &World<'_>) -> bool {
    let (problems, _) = problems(world).await;
    problems.is_empty()
}

/// Returns the reasons the cluster has not recovered, and the nodes that are not ready.
pub(super) async fn problems(world: &World<'_>) -> (Vec<String>, Vec<NodeId>) {
    let mut problems = Vec::new();
    let mut absent = Vec::new();
    for node in &world.nodes {
        if let Err(why) = world.is_ready(*node).await {
            problems.push(format!("{node} is not ready: {why}"));
            absent.push(*node);
        }
    }
    if !world.is_settled().await {
        problems.push("the nodes do not agree on a leader".to_owned());
    }
    problems.extend(world.health().await.err().map(|why| why.to_string()));
    (problems, absent)
}

#[cfg(test)]
mod tests {
    use ordalia_node::NodeId;

    use super::*;

    #[test]
    fn long_list_of_broken_links_is_abbreviated() {
        let links: Vec<_> = (2..=501).map(|to| Link::from((NodeId::new(1), NodeId::new(to)))).collect();
        assert_eq!(describe(&links[..0]), None);
        assert_eq!(describe(&links[..1]).unwrap(), "no messages are getting through on 1 link: n1→n2");
        let all = describe(&links).unwrap();
        assert!(all.starts_with("no messages are getting through on 500 links: n1→n2, "), "{all}");
        assert!(all.ends_with("n1→n11 and 490 more"), "{all}");
    }
}
