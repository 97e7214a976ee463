//! Benchmarks `ordalia check` against other checkers and writes the tables in `results/measurements/checking.md`.
//! See that page for usage.
//!
//! | module | purpose |
//! |---|---|
//! | `histories` | generates the histories |
//! | `usage` | runs one process, and measures its CPU time and peak memory |
//! | `programs` | calls Ordalia and its peers, and reads their verdicts |
//! | `tables` | chooses the rows, and writes them into the page |

mod histories;
mod programs;
mod tables;
mod usage;

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;

/// Benchmark history checking
#[derive(Debug, Parser)]
enum Command {
    /// Run the benchmarks and update the tables; exits with status 1 if Ordalia reports an incorrect verdict
    Tables(tables::Args),
    /// Write a history of operations on objects, as JSON Lines
    Objects {
        #[command(flatten)]
        shape: histories::Shape,
        /// The file to write
        file: PathBuf,
    },
    /// Write a strict serializable history of transactions
    Transactions {
        /// Number of transactions
        count: u64,
        /// The file to write: list-append as .jsonl or .edn, or reads and writes in Plume's format as .txt
        file: PathBuf,
    },
    /// Run a program and print its resource usage
    #[command(hide = true)]
    Usage {
        seconds: u64,
        #[arg(last = true)]
        command: Vec<OsString>,
    },
}

fn main() -> ExitCode {
    let outcome = match Command::parse() {
        Command::Tables(args) => tables::write(&args),
        Command::Objects { shape, file } => histories::objects(&shape, &file).map(|()| true),
        Command::Transactions { count, file } => histories::transactions(count, &file).map(|()| true),
        Command::Usage { seconds, command } => usage::report(seconds, &command).map(|()| true),
    };
    match outcome {
        Ok(is_right) => ExitCode::from(u8::from(!is_right)),
        Err(error) => {
            say(&format!("ordalia-speed: {error:#}"));
            ExitCode::from(255)
        }
    }
}

/// Reports progress. If nobody can read it, it is dropped.
fn say(text: &str) {
    let _ = writeln!(io::stderr().lock(), "{text}");
}
