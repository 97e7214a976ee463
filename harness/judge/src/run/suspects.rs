//! Ranks the faults that can have caused a finding.
//!
//! A violation is often observed long after its cause. So the ranking starts from the write that was missed or lost, and prefers
//! the faults that affected its data. The result is only a suspicion.

use std::collections::BTreeSet;

use ordalia_history::verdict::{Finding, LinearizabilityFailure};
use ordalia_history::{FaultEffect, FaultPhase, FaultWindow, Operation};
use ordalia_nemesis::{FaultRecord, Injection};
use ordalia_node::NodeId;
use serde::Deserialize;

use super::discarded::PowerLoss;
use crate::coverage::{NO_FAILOVER, effects_shown};

/// A power loss is an unlikely cause if another one has discarded this many times as much of the data at risk.
const NEGLIGIBLE_RATIO: u64 = 10;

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

impl<'a> SuspectFaults<'a> {
    /// Returns the faults that could have caused a finding, most likely first. `cited` contains the finding's
    /// operations.
    pub fn rank(&self, finding: &Finding, cited: &[&Operation]) -> Vec<&'a FaultWindow> {
        // A failed failover already names its fault.
        if finding.kind == NO_FAILOVER {
            return self.windows.iter().filter(|window| finding.faults.contains(&window.fault)).collect();
        }
        let mut faults = Vec::from_iter(self.windows.iter().filter(|fault| finding.can_be_caused_by(fault)));
        faults = self.with_effect(faults);

        let is_wrong = |operation: &&&Operation| Some(operation.invoke_index) == finding.facts.wrong;
        let write = cited
            .iter()
            .filter(|operation| !is_wrong(operation))
            .max_by_key(|operation| operation.invoked_ns);
        let Some((wrong, write)) = cited.iter().find(is_wrong).zip(write) else {
            let time_ns = finding.time_ns().unwrap_or(u64::MAX);
            faults.sort_by_cached_key(|fault| {
                let is_involved = finding.facts.nodes.iter().any(|node| self.affects(fault, Some(node)));
                (is_mild(fault), !is_involved, since_last_change_ns(fault, time_ns))
            });
            return faults;
        };

        if finding.kind == LinearizabilityFailure::STALE_READ {
            // The reader's node has missed the write.
            faults.sort_by_cached_key(|fault| {
                (is_mild(fault), !self.affects(fault, wrong.node.as_deref()), distance(fault, write))
            });
        } else {
            // Any node may have held the only copy, because the client's node may have forwarded the write.
            let negligible = self.negligible_power_losses(&faults, write);
            faults.sort_by_cached_key(|fault| {
                let is_involved = self.affects(fault, write.node.as_deref());
                // A node that was already down had nothing of the write to lose.
                let was_down =
                    fault.has(FaultEffect::KeepsDown) && self.injected_ns(fault) < write.invoked_ns;
                (
                    is_mild(fault),
                    was_down || negligible.contains(&fault.fault),
                    distance(fault, write),
                    !is_involved,
                )
            });
        }
        faults
    }

    fn records_of(&self, fault: &FaultWindow) -> impl Iterator<Item = &'a FaultRecord> {
        self.records.iter().filter(|record| record.fault == fault.fault)
    }

    /// The time by which the fault had taken effect.
    fn injected_ns(&self, fault: &FaultWindow) -> u64 {
        let started = self.records_of(fault).find(|record| record.phase == FaultPhase::Started);
        started.map_or(fault.start_ns, |record| record.time)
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

    /// Whether the fault hit a node, or its links to at least half of the cluster.
    fn affects(&self, fault: &FaultWindow, node: Option<&str>) -> bool {
        let Some(name) = node else { return false };
        let injection =
            self.records_of(fault).find_map(|record| Injection::deserialize(&record.resolved).ok());
        let (Some(Injection::Links { links, .. }), Ok(node)) = (injection, name.parse::<NodeId>()) else {
            return fault.nodes.iter().any(|hit| hit == name);
        };
        let outgoing = links.iter().filter(|link| link.from == node).count();
        let incoming = links.iter().filter(|link| link.to == node).count();
        2 * outgoing.max(incoming) >= usize::from(self.nodes)
    }

    /// The power losses that have discarded little of what existed at the time of the write. Only a node's first power loss after
    /// the write counts, because what survives that one is durable.
    fn negligible_power_losses(&self, faults: &[&FaultWindow], write: &Operation) -> BTreeSet<u64> {
        let mut hit_nodes = BTreeSet::new();
        let mut discarded = Vec::new();
        for fault in faults.iter().filter(|fault| fault.overlaps(write.invoked_ns, u64::MAX)) {
            let losses = PowerLoss::all(self.records_of(fault));
            let firsts = losses.iter().filter(|loss| hit_nodes.insert(loss.node));
            let bytes = firsts.map(|loss| loss.lost.bytes).max().unwrap_or(0);
            // An undone rename can take any amount of data with it.
            if !losses.is_empty() && losses.iter().all(|loss| loss.lost.names == 0) {
                discarded.push((fault.fault, bytes));
            }
        }
        let most = discarded.iter().map(|(_, bytes)| *bytes).max().unwrap_or(0);
        discarded.retain(|(_, bytes)| bytes.saturating_mul(NEGLIGIBLE_RATIO) < most);
        discarded.into_iter().map(|(fault, _)| fault).collect()
    }
}

/// Whether a fault leaves all nodes and links working. Such faults are often only the background of a test.
fn is_mild(fault: &FaultWindow) -> bool {
    use FaultEffect::{DelaysMessages, DuplicatesMessages, Lingers, ReordersMessages};
    matches!(
        fault.effects[..],
        [DelaysMessages | DuplicatesMessages | ReordersMessages] | [DelaysMessages, Lingers]
    )
}

/// Orders the faults during a write first, then the later ones, and then the earlier ones, each by their distance in nanoseconds.
fn distance(fault: &FaultWindow, write: &Operation) -> (bool, u64) {
    match fault.end_ns {
        Some(end_ns) if end_ns < write.invoked_ns => (true, write.invoked_ns - end_ns),
        _ => (false, fault.start_ns.saturating_sub(write.completed_ns.unwrap_or(write.invoked_ns))),
    }
}

/// The time since the fault was healed, or else since it began.
fn since_last_change_ns(fault: &FaultWindow, time_ns: u64) -> u64 {
    match fault.end_ns {
        Some(end_ns) if end_ns <= time_ns => time_ns - end_ns,
        // A node that cannot restart fails just before its fault counts as healed.
        _ if fault.has(FaultEffect::EndsProcess) => 0,
        _ => time_ns.saturating_sub(fault.start_ns),
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::{Outcome, Process, Value};
    use serde_json::json;

    use super::*;

    fn operation(node: &str, time: u64) -> Operation {
        Operation {
            process: Process::Client(0),
            f: "write".into(),
            key: None,
            input: Value::Null,
            output: Value::Null,
            outcome: Outcome::Ok,
            error: None,
            node: Some(node.into()),
            invoked_ns: time,
            intended_ns: None,
            completed_ns: Some(time + 1),
            invoke_index: time,
            complete_index: Some(time + 1),
        }
    }

    /// The position of the prime suspect among power losses that follow each other, between a write at n1 and a read at n2. Each
    /// has its node and the bytes that it discarded.
    fn suspect(kind: &str, losses: &[(&str, u64)]) -> u64 {
        suspect_of_write_at(0, kind, losses).unwrap()
    }

    /// The power losses last from 10 to 15 ns, from 20 to 25 ns, and so on.
    fn suspect_of_write_at(write_ns: u64, kind: &str, losses: &[(&str, u64)]) -> Option<u64> {
        let mut windows = Vec::new();
        let mut records = Vec::new();
        for (fault, (node, bytes)) in (0..).zip(losses) {
            let start_ns = 10 * fault + 10;
            let both = json!({"fault": fault, "kind": "power-loss", "label": "", "nodes": [node], "start_ns": start_ns,
                "end_ns": start_ns + 5, "time": start_ns, "phase": "started",
                "evidence": [{"node": node, "lost": {"bytes": bytes, "names": 0}}]});
            let effects = vec![FaultEffect::EndsProcess, FaultEffect::KeepsDown];
            windows.push(FaultWindow { effects, ..FaultWindow::deserialize(&both).unwrap() });
            records.push(FaultRecord::deserialize(&both).unwrap());
        }
        let mut finding = Finding::violation("linearizable", kind, "");
        let cited = [&operation("n1", write_ns), &operation("n2", write_ns + 100)];
        for operation in cited {
            finding.facts.add_operation(operation);
        }
        finding.facts.wrong = Some(write_ns + 100);
        let suspects = SuspectFaults { windows: &windows, records: &records, nodes: 3 };
        suspects.rank(&finding, &cited).first().map(|suspect| suspect.fault)
    }

    #[test]
    fn a_lost_write_is_attributed_to_the_next_fault() {
        assert_eq!(suspect(LinearizabilityFailure::LOST_WRITE, &[("n3", 500), ("n2", 900)]), 0);
    }

    #[test]
    fn a_fault_without_an_effect_is_no_suspect() {
        let both = json!({"fault": 0, "kind": "client-cut", "label": "", "nodes": ["n1"], "start_ns": 1, "end_ns": 2,
            "time": 2, "phase": "healed"});
        let windows = [FaultWindow::deserialize(&both).unwrap()];
        let suspects = |effective| {
            let records = [FaultRecord { effective, ..FaultRecord::deserialize(&both).unwrap() }];
            SuspectFaults { windows: &windows, records: &records, nodes: 1 }
                .rank(&Finding::violation("lock", "held", ""), &[])
                .len()
        };
        assert_eq!([suspects(Some(true)), suspects(None)], [1, 0]);
    }

    #[test]
    fn a_failure_of_the_first_start_precedes_every_fault() {
        assert_eq!(suspect_of_write_at(0, Finding::FIRST_START, &[("n1", 500)]), None);
    }

    #[test]
    fn a_power_loss_that_discarded_far_more_is_preferred() {
        assert_eq!(suspect(LinearizabilityFailure::LOST_WRITE, &[("n1", 270), ("n3", 122_589)]), 1);
    }

    #[test]
    fn the_second_power_loss_of_a_node_cannot_have_discarded_the_write() {
        assert_eq!(suspect(LinearizabilityFailure::LOST_WRITE, &[("n1", 270), ("n1", 122_589)]), 0);
    }

    #[test]
    fn a_stale_read_is_attributed_to_a_fault_of_its_node() {
        assert_eq!(suspect(LinearizabilityFailure::STALE_READ, &[("n3", 0), ("n2", 0), ("n1", 0)]), 1);
    }

    #[test]
    fn a_node_that_was_down_during_the_write_has_not_lost_it() {
        assert_eq!(
            suspect_of_write_at(12, LinearizabilityFailure::LOST_WRITE, &[("n3", 500), ("n2", 500)]),
            Some(1)
        );
    }
}
