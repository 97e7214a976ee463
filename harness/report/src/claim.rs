//! The claim of a run in words: what was chosen, and what holds instead.

use ordalia_checker::properties::PossiblyLostValues;
use ordalia_history::verdict::{CheckedClaim, WeakerClaimVerdicts};

use crate::format;
use crate::load::LoadedRun;

/// The name and the promise of the claim, if the plan of the run has chosen one.
pub(crate) fn chosen(loaded: &LoadedRun) -> Option<String> {
    let is_chosen = loaded.info.as_ref()?.plan.claim.is_some();
    if !is_chosen {
        return None;
    }
    let verdict = loaded.verdict.as_ref()?;
    let claim = verdict.claim.as_ref()?;
    let mut text = format!("{}: {}", claim.name, claim.about);

    // A reader must know how much of the claim rests on operations whose outcome is unknown.
    for judgement in claim.checkers.iter().filter_map(|name| verdict.checkers.get(name)) {
        if let Some(PossiblyLostValues { perhaps_lost_count: count @ 1.. }) = judgement.get() {
            let values = format::many(count, "missing value");
            text.push_str(&format!("; indeterminate dequeues may account for {values}"));
        }
    }
    Some(text)
}

/// The claim of the run, if this checker is one of those that judge it.
pub(crate) fn for_checker<'a>(loaded: &'a LoadedRun, checker: &str) -> Option<&'a CheckedClaim> {
    let claim = loaded.verdict.as_ref()?.claim.as_ref()?;
    claim.checkers.iter().any(|name| name == checker).then_some(claim)
}

/// Names the weaker claims that hold instead of a violated one. `None` if there are none.
pub(crate) fn weaker(claims: &WeakerClaimVerdicts) -> Option<String> {
    let mut text = match claims.strongest.as_slice() {
        [] => return None,
        [name] => format!("The strongest weaker claim that holds is {name}; --claim {name} tests it."),
        names => format!(
            "The strongest weaker claims that hold are {}; use --claim to test one.",
            names.join(", ")
        ),
    };
    if !claims.undecided.is_empty() {
        text.push_str(&format!(" Undecided: {}.", claims.undecided.join(", ")));
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(list: &[&str]) -> Vec<String> {
        list.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn nothing_is_reported_unless_a_weaker_claim_holds() {
        let violated =
            WeakerClaimVerdicts { violated: names(&["at-least-once"]), ..WeakerClaimVerdicts::default() };
        assert_eq!(weaker(&violated), None);
        let undecided =
            WeakerClaimVerdicts { undecided: names(&["sequential"]), ..WeakerClaimVerdicts::default() };
        assert_eq!(weaker(&undecided), None);
    }
}
