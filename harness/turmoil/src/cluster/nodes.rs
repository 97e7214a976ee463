//! Starts and stops nodes, and detects unexpected exits.

use ordalia::node::NodeId;
use ordalia_sim::TraceEventKind;
use ordalia_store::record::{ExitReason, NodeDeath};

use super::host::Host;
use super::{Cluster, ClusterError, Result};
use crate::sandbox::{Panic, take_panics};

impl Cluster<'_> {
    /// Starts a node, unless it runs or a fault keeps it down.
    pub(super) fn start(&mut self, node: NodeId) {
        let host = &self.hosts[node.index()];
        if host.killed_by.is_empty() && !host.shared.is_up.replace(true) {
            self.sim.bounce(node.to_string());
            self.log.trace(|| TraceEventKind::Up { node });
        }
    }

    /// Drops all tasks of a node, and with `loses_power` also what it has not synced. Returns whether it was running.
    pub(super) fn stop(&mut self, node: NodeId, loses_power: bool, why: &str) -> bool {
        let shared = &self.hosts[node.index()].shared;
        let was_up = shared.is_up.replace(false);
        let saved = shared.disk.get().map(|disk| (disk, disk.lock().clone()));
        if loses_power {
            // The evidence may be among the files that are lost.
            shared.bypass.inspect();
            self.sim.crash(node.to_string());
        }
        self.sim.bounce(node.to_string());
        // A killed process runs no destructors, so neither their file operations nor their panics count.
        if let Some((disk, state)) = saved {
            *disk.lock() = state;
        }
        take_panics();
        shared.ending.take();
        self.statuses.forget(node);
        if was_up {
            self.log.trace(|| TraceEventKind::Down { node, why: why.to_owned() });
        }
        was_up
    }

    /// Records and stops the nodes that have panicked or returned in the last step.
    pub(super) fn notice_deaths(&mut self) -> Result {
        // The first panic of a node is the cause of its others, and of its return.
        let mut panics = take_panics();
        panics.dedup_by_key(|panic| panic.runtime);
        for panic in panics.into_iter().rev() {
            self.blame_panic(panic)?;
        }
        let ended =
            Vec::from_iter(self.hosts.iter().filter_map(|host| Some((host.id, host.shared.ending.take()?))));
        for (node, how) in ended {
            let how = how.map_err(|why| ClusterError::Node(format!("{node} {why}")))?;
            if !self.log.has_load_begun {
                return Err(ClusterError::Node(format!("{node} exited before the test started: {how}")));
            }
            self.stop(node, false, &how.to_string());
            let death =
                NodeDeath { time: self.log.load_ns(), node: node.to_string(), how, ..NodeDeath::default() };
            self.log.run.info.deaths.push(death);
        }
        Ok(())
    }

    fn blame_panic(&self, panic: Panic) -> Result {
        if panic.is_of_simulator() {
            return Err(ClusterError::Node(format!("the simulator cannot run this service: it {panic}")));
        }
        let has_run = |host: &&Host| panic.runtime.is_some() && host.shared.runtime.get() == panic.runtime;
        let host = self
            .hosts
            .iter()
            .find(has_run)
            .ok_or_else(|| ClusterError::Client(format!("the client {panic}")))?;
        host.shared
            .ending
            .set(Some(Ok(ExitReason::Panic { location: panic.location, message: panic.message })));
        Ok(())
    }
}
