//! Generators whose next operation depends on the result of the last one.

use ordalia_history::{Event, EventType, Process};

use super::each_thread;
use crate::{Context, Generator, NextOp, Op, Thread};

/// Generates operations for one client thread, where each operation may depend on the previous result. For
/// example, a lock is released with the token returned when it was acquired.
pub trait ClientGenerator: Send {
    /// Returns the next operation, or `None` if there are no more. `last` is the previous operation's
    /// completion, or `None` on the first call. After an `info`, the thread continues as a new process, which
    /// inherits nothing from the old one.
    fn next(&mut self, last: Option<&Event>) -> Option<Op>;
}

impl<F: FnMut(Option<&Event>) -> Option<Op> + Send> ClientGenerator for F {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        self(last)
    }
}

/// Runs a separate [`ClientGenerator`] on each thread.
///
/// A thread's operations depend only on the generator that `make` returned for it, and on the results of its
/// own operations.
pub fn per_client<D, F>(mut make: F) -> impl Generator
where
    D: ClientGenerator + 'static,
    F: FnMut(Thread) -> D + Send,
{
    each_thread(move |thread| PerClient { client: make(thread), open: None, last: None, ready: None })
}

struct PerClient<D> {
    client: D,
    /// The process with the open operation.
    open: Option<Process>,
    last: Option<Event>,
    /// The next operation. It is kept here, because the client is called only once for each operation.
    ready: Option<Op>,
}

impl<D: ClientGenerator> Generator for PerClient<D> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        if self.open.is_some() {
            return NextOp::Pending { until: None };
        }
        let Some(thread) = context.free.first().copied() else { return NextOp::Pending { until: None } };
        if self.ready.is_none() {
            self.ready = self.client.next(self.last.as_ref());
        }
        match self.ready.take() {
            Some(op) => NextOp::Op { op, thread, intended: context.time },
            None => NextOp::Done,
        }
    }

    fn update(&mut self, _: &Context<'_>, event: &Event) {
        if event.kind == EventType::Invoke {
            self.open = Some(event.process);
        } else if self.open == Some(event.process) {
            self.open = None;
            self.last = Some(event.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::{OpError, Value};

    use super::super::testing::{op, play_with};
    use super::*;
    use crate::Completion;

    #[test]
    fn each_thread_gets_the_results_of_its_own_operations() {
        // Each thread continues from its last value, and starts again after an operation with an unknown outcome.
        let client = |thread: Thread| {
            move |last: Option<&Event>| {
                let value =
                    last.filter(|last| last.kind == EventType::Ok).and_then(|last| last.value.as_u64());
                let next = value.map_or(100 * (thread as u64 + 1), |value| value + 1);
                (next % 100 < 5).then(|| op(next))
            }
        };
        let steps = play_with(per_client(client), 2, 14, 10, |ended, op| match ended {
            3 => Completion::info(Value::Null, OpError::new("timeout")),
            _ => Completion::ok(op.value.clone()),
        });
        let of = |thread| {
            let own = steps.iter().filter(move |step| step.thread == thread);
            own.filter_map(|step| step.op.value.as_u64()).collect::<Vec<_>>()
        };
        assert_eq!(of(0), [100, 101, 102, 103, 104]);
        assert_eq!(of(1), [200, 201, 200, 201, 202, 203, 204]);
    }
}
