//! Leader Completeness (§5.4): if an entry is committed in a given term, it is present in the logs of the leaders
//! for all higher terms. Otherwise, an acknowledged command could be lost.

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId};

use super::committed::CommittedEntries;
use super::election_safety::Leaders;
use super::step::Step;
use crate::{Raft, StateMachine};

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "leader-completeness",
    source: "Raft §5.4",
    about: "every committed entry is present in the logs of all later leaders",
    otherwise: "acknowledged commands are lost",
};

/// Checks that a newly elected leader has all committed entries, and that the latest leader has the entry that this
/// node has just committed. `lookup` returns a node if its state is currently observable.
pub(super) fn check<'a, S: StateMachine>(
    step: &Step<'_, S>,
    committed: &CommittedEntries,
    leaders: &Leaders,
    lookup: &dyn Fn(NodeId) -> Option<&'a Raft<S>>,
) -> Result<(), InvariantViolation> {
    if step.is_elected() {
        // Start after the node's own commit index, because the State Machine Safety check covers the entries up to
        // there.
        let from = step.now.commit.max(step.now.base);
        return (from + 1..=committed.last())
            .try_for_each(|index| compare(step.id, step.raft, index, committed));
    }
    // A deposed leader may commit entries after its successor has been elected, so check that the successor has
    // them too.
    let latest = leaders.last_key_value().filter(|(term, _)| **term > step.now.term);
    match latest.and_then(|(_, leader)| Some((*leader, lookup(*leader)?))) {
        Some((leader, raft)) if step.now.commit > step.before.commit && raft.is_leader() => {
            compare(leader, raft, step.now.commit, committed)
        }
        _ => Ok(()),
    }
}

fn compare<S: StateMachine>(
    leader: NodeId,
    raft: &Raft<S>,
    index: u64,
    committed: &CommittedEntries,
) -> Result<(), InvariantViolation> {
    let Some((term, observation)) = committed.term(index).zip(committed.observation(index)) else {
        return Ok(());
    };
    let found = raft.log.term(index);
    if index < raft.log.base_index() || observation.in_term >= raft.term || found == Some(term) {
        return Ok(());
    }
    let has = found.map_or("nothing".to_owned(), |found| format!("an entry from term {found}"));
    let own_term = raft.term;
    let by = observation.by;
    INFO.violated(format!(
        "{leader}, the leader of term {own_term}, has {has} at index {index}, where {by} committed an \
         entry from term {term}"
    ))
}
