//! Committed entries never change, and a leader never overwrites or deletes entries in its log (Figure 3).

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::committed::CommittedEntries;
use super::step::Step;
use crate::StateMachine;

pub(super) const LEADER: InvariantInfo = InvariantInfo {
    name: "leader-append-only",
    source: "Raft §5.3",
    about: "a leader never overwrites or deletes entries in its log",
    otherwise: "followers keep entries that their leader no longer has",
};

pub(super) const COMMITTED: InvariantInfo = InvariantInfo {
    name: "committed-immutable",
    source: "Raft §5.4",
    about: "a node never loses or replaces a committed entry, even across a crash",
    otherwise: "an acknowledged command is lost",
};

/// Checks that the log still contains the entry at the node's previous commit index and, if the node is still the
/// leader, its previous last entry. By Log Matching, this also covers all earlier entries.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &CommittedEntries,
) -> Result<(), InvariantViolation> {
    if !step.log_changed() {
        return Ok(());
    }
    let node = step.id;
    let before = &step.before;
    let now = &step.now;
    let log = &step.raft.log;
    let found =
        |index| log.term(index).map_or("nothing".to_owned(), |term| format!("an entry from term {term}"));
    let kept = before.commit;
    let term = committed.term(before.commit);
    if kept > now.base && term.is_some() && log.term(kept) != term {
        let has = found(kept);
        let term = term.unwrap_or_default();
        return COMMITTED.violated(format!(
            "{node} has {has} at index {kept}, where it had committed an entry from term {term}"
        ));
    }
    let was_leader = before.is_leader && now.is_leader && before.term == now.term && !step.restarted();
    if was_leader && before.last > now.base && log.term(before.last) != Some(before.last_term) {
        let index = before.last;
        let term = before.last_term;
        let has = found(before.last);
        return LEADER.violated(format!(
            "{node} is still the leader, but has {has} at index {index}, where it had an entry from \
             term {term}"
        ));
    }
    Ok(())
}
