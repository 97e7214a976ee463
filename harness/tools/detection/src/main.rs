//! Measures Ordalia's own tests, using the built-in targets. Both commands run a campaign in the simulator, and resume it if
//! it was interrupted.
//!
//! ```sh
//! cargo run --release -p ordalia-detection --features full -- bugs raft-kv
//! cargo run --release -p ordalia-detection --features full -- claims
//! ```

#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a developer tool may panic if it cannot print"
)]

mod args;
mod bugs;
mod campaign;
mod claims;

use std::process::ExitCode;

use clap::Parser;
use ordalia::Error;

use crate::args::Command;

/// The allocator of the `ordalia` binary, so that the measured times apply to it.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let catalog = ordalia_cli::catalog::catalog().named("ordalia".to_owned());
    let outcome = match Command::parse() {
        Command::Bugs(args) => bugs::measure(&catalog, &args),
        Command::Claims(args) => claims::test(&catalog, &args),
    };
    match outcome {
        Ok(verdict) => ExitCode::from(verdict.exit_status()),
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(if matches!(error, Error::Usage(_)) { 254 } else { 255 })
        }
    }
}
