//! Evidence of failovers: leader changes or, if the leader is unknown, writes that succeed while each node is removed.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::nanos;
use ordalia_history::verdict::text::duration;
use ordalia_nemesis::{Injection, Link, Outage, PossibleLeader, Schedule};
use ordalia_node::NodeId;
use ordalia_store::plan::span;
use ordalia_store::record::{RunInfo, StatusSample};

use super::derive::outlasts_failover;
use super::faults::{EffectiveFault, EffectiveFaults};
use super::writes::Writes;

/// A leader change is still attributed to a fault if it is observed at most this long after the fault ends.
const ELECTION_LAG_NS: u64 = 1_000_000_000;

/// How long a new leader may take to acknowledge a write, excluding any time that clients spend waiting for the old
/// one.
pub(super) const SERVING_LAG_NS: u64 = 1_000_000_000;

/// A change of leader within one replica set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LeaderChange {
    pub time_ns: u64,
    pub previous: NodeId,
    pub leader: NodeId,
}

/// The sequence of leaders in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Leadership {
    /// The first leader of each replica set.
    pub first: Vec<NodeId>,
    /// Subsequent leader changes, in chronological order.
    pub changes: Vec<LeaderChange>,
}

impl Leadership {
    /// Returns the last node in `electing` that claimed leadership before `time_ns`.
    pub(super) fn leader_at(&self, time_ns: u64, electing: &[NodeId]) -> Option<NodeId> {
        let earlier = self.changes.iter().take_while(|change| change.time_ns < time_ns);
        let leaders = self.first.iter().copied().chain(earlier.map(|change| change.leader));
        leaders.filter(|leader| electing.contains(leader)).last()
    }
}

/// Matches a run's leader changes and writes to the faults that may have forced a failover.
pub(super) struct FailoverEvidence<'a> {
    pub info: &'a RunInfo,
    pub leadership: &'a Leadership,
    pub faults: &'a EffectiveFaults<'a>,
    pub writes: &'a Writes,
    failovers: Vec<LeaderChange>,
}

impl<'a> FailoverEvidence<'a> {
    pub fn new(
        info: &'a RunInfo,
        leadership: &'a Leadership,
        faults: &'a EffectiveFaults<'a>,
        writes: &'a Writes,
    ) -> Self {
        let mut failovers = served_changes(info, &leadership.changes, writes);
        failovers
            .retain(|change| !faults.effective.iter().any(|fault| has_stalled(info, change, fault, writes)));
        Self { info, leadership, faults, writes, failovers }
    }

    /// Returns whether a fault removed only `possible_leader`, either by targeting it directly or by naming the node
    /// that happened to be the leader at the time.
    fn has_removed(&self, fault: &EffectiveFault<'_>, possible_leader: &PossibleLeader) -> bool {
        if fault.timed.removes(possible_leader, &self.info.all_groups()) {
            return true;
        }
        let (PossibleLeader::Leader(electing), Some(injection)) = (possible_leader, &fault.injection) else {
            return false;
        };
        let leader = self.leadership.leader_at(fault.window.start_ns, electing);
        fault.timed.outage().is_some()
            && leader.is_some_and(|leader| injection.removed(&NodeId::all(self.info.nodes)) == [leader])
    }

    /// Whether the leader was removed for long enough that another node should have replaced it.
    pub fn was_due(&self, schedule: &Schedule, possible_leader: &PossibleLeader) -> bool {
        let is_long = |fault: &&EffectiveFault<'_>| outlasts_failover(self.info, schedule, fault.timed);
        matches!(possible_leader, PossibleLeader::Leader(_))
            && self.faults.counted().filter(is_long).any(|fault| self.has_removed(fault, possible_leader))
    }

    /// Counts the failovers away from `possible_leader`. If `cause` is set, only faults with that kind of outage are
    /// considered.
    pub fn count(&self, possible_leader: &PossibleLeader, cause: Option<Outage>) -> u64 {
        let faults = self.faults.effective.iter().filter(|fault| fault.timed.outage().is_some());
        let faults = faults.filter(|fault| cause.is_none() || fault.timed.outage() == cause);
        let count = match possible_leader {
            PossibleLeader::Leader(electing) => {
                let matching = self.failovers.iter().filter(|failover| electing.contains(&failover.leader));
                matching
                    .filter(|failover| {
                        cause.is_none() || faults.clone().any(|fault| self.has_caused(fault, failover))
                    })
                    .count()
            }
            PossibleLeader::Node(node) => faults.filter(|fault| self.continues_without(*node, fault)).count(),
        };
        count as u64
    }

    /// Returns the leader change in which `fault` caused another node to replace `leader`.
    pub fn change_caused_by(&self, fault: &EffectiveFault<'_>, leader: NodeId) -> Option<&'a LeaderChange> {
        self.leadership
            .changes
            .iter()
            .find(|change| change.previous == leader && self.has_caused(fault, change))
    }

    /// Returns whether a leader change is attributed to `fault`. If several faults could have caused it, it is
    /// attributed to the latest one that removed the old leader.
    fn has_caused(&self, fault: &EffectiveFault<'_>, change: &LeaderChange) -> bool {
        if !may_have_caused(fault, change) || self.may_depend_on_heal(fault, change) {
            return false;
        }
        let cluster = NodeId::all(self.info.nodes);
        let rank = |fault: &EffectiveFault<'_>| {
            let removed = fault.injection.as_ref().map(|injection| injection.removed(&cluster));
            (removed.is_some_and(|removed| removed.contains(&change.previous)), fault.window.start_ns)
        };
        !self.faults.effective.iter().any(|other| may_have_caused(other, change) && rank(other) > rank(fault))
    }

    /// Returns whether a leader change may have happened only after the fault was healed, and so may have depended on
    /// the old leader's return. The status monitor can report a change late, so this returns false if there is other
    /// evidence of a failover during the fault, such as a write at another node.
    fn may_depend_on_heal(&self, fault: &EffectiveFault<'_>, change: &LeaderChange) -> bool {
        change.time_ns > fault.active_ns.end
            && !self.faults.ended_at_failover(fault.timed)
            && !self.writes.any_within(fault.active_ns.clone(), |write| {
                write.invoked_ns >= fault.active_ns.start && write.node != Some(change.previous)
            })
    }

    /// Returns whether a node that could not reach `removed_node` acknowledged a write during a fault.
    ///
    /// The write must have been invoked during the fault, because `removed_node` may have helped to commit an earlier
    /// one. It must also be acknowledged in the second half of the fault, because a lease may briefly keep the other
    /// nodes serving.
    pub fn continues_without(&self, removed_node: NodeId, fault: &EffectiveFault<'_>) -> bool {
        let cluster = NodeId::all(self.info.nodes);
        let independent = match &fault.injection {
            Some(Injection::Links { links, .. }) => separated_from(removed_node, links, &cluster),
            Some(injection) if injection.removed(&cluster).contains(&removed_node) => {
                Vec::from_iter(cluster.into_iter().filter(|node| *node != removed_node))
            }
            _ => Vec::new(),
        };
        let middle_ns = fault.active_ns.start.midpoint(fault.active_ns.end.min(self.writes.load_end_ns));
        !independent.is_empty()
            && self.writes.any_within(middle_ns..fault.active_ns.end, |write| {
                write.invoked_ns >= fault.active_ns.start
                    && write.node.is_some_and(|node| independent.contains(&node))
            })
    }

    /// Explains why no failover away from `possible_leaders` was observed, and what to change.
    pub fn advise(&self, possible_leaders: &[PossibleLeader], cause: Option<Outage>) -> String {
        let mut names = Vec::new();
        let mut longest_ns = None;
        for possible_leader in possible_leaders {
            if let PossibleLeader::Node(node) = possible_leader {
                names.push(node.to_string());
            }
            for fault in &self.faults.effective {
                if self.has_removed(fault, possible_leader)
                    && (cause.is_none() || fault.timed.outage() == cause)
                {
                    let end_ns = fault.active_ns.end.min(self.writes.load_end_ns);
                    longest_ns = longest_ns.max(Some(end_ns.saturating_sub(fault.active_ns.start)));
                }
            }
        }

        let removed = if names.is_empty() { "the leader".to_owned() } else { names.join(" or ") };
        let Some(longest_ns) = longest_ns else {
            return format!("no fault made {removed} unavailable; use a longer --time-limit");
        };
        let expectation = if names.is_empty() {
            "became the leader and acknowledged a write"
        } else {
            "acknowledged a write"
        };
        let longest = duration(longest_ns);
        let missed =
            format!("no other node {expectation} while {removed} was unavailable (for up to {longest})");
        let change = self.advise_longer_faults(longest_ns);
        // If the faults were shorter than the known failover time, suggest only longer ones: nothing indicates that the
        // system cannot fail over.
        if self
            .info
            .plan
            .system_timing()
            .is_some_and(|timing| timing.failover_ms > Some(longest_ns / 1_000_000))
        {
            return format!("{missed}; {change}");
        }
        let alternative = match cause {
            Some(_) => "omit these faults from --faults if they never cause a failover",
            None => "set failover-time = \"none\" if the system is not meant to fail over",
        };
        format!("{missed}; {change}, or {alternative}")
    }

    /// Suggests which setting to change to get longer faults.
    fn advise_longer_faults(&self, longest_ns: u64) -> String {
        let plan = &self.info.plan;
        if self.faults.effective.iter().any(|fault| fault.timed.origin.is_some()) {
            return "increase the step's `for`".to_owned();
        }
        if plan.fault_duration.is_some() {
            return "use a longer --fault-duration".to_owned();
        }
        let timing = plan.system_timing().unwrap_or_default();
        // The length of a round follows from the failover time alone.
        let has_rounds = self.faults.effective.iter().any(|fault| fault.timed.round.is_some());
        if !has_rounds && longest_ns / 1_000_000 + 50 < timing.shortest_failover_ms() {
            return "use a longer --time-limit".to_owned();
        }
        match plan.failover_time.and_then(|failover| failover.time()) {
            Some(time) => format!("use a --failover-time above {}", span::text(time)),
            None => "specify the system's --failover-time".to_owned(),
        }
    }
}

/// Returns whether a new leader acknowledged no writes while the old one was unavailable, despite having enough time.
/// In that case, writes after the fault do not prove a failover, because they may depend on the old leader.
pub(super) fn has_stalled(
    info: &RunInfo,
    change: &LeaderChange,
    fault: &EffectiveFault<'_>,
    writes: &Writes,
) -> bool {
    let waiting_ns = match fault.timed.outage() {
        Some(Outage::Crash) => 0,
        Some(Outage::Silence) => nanos(info.plan.real_client_timeout()),
        None => return false,
    };
    let removed = fault.injection.as_ref().map(|injection| injection.removed(&NodeId::all(info.nodes)));
    let end_ns = fault.active_ns.end.min(writes.load_end_ns);
    removed.is_some_and(|removed| removed == [change.previous])
        && change.time_ns >= fault.window.start_ns
        && end_ns.saturating_sub(change.time_ns) > SERVING_LAG_NS.saturating_add(waiting_ns)
        && !writes.any_within(change.time_ns..end_ns, |write| write.node != Some(change.previous))
}

fn may_have_caused(fault: &EffectiveFault<'_>, failover: &LeaderChange) -> bool {
    let end_ns = fault.window.end_ns.unwrap_or(u64::MAX).saturating_add(ELECTION_LAG_NS);
    (fault.window.start_ns..end_ns).contains(&failover.time_ns) && fault.timed.outage().is_some()
}

/// Returns the nodes that cannot complete a round trip to `node`, even via other nodes, while the `cut` links are down.
fn separated_from(node: NodeId, cut: &[Link], cluster: &[NodeId]) -> Vec<NodeId> {
    let cut = BTreeSet::from_iter(cut.iter().map(|link| (link.from, link.to)));
    let downstream = reachable(node, cluster, |from, to| !cut.contains(&(from, to)));
    let upstream = reachable(node, cluster, |to, from| !cut.contains(&(from, to)));
    cluster.iter().copied().filter(|other| !downstream.contains(other) || !upstream.contains(other)).collect()
}

fn reachable(
    start: NodeId,
    cluster: &[NodeId],
    is_open: impl Fn(NodeId, NodeId) -> bool,
) -> BTreeSet<NodeId> {
    let mut reached = BTreeSet::from([start]);
    let mut frontier = vec![start];
    while let Some(from) = frontier.pop() {
        for &to in cluster {
            if is_open(from, to) && reached.insert(to) {
                frontier.push(to);
            }
        }
    }
    reached
}

/// Returns the leader changes after which the new leader acknowledged a write. If a new leader serves nothing and the
/// old one then returns, neither change is a failover.
fn served_changes(info: &RunInfo, changes: &[LeaderChange], writes: &Writes) -> Vec<LeaderChange> {
    let mut failovers = Vec::new();
    // The last leader that served a write, per replica set.
    let mut serving = BTreeMap::new();
    for (position, change) in changes.iter().enumerate() {
        let replica_set = info.replica_set_of(change.leader);
        let next =
            changes[position + 1..].iter().find(|later| info.replica_set_of(later.leader) == replica_set);
        let tenure_ns = change.time_ns..next.map_or(u64::MAX, |next| next.time_ns);

        let last = serving.entry(replica_set).or_insert(change.previous);
        let is_in_load = change.time_ns < writes.load_end_ns;
        if *last != change.leader
            && is_in_load
            && writes.any_within(tenure_ns, |write| write.node != Some(change.previous))
        {
            *last = change.leader;
            failovers.push(*change);
        }
    }
    failovers
}

/// Detects leader changes in a stream of status samples.
///
/// A deposed leader may keep claiming leadership, and not all systems have terms. A change is therefore recorded when a
/// node *starts* to claim leadership, or still claims it after the latest leader has stepped down. The second case
/// occurs if a node restarts and is re-elected between two samples.
pub(crate) struct LeaderTracker<'a> {
    info: &'a RunInfo,
    /// The nodes that claimed leadership in their latest response.
    claimants: BTreeSet<NodeId>,
    /// The nodes that have responded at least once.
    responders: BTreeSet<NodeId>,
    /// The latest leader of each replica set.
    leaders: BTreeMap<&'a str, NodeId>,
    pub leadership: Leadership,
}

impl<'a> LeaderTracker<'a> {
    pub fn new(info: &'a RunInfo) -> Self {
        Self {
            info,
            claimants: BTreeSet::new(),
            responders: BTreeSet::new(),
            leaders: BTreeMap::new(),
            leadership: Leadership::default(),
        }
    }

    /// Adds a sample. Samples must be added in chronological order.
    pub fn add(&mut self, sample: &StatusSample) {
        let Some(status) = &sample.status else { return };
        let node = sample.node;
        // A claim in a node's first response is not a leader change, because a multi-leader system starts
        // with several leaders.
        let is_first_response = self.responders.insert(node);
        if !status.is_leader() {
            self.claimants.remove(&node);
            return;
        }

        let replica_set = self.info.replica_set_of(node);
        let is_new_claim = self.claimants.insert(node);
        let is_vacant = self.leaders.get(replica_set).is_some_and(|leader| !self.claimants.contains(leader));
        if !is_new_claim && !is_vacant {
            return;
        }
        match self.leaders.insert(replica_set, node) {
            None => self.leadership.first.push(node),
            Some(previous) if previous != node && !is_first_response => {
                self.leadership.changes.push(LeaderChange { time_ns: sample.time, previous, leader: node });
            }
            Some(_) => {}
        }
    }
}
