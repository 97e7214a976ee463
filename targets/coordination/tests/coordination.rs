//! The service in a simulated network: golden scenarios, sessions and watches under random faults, and invalid
//! messages.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a test may fail by panicking")]

mod agents;
mod hostile;
mod network;
mod planted;
mod recipes;
mod regressions;
mod scenarios;
mod sessions;
