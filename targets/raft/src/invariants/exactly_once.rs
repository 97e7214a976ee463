//! The response to a command is part of the replicated state as long as its client may send the command again (thesis
//! §6.3). Otherwise the command would be applied twice.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::step::Step;
use crate::StateMachine;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "exactly-once",
    source: "Ongaro's dissertation §6.3",
    about: "a node retains a command's response for as long as the client is waiting for it",
    otherwise: "a retried command is applied twice",
};

/// How many of the last applied entries are checked. A later command can remove the response to an earlier one.
const RECENT: u64 = 3;

/// Checks the last commands that the node applied.
pub(super) fn check<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    if step.now.applied == step.before.applied {
        return Ok(());
    }
    for index in step.now.applied.saturating_sub(RECENT) + 1..=step.now.applied {
        if let Some(proposal) = step.raft.log.get(index).and_then(|entry| entry.proposal.as_ref())
            && !step.raft.sessions.knows(proposal.session, proposal.seq)
        {
            let node = step.id;
            let seq = proposal.seq;
            let client = proposal.session.node;
            return INFO.violated(format!(
                "{node} applied command {seq} from n{client} at index {index}, but did not retain its \
                 response"
            ));
        }
    }
    Ok(())
}
