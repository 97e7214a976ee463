//! Transactions, as in Maelstrom's `txn-list-append` and `txn-rw-register`.

use ordalia_node::{Key, Value};
use serde::{Deserialize, Serialize};

use crate::scan::Scan;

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

/// The reason for refusing a transaction with a [malformed](MicroOp::is_malformed) step.
pub const EXPECTED_RANGE: &str = r#"expected ["range", start, end] with two texts as the predicate of rp"#;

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
    /// A predicate read. It has `["range", start, end]` in the place of the key, and returns a list of `[key, value]`. Only a
    /// target that also supports a [`Scan`] gets it.
    Rp,
}

impl MicroOp {
    /// The step that reads all rows in a range.
    pub fn reading(range: Scan) -> Self {
        let predicate = vec!["range".to_owned(), range.start_key.0, range.end_key.0];
        Self(Verb::Rp, predicate.into(), Value::Null)
    }

    /// The range that the step reads. `None` unless it is a predicate read of a range between two texts.
    pub fn range(&self) -> Option<Scan> {
        match (self.0, self.1.as_array()?.as_slice()) {
            (Verb::Rp, [name, Value::String(start), Value::String(end)]) if name == "range" => {
                Some(Scan { start_key: Key::new(start), end_key: Key::new(end) })
            }
            _ => None,
        }
    }

    /// Whether the step is a predicate read that has no [range](Self::range), and so cannot be executed.
    pub fn is_malformed(&self) -> bool {
        self.0 == Verb::Rp && self.range().is_none()
    }

    /// The key of the step, as text.
    pub fn key(&self) -> Key {
        Key(self.1.as_str().map_or_else(|| self.1.to_string(), str::to_owned))
    }

    /// Whether the step changes its key.
    pub fn writes(&self) -> bool {
        !matches!(self.0, Verb::R | Verb::Rp)
    }

    /// Executes the step on the value of its key. A predicate read has no single key, so this does nothing for it.
    pub fn apply(&mut self, stored: &mut Value) {
        let Self(verb, _, value) = self;
        let number = |value: &Value| value.as_i64().unwrap_or(0);
        match (verb, stored) {
            (Verb::R, stored) => value.clone_from(stored),
            (Verb::Rp, _) => {}
            (Verb::W, stored) => stored.clone_from(value),
            (Verb::Append, Value::Array(list)) => list.push(value.clone()),
            (Verb::Append, stored) => *stored = vec![value.clone()].into(),
            (Verb::Add, stored) => *stored = number(stored).wrapping_add(number(value)).into(),
        }
    }
}
