//! The interface for generators, which produce client operations.

use ordalia_history::{Event, Value};

/// An operation produced by a generator.
#[derive(Clone, Debug, PartialEq)]
pub struct Op {
    /// The operation's name: `read`, `write`, `cas`, …
    pub f: &'static str,
    /// The key; `None` in a test with a single object.
    pub key: Option<Value>,
    /// The arguments, in the same format as an `invoke` event's value.
    pub value: Value,
}

/// A zero-based client thread index. After an `info` completion, the thread is assigned a new process number.
pub type Thread = usize;

/// The context in which a generator chooses its next operation.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// Nanoseconds since the start of the phase.
    pub time: u64,
    /// The free threads, in ascending order; never empty.
    pub free: &'a [Thread],
    /// The total number of threads.
    pub threads: usize,
}

/// The result of [`Generator::next`].
#[derive(Clone, Debug, PartialEq)]
pub enum NextOp {
    /// Invoke this operation now.
    Op {
        /// The operation to invoke.
        op: Op,
        /// The thread for the operation, which must be free.
        thread: Thread,
        /// The intended start time, in nanoseconds since the start of the phase. It lags behind the context's
        /// time if the clients cannot keep up with the rate.
        intended: u64,
    },
    /// No operation is ready yet. Call again at the given time, or earlier if a thread becomes free.
    Pending {
        /// Nanoseconds since the start of the phase; `None` to wait for a thread only.
        until: Option<u64>,
    },
    /// There are no more operations.
    Done,
}

/// A source of operations. Its output depends only on its seed and on the contexts and events it receives; it
/// does not use clocks or threads.
///
/// To keep tests reproducible, every built-in generator derives its sequence of operations (`f`, key, value)
/// from the seed alone. Timing affects only when an operation runs, and on which thread.
pub trait Generator: Send {
    /// Returns the next operation.
    fn next(&mut self, context: &Context<'_>) -> NextOp;

    /// Notifies the generator that an operation was invoked or completed. A generator receives only its own
    /// invocations, immediately after returning the operation. It may also receive other generators'
    /// completions, and can identify its own by their process.
    fn update(&mut self, context: &Context<'_>, event: &Event) {
        let _ = (context, event);
    }
}

impl Generator for Box<dyn Generator + '_> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        (**self).next(context)
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        (**self).update(context, event);
    }
}
