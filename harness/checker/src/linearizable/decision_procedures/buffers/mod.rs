//! Queues and stacks with unique values: each value is put once.
//!
//! With unique values each take has a unique put. A history is a set of values, each with the interval of its
//! put and the interval of its take. Common to all algorithms:
//! - A put took effect before the end of its take, and a take after the start of its put. The intervals are
//!   narrowed accordingly.
//! - A crashed put whose value was never taken is left out, because it never helps. If the value was taken,
//!   the put took effect before the end of the take.
//! - Between the end of its put and the start of its take, a value was certainly in the buffer. A take that
//!   found nothing needs a time at which no value was.
//! - Crashed takes get the values that must be gone and that no completed take has removed: those of a queue in
//!   `crashed`, and those of a stack in `crashed_pops`. If the history is illegal because of values that completed takes
//!   removed, crashed takes do not matter. All other cases are left to a search.

mod bag;
mod cover;
mod crashed;
mod crashed_pops;
mod pairs;
mod queue;
mod stack;
mod trees;

pub use bag::BagRules;
pub use queue::QueueRules;
pub use stack::StackRules;
