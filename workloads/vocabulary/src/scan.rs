//! Range scans for ordered key-value stores.

use std::collections::BTreeMap;

use ordalia_node::{Key, Value};
use serde::{Deserialize, Serialize};

/// An existing key and its value, serialized as a two-element list.
pub type Row = (Key, Value);

/// A request that atomically reads all rows in a key range. Keys are ordered bytewise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "scan")]
pub struct Scan {
    /// The first key of the range.
    pub start_key: Key,
    /// The exclusive end of the range. The range is empty unless this is greater than `start_key`.
    pub end_key: Key,
}

impl Scan {
    /// The type of the request on the wire.
    pub const TYPE: &'static str = "scan";

    /// Returns the rows of `map` that fall within the range, in ascending order. Keys with a null value are
    /// treated as absent.
    pub fn rows(&self, map: &BTreeMap<Key, Value>) -> Vec<Row> {
        let mut rows = Vec::new();
        for (key, value) in map.range(self.start_key.clone()..) {
            if *key >= self.end_key {
                break;
            }
            if !value.is_null() {
                rows.push((key.clone(), value.clone()));
            }
        }
        rows
    }
}

/// The response to a [`Scan`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "scan_ok")]
pub struct ScanOk {
    /// The rows in the range, in ascending key order.
    pub rows: Vec<Row>,
}

/// Converts rows to a list of `[key, value]` pairs.
pub fn listed(rows: Vec<Row>) -> Value {
    rows.into_iter().map(|(Key(key), value)| Value::Array(vec![key.into(), value])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(start: &str, end: &str) -> Vec<String> {
        let map = BTreeMap::from(["a", "b", "c"].map(|key| (Key::new(key), Value::from(1))));
        let scan = Scan { start_key: Key::new(start), end_key: Key::new(end) };
        scan.rows(&map).into_iter().map(|(Key(key), _)| key).collect()
    }

    #[test]
    fn a_range_has_its_start_and_not_its_end() {
        assert_eq!(keys("a", "c"), ["a", "b"]);
    }

    #[test]
    fn a_range_that_ends_before_its_start_is_empty() {
        assert!(keys("c", "a").is_empty());
    }
}
