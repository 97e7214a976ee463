//! Checks that committed entries and acknowledged commands are durable on a majority (§5.3). The check does not
//! trust the leader's bookkeeping: it uses what each node has actually stored, and counts a majority of a current
//! configuration, or of the whole cluster if there is none.

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId};

use super::committed::CommittedEntries;
use super::log_matching::{CommandId, Entries};
use super::step::Step;
use crate::StateMachine;
use crate::message::SessionId;

pub(super) const COMMITTED: InvariantInfo = InvariantInfo {
    name: "committed-on-quorum",
    source: "Raft §5.3",
    about: "every committed entry is durable on a majority of the cluster",
    otherwise: "the next leader may not have the entry",
};

pub(super) const ACKNOWLEDGED: InvariantInfo = InvariantInfo {
    name: "acknowledged-on-quorum",
    source: "Raft §5.3",
    about: "a command is durable on a majority of the cluster before it is acknowledged to the client",
    otherwise: "losing a few nodes can lose an acknowledged write",
};

/// Checks that two things are durable on a majority: the entry at this node's commit index, if no node has
/// committed that far before, and the last command that this node acknowledged.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &CommittedEntries,
    entries: &Entries,
) -> Result<(), InvariantViolation> {
    let node = step.id;
    let now = &step.now;
    let before = &step.before;
    if now.commit > committed.last()
        && let Some(term) = step.raft.log.term(now.commit)
        && !step.is_on_quorum(now.commit, term, committed)
    {
        let on = names(step.holders(now.commit, term));
        let index = now.commit;
        let members = step.raft.voter_count();
        return COMMITTED.violated(format!(
            "{node} committed an entry from term {term} at index {index}, but it is durable only on \
             {on} out of {members} nodes"
        ));
    }
    if now.acknowledged == before.acknowledged || now.acknowledged == 0 {
        return Ok(());
    }
    let session = SessionId { node: node.number(), incarnation: now.incarnation };
    let seq = now.acknowledged;
    if is_durable(step, committed, entries, CommandId(Some((session, seq)))) {
        return Ok(());
    }
    ACKNOWLEDGED
        .violated(format!("{node} acknowledged its command {seq}, which is not durable on a majority"))
}

/// Returns whether a command is durable on a majority. Retries can put the same command in the log more than once,
/// in which case one durable copy is enough.
fn is_durable<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &CommittedEntries,
    entries: &Entries,
    command: CommandId,
) -> bool {
    // Skip the check if some committed entry was never observed. The command may be in that entry, even if all of
    // its observed copies are uncommitted ones from a deposed leader.
    if committed.has_unobserved {
        return true;
    }
    // First search the entries that are not yet known to be committed, of which there are few. Accept the command
    // if it has no copy there, or if one of those copies is on a majority.
    let mut uncommitted = (committed.last() + 1..=entries.last())
        .flat_map(|index| entries.terms_of(index, command).map(move |term| (index, term)))
        .peekable();
    if uncommitted.peek().is_none()
        || uncommitted.any(|(index, term)| step.is_on_quorum(index, term, committed))
    {
        return true;
    }
    // Otherwise, look for a committed copy. If the committed term at an index is unknown because a node committed
    // and compacted the entry in one step, accept any copy at that index.
    let is_committed = |index| {
        let mut terms = entries.terms_of(index, command);
        terms.any(|term| committed.term(index).is_none_or(|committed| committed == term))
    };
    (1..=committed.last()).rev().any(is_committed)
}

fn names(nodes: impl Iterator<Item = NodeId>) -> String {
    let names: Vec<String> = nodes.map(|node| node.to_string()).collect();
    if names.is_empty() { "none".to_owned() } else { names.join(" and ") }
}
