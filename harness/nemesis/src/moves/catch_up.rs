//! Moves that make a node lag or diverge, then inject another fault while it catches up.

use ordalia_node::NodeId;
use rand::RngExt;

use super::cluster::without;
use super::phases::cut;
use super::{MoveBuilder, Span};
use crate::{
    Bandwidth, CutMode, FaultKind, HealTrigger, Kill, Partition, PartitionShape, Pause, Targets, TimedFault,
    both_ways, one_way,
};

/// At this rate, in bytes per second, transferring a preloaded snapshot takes several seconds.
const TRANSFER_RATE: u64 = 128_000;

impl MoveBuilder<'_> {
    pub(super) fn overtake(&mut self, span: Span) {
        let Some(leader) = self.leader.or_else(|| self.voter()) else { return };
        let followers = without(&self.cluster.voters, &[leader]);
        let reign_ms = self.log_between(self.cluster.percent(3), self.cluster.percent(60));
        let until = HealTrigger::new(TimedFault::NEW_LEADER);

        // At first, cut only the leader's outgoing links, so that forwarded requests still lengthen its log.
        let cut_ms = span.start_ms + self.cluster.percent(80);
        self.block(span.start_ms..cut_ms + self.cluster.percent(10), one_way(&[leader], &followers));
        let isolated = Span { start_ms: cut_ms, length_ms: span.length_ms * 2 / 3 };
        let timed = isolated.with(cut(both_ways(&[leader], &followers), CutMode::Reject));
        // This cut and the next depend on an election. For a leaderless target, both are filtered out later, which
        // leaves only the one-way cut above.
        self.add(timed.until(HealTrigger { delay_ms: reign_ms + self.cluster.percent(20), ..until.clone() }));

        let successor = Partition { shape: PartitionShape::Leader, ..cut(Vec::new(), CutMode::Reject) };
        let timed = Span::between(cut_ms, span.end_ms()).with(successor).on(TimedFault::NEW_LEADER, reign_ms);
        self.add(timed.until(HealTrigger { delay_ms: self.cluster.percent(50), ..until }));
    }

    pub(super) fn interrupt_transfer(&mut self, span: Span) {
        let [leader, .., follower] = self.voters_from_leader()[..] else { return };
        let return_ms = span.start_ms + span.length_ms / 2;
        self.fall_behind(Span::between(span.start_ms, return_ms), &[follower]);
        let links = one_way(&self.others(follower), &[follower]);
        let slow = Bandwidth { links: links.clone(), bytes_per_s: TRANSFER_RATE, jam_ms: 0 };
        self.add(Span::between(return_ms, span.end_ms()).with(slow));

        // Interrupt well after the follower returns: senders back off from an unreachable peer, so the transfer may
        // begin late.
        let length_ms = self.cluster.percent(20);
        let break_ms = return_ms + self.rng.random_range(span.length_ms / 4..=span.length_ms * 9 / 20);
        if self.rng.random() {
            self.reset(break_ms..break_ms + length_ms, links);
        } else {
            self.add(
                Span { start_ms: break_ms, length_ms }.with(Kill { targets: Targets::Nodes(vec![leader]) }),
            );
        }
    }

    /// Makes nodes miss all messages during `span`, by killing or partitioning them.
    fn fall_behind(&mut self, span: Span, nodes: &[NodeId]) {
        if self.cluster.allowed.claimed.contains(&FaultKind::Kill) && self.rng.random_ratio(1, 4) {
            self.add(span.with(Kill { targets: Targets::Nodes(nodes.to_vec()) }));
        } else {
            self.lose_messages(span, nodes);
            // Sometimes also pause the nodes, so that they start no elections and do not depose the leader on return.
            if self.rng.random() {
                self.add(span.with(Pause::new(Targets::Nodes(nodes.to_vec()))));
            }
        }
    }

    /// Holds these nodes' messages, and discards them at the end. Refusing connections throughout would make peers back
    /// off, so the repair would start at an unpredictable time.
    fn lose_messages(&mut self, span: Span, nodes: &[NodeId]) {
        let links = both_ways(nodes, &without(&self.cluster.voters, nodes));
        let reset_ms = span.end_ms().saturating_sub(self.cluster.percent(5));
        self.block(span.start_ms..reset_ms, links.clone());
        self.reset(reset_ms..span.end_ms(), links);
    }
}
