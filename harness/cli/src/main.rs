//! The `ordalia` binary, which tests distributed systems under faults.

mod catalog;

use std::process::ExitCode;

/// The simulator and the checkers allocate many small objects. This allocator makes both faster.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    ordalia_cli::main_with_systems(catalog::catalog(), catalog::systems)
}
