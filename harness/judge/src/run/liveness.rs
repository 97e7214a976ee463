//! Liveness: after all faults are healed, the cluster must make progress again.

use ordalia_history::Operation;
use ordalia_history::verdict::text::{many, quoted_error};
use ordalia_history::verdict::wording::{describe, key_prefix, listed, span};
use ordalia_history::verdict::{Finding, Judgement, Message, OperationSource, Verdict, message};
use ordalia_node::ErrorCode;

use super::final_phase::{FinalPhase, judge_convergence};
use super::names::LIVENESS;
use super::probe::judge_probe;
use super::unreadable_data::judge_unreadable;
use crate::coverage::FINAL_READ_FAILED;
use ordalia_store::record::{CLIENT_ASSERTION, CLIENT_EXCEPTION, HealInfo, Phase, Programs, RunInfo};

/// The finding kind for a cluster that never became ready after healing.
pub(super) const NOT_SETTLED: &str = "not-settled";
/// The finding kind for a cluster that became ready only after the liveness limit.
pub(super) const SETTLED_LATE: &str = "settled-late";
/// The finding kind for a used cluster that no longer serves a write of the previous test.
pub const WRITES_STOPPED: &str = "writes-stopped";

/// Judges whether the cluster recovered within the time limit after the last heal.
pub(super) fn judge_liveness(
    info: &RunInfo,
    final_phase: &FinalPhase,
    history: &dyn OperationSource,
) -> Judgement {
    let limit_ms = info.liveness_ms();
    let mut judgement = Judgement::new(Verdict::Valid);
    judgement.detail("limit_ms", limit_ms);
    if info
        .findings
        .iter()
        .any(|finding| finding.property == LIVENESS && finding.kind != Finding::FIRST_START)
    {
        // The run stopped at this liveness violation, so there is no recovery to judge.
        return judgement;
    }
    let Some(heal) = &info.heal else {
        judgement.unknown("ended-early", "the run ended before its recovery could be judged");
        return judgement;
    };

    // The cluster must settle first. Final-phase responses are judged only if it did.
    judgement.detail("settled_ms", heal.took_ms);
    judge_heal(heal, limit_ms, &mut judgement);
    if heal.problems.is_empty() {
        judge_responses(info, limit_ms, final_phase, &mut judgement);
        if judgement.valid == Verdict::Valid {
            judge_unreadable(info, final_phase, history, &mut judgement);
        }
        if judgement.valid == Verdict::Valid {
            judge_final_reads(final_phase, &mut judgement);
        }
        judge_convergence(info, &mut judgement);
    }
    if let Some(probe) = &info.probe {
        judge_probe(probe, info.followers_served, history, &mut judgement);
    }

    // If the client may be at fault, missing responses prove nothing, so downgrade the findings to unknown. A late
    // recovery remains a violation, because it is measured without the client.
    if heal.problems.is_empty() && may_be_client_error(info, final_phase) {
        let missing = judgement.findings.iter_mut().filter(|finding| finding.kind != SETTLED_LATE);
        for finding in missing {
            finding.valid = Verdict::Unknown;
        }
        judgement.valid =
            judgement.findings.iter().map(|finding| finding.valid).max().unwrap_or(Verdict::Valid);
    }
    judgement
}

/// Returns whether a custom workload's client, rather than the nodes, may be responsible for the missing responses. Any
/// exception in such a client is reported as an error, so only a timeout implicates the nodes.
fn may_be_client_error(info: &RunInfo, final_phase: &FinalPhase) -> bool {
    let is_final_reported =
        final_phase.last_without_response.as_ref().is_some_and(|last| !last.has_error("timeout"));
    let attempts = info.probe.iter().flat_map(|probe| &probe.nodes).flat_map(|node| node.attempts.values());
    let mut errors =
        attempts.filter(|attempts| attempts.ok == 0).filter_map(|attempts| attempts.last_error.as_ref());
    let client_errors = [ErrorCode::Crash.name(), CLIENT_ASSERTION, CLIENT_EXCEPTION];
    info.workload == Programs::WORKLOAD
        && (is_final_reported || errors.any(|error| client_errors.contains(&error.kind.as_str())))
}

/// Checks that the nodes came up in time and, if the system has a leader, agreed on one.
fn judge_heal(heal: &HealInfo, limit_ms: u64, judgement: &mut Judgement) {
    let [took, limit] = [heal.took_ms, limit_ms].map(|ms| span(ms.saturating_mul(1_000_000)));
    if !heal.problems.is_empty() {
        judgement.broken(
            NOT_SETTLED,
            message!("the cluster did not recover after all faults were healed: {}", listed(&heal.problems)),
        );
    } else if heal.took_ms > limit_ms {
        let why = message!(
            "the cluster took {} to become ready after all faults were healed; the limit is {}",
            took,
            limit
        );
        judgement.broken(SETTLED_LATE, why);
    }
}

/// Checks that every final read succeeded at least once. Otherwise, its data is unverified, even if other keys are
/// readable.
fn judge_final_reads(final_phase: &FinalPhase, judgement: &mut Judgement) {
    let Some((last, times)) = final_phase.failed_read() else { return };
    let key = key_prefix(last.key.as_ref());
    let times = many(*times, "attempt");
    let error = last.error.as_ref().map_or("no response", |error| &error.kind);
    let why = message!(
        "{}a final read failed in {times}, so the data may be lost; the last attempt was the {}: {error}",
        key,
        describe(last)
    );
    judgement.unknown(FINAL_READ_FAILED, why);
}

/// Checks that operations in the fault-free final phase received timely responses.
fn judge_responses(info: &RunInfo, limit_ms: u64, final_phase: &FinalPhase, judgement: &mut Judgement) {
    let Some(phase) = info.phases.iter().find(|phase| phase.name == Phase::FINAL) else {
        return judgement.unknown("ended-early", "the run ended before its final phase");
    };
    // Measure from the first invocation, because a workload may wait before it starts.
    let Some(first_invoked_ns) = final_phase.first_invoked_ns else { return };
    let limit_ns = limit_ms.saturating_mul(1_000_000);
    let took_ns = final_phase.first_response_ns.map(|at_ns| at_ns.saturating_sub(first_invoked_ns));
    judgement.detail("first_response_ms", took_ns.map(|ns| ns / 1_000_000));
    let waited_ns = phase.end_ns.saturating_sub(phase.start_ns);
    let waited_ms = waited_ns / 1_000_000;
    match took_ns {
        Some(took_ns) if took_ns <= limit_ns => {}
        Some(took_ns) => judgement.broken(
            "late-response",
            format!(
                "with all nodes up and no fault active, the first response took {} ms; the limit is \
                 {limit_ms} ms",
                took_ns / 1_000_000
            ),
        ),
        None if waited_ns < limit_ns => {
            let why = format!("the final phase ended after {waited_ms} ms without a response");
            judgement.unknown("too-short", format!("{why}; the limit is {limit_ms} ms"));
        }
        None => {
            let last = if info.simulated { None } else { final_phase.last_without_response.as_ref() };
            judgement.broken("no-response", describe_no_response(waited_ms, last));
        }
    }
}

fn describe_no_response(waited_ms: u64, last: Option<&Operation>) -> Message {
    let mut why = message!(
        "with all nodes up and no fault active, no operation received a response for {waited_ms} ms"
    );
    // An external system's error, such as an HTTP status, often reveals the cause.
    if let Some(last) = last
        && let Some(error) = &last.error
    {
        let error = quoted_error(&error.to_string());
        why.push(message!("; the last attempt was the {} ({error})", describe(last)));
    }
    why
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use serde_json::{Value, json};

    use super::*;
    use ordalia_store::record::Phase;

    /// Returns the findings for reads given as `(key, outcome)`. The first read precedes the final phase.
    fn findings(reads: &[(&str, &str)]) -> Vec<(Verdict, String, Option<Value>)> {
        let steps = reads.iter().flat_map(|(key, outcome)| [(*key, "invoke"), (*key, *outcome)]);
        let events = (0_u64..).zip(steps).map(|(index, (key, kind))| {
            let error = (kind == "info").then_some("timeout");
            let event = json!({
                "index": index, "time": index, "process": index / 2, "type": kind, "f": "read", "key": key, "error": error,
            });
            serde_json::from_value(event).unwrap()
        });
        let phases = vec![Phase { name: Phase::FINAL.to_owned(), start_ns: 2, end_ns: 100 }];
        let info = RunInfo { phases, ..RunInfo::default() };
        let mut judgement = Judgement::new(Verdict::Valid);
        let mut final_phase = FinalPhase::new(&info);
        History::new(events.collect()).unwrap().each(&mut |one| final_phase.add(one));
        judge_final_reads(&final_phase, &mut judgement);
        judgement.findings.into_iter().map(|one| (one.valid, one.kind, one.facts.key)).collect()
    }

    #[test]
    fn a_final_read_must_succeed_once_for_each_key() {
        let unread = [(Verdict::Unknown, "final-read-failed".to_owned(), Some(json!("b")))];
        assert_eq!(findings(&[("b", "ok"), ("a", "ok"), ("b", "info"), ("b", "info")]), unread);
        assert!(findings(&[("c", "info"), ("a", "ok"), ("b", "info"), ("b", "ok")]).is_empty());
        assert!(findings(&[("c", "info"), ("b", "ok"), ("b", "info")]).is_empty());
    }
}
