//! The `ordalia` binary, which tests distributed systems under faults.

use std::process::ExitCode;

use ordalia_cli::catalog;

/// The simulator and the checkers allocate many small objects. This allocator makes both faster.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    ordalia_cli::main_with_systems(catalog::catalog(), catalog::systems)
}
