//! Changes of the members in a divided cluster.
//!
//! A change is safe only if no two sides can each be a majority, whichever configuration each of them has. Each round
//! divides the cluster so that both sides are one if a certain rule is broken (Ongaro's dissertation, chapter 4). As in
//! [Figure 8](crate::figure_8), the node that must lead is the center of a star, and each step lasts as long as the slowest
//! election with timeouts of 300 to 600 ms.

use ordalia_node::NodeId;

use crate::links::one_way;
use crate::script::Script;
use crate::{Kill, Membership, Targets};

/// Time for a healthy leader to remove some nodes.
const REMOVAL_MS: u64 = 300;
/// Time until the center of a star leads: another leader steps down after the maximum timeout, and another one passes.
const STAR_MS: u64 = 1500;
/// How much longer the second leader receives messages of the first leader than its voters, so that its log is complete.
const HEAD_START_MS: u64 = 80;
/// How long a leader that is cut off still receives messages, so that any node can forward a change to it.
const FORWARD_MS: u64 = 120;
/// The delay of a new leader's first entry, during which its link is cut.
const TRANSIT_MS: u64 = 110;
/// Time until the second leader is elected: its head start, the maximum timeout, and two slow replies.
const SECOND_ELECTION_MS: u64 = 1100;
/// Time for both sides to have a leader, and for clients to use both.
const SPLIT_MS: u64 = 1700;

impl Script<'_> {
    /// Adds one round of a kind that the size of the cluster allows. Returns the time of the next round.
    pub(crate) fn split_change(&mut self, at_ms: u64) -> u64 {
        let order = self.rng.shuffled(self.nodes);
        let before = self.faults.len();
        let end_ms = match (self.rng.index(3), &order[..]) {
            (0, &[first, second, voter, follower, ref rest @ ..]) => {
                self.competing_changes(at_ms, [first, second, voter, follower], rest)
            }
            (1, order) if order.len() >= 5 => self.restarted_member(at_ms, order),
            (_, order) => self.lone_leader(at_ms, order),
        };
        if end_ms > self.duration_ms {
            // An incomplete round has no effect.
            self.faults.truncate(before);
        }
        end_ms + self.rng.between(900, 1300)
    }

    /// The leader is cut off, and is asked to remove all other nodes. If it does not wait for the commit of each removal,
    /// it ends up as a majority of one.
    fn lone_leader(&mut self, at_ms: u64, order: &[NodeId]) -> u64 {
        let (leader, others) = order.split_at(1);
        let cut_ms = at_ms + STAR_MS;
        let end_ms = cut_ms + SPLIT_MS;
        self.star(at_ms, cut_ms, others);
        self.mute(cut_ms, end_ms, leader, others);
        self.mute(cut_ms + FORWARD_MS, end_ms, others, leader);
        self.remove(cut_ms, end_ms, others);
        end_ms
    }

    /// Two leaders in a row each remove another one of four members (Ongaro, raft-dev, July 2015).
    ///
    /// The first leader removes the follower, but is cut off. The second one is elected by the voter and the follower, and
    /// removes the first. If it does that before it has committed an entry of its term, it needs only the follower. Then
    /// the first leader and the voter are a majority of the other three members.
    fn competing_changes(&mut self, at_ms: u64, members: [NodeId; 4], rest: &[NodeId]) -> u64 {
        let [first, second, voter, follower] = members;
        let cut_ms = at_ms + REMOVAL_MS + STAR_MS;
        let change_ms = cut_ms + HEAD_START_MS;
        let return_ms = cut_ms + SECOND_ELECTION_MS;
        let end_ms = return_ms + SPLIT_MS;
        self.remove(at_ms, end_ms, rest);
        self.star(at_ms + REMOVAL_MS, cut_ms, &[&members[1..], rest].concat());

        self.mute(cut_ms, return_ms, &[first], &[voter]);
        self.split(cut_ms, end_ms, &[first, voter], &[follower]);
        self.mute(change_ms, end_ms, &[first], &[second]);
        self.mute(change_ms + FORWARD_MS, end_ms, &[second], &[first]);
        self.remove(change_ms, change_ms + FORWARD_MS, &[follower]);

        self.slow(cut_ms, return_ms, TRANSIT_MS, one_way(&[second], &[voter]));
        self.cut_after_election(cut_ms, end_ms, 0, one_way(&[second], &[voter]));
        self.remove(change_ms + FORWARD_MS, end_ms, &[first]);
        end_ms
    }

    /// A member restarts, and then reaches only nodes that were removed. With them it is a majority of the first
    /// configuration, to which it must not return.
    fn restarted_member(&mut self, at_ms: u64, order: &[NodeId]) -> u64 {
        let (side, others) = order.split_at(order.len() / 2 + 1);
        let (member, removed) = side.split_at(1);
        // The leader may be among the removed nodes, and then an election is needed.
        let cut_ms = at_ms + REMOVAL_MS + SECOND_ELECTION_MS;
        let end_ms = cut_ms + SPLIT_MS;
        self.remove(at_ms, end_ms, removed);
        self.split(cut_ms, end_ms, side, others);
        let down_ms = self.rng.between(5, 30);
        self.add(cut_ms, down_ms, Kill { targets: Targets::Nodes(member.to_vec()) });
        end_ms
    }

    /// Removes nodes for the whole time. Each has its own fault, because the nodes of one fault join in turn.
    fn remove(&mut self, from_ms: u64, to_ms: u64, nodes: &[NodeId]) {
        for node in nodes {
            self.add(
                from_ms,
                to_ms - from_ms,
                Membership { targets: Targets::Nodes(vec![*node]), replaces: false },
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::{FaultKind, Preset, Profile, Subject, generate_for};

    fn kinds(nodes: u16, faults: &str) -> BTreeSet<FaultKind> {
        let profile = Profile::parse(faults).unwrap();
        let schedule = generate_for(5, &Subject::electing(nodes), 120_000, &profile);
        assert!(schedule.end_ms() <= 120_000);
        schedule.faults.iter().map(|timed| timed.fault.kind()).collect()
    }

    #[test]
    fn larger_clusters_have_more_kinds_of_rounds() {
        use FaultKind::{Delay, Membership, Partition};
        assert_eq!(kinds(3, "split-change"), [Membership, Partition].into());
        assert_eq!(kinds(4, "split-change"), [Membership, Partition, Delay].into());
        assert_eq!(kinds(5, "split-change"), Preset::SplitChange.kinds().iter().copied().collect());
    }

    #[test]
    fn no_node_is_lost_for_good_while_the_members_change() {
        let has_lasting = |faults| {
            let schedule = generate_for(5, &Subject::electing(5), 600_000, &Profile::parse(faults).unwrap());
            schedule.faults.iter().any(|timed| timed.fault.is_lasting())
        };
        assert!(has_lasting("disk") && !has_lasting("disk,membership") && !has_lasting("disk,split-change"));
    }
}
