//! Per-node monotonicity: the term and vote never regress, even across a crash, and the commit and applied indices
//! never decrease while the node is running. In addition, compacted ≤ snapshot ≤ applied ≤ commit ≤ last index must
//! always hold.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::step::{NodeSummary, Step};
use crate::StateMachine;

pub(super) const TERM: InvariantInfo = InvariantInfo {
    name: "monotonic-term",
    source: "Raft §5.1",
    about: "a node's term never decreases, even across a crash",
    otherwise: "a node votes twice in a term, or follows an old leader again",
};

pub(super) const VOTE: InvariantInfo = InvariantInfo {
    name: "monotonic-vote",
    source: "Raft §5.2",
    about: "a node votes for at most one candidate per term and never forgets its vote",
    otherwise: "two candidates win the same term",
};

pub(super) const COMMIT: InvariantInfo = InvariantInfo {
    name: "monotonic-commit-index",
    source: "Raft, Figure 2",
    about: "a running node's commit index never decreases",
    otherwise: "a committed entry is treated as uncommitted and may be overwritten",
};

pub(super) const APPLIED: InvariantInfo = InvariantInfo {
    name: "monotonic-applied-index",
    source: "Raft, Figure 2",
    about: "the applied state never rolls back, except to the last snapshot after a crash",
    otherwise: "commands are applied again",
};

pub(super) const ORDER: InvariantInfo = InvariantInfo {
    name: "state-ordering",
    source: "Raft, Figure 2 and §7",
    about: "compacted ≤ snapshot ≤ applied ≤ committed ≤ last index on every node",
    otherwise: "a node applies uncommitted entries or compacts entries that no snapshot covers",
};

pub(super) fn check<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    let node = step.id;
    let before = &step.before;
    let now = &step.now;
    if now.term < before.term {
        return TERM
            .violated(format!("{node} is in term {}, but was previously in term {}", now.term, before.term));
    }
    if let Some(vote) = before.vote.filter(|vote| now.term == before.term && now.vote != Some(*vote)) {
        let has = now.vote.map_or("for nobody".to_owned(), |now| format!("for {now}"));
        return VOTE.violated(format!(
            "{node} has voted {has} in term {}, but had previously voted for {vote}",
            now.term
        ));
    }
    if now.commit < before.commit && !step.restarted() {
        let facts = format!("{node} has commit index {}, but previously had {}", now.commit, before.commit);
        return COMMIT.violated(facts);
    }
    let floor = if step.restarted() { before.snapshot } else { before.applied };
    if now.applied < floor {
        return APPLIED.violated(format!(
            "{node} has applied entries up to {}, but had previously reached {floor}",
            now.applied
        ));
    }
    let NodeSummary { base, snapshot, applied, commit, last, .. } = *now;
    let order = [base, snapshot, applied, commit, last];
    if order.is_sorted() {
        return Ok(());
    }
    ORDER.violated(format!("the indices of {node} are {}", order.map(|index| index.to_string()).join(", ")))
}
