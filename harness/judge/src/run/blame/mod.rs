//! Withdraws timing findings that are not the system's fault.
//!
//! A missing response looks the same whether the node hung, the client gave up too early, the client crashed,
//! or the controller stalled. Timing checks cannot distinguish these cases, but the run record can. A finding
//! that the record explains is replaced by an unknown one that reports the cause. Safety findings are never
//! affected.

mod cause;
#[cfg(test)]
mod tests;

pub use cause::{CONTROLLER_STALLED, is_significantly_stalled};
use cause::{Cause, CauseEvidence, MissingResponses};
use ordalia_history::verdict::wording::span;
use ordalia_history::verdict::{Checker, Finding, Interval, Judgement, TestVerdict, Verdict, message};
use ordalia_store::record::RunInfo;

use super::completion::NETWORK_NOT_HEALED;
use super::liveness::{NOT_SETTLED, SETTLED_LATE};
use super::names::{LIVENESS, REQUIRED_AVAILABILITY};
use super::probe::{KIND_NOT_RECOVERED, NODE_NOT_RECOVERED};
use super::recorded_run::StreamedRun;
use crate::Stats;

/// The evidence that a timing finding is based on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Basis {
    /// The controller's readiness checks after the faults were healed.
    Heal,
    /// Responses missing from this time onwards, in nanoseconds since the load started.
    Responses { from_ns: u64 },
    /// A deadline that the nodes missed.
    Deadline,
    /// A final state that is expected only if the cluster recovered.
    Recovery,
}

impl Basis {
    /// `None` if a finding of the judgement `name` is unrelated to timing.
    fn of(info: &RunInfo, name: &str, checker: Option<&dyn Checker>, finding: &Finding) -> Option<Self> {
        let load_end_ns = info.phases.first().map_or(0, |load| load.end_ns);
        let has_not_recovered = info.heal.as_ref().is_some_and(|heal| !heal.problems.is_empty());
        match (name, finding.kind.as_str()) {
            (LIVENESS, NOT_SETTLED | SETTLED_LATE) | ("run", NETWORK_NOT_HEALED) => Some(Self::Heal),
            (LIVENESS | "recovery", _) => Some(Self::Responses { from_ns: load_end_ns }),
            (Stats::NAME | "availability" | REQUIRED_AVAILABILITY, _) => Some(Self::Responses { from_ns: 0 }),
            _ if checker?.is_about_time(finding) => Some(Self::Deadline),
            _ if has_not_recovered && checker?.relies_on_recovery(finding) => Some(Self::Recovery),
            _ => None,
        }
    }
}

/// Whether a finding of the judgement `name` could disappear if the system had more time.
pub(super) fn is_about_timing(
    info: &RunInfo,
    name: &str,
    checker: Option<&dyn Checker>,
    finding: &Finding,
) -> bool {
    Basis::of(info, name, checker, finding).is_some()
}

/// Replaces each timing finding that the run record explains. Simulated runs have no stalls, so they are skipped unless
/// they retried requests that timed out, which happens only for async services.
pub(super) fn withdraw_explained(
    run: &StreamedRun<'_>,
    checkers: &[Box<dyn Checker>],
    verdict: &mut TestVerdict,
) {
    if run.info.simulated && run.info.retries.is_empty() {
        return;
    }
    let evidence = CauseEvidence::new(run.info, run.schedule, run.history);
    for (name, judgement) in &mut verdict.checkers {
        let checker = checkers.iter().find(|checker| checker.name() == name).map(Box::as_ref);
        review(name, judgement, &evidence, |finding| Basis::of(run.info, name, checker, finding));
    }
    let worst = verdict.checkers.values().map(|judgement| judgement.valid).max();
    verdict.valid = worst.expect("every run has built-in judgements");
}

/// Withdraws findings about missing data if the final reads were skipped, or stopped while data was still arriving.
pub fn withdraw_unconverged(info: &RunInfo, checkers: &[Box<dyn Checker>], verdict: &mut TestVerdict) {
    let still_arriving = super::final_phase::still_arriving(info);
    let not_awaited = super::final_phase::not_awaited(info);
    if still_arriving.is_none() && not_awaited.is_none() {
        return;
    }
    for checker in checkers {
        let not_awaited = if checker.is_eventual() { not_awaited.as_ref() } else { None };
        let Some(finding) = still_arriving.as_ref().or(not_awaited) else { continue };
        let Some(judgement) = verdict.checkers.get_mut(checker.name()) else { continue };
        let before = judgement.findings.len();
        judgement.findings.retain(|finding| !checker.relies_on_recovery(finding));
        if judgement.findings.len() < before {
            judgement.valid =
                judgement.findings.iter().map(|finding| finding.valid).max().unwrap_or(Verdict::Unknown);
            judgement.add(Finding { property: checker.name().to_owned(), ..finding.clone() });
        }
    }
    verdict.valid = verdict.checkers.values().map(|judgement| judgement.valid).max().unwrap_or(verdict.valid);
}

/// Replaces a judgement's explained findings with their causes. `basis` returns `None` for findings unrelated to
/// timing.
fn review(
    name: &str,
    judgement: &mut Judgement,
    evidence: &CauseEvidence<'_>,
    basis: impl Fn(&Finding) -> Option<Basis>,
) {
    let mut causes = Vec::new();
    let mut has_hint = false;
    judgement.findings.retain_mut(|finding| {
        let Some(basis) = basis(finding) else { return true };
        let (cause, clients_gave_up) = explain(finding, basis, evidence);
        // A compressed clock magnifies every stall. Its violations are withheld anyway, and a run in real time decides.
        if cause == Some(Cause::Stall) && finding.valid == Verdict::Invalid && evidence.is_compressed() {
            return true;
        }
        if let Some(cause) = cause
            && !causes.contains(&cause)
        {
            causes.push(cause);
        }
        if clients_gave_up && !has_hint {
            let hint =
                message!("; clients timed out after {} (--client-timeout)", span(evidence.timeout_ns()));
            finding.message.extend(hint.parts);
            has_hint = true;
        }
        cause.is_none()
    });

    // Compute the verdict from the remaining findings, and add an unknown finding for each cause.
    if !causes.is_empty() {
        judgement.valid =
            judgement.findings.iter().map(|finding| finding.valid).max().unwrap_or(Verdict::Unknown);
        for cause in causes {
            judgement.add(Finding { property: name.to_owned(), ..evidence.finding(cause) });
        }
    }
}

/// Returns a finding's external cause, if any, and whether to add a hint about `--client-timeout`. The hint is needed
/// if there is no such cause and most of the operations without a response timed out.
fn explain(finding: &Finding, basis: Basis, evidence: &CauseEvidence<'_>) -> (Option<Cause>, bool) {
    match basis {
        Basis::Heal => (evidence.explain_heal(finding.kind == SETTLED_LATE), false),
        Basis::Recovery => (evidence.explain_heal(false), false),
        Basis::Deadline => {
            let evident_ns = finding.facts.interval.map_or(evidence.end_ns(), |interval| interval.end_ns);
            (evidence.stalled_shortly_before(evident_ns).then_some(Cause::Stall), false)
        }
        Basis::Responses { from_ns } => {
            let window = window(finding, from_ns, evidence);
            let is_in_probe = finding.property == LIVENESS && evidence.stalled_in_probe();
            if is_in_probe || evidence.is_significantly_stalled(window) {
                return (Some(Cause::Stall), false);
            }
            let missing_responses = evidence.missing_responses(&finding.facts, window.start_ns);
            let cause = missing_responses
                .main_cause()
                .or_else(|| explain_by_retries(finding, &missing_responses, evidence))
                .or(evidence.lasting_fault());
            (cause, cause.is_none() && 2 * missing_responses.timed_out > missing_responses.count)
        }
    }
}

/// Blames the client timeout if the finding's nodes responded when requests were retried with a longer one. The
/// liveness probe's requests are not in the history, so these retries are the only evidence for its findings.
fn explain_by_retries(
    finding: &Finding,
    missing_responses: &MissingResponses,
    evidence: &CauseEvidence<'_>,
) -> Option<Cause> {
    let has_no_proof = finding.valid == Verdict::Unknown || missing_responses.count == 0;
    (has_no_proof && evidence.are_slow(&finding.facts.nodes)).then_some(Cause::ShortTimeout)
}

/// Returns the time span from the start of a finding, or from `from_ns` if that is earlier, to the end of the run.
fn window(finding: &Finding, from_ns: u64, evidence: &CauseEvidence<'_>) -> Interval {
    let start_ns = finding.facts.interval.map_or(from_ns, |interval| interval.start_ns.min(from_ns));
    // These findings are based on the probe, so include it. The final phase alone may last only milliseconds.
    let is_from_probe = [KIND_NOT_RECOVERED, NODE_NOT_RECOVERED].contains(&finding.kind.as_str());
    Interval { start_ns, end_ns: if is_from_probe { evidence.probe_end_ns() } else { evidence.end_ns() } }
}
