//! Tests of distributed systems under faults, from `cargo test`.
//!
//! Implement [`node::Node`], and call [`sim`] in a test. Each seed is a simulated run with its own cluster, load and
//! faults, whose history is checked:
//!
//! ```
//! # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/integration/store.rs"));
//! use ordalia::workloads::register;
//!
//! # fn main() {
//! ordalia::sim::<Store>().workload(register()).seeds(0..5).assert_valid();
//! # }
//! ```
//!
//! A failure prints the finding, the shrunk schedule, the path of a report, and the value of `ORDALIA_SEED` that
//! repeats it. With the feature `real`, `real::<Store>()` tests the same node as real processes, and `system` tests
//! any program that a target file describes. The crate `ordalia-cli` gives your node the whole command line.
//!
//! The modules below are what these tests and the command line are made of. They print nothing.
//!
//! | module | does |
//! |---|---|
//! | [`run`](mod@run) | runs one test, with real processes or simulated |
//! | [`sweep`] | runs the simulated tests of many seeds |
//! | [`planted_bugs`] | counts the seeds until planted bugs are found |
//! | [`claims`] | tests the claims of targets within their assumptions and beyond them |
//! | `check` (feature `real`) | checks a recorded history |
//! | `comparison` (feature `real`) | compares several targets under the same faults |
//! | `campaign` (feature `real`) | runs or resumes a matrix of tests |
//! | `shard` (feature `real`) | runs a part of many tests, and merges the parts |
//! | `search` (feature `real`) | runs short real tests until one has a finding |
//! | `shrink` (feature `real`) | shrinks a real run, and shows which faults its finding needs |
//! | [`resume`] | finds the results of an earlier process that ran the same batch |
//! | [`results`] | finds and removes stored runs |
//! | [`requests`] | records which workloads make the requests of each target |

mod builder;
#[cfg(feature = "real")]
pub mod calibration;
#[cfg(feature = "real")]
pub mod campaign;
pub mod catalog;
#[cfg(feature = "real")]
pub mod check;
pub mod claims;
#[cfg(feature = "real")]
pub mod comparison;
#[cfg(feature = "real")]
pub mod deterministic;
mod failure;
pub mod planted_bugs;
pub mod requests;
pub mod results;
pub mod resume;
pub mod run;
pub mod script;
#[cfg(feature = "real")]
pub mod search;
#[cfg(feature = "real")]
pub mod shard;
#[cfg(feature = "real")]
pub mod shrink;
pub mod sweep;

#[cfg(feature = "real")]
pub use builder::{Real, real, system};
pub use builder::{Simulated, Test, sim};
pub use catalog::Catalog;
pub use failure::{Failure, InvalidCalibration};
/// The checkers of histories.
pub use ordalia_checker as checker;
/// Workloads, models and checkers that are programs in any language.
#[cfg(feature = "real")]
pub use ordalia_external::programs;
/// The interface of workloads.
pub use ordalia_generator as generator;
/// Recorded histories.
pub use ordalia_history as history;
/// The rules of a pass.
pub use ordalia_judge as judge;
/// The interface of nodes.
pub use ordalia_node as node;
/// The HTML reports of runs, campaigns and comparisons.
pub use ordalia_report as report;
/// The requests and answers of the built-in workloads.
pub use ordalia_vocabulary as vocabulary;
/// The built-in workloads.
pub use ordalia_workloads as workloads;
