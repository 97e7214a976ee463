//! [Moves](super::Move) that change the membership during a partition.
//!
//! A membership change is safe only if the two sides of a partition can never both have a majority, whichever
//! configuration each one uses. Each move targets one safety rule from chapter 4 of Ongaro's dissertation: if the
//! system breaks that rule, both sides get a majority.
//!
//! As in [Figure 8](super::figure_8), links are cut so that only the intended node can be elected. The constants are
//! percentages of the minimum election timeout, and allow for timeouts of up to twice that minimum.

use ordalia_node::NodeId;

use super::{MoveBuilder, Span};
use crate::{Kill, Membership, Targets, both_ways, one_way};

/// Time for a healthy leader to remove some nodes.
const REMOVAL: u64 = 100;
/// How much longer the second leader stays connected to the first leader than its voters do. This keeps its log at
/// least as complete as theirs.
const HEAD_START: u64 = 27;
/// How long an isolated leader still receives messages, so that any node can forward a change to it.
const FORWARD: u64 = 40;
/// The delay on a new leader's first entry, which leaves time to cut the link.
const TRANSIT: u64 = 37;
/// The time allowed for electing the second leader: its head start, the maximum timeout, two delayed messages, and a
/// margin.
const SECOND_ELECTION: u64 = 367;
/// Time for both sides to have a leader, and for clients to use both.
const SPLIT: u64 = 567;

impl MoveBuilder<'_> {
    /// The leader is cut off and asked to remove all other nodes. Unless it waits for each removal to commit, it ends
    /// up as a majority of one.
    pub(super) fn lone_leader(&mut self, span: Span) {
        let order = self.voters_from_leader();
        if order.len() < 3 {
            return;
        }
        let (leader, others) = order.split_at(1);
        let end_ms = span.start_ms + self.cluster.percent(SPLIT);
        self.block(span.start_ms..end_ms, one_way(leader, others));
        self.block(span.start_ms + self.cluster.percent(FORWARD)..end_ms, one_way(others, leader));
        self.remove_each(Span::between(span.start_ms, end_ms), others);
    }

    /// Two consecutive leaders each remove a different one of four members (Ongaro, raft-dev, July 2015).
    ///
    /// The members are two leaders, `first` and `second`, plus `voter` and `follower`. `first` starts to remove
    /// `follower`, but is cut off. `voter` and `follower` then elect `second`, which removes `first`. If `second` does
    /// so before committing an entry from its own term, it needs only `follower` for a majority. Meanwhile, `first` and
    /// `voter` form a majority of the configuration that `first` uses.
    pub(super) fn competing_changes(&mut self, span: Span) {
        let [first, second, voter, follower, ref rest @ ..] = self.voters_from_leader()[..] else {
            return self.lone_leader(span);
        };
        let cut_ms = span.start_ms + self.cluster.percent(REMOVAL);
        let change_ms = cut_ms + self.cluster.percent(HEAD_START);
        let forwarded_ms = change_ms + self.cluster.percent(FORWARD);
        let return_ms = cut_ms + self.cluster.percent(SECOND_ELECTION);
        let end_ms = span.end_ms();
        self.remove_each(span, rest);

        self.block(cut_ms..return_ms, one_way(&[first], &[voter]));
        self.block(cut_ms..end_ms, both_ways(&[first, voter], &[follower]));
        self.block(change_ms..end_ms, one_way(&[first], &[second]));
        self.block(forwarded_ms..end_ms, one_way(&[second], &[first]));
        self.remove_each(Span::between(change_ms, forwarded_ms), &[follower]);

        self.delay(cut_ms..return_ms, self.cluster.percent(TRANSIT), one_way(&[second], &[voter]));
        self.block_after_election(cut_ms..end_ms, 0, one_way(&[second], &[voter]));
        self.remove_each(Span::between(forwarded_ms, end_ms), &[first]);
    }

    /// A member restarts, and can then reach only removed nodes. Together they are a majority of the initial
    /// configuration, so they can elect a second leader if the member reverts to that configuration.
    pub(super) fn restarted_member(&mut self, span: Span) {
        let order = self.voters_from_leader();
        if order.len() < 5 {
            return self.lone_leader(span);
        }
        let (others, side) = order.split_at((order.len() - 1) / 2);
        let (member, removed) = side.split_at(1);
        // Delay the cut and the restart, so that the member has time to include the removals in a snapshot.
        let cut_ms = span.start_ms + self.cluster.percent(REMOVAL + SECOND_ELECTION);
        self.remove_each(span, removed);
        self.block(cut_ms..span.end_ms(), both_ways(side, others));
        let down = Span { start_ms: cut_ms, length_ms: self.cluster.percent(5) };
        self.add(down.with(Kill { targets: Targets::Nodes(member.to_vec()) }));
    }

    /// Removes nodes for the whole span. Each gets a separate fault, because a single fault would add them back one at
    /// a time.
    fn remove_each(&mut self, span: Span, nodes: &[NodeId]) {
        for node in nodes {
            self.add(span.with(Membership { targets: Targets::Nodes(vec![*node]), replaces: false }));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::{ClusterUnderTest, FaultKind, FaultSelection, generate_for};

    fn kinds(nodes: u16, faults: &str) -> BTreeSet<FaultKind> {
        let selection = FaultSelection::parse(faults).unwrap();
        let schedule = generate_for(5, &ClusterUnderTest::electing(nodes), 120_000, &selection);
        assert!(schedule.end_ms() <= 120_000);
        schedule.faults.iter().map(|timed| timed.fault.kind()).collect()
    }

    #[test]
    fn larger_clusters_use_more_fault_kinds() {
        use FaultKind::{Delay, Kill, Membership, Partition};
        assert_eq!(kinds(3, "split-change"), [Membership, Partition].into());
        assert_eq!(kinds(4, "split-change"), [Membership, Partition, Delay].into());
        assert_eq!(kinds(5, "split-change"), [Membership, Partition, Delay, Kill].into());
    }

    #[test]
    fn membership_changes_exclude_permanent_damage() {
        let has_lasting = |faults| {
            let schedule = generate_for(
                5,
                &ClusterUnderTest::electing(5),
                600_000,
                &FaultSelection::parse(faults).unwrap(),
            );
            schedule.faults.iter().any(|timed| timed.fault.is_lasting())
        };
        assert!(has_lasting("disk") && !has_lasting("disk,membership") && !has_lasting("disk,split-change"));
    }
}
