//! Process faults: kill and restart, pause and resume.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use ordalia_history::verdict::text::many;
use ordalia_node::NodeId;
use tokio::time::timeout;

use crate::placement::{PlacementError, StopEvidence};
use crate::target::BoxedFuture;
use crate::world::World;
use crate::world::holds::Hold;
use ordalia_nemesis::{EvidenceItem, Outcome};

/// How long to wait for a restarted node while the same fault still keeps some of its peers down.
const WAIT_WITHOUT_PEERS: Duration = Duration::from_secs(5);

/// Injects process faults.
pub(super) struct Processes<'a> {
    pub(super) world: &'a World<'a>,
}

impl<'a> Processes<'a> {
    pub(super) fn new(world: &'a World<'a>) -> Self {
        Self { world }
    }

    /// Kills the nodes, except those that another fault has killed already.
    pub(super) async fn kill(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let kills = nodes.iter().map(|node| self.take_down(fault, *node, self.world.placement.kill(*node)));
        Outcome::gather(join_all(kills).await)
    }

    /// Asks a node to shut down, and kills it after the grace period. It then stays down, as after [`Self::kill`].
    pub(super) async fn stop(&self, fault: u64, node: NodeId, grace: Duration) -> Outcome {
        self.take_down(fault, node, self.world.placement.stop(node, grace)).await
    }

    async fn take_down(
        &self,
        fault: u64,
        node: NodeId,
        signal: BoxedFuture<'_, Result<StopEvidence, PlacementError>>,
    ) -> Outcome {
        if !self.hold(node, |holds| add_holder(&mut holds.killed_by, fault)) {
            return superseded(node, "already killed by another fault");
        }
        // A kill ends any pause. Forget the pausing faults, so that a later pause signals the new process.
        self.hold(node, |holds| holds.paused_by.clear());
        self.world.note_death(node).await;
        let stopped = signal.await.inspect(|_| self.world.stopped.begin(node));
        self.world.refresh_port(node);
        done(node, stopped.map(EvidenceItem::Stop))
    }

    /// Starts the nodes that no other fault keeps down, and waits until they respond.
    pub(super) async fn restart(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        Outcome::gather(join_all(nodes.iter().map(|node| self.restart_one(fault, *node, false))).await)
    }

    /// Like [`Self::restart`], but for a fault that may restart its nodes one at a time. The last call waits until all
    /// of them are ready.
    pub(super) async fn restart_in_turn(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let is_held = |node: &NodeId| self.hold(*node, |holds| holds.killed_by.contains(&fault));
        let has_more = self.world.nodes.iter().filter(|node| !nodes.contains(node)).any(is_held);
        let mut outcomes = join_all(nodes.iter().map(|node| self.restart_one(fault, *node, has_more))).await;
        if has_more {
            return Outcome::gather(outcomes);
        }

        for &node in &self.world.nodes {
            if self.hold(node, |holds| holds.awaited_by.remove(&fault)) {
                outcomes.push(self.await_with_peers(fault, node).await);
            }
        }
        Outcome::gather(outcomes)
    }

    /// Waits for a node that could not become ready without its peers. If it exited in the meantime, starts it again.
    async fn await_with_peers(&self, fault: u64, node: NodeId) -> Outcome {
        let mut ready = self.world.wait_ready(node).await;
        if self.world.has_died(node) && !self.world.holds.is_down(node) {
            ready = match self.world.start_node(node).await {
                Ok(_) => self.world.wait_ready(node).await,
                Err(error) => Err(error.into()),
            };
        }
        self.world.holds.end_excuse(fault, &[node]);
        Outcome { error: ready.err().map(|error| error.to_string()), ..Outcome::default() }
    }

    /// Restarts a node and waits until it is ready. `has_more` means that the fault is still keeping other nodes down.
    /// The wait is then brief, because this node may need those peers in order to become ready.
    async fn restart_one(&self, fault: u64, node: NodeId, has_more: bool) -> Outcome {
        let mut outcome = self.start(fault, node).await;
        if self.world.holds.is_down(node) {
            return outcome;
        }
        if has_more {
            self.world.holds.excuse(fault, &[node]);
            match timeout(WAIT_WITHOUT_PEERS, self.world.wait_ready(node)).await {
                Ok(Ok(())) => self.world.holds.end_excuse(fault, &[node]),
                _ => self.hold(node, |holds| _ = holds.awaited_by.insert(fault)),
            }
            return outcome;
        }
        let error = self.world.wait_ready(node).await.err().map(|error| error.to_string());
        // If the node survived its kill, keep that error, because it explains the failure to start.
        if outcome.effective.is_none() {
            outcome.error = error.or(outcome.error);
        }
        outcome
    }

    /// Starts a node unless another fault keeps it down.
    pub(super) async fn start(&self, fault: u64, node: NodeId) -> Outcome {
        if !self.hold(node, |holds| remove_holder(&mut holds.killed_by, fault)) {
            return superseded(node, "kept down by another fault");
        }
        let responses = self.world.end_stop(node).await;
        if responses > 0 {
            self.world.stopped.note_survivor(node);
        }
        if self.world.holds.is_down(node) {
            return ended(node, "killed", responses, superseded(node, "kept down by another fault"));
        }
        ended(
            node,
            "killed",
            responses,
            done(node, self.world.start_node(node).await.map(EvidenceItem::Start)),
        )
    }

    /// Restarts the nodes, first killing any that are still running.
    pub(super) async fn restart_now(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let killed = self.kill(fault, nodes).await;
        let failure = (killed.effective == Some(false)).then_some(killed);
        Outcome::gather(failure.into_iter().chain([self.restart(fault, nodes).await]).collect())
    }

    /// Pauses the nodes, except those that another fault has already killed or paused.
    pub(super) async fn pause(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let pauses = nodes.iter().map(|node| async move {
            let is_down = self.hold(*node, |holds| !holds.killed_by.is_empty());
            if is_down {
                return superseded(*node, "down because of another fault");
            }
            if !self.hold(*node, |holds| add_holder(&mut holds.paused_by, fault)) {
                return superseded(*node, "already paused by another fault");
            }
            let paused = self.world.placement.pause(*node).await;
            done(*node, paused.inspect(|_| self.world.stopped.begin(*node)).map(EvidenceItem::Pause))
        });
        Outcome::gather(join_all(pauses).await)
    }

    /// Resumes the nodes that no other fault keeps paused.
    pub(super) async fn resume(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        let resumes = nodes.iter().map(|node| async move {
            if !self.hold(*node, |holds| remove_holder(&mut holds.paused_by, fault)) {
                return superseded(*node, "not held by this fault alone");
            }
            let responses = self.world.end_stop(*node).await;
            match self.world.placement.resume(*node).await {
                // The process exited on its own.
                Err(PlacementError::NotRunning { .. }) => superseded(*node, "is down"),
                outcome => ended(*node, "paused", responses, done(*node, outcome.map(EvidenceItem::Pause))),
            }
        });
        Outcome::gather(join_all(resumes).await)
    }

    fn hold<T>(&self, node: NodeId, change: impl FnOnce(&mut Hold) -> T) -> T {
        self.world.holds.change(node, change)
    }
}

/// Adds a fault to the holders, and returns whether it is the only one.
fn add_holder(holders: &mut BTreeSet<u64>, fault: u64) -> bool {
    holders.insert(fault);
    holders.len() == 1
}

/// Removes a fault from the holders, and returns whether it was the last one.
fn remove_holder(holders: &mut BTreeSet<u64>, fault: u64) -> bool {
    holders.remove(&fault) && holders.is_empty()
}

/// Returns the outcome for a node that was skipped because of another fault. This fault's effect is unknown.
pub(super) fn superseded(node: NodeId, why: &str) -> Outcome {
    Outcome::observed(false, EvidenceItem::Skipped { node, left_alone: why.to_owned() })
}

/// Adapts the outcome of a kill that is only one step of a larger fault. A successful kill does not prove that the
/// larger fault took effect.
pub(super) fn without_proof(killed: Outcome) -> Outcome {
    Outcome { effective: killed.effective.filter(|is| !is), ..killed }
}

/// Returns the outcome for the end of a kill or pause. Whether the fault took effect was recorded at its start, so this
/// overrides that only if the node responded to requests (`answers`) while it should have been stopped.
fn ended(node: NodeId, state: &str, answers: u64, effect: Outcome) -> Outcome {
    if answers == 0 {
        return Outcome { effective: None, ..effect };
    }
    let error = format!(
        "{node} responded to {} while its processes were {state}; its command may be a wrapper around \
         a server that runs elsewhere",
        many(answers, "request")
    );
    Outcome {
        effective: Some(false),
        evidence: EvidenceItem::Responded { node, answered: answers }.into(),
        error: Some(error),
    }
}

/// Converts the result of a process operation into an outcome.
fn done(node: NodeId, outcome: Result<EvidenceItem, PlacementError>) -> Outcome {
    match outcome {
        Ok(evidence) => Outcome::observed(true, evidence),
        // The process had already exited, so the fault does not apply. The exit is judged separately.
        Err(error @ PlacementError::NotRunning { .. }) => {
            Outcome { error: Some(error.to_string()), ..superseded(node, "is down") }
        }
        Err(error) => Outcome::failed(&error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_first_holder_acquires_and_last_holder_releases() {
        let mut holders = BTreeSet::new();
        assert!(add_holder(&mut holders, 1) && !add_holder(&mut holders, 2));
        assert!(!remove_holder(&mut holders, 1) && remove_holder(&mut holders, 2));
        assert!(!remove_holder(&mut holders, 2));
    }
}
