//! Moves that test what nodes have stored.

use ordalia_node::NodeId;
use rand::RngExt;
use rand::seq::SliceRandom;

use super::{MoveBuilder, Span};
use crate::{Crash, CrashPoint, FaultKind, Kill, PowerLoss, Targets, UnsyncedDataLoss};

/// The ways to lose data. One that is listed twice is chosen twice as often.
const LOSSES: [UnsyncedDataLoss; 5] = [
    UnsyncedDataLoss::Everything,
    UnsyncedDataLoss::Everything,
    UnsyncedDataLoss::Torn,
    UnsyncedDataLoss::Torn,
    UnsyncedDataLoss::Suffix,
];
/// How long the last node of a staggered power loss outlives the others, in milliseconds. In that time it acknowledges the writes
/// that they have confirmed.
const STAGGER_MS: u64 = 80;
/// A crash passes fewer rare points than this. Replacing two files takes about as many.
const RARE_POINTS: u64 = 10;

impl MoveBuilder<'_> {
    fn shuffled_nodes(&mut self) -> Vec<NodeId> {
        let mut nodes = self.cluster.nodes.clone();
        nodes.shuffle(&mut self.rng);
        nodes
    }

    fn sample_loss(&mut self) -> UnsyncedDataLoss {
        LOSSES[self.rng.random_range(0..LOSSES.len())]
    }

    pub(super) fn cut_power(&mut self, span: Span, mut nodes: Vec<NodeId>, loses: UnsyncedDataLoss) {
        nodes.sort_unstable();
        self.add(span.with(PowerLoss { targets: Targets::Nodes(nodes), loses, directories: None }));
    }

    pub(super) fn blackout(&mut self, span: Span) {
        let mut nodes = self.shuffled_nodes();
        if self.rng.random_ratio(1, 3) {
            nodes.truncate(self.rng.random_range(1..=nodes.len()));
        }
        let loses = self.sample_loss();
        self.cut_power(span, nodes, loses);
    }

    pub(super) fn stagger(&mut self, span: Span) {
        let last = self.actor();
        self.cut_power(
            Span { length_ms: 2 * STAGGER_MS, ..span },
            self.others(last),
            UnsyncedDataLoss::Everything,
        );
        self.cut_power(
            Span::between(span.start_ms + STAGGER_MS, span.end_ms()),
            vec![last],
            UnsyncedDataLoss::Everything,
        );
    }

    pub(super) fn crash_at_rare_points(&mut self, span: Span) {
        for node in self.shuffled_nodes() {
            let after = self.rng.random_range(0..RARE_POINTS);
            self.crash_at(span, node, Some(CrashPoint::Rare), after);
        }
    }

    pub(super) fn crash_in_recovery(&mut self, span: Span) {
        let actor = self.actor();
        self.add(
            Span { length_ms: span.length_ms / 2, ..span }
                .with(Kill { targets: Targets::Nodes(vec![actor]) }),
        );
        let after = self.rng.random_range(0..RARE_POINTS / 2);
        // Any point will do in the end, so this also hits a node that stores nothing.
        self.crash_at(span, actor, None, after);
    }

    /// Crashes a node, sometimes with a loss of power if the system tolerates that. A built-in node only counts its effects.
    pub(super) fn crash_at(&mut self, span: Span, node: NodeId, point: Option<CrashPoint>, after: u64) {
        let mut crash = Crash::new(Targets::Nodes(vec![node]), after);
        if self.cluster.scope.support.is_external {
            crash.point = point;
            if self.cluster.scope.claimed.contains(&FaultKind::PowerLoss) && self.rng.random_ratio(2, 5) {
                crash.loses = Some(self.sample_loss());
            }
        }
        self.add(span.with(crash));
    }
}
