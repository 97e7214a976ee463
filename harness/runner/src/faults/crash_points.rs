//! Crash faults for unmodified programs. The supervisor stops a node at a crash point, and this injector
//! kills it there.
//!
//! The node is restarted immediately, as a service manager would do, so that its peers still have work in
//! progress.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use ordalia_nemesis::{CrashPoint, CrashPointHit, EvidenceItem, Outcome, UnsyncedDataLoss};
use ordalia_node::NodeId;
use ordalia_supervisor::{CrashCountdown, CrashPointFilter, Operation, SyscallFault};
use tokio::time::sleep;

use super::processes::{Processes, without_proof};
use super::supervised;
use crate::placement::{MachineRequest, MachineResponse};
use crate::world::World;

/// How often to check whether a node has stopped at its crash point.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// If a node never reached an infrequent file operation during the fault, any crash point is accepted instead. This is
/// how long to wait for one, once the node is ready.
const FALLBACK_TIMEOUT: Duration = Duration::from_secs(1);

/// The state of an active crash fault.
#[derive(Default)]
struct ArmedCrash {
    /// The nodes that have not yet reached a crash point.
    waiting: Vec<NodeId>,
    /// Whether nodes that are still waiting when the fault ends should crash at any point that they reach.
    takes_any_point: bool,
    loses: Option<UnsyncedDataLoss>,
    outcomes: Vec<Outcome>,
}

/// Injects crashes at crash points.
pub(super) struct CrashPoints<'a> {
    world: &'a World<'a>,
    /// The active faults, keyed by fault number. Never borrowed across an `await`.
    armed: RefCell<BTreeMap<u64, ArmedCrash>>,
}

impl<'a> CrashPoints<'a> {
    pub(super) fn new(world: &'a World<'a>) -> Self {
        Self { world, armed: RefCell::default() }
    }

    /// Tells the supervisors where to stop their nodes.
    pub(super) async fn begin(
        &self,
        fault: u64,
        nodes: &[NodeId],
        point: Option<CrashPoint>,
        skip: u64,
        loses: Option<UnsyncedDataLoss>,
    ) -> Outcome {
        let armed = ArmedCrash {
            waiting: nodes.to_vec(),
            takes_any_point: point.is_none(),
            loses,
            outcomes: Vec::new(),
        };
        self.armed.borrow_mut().insert(fault, armed);
        let points = match point {
            None | Some(CrashPoint::Rare) => CrashPointFilter::Rare,
            Some(CrashPoint::Send) => CrashPointFilter::AfterSend,
            Some(CrashPoint::Truncate) => CrashPointFilter::From(Operation::Truncate),
            Some(CrashPoint::Rename) => CrashPointFilter::From(Operation::Rename),
            Some(CrashPoint::Unlink) => CrashPointFilter::From(Operation::Unlink),
            Some(CrashPoint::Fsync) => CrashPointFilter::From(Operation::Fsync),
        };
        supervised::begin(self.world, fault, nodes, SyscallFault::Stop(CrashCountdown { points, skip })).await
    }

    fn waiting(&self, fault: u64) -> Vec<NodeId> {
        self.armed.borrow().get(&fault).map(|armed| armed.waiting.clone()).unwrap_or_default()
    }

    /// Returns a node that this fault has stopped at a crash point, if any.
    async fn stopped(&self, fault: u64) -> Option<CrashPointHit> {
        for node in self.waiting(fault) {
            if let Ok(MachineResponse::Effect(effect)) =
                self.world.placement.send_request(node, MachineRequest::Observe(fault)).await
                && effect.point.is_some()
            {
                return Some(CrashPointHit { node, point: effect.point });
            }
        }
        None
    }

    /// Waits until this fault stops a node, or returns `None` if no nodes are pending. Cancel safe.
    pub(super) async fn next_stopped(&self, fault: u64) -> Option<CrashPointHit> {
        while !self.waiting(fault).is_empty() {
            if let Some(reached) = self.stopped(fault).await {
                return Some(reached);
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }

    /// Like [`Self::next_stopped`], but times out shortly after the nodes are ready. The timer waits for readiness
    /// because a starting node may not reach a crash point for a long time.
    async fn next_stopped_or_timeout(&self, fault: u64) -> Option<CrashPointHit> {
        let expired = async {
            // Ignore errors here: a failed start is reported by the fault that started the node.
            join_all(self.waiting(fault).into_iter().map(|node| self.world.wait_ready(node))).await;
            sleep(FALLBACK_TIMEOUT).await;
        };
        tokio::select! {
            biased;
            reached = self.next_stopped(fault) => reached,
            () = expired => None,
        }
    }

    /// Kills a stopped node and restarts it. Does not wait for readiness, which may depend on a peer that has since
    /// stopped at a crash point too.
    pub(super) async fn crash(&self, fault: u64, reached: &CrashPointHit) {
        let node = reached.node;
        let processes = Processes::new(self.world);
        let loses = self.armed.borrow().get(&fault).and_then(|armed| armed.loses);
        let killed = match loses {
            Some(_) => supervised::kill_silently(&processes, fault, &[node]).await,
            None => processes.kill(fault, &[node]).await,
        };
        let crashed = Outcome::observed(true, EvidenceItem::CrashPoint(reached.clone()));
        let mut outcomes = vec![crashed, without_proof(killed)];
        if let Some(loses) = loses {
            let names = supervised::loses_names(None, &self.world.info.data);
            outcomes.push(
                supervised::lose(self.world, fault, node, (loses, names))
                    .await
                    .unwrap_or_else(|failure| failure),
            );
        }
        outcomes.extend(supervised::send_request(self.world, node, MachineRequest::End(fault)).await.err());
        outcomes.push(processes.start(fault, node).await);

        if let Some(armed) = self.armed.borrow_mut().get_mut(&fault) {
            armed.waiting.retain(|other| *other != node);
            armed.outcomes.extend(outcomes);
        }
    }

    /// Ends a fault, and waits until its crashed nodes are ready.
    pub(super) async fn end(&self, fault: u64, nodes: &[NodeId]) -> Outcome {
        while let Some(reached) = self.stopped(fault).await {
            self.crash(fault, &reached).await;
        }
        let mut outcomes = Vec::new();
        if self.armed.borrow().get(&fault).is_some_and(|armed| armed.takes_any_point) {
            // Vary `skip` with the fault number, so that successive faults crash at each step of a typical append in
            // turn: write, sync and send.
            let anywhere =
                SyscallFault::Stop(CrashCountdown { points: CrashPointFilter::All, skip: fault % 3 });
            outcomes.push(supervised::begin(self.world, fault, &self.waiting(fault), anywhere).await);
            while let Some(reached) = self.next_stopped_or_timeout(fault).await {
                self.crash(fault, &reached).await;
            }
        }

        let armed = self.armed.borrow_mut().remove(&fault).unwrap_or_default();
        outcomes.extend(armed.outcomes);
        for &node in &armed.waiting {
            outcomes
                .extend(supervised::send_request(self.world, node, MachineRequest::End(fault)).await.err());
            outcomes.push(Outcome::observed(
                false,
                EvidenceItem::CrashPoint(CrashPointHit { node, point: None }),
            ));
        }
        let crashed = nodes.iter().filter(|node| !armed.waiting.contains(node));
        for ready in join_all(crashed.map(|node| self.world.wait_ready(*node))).await {
            outcomes
                .push(Outcome { error: ready.err().map(|error| error.to_string()), ..Outcome::default() });
        }
        Outcome::gather(outcomes)
    }
}
