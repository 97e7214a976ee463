//! [Moves](super::Move) that delay, duplicate or drop messages.

use ordalia_node::NodeId;
use rand::RngExt;

use super::{MoveBuilder, Span};
use crate::{
    Delay, Duplicate, HealTrigger, Hold, Link, Loss, PartitionShape, Replay, TimedFault, all_links,
    both_ways, one_way,
};

/// The message types to hold, numbered in order of first appearance on a link. Types 0 and 1 are listed twice to make
/// them more likely, because most links carry only two types.
const HELD_TYPES: [u8; 6] = [0, 0, 1, 1, 2, 3];

impl MoveBuilder<'_> {
    /// Samples a node's incoming links, outgoing links or both, or occasionally every link in the cluster.
    fn links_of(&mut self, node: NodeId) -> Vec<Link> {
        let mut peers = self.others(node);
        if self.rng.random_bool(0.3) {
            peers = Vec::from_iter(self.one_of(&peers));
        }
        match self.rng.random_range(0..5) {
            0..2 => one_way(&peers, &[node]),
            2 => one_way(&[node], &peers),
            3 => both_ways(&[node], &peers),
            _ => all_links(&self.cluster.nodes),
        }
    }

    fn links_of_actor(&mut self) -> Vec<Link> {
        let actor = self.actor();
        self.links_of(actor)
    }

    pub(super) fn lag(&mut self, span: Span) {
        let links = self.links_of_actor();
        let delay_ms = self.log_between(self.cluster.election_ms / 10, self.cluster.election_ms * 3);
        self.add(span.with(Delay { links, delay_ms, jitter_ms: 0 }));
    }

    pub(super) fn slow(&mut self, span: Span) {
        let links = all_links(&self.cluster.nodes);
        let jitter_ms = self.log_between(self.cluster.election_ms / 30, self.cluster.election_ms / 2);
        self.add(span.with(Delay { links, delay_ms: jitter_ms / 2 + 1, jitter_ms }));
    }

    /// The one-way latency that [`Move::Latency`](super::Move::Latency) adds. An election still completes within its
    /// timeout.
    pub(super) fn latency_ms(&self) -> u64 {
        self.cluster.election_ms / 5
    }

    pub(super) fn latency(&mut self, span: Span) {
        let delay_ms = self.latency_ms();
        self.add(span.with(Delay { links: all_links(&self.cluster.nodes), delay_ms, jitter_ms: 0 }));
    }

    pub(super) fn stale(&mut self, span: Span) {
        let election_ms = self.cluster.election_ms;
        let leader = self.leader.unwrap_or_else(|| self.actor());
        let others = self.others(leader);
        let delay_ms = self.log_between(election_ms / 2, election_ms * 3);
        self.add(span.with(Delay { links: one_way(&others, &[leader]), delay_ms, jitter_ms: 0 }));

        // The leader's messages get through a little longer, so that there are responses to delay.
        let heard_ms = self.log_between(election_ms / 10, election_ms).min(span.length_ms / 2);
        let muted = Span::between(span.start_ms + heard_ms, span.end_ms());
        self.cut(muted, PartitionShape::OneWay, one_way(&[leader], &others));
    }

    pub(super) fn unanswered(&mut self, span: Span) {
        let actor = self.actor();
        let timed = span.with(self.partition(PartitionShape::OneWay, one_way(&self.others(actor), &[actor])));
        let sees_messages = self.cluster.has_trigger(TimedFault::MESSAGE);
        self.add(if sees_messages { timed.on(TimedFault::MESSAGE, 0) } else { timed });
    }

    pub(super) fn hold(&mut self, span: Span) {
        let links = self.links_of_actor();
        let nth_type = HELD_TYPES[self.rng.random_range(0..HELD_TYPES.len())];
        self.add(span.with(Hold { links, nth_type }));
    }

    pub(super) fn duplicate(&mut self, span: Span) {
        let links = self.links_of_actor();
        self.add(span.with(Duplicate { links, probability: 1.0 }));
    }

    pub(super) fn duplicate_all(&mut self, span: Span) {
        self.add(span.with(Duplicate { links: all_links(&self.cluster.nodes), probability: 1.0 }));
    }

    pub(super) fn replay_at_step(&mut self, span: Span) {
        let trigger = self.step_trigger();
        // A link captures only its first few messages. Sometimes start at a trigger, to capture the messages around
        // that event.
        let begins_at = if self.rng.random() { Some(self.step_trigger()) } else { None };
        let span = Span { length_ms: span.length_ms + self.cluster.election_ms * 2, ..span };
        let delay_ms = if self.rng.random() { 0 } else { self.log_between(1, self.cluster.election_ms / 2) };
        for node in self.cluster.voters.clone() {
            let links = one_way(&self.others(node), &[node]);
            let mut timed = span.with(Replay { links, probability: 1.0 });
            if let Some(first) = begins_at {
                timed = timed.on(first, 0);
            }
            self.add(timed.until(HealTrigger { delay_ms, ..HealTrigger::at(node, trigger) }));
        }
    }

    pub(super) fn loss(&mut self, span: Span) {
        let links = self.links_of_actor();
        self.add(span.with(Loss { links, probability: 0.5 }));
    }

    pub(super) fn replay(&mut self, span: Span) {
        let actor = self.actor();
        let links = self.links_of(actor);

        // Sometimes start early, to also capture messages from the previous step.
        let early_ms = if self.rng.random() { self.log_between(1, self.cluster.election_ms) } else { 0 };
        let copying = Span::between(span.start_ms.saturating_sub(early_ms), span.end_ms());
        let timed = copying.with(Replay { links, probability: 1.0 });

        let timed = match self.rng.random_range(0..4) {
            0 => timed.until(HealTrigger::at(actor, TimedFault::NEW_LEADER)),
            1 if self.cluster.has_trigger(TimedFault::RESTART) => {
                timed.until(HealTrigger::at(actor, TimedFault::RESTART))
            }
            _ => timed,
        };
        self.add(timed);
    }
}
