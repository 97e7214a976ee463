//! Generators that choose between several generators.

use ordalia_history::{Event, EventType};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::{Context, Generator, NextOp};

/// The children of a combinator, and which of them returned the last operation.
///
/// An invocation is passed only to the child that returned the operation, and a completion to all children. They
/// recognize their own completions by the process.
pub(crate) struct Children {
    /// The child generators. A slot is `None` once its child is done.
    slots: Vec<Option<Box<dyn Generator>>>,
    last: Option<usize>,
}

impl Children {
    pub(crate) fn new(children: Vec<Box<dyn Generator>>) -> Self {
        Self { slots: children.into_iter().map(Some).collect(), last: None }
    }

    /// The next operation of a child. A child that is done stays done.
    pub(crate) fn next_of(&mut self, child: usize, context: &Context<'_>) -> NextOp {
        let Some(Some(generator)) = self.slots.get_mut(child) else { return NextOp::Done };
        let next = generator.next(context);
        match next {
            NextOp::Op { .. } => self.last = Some(child),
            NextOp::Done => self.slots[child] = None,
            NextOp::Pending { .. } => {}
        }
        next
    }

    pub(crate) fn len(&self) -> usize {
        self.slots.len()
    }

    pub(crate) fn is_done(&self, child: usize) -> bool {
        self.slots.get(child).is_none_or(Option::is_none)
    }

    /// Returns false for the invocations of other children. Any completion may belong to this child.
    pub(crate) fn may_own(&self, child: usize, event: &Event) -> bool {
        event.kind != EventType::Invoke || self.last == Some(child)
    }

    /// Passes an event to a child, if it may be its own.
    pub(crate) fn update(&mut self, child: usize, context: &Context<'_>, event: &Event) {
        if self.may_own(child, event)
            && let Some(Some(generator)) = self.slots.get_mut(child)
        {
            generator.update(context, event);
        }
    }

    pub(crate) fn update_all(&mut self, context: &Context<'_>, event: &Event) {
        for child in 0..self.len() {
            self.update(child, context, event);
        }
    }
}

/// The combined result of several children that have no operation now.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WaitState {
    pending: bool,
    until: Option<u64>,
}

impl WaitState {
    /// Adds the result of a child, and returns it if it is an operation.
    pub(crate) fn add(&mut self, next: NextOp) -> Option<NextOp> {
        match next {
            NextOp::Op { .. } => return Some(next),
            NextOp::Pending { until } => {
                self.pending = true;
                self.until = [self.until, until].into_iter().flatten().min();
            }
            NextOp::Done => {}
        }
        None
    }

    /// Pending until the earliest time if a child is pending; otherwise done.
    pub(crate) fn next(self) -> NextOp {
        if self.pending { NextOp::Pending { until: self.until } } else { NextOp::Done }
    }
}

/// Picks a generator for each operation by weighted random choice, skipping exhausted generators. Finishes
/// when all generators with a nonzero weight are exhausted.
///
/// If the chosen generator is pending, `mix` waits for it, so the sequence of choices depends only on the
/// seed.
pub fn mix(seed: u64, children: Vec<(u32, Box<dyn Generator>)>) -> impl Generator {
    let (weights, children) = children.into_iter().unzip();
    Mix { rng: ChaCha8Rng::seed_from_u64(seed), weights, children: Children::new(children), chosen: None }
}

struct Mix {
    rng: ChaCha8Rng,
    weights: Vec<u32>,
    children: Children,
    chosen: Option<usize>,
}

impl Mix {
    /// Chooses a child that is not done, by weight.
    fn choose(&mut self) -> Option<usize> {
        let weight = |child: usize| match self.children.is_done(child) {
            true => 0,
            false => u64::from(self.weights[child]),
        };
        let total: u64 = (0..self.weights.len()).map(weight).sum();
        if total == 0 {
            return None;
        }
        let mut left = self.rng.random_range(0..total);
        (0..self.weights.len()).find(|child| match left.checked_sub(weight(*child)) {
            Some(rest) => {
                left = rest;
                false
            }
            None => true,
        })
    }
}

impl Generator for Mix {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        loop {
            let Some(child) = self.chosen.take().or_else(|| self.choose()) else { return NextOp::Done };
            match self.children.next_of(child, context) {
                NextOp::Done => {}
                pending @ NextOp::Pending { .. } => {
                    self.chosen = Some(child);
                    return pending;
                }
                op => return op,
            }
        }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        self.children.update_all(context, event);
    }
}

/// Emits operations from whichever generator is ready, round-robin if several are. Finishes when all are
/// exhausted.
pub fn any(children: Vec<Box<dyn Generator>>) -> impl Generator {
    Any { children: Children::new(children), turn: 0 }
}

struct Any {
    children: Children,
    /// The child that is called first.
    turn: usize,
}

impl Generator for Any {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        let count = self.children.len();
        let mut wait_state = WaitState::default();
        for child in (self.turn..count).chain(0..self.turn) {
            if let Some(op) = wait_state.add(self.children.next_of(child, context)) {
                self.turn = (child + 1) % count;
                return op;
            }
        }
        wait_state.next()
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        self.children.update_all(context, event);
    }
}

/// Alternates between two generators. Finishes as soon as the next one in line is exhausted.
pub fn flip_flop(a: impl Generator + 'static, b: impl Generator + 'static) -> impl Generator {
    FlipFlop { children: Children::new(vec![Box::new(a), Box::new(b)]), turn: 0 }
}

struct FlipFlop {
    children: Children,
    turn: usize,
}

impl Generator for FlipFlop {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        let next = self.children.next_of(self.turn, context);
        if matches!(next, NextOp::Op { .. }) {
            self.turn = 1 - self.turn;
        }
        next
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        self.children.update_all(context, event);
    }
}

#[cfg(test)]
mod tests {
    use super::super::source::{ops, repeat};
    use super::super::testing::{op, play, play_for, values};
    use super::super::timing::{delay, stagger};
    use super::*;

    fn boxed(generator: impl Generator + 'static) -> Box<dyn Generator> {
        Box::new(generator)
    }

    #[test]
    fn a_mix_keeps_its_weights_and_skips_finished_generators() {
        let children = vec![(3, boxed(repeat(op(1)))), (1, boxed(repeat(op(2)))), (9, boxed(ops([op(3)])))];
        let seen = values(&play(mix(5, children), 4, 4_000));
        let count = |value| seen.iter().filter(|seen| **seen == value).count();
        assert_eq!(count(3), 1);
        assert!((2_850..3_150).contains(&count(1)), "{}", count(1));
        assert!(play(mix(5, vec![]), 1, 9).is_empty());
        assert!(play(mix(5, vec![(0, boxed(repeat(op(1))))]), 1, 9).is_empty());
    }

    #[test]
    fn the_order_of_a_mix_depends_on_the_seed_only() {
        let order = |threads, latency| {
            let paced = boxed(stagger(70, 1, ops((100..).map(op))));
            let children = vec![(1, boxed(ops((0..).map(op)))), (1, paced)];
            values(&play_for(mix(8, children), threads, 500, latency))
        };
        assert_eq!(order(1, 10), order(9, 777));
    }

    #[test]
    fn any_uses_the_generator_that_is_ready() {
        let children = vec![boxed(delay(100, ops((0..3).map(op)))), boxed(ops((10..13).map(op)))];
        assert_eq!(values(&play(any(children), 1, 99)), [0, 10, 11, 12, 1, 2]);
    }

    #[test]
    fn flip_flop_alternates_until_one_is_done() {
        let seen = play(flip_flop(ops((0..9).map(op)), ops((10..12).map(op))), 3, 99);
        assert_eq!(values(&seen), [0, 10, 1, 11, 2]);
    }
}
