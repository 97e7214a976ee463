//! Detects nodes that keep restarting or resynchronizing after all faults have healed, even though the cluster serves
//! clients.

use std::time::{Duration, Instant};

use ordalia_history::verdict::text::many;
use ordalia_store::plan::span;
use tokio::time::sleep;

use super::heal::problems;
use super::{POLL_INTERVAL, World};

/// A cluster is considered stable after this long without an exit or a failed probe.
const QUIET_TIME: Duration = Duration::from_secs(5);
/// The minimum time to watch a `healthy` probe, because a flapping probe may pass any single check.
const MIN_WATCH_TIME: Duration = Duration::from_secs(2);

/// A sign that the cluster is not stable.
#[derive(Clone)]
struct Symptom {
    observed_at: Instant,
    /// How long the symptom must be absent before the cluster is considered stable.
    quiet_time: Duration,
    description: String,
}

/// Waits until the cluster is stable. Returns what was still wrong after `limit`, if anything.
pub(crate) async fn wait_until_stable(world: &World<'_>, limit: Duration) -> Option<String> {
    let begun = Instant::now();
    let has_health_probe = world.target.probes().is_some_and(|probes| probes.has_health_probe());
    let mut failed_probe = None;
    loop {
        // Give up if a node has crashed or has corrupt data. It may never become stable, and is reported separately.
        if world.nodes.iter().any(|node| world.has_crashed(*node) || world.damages.has(*node)) {
            return None;
        }
        let (problems, _) = problems(world).await;
        if let Some(description) = problems.into_iter().next() {
            failed_probe = Some(Symptom { observed_at: Instant::now(), quiet_time: QUIET_TIME, description });
        }

        let mut symptoms = last_restart(world).into_iter().chain(failed_probe.clone());
        match symptoms.find(|symptom| symptom.observed_at.elapsed() < symptom.quiet_time.min(limit / 2)) {
            Some(Symptom { observed_at, description, .. })
                if observed_at.saturating_duration_since(begun) > limit =>
            {
                let limit = span::text(limit);
                return Some(format!(
                    "the cluster was still unstable {limit} after the final phase: {description}"
                ));
            }
            None if !has_health_probe || begun.elapsed() >= MIN_WATCH_TIME => return None,
            _ => sleep(5 * POLL_INTERVAL).await,
        }
    }
}

/// Returns the watchdog's latest restart as a symptom. Its quiet time is at least twice the interval between the node's
/// last two exits, so that slow crash loops are detected too.
fn last_restart(world: &World<'_>) -> Option<Symptom> {
    let (node, exits) = world.last_restarted()?;
    let period = exits.last_chunk().map_or(Duration::ZERO, |[previous, last]| *last - *previous);
    Some(Symptom {
        observed_at: *exits.last()?,
        quiet_time: QUIET_TIME.max(2 * period),
        description: format!("{node} keeps restarting, with {} so far", many(exits.len(), "exit")),
    })
}
