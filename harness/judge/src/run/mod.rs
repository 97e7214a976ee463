//! Judges a single run.
//!
//! Real and simulated runs follow the same rules, whether they are judged from memory ([`judge`]) or from a run
//! directory ([`judge_directory`]). A verdict depends only on the run's records, so the runner must record everything
//! that could affect it.

mod blame;
mod capacity;
mod clients;
mod completion;
mod compression;
mod directory;
mod early_end;
mod faults;
mod final_phase;
mod interference;
mod liveness;
mod names;
mod online_checker;
mod outages;
mod partial_commit;
mod power_loss;
mod preload;
mod probe;
mod recorded_run;
mod responses;
mod status;
mod suspects;
mod unreadable_data;
mod weaker_claims;

use std::collections::{BTreeMap, BTreeSet};

pub use blame::{CONTROLLER_STALLED, withdraw_unconverged};
pub use capacity::{KEYS_REFUSED, STORE_FULL, means_full};
pub use clients::ClientExceptions;
pub use completion::is_failure_to_start;
pub use compression::UNCONFIRMED;
pub use directory::{find_outage, judge_captured, judge_directory};
pub use faults::FaultLimitations;
use final_phase::FinalPhase;
pub(crate) use final_phase::{advise_on_unread, required_reads};
pub use liveness::WRITES_STOPPED;
pub use names::{ASSERTIONS, CLIENTS, JUDGEMENTS, LIVENESS, REQUIRED_AVAILABILITY, RESPONSES, STATUS};
use ordalia_history::verdict::{
    Budget, Checker, Finding, History, Judgement, LinearizabilityFailure, Metric, MetricInputs,
    OperationSource, TestVerdict, Verdict, VerdictCriteria,
};
use ordalia_history::{FaultWindow, Operation};
use ordalia_node::Assertions;
pub use power_loss::PowerLoss;
pub(crate) use power_loss::torn_writes;
pub use preload::NO_PRELOAD;
pub use probe::{FailingOperationTypes, KIND_NEVER_SUCCEEDED, KIND_NOT_RECOVERED, has_refusing_node};
pub use recorded_run::RecordedRun;
pub(crate) use recorded_run::StreamedRun;
pub use status::StatusCheckCaveats;
pub use suspects::{FaultEvidence, Suspect, SuspectFaults};
pub use weaker_claims::judge_claim;

use ordalia_store::record::{Phase, PreloadCheck, RunInfo, StatusSample};

use crate::coverage::{self, LeaderTracker, Leadership};
use crate::{Coverage, RunVerdict, Stats, Trail};

/// Judges a run by checking its history against the workload's criteria and verifying that the run went as
/// planned. `status` contains the node status samples in chronological order.
pub fn judge(
    run: &RecordedRun<'_>,
    status: &[StatusSample],
    criteria: &VerdictCriteria,
    budget: &Budget,
) -> RunVerdict {
    let RecordedRun { info, schedule, faults, history, is_torn } = *run;
    let mut judgements = BTreeMap::new();
    for checker in &criteria.checkers {
        judgements.insert(checker.name().to_owned(), checker.check(history, budget));
    }
    let mut tracker = LeaderTracker::new(info);
    for sample in status {
        tracker.add(sample);
    }
    let source = WithFaults { history, faults: history.faults() };
    let run = StreamedRun { info, schedule, faults, history: &source, is_torn };
    let trace =
        &mut |finding: &Finding, cited: &[&Operation]| Trail::new(finding, cited, history, info, None);
    conclude(&run, Some(history), &tracker.leadership, criteria, judgements, trace)
}

/// A history with its faults. Several judgements ask for them, and finding them takes a pass over all events.
struct WithFaults<'a> {
    history: &'a History,
    faults: Vec<FaultWindow>,
}

impl OperationSource for WithFaults<'_> {
    fn each(&self, visit: &mut dyn FnMut(&Operation)) {
        self.history.each(visit);
    }

    fn operation_count(&self) -> usize {
        self.history.operation_count()
    }

    fn faults(&self) -> Vec<FaultWindow> {
        self.faults.clone()
    }
}

/// Follows the value of a violation, given the operations that it cites.
type Tracer<'a> = dyn FnMut(&Finding, &[&Operation]) -> Option<Trail> + 'a;

/// Combines the checker judgements with the run-level judgements and coverage. `loaded_history` is the
/// history, if it is in memory.
fn conclude(
    run: &StreamedRun<'_>,
    loaded_history: Option<&History>,
    leadership: &Leadership,
    criteria: &VerdictCriteria,
    mut judgements: BTreeMap<String, Judgement>,
    trace: &mut Tracer<'_>,
) -> RunVerdict {
    let operations = judgements.get_mut(Stats::NAME).map(Stats::take_requirements).unwrap_or_default();
    let coverage = coverage::measure(run, leadership, criteria, &judgements, operations);
    // Note which checkers merely lacked data, before `judge_properties` replaces their findings with external causes
    // such as a stall. Whatever the cause, the run is still *thin*: other runs can supply the missing evidence.
    let is_short = |judgement: &Judgement| {
        !judgement.findings.is_empty()
            && judgement.findings.iter().all(|finding| Finding::is_shortage(&finding.kind))
    };
    let short = Vec::from_iter(
        judgements.iter().filter(|(_, judgement)| is_short(judgement)).map(|(name, _)| name.clone()),
    );

    let mut verdict = judge_properties(run, loaded_history, &criteria.checkers, judgements, &coverage);
    add_context(run, trace, &mut verdict);
    let is_excused =
        |name: &String, judgement: &Judgement| judgement.valid == Verdict::Unknown && short.contains(name);
    let may_be_thin = verdict
        .checkers
        .iter()
        .all(|(name, judgement)| judgement.valid == Verdict::Valid || is_excused(name, judgement));
    let is_complete =
        run.info.heal.is_some() && run.info.ended_early.is_none() && judge_unusable(run.info).is_none();

    // Drop the `stats` findings about too few operations, because the coverage judgement reports them together with all
    // other unmet requirements.
    if verdict.valid == Verdict::Unknown
        && let Some(stats) = verdict.checkers.get_mut(Stats::NAME)
    {
        stats.findings.retain(|finding| finding.kind != Finding::TOO_FEW);
        stats.valid = stats.findings.iter().map(|finding| finding.valid).max().unwrap_or(Verdict::Valid);
    }
    RunVerdict::new(verdict, coverage, may_be_thin, is_complete)
}

/// Returns the only judgement of a run whose history is of no use, because the engine failed or the load never started.
fn judge_unusable(info: &RunInfo) -> Option<Judgement> {
    let has_no_load = info.phases.is_empty() && !info.unresponsive.is_empty();
    interference::judge_engine(info).or_else(|| has_no_load.then(|| completion::judge_start(info)))
}

/// Adds the run-level judgements to the checker judgements.
fn judge_properties(
    run: &StreamedRun<'_>,
    loaded_history: Option<&History>,
    checkers: &[Box<dyn Checker>],
    judgements: BTreeMap<String, Judgement>,
    coverage: &Coverage,
) -> TestVerdict {
    if let Some(judgement) = judge_unusable(run.info) {
        return TestVerdict::compose([("run".to_owned(), judgement.with_property("run"))].into());
    }

    let mut verdict = TestVerdict::compose(judgements);

    // Each pass rereads a long history from disk, so collect the data for three judgements in one pass.
    let mut malformed = responses::MalformedResponses::default();
    let mut final_phase = FinalPhase::new(run.info);
    let mut client_errors = clients::ClientErrors::default();
    run.history.each(&mut |operation| {
        client_errors.add(operation);
        malformed.add(operation);
        final_phase.add(operation);
    });
    if let Some(judgement) = malformed.judge(run.history) {
        verdict.add(RESPONSES, judgement);
    }
    if let Some(judgement) = client_errors.judge(run.history, run.info.concurrency() as u64) {
        verdict.add(CLIENTS, judgement);
    }

    verdict.metrics = metrics(run.info, loaded_history, checkers);

    // Judge the run itself: whether the injectors worked, the run finished, and the cluster recovered.
    verdict.add(faults::FAULTS, faults::judge_faults(run.info, run.schedule, run.faults));
    verdict.add("run", completion::judge_run(run.info, run.is_torn));
    let mut liveness = liveness::judge_liveness(run.info, &final_phase, run.history);
    outages::judge_outages(run, &mut liveness);
    capacity::excuse_full_store(run.info, run.schedule, &mut liveness);
    verdict.add(LIVENESS, liveness);
    if let Some(judgement) = preload::judge_preload(run.info) {
        verdict.add(PreloadCheck::PROPERTY, judgement);
    }

    // Invariants and assertions were checked during the run, so they are valid unless it recorded a violation.
    for invariant in &run.info.invariants {
        verdict.add(invariant, Judgement::new(Verdict::Valid));
    }
    if !run.info.assertions.is_empty() {
        verdict.add(ASSERTIONS, judge_assertions(&run.info.assertions));
    }
    for finding in &run.info.findings {
        add_finding(finding.clone(), &mut verdict);
    }

    // Revise the findings that external causes explain.
    withdraw_unconverged(run.info, checkers, &mut verdict);
    blame::withdraw_explained(run, checkers, &mut verdict);
    // Add failed failovers afterwards, because each attempt was already checked for stalls and overload.
    if let Some(finding) = coverage::failed_failover(&coverage.failover_attempts) {
        add_finding(Finding { property: LIVENESS.to_owned(), ..finding }, &mut verdict);
    }
    early_end::account_for_early_end(run.info, checkers, &mut verdict);
    interference::downgrade_violations(run.info, &mut verdict);
    compression::withhold_timing_violations(run.info, checkers, &mut verdict);
    mark_expected(run.info, &mut verdict);
    verdict
}

/// Returns the traffic metrics, plus the checker metrics if the history is in memory.
fn metrics(info: &RunInfo, loaded_history: Option<&History>, checkers: &[Box<dyn Checker>]) -> Vec<Metric> {
    let RunInfo { nodes, messages, traffic, phases, .. } = info;
    let Some(load) = phases.iter().find(|phase| phase.name == "load") else { return Vec::new() };

    let mut metrics: Vec<Metric> = Vec::new();
    if let Some(traffic) = traffic {
        metrics.extend(traffic.metrics());
    }
    if let Some(history) = loaded_history {
        let measured = MetricInputs { history, nodes: *nodes, load_ns: load.end_ns, messages: *messages };
        for checker in checkers {
            metrics.extend(checker.metrics(&measured));
        }
    }
    metrics.retain(|metric| metric.value.is_finite());
    metrics
}

/// Counts the assertions that the run reached. A single run need not reach them all. `add_finding` adds any violations.
fn judge_assertions(assertions: &Assertions) -> Judgement {
    let mut judgement = Judgement::new(Verdict::Valid);
    let missing = assertions.missing().count();
    judgement.detail("reached", assertions.iter().len() - missing);
    judgement.detail("not_reached", missing);
    judgement
}

/// Marks all violations as expected if the run injected faults that break the target's assumptions.
fn mark_expected(info: &RunInfo, verdict: &mut TestVerdict) {
    if info.beyond_assumptions.is_empty() {
        return;
    }
    let findings = verdict.checkers.values_mut().flat_map(|judgement| &mut judgement.findings);
    for violation in findings.filter(|finding| finding.valid == Verdict::Invalid) {
        violation.beyond_assumptions.clone_from(&info.beyond_assumptions);
    }
}

/// Adds run-level context to the findings: the number of clients and, for violations, a refined kind and suspect
/// faults.
fn add_context(run: &StreamedRun<'_>, trace: &mut Tracer<'_>, verdict: &mut TestVerdict) {
    let mut violations = Vec::new();
    for finding in verdict.checkers.values_mut().flat_map(|judgement| &mut judgement.findings) {
        finding.concurrency = Some(run.info.concurrency() as u64);
        if finding.valid == Verdict::Invalid {
            violations.push(finding);
        }
    }
    if violations.is_empty() {
        return;
    }

    let indices =
        BTreeSet::from_iter(violations.iter().flat_map(|finding| finding.facts.operations.iter().copied()));
    let mut operations = BTreeMap::new();
    run.history.each(&mut |operation| {
        if indices.contains(&operation.invoke_index) {
            operations.insert(operation.invoke_index, operation.clone());
        }
    });
    let suspects =
        SuspectFaults { windows: &run.history.faults(), records: run.faults, nodes: run.info.nodes };
    let mut followed = BTreeSet::new();
    for finding in violations {
        let cited = Vec::from_iter(finding.facts.operations.iter().filter_map(|index| operations.get(index)));
        // Relabelling and tracing each take a pass over the history, so do them only for the first finding of each
        // kind.
        let is_first = followed.insert((finding.property.clone(), finding.kind.clone()));
        if let Some(phase) = run.info.phases.iter().find(|phase| is_first && phase.name == Phase::FINAL) {
            partial_commit::label(finding, &cited, run.history, suspects.windows, phase.start_ns);
        }
        let trail = if is_first && !cited.is_empty() { trace(finding, &cited) } else { None };
        let identified = suspects.identify(finding, &cited, trail.as_ref());
        // A history cannot tell a loss from a stale read if the key is soon overwritten.
        if finding.kind == LinearizabilityFailure::STALE_READ
            && trail.is_some_and(|trail| {
                identified.iter().any(|suspect| suspect.has_destroyed(&trail, suspects.nodes))
            })
        {
            LinearizabilityFailure::LOST_WRITE.clone_into(&mut finding.kind);
        }
        finding.faults = identified.iter().map(|suspect| suspect.fault.fault).collect();
        finding.suspect = identified.first().map(|suspect| suspect.fault.kind.clone());
    }
}

/// Adds a violation that no checker reported to the judgement for its property.
fn add_finding(finding: Finding, verdict: &mut TestVerdict) {
    let property = finding.property.clone();
    let mut judgement = verdict.checkers.remove(&property).unwrap_or_else(|| Judgement::new(Verdict::Valid));
    judgement.add(finding);
    verdict.add(&property, judgement);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn violation_outside_the_targets_assumptions_is_marked_as_expected() {
        let mut broken = Judgement::new(Verdict::Valid);
        broken.broken("stale", "n2 read an old value");
        let judged = |beyond_assumptions| {
            let info = RunInfo { beyond_assumptions, ..RunInfo::default() };
            let mut verdict = TestVerdict::compose([("linearizable".to_owned(), broken.clone())].into());
            mark_expected(&info, &mut verdict);
            verdict.checkers["linearizable"].reasons()[0].clone()
        };
        assert_eq!(judged(Vec::new()), "n2 read an old value");
        let expected = "outside the target's assumptions (clock): n2 read an old value";
        assert_eq!(judged(vec!["clock".to_owned()]), expected);
    }
}
