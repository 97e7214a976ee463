//! [Moves](super::Move) that test durability and crash recovery.

use ordalia_node::NodeId;
use rand::RngExt;
use rand::seq::SliceRandom;

use super::{MoveBuilder, Span};
use crate::{Crash, CrashPoint, FaultKind, Kill, PowerLoss, Targets, UnsyncedDataLoss};

/// The ways to lose unsynced data. Repeated entries are proportionally more likely.
const LOSSES: [UnsyncedDataLoss; 5] = [
    UnsyncedDataLoss::Everything,
    UnsyncedDataLoss::Everything,
    UnsyncedDataLoss::Torn,
    UnsyncedDataLoss::Torn,
    UnsyncedDataLoss::Suffix,
];
/// In a staggered power loss, how much longer the last node stays up than the others, in milliseconds. This gives it
/// time to acknowledge writes to clients that the other nodes confirmed but may have lost.
const STAGGER_MS: u64 = 80;
/// A node passes fewer than this many [rare crash points](CrashPoint::Rare) before it crashes. Replacing two files
/// involves about this many, so the crash can land anywhere in that sequence.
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
        // Name no crash point, so that the node is killed eventually even if it performs no file operations.
        self.crash_at(span, actor, None, after);
    }

    /// Crashes a node, sometimes with a power loss if the target tolerates one. `point` applies only to external
    /// systems. A built-in node crashes once it has performed `after` more writes or sends.
    pub(super) fn crash_at(&mut self, span: Span, node: NodeId, point: Option<CrashPoint>, after: u64) {
        let mut crash = Crash::new(Targets::Nodes(vec![node]), after);
        if self.cluster.allowed.capabilities.is_external {
            crash.point = point;
            if self.cluster.allowed.claimed.contains(&FaultKind::PowerLoss) && self.rng.random_ratio(2, 5) {
                crash.loses = Some(self.sample_loss());
            }
        }
        self.add(span.with(crash));
    }
}
