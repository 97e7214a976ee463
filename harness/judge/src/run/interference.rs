//! Downgrades findings that the harness itself may have caused.
//!
//! The supervisor and the deterministic engine can expose a node to behaviour that no real machine has. For example, a
//! signal can interrupt a system call with `EINTR` before the supervisor receives the call, and some timers ignore the
//! skewed clock. The runner records this as `interference`, and every violation then becomes unknown. Unlike `blame`,
//! this includes safety violations, because a spuriously failed write can lead to data loss.

use ordalia_history::verdict::wording::node;
use ordalia_history::verdict::{Judgement, TestVerdict, Verdict, message};

use ordalia_store::record::{CrossCheck, ReplayOutcome, RunInfo};

/// Returns the sole judgement for a run that the deterministic engine could not finish or reproduce, and
/// `None` for any other run.
pub(super) fn judge_engine(info: &RunInfo) -> Option<Judgement> {
    let determinism = info.determinism.as_ref()?;
    let mut judgement = Judgement::new(Verdict::Valid);
    let advice = "this does not indicate a problem with the system; test it without --engine deterministic";
    match (&determinism.failure, &determinism.repetition) {
        (Some(why), _) => judgement.unknown("engine-failed", format!("{why}; {advice}")),
        (None, Some(ReplayOutcome::Differs(why))) => {
            judgement.unknown("not-reproducible", format!("the run was not reproducible: {why}; {advice}"));
        }
        _ => return None,
    }
    Some(judgement)
}

/// Downgrades every violation to an unknown finding that describes the interference, which could have made a node exit,
/// hang or lose a write. A run without violations keeps its verdict.
pub(super) fn downgrade_violations(info: &RunInfo, verdict: &mut TestVerdict) {
    let cross_check = info.determinism.as_ref().and_then(|engine| engine.cross_check.as_ref());
    let doubt = match (info.interference.first_key_value(), cross_check) {
        (Some((name, why)), _) => message!("; the harness may have caused this on {}: {why}", node(name)),
        (None, Some(result @ (CrossCheck::OnlyInEngine | CrossCheck::OnlyWithoutVariables(_)))) => {
            message!("; the harness may have caused this: {result}")
        }
        _ => return,
    };
    for judgement in verdict.checkers.values_mut() {
        for violation in judgement.findings.iter_mut().filter(|finding| finding.valid == Verdict::Invalid) {
            violation.valid = Verdict::Unknown;
            violation.message.extend(doubt.parts.iter().cloned());
        }
        judgement.valid = judgement.valid.min(Verdict::Unknown);
    }
    verdict.valid = verdict.valid.min(Verdict::Unknown);
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::Judgement;

    use super::*;

    fn after_interference(judgement: Judgement) -> TestVerdict {
        let interference = [("n1".to_owned(), "a call has failed".to_owned())].into();
        let mut verdict = TestVerdict::compose([("set".to_owned(), judgement)].into());
        downgrade_violations(&RunInfo { interference, ..RunInfo::default() }, &mut verdict);
        verdict
    }

    #[test]
    fn a_violation_becomes_unknown_and_names_the_interference() {
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.broken("lost", "a write was lost");
        let verdict = after_interference(judgement);
        assert_eq!(verdict.valid, Verdict::Unknown);
        let expected = "a write was lost; the harness may have caused this on n1: a call has failed";
        assert_eq!(verdict.checkers["set"].reasons(), [expected]);
    }

    #[test]
    fn a_valid_run_stays_valid() {
        assert_eq!(after_interference(Judgement::new(Verdict::Valid)).valid, Verdict::Valid);
    }
}
