//! Measures how fast `ordalia check` decides histories, beside other checkers, and writes the tables of
//! `harness/docs/appendix/checking.md`. That page says how to use it.
//!
//! | module | does |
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

/// Measures how fast histories are checked
#[derive(Debug, Parser)]
enum Command {
    /// Measure, and write the tables into the page; the status is 1 if Ordalia gives a wrong verdict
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
        /// The file to write: list-append as .jsonl or .edn, or reads and writes in the format of Plume as .txt
        file: PathBuf,
    },
    /// Run a program, and print what it has used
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
