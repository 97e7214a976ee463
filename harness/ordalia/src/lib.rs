//! Tests of distributed systems under faults, as a library.
//!
//! | module | does |
//! |---|---|
//! | [`test`] | runs one test, with real processes or simulated |
//! | [`sweep`] | runs the simulated tests of many seeds |
//! | [`mutants`] | counts the seeds until planted bugs are found |
//! | [`claims`] | tests the claims of targets within their assumptions and beyond them |
//! | [`comparison`] | compares several targets under the same faults |
//! | [`campaign`] | runs or resumes a matrix of tests |
//! | [`store`] | finds and removes stored runs |
//! | [`requests`] | records which workloads make the requests of each target |
//!
//! This crate names no target and no workload.

pub mod campaign;
pub mod catalog;
pub mod claims;
pub mod comparison;
mod failure;
pub mod mutants;
pub mod requests;
pub mod store;
pub mod sweep;
pub mod test;

pub use catalog::Catalog;
pub use failure::Failure;
/// The checkers of histories.
pub use ordalia_checker as checker;
/// The interface of workloads.
pub use ordalia_generator as workload;
/// Recorded histories.
pub use ordalia_history as history;
/// The interface of nodes.
pub use ordalia_node as node;
/// The reports.
pub use ordalia_report as report;
