//! The interface of generators, which produce the operations of the clients.

use ordalia_history::{Event, Value};

/// An operation of a generator.
#[derive(Clone, Debug, PartialEq)]
pub struct Op {
    /// The operation's name: `read`, `write`, `cas`, …
    pub f: &'static str,
    /// The key; `None` in a test with a single object.
    pub key: Option<Value>,
    /// The arguments, in the format of the value of an `invoke` event.
    pub value: Value,
}

/// The number of a client thread, from 0. After an operation that ends in `info`, the thread gets a new process number.
pub type Thread = usize;

/// The context in which a generator chooses its next operation.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// Nanoseconds since the start of the phase.
    pub time: u64,
    /// The free threads, in ascending order; never empty.
    pub free: &'a [Thread],
    /// The number of all threads.
    pub threads: usize,
}

/// The result of [`Generator::next`].
#[derive(Clone, Debug, PartialEq)]
pub enum Next {
    /// Invoke this operation now.
    Op {
        /// The operation to invoke.
        op: Op,
        /// The thread for the operation, which must be free.
        thread: Thread,
        /// The intended time, in nanoseconds since the start of the phase. It is earlier than the time of the context
        /// if the clients cannot keep up with the rate.
        intended: u64,
    },
    /// There is no operation now. Call again at the given time, or earlier if a thread becomes free.
    Pending {
        /// Nanoseconds since the start of the phase; `None` to wait for a thread only.
        until: Option<u64>,
    },
    /// There are no more operations.
    Done,
}

/// A source of operations. Its results depend only on its seed, on the contexts and on the events that it gets. It uses
/// no clock and no threads.
///
/// To make tests repeatable, the sequence of operations (`f`, key, value) of all generators in this project depends on
/// the seed only. Only the time and the thread of an operation depend on timing.
pub trait Generator: Send {
    /// The next operation.
    fn next(&mut self, context: &Context<'_>) -> Next;

    /// An operation was invoked or completed. A generator gets only its own invocations, right after it returned the
    /// operation. It may also get completions of other generators, and recognizes its own by their process.
    fn update(&mut self, context: &Context<'_>, event: &Event) {
        let _ = (context, event);
    }
}

impl Generator for Box<dyn Generator + '_> {
    fn next(&mut self, context: &Context<'_>) -> Next {
        (**self).next(context)
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        (**self).update(context, event);
    }
}
