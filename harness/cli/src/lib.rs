//! Ordalia's command-line interface, usable with any catalog of targets and workloads.
//!
//! To use the commands with your own node implementation, build a [`Catalog`] of your nodes and workloads and
//! pass it to [`main`]. Your binary will provide `run`, `sim`, `search`, `compare` and all other
//! commands. In a run with real processes, each node is an instance of the same binary, started as `PROGRAM
//! node TARGET …`.
//!
//! ```no_run
//! use std::process::ExitCode;
//!
//! use ordalia::Catalog;
//! use ordalia::node::Node;
//!
//! fn run_cli<Store: Node + 'static>() -> ExitCode {
//!     ordalia_cli::main(Catalog::default().target::<Store>().with_built_in_workloads())
//! }
//! ```
//!
//! Depend on this crate with `default-features = false`, since the default `targets` feature only adds the
//! `ordalia` binary's built-in targets. Without it, the library does not refer to any target or workload.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests use temporary files"))]

mod args;
#[cfg(feature = "targets")]
#[doc(hidden)]
pub mod catalog;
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

/// Runs the command specified by the process's arguments and returns the exit status.
pub fn main(catalog: Catalog) -> ExitCode {
    main_with_systems(catalog, Vec::new)
}

/// Like [`main`], but adds external systems to the catalog. They are constructed only if the command may need
/// them, because parsing some target files takes longer than checking a small history.
#[doc(hidden)]
pub fn main_with_systems(catalog: Catalog, systems: fn() -> Vec<SystemEntry>) -> ExitCode {
    if catalog.hand_over() {
        return exit::code(Err(ordalia::Error::usage(
            "this process was started to run a simulation that the binary does not contain",
        )));
    }
    let words: Vec<OsString> = std::env::args_os().collect();
    let program = words.first().and_then(|word| Path::new(word).file_name());
    let catalog = match program {
        Some(name) => catalog.named(name.to_string_lossy().into_owned()),
        None => catalog,
    };
    let catalog = catalog.with_commands();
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
        // The runner recognizes a node's panic by the usual exit status.
        Ok(command @ args::Command::Node(_)) => exit::code(commands::execute(catalog, command)),
        Ok(command) => {
            ordalia_runner::abort_tests_on_panic();
            exit::code_unless_panicked(|| commands::execute(catalog, command))
        }
        Err(error) => exit::usage_or_help(&error),
    }
}
