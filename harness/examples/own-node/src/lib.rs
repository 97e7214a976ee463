//! Two nodes: a key-value store, which `tests/faults.rs` tests, and a generator of identifiers, which `main.rs` gives
//! a workload and the command line.

pub mod ids;
pub mod store;
