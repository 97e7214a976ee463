//! Generators that emit predefined operations.

use super::closures::from_fn;
use super::rotation::Rotation;
use crate::{Generator, NextOp, Op};

/// Emits an iterator's operations in order, each as soon as a thread is free. Threads are assigned
/// round-robin.
pub fn ops<I>(ops: I) -> impl Generator + use<I>
where
    I: IntoIterator<Item = Op>,
    I::IntoIter: Send,
{
    let mut ops = ops.into_iter();
    let mut rotation = Rotation::default();
    from_fn(move |context| {
        // Choose the thread first, because an operation must not be lost after it was taken from the iterator.
        let mut turned = rotation;
        let Some(thread) = turned.take(context) else { return NextOp::Pending { until: None } };
        let Some(op) = ops.next() else { return NextOp::Done };
        rotation = turned;
        NextOp::Op { op, thread, intended: context.time }
    })
}

/// Emits a single operation.
pub fn once(op: Op) -> impl Generator {
    ops([op])
}

/// Emits the same operation forever.
pub fn repeat(op: Op) -> impl Generator {
    ops(std::iter::repeat(op))
}

#[cfg(test)]
mod tests {
    use super::super::testing::{op, play, values};
    use super::*;

    #[test]
    fn operations_come_in_order_and_threads_take_turns() {
        let generator = ops((0..4).map(op));
        let steps = play(generator, 3, 10);
        assert_eq!(values(&steps), [0, 1, 2, 3]);
        let threads: Vec<usize> = steps.iter().map(|step| step.thread).collect();
        assert_eq!(threads, [0, 1, 2, 0]);
    }

    #[test]
    fn once_returns_one_operation_and_repeat_never_ends() {
        assert_eq!(values(&play(once(op(7)), 2, 10)), [7]);
        assert_eq!(values(&play(repeat(op(7)), 2, 5)), [7; 5]);
    }
}
