//! State Machine Safety (§5.4.3): no two nodes apply different entries at the same index. Otherwise, the replicas
//! diverge, and the result of a read depends on which node is the leader. Entries are applied in the step that
//! commits them, so the check uses the commit index.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::committed::CommittedEntries;
use super::step::Step;
use crate::StateMachine;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "state-machine-safety",
    source: "Raft §5.4.3",
    about: "no two nodes apply different entries at the same index",
    otherwise: "the replicas diverge, and the result of a read depends on which node is the leader",
};

/// Checks and records the entries that this node has committed since its last check.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &mut CommittedEntries,
) -> Result<(), InvariantViolation> {
    committed.has_unobserved |= step.now.is_leader && step.now.base > step.before.last.max(committed.last());
    let known = if step.restarted() { 0 } else { step.before.commit };
    // Include the last compacted entry, because the log retains its term.
    let from = known.max(step.now.base.saturating_sub(1));
    for index in from + 1..=step.now.commit {
        let Some(term) = step.raft.log.term(index) else { continue };
        if index > committed.last() {
            committed.add(index, term, step.id, step.now.term);
            continue;
        }
        if let Some(found) = committed.term(index).filter(|found| *found != term)
            && let Some(observation) = committed.observation(index)
        {
            let node = step.id;
            let by = observation.by;
            return INFO.violated(format!(
                "{node} applied an entry from term {term} at index {index}, but {by} applied one from \
                 term {found}"
            ));
        }
    }
    Ok(())
}
