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

/// How long a node must keep running after it becomes ready before its start counts as successful. Many servers open
/// their port before they read their data or contact their peers.
const MIN_UPTIME: Duration = Duration::from_millis(500);

/// Only this many exits are recorded with a log tail, because a node in a crash loop may exit thousands of times.
const MAX_LOG_TAILS: usize = 20;

/// Tracks a test's unexpected process exits.
#[derive(Debug, Default)]
pub(crate) struct Deaths {
    /// The recorded exits, each with the time at which it was detected.
    recorded: Mutex<Vec<(Instant, NodeDeath)>>,
    /// The nodes whose latest process has exited. The exit has been recorded, unless a fault explains it.
    dead: Mutex<BTreeSet<NodeId>>,
    /// The nodes whose latest process has not been seen ready yet.
    starting: Mutex<BTreeSet<NodeId>>,
    /// The nodes whose latest process survived a disk error. Such a process may still exit later.
    after_disk_error: Mutex<BTreeSet<NodeId>>,
}

impl Deaths {
    /// Call this when a node has a new process.
    pub(super) fn note_start(&self, node: NodeId) {
        lock(&self.dead).remove(&node);
        lock(&self.after_disk_error).remove(&node);
        lock(&self.starting).insert(node);
    }

    /// Call this when a node passes its readiness check.
    pub(super) fn note_ready(&self, node: NodeId) {
        lock(&self.starting).remove(&node);
    }

    /// Call this when the recorded exits have become part of a run.
    pub(super) fn forget_recorded(&self) {
        lock(&self.recorded).clear();
    }

    fn may_exit(&self, node: NodeId) -> bool {
        lock(&self.after_disk_error).contains(&node)
    }
}

impl World<'_> {
    /// Returns whether a node's latest process exited on its own.
    pub(crate) fn has_died(&self, node: NodeId) -> bool {
        self.placement.try_exit(node).is_some_and(|exit| !exit.asked)
    }

    /// Allows a node's current process to exit at any later time because of a disk error. The watchdog then restarts
    /// it.
    pub(crate) fn allow_late_exit(&self, node: NodeId) {
        lock(&self.deaths.after_disk_error).insert(node);
    }

    /// Returns whether a node exited on its own and neither a fault nor a watchdog accounts for it. Such an exit is a
    /// finding, and there is no point in waiting for the node.
    pub(crate) fn has_crashed(&self, node: NodeId) -> bool {
        self.has_died(node)
            && !self.info.has_watchdog
            && !self.holds.is_excused(node)
            && !self.damages.has(node)
            && !self.deaths.may_exit(node)
    }

    /// Returns whether a node has exited and the watchdog is responsible for restarting it.
    pub(crate) fn needs_watchdog_restart(&self, node: NodeId) -> bool {
        let is_due_to_fault =
            self.holds.is_down(node) || self.holds.is_excused(node) || self.damages.has(node);
        (self.info.has_watchdog || self.deaths.may_exit(node)) && self.has_died(node) && !is_due_to_fault
    }

    /// Returns whether the system's service manager would restart a node after this exit.
    pub(crate) fn is_restart_expected(&self, death: &NodeDeath) -> bool {
        let stays_down = match &self.info.site {
            Site::Containers(project) => {
                death.how == ExitReason::Status(0) && project.restarts_only_on_failure(&death.node)
            }
            _ => false,
        };
        self.info.has_watchdog && !stays_down
    }

    /// Waits briefly and returns whether a node that has just become ready exits on its own.
    pub(crate) async fn dies_soon(&self, node: NodeId) -> bool {
        let begun = Instant::now();
        while !self.has_died(node) && begun.elapsed() < MIN_UPTIME {
            sleep(POLL_INTERVAL).await;
        }
        self.has_died(node)
    }

    /// Records the exit of a node's latest process, unless a fault explains it. After a disk fault, a normal exit or an
    /// abort is expected. A crash such as a segmentation fault is recorded even during a shutdown or a membership
    /// change.
    pub(crate) async fn note_death(&self, node: NodeId) {
        let Some(exit) = self.placement.try_exit(node) else { return };
        let signal = exit.signal.as_deref();
        let has_bad_disk = self.damages.has(node) || self.deaths.may_exit(node);
        let refuses_data = has_bad_disk && signal.is_none_or(|name| name == "SIGABRT");
        let is_explained = exit.asked || refuses_data || self.holds.is_excused(node);
        let is_crash =
            matches!(signal, Some("SIGSEGV" | "SIGILL" | "SIGFPE")) && !self.holds.allows_crash(node);
        // Classify each exit only once. The node may stay down after the fault that explained its exit has ended, and
        // the exit would then look unexpected.
        if !lock(&self.deaths.dead).insert(node) || is_explained && !is_crash {
            return;
        }
        tracing::warn!("{node} is down, but not because of a fault: it {exit}");
        let is_early = lock(&self.deaths.recorded).len() < MAX_LOG_TAILS;
        let log_tail = if is_early { self.log_tail(node).await } else { Vec::new() };
        let was_starting = lock(&self.deaths.starting).contains(&node);
        let death =
            NodeDeath { time: 0, node: node.to_string(), how: exit_reason(exit), log_tail, was_starting };
        lock(&self.deaths.recorded).push((Instant::now(), death));
    }

    /// Returns the node that the watchdog restarted most recently, and the times of all its exits.
    pub(super) fn last_restarted(&self) -> Option<(String, Vec<Instant>)> {
        let recorded = lock(&self.deaths.recorded);
        let (_, last) = recorded.iter().rfind(|(_, death)| self.is_restart_expected(death))?;
        let exits = recorded.iter().filter(|(_, death)| death.node == last.node);
        Some((last.node.clone(), exits.map(|(time, _)| *time).collect()))
    }

    /// Returns all unexpected exits so far, with times relative to `start`.
    pub(crate) async fn deaths(&self, start: Instant) -> Vec<NodeDeath> {
        for &node in &self.nodes {
            self.note_death(node).await;
        }
        let timed = |(at, death): &(Instant, NodeDeath)| NodeDeath {
            time: nanos(at.saturating_duration_since(start)),
            ..death.clone()
        };
        lock(&self.deaths.recorded).iter().map(timed).collect()
    }
}

fn exit_reason(exit: Exit) -> ExitReason {
    exit.signal.map(ExitReason::Signal).or(exit.code.map(ExitReason::Status)).unwrap_or_default()
}
