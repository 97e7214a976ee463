//! The formats used by isolation checkers: sessions of register transactions, without timestamps.

mod awdit;
mod cobra;
mod dbcop;
mod plume;
mod txn;

use std::io::BufRead;
use std::path::Path;

pub(crate) use dbcop::is_bincode;
pub(crate) use txn::Txns;
pub use txn::{SessionOp, SessionTxn};

use crate::{Format, ParseError};

/// Detects Plume, dbcop or Cobra from the beginning of a file; `None` for any other format.
pub(crate) fn detect(head: &[u8]) -> Option<Format> {
    match head {
        _ if matches!(head.trim_ascii_start(), [b'r' | b'w', b'(', ..]) => Some(Format::Plume),
        _ if awdit::begins(head) => Some(Format::Plume),
        _ if dbcop::begins(head) => Some(Format::Dbcop),
        [b'S', _, _, _, _, _, _, _, _, b'R' | b'W' | b'C', ..] if head.contains(&0) => Some(Format::Cobra),
        _ => None,
    }
}

pub(crate) fn read(
    format: Format,
    mut input: impl BufRead,
    path: &Path,
    txns: Txns<'_>,
) -> Result<(), ParseError> {
    match format {
        Format::Dbcop => dbcop::read(input, txns),
        Format::Cobra if path.is_dir() => cobra::read_directory(path, txns),
        Format::Cobra => cobra::read(input, 0, txns),
        _ if awdit::begins(input.fill_buf()?) => awdit::read(input, txns),
        _ => plume::read(input, txns),
    }
}
