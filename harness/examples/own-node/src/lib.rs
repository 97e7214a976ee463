//! Two example nodes: a key-value store, tested by `tests/faults.rs`, and an identifier generator, for which
//! `main.rs` provides a workload and a command-line interface.

pub mod ids;
pub mod store;
