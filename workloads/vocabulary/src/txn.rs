//! Transactions, as in Maelstrom's `txn-list-append` and `txn-rw-register`.

use ordalia_node::{Key, Value};
use serde::{Deserialize, Serialize};

use crate::scan::Scan;

/// The name of the target option that sets the isolation level. A test without a claim is checked at that
/// level.
pub const ISOLATION: &str = "isolation";

/// A request that runs a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "txn")]
pub struct Txn {
    /// The steps of the transaction. The value of a read is null.
    pub txn: Vec<MicroOp>,
}

impl Txn {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["txn"];
}

/// The error message for a transaction with a [malformed](MicroOp::is_malformed) step.
pub const EXPECTED_RANGE: &str = r#"expected ["range", start, end] with two texts as the predicate of rp"#;

/// The response to a committed transaction. An abort is reported as a `txn-conflict` error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "txn_ok")]
pub struct TxnOk {
    /// The transaction's steps with their read values filled in. A read of a missing key returns null.
    pub txn: Vec<MicroOp>,
}

/// One step of a transaction: an operation, a key and a value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MicroOp(pub MicroOpType, pub Value, pub Value);

/// The operation that a transaction step performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MicroOpType {
    /// Reads the value of a key.
    R,
    /// Writes a value to a key.
    W,
    /// Appends to a list.
    Append,
    /// Adds to a number, which is initially 0. Only `bank` uses this operation; it is not part of Maelstrom.
    Add,
    /// A predicate read, which takes `["range", start, end]` in place of the key and returns a list of `[key,
    /// value]` pairs. It is sent only to targets that also support [`Scan`].
    Rp,
}

impl MicroOp {
    /// Creates a step that reads all rows in a range.
    pub fn reading(range: Scan) -> Self {
        let predicate = vec!["range".to_owned(), range.start_key.0, range.end_key.0];
        Self(MicroOpType::Rp, predicate.into(), Value::Null)
    }

    /// Returns the range that the step reads, or `None` unless it is a predicate read with two string bounds.
    pub fn range(&self) -> Option<Scan> {
        match (self.0, self.1.as_array()?.as_slice()) {
            (MicroOpType::Rp, [name, Value::String(start), Value::String(end)]) if name == "range" => {
                Some(Scan { start_key: Key::new(start), end_key: Key::new(end) })
            }
            _ => None,
        }
    }

    /// Returns whether the step is a predicate read without a valid [range](Self::range), which cannot be
    /// executed.
    pub fn is_malformed(&self) -> bool {
        self.0 == MicroOpType::Rp && self.range().is_none()
    }

    /// Returns the step's key as a string.
    pub fn key(&self) -> Key {
        Key(self.1.as_str().map_or_else(|| self.1.to_string(), str::to_owned))
    }

    /// Returns whether the step modifies its key.
    pub fn writes(&self) -> bool {
        !matches!(self.0, MicroOpType::R | MicroOpType::Rp)
    }

    /// Applies the step to its key's stored value. Does nothing for a predicate read, which has no single
    /// key.
    pub fn apply(&mut self, stored: &mut Value) {
        let Self(verb, _, value) = self;
        let number = |value: &Value| value.as_i64().unwrap_or(0);
        match (verb, stored) {
            (MicroOpType::R, stored) => value.clone_from(stored),
            (MicroOpType::Rp, _) => {}
            (MicroOpType::W, stored) => stored.clone_from(value),
            (MicroOpType::Append, Value::Array(list)) => list.push(value.clone()),
            (MicroOpType::Append, stored) => *stored = vec![value.clone()].into(),
            (MicroOpType::Add, stored) => *stored = number(stored).wrapping_add(number(value)).into(),
        }
    }
}
