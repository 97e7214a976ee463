//! Names the faults for which a run has evidence that they caused a finding.
//!
//! Being close in time is no evidence, because a test spends much of its time under faults. A fault must have touched the
//! finding's value, the node that failed, or an operation that stalled. Many findings therefore have no suspect, and only shrinking
//! tells which faults they need.

mod data;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use ordalia_history::verdict::Finding;
use ordalia_history::{FaultEffect, FaultPhase, FaultWindow, Operation};
use ordalia_nemesis::{FaultRecord, Injection, Link, LinkChange};
use ordalia_node::NodeId;
use serde::Deserialize;

use crate::Trail;
use crate::coverage::{NO_FAILOVER, effects_shown};

/// A node that fails this soon after a fault has ended is still recovering from it.
const RECOVERY_NS: u64 = 1_000_000_000;

/// An operation has stalled if a fault covers this much of it.
const STALL_NS: u64 = 100_000_000;

/// The number of consecutive messages that one operation may plausibly wait for.
const MAX_MESSAGE_DELAYS: u64 = 16;

/// A run's faults, as candidate causes for a finding.
#[derive(Clone, Copy, Debug)]
pub struct SuspectFaults<'a> {
    /// When each fault was active, ordered by start time.
    pub windows: &'a [FaultWindow],
    /// What each fault did. Empty for a standalone history.
    pub records: &'a [FaultRecord],
    /// The size of the cluster.
    pub nodes: u16,
}

/// A fault, and the reason to suspect it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suspect<'a> {
    /// The fault.
    pub fault: &'a FaultWindow,
    /// What connects it with the finding.
    pub evidence: FaultEvidence,
}

/// What connects a fault with a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultEvidence {
    /// No node took over during this fault.
    PreventedFailover,
    /// It made a write or a sync of the value fail.
    FailedToStoreValue,
    /// It removed the value from a file, which left at most half of the nodes with a stored copy.
    DiscardedValue,
    /// It stopped all nodes that had the value, and none of them had written it to a file.
    StoppedHolders,
    /// It kept the value from at least half of the nodes.
    ConfinedValue,
    /// It kept the value from the node that later missed it.
    IsolatedReader,
    /// It discarded unsynced data on a majority of the nodes, after the value was last seen.
    DiscardedData,
    /// A read returned the value before it, and it is the only fault from then until the value was missed.
    FollowedLastRead,
    /// A node that it hit failed before it had recovered.
    HitFailedNode,
    /// An operation of the finding stalled during it, at a node that it affected.
    StalledOperation,
}

impl<'a> SuspectFaults<'a> {
    /// Returns the faults that the evidence points to, which may be none. `cited` contains the finding's operations.
    pub fn identify(
        &self,
        finding: &Finding,
        cited: &[&Operation],
        trail: Option<&Trail>,
    ) -> Vec<Suspect<'a>> {
        if finding.kind == NO_FAILOVER {
            let named = self.windows.iter().filter(|window| finding.faults.contains(&window.fault));
            return named
                .map(|fault| Suspect { fault, evidence: FaultEvidence::PreventedFailover })
                .collect();
        }
        let candidates = self.candidates(finding);
        if cited.is_empty() {
            return Vec::from_iter(of_failed_node(&candidates, finding));
        }
        let wrong =
            cited.iter().copied().find(|operation| Some(operation.invoke_index) == finding.facts.wrong);
        let of_data = trail.map(|trail| {
            data::Case { faults: *self, candidates: &candidates, finding, wrong, trail }.suspects()
        });
        match of_data {
            Some(suspects) if !suspects.is_empty() => suspects,
            _ => Vec::from_iter(self.of_stalled_operation(&candidates, cited)),
        }
    }

    /// Returns the faults that had an effect, and whose time fits a finding.
    pub fn candidates(&self, finding: &Finding) -> Vec<&'a FaultWindow> {
        self.with_effect(self.windows.iter().filter(|fault| finding.can_be_caused_by(fault)).collect())
    }

    /// Keeps the faults that count as tested. Without records, or for a fault that was never healed, the effect is not known.
    pub fn with_effect(&self, mut faults: Vec<&'a FaultWindow>) -> Vec<&'a FaultWindow> {
        let shown = effects_shown(self.records);
        faults.retain(|fault| {
            let is_unknown = || !self.records_of(fault).any(|record| record.phase == FaultPhase::Healed);
            shown.get(&fault.fault).copied().unwrap_or_else(is_unknown)
        });
        faults
    }

    fn records_of(&self, fault: &FaultWindow) -> impl Iterator<Item = &'a FaultRecord> {
        self.records.iter().filter(|record| record.fault == fault.fault)
    }

    fn injection_of(&self, fault: &FaultWindow) -> Option<Injection> {
        self.records_of(fault).find_map(|record| Injection::deserialize(&record.resolved).ok())
    }

    /// The links that a fault has changed. Empty for a fault of nodes.
    fn links_of(&self, fault: &FaultWindow) -> Vec<Link> {
        match self.injection_of(fault) {
            Some(Injection::Links { links, .. }) => links,
            _ => Vec::new(),
        }
    }

    /// Whether a fault hit a node, or its links to at least half of the cluster.
    fn affects(&self, fault: &FaultWindow, node: NodeId) -> bool {
        let links = self.links_of(fault);
        if links.is_empty() {
            return victims(fault).contains(&node);
        }
        let outgoing = links.iter().filter(|link| link.from == node).count();
        let incoming = links.iter().filter(|link| link.to == node).count();
        2 * outgoing.max(incoming) >= usize::from(self.nodes)
    }

    /// Whether a fault can explain why an operation took this long. A few milliseconds of latency cannot, and neither can a clock.
    fn can_stall(&self, fault: &FaultWindow, duration_ns: u64) -> bool {
        match self.injection_of(fault) {
            Some(Injection::Links { change: LinkChange::Delay { delay_ms, .. }, .. }) => {
                delay_ms.saturating_mul(1_000_000 * MAX_MESSAGE_DELAYS) >= duration_ns
            }
            _ => !fault.has(FaultEffect::MovesClock) && !fault.has(FaultEffect::DuplicatesMessages),
        }
    }

    /// The fault under which a cited operation has spent most of its time, if it is the only such fault.
    fn of_stalled_operation(
        &self,
        candidates: &[&'a FaultWindow],
        cited: &[&Operation],
    ) -> Option<Suspect<'a>> {
        let has_stalled = |fault: &FaultWindow, operation: &Operation| {
            let (Some(node), Some(completed_ns)) = (node_of(operation), operation.completed_ns) else {
                return false;
            };
            let covered_ns = completed_ns
                .min(fault.end_ns.unwrap_or(u64::MAX))
                .saturating_sub(operation.invoked_ns.max(fault.start_ns));
            let duration_ns = completed_ns.saturating_sub(operation.invoked_ns);
            let is_covered = covered_ns >= STALL_NS && covered_ns >= duration_ns / 2;
            is_covered && self.can_stall(fault, duration_ns) && self.affects(fault, node)
        };
        let stalling =
            candidates.iter().filter(|fault| cited.iter().any(|operation| has_stalled(fault, operation)));
        only(stalling.copied()).map(|fault| Suspect { fault, evidence: FaultEvidence::StalledOperation })
    }
}

/// The latest fault of the process or the disk of a node that has failed during it or just after it.
fn of_failed_node<'a>(candidates: &[&'a FaultWindow], finding: &Finding) -> Option<Suspect<'a>> {
    let time_ns = finding.time_ns()?;
    let fault = candidates.iter().rfind(|fault| {
        let disturbs_state = fault.has(FaultEffect::EndsProcess) || fault.has(FaultEffect::DisturbsDisk);
        let is_hit = fault.nodes.iter().any(|node| finding.facts.nodes.contains(node));
        disturbs_state && is_hit && fault.overlaps(time_ns.saturating_sub(RECOVERY_NS), time_ns)
    })?;
    Some(Suspect { fault, evidence: FaultEvidence::HitFailedNode })
}

/// The nodes that a fault targets.
fn victims(fault: &FaultWindow) -> BTreeSet<NodeId> {
    fault.nodes.iter().filter_map(|name| name.parse().ok()).collect()
}

fn node_of(operation: &Operation) -> Option<NodeId> {
    operation.node.as_deref()?.parse().ok()
}

/// The only item. `None` if there are several.
fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}
