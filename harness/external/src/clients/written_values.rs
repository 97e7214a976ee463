//! Recognizes a result that is only the beginning of a written value.
//!
//! A worker or a proxy can end a response without a length while its server keeps running. The rest of a number then still
//! looks like a value.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ordalia_node::Body;

use crate::{lock, plain};

/// The number of characters by which values are compared.
const HEAD_CHARACTERS: usize = 32;

/// The values that all clients of a run have sent.
#[derive(Default)]
pub(crate) struct WrittenValues(Mutex<Lengths>);

#[derive(Default)]
struct Lengths {
    /// The length of the longest value with each key and head.
    by_head: BTreeMap<(String, String), usize>,
    is_stopped: bool,
}

/// Returns the key of a request with the head of a value, and the length of that value.
fn entry(request: &Body, value: &Body, field: &str) -> Option<((String, String), usize)> {
    let text = plain(value.get(field)?);
    Some(((plain(request.get("key")?), text.chars().take(HEAD_CHARACTERS).collect()), text.len()))
}

impl WrittenValues {
    pub(super) fn record(&self, request: &Body) {
        let mut lengths = lock(&self.0);
        if !lengths.is_stopped {
            for (head, length) in
                ["value", "to"].into_iter().filter_map(|field| entry(request, request, field))
            {
                let longest = lengths.by_head.entry(head).or_default();
                *longest = length.max(*longest);
            }
        }
    }

    /// Stops recording, because the server marks the end of its results.
    pub(super) fn stop(&self) {
        *lock(&self.0) = Lengths { by_head: BTreeMap::new(), is_stopped: true };
    }

    /// Returns whether the result of a read begins a longer value of its key.
    pub(super) fn has_longer(&self, read: &Body, result: &Body) -> bool {
        let Some((found, length)) = entry(read, result, "value") else { return false };
        let lengths = lock(&self.0);
        let continues = |(key, head): &(String, String)| *key == found.0 && head.starts_with(&found.1);
        let mut continuations = lengths.by_head.range(&found..).take_while(|(written, _)| continues(written));
        continuations.any(|(_, written_length)| *written_length > length)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_the_beginning_of_a_value_of_the_same_key_is_in_doubt() {
        let written = WrittenValues::default();
        for value in [json!(7012), json!(8), json!(81), json!("x".repeat(100))] {
            written.record(&Body::new(&json!({"type": "write", "key": "k", "value": value})));
        }
        let is_in_doubt = |key: &str, value: Value| {
            let result = Body::new(&json!({"type": "read_ok", "value": value}));
            written.has_longer(&Body::new(&json!({"type": "read", "key": key})), &result)
        };
        assert!(is_in_doubt("k", json!(701)) && is_in_doubt("k", json!("x".repeat(50))));
        assert!(is_in_doubt("k", json!(8)), "8 was written, but so was 81");
        for (key, value) in [("k", 7012), ("k", 81), ("k", 702), ("j", 701)] {
            assert!(!is_in_doubt(key, json!(value)), "{value} of {key}");
        }
    }
}
