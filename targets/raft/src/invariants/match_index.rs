//! Checks that a leader's match index for a follower never exceeds what that follower has stored (`matchIndex` in
//! Figure 2). Leaders rely on match indices to decide what is committed.

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::step::Step;
use crate::StateMachine;
use crate::role::Role;

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "match-index",
    source: "Raft, Figure 2",
    about: "a follower's log is durable up to the match index that the leader records for it",
    otherwise: "the leader counts replicas that do not exist",
};

pub(super) fn check<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    let Role::Leader(leader) = &step.raft.role else { return Ok(()) };
    if step.now.matched == step.before.matched && !step.is_elected() {
        return Ok(());
    }
    for (peer, progress) in leader.peers.iter() {
        // Skip followers that are in a later term, because a newer leader may have truncated their logs without
        // this leader's knowledge.
        let follower = step.nodes.get(peer.index()).filter(|follower| follower.term <= step.now.term);
        if let Some(follower) = follower.filter(|follower| follower.last < progress.match_index) {
            let node = step.id;
            let believed = progress.match_index;
            let last = follower.last;
            return INFO.violated(format!(
                "{node} believes that {peer}'s log matches up to {believed}, but that log ends at {last}"
            ));
        }
    }
    Ok(())
}
