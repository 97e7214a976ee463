//! The faults of a calibration.

use std::time::Duration;

use ordalia_nemesis::{
    ClusterUnderTest, FaultKind, HealTrigger, MAX_SUSPECTS, Schedule, ScriptStep, StepError, StepStart,
    SystemTiming, TimedFault, WaitCondition,
};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_store::plan::span;

use super::requested::{RequestedFaults, Victims, cluster};

/// The load before the first fault, in which the rate is measured.
pub(super) const CALM_MS: u64 = 2_000;
/// The load between a recovery and the next fault, or the end of the load.
pub(super) const GAP_MS: u64 = 500;
/// How long a node stays down if only its recovery is measured.
const BLINK_MS: u64 = 200;
/// The number of restarts at an acknowledgement, and the time from the start of the wait for one until the restart.
const ACKNOWLEDGED_RESTARTS: usize = 6;
const ACKNOWLEDGED_MS: u64 = 400;

/// The kinds that close a node's connections, which its peers notice at once.
const KILLS: [FaultKind; 2] = [FaultKind::Kill, FaultKind::PowerLoss];
/// The kinds that silence a node, which its peers notice only after a timeout.
const SILENCES: [FaultKind; 2] = [FaultKind::Partition, FaultKind::Pause];
/// The ways to remove a leader. A paused leader may be missed later than one that is cut off, and the slowest cause counts.
const REMOVALS: [&[FaultKind]; 3] = [&KILLS, &[FaultKind::Partition], &[FaultKind::Pause]];

/// The longest waits of a calibration.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    pub failover: Duration,
    pub recovery: Duration,
}

/// What the faults of a calibration measure. The first write, the rate and the preload require no faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Goal {
    /// Failovers, and the recoveries that follow them.
    Failover,
    /// Only recoveries from restarts.
    Recovery,
    /// Both times are declared, so no faults are injected.
    Nothing,
}

/// Builds the schedule of a calibration from the requested faults. If it `is_randomized`, it also looks for the cheapest bugs.
pub(super) fn schedule(
    groups: &[NodeGroup],
    requested: &RequestedFaults,
    goal: Goal,
    limits: Limits,
    is_randomized: bool,
) -> Result<Schedule, StepError> {
    let mut script = Steps { requested, failover_limit_ms: span::in_ms(limits.failover), steps: Vec::new() };
    let cluster = cluster(groups);
    if goal == Goal::Failover {
        script.force_failovers(groups);
    }
    if goal != Goal::Nothing {
        // The restart of a role may take longer than a failover, which only shows how the serving nodes recover.
        let has_failed_over = goal == Goal::Failover && NodeGroup::for_clients(groups).len() != 1;
        for group in groups.iter().filter(|group| !(group.takes_clients && has_failed_over)) {
            if !group.takes_clients {
                script.restart(&group.nodes);
                continue;
            }
            // The other replicas stay up, as they do during a failover. At least one of two nodes is a follower.
            for node in group.nodes.iter().take(2) {
                script.restart(&[*node]);
            }
        }
        if script.steps.is_empty() {
            script.restart(&cluster);
        }
    }

    let mut steps = script.steps;
    // Without replicas, one kill right after an acknowledgement can lose the write, and it needs no timing.
    if let Some(restart) = steps.first().filter(|_| is_randomized && !NodeGroup::is_replicated(groups)) {
        let on = Some((TimedFault::ACKNOWLEDGED.to_owned(), 0));
        let step = ScriptStep { on, for_ms: Some(ACKNOWLEDGED_MS), after_ms: BLINK_MS, ..restart.clone() };
        steps.extend(std::iter::repeat_n(step, ACKNOWLEDGED_RESTARTS));
    }
    if let Some(first) = steps.first_mut() {
        first.after_ms = CALM_MS;
    }
    let under_test =
        ClusterUnderTest { groups: groups.to_vec(), ..ClusterUnderTest::new(cluster.len() as u16) };
    let mut schedule = Schedule::from_steps(&steps, &under_test, &[], &SystemTiming::default(), 0)?;
    for timed in &mut schedule.faults {
        // The runner ends the calibration at its limit, before the fault would begin regardless.
        timed.wait =
            Some(WaitCondition::Recovery { limit_ms: span::in_ms(limits.recovery.saturating_mul(2)) });
    }
    schedule.tail_ms = Some(if steps.is_empty() { CALM_MS } else { GAP_MS });
    Ok(schedule)
}

/// The steps of a calibration. A step whose fault was not requested is left out.
struct Steps<'a> {
    requested: &'a RequestedFaults,
    failover_limit_ms: u64,
    steps: Vec<ScriptStep>,
}

impl Steps<'_> {
    /// Removes each leader, or each node that could be one.
    fn force_failovers(&mut self, groups: &[NodeGroup]) {
        let electing = NodeGroup::electing(groups);
        let serving = NodeGroup::for_clients(groups);
        if electing.len() > 1 {
            self.remove_main_leader(&electing, NodeGroup::with_other_leaders(groups).is_empty());
        } else if serving.len() > 1 {
            self.remove_in_turn(&serving, cluster(groups).len());
        }
        for group in NodeGroup::with_other_leaders(groups) {
            self.remove_leader(&format!("{}:leader", group.name), &group.nodes, &REMOVALS);
        }
    }

    /// Kills these nodes for a moment, or only the first one if they may not be down together.
    fn restart(&mut self, nodes: &[NodeId]) {
        for nodes in [nodes, &nodes[..nodes.len().min(1)]] {
            if let Some(kind) = self.requested.first_of(&KILLS, Victims::Nodes(nodes))
                && !nodes.is_empty()
            {
                self.steps.push(step(kind.to_string(), nodes));
                return;
            }
        }
    }

    /// Removes the main leader. A successor may claim leadership long before it serves, so one fault lasts until another node
    /// serves. That shows nothing unless the leader `is_sole`, because the leaders of other shards serve at once.
    fn remove_main_leader(&mut self, electing: &[NodeId], is_sole: bool) {
        let mut removals = &REMOVALS[..];
        // After a kill, no client waits for the old leader, which would add its timeout to the measurement.
        let kinds = [KILLS, SILENCES].concat();
        if is_sole && let Some(kind) = self.requested.first_of(&kinds, Victims::Leader(electing)) {
            self.push_until(TimedFault::SERVED, step(format!("{kind}:leader"), &[]));
            // An election after a silence is the slower one, so a second kill would add nothing.
            if self.requested.first_of(&SILENCES, Victims::Leader(electing)).is_some() {
                removals = &REMOVALS[1..];
            }
        }
        self.remove_leader("leader", electing, removals);
    }

    /// Removes the leader of `electing` in each of these ways, until it has a successor. `role` names it in a fault.
    fn remove_leader(&mut self, role: &str, electing: &[NodeId], removals: &[&[FaultKind]]) {
        for kinds in removals {
            if let Some(kind) = self.requested.first_of(kinds, Victims::Leader(electing)) {
                self.push_until(TimedFault::NEW_LEADER, step(format!("{kind}:{role}"), &[]));
            }
        }
    }

    /// Removes one node until another one serves. Returns false if no such fault was requested.
    fn remove(&mut self, kinds: &[FaultKind], node: NodeId) -> bool {
        let Some(kind) = self.requested.first_of(kinds, Victims::Nodes(&[node])) else { return false };
        self.push_until(TimedFault::SERVED, step(kind.to_string(), &[node]));
        true
    }

    /// Removes the nodes of a system without a known leader in turn, because any of them may be the leader.
    fn remove_in_turn(&mut self, serving: &[NodeId], cluster_size: usize) {
        self.remove(&KILLS, serving[0]);
        // Either of two nodes may be the follower now. The other one is killed next, because a follower that has just restarted
        // may need longer to take over.
        if let [first, second] = *serving
            && cluster_size == 2
        {
            self.restart(&[first]);
            self.remove(&KILLS, second);
        }
        // A partition of two nodes does not say which of them is away.
        let suspects = if cluster_size == 2 { 1 } else { MAX_SUSPECTS };
        for &node in serving.iter().take(suspects) {
            if !self.remove(&SILENCES, node) && node != serving[0] {
                self.remove(&KILLS, node);
            } else if node == serving[1] {
                // A follower may need longer to rejoin than a leader. This node was just replaced, so it is a follower, unless
                // it always takes the lead back. In that case, the first node was a follower when it was killed.
                self.restart(&[node]);
            }
        }
    }

    fn push_until(&mut self, trigger: &str, step: ScriptStep) {
        self.steps.push(ScriptStep {
            for_ms: Some(self.failover_limit_ms),
            until: Some(HealTrigger::new(trigger)),
            ..step
        });
    }
}

fn step(fault: String, nodes: &[NodeId]) -> ScriptStep {
    ScriptStep {
        fault,
        nodes: nodes.to_vec(),
        begin: StepStart::AfterRecovery,
        after_ms: GAP_MS,
        for_ms: Some(BLINK_MS),
        ..ScriptStep::default()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{AllowedFaults, FaultSelection};

    use super::*;

    /// A database of three nodes with a leader, and the cache n4.
    fn groups() -> Vec<NodeGroup> {
        let database =
            NodeGroup { takes_clients: true, elects: true, ..NodeGroup::new("db", NodeId::all(3)) };
        vec![database, NodeGroup::new("cache", vec![NodeId::new(4)])]
    }

    fn labels(groups: &[NodeGroup], requested: &RequestedFaults) -> Vec<String> {
        let limits = Limits { failover: Duration::from_secs(1), recovery: Duration::from_secs(1) };
        let schedule = schedule(groups, requested, Goal::Failover, limits, false).unwrap();
        schedule.faults.iter().map(|timed| timed.fault.label(None)).collect()
    }

    fn for_list(faults: &str, is_exact: bool) -> Vec<String> {
        let selection =
            FaultSelection::parse_for(faults, &AllowedFaults::everything().with_groups(groups())).unwrap();
        labels(&groups(), &RequestedFaults::from_selection(&selection, &groups(), is_exact))
    }

    #[test]
    fn only_requested_kinds_are_injected() {
        assert_eq!(for_list("kill,partition", false), ["kill leader", "partition leader", "kill n4"]);
        assert_eq!(for_list("pause", false), ["pause leader", "pause leader"]);
        assert!(for_list("client-cut,delay", false).is_empty());
    }

    #[test]
    fn the_leader_is_removed_until_it_is_replaced_and_until_another_node_serves() {
        let limits = Limits { failover: Duration::from_secs(1), recovery: Duration::from_secs(1) };
        let requested =
            RequestedFaults::from_selection(&FaultSelection::parse("kill:leader").unwrap(), &groups(), false);
        let faults = schedule(&groups(), &requested, Goal::Failover, limits, false).unwrap().faults;
        let triggers = Vec::from_iter(faults.into_iter().filter_map(|timed| Some(timed.until?.trigger)));
        assert_eq!(triggers, [TimedFault::SERVED, TimedFault::NEW_LEADER]);
    }

    #[test]
    fn a_search_also_kills_a_single_node_at_acknowledgements() {
        let limits = Limits { failover: Duration::from_secs(1), recovery: Duration::from_secs(1) };
        let triggered = |nodes, is_randomized| {
            let groups = NodeGroup::all_leaderless(nodes);
            let requested =
                RequestedFaults::from_selection(&FaultSelection::parse("kill").unwrap(), &groups, false);
            let faults = schedule(&groups, &requested, Goal::Failover, limits, is_randomized).unwrap().faults;
            faults.iter().filter(|timed| timed.trigger.is_some()).count()
        };
        assert_eq!(
            [triggered(1, true), triggered(1, false), triggered(3, true)],
            [ACKNOWLEDGED_RESTARTS, 0, 0]
        );
    }

    #[test]
    fn only_requested_roles_are_hit() {
        assert_eq!(for_list("kill:cache", true), ["kill n4"]);
        assert_eq!(for_list("kill:leader", true), ["kill leader", "kill leader"]);
    }

    #[test]
    fn a_kill_of_all_nodes_allows_no_failover() {
        assert_eq!(for_list("kill:all", false), ["kill n1 n2 n3 n4"]);
    }

    #[test]
    fn a_running_system_gets_no_other_shape_of_partition() {
        assert_eq!(for_list("partition:halves", false), ["partition leader", "partition leader"]);
        assert!(for_list("partition:halves", true).is_empty());
    }

    #[test]
    fn a_script_allows_only_its_own_nodes_of_a_running_system() {
        let groups = NodeGroup::all_leaderless(3);
        let steps = [step("kill".to_owned(), &[NodeId::new(3)])];
        let cluster = ClusterUnderTest { groups: groups.clone(), ..ClusterUnderTest::new(3) };
        let script = Schedule::from_steps(&steps, &cluster, &[], &SystemTiming::default(), 0).unwrap();
        assert_eq!(labels(&groups, &RequestedFaults::from_script(&script, &groups, true)), ["kill n3"]);
    }
}
