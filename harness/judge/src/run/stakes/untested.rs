//! What a run says nothing about.

use std::collections::BTreeSet;

use ordalia_history::{FaultEffect, FaultWindow};
use ordalia_nemesis::FaultKind;
use ordalia_node::{Group, NodeId};
use ordalia_store::plan::{Failover, span};
use ordalia_store::record::RunInfo;

use super::{LeaderChange, Stakes, Writes, lacks_failover, removed_nodes, removes_leader};
use crate::run::recorded::Replayed;

/// The common effects of faults, each with its name in the list.
const COMMON_EFFECTS: [(FaultEffect, &str); 7] = [
    (FaultEffect::EndsProcess, "crashes"),
    (FaultEffect::CutsLinks, "partitions"),
    (FaultEffect::Pauses, "pauses"),
    (FaultEffect::DelaysMessages, "slow links"),
    (FaultEffect::LosesUnsyncedData, "power losses"),
    (FaultEffect::DisturbsDisk, "disk faults"),
    (FaultEffect::MovesClock, "wrong clocks"),
];
/// More nodes than this are counted instead of named.
const MAX_NAMED_NODES: usize = 4;
/// A new leader may be seen so long after the end of the fault that has caused its election.
const ELECTION_LAG_NS: u64 = 1_000_000_000;

/// Lists what was not tested, each in a few words. `windows` are the faults that had something at stake.
pub(super) fn list(
    run: &Replayed<'_>,
    stakes: &Stakes,
    windows: &[&FaultWindow],
    failovers: &[LeaderChange],
    writes: &Writes,
) -> Vec<String> {
    let info = run.info;
    let mut phrases = match stakes.failovers {
        _ if lacks_failover(info) && info.nodes > 1 => {
            vec!["a failover, because failover-time is none".to_owned()]
        }
        Some(0) => vec!["a failover".to_owned()],
        Some(_) => missing_failovers(run, windows, failovers),
        None => unproven_failovers(run, windows, writes),
    };
    for group in info.groups.iter().filter(|group| !stakes.roles.contains(&group.name)) {
        phrases.push(format!("the role {} alone", group.name));
    }
    for timeout in info.plan.timeouts.iter().flatten() {
        if timeout.as_nanos() >= u128::from(stakes.longest_ns) {
            phrases.push(format!("a fault that outlasts the timeout of {}", span::text(*timeout)));
        }
    }
    for (effect, name) in COMMON_EFFECTS {
        let is_possible = info.nodes > 1 || !FaultEffect::OF_LINKS.contains(&effect);
        if is_possible && !windows.iter().any(|window| window.has(effect)) {
            phrases.push(name.to_owned());
        }
    }
    // A calibration chooses large values if the system can have them.
    if info.plan.failover_time.is_some() && info.plan.value_size.is_none() && preload_bytes(info) == 0 {
        phrases.push("large values".to_owned());
    }
    phrases
}

/// The size of the data that was written before the load.
pub(super) fn preload_bytes(info: &RunInfo) -> u64 {
    if info.preload_error.is_some() || info.simulated {
        return 0;
    }
    info.plan.preload.map_or(0, |preload| preload.0)
}

/// The groups whose leader was never replaced, and the kinds of fault that were aimed at a leader and never replaced one.
fn missing_failovers(
    run: &Replayed<'_>,
    windows: &[&FaultWindow],
    failovers: &[LeaderChange],
) -> Vec<String> {
    let mut phrases = Vec::new();
    for set in Group::replica_sets(&run.info.groups).iter().filter(|set| set.elects && set.nodes.len() > 1) {
        if !failovers.iter().any(|failover| set.nodes.contains(&failover.leader)) {
            phrases.push(format!("a failover of {}", set.name));
        }
    }

    let has_caused_one = |window: &FaultWindow| {
        let span_ns = window.start_ns..window.end_ns.unwrap_or(u64::MAX).saturating_add(ELECTION_LAG_NS);
        failovers.iter().any(|failover| span_ns.contains(&failover.time_ns))
    };
    let aimed = run.schedule.faults.iter().filter(|timed| removes_leader(timed));
    for kind in BTreeSet::from_iter(aimed.map(|timed| timed.fault.name())) {
        if !windows.iter().any(|window| window.kind == kind && has_caused_one(window)) {
            phrases.push(format!("a failover by {kind}"));
        }
    }
    phrases
}

/// If the target does not say which node leads, a failover is certain only when each node has been away for long enough,
/// and the other nodes have taken writes without it.
fn unproven_failovers(run: &Replayed<'_>, windows: &[&FaultWindow], writes: &Writes) -> Vec<String> {
    let info = run.info;
    let serving =
        if info.groups.is_empty() { NodeId::all(info.nodes) } else { Group::for_clients(&info.groups) };
    if serving.len() < 2 {
        return Vec::new();
    }
    let Some(failover) = info.plan.failover_time.and_then(Failover::time) else {
        return Vec::new();
    };

    let mut phrases = Vec::new();
    for kind in [FaultKind::Partition, FaultKind::Kill] {
        let of_kind = Vec::from_iter(windows.iter().filter(|window| window.kind == kind.name()));
        let mut spared = serving.clone();
        for window in &of_kind {
            let end_ns = window.end_ns.unwrap_or(u64::MAX).min(writes.load_end_ns);
            let length_ns = end_ns.saturating_sub(window.start_ns);
            let removed = removed_nodes(run, window.fault);
            // Only a majority can go on without the others.
            let leaves_majority = removed.len() == 1 || 2 * removed.len() < serving.len();
            if u128::from(length_ns) <= failover.as_nanos() || !leaves_majority {
                continue;
            }
            // A write that is acknowledged early in the fault may have been committed before the fault.
            let second_half_ns = window.start_ns.midpoint(end_ns)..end_ns;
            for node in removed {
                if writes.has_any_within(second_half_ns.clone(), node) {
                    spared.retain(|other| *other != node);
                }
            }
        }
        if of_kind.is_empty() || spared.is_empty() {
            continue;
        }
        let names = match spared.len() {
            count if count > MAX_NAMED_NODES => format!("one of {count} nodes"),
            _ => Vec::from_iter(spared.iter().map(NodeId::to_string)).join(" or "),
        };
        phrases.push(format!("a failover by {kind}, if {names} leads"));
    }
    phrases
}
