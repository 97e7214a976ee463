//! Async Rust in Ordalia's simulated tests, with [turmoil] as the engine.
//!
//! Implement [`Service`]: a function that runs a node, and a client that performs an operation. Both are ordinary async code over
//! turmoil's sockets and files. Ordalia adds the workloads, the faults, the checkers, the shrinker and the reports:
//!
//! ```ignore
//! #[test]
//! fn survives_faults() {
//!     ordalia_turmoil::sim::<Store>().seeds(0..200).assert_valid();
//! }
//! ```
//!
//! `harness/docs/how-to/async.md` is the guide.
//!
//! | part | content |
//! |---|---|
//! | `service` | what the user implements |
//! | `engine` | the service as a target of a catalog |
//! | `process` | a new process for each run, because a second run in the same process would differ |
//! | `sandbox` | the clock and the random numbers of that process, and what it must not do |
//! | `cluster` | one run: nodes, links, clients and faults, between the steps of turmoil |
//!
//! # Async code runs in turmoil, and each run has a process of its own
//! A catalog knows only the trait `Simulator`, which turns `SimSettings` into a `SimRun`; sweeps, shrinking and reports are the
//! same for both simulators. `ordalia-turmoil` drives the one nemesis and the one interpreter between the steps of turmoil.
//! It replaces the clocks and `getrandom` of the C library, and tokio and `rand` keep seeds in globals, so a second run in
//! one process would differ. The crate is outside the workspace, because turmoil turns on `test-util` in tokio for every
//! crate that is built with it.

mod cluster;
mod process;
mod sandbox;
mod service;
mod simulator;

/// The library of Ordalia, so that a service needs only this crate.
pub use ordalia;
use ordalia::{Catalog, Simulated, Test};
pub use service::{DATA, Service};
pub use simulator::target;
/// The version of turmoil that runs the service. Its sockets and files must be from this one.
pub use turmoil;

/// A test of the service `S` in the simulator, by default with the seeds `0..100`.
///
/// Each run is the test program itself, started again with only the running test function. So call this function on the thread
/// of the test. Whatever the test does before `assert_valid` is done again for each run.
pub fn sim<S: Service>() -> Test<Simulated> {
    Test::simulating(target::<S>())
}

/// The service `S` with all built-in workloads, for `ordalia_cli::main`. Each run is the program itself, started again.
pub fn catalog<S: Service>() -> Catalog {
    Catalog::default().with_entry(target::<S>()).with_built_in_workloads()
}
