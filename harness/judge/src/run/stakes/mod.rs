//! What the faults of a run had at stake, and what the run has not tested.
//!
//! A fault can take effect and still prove nothing: a power loss before the first write loses nothing, and a cut that ends before the
//! system notices it causes no failover. So the verdict counts what was at stake, and a real run is unknown if
//!
//! - no fault of a requested kind came after an acknowledged write, or
//! - a fault was meant to replace the leader, and no other node ever led and acknowledged a write, or
//! - a step of a script has waited for something that never happened.
//!
//! The tests of a search draw their kinds, so the search applies the first two rules to all of its tests together.

mod failovers;
#[cfg(test)]
mod tests;
mod untested;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use ordalia_history::verdict::only_reads;
use ordalia_history::verdict::text::{count, duration, many};
use ordalia_history::verdict::{Judgement, TestVerdict};
use ordalia_history::{FaultEffect, FaultPhase, FaultWindow, Outcome};
use ordalia_nemesis::{Injection, Role, TimedFault, Until, Waited};
use ordalia_node::{Group, NodeId};
use ordalia_store::plan::{Failover, span};
use ordalia_store::record::RunInfo;
use serde::{Deserialize, Serialize};

pub(super) use self::failovers::{LeaderChange, LeaderChanges};
use super::recorded::Replayed;

/// A write may be in the cache of the operating system for so long. Linux writes dirty pages back after 30 s.
const AT_RISK_NS: u64 = 30_000_000_000;
/// The number of power losses whose writes at risk are listed.
const MAX_LISTED: usize = 8;

/// What a run has tested: the detail [`Stakes::DETAIL`] of the judgement `faults`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stakes {
    /// How often another node took the place of a leader and a write was acknowledged afterwards, during the load. `None` if the
    /// system has no leader.
    pub failovers: Option<u64>,
    /// Whether a fault was meant to cause a failover.
    pub was_failover_due: bool,
    /// For each kind, the number of its faults that had something at stake.
    pub faults: BTreeMap<String, u64>,
    /// The length of the longest of them, in nanoseconds.
    pub longest_ns: u64,
    /// For each of the first power losses, the writes that were acknowledged in the 30 s before it.
    pub writes_at_risk: Vec<u64>,
    /// The roles of which a fault has hit some nodes, and no others. Empty if there is only one role.
    pub roles: Vec<String>,
    /// The size of the data that was written before the load, in bytes.
    #[serde(default)]
    pub preload_bytes: u64,
    /// What the run says nothing about, each in a few words.
    pub not_tested: Vec<String>,
}

impl Stakes {
    /// The name of the detail.
    pub const DETAIL: &str = "tested";

    /// The stakes in a verdict. Only that of a stored run has them.
    pub fn from_verdict(verdict: &TestVerdict) -> Option<Self> {
        Self::deserialize(verdict.checkers.get("faults")?.details.get(Self::DETAIL)?).ok()
    }

    /// What was tested, as phrases for a list. It is empty if nothing was at stake.
    pub fn tested(&self) -> Vec<String> {
        let mut phrases = Vec::new();
        if let Some(failovers @ 1..) = self.failovers {
            phrases.push(format!("{} under load", many(failovers, "failover")));
        }
        let total: u64 = self.faults.values().fold(0, |sum, count| sum.saturating_add(*count));
        if total > 0 {
            let kinds =
                Vec::from_iter(self.faults.iter().map(|(kind, count)| format!("{kind} {count}"))).join(", ");
            phrases.push(format!(
                "{} ({kinds}), the longest for {}",
                many(total, "fault"),
                duration(self.longest_ns)
            ));
        }
        if !self.writes_at_risk.is_empty() {
            let counts = Vec::from_iter(self.writes_at_risk.iter().map(|writes| count(*writes))).join("; ");
            phrases.push(format!("acknowledged writes at risk at each power loss: {counts}"));
        }
        if !self.roles.is_empty() {
            phrases.push(format!("each of these roles alone: {}", self.roles.join(", ")));
        }
        if self.preload_bytes > 0 && total > 0 {
            phrases.push(format!(
                "with {} bytes of other data in the system (--preload)",
                count(self.preload_bytes)
            ));
        }
        phrases
    }
}

/// Adds the stakes of a run to its judgement `faults`.
pub(super) fn judge(run: &Replayed<'_>, changes: &[LeaderChange], judgement: &mut Judgement) {
    let info = run.info;
    let writes = Writes::new(run);
    let mut stakes = Stakes { preload_bytes: untested::preload_bytes(info), ..Stakes::default() };

    // Count the faults that had something at stake, and note the kinds of the others.
    let mut in_vain = BTreeSet::new();
    let mut windows = Vec::new();
    let shown = effects_shown(run);
    let faults = run.history.faults();
    for window in faults.iter().filter(|window| shown.get(&window.fault) == Some(&true)) {
        let at_risk = writes.at_risk(window);
        if window.has(FaultEffect::LosesUnsyncedData)
            && !info.simulated
            && stakes.writes_at_risk.len() < MAX_LISTED
        {
            stakes.writes_at_risk.push(at_risk);
        }
        if at_risk == 0 && writes.has_any() {
            in_vain.insert(window.kind.clone());
            continue;
        }
        *stakes.faults.entry(window.kind.clone()).or_default() += 1;
        let length_ns = window.end_ns.unwrap_or(writes.load_end_ns).saturating_sub(window.start_ns);
        stakes.longest_ns = stakes.longest_ns.max(length_ns);
        windows.push(window);
        if stakes.roles.len() < info.groups.len()
            && let Some(role) = role_hit_alone(run, window.fault).filter(|role| !stakes.roles.contains(role))
        {
            stakes.roles.push(role);
        }
    }
    in_vain.retain(|kind| !stakes.faults.contains_key(kind));

    let failovers =
        failovers::failovers(info, changes, |tenure_ns, deposed| writes.has_any_within(tenure_ns, deposed));
    if has_leader(info) {
        stakes.failovers = Some(failovers.len() as u64);
        stakes.was_failover_due = is_failover_due(run);
    }
    stakes.not_tested = untested::list(run, &stakes, &windows, &failovers, &writes);

    let is_complete = info.heal.is_some() && info.ended_early.is_none();
    if is_complete && !info.simulated && !info.has_drawn_kinds {
        for kind in in_vain {
            judgement.unknown("nothing-at-stake", writes.describe_lack(&kind, run.schedule.seed.is_some()));
        }
        if stakes.was_failover_due && stakes.failovers == Some(0) {
            judgement.unknown("no-failover", describe_missing_failover(info, &stakes));
        }
    }
    judgement.detail(Stakes::DETAIL, stakes);
}

/// The writes that were acknowledged during the load.
struct Writes {
    /// When each was acknowledged and by which node, in order of time.
    acknowledged: Vec<(u64, Option<NodeId>)>,
    load_end_ns: u64,
}

impl Writes {
    fn new(run: &Replayed<'_>) -> Self {
        let load_end_ns = run.info.phases.first().map_or(u64::MAX, |load| load.end_ns);
        let mut acknowledged = Vec::new();
        run.history.each_of_clients(&mut |operation| {
            if operation.outcome == Outcome::Ok && !only_reads(&operation.f, &operation.input) {
                let node = operation.node.as_deref().and_then(|name| name.parse().ok());
                let completed_ns = operation.completed_ns.filter(|completed_ns| *completed_ns <= load_end_ns);
                acknowledged.extend(completed_ns.map(|completed_ns| (completed_ns, node)));
            }
        });
        acknowledged.sort_unstable();
        Self { acknowledged, load_end_ns }
    }

    /// False for a workload whose clients only read. If writes were tried and none succeeded, `stats` says so.
    fn has_any(&self) -> bool {
        !self.acknowledged.is_empty()
    }

    /// The number of writes before a time.
    fn count_before(&self, time_ns: u64) -> usize {
        self.acknowledged.partition_point(|(acknowledged_ns, _)| *acknowledged_ns < time_ns)
    }

    /// True if another node than the deposed one has acknowledged a write in this time, or if there are no writes at all.
    fn has_any_within(&self, span_ns: Range<u64>, deposed: NodeId) -> bool {
        let later = self.acknowledged.iter().skip(self.count_before(span_ns.start));
        let mut within = later.take_while(|(time_ns, _)| *time_ns < span_ns.end);
        !self.has_any() || within.any(|(_, node)| *node != Some(deposed))
    }

    /// The number of writes that a fault could harm. A fault that ends processes acts at its start, and others until their end.
    fn at_risk(&self, window: &FaultWindow) -> u64 {
        let before = |time_ns: u64| self.count_before(time_ns) as u64;
        if window.has(FaultEffect::LosesUnsyncedData) {
            before(window.start_ns) - before(window.start_ns.saturating_sub(AT_RISK_NS))
        } else if window.has(FaultEffect::KeepsDown) {
            before(window.start_ns)
        } else {
            before(window.end_ns.unwrap_or(u64::MAX))
        }
    }

    /// `is_random` is false if the user has chosen the times of the faults.
    fn describe_lack(&self, kind: &str, is_random: bool) -> String {
        let first = duration(self.acknowledged.first().map_or(0, |(time_ns, _)| *time_ns));
        let remedy = if is_random {
            "Use a longer --time-limit, or tell the faults to wait with --failover-time and --first-write-time"
        } else {
            "Let such a fault begin later"
        };
        format!(
            "no {kind} fault had an acknowledged write at stake; the first write succeeded after {first}. {remedy}"
        )
    }
}

/// For each fault with evidence, whether it took effect. A single record without an effect refutes the fault.
fn effects_shown(run: &Replayed<'_>) -> BTreeMap<u64, bool> {
    let mut shown = BTreeMap::new();
    for record in run.faults {
        if let Some(effective) = record.effective {
            *shown.entry(record.fault).or_insert(true) &= effective;
        }
    }
    shown
}

/// The nodes that a fault has stopped or cut off.
fn removed_nodes(run: &Replayed<'_>, fault: u64) -> Vec<NodeId> {
    let start = run.faults.iter().find(|record| record.fault == fault && record.phase == FaultPhase::Start);
    let injection = start.and_then(|start| Injection::deserialize(&start.resolved).ok());
    injection.map_or(Vec::new(), |injection| injection.removed(&NodeId::all(run.info.nodes)))
}

/// The role to which all nodes belong that a fault has hit, if there are several roles.
fn role_hit_alone(run: &Replayed<'_>, fault: u64) -> Option<String> {
    let groups = &run.info.groups;
    let removed = removed_nodes(run, fault);
    let group = groups
        .iter()
        .find(|group| !removed.is_empty() && removed.iter().all(|node| group.nodes.contains(node)));
    // If a whole role is cut off, none of its nodes is isolated.
    let aimed = run.schedule.faults.get(fault as usize).and_then(|timed| timed.group.clone());
    group.map(|group| group.name.clone()).or(aimed)
}

fn has_leader(info: &RunInfo) -> bool {
    if info.groups.is_empty() {
        info.has_leader && info.nodes > 1
    } else {
        Group::electing(&info.groups).len() > 1
    }
}

/// True if the seed has planned a fault that takes the leader away, for a system whose faults are made to outlast its failover, or
/// if the user has asked for such faults with a length of their own.
fn is_failover_due(run: &Replayed<'_>) -> bool {
    let plan = &run.info.plan;
    let is_expected =
        !lacks_failover(run.info) && (plan.failover_time.is_some() || plan.fault_duration.is_some());
    is_expected && run.schedule.seed.is_some() && run.schedule.faults.iter().any(removes_leader)
}

fn lacks_failover(info: &RunInfo) -> bool {
    info.lacks_failover || info.plan.failover_time == Some(Failover::Never)
}

fn removes_leader(timed: &TimedFault) -> bool {
    let removing = [FaultEffect::CutsLinks, FaultEffect::KeepsDown, FaultEffect::Pauses];
    let is_removing = timed.fault.kind().effects().iter().any(|effect| removing.contains(effect));
    is_removing && timed.fault.role() == Some(Role::Leader)
}

fn describe_missing_failover(info: &RunInfo, stakes: &Stakes) -> String {
    let longest = duration(stakes.longest_ns);
    let remedy = match (info.plan.fault_duration, info.plan.failover_time.and_then(Failover::time)) {
        (Some(_), _) | (_, None) => "use a longer --fault-duration".to_owned(),
        (None, Some(time)) => {
            format!("if it takes longer than {}, give a longer --failover-time", span::text(time))
        }
    };
    format!(
        "no failover was tested: no other node became the leader and acknowledged a write, and the longest fault lasted {longest}; \
         {remedy}, or set failover-time = \"none\" for a system without failover"
    )
}

/// Names the steps of a script that have waited in vain. One whose trigger has not even let it begin is named for its lack of effect.
pub(super) fn judge_steps(run: &Replayed<'_>, judgement: &mut Judgement) {
    if run.info.heal.is_none() || run.info.ended_early.is_some() {
        return;
    }
    for timed in run.schedule.faults.iter().filter(|timed| timed.origin.is_some()) {
        for record in run.faults.iter().filter(|record| record.fault == timed.id) {
            let step = timed.name();
            if let Some(until) = &timed.until
                && record.evidence[Until::FIRED] == false
            {
                let time = duration(timed.for_ms.saturating_mul(1_000_000));
                let why = format!("{step} waited for {} in vain; `for` allows it {time}", until.trigger);
                judgement.unknown("never-happened", why);
            }
            if Waited::deserialize(&record.evidence).is_ok_and(|waited| !waited.has_recovered) {
                let why = format!("{step} waited in vain for the cluster to work and to acknowledge a write");
                judgement.unknown("never-happened", why);
            }
        }
    }
}
