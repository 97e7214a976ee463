//! An entry is committed when a majority has it on disk (§5.3). The majority is that of the real cluster, or of a
//! current configuration, and the disks are the real ones, whatever the leader believes.

use ordalia_node::{InvariantInfo, NodeId, Violation};

use super::committed::Committed;
use super::log_matching::{Entries, Identity};
use super::step::Step;
use crate::StateMachine;
use crate::message::SessionId;

pub(super) const COMMITTED: InvariantInfo = InvariantInfo {
    name: "committed-on-quorum",
    source: "Raft §5.3",
    about: "a majority of the cluster has every committed entry on disk",
    otherwise: "the next leader may not have the entry",
};

pub(super) const ACKNOWLEDGED: InvariantInfo = InvariantInfo {
    name: "acknowledged-on-quorum",
    source: "Raft §5.3",
    about: "a majority of the cluster has a command on disk before its client gets the response",
    otherwise: "a write that succeeded is lost with a few nodes",
};

/// Checks the commit index of this node, if it is higher than any other so far, and the last command that it answered.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &Committed,
    entries: &Entries,
) -> Result<(), Violation> {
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
            "{node} committed the entry of term {term} at index {index}, which of {members} nodes only {on} have on disk"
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
    ACKNOWLEDGED.violated(format!("{node} answered its command {seq}, which no majority has on disk"))
}

/// Whether a majority has a command. It may be in the log more than once, because it is sent again with the same number.
fn is_safe<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &Committed,
    entries: &Entries,
    command: Identity,
) -> bool {
    // The copies that are known may be those of a deposed leader.
    if committed.has_unseen {
        return true;
    }
    // An answer follows its commit closely, so the search is short.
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
