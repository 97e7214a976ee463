//! A command's response remains in the replicated state for as long as its client may retry (Ongaro's dissertation
//! §6.3). Otherwise, a retried command would be applied twice.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::step::Step;
use crate::StateMachine;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "exactly-once",
    source: "Ongaro's dissertation §6.3",
    about: "a node retains a command's response for as long as the client is waiting for it",
    otherwise: "a retried command is applied twice",
};

/// The number of recently applied entries to check. Older entries are skipped, because later commands may
/// legitimately have caused their responses to be discarded.
const RECENT_ENTRIES: u64 = 3;

/// Checks the commands that the node applied most recently.
pub(super) fn check<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    if step.now.applied == step.before.applied {
        return Ok(());
    }
    for index in step.now.applied.saturating_sub(RECENT_ENTRIES) + 1..=step.now.applied {
        if let Some(proposal) = step.raft.log.get(index).and_then(|entry| entry.proposal.as_ref())
            && !step.raft.sessions.has_applied(proposal.session, proposal.seq)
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
