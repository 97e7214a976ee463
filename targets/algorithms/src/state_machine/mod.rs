//! Components shared by the replication protocols: a key-value [`Machine`] that executes each [`Command`]
//! once, and [`Clients`], which retries a node's commands until they complete. A protocol only has to order
//! the commands.
//!
//! Source: Fred Schneider, *Implementing Fault-Tolerant Services Using the State Machine Approach*, ACM
//! Computing Surveys 22(4), 1990.

mod clients;
mod machine;

pub use clients::Clients;
pub use machine::{AGREEMENT, Command, CommandId, Machine, Outcome, agreement};

/// The types of request that the machine executes.
pub const REQUESTS: &[&str] = &["read", "write", "cas", "delete"];
