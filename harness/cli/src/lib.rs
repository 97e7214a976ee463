//! The command line of Ordalia, for any catalog of targets and workloads.
//!
//! To get all commands for your own node, make a [`Catalog`] of your nodes and workloads and pass it to [`main`]. Your
//! program then has `run`, `sim`, `mutants`, `compare` and the others. In a run with real processes, each node is the
//! same program, started as `PROGRAM node TARGET …`.
//!
//! Depend on this crate with `default-features = false`: the default feature `targets` only adds the targets of the
//! program `ordalia`. This library names no target and no workload.

mod args;
mod commands;
mod exit;
mod http;
mod interactive;
mod serve;
mod streams;
mod view;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use ordalia::Catalog;

/// Executes the command line of this process, and returns the exit status of the program.
#[must_use]
pub fn main(catalog: Catalog) -> ExitCode {
    let words: Vec<OsString> = std::env::args_os().collect();
    let program = words.first().and_then(|word| Path::new(word).file_name());
    let catalog = match program {
        Some(name) => catalog.named(name.to_string_lossy().into_owned()),
        None => catalog,
    };
    if let Err(failure) = catalog.check() {
        return exit::code(Err(failure));
    }
    match args::parse(&catalog, words) {
        Ok(command) => exit::code(commands::execute(&catalog, command)),
        Err(error) => exit::usage_or_help(&error),
    }
}
