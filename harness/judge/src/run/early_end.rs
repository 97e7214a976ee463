//! Adjusts the verdict for a run that was cut short, or in which a violation was found while it was running.

use ordalia_history::verdict::{Checker, Judgement, TestVerdict, Verdict};

use ordalia_store::record::RunInfo;

/// Ensures that a run is never valid if a violation was found while it was running.
///
/// Also removes judgements that merely reflect the early end, such as a checker that lacks its final reads or a fault
/// that had no time to take effect. The `run` judgement lists the removed judgements.
pub(super) fn account_for_early_end(
    info: &RunInfo,
    checkers: &[Box<dyn Checker>],
    verdict: &mut TestVerdict,
) {
    if let Some(violation) = &info.live_violation {
        let judged = verdict.checkers.remove(&violation.property);
        let mut judgement = judged.unwrap_or_else(|| Judgement::new(Verdict::Valid));
        judgement.reconcile(violation);
        verdict.add(&violation.property, judgement);
    }

    // Drop unknown judgements only if the run stopped at a violation that still stands. If that violation was
    // withdrawn, they explain why.
    let is_settled = info.has_failed_fast() && verdict.valid == Verdict::Invalid;
    let mut not_judged = Vec::new();
    verdict.checkers.retain(|name, judgement| {
        // A checker that needs the whole history may report false violations on a prefix.
        let is_doubtful = info.was_cut_short
            && checkers.iter().any(|checker| checker.name() == name && !checker.judges_prefixes());
        let was_seen =
            info.findings.iter().chain(&info.live_violation).any(|finding| finding.property == *name);
        let stays = match judgement.valid {
            Verdict::Valid => true,
            Verdict::Unknown => was_seen || !is_settled,
            Verdict::Invalid => was_seen || !is_doubtful,
        };
        if !stays {
            not_judged.push(name.clone());
        }
        stays
    });
    if not_judged.is_empty() {
        return;
    }
    verdict.valid =
        verdict.checkers.values().map(|judgement| judgement.valid).fold(Verdict::Unknown, Verdict::max);
    if let Some(run) = verdict.checkers.get_mut("run") {
        run.detail("not_judged", not_judged);
    }
}

#[cfg(test)]
mod tests {
    use crate::Stats;
    use ordalia_history::verdict::Finding;

    use super::*;

    /// Returns the verdict for a run with a live violation of `safe`, given the verdicts on its stored history.
    fn judged(fail_fast: bool, stored: &[(&str, Verdict)]) -> TestVerdict {
        let live_violation = Some(Finding::violation("safe", "stale", "n2 read an old value"));
        let plan = ordalia_store::plan::TestPlan { fail_fast, ..Default::default() };
        let info = RunInfo { plan, live_violation, was_cut_short: fail_fast, ..RunInfo::default() };
        let stored = stored.iter().map(|(name, valid)| ((*name).to_owned(), Judgement::new(*valid)));
        let mut verdict = TestVerdict::compose(stored.collect());
        account_for_early_end(&info, &[Box::new(Stats::default())], &mut verdict);
        verdict
    }

    #[test]
    fn a_run_with_an_early_violation_is_never_valid() {
        for fail_fast in [false, true] {
            let unconfirmed = judged(fail_fast, &[("safe", Verdict::Valid)]);
            assert_eq!(unconfirmed.valid, Verdict::Unknown);
            assert_eq!(unconfirmed.checkers["safe"].findings[0].kind, "unconfirmed");
            assert_eq!(judged(fail_fast, &[("safe", Verdict::Unknown)]).checkers["safe"].kinds(), ["stale"]);
        }
    }

    #[test]
    fn fail_fast_drops_judgements_that_need_a_full_run() {
        let invalid = Verdict::Invalid;
        let unknown = Verdict::Unknown;
        let stored = [("safe", invalid), ("stats", invalid), ("faults", unknown), ("run", Verdict::Valid)];
        let verdict = judged(true, &stored);
        assert_eq!(Vec::from_iter(verdict.checkers.keys()), ["run", "safe"]);
        assert_eq!(
            serde_json::json!(verdict.checkers["run"])["not_judged"],
            serde_json::json!(["faults", "stats"])
        );
        assert_eq!((verdict.valid, judged(false, &stored).checkers.len()), (invalid, 4));
    }

    #[test]
    fn an_interrupted_final_phase_is_not_blamed_on_the_system() {
        let info = RunInfo { was_cut_short: true, ..RunInfo::default() };
        let mut verdict =
            TestVerdict::compose([("stats".to_owned(), Judgement::new(Verdict::Invalid))].into());
        account_for_early_end(&info, &[Box::new(Stats::default())], &mut verdict);
        assert_eq!(verdict.valid, Verdict::Unknown);
    }
}
