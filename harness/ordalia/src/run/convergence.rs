//! Keeps restarts from hiding replicas that never catch up.
//!
//! If a claim allows stale reads, only the final reads show whether the replicas recovered the updates that they missed during
//! a partition. Many systems resend all of their data when a node starts, so a later restart would repair the damage before
//! anyone sees it. Such a test therefore runs its longest partition after all restarts.

use std::ops::Range;

use ordalia_generator::ReplicaAgreement;
use ordalia_history::FaultEffect;
use ordalia_nemesis::{Schedule, TimedFault};
use ordalia_store::plan::TestPlan;

use crate::catalog::WorkloadDescriptor;

/// Whether the final reads of a test wait for lagging replicas.
pub(super) fn is_awaited(workload: &WorkloadDescriptor, plan: &TestPlan) -> bool {
    let workload = workload.example();
    workload.is_eventually_consistent()
        || workload.agreement_under(plan.claim.as_deref(), &plan.options) != ReplicaAgreement::Ignored
}

/// Moves the longest partition that overlaps no restart to the end of the schedule, if a restart follows it. The length of the
/// schedule and of each gap stays the same.
pub(super) fn end_with_partition(schedule: &mut Schedule) {
    // Such faults depend on the ones before them.
    if schedule.faults.iter().any(|timed| timed.trigger.is_some() || timed.leader.is_some()) {
        return;
    }
    let Some(burst) = longest_partition(&schedule.faults) else { return };
    if !schedule.faults[burst.end..].iter().any(restarts) {
        return;
    }

    let end_ms = schedule.end_ms();
    let (moved, later) = schedule.faults[burst.start..].split_at_mut(burst.len());
    let advance_ms = later[0].at_ms - moved[0].at_ms;
    let delay_ms = end_ms - moved.iter().map(TimedFault::end_ms).max().unwrap_or(end_ms);
    // A wait belongs to the gap before a fault, and the two bursts exchange their gaps.
    std::mem::swap(&mut moved[0].wait, &mut later[0].wait);
    for timed in later {
        timed.at_ms -= advance_ms;
    }
    for timed in moved {
        timed.at_ms += delay_ms;
    }
    schedule.faults = Schedule::new(schedule.nodes, None, std::mem::take(&mut schedule.faults)).faults;
}

fn restarts(timed: &TimedFault) -> bool {
    timed.fault.effects().contains(&FaultEffect::EndsProcess)
}

/// Returns the positions of the burst without restarts that has the longest partition.
fn longest_partition(faults: &[TimedFault]) -> Option<Range<usize>> {
    let partition_ms = |burst: &Range<usize>| {
        let cuts = |timed: &&TimedFault| timed.fault.effects().contains(&FaultEffect::CutsLinks);
        faults[burst.clone()].iter().filter(cuts).map(|timed| timed.for_ms).max()
    };
    let candidates = bursts(faults).into_iter().filter(|burst| !faults[burst.clone()].iter().any(restarts));
    candidates.filter(|burst| partition_ms(burst).is_some()).max_by_key(partition_ms)
}

/// Splits the faults into bursts, which are groups of faults that overlap in time.
fn bursts(faults: &[TimedFault]) -> Vec<Range<usize>> {
    let mut bursts: Vec<Range<usize>> = Vec::new();
    let mut end_ms = 0;
    for (position, timed) in faults.iter().enumerate() {
        match bursts.last_mut() {
            Some(burst) if timed.at_ms <= end_ms => burst.end += 1,
            _ => bursts.push(position..position + 1),
        }
        end_ms = end_ms.max(timed.end_ms());
    }
    bursts
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Fault, Kill, Targets};
    use ordalia_node::NodeId;

    use super::*;

    /// Reorders faults that are given as a kind, a start and a length.
    fn reordered(faults: &[(&str, u64, u64)]) -> Vec<(String, u64, u64)> {
        let nodes = vec![NodeId::new(1)];
        let timed = |&(kind, at_ms, for_ms): &(&str, u64, u64)| match kind {
            "kill" => TimedFault::new(at_ms, for_ms, Kill { targets: Targets::Nodes(nodes.clone()) }),
            _ => TimedFault::new(at_ms, for_ms, Fault::cut(&nodes, 3)),
        };
        let mut schedule = Schedule::new(3, Some(1), faults.iter().map(timed).collect());
        end_with_partition(&mut schedule);
        schedule
            .faults
            .iter()
            .map(|timed| (timed.fault.name().to_owned(), timed.at_ms, timed.for_ms))
            .collect()
    }

    fn owned(faults: &[(&str, u64, u64)]) -> Vec<(String, u64, u64)> {
        faults.iter().map(|&(kind, at_ms, for_ms)| (kind.to_owned(), at_ms, for_ms)).collect()
    }

    #[test]
    fn the_longest_partition_moves_behind_the_last_restart() {
        let before = [("partition", 10, 30), ("partition", 50, 5), ("kill", 70, 10)];
        assert_eq!(
            reordered(&before),
            owned(&[("partition", 10, 5), ("kill", 30, 10), ("partition", 50, 30)])
        );
    }

    #[test]
    fn a_partition_that_no_restart_follows_stays() {
        let faults = [("kill", 10, 10), ("partition", 30, 30), ("partition", 70, 5)];
        assert_eq!(reordered(&faults), owned(&faults));
    }

    #[test]
    fn overlapping_faults_are_not_separated() {
        let faults = [("partition", 10, 30), ("kill", 20, 5), ("kill", 70, 10)];
        assert_eq!(reordered(&faults), owned(&faults));
    }
}
