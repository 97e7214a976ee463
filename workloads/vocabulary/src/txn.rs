//! Transactions, as in Maelstrom's `txn-list-append` and `txn-rw-register`.

use ordalia_node::{Key, Value};
use serde::{Deserialize, Serialize};

/// The option of a target with the isolation level that it runs at. A test without a claim is judged by that level.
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

/// The answer to a transaction that has committed. An abort is the error `txn-conflict`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "txn_ok")]
pub struct TxnOk {
    /// The steps of the transaction, with what they have read; null if there is no such key.
    pub txn: Vec<MicroOp>,
}

/// One step: what it does, its key, and its value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MicroOp(pub Verb, pub Value, pub Value);

/// What a step does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verb {
    /// Reads the value of a key.
    R,
    /// Writes a value to a key.
    W,
    /// Appends to a list.
    Append,
    /// Reads a number, which is 0 at first, and writes the sum. Only `bank` has it; Maelstrom does not.
    Add,
}

impl MicroOp {
    /// The key of the step, as text.
    pub fn key(&self) -> Key {
        Key(self.1.as_str().map_or_else(|| self.1.to_string(), str::to_owned))
    }

    /// Whether the step changes its key.
    pub fn writes(&self) -> bool {
        self.0 != Verb::R
    }

    /// Executes the step on the value of its key.
    pub fn apply(&mut self, stored: &mut Value) {
        let Self(verb, _, value) = self;
        let number = |value: &Value| value.as_i64().unwrap_or(0);
        match (verb, stored) {
            (Verb::R, stored) => value.clone_from(stored),
            (Verb::W, stored) => stored.clone_from(value),
            (Verb::Append, Value::Array(list)) => list.push(value.clone()),
            (Verb::Append, stored) => *stored = vec![value.clone()].into(),
            (Verb::Add, stored) => *stored = number(stored).wrapping_add(number(value)).into(),
        }
    }
}
