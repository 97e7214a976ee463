//! Derives a test's requirements from its plan and target.

use std::collections::BTreeSet;

use ordalia_history::verdict::{Budget, History, VerdictCriteria};
use ordalia_history::{FaultEffect, nanos};
use ordalia_nemesis::{
    Fault, FaultKind, HealTrigger, Outage, PossibleLeader, RequestedFault, Schedule, TimedFault,
    WaitCondition,
};
use ordalia_node::NodeGroup;
use ordalia_store::plan::FailoverExpectation;
use ordalia_store::record::{ReportedStatusField, RunInfo};

use super::failovers::SERVING_LAG_NS;
use super::{CoverageEntry, Requirement, RequirementScope};
use crate::Stats;
use crate::run::required_reads;

/// Common fault effects, and their names in the "not tested" summary line.
pub(super) const COMMON_EFFECTS: [(FaultEffect, &str); 9] = [
    (FaultEffect::EndsProcess, "crashes"),
    (FaultEffect::InterruptsStep, "crash points"),
    (FaultEffect::CutsLinks, "partitions"),
    (FaultEffect::Pauses, "pauses"),
    (FaultEffect::StallsThreads, "thread stalls (pause:thread)"),
    (FaultEffect::DelaysMessages, "slow links"),
    (FaultEffect::LosesUnsyncedData, "power losses"),
    (FaultEffect::DisturbsDisk, "disk faults"),
    (FaultEffect::MovesClock, "clock skew"),
];

/// Returns a test's requirements before it starts, with no evidence recorded.
///
/// An external workload program reveals its operation types only at run time, at which point they also become
/// requirements.
pub fn requirements(info: &RunInfo, schedule: &Schedule, criteria: &VerdictCriteria) -> Vec<CoverageEntry> {
    let stats = criteria.checkers.iter().find(|checker| checker.name() == Stats::NAME);
    let empty = History { events: Vec::new(), operations: Vec::new() };
    let mut operations = Vec::new();
    if let Some(stats) = stats {
        operations = Stats::take_requirements(&mut stats.check(&empty, &Budget::default()));
    }
    derive(info, schedule, criteria, operations)
}

/// Returns a test's requirements. `operations` contains the requirements defined by the workload's [`Stats`].
pub(super) fn derive(
    info: &RunInfo,
    schedule: &Schedule,
    criteria: &VerdictCriteria,
    operations: Vec<CoverageEntry>,
) -> Vec<CoverageEntry> {
    let mut entries = Vec::new();
    add_faults(info, schedule, &mut entries);
    add_round_events(info, schedule, &mut entries);
    add_failovers(info, schedule, &mut entries);
    entries.extend(operations);
    entries.push(CoverageEntry::new(Requirement::Claim(claim_name(criteria)), RequirementScope::Run));
    for reads in required_reads(info) {
        entries.push(CoverageEntry::new(Requirement::FinalRead(reads.name.clone()), RequirementScope::Run));
    }
    if info.reported.contains(&ReportedStatusField::State) && info.nodes > 1 {
        entries.push(CoverageEntry::new(Requirement::SomeStates, RequirementScope::Run));
        entries.push(CoverageEntry::new(Requirement::AllStates, RequirementScope::Batch));
    }
    add_optional(info, &mut entries);
    entries
}

/// Returns the claim's name, or the names of the workload's checkers if there is no claim.
fn claim_name(criteria: &VerdictCriteria) -> String {
    if let Some(claim) = &criteria.claim {
        return claim.name.clone();
    }
    let mut names = Vec::from_iter(criteria.checkers.iter().map(|checker| checker.name()));
    if names.len() > 1 {
        names.retain(|name| *name != Stats::NAME);
    }
    names.join(", ")
}

fn add_faults(info: &RunInfo, schedule: &Schedule, entries: &mut Vec<CoverageEntry>) {
    let mut requested = schedule.request.as_ref().map(|request| request.faults.clone()).unwrap_or_default();
    let scheduled = BTreeSet::from_iter(schedule.faults.iter().map(RequestedFault::satisfied_by));

    // Each handwritten fault must take effect, whereas a generated one need not: its node may already be down, for
    // example. In a generated schedule, a fault that starts after the load phase must have been added by hand.
    let is_handwritten = |timed: &&TimedFault| {
        schedule.seed.is_none() || (schedule.tail_ms.is_none() && timed.at_ms >= info.time_limit_ms())
    };
    for timed in schedule.faults.iter().filter(is_handwritten) {
        let name = format!("{} ({})", timed.name(), timed.label(None));
        entries.push(CoverageEntry::new(Requirement::Step { id: timed.id, name }, RequirementScope::Run));
    }
    if schedule.seed.is_none() {
        requested.extend(scheduled.iter().cloned());
    }

    if requested.is_empty() && !scheduled.is_empty() {
        entries.push(CoverageEntry::new(Requirement::AnyFault, RequirementScope::Run));
    }
    for fault in &requested {
        let fault = with_stall_variant(fault.clone(), &schedule.faults);
        entries.push(CoverageEntry::new(Requirement::Fault(fault), RequirementScope::Run));
    }
    if let Some(request) = schedule.request.as_ref().filter(|request| !request.triggers.is_empty()) {
        entries.push(CoverageEntry::new(Requirement::TriggeredFault(None), RequirementScope::Run));
        for name in &request.triggers {
            entries.push(CoverageEntry::new(
                Requirement::TriggeredFault(Some(name.clone())),
                RequirementScope::Optional,
            ));
        }
    }
    if schedule.faults.iter().any(is_transient_disk_error) {
        entries.push(CoverageEntry::new(Requirement::RestartAfterDiskError, RequirementScope::Optional));
    }
    for fault in scheduled {
        if !requested.iter().any(|other| other.kind == fault.kind && other.custom == fault.custom) {
            let fault = with_stall_variant(fault, &schedule.faults);
            entries.push(CoverageEntry::new(Requirement::Fault(fault), RequirementScope::Optional));
        }
    }
}

/// Requires each trigger that ends a round (a partition that lasts until a trigger fires) to fire at least once. If
/// every round times out instead, the run has tested only a few partitions. Script steps are excluded, because each
/// step is a separate requirement.
fn add_round_events(info: &RunInfo, schedule: &Schedule, entries: &mut Vec<CoverageEntry>) {
    let rounds = schedule.faults.iter().filter(|timed| timed.round.is_some() && timed.origin.is_none());
    for trigger in BTreeSet::from_iter(rounds.flat_map(TimedFault::triggers)) {
        let scope = if schedule.seed.is_none() {
            RequirementScope::Run
        } else if trigger != TimedFault::ACKNOWLEDGED {
            // Do not require the other triggers, because the system may never write to disk or change its leader.
            RequirementScope::Optional
        } else if info.simulated || info.plan.randomize {
            RequirementScope::Batch
        } else {
            RequirementScope::Run
        };
        entries.push(CoverageEntry::new(Requirement::RoundEvent(trigger.to_owned()), scope));
    }
}

/// If every scheduled pause is a thread stall, requires `pause:thread` instead of `pause`, so that the run does not
/// claim to have tested a fully paused node.
fn with_stall_variant(requested: RequestedFault, faults: &[TimedFault]) -> RequestedFault {
    let stalls = RequestedFault::stalls();
    let count = |request: &RequestedFault| faults.iter().filter(|timed| request.matches(timed)).count();
    let has_only_stalls = count(&stalls) > 0 && count(&stalls) == count(&requested);
    if requested == RequestedFault::new(FaultKind::Pause) && has_only_stalls { stalls } else { requested }
}

pub(super) fn is_transient_disk_error(timed: &TimedFault) -> bool {
    matches!(&timed.fault, Fault::Disk(disk) if disk.fault.is_transient())
}

/// Returns whether the cluster has a failover to test. The simulator always knows the leader, so a simulated target
/// without one has none.
fn can_fail_over(info: &RunInfo) -> bool {
    let groups = info.all_groups();
    NodeGroup::is_replicated(&groups) && !(info.simulated && NodeGroup::electing(&groups).is_empty())
}

/// Returns the groups that are expected to fail over. `None` stands for the main leader.
pub(super) fn failover_groups(info: &RunInfo) -> Vec<Option<String>> {
    if !can_fail_over(info) || declares_no_failover(info) {
        return Vec::new();
    }
    let mut names = vec![None];
    for group in NodeGroup::with_other_leaders(&info.all_groups()) {
        names.push(Some(group.name.clone()));
    }
    names
}

fn add_failovers(info: &RunInfo, schedule: &Schedule, entries: &mut Vec<CoverageEntry>) {
    let main_failover = Requirement::Failover { group: None, cause: None };
    if can_fail_over(info) && declares_no_failover(info) {
        let advice = "the target declares that it does not fail over".to_owned();
        entries
            .push(CoverageEntry { advice, ..CoverageEntry::new(main_failover, RequirementScope::Optional) });
        return;
    }

    let groups = info.all_groups();
    for group in failover_groups(info) {
        let scope = failover_scope(info, schedule, &groups, &group);
        entries.push(CoverageEntry::new(Requirement::Failover { group: group.clone(), cause: None }, scope));

        // If the failover time is known, also require one failover per cause. A system that fails over after a crash
        // may need longer after a partition, in which case the test would never exercise that failover.
        let is_timed =
            scope == RequirementScope::Run && schedule.request.is_some() && info.plan.failover_time.is_some();
        for cause in [Outage::Crash, Outage::Silence] {
            if !is_timed || schedule.faults.iter().all(|timed| timed.outage() != Some(cause)) {
                continue;
            }
            // A short test may have room for only one long fault, so require a cause only if the schedule has a long
            // fault for it. The summary lists the other cause as not tested.
            let is_required = is_planned(info, schedule, &groups, &group, Some(cause));
            entries.push(CoverageEntry::new(
                Requirement::Failover { group: group.clone(), cause: Some(cause) },
                if is_required { scope } else { RequirementScope::Optional },
            ));
        }
    }
}

/// Requires a failover if the selected faults can cause one, or if a handwritten fault lasts long enough to cause one.
fn failover_scope(
    info: &RunInfo,
    schedule: &Schedule,
    groups: &[NodeGroup],
    group: &Option<String>,
) -> RequirementScope {
    match &schedule.request {
        // The faults were sampled rather than chosen, so the batch needs a failover even if this seed schedules none.
        Some(request)
            if request.is_sampled && schedule.faults.iter().any(|timed| timed.outage().is_some()) =>
        {
            RequirementScope::Batch
        }
        Some(request) if !request.failovers.contains(group) => RequirementScope::Optional,
        Some(request) if request.is_sampled => RequirementScope::Batch,
        Some(_) => RequirementScope::Run,
        // A two-node cluster that needs a majority cannot fail over.
        None if info.simulated && !NodeGroup::has_spare_elector(groups) => RequirementScope::Optional,
        None if !is_planned(info, schedule, groups, group, None) => RequirementScope::Optional,
        None if schedule.seed.is_some() => RequirementScope::Batch,
        None => RequirementScope::Run,
    }
}

/// Returns whether the schedule removes each possible leader for long enough to force a failover.
fn is_planned(
    info: &RunInfo,
    schedule: &Schedule,
    groups: &[NodeGroup],
    group: &Option<String>,
    cause: Option<Outage>,
) -> bool {
    let long = schedule.faults.iter().filter(|timed| outlasts_failover(info, schedule, timed));
    let faults = long.filter(|timed| cause.is_none() || timed.outage() == cause);
    let possible_leaders = PossibleLeader::all(groups, group.as_deref());
    possible_leaders
        .iter()
        .all(|possible_leader| faults.clone().any(|timed| timed.removes(possible_leader, groups)))
}

/// Returns whether a fault is guaranteed to last until the system has failed over.
pub(super) fn outlasts_failover(info: &RunInfo, schedule: &Schedule, timed: &TimedFault) -> bool {
    // Exclude faults that may end early: rounds, faults that are healed by a trigger unrelated to failover, and disk
    // faults, which restart their node.
    let ends_by_failover =
        |until: &HealTrigger| [TimedFault::NEW_LEADER, TimedFault::SERVED].contains(&&*until.trigger);
    timed.round.is_none()
        && timed.until.as_ref().is_none_or(ends_by_failover)
        && timed.fault.kind() != FaultKind::Disk
        && timed.for_ms >= info.plan.system_timing().unwrap_or_default().shortest_failover_ms()
        && !disturbs_successor(schedule, timed)
}

/// Returns whether a script step ends on an election, and the next step removes a node before the new leader can serve.
fn disturbs_successor(schedule: &Schedule, timed: &TimedFault) -> bool {
    if timed.until.as_ref().is_none_or(|until| until.trigger != TimedFault::NEW_LEADER) {
        return false;
    }
    let soon_ms = timed.end_ms()..timed.end_ms().saturating_add(SERVING_LAG_NS / 1_000_000);
    schedule.faults.iter().any(|next| {
        next.wait == Some(WaitCondition::EarlierFaults)
            && next.outage().is_some()
            && soon_ms.contains(&next.at_ms)
    })
}

/// Returns whether the schedule is handwritten and the cluster can fail over. If so, a long fault on a named node must
/// cause a failover if that node turns out to be the leader.
pub(super) fn may_name_leader(info: &RunInfo, schedule: &Schedule) -> bool {
    let keeps_majority = !info.simulated || NodeGroup::has_spare_elector(&info.all_groups());
    schedule.request.is_none() && schedule.seed.is_none() && keeps_majority && !declares_no_failover(info)
}

fn declares_no_failover(info: &RunInfo) -> bool {
    info.plan.failover_time == Some(FailoverExpectation::Never) || info.lacks_failover
}

/// Adds entries that do not affect the verdict, but show the user what was and was not tested.
fn add_optional(info: &RunInfo, entries: &mut Vec<CoverageEntry>) {
    let mut optional = Vec::new();
    for group in &info.groups {
        optional.push(Requirement::Role(group.name.clone()));
    }
    for timeout in info.plan.timeouts.iter().flatten() {
        optional.push(Requirement::Timeout(nanos(*timeout)));
    }
    for (effect, name) in COMMON_EFFECTS {
        let is_relevant = match effect {
            // List thread stalls only under deterministic execution. Otherwise, the OS scheduler already
            // reorders threads.
            FaultEffect::StallsThreads => info.plan.is_deterministic(),
            FaultEffect::InterruptsStep => info.target_file.is_some(),
            _ => info.nodes > 1 || !FaultEffect::OF_LINKS.contains(&effect),
        };
        if is_relevant {
            optional.push(Requirement::Effect(name.to_owned()));
        }
    }
    // List large values only for real runs, because the simulator does not record value sizes. Calibration chooses
    // large values if the system can store them, so also list them if the plan has a failover time.
    let plan = &info.plan;
    if !info.simulated
        && (plan.preload.is_some() || plan.failover_time.is_some() || plan.value_size.is_some())
    {
        optional.push(Requirement::LargeValues);
    }
    if info.target_file.is_some() {
        optional.push(Requirement::OldProcess);
    }
    if info.earlier_tests.is_some() {
        optional.push(Requirement::OldKeys);
    }
    if info.has_compacted.is_some() {
        optional.extend([Requirement::TornWrite, Requirement::Compaction]);
    }
    if !info.unsent_requests.is_empty() {
        optional.push(Requirement::Requests(info.unsent_requests.clone()));
    }
    entries.extend(
        optional.into_iter().map(|requirement| CoverageEntry::new(requirement, RequirementScope::Optional)),
    );
}
