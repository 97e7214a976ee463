//! In the absence of faults, every member applies all committed entries (§5.3). This needs an invariant because, as
//! long as a majority is healthy, clients cannot detect a follower that never catches up.

use std::collections::BTreeMap;

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo};

use crate::{Raft, StateMachine};

const INFO: InvariantInfo = InvariantInfo {
    name: "followers-catch-up",
    source: "Raft §5.3",
    about: "once all faults are healed, every member catches up and applies the leader's entries",
    otherwise: "the cluster tolerates fewer failures than its size implies",
};

/// A member that has made progress in this many checks is considered slow rather than stuck, and is not required to
/// catch up. With small batches on slow links, catching up can take minutes.
const MIN_ADVANCES: u32 = 50;

pub(super) fn invariant<N: 'static, S: StateMachine>(
    raft: impl Fn(&N) -> Option<&Raft<S>> + 'static,
) -> Invariant<N> {
    // The current leader's term, and its last index when it was first observed. Members need only reach that index,
    // because the log may keep growing.
    let mut goal = (0, 0);
    // For each member, its furthest position so far (last index, then snapshot bytes received), and how many times
    // that position has advanced.
    let mut progress = BTreeMap::new();
    Invariant::eventually(INFO, move |cluster: &dyn GlobalClusterState<N>| {
        let members = || cluster.nodes().filter_map(|(_, node)| raft(node));
        let leader = members().filter(|member| member.is_leader()).max_by_key(|leader| leader.term);
        let leader = leader.ok_or("there is no leader")?;
        if leader.term != goal.0 {
            goal = (leader.term, leader.log.last_index());
        }
        for member in members() {
            let now = (member.log.last_index(), member.incoming.as_ref().map(|incoming| incoming.text.len()));
            let (furthest, advances) = progress.entry(member.id).or_insert((now, 0));
            *advances += u32::from(now > *furthest && !member.is_leader());
            *furthest = now.max(*furthest);
        }
        // A slow member may be holding up commits. In that case, require only that the other members have stored
        // the entries, not that they have applied them.
        let is_slow = |member: &Raft<S>| progress[&member.id].1 >= MIN_ADVANCES;
        let has_slow_member = members().any(|member| is_slow(member) && member.log.last_index() < goal.1);
        let reached =
            |member: &Raft<S>| if has_slow_member { member.log.last_index() } else { member.applied_index };
        members().find(|member| reached(member) < goal.1 && !is_slow(member)).map_or(Ok(()), |behind| {
            let node = behind.id;
            let applied = behind.applied_index;
            Err(format!("{node} has applied {applied} of the {} entries on {}", goal.1, leader.id))
        })
    })
}
