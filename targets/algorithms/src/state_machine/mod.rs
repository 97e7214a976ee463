//! What replication protocols have in common: a key-value [`Machine`] that executes each [`Command`] once, and the
//! [`Clients`] of a node, whose commands are sent again until they have a result.
//!
//! Source: Fred Schneider, *Implementing Fault-Tolerant Services Using the State Machine Approach*, ACM Computing
//! Surveys 22(4), 1990. So a protocol only has to put commands in one order.

mod clients;
mod machine;

pub use clients::Clients;
pub use machine::{AGREEMENT, Command, CommandId, Machine, Outcome, agreement};

/// The types of request that the machine executes.
pub const REQUESTS: &[&str] = &["read", "write", "cas", "delete"];
