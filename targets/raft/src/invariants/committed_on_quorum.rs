//! An entry is committed when a majority has it on disk (§5.3). The check uses a majority of the actual
//! cluster or of a current configuration, and the actual disk contents, whatever the leader believes.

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

/// Checks this node's commit index if it is the highest so far, and the last command that the node acknowledged.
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

/// Returns whether a command is durable on a majority. Retries can put the same command in the log more than once.
fn is_durable<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &CommittedEntries,
    entries: &Entries,
    command: CommandId,
) -> bool {
    // The command may be in an unobserved entry, while the observed copies come from a deposed leader.
    if committed.has_unobserved {
        return true;
    }
    // Commands are acknowledged soon after they commit, so this search is short.
    let mut uncommitted = (committed.last() + 1..=entries.last())
        .flat_map(|index| entries.terms_of(index, command).map(move |term| (index, term)))
        .peekable();
    if uncommitted.peek().is_none()
        || uncommitted.any(|(index, term)| step.is_on_quorum(index, term, committed))
    {
        return true;
    }
    // If a node commits and compacts an entry in one step, the committed term at that index is unknown.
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
