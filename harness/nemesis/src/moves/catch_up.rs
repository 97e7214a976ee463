//! Moves that let a node fall behind or diverge, and then strike again while it is repaired.

use ordalia_node::NodeId;
use rand::RngExt;

use super::cluster::without;
use super::phases::cut;
use super::{MoveBuilder, Span};
use crate::{
    Bandwidth, CrashPoint, CutMode, FaultKind, Kill, Partition, PartitionShape, Targets, TimedFault,
    Unsynced, Until, both_ways, one_way,
};

/// The time that a move leaves for its last election and some requests, in percent of the election timeout.
const LAST_ELECTION: u64 = 400;
/// At this rate, in bytes per second, the transfer of a preloaded snapshot takes seconds.
const TRANSFER_RATE: u64 = 128_000;

impl MoveBuilder<'_> {
    pub(super) fn overtake(&mut self, span: Span) {
        let Some(leader) = self.leader.or_else(|| self.voter()) else { return };
        let followers = without(&self.cluster.voters, &[leader]);
        let reign_ms = self.log_between(self.cluster.percent(3), self.cluster.percent(60));
        let until = Until { trigger: TimedFault::NEW_LEADER.to_owned(), node: None, delay_ms: 0 };

        // At first the leader still receives forwarded requests, which lengthen its log.
        let cut_ms = span.start_ms + self.cluster.percent(80);
        self.block(span.start_ms..cut_ms + self.cluster.percent(10), one_way(&[leader], &followers));
        let isolated = Span { start_ms: cut_ms, length_ms: span.length_ms * 2 / 3 };
        let timed = isolated.with(cut(both_ways(&[leader], &followers), CutMode::Reject));
        // Without a known leader there is no election to wait for, and only the first cut remains.
        self.add(timed.until(Until { delay_ms: reign_ms + self.cluster.percent(20), ..until.clone() }));

        let successor = Partition { shape: PartitionShape::Leader, ..cut(Vec::new(), CutMode::Reject) };
        let timed = Span::between(cut_ms, span.end_ms()).with(successor).on(TimedFault::NEW_LEADER, reign_ms);
        self.add(timed.until(Until { delay_ms: self.cluster.percent(50), ..until }));
    }

    pub(super) fn relieve(&mut self, span: Span) {
        let order = self.voters_from_leader();
        if order.len() < 3 {
            return;
        }
        let (first_side, rest) = order.split_at(order.len() / 2);
        let (pivot, second_side) = rest.split_at(1);
        let switch_ms = span.end_ms().saturating_sub(self.cluster.percent(LAST_ELECTION));
        let return_ms =
            switch_ms.saturating_sub(self.rng.random_range(2 * self.latency_ms()..=8 * self.latency_ms()));
        let relieved_ms = return_ms.saturating_sub(self.latency_ms());

        // The largest minority falls behind, but only the pivot catches up. The latency stretches that over a few round trips.
        self.fall_behind(Span::between(span.start_ms, return_ms), &rest[..(order.len() - 1) / 2]);
        self.latency(Span::between(return_ms, switch_ms));
        self.reset(relieved_ms..span.end_ms(), both_ways(first_side, second_side));
        self.reset(relieved_ms..switch_ms, both_ways(pivot, second_side));

        // From here on, the latest commits depend on what the pivot has stored.
        self.reset(switch_ms..span.end_ms(), both_ways(pivot, first_side));
        if self.rng.random_ratio(2, 3) {
            self.cut_power(Span { start_ms: switch_ms, length_ms: 1 }, pivot.to_vec(), Unsynced::Everything);
        }
    }

    pub(super) fn relapse(&mut self, span: Span) {
        let Some(actor) = self.voter() else { return };
        let others = without(&self.cluster.voters, &[actor]);
        let elect_ms = span.end_ms().saturating_sub(self.cluster.percent(LAST_ELECTION));
        let return_ms = elect_ms.saturating_sub(2 * self.cluster.election_ms);
        self.reset(span.start_ms..return_ms, both_ways(&[actor], &others));
        self.crash_at(Span::between(return_ms, elect_ms), actor, Some(CrashPoint::Send), 0);
        // Clients see the state of a replica only when it leads.
        self.star(elect_ms..span.end_ms(), &others);
    }

    pub(super) fn interrupt_transfer(&mut self, span: Span) {
        let [leader, .., follower] = self.voters_from_leader()[..] else { return };
        let return_ms = span.start_ms + span.length_ms / 2;
        self.fall_behind(Span::between(span.start_ms, return_ms), &[follower]);
        let links = one_way(&self.others(follower), &[follower]);
        let slow = Bandwidth { links: links.clone(), bytes_per_s: TRANSFER_RATE, jam_ms: 0 };
        self.add(Span::between(return_ms, span.end_ms()).with(slow));

        // Senders back off from an unreachable peer, so the transfer may begin late.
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

    /// Kills nodes or cuts them off. Either way, they miss the messages of this time.
    fn fall_behind(&mut self, span: Span, nodes: &[NodeId]) {
        if self.cluster.scope.claimed.contains(&FaultKind::Kill) && self.rng.random() {
            self.add(span.with(Kill { targets: Targets::Nodes(nodes.to_vec()) }));
        } else {
            self.reset(span.start_ms..span.end_ms(), both_ways(nodes, &without(&self.cluster.voters, nodes)));
        }
    }
}
