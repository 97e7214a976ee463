//! Moves that make a node lag or diverge, then inject another fault while it catches up.

use ordalia_node::NodeId;
use rand::RngExt;

use super::cluster::without;
use super::phases::cut;
use super::{MoveBuilder, Span};
use crate::{
    Bandwidth, CrashPoint, CutMode, FaultKind, HealTrigger, Kill, Partition, PartitionShape, Pause, Targets,
    TimedFault, UnsyncedDataLoss, both_ways, one_way,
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
        let until = HealTrigger::new(TimedFault::NEW_LEADER);

        // At first the leader still receives forwarded requests, which lengthen its log.
        let cut_ms = span.start_ms + self.cluster.percent(80);
        self.block(span.start_ms..cut_ms + self.cluster.percent(10), one_way(&[leader], &followers));
        let isolated = Span { start_ms: cut_ms, length_ms: span.length_ms * 2 / 3 };
        let timed = isolated.with(cut(both_ways(&[leader], &followers), CutMode::Reject));
        // Without a known leader there is no election to wait for, and only the first cut remains.
        self.add(timed.until(HealTrigger { delay_ms: reign_ms + self.cluster.percent(20), ..until.clone() }));

        let successor = Partition { shape: PartitionShape::Leader, ..cut(Vec::new(), CutMode::Reject) };
        let timed = Span::between(cut_ms, span.end_ms()).with(successor).on(TimedFault::NEW_LEADER, reign_ms);
        self.add(timed.until(HealTrigger { delay_ms: self.cluster.percent(50), ..until }));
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

        // The largest minority falls behind, but only the pivot catches up. It receives slowly, but acknowledges at once.
        self.fall_behind(Span::between(span.start_ms, return_ms), &rest[..(order.len() - 1) / 2]);
        self.delay(return_ms..switch_ms, 2 * self.latency_ms(), one_way(first_side, pivot));
        self.reset(relieved_ms..span.end_ms(), both_ways(first_side, second_side));
        self.reset(relieved_ms..switch_ms, both_ways(pivot, second_side));

        // From here on, the latest commits depend on what the pivot has stored.
        self.reset(switch_ms..span.end_ms(), both_ways(pivot, first_side));
        if self.rng.random_ratio(3, 4) {
            self.cut_power(
                Span { start_ms: switch_ms, length_ms: 1 },
                pivot.to_vec(),
                UnsyncedDataLoss::Everything,
            );
        }
    }

    pub(super) fn relapse(&mut self, span: Span) {
        let Some(actor) = self.voter() else { return };
        let others = without(&self.cluster.voters, &[actor]);
        let elect_ms = span.end_ms().saturating_sub(self.cluster.percent(LAST_ELECTION));
        let return_ms = elect_ms.saturating_sub(2 * self.cluster.election_ms);
        self.lose_messages(Span::between(span.start_ms, return_ms), &[actor]);
        let (point, after) =
            if self.rng.random_ratio(1, 3) { (CrashPoint::Send, 0) } else { (CrashPoint::Fsync, 1) };
        self.crash_at(Span::between(return_ms, elect_ms), actor, Some(point), after);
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
        if self.cluster.scope.claimed.contains(&FaultKind::Kill) && self.rng.random_ratio(1, 4) {
            self.add(span.with(Kill { targets: Targets::Nodes(nodes.to_vec()) }));
        } else {
            self.lose_messages(span, nodes);
            // A paused node starts no elections, so its return does not depose the leader.
            if self.rng.random() {
                self.add(span.with(Pause::new(Targets::Nodes(nodes.to_vec()))));
            }
        }
    }

    /// Holds the messages of these nodes, and discards them at the end. If connections were refused all the time, their peers
    /// would back off, and the repair would begin at an unknown time.
    fn lose_messages(&mut self, span: Span, nodes: &[NodeId]) {
        let links = both_ways(nodes, &without(&self.cluster.voters, nodes));
        let reset_ms = span.end_ms().saturating_sub(self.cluster.percent(5));
        self.block(span.start_ms..reset_ms, links.clone());
        self.reset(reset_ms..span.end_ms(), links);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Link;
    use crate::moves::{Cluster, Move};

    const LEADER: NodeId = NodeId::new(1);

    #[test]
    fn the_leader_needs_a_follower_that_it_could_not_reach_before() {
        let cluster = Cluster::with_voters(3);
        let mut builder = MoveBuilder::new(1, &cluster, Some(LEADER));
        builder.make(Move::Relieve, Span::between(0, 4_000));
        let faults = builder.into_faults();
        let reached_at = |at_ms: u64| {
            let mut followers = without(&cluster.voters, &[LEADER]);
            for timed in faults
                .iter()
                .filter(|timed| (timed.at_ms..timed.end_ms()).contains(&at_ms) && timed.outage().is_some())
            {
                followers.retain(|&to| {
                    !timed.fault.links().contains(&Link { from: LEADER, to })
                        && timed.fault.targets() != Some(&Targets::Nodes(vec![to]))
                });
            }
            followers
        };
        let [lagging, relieved, switched] = [1_000, 2_750, 3_500].map(reached_at);
        assert_eq!([lagging.len(), relieved.len(), switched.len()], [1, 1, 0]);
        assert_ne!(lagging, relieved);
    }
}
