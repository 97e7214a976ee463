//! The phases of a test, shared by real processes and all simulators.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! As in Jepsen, a test has these phases:
//!
//! 1. **Load.** Clients invoke the workload's operations while the nemesis injects faults.
//! 2. **Heal.** All faults are healed, and the cluster has a limited time to recover.
//! 3. **Final phase.** Each serving node is read until it returns all acknowledged data and all eventual
//!    properties hold. Optionally, leadership rotates through the nodes, and the reads are run again under
//!    each leader.
//! 4. **Probe.** Every kind of operation is sent to every node. This phase is not recorded in the history.
//!
//! The [`Driver`] sequences the phases, sets their time limits and records their outcomes. An [`Engine`] does
//! the work.
//!
//! # The driver performs no I/O
//! The driver is an `async fn`, which the compiler turns into a state machine. It has no clock, socket or
//! runtime, and awaits only its engine. With real processes, it is suspended in tokio. A simulator advances
//! virtual time inside each call and never suspends, so it needs no runtime: see [`Driver::run_simulated`].

mod engine;
mod eventual;
mod phases;
mod rotation;
#[cfg(test)]
mod testing;

pub use engine::{Engine, FollowerCapabilities};
pub use phases::Driver;
