//! Runs async Rust in Ordalia's simulated tests, with [turmoil](::turmoil) as the engine.
//!
//! Implement [`Service`] by providing a function that runs a node and a client that performs operations. Both
//! are ordinary async code that uses the sockets and files of the [`turmoil`] module. Ordalia supplies the
//! workloads, faults, checkers, shrinker and reports:
//!
//! ```no_run
//! use ordalia_turmoil::Service;
//!
//! fn survives_faults<Store: Service>() {
//!     ordalia_turmoil::sim::<Store>().seeds(0..200).assert_valid();
//! }
//! ```
//!
//! See `harness/docs/how-to/async.md` for a guide.
//!
//! | module | purpose |
//! |---|---|
//! | `service` | the trait that you implement |
//! | `simulator` | adapts a service to a catalog target |
//! | `process` | spawns a fresh process per run, to keep runs reproducible |
//! | `sandbox` | virtualizes that process's clock and randomness, and detects forbidden calls |
//! | `cluster` | drives one run's nodes, links, clients and faults between turmoil steps |
//! | `disk` | a host's files, and what a power loss leaves of them |
//! | `shim` | the interfaces of `std::fs` and `tokio::fs` on that disk |
//! | `turmoil` | re-exports turmoil with that shim in place of its own |
//!
//! # Async code runs in turmoil, with one process per run
//! A catalog depends only on the `Simulator` trait, which turns `SimSettings` into a `SimRun`, so both
//! simulators share sweeps, shrinking and reports. `ordalia-turmoil` drives the shared nemesis and
//! interpreter between turmoil steps. It intercepts the C library's clocks and `getrandom`, but tokio and
//! `rand` keep seeds in globals, so a second run in the same process would diverge. The crate lives outside
//! the workspace because turmoil enables tokio's `test-util` feature for every crate built with it.

mod cluster;
mod disk;
mod process;
mod sandbox;
mod service;
mod shim;
mod simulator;
pub mod turmoil;

/// The Ordalia library, re-exported so that a service only needs to depend on this crate.
pub use ordalia;
use ordalia::{Catalog, SimulatorEngine, Test};
pub use service::{DATA, Service};
#[doc(hidden)]
pub use simulator::target;

/// Creates a simulated test for the service `S`, with seeds `0..100` by default.
///
/// Each run re-executes the test binary, filtered to the current test function, so call this from the test's
/// own thread. Any code before `assert_valid` is executed again for every run.
pub fn sim<S: Service>() -> Test<SimulatorEngine> {
    Test::simulating(target::<S>())
}

/// Creates a catalog for `ordalia_cli::main` that contains the service `S` and all built-in workloads. Each
/// run re-executes the current binary.
pub fn catalog<S: Service>() -> Catalog {
    Catalog::default().with_entry(target::<S>()).with_built_in_workloads()
}
