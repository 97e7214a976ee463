//! Finds the weaker claims that still hold when a run violates its claim.

use ordalia_history::verdict::details::ConsistencyLevelVerdicts;
use ordalia_history::verdict::{
    Budget, CheckedClaim, ClaimInfo, History, Judgement, TestVerdict, Verdict, VerdictCriteria,
    WeakerClaimVerdicts,
};

use crate::Stats;

/// Each weaker claim gets `1 / MEMORY_DIVISOR` of the memory budget, since these checks are only informational. Memory
/// is cut more than time so that an inconclusive search hits the memory limit first, and so stops at the same point on
/// every machine.
const MEMORY_DIVISOR: u64 = 256;
/// Each weaker claim gets `1 / TIME_DIVISOR` of the time budget.
const TIME_DIVISOR: u32 = 6;

/// Returns the claim result for a run with the given verdict. If the claim is violated, the weaker claims are
/// also checked. `history` is `None` if it does not fit in memory, in which case claims that require it are
/// undecided.
pub fn judge_claim(
    criteria: &VerdictCriteria,
    verdict: &TestVerdict,
    history: Option<&History>,
    budget: &Budget,
) -> Option<CheckedClaim> {
    let mut claim = criteria.claim.clone()?;
    let judgements = claim.checkers.iter().filter_map(|name| verdict.checkers.get(name));
    let failed: Vec<&Judgement> =
        judgements.filter(|judgement| judgement.valid == Verdict::Invalid).collect();
    if failed.is_empty() || criteria.weaker.is_empty() {
        return Some(claim);
    }

    // An idle system violates few claims, so a weaker claim holds only if there is enough evidence to pass.
    let needs_stats = criteria.checkers.iter().any(|checker| checker.name() == Stats::NAME);
    let has_stats = verdict.checkers.get(Stats::NAME).is_some_and(|stats| stats.valid == Verdict::Valid);
    let evidence = if has_stats || !needs_stats { Verdict::Valid } else { Verdict::Unknown };
    let budget =
        Budget { time: budget.time / TIME_DIVISOR, memory_bytes: budget.memory_bytes / MEMORY_DIVISOR };

    // Check the weakest claims first: they are the fastest, and violating one also violates the stronger ones.
    let mut judged: Vec<(&ClaimInfo, Verdict)> = Vec::new();
    for weaker in criteria.weaker.iter().rev() {
        let implies_violated = judged.iter().any(|(other, claim_verdict)| {
            *claim_verdict == Verdict::Invalid && weaker.implies.contains(&other.name)
        });
        let claim_verdict = if implies_violated {
            Verdict::Invalid
        } else {
            listed_verdict(weaker, &failed).unwrap_or_else(|| check(weaker, history, &budget))
        };
        judged.insert(0, (weaker, claim_verdict.max(evidence)));
    }
    claim.weaker = Some(summarize(&judged));
    Some(claim)
}

/// Returns a claim's verdict if a judgement already lists it. The isolation checker decides most levels in one pass.
fn listed_verdict(claim: &ClaimInfo, judgements: &[&Judgement]) -> Option<Verdict> {
    for judgement in judgements {
        let Some(levels) = judgement.get::<ConsistencyLevelVerdicts>() else { continue };
        if levels.holds.iter().any(|name| name == claim.name) {
            return Some(Verdict::Valid);
        }
        if levels.violated.iter().any(|name| name == claim.name) {
            return Some(Verdict::Invalid);
        }
    }
    None
}

fn check(claim: &ClaimInfo, history: Option<&History>, budget: &Budget) -> Verdict {
    match history {
        Some(history) => TestVerdict::reach(&claim.checkers, history, budget).valid,
        None => Verdict::Unknown,
    }
}

/// Groups the claims by verdict, omitting those implied by a stronger claim that holds.
fn summarize(judged: &[(&ClaimInfo, Verdict)]) -> WeakerClaimVerdicts {
    let mut claims = WeakerClaimVerdicts::default();
    for (claim, verdict) in judged {
        let is_implied = judged.iter().any(|(other, claim_verdict)| {
            *claim_verdict == Verdict::Valid && other.implies.contains(&claim.name)
        });
        if is_implied {
            continue;
        }
        let names = match verdict {
            Verdict::Valid => &mut claims.strongest,
            Verdict::Unknown => &mut claims.undecided,
            Verdict::Invalid => &mut claims.violated,
        };
        names.push(claim.name.to_owned());
    }
    claims
}
