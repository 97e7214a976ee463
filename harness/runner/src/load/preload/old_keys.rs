//! Samples the keys that a test leaves in a kept cluster, so that the later tests can read them back.
//!
//! The preload is written once and never changed. These keys have been overwritten, deleted or appended to, so they show what
//! a compaction or a recovery does to such data.

use std::collections::BTreeMap;
use std::ops::Range;

use ordalia_history::verdict::is_read_step;
use ordalia_history::{EventType, Value};
use ordalia_node::Body;
use serde_json::json;

/// Only a test's first keys are followed, which bounds the memory.
const MAX_KEYS: usize = 1_000;
/// A sample has so many of the keys with the most writes, and as many of those with the fewest.
const HALF_SAMPLE: usize = 6;

/// A key of an earlier test, and what that test has written to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OldKey {
    key: Value,
    pub(super) is_transactional: bool,
    /// The value of the last write, or the appended values in the order of their acknowledgements. Null after a deletion.
    pub(super) value: Value,
}

impl OldKey {
    pub(super) fn name(&self) -> String {
        self.key.as_str().map_or_else(|| self.key.to_string(), str::to_owned)
    }

    pub(super) fn read(&self) -> Body {
        Body::new(&match self.is_transactional {
            true => json!({"type": "txn", "txn": [["r", self.key, null]]}),
            false => json!({"type": "read", "key": self.key}),
        })
    }

    /// Returns the key's value in a response to [`Self::read`].
    pub(super) fn value_in<'r>(&self, response: &'r Body) -> Option<&'r Value> {
        if self.is_transactional { response.get("txn")?.get(0)?.get(2) } else { response.get("value") }
    }
}

/// What a request does to one key.
enum Change<'r> {
    Set(&'r Value),
    Append(&'r Value),
    Other,
}

/// Returns the keys that a request changes.
fn changes(request: &Body) -> Vec<(&Value, Change<'_>)> {
    if let Some(Value::Array(steps)) = request.get("txn") {
        let writes = steps.iter().filter(|step| !is_read_step(step));
        return Vec::from_iter(writes.map(|step| match step[0].as_str() {
            Some("w") => (&step[1], Change::Set(&step[2])),
            Some("append") => (&step[1], Change::Append(&step[2])),
            _ => (&step[1], Change::Other),
        }));
    }
    let change = match request.kind() {
        "read" => return Vec::new(),
        "write" => request.get("value").map_or(Change::Other, Change::Set),
        "cas" => request.get("to").map_or(Change::Other, Change::Set),
        "delete" => Change::Set(&Value::Null),
        _ => Change::Other,
    };
    Vec::from_iter(request.get("key").map(|key| (key, change)))
}

/// The keys that a test has written, by their JSON text. A key whose value cannot be known has `None`.
#[derive(Debug, Default)]
pub(crate) struct WrittenKeys(BTreeMap<String, Option<WrittenKey>>);

#[derive(Debug)]
struct WrittenKey {
    old: OldKey,
    writes: u64,
    /// When the latest write completed.
    completed_ns: u64,
    /// Whether that write overlapped another, which may have replaced it. A stale read could hide that.
    is_contested: bool,
}

impl WrittenKeys {
    /// Notes a request that has completed with this outcome, after taking this time.
    pub(crate) fn note(&mut self, request: &Body, outcome: EventType, time_ns: &Range<u64>) {
        if outcome == EventType::Fail {
            return;
        }
        let is_transactional = request.kind() == "txn";
        for (key, change) in changes(request) {
            let text = key.to_string();
            if self.0.len() >= MAX_KEYS && !self.0.contains_key(&text) {
                continue;
            }
            let known = self.0.entry(text).or_insert_with(|| {
                let old = OldKey { key: key.clone(), is_transactional, value: Value::Null };
                Some(WrittenKey { old, writes: 0, completed_ns: 0, is_contested: false })
            });
            let Some(written) = known else { continue };
            written.writes += 1;
            written.is_contested = matches!(change, Change::Set(_)) && time_ns.start < written.completed_ns;
            written.completed_ns = time_ns.end;
            // A write with an unknown outcome may take effect at any later time.
            let is_known = outcome == EventType::Ok;
            match change {
                Change::Set(value) if is_known => written.old.value = value.clone(),
                Change::Append(value) if is_known => match &mut written.old.value {
                    Value::Array(list) => list.push(value.clone()),
                    empty => *empty = json!([value]),
                },
                _ => *known = None,
            }
        }
    }

    /// Returns a sample of the keys, without those that these requests would change if they were repeated.
    ///
    /// Concurrent appends may have another order, and a failed write may have been retried outside the history. So a key must be
    /// read once before its value is required.
    pub(crate) fn into_sample<'r>(mut self, repeatable: impl Iterator<Item = &'r Body>) -> Vec<OldKey> {
        for (key, _) in repeatable.flat_map(changes) {
            self.0.remove(&key.to_string());
        }
        let mut keys = Vec::from_iter(self.0.into_values().flatten().filter(|key| !key.is_contested));
        keys.sort_by_key(|key| key.writes);
        if keys.len() > 2 * HALF_SAMPLE {
            keys.drain(HALF_SAMPLE..keys.len() - HALF_SAMPLE);
        }
        keys.into_iter().map(|key| key.old).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(key: &str, value: u64) -> Body {
        Body::new(&json!({"type": "write", "key": key, "value": value}))
    }

    fn sample(requests: &[(Body, EventType)], repeatable: &[Body]) -> Vec<(String, Value)> {
        let mut keys = WrittenKeys::default();
        for (request, outcome) in requests {
            keys.note(request, *outcome, &(0..0));
        }
        keys.into_sample(repeatable.iter()).into_iter().map(|key| (key.name(), key.value)).collect()
    }

    #[test]
    fn a_key_has_the_value_of_its_last_acknowledged_write() {
        let cas = Body::new(&json!({"type": "cas", "key": "a", "from": 1, "to": 2}));
        let delete = Body::new(&json!({"type": "delete", "key": "b"}));
        let requests = [write("a", 1), cas, write("b", 1), delete].map(|request| (request, EventType::Ok));
        let requests = [&requests[..], &[(write("a", 3), EventType::Fail)]].concat();
        assert_eq!(sample(&requests, &[]), [("a".to_owned(), json!(2)), ("b".to_owned(), Value::Null)]);
    }

    #[test]
    fn a_key_that_may_still_change_is_left_out() {
        let requests = [
            (write("a", 1), EventType::Info),
            (write("a", 2), EventType::Ok),
            (write("b", 1), EventType::Ok),
        ];
        assert_eq!(sample(&requests, &[write("b", 1)]), []);
    }

    #[test]
    fn a_sample_has_the_most_and_the_least_written_keys() {
        let writes = (1..=20).flat_map(|count| (0..count).map(move |_| write(&count.to_string(), count)));
        let sample = sample(&Vec::from_iter(writes.map(|request| (request, EventType::Ok))), &[]);
        let values = Vec::from_iter(sample.into_iter().map(|(_, value)| value));
        assert_eq!(values, [1, 2, 3, 4, 5, 6, 15, 16, 17, 18, 19, 20]);
    }

    #[test]
    fn a_key_whose_last_write_overlapped_another_is_left_out() {
        let sampled = |times_ns: &[Range<u64>]| {
            let mut keys = WrittenKeys::default();
            for time_ns in times_ns {
                keys.note(&write("a", time_ns.end), EventType::Ok, time_ns);
            }
            keys.into_sample([].iter()).len()
        };
        assert_eq!([sampled(&[2..3, 1..4]), sampled(&[2..3, 1..4, 5..6])], [0, 1]);
    }

    #[test]
    fn a_list_is_read_in_a_transaction() {
        let mut keys = WrittenKeys::default();
        let txn = json!({"type": "txn", "txn": [["append", 7, 1], ["r", 8, null], ["append", 7, 2]]});
        keys.note(&Body::new(&txn), EventType::Ok, &(1..2));
        let [key] = &keys.into_sample([].iter())[..] else { panic!("one key was written") };
        assert_eq!(key.read(), Body::new(&json!({"type": "txn", "txn": [["r", 7, null]]})));
        let response = Body::new(&json!({"type": "txn_ok", "txn": [["r", 7, [1, 2]]]}));
        assert_eq!(key.value_in(&response), Some(&key.value));
    }
}
