//! Records a run's evidence against its requirements.

use std::collections::BTreeMap;

use ordalia_history::FaultEffect;
use ordalia_history::verdict::{Finding, Judgement, Verdict, VerdictCriteria};
use ordalia_nemesis::{FaultKind, Outage, PossibleLeader};
use ordalia_store::record::{RunInfo, StateHash, struck_ns};

use super::attempts::{advise_on_miss, unresolved_misses};
use super::derive::{COMMON_EFFECTS, derive, may_name_leader};
use super::disturbances::Disturbances;
use super::exposure::process_age_ns;
use super::failovers::{FailoverEvidence, Leadership};
use super::faults::EffectiveFaults;
use super::requests::mark_if_failed;
use super::writes::Writes;
use super::{Coverage, CoverageEntry, Exposure, Requirement, RequirementScope};
use crate::Stats;
use crate::run::{StreamedRun, advise_on_unread, required_reads, torn_writes};

/// The maximum number of power losses for which the writes at risk are reported.
const MAX_LISTED: usize = 8;

/// The minimum size of a large value, in bytes. This is about one page, and matches the size of preloaded values.
const LARGE_VALUE_BYTES: u64 = 4_000;

/// The uptime at which a process is considered old, in nanoseconds. Many timers and leases expire within this time.
const OLD_PROCESS_NS: u64 = 60_000_000_000;

struct RunEvidence<'a> {
    run: &'a StreamedRun<'a>,
    criteria: &'a VerdictCriteria,
    judgements: &'a BTreeMap<String, Judgement>,
    faults: &'a EffectiveFaults<'a>,
    failovers: FailoverEvidence<'a>,
    longest_fault_ns: u64,
    process_age_ns: u64,
    has_large_values: bool,
}

/// Derives a run's requirements and records its evidence. `operations` contains the entries produced by [`Stats`], and
/// `judgements` contains the results of the workload's checkers.
pub(crate) fn measure(
    run: &StreamedRun<'_>,
    leadership: &Leadership,
    criteria: &VerdictCriteria,
    judgements: &BTreeMap<String, Judgement>,
    operations: Vec<CoverageEntry>,
) -> Coverage {
    let writes = Writes::new(run);
    let has_state = operations.iter().any(|entry| entry.requirement == Requirement::ObservedWrite);
    let faults = EffectiveFaults::new(run, &writes, has_state);

    let mut coverage = Coverage { workload: run.info.workload.clone(), ..Coverage::default() };
    for fault in faults.counted() {
        let length_ns = fault
            .window
            .end_ns
            .unwrap_or(writes.load_end_ns)
            .saturating_sub(struck_ns(run.faults, &fault.window));
        coverage.faults += 1;
        coverage.longest_fault_ns = coverage.longest_fault_ns.max(length_ns);
    }
    if !run.info.simulated {
        let losses = faults.effective.iter().filter(|fault| fault.window.has(FaultEffect::LosesUnsyncedData));
        coverage.writes_at_risk =
            losses.take(MAX_LISTED).map(|fault| writes.at_risk(&fault.window).len() as u64).collect();
        let reached = run.faults.iter().flat_map(|record| record.evidence.crash_points());
        coverage.crash_points = reached.filter_map(|reached| reached.point).collect();
        let preload =
            run.info.plan.preload.filter(|preload| preload.0 > 0 && run.info.preload_error.is_none());
        coverage.preload_bytes = preload.map(|preload| preload.0);
        coverage.large_value_bytes = run.info.largest_value_bytes.filter(|bytes| *bytes >= LARGE_VALUE_BYTES);
    }

    if run.info.plan.randomize {
        coverage.exposure = Some(Box::new(Exposure::measure(run, &faults, writes.load_end_ns)));
    }

    let failovers = FailoverEvidence::new(run.info, leadership, &faults, &writes);
    let disturbances = Disturbances::new(run);
    coverage.failover_attempts = failovers.attempts(&disturbances);
    let longest_fault_ns = coverage.longest_fault_ns;
    let has_large_values = coverage.preload_bytes.is_some() || coverage.large_value_bytes.is_some();
    let evidence = RunEvidence {
        run,
        criteria,
        judgements,
        faults: &faults,
        failovers,
        longest_fault_ns,
        process_age_ns: process_age_ns(run, &faults, writes.load_end_ns),
        has_large_values,
    };
    coverage.requirements = derive(run.info, run.schedule, criteria, operations);
    for entry in &mut coverage.requirements {
        evidence.record(entry);
        mark_if_failed(run, &disturbances, entry);
    }
    require_due_failovers(run.info, &mut coverage);
    coverage
}

/// Adds an unmet requirement for a missed failover, so that the run's successful failovers cannot mask it.
fn require_due_failovers(info: &RunInfo, coverage: &mut Coverage) {
    let is_reported = coverage.unmet().any(|entry| matches!(entry.requirement, Requirement::Failover { .. }));
    if !is_reported && let Some(miss) = unresolved_misses(info, &coverage.failover_attempts).first() {
        let mut entry = CoverageEntry::new(Requirement::DueFailovers, RequirementScope::Run);
        entry.record(0, || advise_on_miss(miss));
        coverage.requirements.push(entry);
    }
}

impl RunEvidence<'_> {
    /// Records the evidence for an entry. The match is exhaustive, so that new requirements cannot be overlooked.
    fn record(&self, entry: &mut CoverageEntry) {
        let info = self.run.info;
        match entry.requirement.clone() {
            Requirement::Fault(requested) => {
                let candidates = self.faults.candidates(&requested);
                entry.record(self.faults.count(&candidates), || self.faults.advise(&candidates));
            }
            Requirement::AnyFault => {
                let candidates = Vec::from_iter(&self.run.schedule.faults);
                entry.record(self.faults.count(&candidates), || self.faults.advise(&candidates));
            }
            Requirement::TriggeredFault(name) => {
                let candidates = self.run.schedule.triggered_faults(name.as_deref());
                entry.record(self.faults.count(&candidates), || self.faults.advise(&candidates));
            }
            Requirement::RoundEvent(trigger) => self.faults.record_round_event(entry, &trigger),
            Requirement::Step { id, .. } => {
                let problem = self.faults.check_step(id);
                entry.record(u64::from(problem.is_none()), || problem.unwrap_or_default());
                entry.has_failed =
                    !entry.is_met() && self.faults.lacked_recovery(id) && !info.was_overloaded();
            }
            Requirement::Failover { group, cause } => self.record_failover(entry, group.as_deref(), cause),
            Requirement::Claim(_) => self.record_claim(entry),
            Requirement::FinalRead(node) => {
                for reads in required_reads(info).filter(|reads| reads.name == node) {
                    let is_read = reads.unread == 0 && (reads.served > 0 || reads.refused > 0);
                    entry.record(u64::from(is_read), || advise_on_unread(info, reads));
                }
                // A node that cannot be read may have lost data in this particular run.
                entry.has_failed = !entry.is_met();
            }
            Requirement::SomeStates => {
                entry.record(compared_states(info).len() as u64, || advise_on_states(info))
            }
            Requirement::AllStates => {
                let compared = compared_states(info);
                let is_compared = |state: &StateHash| compared.iter().any(|other| other.node == state.node);
                let has_all =
                    !compared.is_empty() && info.states.iter().all(is_compared) && info.state_error.is_none();
                entry.record(u64::from(has_all), || advise_on_states(info));
            }
            Requirement::Role(role) => {
                entry.observed =
                    self.faults.counted().filter(|fault| self.faults.hits_role(fault, &role)).count() as u64;
            }
            Requirement::Timeout(timeout_ns) => {
                entry.observed = u64::from(self.longest_fault_ns > timeout_ns)
            }
            Requirement::Effect(name) => {
                for (effect, _) in COMMON_EFFECTS.iter().filter(|(_, known)| *known == name) {
                    // Exclude upgrades: they also stop a process, but a clean shutdown is not a crash.
                    let faults =
                        self.faults.counted().filter(|fault| fault.timed.fault.kind() != FaultKind::Upgrade);
                    entry.observed = faults.filter(|fault| fault.window.has(*effect)).count() as u64;
                }
            }
            Requirement::LargeValues => entry.observed = u64::from(self.has_large_values),
            Requirement::OldProcess => entry.observed = u64::from(self.process_age_ns >= OLD_PROCESS_NS),
            Requirement::OldKeys => {
                entry.observed =
                    u64::from(info.preload_check.as_ref().is_some_and(|check| check.has_old_keys))
            }
            Requirement::Compaction => entry.observed = u64::from(info.has_compacted == Some(true)),
            Requirement::TornWrite => entry.observed = torn_writes(self.run.faults),
            Requirement::RestartAfterDiskError => entry.observed = self.faults.restarted_disk_errors(),
            // This entry names the request types that the workload never sends, so it is never met.
            Requirement::Requests(_) => {}
            // `Stats` has already counted these, because only the workload can define an observation.
            Requirement::AnyOperation
            | Requirement::Responses(_)
            | Requirement::Successes(_)
            | Requirement::ObservedWrite => {}
            // `require_due_failovers` adds this entry after all other evidence is recorded.
            Requirement::DueFailovers => {}
            // These apply only to batches.
            Requirement::Planned(_)
            | Requirement::Seeds
            | Requirement::Completion
            | Requirement::CoveragePoints => {}
        }
    }

    fn record_failover(&self, entry: &mut CoverageEntry, group: Option<&str>, cause: Option<Outage>) {
        let info = self.run.info;
        let mut possible_leaders = PossibleLeader::all(&info.all_groups(), group);
        let counts =
            possible_leaders.iter().map(|possible_leader| self.failovers.count(possible_leader, cause));
        entry.observed = counts.min().unwrap_or(0);
        if may_name_leader(info, self.run.schedule)
            && possible_leaders
                .iter()
                .any(|possible_leader| self.failovers.was_due(self.run.schedule, possible_leader))
        {
            entry.scope = RequirementScope::Run;
        }
        if entry.scope != RequirementScope::Optional {
            possible_leaders.retain(|possible_leader| self.failovers.count(possible_leader, cause) == 0);
            entry.record(entry.observed, || self.failovers.advise(&possible_leaders, cause));
        }
    }

    /// Marks the claim as decided if all of the workload's checkers reached a verdict.
    fn record_claim(&self, entry: &mut CoverageEntry) {
        let mut undecided = Vec::new();
        let mut is_too_short = true;
        for checker in self.criteria.checkers.iter().filter(|checker| checker.name() != Stats::NAME) {
            let judgement = self.judgements.get(checker.name());
            if judgement.is_none_or(|judgement| judgement.valid == Verdict::Unknown) {
                undecided.push(checker.name());
                let mut findings = judgement.iter().flat_map(|judgement| &judgement.findings);
                is_too_short &= findings.all(|finding| Finding::is_shortage(&finding.kind));
            }
        }
        let is_decided = undecided.is_empty() && !self.criteria.checkers.is_empty();
        entry.record(u64::from(is_decided), || {
            if undecided.is_empty() {
                return "the workload has no checkers; choose a --claim".to_owned();
            }
            let change = if is_too_short { "use a longer --time-limit" } else { "see its finding" };
            format!("{} could not reach a verdict; {change}", undecided.join(" and "))
        });
    }
}

/// Returns the state hashes that can be compared, because another replica reported a hash at the same log index.
fn compared_states(info: &RunInfo) -> Vec<&StateHash> {
    let is_comparable = |state: &StateHash, other: &StateHash| {
        other.node != state.node
            && other.index == state.index
            && info.replica_set_of(other.node) == info.replica_set_of(state.node)
    };
    info.states.iter().filter(|state| info.states.iter().any(|other| is_comparable(state, other))).collect()
}

fn advise_on_states(info: &RunInfo) -> String {
    let why =
        info.state_error.as_deref().unwrap_or("the replicas did not report their hashes at the same index");
    format!("{why}; `ordalia target check` shows what [state] selects")
}
