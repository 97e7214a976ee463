//! Downgrades findings that the harness or the machine may have caused.
//!
//! The supervisor and the deterministic engine can expose a node to behaviour that no real machine has. For example, a
//! signal can interrupt a system call with `EINTR` before the supervisor receives the call, and some processes cannot
//! follow a skewed clock. The runner records this as `interference`, and every violation then becomes unknown. Unlike `blame`,
//! this includes safety violations, because a spuriously failed write can lead to data loss.
//!
//! The same applies if something outside the test, such as the kernel's out-of-memory killer, has killed a node. The
//! system may not claim to survive that fault, and nothing restarts the node.

use ordalia_history::verdict::wording::node;
use ordalia_history::verdict::{Judgement, TestVerdict, Verdict, message};

use ordalia_store::record::{CrossCheck, ExitReason, NodeDeath, ReplayOutcome, RunInfo};

const SIGKILL: i32 = 9;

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
    let killed = info.deaths.iter().find(|death| was_killed(death));
    let doubt = match (killed, info.interference.first_key_value(), cross_check) {
        (Some(death), ..) => message!(
            "; the machine may have caused this: {} got a SIGKILL that the test did not send, so check the \
             kernel's log for the out-of-memory killer",
            node(&death.node)
        ),
        (_, Some((name, why)), _) => message!("; the harness may have caused this on {}: {why}", node(name)),
        (.., Some(result @ (CrossCheck::OnlyInEngine | CrossCheck::OnlyWithoutVariables(_)))) => {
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

/// Returns whether SIGKILL ended a node's process, or the server that this process had launched.
fn was_killed(death: &NodeDeath) -> bool {
    match &death.how {
        ExitReason::Signal(name) => name == "SIGKILL",
        // A shell exits with 128 plus the signal. A Python launcher passes on the negated signal.
        ExitReason::Status(status) => [128 + SIGKILL, 256 - SIGKILL].contains(status),
        _ => false,
    }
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

    #[test]
    fn a_kill_from_outside_is_not_blamed_on_the_system() {
        let signal = |name: &str| ExitReason::Signal(name.to_owned());
        for (how, expected) in [
            (signal("SIGKILL"), Verdict::Unknown),
            (ExitReason::Status(137), Verdict::Unknown),
            (ExitReason::Status(247), Verdict::Unknown),
            (signal("SIGSEGV"), Verdict::Invalid),
            (ExitReason::Status(1), Verdict::Invalid),
        ] {
            let death = NodeDeath { node: "n2".to_owned(), how, ..NodeDeath::default() };
            let info = RunInfo { deaths: vec![death], ..RunInfo::default() };
            let mut liveness = Judgement::new(Verdict::Valid);
            liveness.broken("not-settled", "n2 is down");
            let mut verdict = TestVerdict::compose([("liveness".to_owned(), liveness)].into());
            verdict.add("run", crate::run::completion::judge_run(&info, false));
            downgrade_violations(&info, &mut verdict);
            assert_eq!(verdict.valid, expected, "{:?}", info.deaths);
        }
    }
}
