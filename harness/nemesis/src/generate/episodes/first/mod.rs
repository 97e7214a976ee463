//! Generates the episodes that measure a system's timing. Each has one fault, and waits for the recovery from the one before.
//!
//! They cannot rely on any timing, so a failover ends at an event, and every other fault is brief. They take their actions from
//! the table of the test's own faults. Any other fault could destroy data that the user has not put at risk.

mod implied;
#[cfg(test)]
mod tests;

use ordalia_node::{NodeGroup, NodeId};

use super::{Action, implied_actions, listed_actions};
use crate::generate::agenda::{self, Removal};
use crate::generate::rng::Rng;
use crate::moves::{SingleFaults, Span};
use crate::schedule::request::MAX_SUSPECTS;
use crate::{
    ClusterUnderTest, CutMode, Fault, FaultSelection, HealTrigger, NodeSelection, Outage, Role, Schedule,
    Targets, TimedFault, UnsyncedDataLoss, WaitCondition,
};

/// How long a node stays down if only its recovery is measured.
const BLINK_MS: u64 = 200;
/// The number of restarts at an acknowledgement, and the time from the start of the wait for one until the restart.
const ACKNOWLEDGED_RESTARTS: usize = 6;
const ACKNOWLEDGED_MS: u64 = 400;

/// The times that only faults can measure, and that are still unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnknownTimes {
    /// Failovers, and the recoveries that follow them.
    Failover,
    /// Only recoveries from restarts.
    Recovery,
    /// Both times are declared, so no faults are injected.
    Nothing,
}

/// The settings of the episodes that measure a system's timing.
#[derive(Clone, Copy, Debug)]
pub struct FirstEpisodes<'a> {
    /// The groups of the cluster's nodes.
    pub groups: &'a [NodeGroup],
    /// What the episodes measure.
    pub unknown: UnknownTimes,
    /// The longest wait for a failover, in milliseconds.
    pub failover_limit_ms: u64,
    /// The longest wait for a recovery, in milliseconds.
    pub recovery_limit_ms: u64,
    /// True for a system that Ordalia did not start. It gets only the exact variants and nodes that were requested.
    pub is_exact: bool,
    /// Whether the episodes also look for the cheapest bugs.
    pub is_randomized: bool,
}

impl FirstEpisodes<'_> {
    /// The load before the first fault, in which the rate is measured, in milliseconds.
    pub const CALM_MS: u64 = 2_000;
    /// The load between a recovery and the next fault, or the end of the load, in milliseconds.
    pub const GAP_MS: u64 = 500;

    /// Generates the episodes for a test with a list of faults.
    pub fn for_selection(&self, selection: &FaultSelection) -> Schedule {
        if self.is_exact {
            return self.generate(selection, None);
        }
        self.generate(&implied::with_single_nodes(selection), None)
    }

    /// Generates the episodes for a test with a script.
    pub fn for_script(&self, script: &Schedule) -> Schedule {
        let selection = implied::with_single_nodes(&implied::selection_of(script, self.groups));
        self.generate(&selection, self.is_exact.then_some(script))
    }

    fn generate(&self, selection: &FaultSelection, script: Option<&Schedule>) -> Schedule {
        let cluster = ClusterUnderTest { groups: self.groups.to_vec(), ..ClusterUnderTest::new(0) };
        let singles = SingleFaults::new(&cluster, selection, Rng::new(0, 0));
        let actions = [listed_actions(singles.table()), implied_actions(&cluster, selection)].concat();
        let mut generator =
            Generator { settings: self, cluster: &cluster, script, singles, actions, faults: Vec::new() };
        if self.unknown == UnknownTimes::Failover {
            generator.force_failovers();
        }
        if self.unknown != UnknownTimes::Nothing {
            generator.restart_roles();
        }
        if self.is_randomized && !NodeGroup::is_replicated(self.groups) {
            generator.restart_at_acknowledgements();
        }

        // Until here, each fault's start is the length of the gap before it.
        let mut faults = generator.faults;
        let mut end_ms = Self::CALM_MS - Self::GAP_MS;
        for timed in &mut faults {
            timed.at_ms += end_ms;
            end_ms = timed.end_ms();
            // The runner ends the test at the limit, before the fault would begin regardless.
            timed.wait = Some(WaitCondition::Recovery { limit_ms: self.recovery_limit_ms.saturating_mul(2) });
        }
        let tail_ms = Some(if faults.is_empty() { Self::CALM_MS } else { Self::GAP_MS });
        Schedule { tail_ms, ..Schedule::new(cluster.size(), None, faults) }
    }
}

struct Generator<'a> {
    settings: &'a FirstEpisodes<'a>,
    cluster: &'a ClusterUnderTest,
    /// If set, a fault is left out unless this script has it too.
    script: Option<&'a Schedule>,
    singles: SingleFaults<'a>,
    actions: Vec<Action>,
    faults: Vec<TimedFault>,
}

impl Generator<'_> {
    /// Removes each leader, or each node that could be one.
    fn force_failovers(&mut self) {
        let groups = self.settings.groups;
        let others = NodeGroup::with_other_leaders(groups);
        if NodeGroup::is_replicated(groups) && self.cluster.has_leader() {
            let mut main = agenda::removals(self.cluster, self.singles.table());
            main.retain(|removal| {
                removal.row.group.is_none_or(|(index, _)| !others.contains(&&groups[index]))
            });
            self.remove_leader(&distinct(&main), others.is_empty());
        } else if NodeGroup::is_replicated(groups) {
            self.remove_in_turn();
        }

        for (index, _) in groups.iter().enumerate().filter(|(_, group)| others.contains(group)) {
            let removal = |kind| {
                let is_own = |action: &&Action| {
                    action.0 == kind && action.1.group == Some((index, NodeSelection::Leader))
                };
                self.actions.iter().find(is_own).map(|&(kind, row)| Removal {
                    kind,
                    row,
                    needs_retarget: false,
                })
            };
            let removals = Vec::from_iter(agenda::REMOVING_KINDS.into_iter().filter_map(removal));
            self.remove_leader(&distinct(&removals), false);
        }
    }

    /// Removes a leader in each way, until it has a successor. That may claim leadership long before it serves, so one fault lasts
    /// until another node serves. This shows nothing unless the leader `is_sole`, because the leaders of other shards serve at once.
    fn remove_leader(&mut self, mut removals: &[Removal], is_sole: bool) {
        if is_sole && let [first, others @ ..] = removals {
            self.remove(*first, TimedFault::SERVED);
            // An election after a silence is the slower one, so a second crash would add nothing.
            if first.kind.crashes() && !others.is_empty() {
                removals = others;
            }
        }
        for removal in removals {
            self.remove(*removal, TimedFault::NEW_LEADER);
        }
    }

    /// Removes the nodes of a system without a known leader in turn, because any of them may be the leader.
    fn remove_in_turn(&mut self) {
        let serving = NodeGroup::for_clients(self.settings.groups);
        self.remove_node(Outage::Crash, serving[0]);
        // Either of two nodes may be the follower now. The other one is killed next, because a follower that has just restarted
        // may need longer to take over.
        let is_pair = self.cluster.size() == 2;
        if is_pair {
            self.restart(&serving[..1]);
            self.remove_node(Outage::Crash, serving[1]);
        }
        // A partition of two nodes does not say which of them is away.
        for &node in serving.iter().take(if is_pair { 1 } else { MAX_SUSPECTS }) {
            if !self.remove_node(Outage::Silence, node) && node != serving[0] {
                self.remove_node(Outage::Crash, node);
            } else if node == serving[1] {
                // A follower may need longer to rejoin than a leader. This node was just replaced, so it is a follower, unless
                // it always takes the lead back. In that case, the first node was a follower when it was killed.
                self.restart(&[node]);
            }
        }
    }

    /// Removes a node until another one serves. Returns false if the test has no such fault.
    fn remove_node(&mut self, outage: Outage, node: NodeId) -> bool {
        let Some(timed) = self.make_for(outage, &[node]) else { return false };
        self.push_until(timed, TimedFault::SERVED);
        true
    }

    fn remove(&mut self, removal: Removal, event: &str) {
        if let Some(timed) = self.make((removal.kind, removal.row), &Targets::Role(Role::Leader)) {
            self.push_until(timed, event);
        }
    }

    fn push_until(&mut self, timed: TimedFault, event: &str) {
        let for_ms = self.settings.failover_limit_ms;
        self.faults.push(TimedFault { for_ms, ..timed }.until(HealTrigger::new(event)));
    }

    /// Restarts the roles whose recovery no failover has shown.
    fn restart_roles(&mut self) {
        let groups = self.settings.groups;
        let crashes = self.faults.iter().filter(|timed| timed.outage() == Some(Outage::Crash));
        let crashed = Vec::from_iter(crashes.flat_map(|timed| implied::victims(timed, groups).candidates()));
        for group in groups {
            if !group.takes_clients {
                self.restart(&group.nodes);
            } else if !group.nodes.iter().any(|node| crashed.contains(node)) {
                // The other replicas stay up, as they do during a failover. At least one of two nodes is a follower.
                for node in group.nodes.iter().take(2) {
                    self.restart(&[*node]);
                }
            }
        }
        if self.faults.is_empty() {
            self.restart(&NodeId::all(self.cluster.size()));
        }
    }

    /// Kills these nodes for a moment, or only the first one if they may not be down together.
    fn restart(&mut self, nodes: &[NodeId]) {
        let first = &nodes[..nodes.len().min(1)];
        let timed = self.make_for(Outage::Crash, nodes).or_else(|| self.make_for(Outage::Crash, first));
        self.faults.extend(timed);
    }

    /// Makes a brief outage of exactly these nodes, with the first kind that can cause it.
    fn make_for(&mut self, outage: Outage, nodes: &[NodeId]) -> Option<TimedFault> {
        let is_crash = outage == Outage::Crash;
        agenda::REMOVING_KINDS.into_iter().filter(|kind| kind.crashes() == is_crash).find_map(|kind| {
            let action =
                *self.actions.iter().find(|action| action.0 == kind && self.can_hit(action, nodes))?;
            self.make(action, &Targets::Nodes(nodes.to_vec()))
        })
    }

    /// Repeats the first restart right after acknowledgements. Without replicas, one such kill can lose a write.
    fn restart_at_acknowledgements(&mut self) {
        let Some(restart) = self.faults.iter().find(|timed| timed.until.is_none()) else { return };
        let timed = TimedFault { at_ms: BLINK_MS, for_ms: ACKNOWLEDGED_MS, ..restart.clone() };
        self.faults.extend(std::iter::repeat_n(timed.on(TimedFault::ACKNOWLEDGED, 0), ACKNOWLEDGED_RESTARTS));
    }

    /// Whether an action could select exactly these nodes.
    fn can_hit(&self, (_, row): &Action, nodes: &[NodeId]) -> bool {
        let (candidates, selection) = match row.group {
            Some((index, selection)) => (self.settings.groups[index].nodes.clone(), Some(selection)),
            None => {
                let named = NodeSelection::ALL.into_iter().find(|selection| selection.name() == row.variant);
                (NodeId::all(self.cluster.size()), named)
            }
        };
        match (selection, nodes) {
            (_, []) => false,
            (Some(NodeSelection::One), [node]) => candidates.contains(node),
            // The other variants of a power loss hit all nodes.
            (Some(NodeSelection::All) | None, _) => candidates == nodes,
            _ => false,
        }
    }

    /// Makes a brief fault in its plain mode. Returns `None` if the script does not allow it.
    fn make(&mut self, (kind, row): Action, targets: &Targets) -> Option<TimedFault> {
        let span = Span { start_ms: FirstEpisodes::GAP_MS, length_ms: BLINK_MS };
        let mut timed = self.singles.make(kind, row, span);
        if timed.fault.role() != Some(Role::Leader) {
            self.singles.set_targets(&mut timed, targets);
        }
        match &mut timed.fault {
            Fault::Partition(partition) => partition.mode = CutMode::Drop,
            Fault::PowerLoss(loss) => loss.loses = UnsyncedDataLoss::Everything,
            _ => {}
        }
        let groups = self.settings.groups;
        let shape = |timed: &TimedFault| match &timed.fault {
            Fault::Partition(partition) => Some(partition.shape),
            _ => None,
        };
        let is_same = |own: &TimedFault| {
            (own.fault.kind(), shape(own)) == (kind, shape(&timed))
                && implied::victims(own, groups) == implied::victims(&timed, groups)
        };
        self.script.is_none_or(|script| script.faults.iter().any(is_same)).then_some(timed)
    }
}

/// Keeps the removals that peers notice in different ways, and of which the slowest counts. A crash comes first, because no client
/// then waits for the old leader, which would add its timeout to the measurement.
fn distinct(removals: &[Removal]) -> Vec<Removal> {
    let crash = removals.iter().find(|removal| removal.kind.crashes());
    crash.into_iter().chain(removals.iter().filter(|removal| !removal.kind.crashes())).copied().collect()
}
