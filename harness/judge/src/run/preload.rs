//! Checks that the data written before the load phase survived the faults.

use ordalia_history::verdict::details::VerdictCaveat;
use ordalia_history::verdict::text::{count, many, quoted_error};
use ordalia_history::verdict::wording::node;
use ordalia_history::verdict::{Judgement, Verdict, message};
use ordalia_store::record::{PreloadCheck, PreloadKeys, PreloadReads, RunInfo};

use crate::LossCount;

/// The finding kind for a preload that the system rejected.
pub const NO_PRELOAD: &str = "no-preload";

/// Judges the preloaded data. Returns `None` if the run had neither a preload nor keys of earlier tests.
pub(super) fn judge_preload(info: &RunInfo) -> Option<Judgement> {
    if info.simulated || !(info.plan.has_preload() || info.preload_check.is_some()) {
        return None;
    }
    let mut judgement = Judgement::new(Verdict::Valid);
    if let Some(why) = &info.preload_error {
        // A run ends early if the system refuses the workload's writes too.
        let advice = "; use --preload none if the system does not support large values";
        judgement
            .unknown(NO_PRELOAD, format!("{why}{}", if info.ended_early.is_none() { advice } else { "" }));
    }
    match &info.preload_check {
        Some(check) => judge_reads(info, check, &mut judgement),
        None if info.preload_error.is_none() => {
            judgement.unknown("unread", "the preloaded data was not read back, because the run was interrupted or the cluster did not recover");
        }
        None => {}
    }
    if info.plan.has_preload()
        && info.probe.as_ref().is_some_and(|probe| probe.failing_kinds().next().is_some())
    {
        judgement.set(&VerdictCaveat {
            note: "if the store rejects writes because it is full, use --preload none".to_owned(),
        });
    }
    Some(judgement)
}

fn judge_reads(info: &RunInfo, check: &PreloadCheck, judgement: &mut Judgement) {
    let origin = if info.earlier_tests.is_some() { "earlier tests" } else { "the preload" };
    let all = format!("{} from {origin}", many(check.keys, "acknowledged value"));
    for reads in &check.nodes {
        let describe = |keys: &PreloadKeys, what: &str| {
            let number = count(keys.count);
            message!(
                "{number} of {all} {what} at {} after the faults; the first is {}",
                node(&reads.node),
                keys.first.as_str()
            )
        };
        if let Some(keys) = &reads.changed {
            judgement.broken("changed", describe(keys, "had changed"));
        }
        match &reads.lost {
            Some(keys) if check.allows_loss => {
                let advice = "if the system is allowed to drop values, use --preload none";
                judgement.unknown("lost", message!("{}; {advice}", describe(keys, "had been lost")));
            }
            Some(keys) if info.earlier_tests.is_some() => {
                let advice =
                    "if keys expire by design, set max-writes-per-key, which gives each test a new cluster";
                judgement
                    .broken("lost", message!("{}; {advice}", describe(keys, "had been lost or replaced")));
            }
            Some(keys) => judgement.broken("lost", describe(keys, "had been lost")),
            None => {}
        }
        if reads.unread > 0 {
            let number = count(reads.unread);
            let why =
                message!("{number} of {all} could not be read at {}{}", node(&reads.node), advice(reads));
            judgement.unknown("unread", why);
        }
    }
    if let Some(lost_count) = check.nodes.iter().filter_map(|reads| Some(reads.lost.as_ref()?.count)).max() {
        judgement.set(&LossCount { lost_count });
    }
    if check.unread > 0 && judgement.valid == Verdict::Valid {
        let advice = check.nodes.first().map(advice).unwrap_or_default();
        judgement.unknown(
            "unread",
            format!("{} of {all} could not be read at any node{advice}", count(check.unread)),
        );
    }
}

/// Describes a node's last error, and what to change.
fn advice(reads: &PreloadReads) -> String {
    let error = quoted_error(reads.last_error.as_deref().unwrap_or("no response"));
    format!(
        " ({error}); if the system needs more time, use a longer --liveness, and if its client cannot read large values, use --preload none"
    )
}

#[cfg(test)]
mod tests {
    use ordalia_store::plan::{PreloadSize, TestPlan};

    use super::*;

    fn verdict(preload_check: Option<PreloadCheck>) -> Verdict {
        let plan = TestPlan { preload: Some(PreloadSize(8_000)), ..TestPlan::default() };
        judge_preload(&RunInfo { plan, preload_check, ..RunInfo::default() }).unwrap().valid
    }

    fn with_reads(reads: PreloadReads, allows_loss: bool) -> Verdict {
        verdict(Some(PreloadCheck { keys: 2, allows_loss, nodes: vec![reads], ..PreloadCheck::default() }))
    }

    fn one_key() -> PreloadKeys {
        PreloadKeys { count: 1, first: "preload-1".to_owned() }
    }

    #[test]
    fn a_lost_value_never_passes() {
        let reads = PreloadReads { lost: Some(one_key()), ..PreloadReads::default() };
        assert_eq!(with_reads(reads.clone(), false), Verdict::Invalid);
        assert_eq!(with_reads(reads, true), Verdict::Unknown);
    }

    #[test]
    fn changed_value_is_a_violation_even_if_loss_is_allowed() {
        let reads = PreloadReads { changed: Some(one_key()), ..PreloadReads::default() };
        assert_eq!(with_reads(reads, true), Verdict::Invalid);
    }

    #[test]
    fn verdict_is_unknown_if_the_preload_was_not_read_back() {
        assert_eq!(verdict(None), Verdict::Unknown);
        assert_eq!(verdict(Some(PreloadCheck { unread: 1, ..PreloadCheck::default() })), Verdict::Unknown);
        assert_eq!(
            with_reads(PreloadReads { unread: 1, ..PreloadReads::default() }, false),
            Verdict::Unknown
        );
    }
}
