//! [Moves](super::Move) that disrupt elections.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::cluster::without;
use super::{MoveBuilder, Span};
use crate::{
    CrashPoint, CutMode, Delay, HealTrigger, Kill, Partition, PartitionShape, Targets, TimedFault, both_ways,
    one_way,
};

impl MoveBuilder<'_> {
    pub(super) fn cut_leader(&mut self, span: Span) {
        self.add(span.with(self.partition(PartitionShape::Leader, Vec::new())));
    }

    /// Cuts off the leader and then its next two successors. Each successor is cut off within its first round trips,
    /// and each cut lasts until the next election.
    pub(super) fn succession(&mut self, span: Span) {
        // Reset the connections, because held messages would complete the replication that the cut should interrupt.
        let cut =
            Partition { shape: PartitionShape::Leader, links: Vec::new(), mode: CutMode::Reject, hub: None };
        let until = HealTrigger::new(TimedFault::NEW_LEADER);
        let first = Span { length_ms: span.length_ms / 2, ..span };
        self.add(first.with(cut.clone()).until(until.clone()));

        // Cut off the first successor as soon as it is elected, so that it replicates nothing.
        let waiting = Span::between(span.start_ms + 1, span.end_ms());
        self.add(waiting.with(cut.clone()).on(TimedFault::NEW_LEADER, 0).until(until.clone()));

        // The second successor tends to be the original leader, which has the longest log. Give it a few round trips to
        // replicate part of that log before cutting it off. If the original leader is unknown, the trigger cannot name
        // it, so skip the first election by starting to wait later.
        let waiting = if self.leader.is_some() {
            waiting
        } else {
            Span::between(span.start_ms + span.length_ms / 4, span.end_ms())
        };
        let latency_ms = self.latency_ms();
        let delay_ms = self.rng.random_range(3 * latency_ms..=6 * latency_ms);
        let third = waiting.with(cut).on(TimedFault::NEW_LEADER, delay_ms).until(until);
        self.add(TimedFault { trigger_node: self.leader, ..third });
    }

    pub(super) fn split_vote(&mut self, span: Span) {
        let Some(voter) = self.voter() else { return };
        let mut sides = without(&self.cluster.voters, &[voter]);
        if sides.len() < 2 {
            return;
        }
        sides.shuffle(&mut self.rng);
        let (left, right) = sides.split_at(sides.len() / 2);
        self.cut(span, PartitionShape::Bridge, both_ways(left, right));

        // Restart both sides together and the voter later, so that the sides time out first and campaign
        // simultaneously. Delay the voter's responses, so that the second vote request reaches it before any message
        // from the winner.
        let half_ms = self.cluster.election_ms / 2;
        let delay_ms = self.cluster.election_ms * 9 / 10;
        let slow = Span::between(span.start_ms + half_ms, span.end_ms());
        self.add(slow.with(Delay { links: one_way(&[voter], &sides), delay_ms, jitter_ms: 0 }));
        if self.leader != Some(voter) {
            sides.sort_unstable();
            self.add(Span { length_ms: 1, ..span }.with(Kill { targets: Targets::Nodes(sides) }));
        }
        self.add(Span { length_ms: half_ms, ..span }.with(Kill { targets: Targets::Nodes(vec![voter]) }));
        self.crash_at(slow, voter, Some(CrashPoint::Send), 0);
    }
}
