//! An entry is committed when a majority has it on disk (§5.3). The check uses a majority of the actual
//! cluster or of a current configuration, and the actual disk contents, whatever the leader believes.

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId};

use super::committed::Committed;
use super::log_matching::{Entries, Identity};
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

/// Checks this node's commit index, if it is the highest so far, and the last command that it responded to.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &Committed,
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
    if is_safe(step, committed, entries, Identity(Some((session, seq)))) {
        return Ok(());
    }
    ACKNOWLEDGED
        .violated(format!("{node} acknowledged its command {seq}, which is not durable on a majority"))
}

/// Whether a majority has a command. It may be in the log more than once, because it is sent again with the same number.
fn is_safe<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &Committed,
    entries: &Entries,
    command: Identity,
) -> bool {
    // The known copies may come from a deposed leader.
    if committed.has_unseen {
        return true;
    }
    // A response closely follows its commit, so the search is short.
    let mut uncommitted = (committed.last() + 1..=entries.last())
        .flat_map(|index| entries.terms_of(index, command).map(move |term| (index, term)))
        .peekable();
    if uncommitted.peek().is_none()
        || uncommitted.any(|(index, term)| step.is_on_quorum(index, term, committed))
    {
        return true;
    }
    // A node may commit and compact an entry in one step. Then nobody has seen which entry is committed there.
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
