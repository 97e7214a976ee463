//! What never goes back on one node: its term and vote, not even in a crash; and its commit and applied index as long as
//! it runs. They also have an order.

use ordalia_node::{InvariantInfo, Violation};

use super::step::{Seen, Step};
use crate::StateMachine;

pub(super) const TERM: InvariantInfo = InvariantInfo {
    name: "monotonic-term",
    source: "Raft §5.1",
    about: "the term of a node never goes back, not even in a crash",
    otherwise: "a node votes twice in a term, or follows an old leader again",
};

pub(super) const VOTE: InvariantInfo = InvariantInfo {
    name: "monotonic-vote",
    source: "Raft §5.2",
    about: "a node votes for one candidate in a term, and never forgets it",
    otherwise: "two candidates win the same term",
};

pub(super) const COMMIT: InvariantInfo = InvariantInfo {
    name: "monotonic-commit-index",
    source: "Raft, Figure 2",
    about: "the commit index of a running node never goes back",
    otherwise: "a committed entry counts as uncommitted, and may be replaced",
};

pub(super) const APPLIED: InvariantInfo = InvariantInfo {
    name: "monotonic-applied-index",
    source: "Raft, Figure 2",
    about: "the applied state never goes back, and in a crash no further than to the last snapshot",
    otherwise: "commands are applied again",
};

pub(super) const ORDER: InvariantInfo = InvariantInfo {
    name: "state-ordering",
    source: "Raft, Figure 2 and §7",
    about: "compacted ≤ snapshot ≤ applied ≤ committed ≤ last index on every node",
    otherwise: "a node applies what is not committed, or compacts what no snapshot covers",
};

pub(super) fn check<S: StateMachine>(step: &Step<'_, S>) -> Result<(), Violation> {
    let node = step.id;
    let before = &step.before;
    let now = &step.now;
    if now.term < before.term {
        return TERM.violated(format!("{node} is in term {}, and was in term {}", now.term, before.term));
    }
    if let Some(vote) = before.vote.filter(|vote| now.term == before.term && now.vote != Some(*vote)) {
        let has = now.vote.map_or("for nobody".to_owned(), |now| format!("for {now}"));
        return VOTE
            .violated(format!("{node} has voted {has} in term {}, and had voted for {vote}", now.term));
    }
    if now.commit < before.commit && !step.restarted() {
        let facts = format!("{node} has the commit index {}, and had {}", now.commit, before.commit);
        return COMMIT.violated(facts);
    }
    let floor = if step.restarted() { before.snapshot } else { before.applied };
    if now.applied < floor {
        return APPLIED
            .violated(format!("{node} has applied up to {}, and its state was at {floor}", now.applied));
    }
    let Seen { base, snapshot, applied, commit, last, .. } = *now;
    let order = [base, snapshot, applied, commit, last];
    if order.is_sorted() {
        return Ok(());
    }
    ORDER.violated(format!("the indices of {node} are {}", order.map(|index| index.to_string()).join(", ")))
}
