//! Queues and stacks with unique values: each value is put once.
//!
//! With unique values, each take matches exactly one put. A history is then a set of values, each with a put
//! interval and a take interval. All the algorithms share these rules:
//! - A put took effect before its take completed, and a take after its put was invoked. The intervals are
//!   narrowed accordingly.
//! - A crashed put whose value was never taken is omitted, because it never helps. If the value was taken,
//!   the put took effect before the take completed.
//! - A value was definitely in the buffer between its put's completion and its take's invocation. An empty
//!   take requires an instant at which the buffer held no value.
//! - Crashed takes are assigned the values that must be gone but that no completed take removed (see
//!   `crashed` for queues and `crashed_pops` for stacks). If the history is illegal because of values removed
//!   by completed takes, crashed takes are irrelevant. All other cases fall back to a search.

mod bag;
mod cover;
mod crashed;
mod crashed_pops;
mod pairs;
mod queue;
mod stack;
mod trees;

pub use bag::UnorderedQueueDecisionProcedure;
pub use queue::QueueDecisionProcedure;
pub use stack::StackDecisionProcedure;
