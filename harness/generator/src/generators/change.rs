//! Generators that change, filter or observe the operations of another generator.

use std::collections::BTreeSet;

use ordalia_history::{Event, EventType, Process};

use super::closures::around;
use crate::{Context, Generator, NextOp, Op};

/// Transforms each operation with a function.
pub fn map<G: Generator, F: FnMut(Op) -> Op + Send>(mut change: F, inner: G) -> impl Generator {
    around(inner, move |inner, context| match inner.next(context) {
        NextOp::Op { op, thread, intended } => NextOp::Op { op: change(op), thread, intended },
        other => other,
    })
}

/// Keeps only the operations that match `accept`. Loops forever if an infinite inner generator stops
/// producing matches.
pub fn filter<G: Generator, F: FnMut(&Op) -> bool + Send>(mut accept: F, inner: G) -> impl Generator {
    around(inner, move |inner, context| {
        loop {
            match inner.next(context) {
                NextOp::Op { op, .. } if !accept(&op) => {}
                other => return other,
            }
        }
    })
}

/// Emits operations from `inner` until one succeeds. Other in-flight operations are not cancelled.
pub fn until_ok<G: Generator>(inner: G) -> impl Generator {
    UntilOk { succeeded: false, open: BTreeSet::new(), inner }
}

struct UntilOk<G> {
    succeeded: bool,
    /// The processes with an open operation of the inner generator.
    open: BTreeSet<Process>,
    inner: G,
}

impl<G: Generator> Generator for UntilOk<G> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        if self.succeeded { NextOp::Done } else { self.inner.next(context) }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        // A generator gets only its own invocations.
        if event.kind == EventType::Invoke {
            self.open.insert(event.process);
        } else if self.open.remove(&event.process) {
            self.succeeded |= event.kind == EventType::Ok;
        }
        self.inner.update(context, event);
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::{OpError, Value};

    use super::super::choose::any;
    use super::super::source::{ops, repeat};
    use super::super::testing::{op, play, play_with, values};
    use super::*;
    use crate::Completion;

    #[test]
    fn operations_are_changed_and_filtered() {
        let even =
            filter(|op: &Op| op.value.as_u64().is_some_and(|value| value % 2 == 0), ops((0..6).map(op)));
        let doubled = map(|write: Op| op(write.value.as_u64().unwrap_or_default() + 100), even);
        assert_eq!(values(&play(doubled, 2, 99)), [100, 102, 104]);
    }

    /// The nth completed operation is the first one that succeeds.
    fn first_success(n: usize) -> impl Fn(usize, &Op) -> Completion {
        move |ended, op| match ended + 1 {
            number if number >= n => Completion::ok(op.value.clone()),
            number if number % 2 == 0 => Completion::fail(Value::Null, OpError::new("abort")),
            _ => Completion::info(Value::Null, OpError::new("timeout")),
        }
    }

    #[test]
    fn until_ok_repeats_until_an_operation_succeeds() {
        let steps = play_with(until_ok(repeat(op(1))), 1, 99, 10, first_success(5));
        assert_eq!(steps.len(), 5);
    }

    #[test]
    fn until_ok_ignores_the_success_of_other_generators() {
        let own = until_ok(repeat(op(1)));
        let others = ops((0..20).map(|_| op(2)));
        let both = any(vec![Box::new(own), Box::new(others)]);
        let only_others = |_: usize, op: &Op| match op.value.as_u64() {
            Some(2) => Completion::ok(op.value.clone()),
            _ => Completion::fail(Value::Null, OpError::new("abort")),
        };
        let steps = play_with(both, 4, 60, 10, only_others);
        assert_eq!(values(&steps).iter().filter(|value| **value == 1).count(), 40);
    }
}
