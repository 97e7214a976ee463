//! [Moves](super::Move) that partition nodes by role. Most leave a majority that depends on one node, the *actor*.

use ordalia_node::NodeId;
use rand::RngExt;
use rand::seq::SliceRandom;

use super::cluster::without;
use super::{MIN_LONGEST_MS, MoveBuilder, Span};
use crate::{CutMode, Delay, Partition, PartitionShape, TimedFault, all_links, both_ways, one_way};

/// The minimum duration for cutting off non-voting nodes, in milliseconds.
const MIN_NON_VOTER_CUT_MS: u64 = 500;

impl MoveBuilder<'_> {
    /// Cuts some voters off from the other voters.
    fn split_voters(&mut self, span: Span, side: &[NodeId]) {
        let links = both_ways(side, &without(&self.cluster.voters, side));
        self.cut(span, PartitionShape::Minority, links);
    }

    /// Samples a bare majority of voters, starting with `node`. It includes the leader only if that is unavoidable.
    fn majority_with(&mut self, node: NodeId) -> Vec<NodeId> {
        let mut majority = without(&self.cluster.voters, &[node]);
        majority.shuffle(&mut self.rng);
        majority.sort_by_key(|voter| Some(*voter) == self.leader);
        majority.truncate(self.cluster.voters.len() / 2);
        majority.insert(0, node);
        majority
    }

    pub(super) fn isolate(&mut self, span: Span) {
        if self.targets_leader_role() {
            return self.cut_leader(span);
        }
        let actor = self.actor();
        self.cut(span, PartitionShape::One, both_ways(&[actor], &self.others(actor)));
    }

    pub(super) fn cut_one_way(&mut self, span: Span) {
        let actor = self.actor();
        let others = self.others(actor);
        let links = if self.rng.random() { one_way(&[actor], &others) } else { one_way(&others, &[actor]) };
        self.cut(span, PartitionShape::OneWay, links);
    }

    pub(super) fn split(&mut self, span: Span) {
        let mut minority = self.cluster.voters.clone();
        minority.shuffle(&mut self.rng);
        minority.truncate(minority.len() / 2);
        self.split_voters(span, &minority);
    }

    pub(super) fn reverse(&mut self, span: Span) {
        let actor = self.actor();
        let others = self.others(actor);
        let turn_ms = span.start_ms + self.rng.random_range(span.length_ms / 6..=span.length_ms * 2 / 5);
        // Overlap the two cuts by 5 ms, so that the outgoing links are already cut when the actor receives its backlog.
        let deaf = (Span::between(span.start_ms, turn_ms + 5), one_way(&others, &[actor]));
        let mute = (Span::between(turn_ms, span.end_ms()), one_way(&[actor], &others));
        for (span, links) in [deaf, mute] {
            self.add(span.with(Partition {
                shape: PartitionShape::OneWay,
                links,
                mode: CutMode::Drop,
                hub: None,
            }));
        }
    }

    pub(super) fn stall(&mut self, span: Span) {
        let actor = self.actor();
        let others = self.others(actor);
        let (shape, links) = match self.rng.random_range(0..4) {
            0 => (PartitionShape::OneWay, one_way(&[actor], &others)),
            1 => (PartitionShape::OneWay, one_way(&others, &[actor])),
            _ => (PartitionShape::One, both_ways(&[actor], &others)),
        };
        // Always hold the messages, regardless of the burst's cut mode: only silence makes the sender time out.
        self.add(span.with(Partition { shape, links, mode: CutMode::Drop, hub: None }));
    }

    pub(super) fn cut_link(&mut self, span: Span) {
        let actor = self.actor();
        let second = self.actor();
        let peer = if second == actor { self.one_of(&self.others(actor)) } else { Some(second) };
        if let Some(peer) = peer {
            self.cut(span, PartitionShape::Bridge, both_ways(&[actor], &[peer]));
        }
    }

    pub(super) fn cut_non_voters(&mut self, span: Span) {
        let mut side = self.cluster.non_voters();
        if side.is_empty() {
            return self.decide(span);
        }
        if self.rng.random() {
            let actor = self.actor();
            side.retain(|node| *node == actor || self.rng.random());
        }

        // The voters keep making progress, so this cut may outlast its step.
        let length_ms = span.length_ms.max(self.log_between(MIN_NON_VOTER_CUT_MS, MIN_LONGEST_MS));
        let voters = &self.cluster.voters;
        let (shape, links) = match self.rng.random_range(0..4) {
            0 => (PartitionShape::OneWay, one_way(&side, voters)),
            1 => (PartitionShape::OneWay, one_way(voters, &side)),
            _ => (PartitionShape::Minority, both_ways(&side, voters)),
        };
        self.cut(Span { length_ms, ..span }, shape, links);
    }

    pub(super) fn strand(&mut self, span: Span) {
        let Some(leader) = self.leader.or_else(|| self.voter()) else { return };
        let followers = without(&self.cluster.voters, &[leader]);

        // Increase the delay on the followers' responses gradually, because sudden silence would make the leader step
        // down.
        let mut start_ms = span.start_ms;
        for step in 1..=3 {
            let delay_ms = self.cluster.percent(65 * step);
            let span = Span { start_ms, ..span };
            self.add(span.with(Delay { links: one_way(&followers, &[leader]), delay_ms, jitter_ms: 0 }));
            start_ms += self.cluster.election_ms;
        }

        // Make the cut long enough for the non-voters' sessions to expire.
        let mut stranded = self.cluster.non_voters();
        stranded.push(leader);
        let length_ms = self.log_between(MIN_LONGEST_MS / 3, MIN_LONGEST_MS);
        self.cut(Span { start_ms, length_ms }, PartitionShape::OneWay, one_way(&stranded, &followers));
    }

    pub(super) fn elect(&mut self, span: Span) {
        let Some(actor) = self.voter() else { return };
        let majority = self.majority_with(actor);
        self.split_voters(span, &majority);
        self.favour(span, &majority, actor);
    }

    pub(super) fn decide(&mut self, span: Span) {
        let Some(actor) = self.voter() else { return };
        let majority = self.majority_with(actor);
        self.split_voters(span, &majority);
        // Half of the time, ensure that only another node can win, so that the actor has to vote for it.
        if majority.len() > 2 && self.rng.random() {
            self.favour(span, &majority, majority[1]);
        }
    }

    /// Cuts links within a majority so that only `favourite` can reach all of it.
    fn favour(&mut self, span: Span, majority: &[NodeId], favourite: NodeId) {
        self.cut(span, PartitionShape::Star, all_links(&without(majority, &[favourite])));
        self.favourite = Some(favourite);
    }

    pub(super) fn cut_with_leader(&mut self, span: Span) {
        let Some(actor) = self.voter() else { return };
        let leader = self.leader.filter(|leader| *leader != actor);
        let partner = leader.or_else(|| self.one_of(&without(&self.cluster.voters, &[actor])));
        if let Some(partner) = partner {
            self.split_voters(span, &[actor, partner]);
        }
    }

    /// Cuts the leader off from a minority that includes the actor, and from all voters once a successor is elected.
    /// The leader keeps a bare majority until then, so it has no reason to step down.
    pub(super) fn challenge(&mut self, span: Span) {
        let Some(mut challenger) = self.voter() else { return };
        let Some(leader) = self.leader.or_else(|| self.voter()) else { return };
        let followers = without(&self.cluster.voters, &[leader]);
        if challenger == leader {
            let Some(follower) = self.one_of(&followers) else { return };
            challenger = follower;
        }
        let mut minority = self.majority_with(challenger);
        minority.retain(|node| *node != leader);
        minority.truncate(followers.len() / 2);
        if minority.is_empty() {
            return;
        }

        let span = Span { length_ms: span.length_ms.max(self.cluster.election_ms * 3), ..span };
        let cut_off = |shape, nodes: &[NodeId]| {
            let links = both_ways(&[leader], nodes);
            span.with(Partition { shape, links, mode: CutMode::Reject, hub: None })
        };
        self.add(cut_off(PartitionShape::Bridge, &minority));
        self.add(cut_off(PartitionShape::One, &followers).on(TimedFault::NEW_LEADER, 0));
    }

    /// Forms two consecutive majorities that share only the actor. The second majority can then learn what the first
    /// one committed only from the actor.
    pub(super) fn pivot(&mut self, span: Span) {
        let election_ms = self.cluster.election_ms;
        let Some(actor) = self.voter() else { return };
        let leader = self.leader.unwrap_or(actor);
        let mut rest = without(&self.cluster.voters, &[actor, leader]);
        rest.shuffle(&mut self.rng);
        // The leader must stay on the first side, so if it is the actor, another node becomes the pivot.
        let Some(pivot) = (if actor == leader { rest.pop() } else { Some(actor) }) else { return };

        let followers = (self.cluster.voters.len() / 2).saturating_sub(1).min(rest.len());
        let second_side = rest.split_off(followers);
        let mut first_side = rest;
        first_side.push(leader);

        // Sometimes form the first majority before `span` starts, so that the actor can switch sides right at the
        // start.
        let is_early = self.rng.random();
        let early_ms = if is_early { self.log_between(election_ms / 3, election_ms) } else { 0 };
        let start_ms = span.start_ms.saturating_sub(early_ms);
        let mut switch_ms = span.start_ms;
        if !is_early || self.rng.random_bool(0.3) {
            switch_ms += self.log_between(election_ms / 10, election_ms).min(span.length_ms / 2);
        }

        let cuts = [
            (Span::between(start_ms, span.end_ms()), both_ways(&first_side, &second_side)),
            (Span::between(start_ms, switch_ms), both_ways(&[pivot], &second_side)),
            (Span::between(switch_ms, span.end_ms()), both_ways(&[pivot], &first_side)),
        ];
        for (span, links) in cuts {
            // Reset the connections, because delivering held messages would let the second side catch up.
            self.add(span.with(Partition {
                shape: PartitionShape::Minority,
                links,
                mode: CutMode::Reject,
                hub: None,
            }));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Fault, Link};

    use super::*;
    use crate::moves::Cluster;
    use crate::moves::Move;

    const LEADER: NodeId = NodeId::new(1);
    const ACTOR: NodeId = NodeId::new(2);
    const SPAN: Span = Span { start_ms: 1_000, length_ms: 1_000 };

    /// Returns a move's faults in a five-voter cluster, with a fixed leader and actor.
    fn faults_of(chosen: Move, seed: u64) -> Vec<TimedFault> {
        let cluster = Cluster::with_voters(5);
        let mut builder = MoveBuilder::new(seed, &cluster, Some(LEADER));
        builder.fix_actor(ACTOR);
        builder.make(chosen, SPAN);
        builder.into_faults()
    }

    /// Returns the nodes that `from` can reach at `at_ms`, including itself.
    fn reached(faults: &[TimedFault], from: NodeId, at_ms: u64) -> Vec<NodeId> {
        let mut nodes = NodeId::all(5);
        for timed in faults.iter().filter(|timed| (timed.at_ms..timed.end_ms()).contains(&at_ms)) {
            if let Fault::Partition(partition) = &timed.fault {
                nodes.retain(|to| !partition.links.contains(&Link { from, to: *to }));
            }
        }
        nodes
    }

    #[test]
    fn only_the_actor_can_be_elected() {
        for seed in 0..20 {
            let faults = faults_of(Move::Elect, seed);
            let mut candidates = NodeId::all(5);
            candidates.retain(|node| reached(&faults, *node, SPAN.start_ms).len() >= 3);
            assert_eq!(candidates, [ACTOR]);
        }
    }

    #[test]
    fn a_challenged_leader_keeps_a_bare_majority_until_it_has_a_successor() {
        for seed in 0..20 {
            let mut faults = faults_of(Move::Challenge, seed);
            assert_eq!(reached(&faults, LEADER, SPAN.start_ms), [LEADER]);
            faults.retain(|timed| timed.trigger.is_none());
            let majority = reached(&faults, LEADER, SPAN.start_ms);
            assert_eq!((majority.len(), majority.contains(&ACTOR)), (3, false));
        }
    }

    #[test]
    fn pivot_majorities_share_only_the_actor() {
        for seed in 0..20 {
            let faults = faults_of(Move::Pivot, seed);
            let first = reached(&faults, LEADER, faults[0].at_ms);
            let second = reached(&faults, ACTOR, SPAN.end_ms() - 1);
            assert_eq!([first.len(), second.len()], [3, 3]);
            assert_eq!(Vec::from_iter(first.into_iter().filter(|node| second.contains(node))), [ACTOR]);
        }
    }

    #[test]
    fn a_stranded_node_reaches_only_the_old_leader() {
        let stranded = NodeId::new(5);
        let cluster = Cluster { voters: NodeId::all(4), ..Cluster::with_voters(5) };
        let mut builder = MoveBuilder::new(1, &cluster, Some(LEADER));
        builder.make(Move::Strand, SPAN);
        let faults = builder.into_faults();
        for node in [LEADER, stranded] {
            assert_eq!(reached(&faults, node, SPAN.end_ms()), [LEADER, stranded]);
        }
    }
}
