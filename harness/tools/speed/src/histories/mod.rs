//! Generated histories. They are written while they are generated, so their length is not limited by memory.

mod clients;
mod objects;
mod transactions;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use anyhow::{Context, bail};
use clap::{Args, ValueEnum};
use transactions::Format;

/// The object that the clients share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// One register: read, write and cas
    Register,
    /// Ten keys with strings: get, put and append
    Kv,
    /// One FIFO queue: enqueue and dequeue
    Queue,
    /// One set: add, remove, contains, and read of all elements
    Set,
}

impl Kind {
    /// The name of the model for `ordalia check --model`.
    pub fn model(self) -> &'static str {
        match self {
            Self::Register => "cas-register",
            Self::Kv => "kv-append",
            Self::Queue => "fifo-queue",
            Self::Set => "set",
        }
    }
}

/// The settings of a history of operations on objects.
#[derive(Clone, Copy, Debug, Args)]
pub struct Shape {
    /// The object that the clients share
    pub kind: Kind,
    /// Number of operations
    #[arg(long, default_value_t = 5_000)]
    pub operations: u64,
    /// Number of clients; each always has an operation pending
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    pub clients: u32,
    /// Percentage of operations that crash; half of them take effect
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=100))]
    pub crashed: u32,
    /// Number of different values [default: each value is written once]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    pub values: Option<u64>,
    /// Make the history illegal: one more client writes a value, and reads it long after it is gone
    #[arg(long)]
    pub stale: bool,
    /// Seed of the random numbers
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
}

/// Writes a history of operations on objects as JSON Lines.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn objects(shape: &Shape, path: &Path) -> anyhow::Result<()> {
    write(path, |out| clients::run(shape, out))
}

/// Writes a history of transactions, in the format that the extension of the file names.
///
/// # Errors
/// Fails if the extension is not `jsonl`, `edn` or `txt`, or if the file cannot be written.
pub fn transactions(count: u64, path: &Path) -> anyhow::Result<()> {
    match path.extension().and_then(|extension| extension.to_str()) {
        Some("jsonl") => write(path, |out| transactions::list_append(count, Format::JSONL, out)),
        Some("edn") => write(path, |out| transactions::list_append(count, Format::EDN, out)),
        Some("txt") => write(path, |out| transactions::registers(count, out)),
        _ => bail!("expected a file name that ends in .jsonl, .edn or .txt, found {}", path.display()),
    }
}

fn write(path: &Path, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> anyhow::Result<()> {
    let written = File::create(path).and_then(|file| {
        let mut out = BufWriter::with_capacity(1 << 20, file);
        fill(&mut out)?;
        out.flush()
    });
    written.with_context(|| format!("cannot write {}", path.display()))
}
