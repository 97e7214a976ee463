//! Test distributed systems under faults from `cargo test`.
//!
//! Ordalia starts a cluster, drives it with concurrent clients, injects faults, and checks the recorded history.
//!
//! | To test | Call | Cargo feature |
//! |---|---|---|
//! | a [`Node`](node::Node) in the deterministic simulator | [`sim`] | |
//! | the same node as real processes | `real` | `real` |
//! | any program, described by a target file | `system` | `real` |
//! | the fix for a stored failure of such a program | `verify` | `real` |
//! | a recorded history | `check::Check` | `real` |
//! | a concurrent data structure | [`checker::Recorder`] | |
//!
//! # Example
//! `Store` implements [`Node`](node::Node), and declares a planted bug that skips writing to disk. Each seed generates its own
//! cluster, load and fault schedule. The first violation is shrunk and stored with an HTML report.
//!
//! ```
//! # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/integration/store.rs"));
//! use ordalia::Verdict;
//!
//! # fn main() -> Result<(), ordalia::Error> {
//! # let results = tempfile::tempdir()?;
//! let report = ordalia::sim::<Store>()
//!     .workload(ordalia::workloads::register())
//!     .bug("forgets-writes")
//!     .set("time-limit", "5s")
//! #   .results(results.path())
//!     .run()?;
//!
//! assert_eq!(report.verdict, Verdict::Invalid);
//! assert_eq!(report.findings()[0].property, "linearizable");
//! # Ok(())
//! # }
//! ```
//!
//! Most tests end with `assert_valid` instead, which panics with the finding and the `ORDALIA_SEED` value that reproduces it.
//!
//! # Stability
//! The public API consists of the items documented here, `ordalia-turmoil` for async services, and `ordalia_cli::main`, which
//! provides the full command line for your own nodes. Hidden items and the other `ordalia-*` crates are internal, and may change
//! in any release.

#![cfg_attr(docsrs, feature(doc_cfg))]

mod builder;
#[cfg(feature = "real")]
pub mod check;
mod error;

// These modules implement the commands of `ordalia-cli`. They print nothing.
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod calibration;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod campaign;
#[doc(hidden)]
pub mod catalog;
#[doc(hidden)]
pub mod claims;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod comparison;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod compression;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod deterministic;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod guest;
#[doc(hidden)]
pub mod requests;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod rerun;
#[doc(hidden)]
pub mod results;
#[doc(hidden)]
pub mod resume;
#[doc(hidden)]
pub mod run;
#[doc(hidden)]
pub mod script;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod search;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod shard;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod shrink;
#[doc(hidden)]
pub mod sweep;
#[doc(hidden)]
#[cfg(feature = "real")]
pub mod verify;

pub use builder::{FailedRun, SimulatorEngine, Test, TestReport, sim};
#[cfg(feature = "real")]
pub use builder::{RealProcessEngine, Verification, real, system, verify};
#[doc(inline)]
pub use catalog::{Catalog, WorkloadDescriptor, WorkloadFactory};
#[doc(hidden)]
pub use error::CalibrationRun;
pub use error::{Error, HarnessError};
#[doc(no_inline)]
pub use history::verdict::{Finding, Verdict};
#[doc(no_inline)]
pub use plan::{PlanError, TestPlan};
#[cfg(feature = "real")]
#[doc(inline)]
pub use verify::{Conclusion, VerifyReport};
#[doc(inline)]
pub use {
    ordalia_checker as checker, ordalia_generator as generator, ordalia_history as history,
    ordalia_node as node, ordalia_vocabulary as vocabulary, ordalia_workloads as workloads,
};

/// Test settings as typed values, for use with [`Test::plan`].
pub mod plan {
    pub use ordalia_store::plan::{
        Concurrency, Engine, FailoverExpectation, PlanError, PreloadSize, Rate, Seeds, TestPlan, ValueError,
        ValueSize,
    };
}

/// The checker that a custom workload uses to require enough successful operations for a pass.
pub mod judge {
    pub use ordalia_judge::Stats;
}
