//! Withdraws findings about time that are not the system's fault.
//!
//! A missing answer looks the same whether the node hangs, the client gave up too early, the client crashed, or the controller
//! did not run. The judgements of time cannot tell these apart, but the record of the run can. If it explains a finding, that
//! finding is replaced by an unknown one that names the cause. Findings about safety are never touched.

mod cause;
#[cfg(test)]
mod tests;

use cause::{Cause, Evidence};
use ordalia_history::Operation;
use ordalia_history::verdict::wording::span;
use ordalia_history::verdict::{Checker, Finding, Interval, Judgement, TestVerdict, Verdict, message};

use super::liveness::{NOT_SETTLED, SETTLED_LATE};
use super::names::{LIVENESS, REQUIRED_AVAILABILITY};
use super::recorded::Recorded;
use super::run::NETWORK_NOT_HEALED;

/// What a finding about time rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Basis {
    /// The probes of the controller after the faults were healed.
    Heal,
    /// Missing answers from this time on, in nanoseconds since the start of the load.
    Answers { from_ns: u64 },
    /// Something that the nodes did not do in time.
    Deadline,
}

/// Replaces each finding about time that the record explains. The simulator has no stalls and no external clients.
pub(super) fn withdraw_explained(
    run: &Recorded<'_>,
    checkers: &[Box<dyn Checker>],
    verdict: &mut TestVerdict,
) {
    if run.info.simulated {
        return;
    }
    let evidence = Evidence::new(run.info, run.history);
    let load_end_ns = run.info.phases.first().map_or(0, |load| load.end_ns);
    for (name, judgement) in &mut verdict.checkers {
        let checker = checkers.iter().find(|checker| checker.name() == name);
        let basis = |finding: &Finding| match (name.as_str(), finding.kind.as_str()) {
            (LIVENESS, NOT_SETTLED | SETTLED_LATE) | ("run", NETWORK_NOT_HEALED) => Some(Basis::Heal),
            (LIVENESS | "recovery", _) => Some(Basis::Answers { from_ns: load_end_ns }),
            ("stats" | "availability" | REQUIRED_AVAILABILITY, _) => Some(Basis::Answers { from_ns: 0 }),
            _ => checker.is_some_and(|checker| checker.is_about_time(finding)).then_some(Basis::Deadline),
        };
        review(name, judgement, &evidence, basis);
    }
    verdict.valid = verdict.checkers.values().map(|judgement| judgement.valid).max().unwrap_or(verdict.valid);
}

fn review(
    name: &str,
    judgement: &mut Judgement,
    evidence: &Evidence<'_>,
    basis: impl Fn(&Finding) -> Option<Basis>,
) {
    let (mut causes, mut has_hint) = (Vec::new(), false);
    judgement.findings.retain_mut(|finding| {
        let Some(basis) = basis(finding) else { return true };
        let cause = explain(finding, basis, evidence);
        causes.extend(cause.filter(|cause| !causes.contains(cause)));
        has_hint = has_hint || cause.is_none() && name_the_timeout(finding, basis, evidence);
        cause.is_none()
    });
    if !causes.is_empty() {
        judgement.valid =
            judgement.findings.iter().map(|finding| finding.valid).max().unwrap_or(Verdict::Unknown);
        for cause in causes {
            judgement.add(Finding { property: name.to_owned(), ..evidence.finding(cause) });
        }
    }
}

fn explain(finding: &Finding, basis: Basis, evidence: &Evidence<'_>) -> Option<Cause> {
    match basis {
        Basis::Heal => evidence.explain_heal(finding.kind == SETTLED_LATE),
        Basis::Deadline => {
            let evident_ns = finding.facts.interval.map_or(evidence.end_ns(), |interval| interval.end_ns);
            evidence.stalled_shortly_before(evident_ns).then_some(Cause::Stall)
        }
        Basis::Answers { from_ns } => {
            let window = window(finding, from_ns, evidence);
            let by_operations = || evidence.explain_most(&unanswered(finding, window, evidence));
            let is_in_probe = finding.property == LIVENESS && evidence.stalled_in_probe();
            // The requests of the probe are not in the history.
            let by_retries = || {
                let has_no_proof =
                    finding.valid == Verdict::Unknown || unanswered(finding, window, evidence).is_empty();
                (has_no_proof && evidence.are_slow(&finding.facts.nodes)).then_some(Cause::ShortTimeout)
            };
            let stall = (is_in_probe || evidence.stalled_much(window)).then_some(Cause::Stall);
            stall.or_else(by_operations).or_else(by_retries)
        }
    }
}

/// Adds to a finding that stands that clients gave up, if most of them did. Returns whether it has.
fn name_the_timeout(finding: &mut Finding, basis: Basis, evidence: &Evidence<'_>) -> bool {
    let Basis::Answers { from_ns } = basis else { return false };
    let unanswered = unanswered(finding, window(finding, from_ns, evidence), evidence);
    let is_relevant = 2 * unanswered.iter().filter(|op| evidence.timed_out(op)).count() > unanswered.len();
    if is_relevant {
        let hint = message!("; clients gave up after {} (--client-timeout)", span(evidence.timeout_ns()));
        finding.message.extend(hint.parts);
    }
    is_relevant
}

/// From the beginning of a finding, but not later than `from_ns`, to the end of the run.
fn window(finding: &Finding, from_ns: u64, evidence: &Evidence<'_>) -> Interval {
    let start_ns = finding.facts.interval.map_or(from_ns, |interval| interval.start_ns.min(from_ns));
    Interval { start_ns, end_ns: evidence.end_ns() }
}

/// The unanswered operations that a finding is about: those at its nodes and of the kinds that it cites, if it names any.
fn unanswered<'a>(finding: &Finding, window: Interval, evidence: &Evidence<'a>) -> Vec<&'a Operation> {
    let facts = &finding.facts;
    let cited = evidence.unanswered.iter().filter(|op| facts.operations.contains(&op.invoke_index));
    let kinds: Vec<&str> = cited.map(|op| &*op.f).collect();
    let is_at_node = |op: &Operation| facts.nodes.iter().any(|node| op.node.as_deref() == Some(node));
    let is_meant = |op: &&Operation| {
        op.invoked_ns >= window.start_ns
            && (facts.nodes.is_empty() || is_at_node(op))
            && (kinds.is_empty() || kinds.contains(&&*op.f))
    };
    evidence.unanswered.iter().copied().filter(is_meant).collect()
}
