//! Keeps a schedule within the number of crashes and Byzantine nodes that a target tolerates.

use std::collections::BTreeSet;

use ordalia_node::{CrashLimit, FailureMode, NodeId, SystemAssumptions};

use crate::{FaultKind, Schedule, Targets, TimedFault};

impl FaultKind {
    /// Returns true if this kind may terminate processes.
    pub(crate) fn crashes(self) -> bool {
        self.info().hazards.contains(&FailureMode::Restart)
    }
}

impl Schedule {
    /// Returns a fault that exceeds the assumed number of crashed or Byzantine nodes, if any.
    pub(crate) fn exceeds(&self, assumes: &SystemAssumptions) -> Option<&TimedFault> {
        let mut byzantine = self.faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Byzantine);
        let has_too_many =
            nodes_hit(byzantine.clone()) > usize::from(assumes.byzantine_nodes.count(self.nodes));
        if has_too_many {
            return byzantine.next_back();
        }
        self.first_over(assumes.crash_limit()?)
    }

    /// Removes the faults that take a node down permanently.
    #[must_use]
    pub fn without_lasting(mut self) -> Self {
        self.faults.retain(|timed| !timed.fault.is_lasting());
        Self { request: self.request, ..Self::new(self.nodes, self.seed, self.faults) }
    }

    /// Returns the first fault that leaves more nodes down or unrepaired than the limit allows.
    fn first_over(&self, limit: CrashLimit) -> Option<&TimedFault> {
        let mut faults = self.faults.iter().enumerate();
        faults.find(|(at, fault)| is_over(&self.faults[..*at], fault, limit)).map(|(_, fault)| fault)
    }

    /// Brings the schedule within the limit by removing nodes from faults, or dropping faults entirely.
    pub(crate) fn limited(self, limit: CrashLimit) -> Self {
        let mut kept: Vec<TimedFault> = Vec::new();
        for mut fault in self.faults {
            while is_over(&kept, &fault, limit) && remove_one_target(&mut fault) {}
            if !is_over(&kept, &fault, limit) {
                kept.push(fault);
            }
        }
        Self { request: self.request, ..Self::new(self.nodes, self.seed, kept) }
    }
}

/// Returns true if `fault`, combined with the `earlier` faults, exceeds the limit.
fn is_over(earlier: &[TimedFault], fault: &TimedFault, limit: CrashLimit) -> bool {
    let is_recent = |other: &&TimedFault| other.end_ms().saturating_add(limit.repair_ms) > fault.at_ms;
    let recent = earlier.iter().filter(is_recent).chain([fault]).filter(|timed| timed.fault.kind().crashes());
    fault.fault.kind().crashes() && nodes_hit(recent) > usize::from(limit.nodes)
}

/// Counts the distinct nodes that these faults target. A role could resolve to any node, so each fault that targets a
/// role counts as an additional node.
fn nodes_hit<'a>(faults: impl Iterator<Item = &'a TimedFault>) -> usize {
    let mut named = BTreeSet::<NodeId>::new();
    let mut roles = 0;
    for targets in faults.filter_map(|timed| timed.fault.targets()) {
        match targets {
            Targets::Nodes(nodes) => named.extend(nodes),
            Targets::Role(_) => roles += 1,
        }
    }
    named.len() + roles
}

/// Removes one node from a fault's targets, if it lists more than one. Returns whether a node was removed.
fn remove_one_target(fault: &mut TimedFault) -> bool {
    // Use the start time as a pseudo-random index, so that different faults lose different nodes.
    let choice = fault.at_ms as usize;
    let Some(Targets::Nodes(nodes)) = fault.fault.targets_mut() else { return false };
    let has_several = nodes.len() > 1;
    if has_several {
        nodes.remove(choice % nodes.len());
    }
    has_several
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FaultSelection, Kill, generate};

    const LIMIT: CrashLimit = CrashLimit { nodes: 1, repair_ms: 1_000 };

    #[test]
    fn crash_counts_against_the_limit_until_repaired() {
        let kill = |at_ms, node| {
            TimedFault::new(at_ms, 100, Kill { targets: Targets::Nodes(vec![NodeId::new(node)]) })
        };
        let is_over = |second| Schedule::new(3, None, vec![kill(0, 1), second]).first_over(LIMIT).is_some();
        assert!(is_over(kill(1_099, 2)));
        assert!(!is_over(kill(1_100, 2)));
        assert!(!is_over(kill(500, 1)));
    }

    #[test]
    fn generated_schedules_are_trimmed_to_the_limit() {
        for seed in 0..20 {
            let generated = generate(seed, 5, 30_000, &FaultSelection::default());
            assert!(generated.first_over(LIMIT).is_some());
            let limited = generated.limited(LIMIT);
            assert!(limited.first_over(LIMIT).is_none() && limited.check().is_ok());
            assert!(limited.faults.iter().any(|timed| timed.fault.kind() == FaultKind::Kill));
        }
    }
}
