//! Processes that exit on their own.
//!
//! An exit is recorded no later than the node's next start. Otherwise, the restart after a later kill would
//! hide it.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use ordalia_history::nanos;
use ordalia_node::NodeId;
use ordalia_store::record::{ExitReason, NodeDeath};
use tokio::time::sleep;

use crate::lock;
use crate::placement::{Exit, Site};
use crate::world::{POLL_INTERVAL, World};

/// Many servers open their port before they read their data or reach their peers. So a node has started only if it still runs
/// so long after it was ready.
const TRIAL: Duration = Duration::from_millis(500);

/// Only so many deaths keep the end of their log, because a watchdog may see thousands.
const WITH_LOG: usize = 20;

/// The deaths of a test.
#[derive(Debug, Default)]
pub(crate) struct Deaths {
    /// Each with the time at which it was noticed.
    noted: Mutex<Vec<(Instant, NodeDeath)>>,
    /// The nodes whose latest process has ended, and is among them unless a fault explains that.
    dead: Mutex<BTreeSet<NodeId>>,
    /// The nodes whose latest process has kept running after a disk error. It may still decide to exit.
    after_disk_error: Mutex<BTreeSet<NodeId>>,
}

impl Deaths {
    /// Call this when a node has a new process.
    pub(super) fn note_start(&self, node: NodeId) {
        lock(&self.dead).remove(&node);
        lock(&self.after_disk_error).remove(&node);
    }

    fn may_exit(&self, node: NodeId) -> bool {
        lock(&self.after_disk_error).contains(&node)
    }
}

impl World<'_> {
    /// Whether the latest process of a node has ended by itself.
    pub(crate) fn has_died(&self, node: NodeId) -> bool {
        self.placement.try_exit(node).is_some_and(|exit| !exit.asked)
    }

    /// Allows the current process of a node to exit at any later time, because it has had a disk error. It is then restarted.
    pub(crate) fn allow_late_exit(&self, node: NodeId) {
        lock(&self.deaths.after_disk_error).insert(node);
    }

    /// Whether a node has exited by itself, and neither a fault nor a watchdog accounts for that. It is a finding, and waiting for
    /// the node is pointless.
    pub(crate) fn has_crashed(&self, node: NodeId) -> bool {
        self.has_died(node)
            && !self.info.has_watchdog
            && !self.holds.is_excused(node)
            && !self.damages.has(node)
            && !self.deaths.may_exit(node)
    }

    /// Whether a node has ended by itself, and it is the watchdog's task to start it.
    pub(crate) fn is_watched(&self, node: NodeId) -> bool {
        let is_of_fault = self.holds.is_down(node) || self.holds.is_excused(node) || self.damages.has(node);
        (self.info.has_watchdog || self.deaths.may_exit(node)) && self.has_died(node) && !is_of_fault
    }

    /// Returns true if the service manager of the real system would start a node again that has ended like this.
    pub(crate) fn is_restart_expected(&self, death: &NodeDeath) -> bool {
        let stays_down = match &self.info.site {
            Site::Containers(project) => {
                death.how == ExitReason::Status(0) && project.restarts_only_on_failure(&death.node)
            }
            _ => false,
        };
        self.info.has_watchdog && !stays_down
    }

    /// Whether a node that has just become ready ends by itself soon.
    pub(crate) async fn dies_soon(&self, node: NodeId) -> bool {
        let begun = Instant::now();
        while !self.has_died(node) && begun.elapsed() < TRIAL {
            sleep(POLL_INTERVAL).await;
        }
        self.has_died(node)
    }

    /// Notes the end of the latest process of a node, unless a fault explains it. On a bad disk a node may exit or abort.
    /// Neither a request to stop nor a change of the members explains a crash such as a segmentation fault.
    pub(crate) async fn note_death(&self, node: NodeId) {
        let Some(exit) = self.placement.try_exit(node) else { return };
        let signal = exit.signal.as_deref();
        let has_bad_disk = self.damages.has(node) || self.deaths.may_exit(node);
        let refuses_data = has_bad_disk && signal.is_none_or(|name| name == "SIGABRT");
        let is_explained = exit.asked || refuses_data || self.holds.is_excused(node);
        let is_crash =
            matches!(signal, Some("SIGSEGV" | "SIGILL" | "SIGFPE")) && !self.holds.allows_crash(node);
        // Each end is judged once. Another fault may keep the node down until the one that explains its end is over.
        if !lock(&self.deaths.dead).insert(node) || is_explained && !is_crash {
            return;
        }
        tracing::warn!("{node} has ended by itself: {exit}");
        let is_early = lock(&self.deaths.noted).len() < WITH_LOG;
        let log_tail = if is_early { self.log_tail(node).await } else { Vec::new() };
        let death = NodeDeath { time: 0, node: node.to_string(), how: ending(exit), log_tail };
        lock(&self.deaths.noted).push((Instant::now(), death));
    }

    /// The node that the watchdog has restarted last, and the times of all its exits.
    pub(super) fn last_restarted(&self) -> Option<(String, Vec<Instant>)> {
        let noted = lock(&self.deaths.noted);
        let (_, last) = noted.iter().rfind(|(_, death)| self.is_restart_expected(death))?;
        let exits = noted.iter().filter(|(_, death)| death.node == last.node);
        Some((last.node.clone(), exits.map(|(time, _)| *time).collect()))
    }

    /// All deaths so far. Their times count from `start`.
    pub(crate) async fn deaths(&self, start: Instant) -> Vec<NodeDeath> {
        for &node in &self.nodes {
            self.note_death(node).await;
        }
        let timed = |(at, death): &(Instant, NodeDeath)| NodeDeath {
            time: nanos(at.saturating_duration_since(start)),
            ..death.clone()
        };
        lock(&self.deaths.noted).iter().map(timed).collect()
    }
}

fn ending(exit: Exit) -> ExitReason {
    exit.signal.map(ExitReason::Signal).or(exit.code.map(ExitReason::Status)).unwrap_or_default()
}
