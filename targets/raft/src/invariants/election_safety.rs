//! Election Safety (§5.2): at most one leader can be elected in a given term. Two leaders in the same term would
//! write different entries with the same index and term, and no node could distinguish them.

use std::collections::BTreeMap;

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId};

use super::step::Step;
use crate::StateMachine;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "election-safety",
    source: "Raft §5.2",
    about: "at most one leader is elected per term",
    otherwise: "two leaders write different entries with the same index and term",
};

/// The leader of each term.
pub(super) type Leaders = BTreeMap<u64, NodeId>;

pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    leaders: &mut Leaders,
) -> Result<(), InvariantViolation> {
    if !step.is_elected() {
        return Ok(());
    }
    let node = step.id;
    let term = step.now.term;
    let leader = *leaders.entry(term).or_insert(node);
    if leader == node {
        return Ok(());
    }
    INFO.violated(format!("{node} is the leader of term {term}, but {leader} was elected in this term"))
}
