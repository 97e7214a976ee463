//! The command line of Ordalia, for any catalog of targets and workloads.
//!
//! To get all commands for your own node, make a [`Catalog`] of your nodes and workloads and pass it to [`main`]. Your
//! program then has `run`, `sim`, `bench bugs`, `compare` and the others. In a run with real processes, each node is the
//! same program, started as `PROGRAM node TARGET …`.
//!
//! Depend on this crate with `default-features = false`: the default feature `targets` only adds the targets of the
//! program `ordalia`. This library names no target and no workload.

mod args;
mod commands;
mod exit;
mod http;
mod interactive;
#[cfg(feature = "png")]
mod png;
mod serve;
mod storage;
mod streams;
mod view;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use ordalia::Catalog;
use ordalia::catalog::SystemEntry;

/// Executes the command line of this process, and returns the exit status of the program.
#[must_use]
pub fn main(catalog: Catalog) -> ExitCode {
    main_with_systems(catalog, Vec::new)
}

/// Like [`main`], with further external systems for the catalog. They are made only if the command may need them: parsing some
/// target files takes longer than checking a small history.
#[must_use]
pub fn main_with_systems(catalog: Catalog, systems: fn() -> Vec<SystemEntry>) -> ExitCode {
    if catalog.hand_over() {
        return exit::code(Err(ordalia::Error::usage(
            "this process was started for a simulation that it does not have",
        )));
    }
    let words: Vec<OsString> = std::env::args_os().collect();
    let program = words.first().and_then(|word| Path::new(word).file_name());
    let catalog = match program {
        Some(name) => catalog.named(name.to_string_lossy().into_owned()),
        None => catalog,
    };
    if let Some(parsed) = args::parse_without_targets(&catalog, &words) {
        return execute(&catalog, parsed);
    }
    let catalog = systems().into_iter().fold(catalog, Catalog::system);
    if let Err(failure) = catalog.check() {
        return exit::code(Err(failure));
    }
    execute(&catalog, args::parse(&catalog, words))
}

fn execute(catalog: &Catalog, parsed: Result<args::Command, clap::Error>) -> ExitCode {
    match parsed {
        Ok(command) => exit::code(commands::execute(catalog, command)),
        Err(error) => exit::usage_or_help(&error),
    }
}
