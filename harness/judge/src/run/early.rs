//! What follows from a violation that was found while the test ran.

use ordalia_history::verdict::{Checker, Judgement, TestVerdict, Verdict};

use ordalia_store::record::RunInfo;

/// Makes sure that the verdict is not valid. If the violation has ended the run, removes the judgements that would only say that
/// the run was short: a checker may miss the final reads, and a fault may have had no time to take effect. The judgement `run`
/// lists them.
pub(super) fn account_for_live_check(
    info: &RunInfo,
    checkers: &[Box<dyn Checker>],
    verdict: &mut TestVerdict,
) {
    let Some(violation) = &info.live_violation else { return };

    // Take out the judgement of the violated property, so that it is not removed below.
    let judged = verdict.checkers.remove(&violation.property);
    let mut judgement = judged.unwrap_or_else(|| Judgement::new(Verdict::Valid));
    judgement.reconcile(violation);

    let mut not_judged = Vec::new();
    if info.has_failed_fast() {
        verdict.checkers.retain(|name, judgement| {
            // A checker that needs the whole history may see false violations in a part of it. Its verdict is kept only if
            // the run itself has recorded a finding of that property.
            let is_doubtful =
                checkers.iter().any(|checker| checker.name() == name && !checker.judges_prefixes());
            let was_seen = info.findings.iter().any(|finding| finding.property == *name);
            let stays = match judgement.valid {
                Verdict::Valid => true,
                Verdict::Unknown => false,
                Verdict::Invalid => was_seen || !is_doubtful,
            };
            if !stays {
                not_judged.push(name.clone());
            }
            stays
        });
        verdict.valid =
            verdict.checkers.values().map(|judgement| judgement.valid).max().unwrap_or(Verdict::Valid);
    }
    if !not_judged.is_empty()
        && let Some(run) = verdict.checkers.get_mut("run")
    {
        run.detail("not_judged", not_judged);
    }
    verdict.add(&violation.property, judgement);
}

#[cfg(test)]
mod tests {
    use crate::Stats;
    use ordalia_history::verdict::Finding;

    use super::*;

    /// The verdict of a run in which `safe` was violated early, if the stored history has these verdicts.
    fn judged(fail_fast: bool, stored: &[(&str, Verdict)]) -> TestVerdict {
        let live_violation = Some(Finding::violation("safe", "stale", "n2 read an old value"));
        let plan = ordalia_store::plan::TestPlan { fail_fast, ..Default::default() };
        let info = RunInfo { plan, live_violation, ..RunInfo::default() };
        let stored = stored.iter().map(|(name, valid)| ((*name).to_owned(), Judgement::new(*valid)));
        let mut verdict = TestVerdict::compose(stored.collect());
        account_for_live_check(&info, &[Box::new(Stats::default())], &mut verdict);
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
    fn a_run_that_failed_fast_is_not_blamed_for_being_short() {
        let invalid = Verdict::Invalid;
        let unknown = Verdict::Unknown;
        let stored = [("safe", invalid), ("stats", invalid), ("faults", unknown), ("run", Verdict::Valid)];
        let verdict = judged(true, &stored);
        assert_eq!(Vec::from_iter(verdict.checkers.keys()), ["run", "safe"]);
        assert_eq!(verdict.checkers["run"].details["not_judged"], serde_json::json!(["faults", "stats"]));
        assert_eq!((verdict.valid, judged(false, &stored).checkers.len()), (invalid, 4));
    }
}
