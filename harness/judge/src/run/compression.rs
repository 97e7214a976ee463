//! Withholds the liveness and timing violations of a run on a compressed clock.
//!
//! To the nodes, such a clock is a slow machine with slow TCP timers. That cannot excuse a lost write, but it can make them miss
//! a deadline. Only a run in real time can show that they would have missed it anyway.

use ordalia_history::verdict::{Checker, Finding, TestVerdict, Verdict};
use ordalia_store::record::{EventualWait, ExitReason, RunInfo};

use super::blame::is_about_timing;

/// The kind of the unknown finding that marks a checker whose violations are withheld.
pub const UNCONFIRMED: &str = "only-in-compressed-time";

/// Turns each violation that depends on timing into an unknown finding.
pub(super) fn withhold_timing_violations(
    info: &RunInfo,
    checkers: &[Box<dyn Checker>],
    verdict: &mut TestVerdict,
) {
    if !info.plan.is_compressed() {
        return;
    }
    let is_exit = |finding: &Finding| {
        info.deaths.iter().any(|death| may_be_timeout(&death.how) && death.how.kind() == finding.kind)
    };
    for (name, judgement) in &mut verdict.checkers {
        let checker = checkers.iter().find(|checker| checker.name() == name).map(Box::as_ref);
        let has_not_converged = |finding: &Finding| {
            info.eventual_wait == Some(EventualWait::Expired)
                && checker.is_some_and(|checker| checker.is_eventual() && checker.relies_on_recovery(finding))
        };
        let mut is_withheld = false;
        for finding in judgement.findings.iter_mut().filter(|finding| finding.valid == Verdict::Invalid) {
            if is_about_timing(info, name, checker, finding) || has_not_converged(finding) || is_exit(finding)
            {
                finding.valid = Verdict::Unknown;
                is_withheld = true;
            }
        }
        if is_withheld {
            judgement.valid =
                judgement.findings.iter().map(|finding| finding.valid).max().unwrap_or(Verdict::Unknown);
            judgement
                .unknown(UNCONFIRMED, "this was seen only on a compressed clock, which may have caused it");
        }
    }
    verdict.valid = verdict.checkers.values().map(|judgement| judgement.valid).max().unwrap_or(verdict.valid);
}

/// Whether a program or its watchdog may end it in this way after a missed deadline.
fn may_be_timeout(how: &ExitReason) -> bool {
    !matches!(how, ExitReason::Signal(name) if ["SIGSEGV", "SIGBUS", "SIGFPE"].contains(&name.as_str()))
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::Judgement;
    use ordalia_store::plan::TestPlan;
    use ordalia_store::record::NodeDeath;

    use super::*;

    /// The verdict of a run with one violation, whose only node has ended in this way.
    fn judged(compress_time: u64, checker: &str, kind: &str, how: ExitReason) -> Verdict {
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.broken(kind, "it went wrong");
        let plan = TestPlan { compress_time: Some(compress_time), ..TestPlan::default() };
        let info =
            RunInfo { plan, deaths: vec![NodeDeath { how, ..NodeDeath::default() }], ..RunInfo::default() };
        let mut verdict = TestVerdict::compose([(checker.to_owned(), judgement)].into());
        withhold_timing_violations(&info, &[], &mut verdict);
        verdict.valid
    }

    #[test]
    fn only_violations_that_a_slow_machine_could_cause_are_withheld() {
        let signal = |name: &str| ExitReason::Signal(name.to_owned());
        assert_eq!(judged(10, "liveness", "stuck", signal("SIGSEGV")), Verdict::Unknown);
        assert_eq!(judged(10, "run", "exit-status-1", ExitReason::Status(1)), Verdict::Unknown);
        assert_eq!(judged(10, "run", "signal-sigalrm", signal("SIGALRM")), Verdict::Unknown);
        assert_eq!(judged(10, "run", "signal-sigsegv", signal("SIGSEGV")), Verdict::Invalid);
        assert_eq!(judged(10, "set", "lost", signal("SIGABRT")), Verdict::Invalid);
        assert_eq!(judged(1, "liveness", "stuck", signal("SIGABRT")), Verdict::Invalid);
    }
}
