//! Sequences of generators.

use ordalia_history::Event;

use super::closures::around;
use crate::{Context, Generator, NextOp};

/// Emits at most `count` operations from `inner`.
pub fn limit<G: Generator>(count: u64, inner: G) -> impl Generator {
    let mut left = count;
    around(inner, move |inner, context| {
        if left == 0 {
            return NextOp::Done;
        }
        let next = inner.next(context);
        if matches!(next, NextOp::Op { .. }) {
            left -= 1;
        }
        next
    })
}

/// Runs generators in sequence, without waiting for in-flight operations between them. Use [`phases`] to
/// wait.
pub fn chain(parts: Vec<Box<dyn Generator>>) -> impl Generator {
    let mut parts = parts;
    parts.reverse();
    Chain { rest: parts }
}

struct Chain {
    /// The remaining generators in reverse order; the current one is the last.
    rest: Vec<Box<dyn Generator>>,
}

impl Generator for Chain {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        while let Some(part) = self.rest.last_mut() {
            match part.next(context) {
                NextOp::Done => self.rest.pop(),
                other => return other,
            };
        }
        NextOp::Done
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        if let Some(part) = self.rest.last_mut() {
            part.update(context, event);
        }
    }
}

/// Waits until all threads are free, then runs `inner`.
pub fn synchronize<G: Generator>(inner: G) -> impl Generator {
    Synchronize { begun: false, inner }
}

struct Synchronize<G> {
    begun: bool,
    inner: G,
}

impl<G: Generator> Generator for Synchronize<G> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        self.begun |= context.free.len() == context.threads;
        if self.begun { self.inner.next(context) } else { NextOp::Pending { until: None } }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        if self.begun {
            self.inner.update(context, event);
        }
    }
}

/// Runs generators in sequence. Each starts once all of the previous generator's operations have completed.
pub fn phases(parts: Vec<Box<dyn Generator>>) -> impl Generator {
    chain(parts.into_iter().map(|part| Box::new(synchronize(part)) as Box<dyn Generator>).collect())
}

/// Runs `first`, waits for all of its operations to complete, then runs `second`.
pub fn then(first: impl Generator + 'static, second: impl Generator + 'static) -> impl Generator {
    phases(vec![Box::new(first), Box::new(second)])
}

/// Runs a fresh generator each time the previous one is exhausted, up to `times` times, or forever if `None`.
/// Stops if a fresh generator is empty, to avoid an infinite loop.
pub fn cycle<G, F>(times: Option<u64>, make: F) -> impl Generator
where
    G: Generator,
    F: FnMut() -> G + Send,
{
    Cycle { left: times, make, current: None, has_operations: true }
}

struct Cycle<G, F> {
    left: Option<u64>,
    make: F,
    current: Option<G>,
    /// Whether the current or last generator had anything to do.
    has_operations: bool,
}

impl<G: Generator, F: FnMut() -> G + Send> Cycle<G, F> {
    /// Creates the next generator if necessary.
    fn renew(&mut self) {
        if self.current.is_some() || !self.has_operations || self.left == Some(0) {
            return;
        }
        self.left = self.left.map(|left| left - 1);
        self.has_operations = false;
        self.current = Some((self.make)());
    }
}

impl<G: Generator, F: FnMut() -> G + Send> Generator for Cycle<G, F> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        loop {
            self.renew();
            let Some(current) = &mut self.current else { return NextOp::Done };
            match current.next(context) {
                NextOp::Done => self.current = None,
                other => {
                    self.has_operations = true;
                    return other;
                }
            }
        }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        if let Some(current) = &mut self.current {
            current.update(context, event);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::source::{once, ops, repeat};
    use super::super::testing::{Step, op, play, values};
    use super::super::timing::sleep;
    use super::*;

    fn times(steps: &[Step]) -> Vec<u64> {
        steps.iter().map(|step| step.time).collect()
    }

    #[test]
    fn a_limit_counts_operations() {
        assert_eq!(values(&play(limit(3, repeat(op(1))), 2, 99)), [1, 1, 1]);
        assert!(play(limit(0, repeat(op(1))), 2, 99).is_empty());
    }

    #[test]
    fn phases_wait_for_open_operations_and_a_chain_does_not() {
        let parts = || -> Vec<Box<dyn Generator>> {
            vec![Box::new(ops([op(1), op(2)])), Box::new(ops([op(3)])), Box::new(ops([op(4)]))]
        };
        let chained = play(chain(parts()), 5, 99);
        assert_eq!((values(&chained), times(&chained)), (vec![1, 2, 3, 4], vec![0, 0, 0, 0]));
        let phased = play(phases(parts()), 5, 99);
        assert_eq!((values(&phased), times(&phased)), (vec![1, 2, 3, 4], vec![0, 0, 10, 20]));
    }

    #[test]
    fn then_waits_for_the_first_generator() {
        let steps = play(then(chain(vec![Box::new(once(op(1))), Box::new(sleep(500))]), once(op(2))), 3, 99);
        assert_eq!((values(&steps), times(&steps)), (vec![1, 2], vec![0, 500]));
    }

    #[test]
    fn a_cycle_repeats_its_generator() {
        let seen = |times| values(&play(cycle(times, || ops([op(1), op(2)])), 1, 5));
        assert_eq!(seen(Some(2)), [1, 2, 1, 2]);
        assert_eq!(seen(None), [1, 2, 1, 2, 1]);
        assert!(play(cycle(None, || ops([])), 1, 5).is_empty());
    }
}
