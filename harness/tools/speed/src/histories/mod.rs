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

/// The kind of object that the clients share, named after its model in `ordalia check --model`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// One register: read and write
    Register,
    /// One register: read, write and cas
    CasRegister,
    /// One register with versions: read, write, and cas by version
    VersionedRegister,
    /// Like versioned-register, but starts at version 0 and has no blind writes
    VersionedKv,
    /// Like versioned-register, but with gaps between versions
    RevisionRegister,
    /// Ten keys: get, put, cas and delete
    Kv,
    /// Ten keys with strings: get, put and append
    KvAppend,
    /// Five registers: transactions of two reads or writes
    MultiRegister,
    /// One FIFO queue: enqueue and dequeue
    FifoQueue,
    /// One unordered queue: enqueue and dequeue
    UnorderedQueue,
    /// One stack: enqueue and dequeue
    Stack,
    /// One set: add, remove, contains, and read of all elements
    Set,
    /// One counter: add and read
    Counter,
    /// One lock without owners: acquire and release
    Mutex,
    /// One lock with fencing tokens: acquire and release
    FencedLock,
    /// One lease: acquire, renew and release
    Lease,
    /// One leader per term: elect and leader
    Leader,
}

impl Kind {
    /// Returns the model name.
    pub fn model(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    /// Returns whether clients choose the values, which can then be either unique or sampled from a small
    /// set.
    pub fn has_values(self) -> bool {
        !matches!(self, Self::Mutex | Self::FencedLock | Self::Lease | Self::Leader)
    }

    /// Returns whether a single result can make a history definitely invalid. For a mutex, a crashed release
    /// can explain any result.
    pub fn has_stale_read(self) -> bool {
        self != Self::Mutex
    }
}

/// Settings for generating a history of operations on objects.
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
    /// Number of distinct values [default: each value is written once]
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    pub values: Option<u64>,
    /// Make the history invalid: an extra client writes a value and reads it long after it was overwritten or
    /// removed
    #[arg(long)]
    pub stale: bool,
    /// Random seed
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
}

/// Writes a history of operations on objects as JSON Lines.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn objects(shape: &Shape, path: &Path) -> anyhow::Result<()> {
    if shape.stale && !shape.kind.has_stale_read() {
        bail!("--stale: the {} model does not support stale reads", shape.kind.model());
    }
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

/// Writes a causal history that is not serializable, in the format of Plume.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn causal_transactions(count: usize, path: &Path) -> anyhow::Result<()> {
    write(path, |out| transactions::stale_snapshots(count, out))
}

fn write(path: &Path, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> anyhow::Result<()> {
    let written = File::create(path).and_then(|file| {
        let mut out = BufWriter::with_capacity(1 << 20, file);
        fill(&mut out)?;
        out.flush()
    });
    written.with_context(|| format!("cannot write {}", path.display()))
}
