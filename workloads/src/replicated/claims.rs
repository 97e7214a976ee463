//! The claims for replicated data. By default only the final reads are checked; the stronger claims check
//! every read.

use ordalia_checker::properties::SetFull;
use ordalia_checker::{Checker, ClaimInfo, models};
use ordalia_history::Value;

use super::FINAL_SUM;
use super::at_each_node::PerNodeChecker;
use super::final_sum::FinalSum;
use crate::shared::claims::{linearizable, property};

/// The checker `set-full` or `set-full-linearizable` as a claim about the copy at each node.
fn at_each_node(checker: SetFull) -> Option<ClaimInfo> {
    let claim = property(checker.name())?;
    Some(ClaimInfo { checkers: vec![Box::new(PerNodeChecker(checker))], ..claim })
}

/// The claims of broadcast messages.
pub(super) fn messages() -> Vec<ClaimInfo> {
    let at_once = at_each_node(SetFull { linearizable: true });
    let mut claims = Vec::from_iter(at_once.map(|claim| claim.implying(&["set-full"])));
    claims.extend(at_each_node(SetFull::default()).map(ClaimInfo::by_default));
    claims
}

/// The claims of a set that only grows.
pub(super) fn sets() -> Vec<ClaimInfo> {
    let strongest =
        linearizable(vec![models::Set::default().checker(), Box::new(PerNodeChecker(SetFull::default()))]);
    let mut claims = vec![strongest.also_named(&["set"]).implying(&["set-full-linearizable", "set-full"])];
    claims.extend(messages());
    claims
}

/// The claims of a counter whose additions return nothing.
pub(super) fn counters() -> Vec<ClaimInfo> {
    let strongest = linearizable(vec![models::Counter::new(0).checker(), Box::new(FinalSum)]);
    let mut claims = vec![strongest.implying(&["counter", "final-sum"])];
    if let Some(mut bounds) = property("counter") {
        bounds.checkers.push(Box::new(FinalSum));
        claims.push(bounds.implying(&["final-sum"]));
    }
    for info in FINAL_SUM {
        claims.push(ClaimInfo::new(info.name, info.about, vec![(info.make)(&Value::Null)]).by_default());
    }
    claims
}
