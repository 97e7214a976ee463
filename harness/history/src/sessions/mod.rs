//! The formats of isolation checkers: sessions of transactions on registers, without times.

mod cobra;
mod dbcop;
mod plume;

use std::io::{BufRead, ErrorKind, Read};
use std::path::Path;

use serde_json::{Map, Value, json};

use crate::{Format, ParseError};

/// The most operations of a transaction.
const MOST_OPERATIONS: usize = 1 << 24;

/// A transaction. Those of one session come in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SessionTxn {
    /// Its session.
    pub session: u64,
    /// False if it was aborted.
    pub is_committed: bool,
    /// Its reads and writes.
    pub ops: Vec<SessionOp>,
}

/// A read or a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionOp {
    /// False for a read.
    pub is_write: bool,
    /// The key.
    pub key: i64,
    /// `None` for the initial value.
    pub value: Option<i64>,
}

/// Takes a transaction with its line, or with its number in a binary file.
pub(crate) type Txns<'a> = &'a mut dyn FnMut(&SessionTxn, u64) -> Result<(), ParseError>;

impl SessionTxn {
    /// Adds an operation. In all these formats 0 is the initial value, and some files begin by writing it.
    fn push(&mut self, is_write: bool, key: i64, value: i64, line: u64) -> Result<(), ParseError> {
        if self.ops.len() == MOST_OPERATIONS {
            return Err(ParseError::form(
                line,
                format!("at most {MOST_OPERATIONS} operations in a transaction"),
                "more",
            ));
        }
        let value = Some(value).filter(|value| *value != 0);
        self.ops.extend(Some(SessionOp { is_write, key, value }).filter(|_| !is_write || value.is_some()));
        Ok(())
    }

    /// Its completion, as Jepsen would record it.
    pub(crate) fn record(&self) -> Map<String, Value> {
        let ops = self
            .ops
            .iter()
            .map(|op| json!([if op.is_write { "w" } else { "r" }, op.key, op.value]))
            .collect();
        let kind = if self.is_committed { "ok" } else { "fail" };
        [("process", self.session.into()), ("type", kind.into()), ("value", ops)]
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .collect()
    }
}

/// The format of a file that begins like this, if it is one of these.
pub(crate) fn detect(head: &[u8]) -> Option<Format> {
    match head {
        _ if matches!(head.trim_ascii_start(), [b'r' | b'w', b'(', ..]) => Some(Format::Plume),
        _ if dbcop::begins(head) => Some(Format::Dbcop),
        [b'S', _, _, _, _, _, _, _, _, b'R' | b'W' | b'C', ..] if head.contains(&0) => Some(Format::Cobra),
        _ => None,
    }
}

pub(crate) fn read(
    format: Format,
    input: impl BufRead,
    path: &Path,
    txns: Txns<'_>,
) -> Result<(), ParseError> {
    match format {
        Format::Dbcop => dbcop::read(input, txns),
        Format::Cobra if path.is_dir() => cobra::read_directory(path, txns),
        Format::Cobra => cobra::read(input, 0, txns),
        _ => plume::read(input, txns),
    }
}

/// The next bytes of a binary file, within the transaction with this number.
fn bytes<const N: usize>(input: &mut impl Read, txn: u64) -> Result<[u8; N], ParseError> {
    let mut bytes = [0; N];
    match input.read_exact(&mut bytes) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
            Err(ParseError::form(txn, "the rest of this transaction", "the end of the file"))
        }
        other => Ok(other.map(|()| bytes)?),
    }
}
