//! Ordalia's commands for the simulated server: `cargo run --features cli --bin simulate -- sim --seeds 0..100`.

use openraft_kv::simulated::OpenraftKv;

fn main() -> std::process::ExitCode {
    ordalia_cli::main(ordalia_turmoil::catalog::<OpenraftKv>())
}
