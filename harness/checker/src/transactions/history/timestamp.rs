//! The commit timestamp that a database has given to a transaction.

use ordalia_history::Value;
use ordalia_history::verdict::text;
use serde_json::{Number, json};

use super::TransactionEventError;

/// An integer, and a second one that orders timestamps with the same first one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Timestamp(i128, i128);

impl Timestamp {
    pub fn new(value: &Value) -> Result<Self, TransactionEventError> {
        let integer = |value: &Value| value.as_number().and_then(Number::as_i128);
        let parts = match value.as_array().map(Vec::as_slice) {
            Some([first, second]) => integer(first).zip(integer(second)),
            _ => integer(value).zip(Some(0)),
        };
        parts.map(|(first, second)| Self(first, second)).ok_or_else(|| {
            let found = text::value(value);
            TransactionEventError::Malformed(format!(
                "expected a commit timestamp (an integer or a pair of integers), found {found}"
            ))
        })
    }

    pub fn to_value(self) -> Value {
        let [first, second] = [self.0, self.1].map(Number::from_i128);
        if self.1 == 0 { json!(first) } else { json!([first, second]) }
    }
}
