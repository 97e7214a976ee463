//! The `ordalia` binary, which tests distributed systems under faults.

use std::process::ExitCode;

use ordalia_cli::catalog;

/// The simulator and the checkers allocate many small objects. This allocator makes both faster.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // The allocator asks for huge pages, and clearing them can take longer than checking a history, above all in a virtual
    // machine. The other commands keep them, because the nodes that they start would inherit this setting.
    if std::env::args_os().nth(1).is_some_and(|command| command == "check") {
        _ = nix::sys::prctl::set_thp_disable(true);
    }
    ordalia_cli::main_with_systems(catalog::catalog(), catalog::systems)
}
