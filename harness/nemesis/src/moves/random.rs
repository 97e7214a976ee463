//! Random combinations of [moves](super::Move).
//!
//! As in Twins (Bano et al., *Twins: BFT Systems Made Robust*, 2021), a step lasts about as long as an election, so a
//! leader is replaced before it can repair what its predecessor left behind.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::{Move, MoveBuilder, Span};

/// The moves that a random step can use, with their weights.
const RANDOM: &[(Move, u32)] = &[
    (Move::Restart, 4),
    (Move::Kill, 2),
    (Move::Crash, 3),
    (Move::Pause, 2),
    (Move::Freeze, 3),
    (Move::Depose, 4),
    (Move::Remove, 6),
    (Move::Isolate, 4),
    (Move::OneWay, 4),
    (Move::CutLink, 2),
    (Move::CutNonVoters, 4),
    (Move::Elect, 6),
    (Move::Decide, 6),
    (Move::WithLeader, 4),
    (Move::Pivot, 2),
    (Move::Challenge, 5),
    (Move::Flicker, 2),
    (Move::ReplayAtStep, 2),
    (Move::KillAtStep, 3),
    (Move::Lag, 2),
    (Move::Slow, 3),
    (Move::Stale, 3),
    (Move::Unanswered, 2),
    (Move::Hold, 2),
    (Move::Duplicate, 2),
    (Move::Replay, 3),
    (Move::Loss, 1),
    (Move::SplitVote, 2),
    (Move::Overtake, 2),
    (Move::Reverse, 2),
];

/// The moves that may also run in the background, from the first step to the last.
const BACKGROUND: &[Move] = &[Move::ReplayAtStep, Move::DuplicateAll, Move::Slow];

impl MoveBuilder<'_> {
    /// Adds steps until they fill `span`. The last one may overrun it.
    pub(super) fn random_steps(&mut self, span: Span) {
        // Use a random subset of the moves, because one can undo what another sets up.
        let mut table = RANDOM.to_vec();
        table.retain(|_| self.rng.random());

        let mut start_ms = span.start_ms;
        while start_ms < span.end_ms() {
            let step = Span { start_ms, length_ms: self.length_ms() };
            for _ in 0..self.rng.random_range(1..=3) {
                if let Ok(&(chosen, _)) = table.choose_weighted(&mut self.rng, |(_, weight)| *weight) {
                    let varied = self.vary(step);
                    self.make(chosen, varied);
                }
            }
            self.end_step(step.length_ms);
            start_ms = step.end_ms();
        }

        // Some moves are harmful only during a rare event. Running them throughout avoids having to guess when it
        // occurs.
        for chosen in BACKGROUND {
            if self.rng.random_ratio(1, 5) {
                self.make(*chosen, Span::between(span.start_ms, start_ms));
            }
        }
    }

    /// Samples one move's span within a step. Some moves start late, and some extend into the next step.
    fn vary(&mut self, step: Span) -> Span {
        let mut start_ms = step.start_ms;
        if self.rng.random_ratio(1, 4) {
            start_ms += self.rng.random_range(0..=step.length_ms.min(2 * self.cluster.election_ms));
        }
        // Overlap the next step by at least 1 ms, so that held messages are not released in the gap.
        let overlap_ms = if self.rng.random_ratio(1, 4) { self.length_ms() } else { 1 };
        Span::between(start_ms, step.end_ms() + overlap_ms)
    }
}
