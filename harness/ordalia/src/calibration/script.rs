//! The faults of a calibration.

use std::time::Duration;

use ordalia_nemesis::{
    Begin, FaultKind, MAX_SUSPECTS, Pace, Schedule, ScriptStep, Subject, TimedFault, Until, Wait,
};
use ordalia_node::{Group, NodeId};
use ordalia_store::plan::span;

use crate::Failure;
use crate::run::{RealTest, real_scope};

/// The load before the first fault, in which the rate is measured.
pub(super) const CALM_MS: u64 = 2_000;
/// The load between a recovery and the next fault.
const GAP_MS: u64 = 500;
/// How long a node stays down if only its recovery is measured.
const BLINK_MS: u64 = 200;

/// Makes the schedule for the cluster of a test, with faults that its target claims to tolerate. No wait takes much longer than
/// `limit`. Unless the system `may_fail_over`, only its recovery is measured.
pub(super) fn schedule(test: &RealTest, may_fail_over: bool, limit: Duration) -> Result<Schedule, Failure> {
    let plan = &test.settings().plan;
    let nodes = test.settings().schedule.nodes;
    let groups = test.target().layout().groups(nodes);
    let scope = real_scope(test.target(), nodes, plan);
    let is_possible = |kind: &FaultKind| scope.claimed.contains(kind) && !(plan.direct && kind.is_of_links());

    // A system notices a closed connection at once, but silence only after its timeout. Both are measured.
    let kill = Some(FaultKind::Kill).filter(is_possible);
    let silence = [FaultKind::Partition, FaultKind::Pause].into_iter().find(is_possible);
    let limit_ms = span::in_ms(limit);
    let until = |trigger: &str, fault: String, nodes: Vec<NodeId>| ScriptStep {
        // The watcher gives up before this time, so that the later steps do not wait in vain too.
        for_ms: Some(4 * limit_ms),
        until: Some(Until { trigger: trigger.to_owned(), node: None, delay_ms: 0 }),
        ..step(fault, nodes)
    };

    let mut steps = Vec::new();
    let electing = Group::electing(&groups);
    let serving = Group::for_clients(&groups);
    if !may_fail_over && serving.len() > 1 {
        steps.extend(kill.map(|kind| step(kind.to_string(), serving.clone())));
    } else if electing.len() > 1 {
        for kind in kill.into_iter().chain(silence) {
            steps.push(until(TimedFault::NEW_LEADER, format!("{kind}:leader"), Vec::new()));
        }
    } else if serving.len() > 1 {
        steps.extend(kill.map(|kind| until(TimedFault::SERVED, kind.to_string(), vec![serving[0]])));
        // Either of two nodes may be the follower now. The restarts come before the cut, because only a later fault waits until
        // each node has rejoined.
        if nodes == 2 {
            for &node in &serving {
                steps.extend(kill.map(|kind| step(kind.to_string(), vec![node])));
            }
        }
        // Of two nodes, a cut does not say which one is away.
        let suspects = if nodes == 2 { 1 } else { MAX_SUSPECTS };
        for &node in serving.iter().take(suspects) {
            steps.extend(silence.map(|kind| until(TimedFault::SERVED, kind.to_string(), vec![node])));
            // A follower may need longer to rejoin than a leader. This node was just replaced, so it is a follower, unless
            // it always takes the lead back. In that case, the first node was a follower when it was killed.
            if node == serving[1] {
                steps.extend(kill.map(|kind| step(kind.to_string(), vec![node])));
            }
        }
    }
    let other_electing = if may_fail_over { Group::with_other_leaders(&groups) } else { Vec::new() };
    for group in other_electing {
        for kind in kill.into_iter().chain(silence) {
            steps.push(until(TimedFault::NEW_LEADER, format!("{kind}:{}:leader", group.name), Vec::new()));
        }
    }
    // The restart of each other role may take longer than a failover.
    for group in groups.iter().filter(|group| !group.takes_clients || serving.len() == 1) {
        steps.extend(kill.map(|kind| step(kind.to_string(), group.nodes.clone())));
    }

    if let Some(first) = steps.first_mut() {
        first.after_ms = CALM_MS;
    }
    let subject = Subject { groups, ..Subject::new(nodes) };
    let mut schedule =
        Schedule::from_steps(&steps, &subject, &[], &Pace::default(), 0).map_err(anyhow::Error::from)?;
    for timed in &mut schedule.faults {
        timed.wait = Some(Wait::Recovery { limit_ms });
    }
    schedule.tail_ms = Some(if steps.is_empty() { CALM_MS } else { 1 });
    Ok(schedule)
}

fn step(fault: String, nodes: Vec<NodeId>) -> ScriptStep {
    ScriptStep {
        fault,
        nodes,
        begin: Begin::AfterRecovery,
        after_ms: GAP_MS,
        for_ms: Some(BLINK_MS),
        ..ScriptStep::default()
    }
}
