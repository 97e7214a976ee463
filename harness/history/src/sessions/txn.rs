//! A transaction of a session, as the readers of all these formats build it.

use std::io::{ErrorKind, Read};

use serde_json::{Map, Value, json};

use crate::ParseError;

/// The maximum number of operations per transaction.
const MAX_OPERATIONS: usize = 1 << 24;

/// A transaction in a session. Each session's transactions appear in execution order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SessionTxn {
    /// The number of the session that ran the transaction.
    pub session: u64,
    /// Whether the transaction committed; false if it was aborted.
    pub is_committed: bool,
    /// The reads and writes of the transaction, in order.
    pub ops: Vec<SessionOp>,
}

/// A read or a write within a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionOp {
    /// True for a write, false for a read.
    pub is_write: bool,
    /// The key of the register that is read or written.
    pub key: i64,
    /// The value that is read or written; `None` for the initial value.
    pub value: Option<i64>,
}

/// A callback that receives each transaction with its line, or with its number in a binary file.
pub(crate) type Txns<'a> = &'a mut dyn FnMut(&SessionTxn, u64) -> Result<(), ParseError>;

impl SessionTxn {
    /// Adds an operation of a format in which 0 is the initial value. Some files begin by writing it.
    pub(super) fn push(&mut self, is_write: bool, key: i64, value: i64, line: u64) -> Result<(), ParseError> {
        match value {
            0 if is_write => Ok(()),
            _ => self.add(SessionOp { is_write, key, value: Some(value).filter(|value| *value != 0) }, line),
        }
    }

    pub(super) fn add(&mut self, op: SessionOp, line: u64) -> Result<(), ParseError> {
        if self.ops.len() == MAX_OPERATIONS {
            return Err(ParseError::form(
                line,
                format!("at most {MAX_OPERATIONS} operations in a transaction"),
                "more",
            ));
        }
        self.ops.push(op);
        Ok(())
    }

    /// The completion of the transaction, as Jepsen would record it.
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

/// The next bytes of a binary file, within the transaction with this number.
pub(super) fn bytes<const N: usize>(input: &mut impl Read, txn: u64) -> Result<[u8; N], ParseError> {
    let mut bytes = [0; N];
    match input.read_exact(&mut bytes) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
            Err(ParseError::form(txn, "the rest of this transaction", "the end of the file"))
        }
        other => Ok(other.map(|()| bytes)?),
    }
}
