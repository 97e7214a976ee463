//! The command line of Ordalia, for any catalog of targets and workloads.
//!
//! To test your own node, make a [`Catalog`] of your nodes and workloads and pass it to [`main`]. Your program then has
//! `run`, `sim`, `mutants`, `compare` and all other commands. In a run with real processes, each node is the same
//! program, started as `PROGRAM node TARGET …`.
//!
//! These modules do the work of the commands, and can be used without the command line:
//!
//! | module | does |
//! |---|---|
//! | [`test`] | runs one test, with real processes or simulated |
//! | [`sweep`] | runs the simulated tests of many seeds |
//! | [`mutants`] | counts the seeds until planted bugs are found |
//! | [`claims`] | tests the claims of targets within their assumptions and beyond them |
//! | [`comparison`] | compares several targets under the same faults |
//! | [`campaign`] | runs or resumes a matrix of tests |
//! | [`store`] | finds and removes stored runs |
//! | [`requests`] | records which workloads make the requests of each target |
//!
//! This crate names no target and no workload.

mod args;
pub mod campaign;
pub mod catalog;
pub mod claims;
mod commands;
pub mod comparison;
mod exit;
mod http;
mod interactive;
pub mod mutants;
pub mod requests;
mod serve;
pub mod store;
mod streams;
pub mod sweep;
pub mod test;
mod view;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

pub use catalog::Catalog;
pub use exit::Failure;
/// The checkers of histories.
pub use ordalia_checker as checker;
/// The interface of workloads.
pub use ordalia_generator as workload;
/// Recorded histories.
pub use ordalia_history as history;
/// The interface of nodes.
pub use ordalia_node as node;
/// The reports.
pub use ordalia_report as report;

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
