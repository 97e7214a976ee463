//! Converts a schedule to a script.

use std::collections::BTreeSet;

use ordalia_history::FaultPhase;
use ordalia_node::{NodeGroup, NodeId};

use super::{ScriptStep, StepStart, plain_mode};
use crate::fault::links::both_ways;
use crate::{
    Fault, FaultRecord, Link, PartitionShape, Role, RoundPart, Schedule, Targets, TimedFault,
    UnsyncedDataLoss, WaitCondition,
};

impl Schedule {
    /// Returns steps that produce the same faults in a cluster with these groups, using roles instead of
    /// nodes and links where possible.
    ///
    /// Every trigger in a script is required to fire. So if a run's `records` show that a round's trigger never fired,
    /// the step for that round uses the observed duration instead of the trigger.
    pub fn to_steps(&self, groups: &[NodeGroup], records: &[FaultRecord]) -> Vec<ScriptStep> {
        let mut steps = Vec::new();
        let mut previous_ms = 0;
        let mut end_ms = 0;
        for (timed, continues_series) in self.in_script_order() {
            // Use the schedule's assumed leader only for the first step, because any fault may change the leader.
            let leader = if steps.is_empty() && timed.round.is_none() { self.leader } else { None };
            let mut step = describe(&timed, groups, leader, self.nodes);
            if let Some(played_ms) = length_without_event(&timed, records) {
                step.until = None;
                step.for_ms = Some(played_ms);
            }
            if continues_series {
                // Omit `for` if the fault simply ends with its round, or if it is a crash with the default duration of
                // 1 ms.
                if timed.round == Some(RoundPart::Same)
                    && (timed.for_ms == 1 || !timed.fault.kind().crashes())
                {
                    step.for_ms = None;
                }
            } else if timed.at_ms < end_ms {
                step.begin = StepStart::WithPrevious;
                step.after_ms = timed.at_ms.saturating_sub(previous_ms);
            } else {
                let waits_for_recovery =
                    matches!(timed.wait, Some(WaitCondition::Recovery { .. })) && !steps.is_empty();
                step.begin =
                    if waits_for_recovery { StepStart::AfterRecovery } else { StepStart::AfterEarlier };
                step.after_ms = timed.at_ms - end_ms;
            }
            previous_ms = timed.at_ms;
            end_ms = end_ms.max(timed.end_ms());
            steps.push(step);
        }
        steps
    }

    /// Orders the faults so that each series of rounds is contiguous. The flag is true for every fault in a series
    /// except the first. A fault that no longer belongs to a series, for example after shrinking, becomes an ordinary
    /// fault.
    fn in_script_order(&self) -> Vec<(TimedFault, bool)> {
        let all_series = self.series();
        let mut faults = Vec::new();
        for (position, timed) in self.faults.iter().enumerate() {
            match all_series.iter().find(|series| series.faults().any(|member| member == position)) {
                None => faults.push((TimedFault { round: None, requests: 0, ..timed.clone() }, false)),
                Some(series) if series.faults().next() == Some(position) => {
                    faults.extend(
                        series.faults().map(|member| (self.faults[member].clone(), member != position)),
                    );
                }
                Some(_) => {}
            }
        }
        faults
    }
}

/// If a round's trigger never fired, returns how long the round lasted, in milliseconds.
fn length_without_event(timed: &TimedFault, records: &[FaultRecord]) -> Option<u64> {
    let record = |phase| records.iter().find(|record| record.fault == timed.id && record.phase == phase);
    let start = record(FaultPhase::Start)?;
    let heal = record(FaultPhase::Heal)?;
    let has_missed = timed.round.is_some() && heal.evidence.trigger_fired() == Some(false);
    has_missed.then(|| heal.time.saturating_sub(start.time).div_ceil(1_000_000).max(1))
}

/// Converts a fault to a step, leaving the start time unset.
fn describe(
    timed: &TimedFault,
    groups: &[NodeGroup],
    leader: Option<NodeId>,
    cluster_size: u16,
) -> ScriptStep {
    let mut step = ScriptStep {
        fault: timed.fault.evidence_name().to_owned(),
        round: timed.round,
        leader: timed.round.and(timed.leader),
        requests: timed.requests,
        for_ms: Some(timed.for_ms),
        on: timed.trigger.clone().map(|trigger| (trigger, timed.trigger_delay_ms)),
        on_node: timed.trigger_node,
        until: timed.until.clone(),
        settings: timed.fault.to_json_fields(),
        ..ScriptStep::default()
    };
    step.settings.remove("kind");
    step.settings.remove("name");
    match &timed.fault {
        Fault::Partition(partition) if partition.mode == plain_mode(timed.round) => {
            _ = step.settings.remove("mode")
        }
        Fault::PowerLoss(loss) if loss.loses == UnsyncedDataLoss::Everything => {
            _ = step.settings.remove("loses")
        }
        _ => {}
    }

    // Name the affected nodes as briefly as possible. If there is no short form, keep `targets` or `links` in the
    // settings.
    let nodes = match timed.fault.targets() {
        Some(Targets::Nodes(nodes)) => Some(nodes.clone()),
        Some(Targets::Role(_)) => None,
        None => cut_off_side(timed.fault.links(), cluster_size),
    };
    let can_follow_leader = timed.fault.targets().is_some() || matches!(timed.fault, Fault::Partition(_));
    let is_at_leader = can_follow_leader && leader.is_some_and(|leader| nodes == Some(vec![leader]));
    if timed.fault.role() == Some(Role::Leader) {
        step.fault += &timed.group.as_ref().map_or_else(String::new, |group| format!(":{group}"));
        step.fault += ":leader";
    } else if is_at_leader {
        step.fault += ":leader";
    } else if let Some(nodes) = nodes {
        match groups.iter().find(|group| groups.len() > 1 && group.nodes == nodes) {
            Some(group) => step.fault += &format!(":{}", group.name),
            None => step.nodes = nodes,
        }
    } else {
        return step;
    }
    for member in ["targets", "links", "hub"] {
        step.settings.remove(member);
    }
    // Keep `shape` only for a partition around the leader, where it determines which other nodes are on the leader's
    // side.
    let has_own_shape = matches!(&timed.fault, Fault::Partition(own) if own.shape != PartitionShape::Leader);
    if !has_own_shape || timed.fault.role().is_none() {
        step.settings.remove("shape");
    }
    step
}

/// If the links split the cluster cleanly in two, returns the smaller side.
fn cut_off_side(links: &[Link], cluster_size: u16) -> Option<Vec<NodeId>> {
    let sender = links.first()?.from;
    let is_receiver = |node: &NodeId| links.contains(&Link { from: sender, to: *node });
    let (receivers, senders): (Vec<NodeId>, Vec<NodeId>) =
        NodeId::all(cluster_size).into_iter().partition(is_receiver);
    if BTreeSet::from_iter(both_ways(&senders, &receivers)) != BTreeSet::from_iter(links.iter().copied()) {
        return None;
    }
    Some(if receivers.len() < senders.len() { receivers } else { senders })
}
