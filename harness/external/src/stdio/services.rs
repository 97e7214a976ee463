//! Maelstrom's built-in services, which every node can send requests to. Faults do not affect them.
//!
//! | name | guarantee |
//! |---|---|
//! | `lin-kv` | linearizable |
//! | `seq-kv` | sequentially consistent: reads may be stale, but never go back in time |
//! | `lww-kv` | two replicas that merge at random; the write with the higher Lamport time wins |
//! | `lin-tso` | a timestamp oracle: `ts` is strictly increasing |

use std::collections::{BTreeMap, HashMap, VecDeque};

use ordalia_node::{ErrorCode, NodeId, Value};
use rand::{Rng, RngExt};
use serde_json::json;

/// The number of past states that a `seq-kv` read can observe.
const OLD_STATES: usize = 32;

#[derive(Default)]
pub(super) struct Services {
    linearizable: HashMap<Value, Value>,
    sequential: Sequential,
    last_write_wins: [Replica; 2],
    timestamp: u64,
}

#[derive(Default)]
struct Sequential {
    newest: HashMap<Value, Value>,
    /// The total number of changes so far.
    changes: usize,
    /// The key and previous value of each recent change, newest first.
    undo: VecDeque<(Value, Option<Value>)>,
    /// The number of changes that each node has observed.
    seen: BTreeMap<NodeId, usize>,
}

#[derive(Default)]
struct Replica {
    clock: u64,
    /// Each key's value, tagged with its Lamport time and the replica that wrote it.
    values: HashMap<Value, ((u64, usize), Value)>,
    /// The keys written since the last merge.
    unmerged: Vec<Value>,
}

fn error(code: ErrorCode, text: &str) -> Value {
    json!({"type": "error", "code": code, "text": text})
}

/// Applies a request to a key that holds `value`. Returns the response and the new value, if any.
fn apply(request: &Value, value: Option<&Value>) -> (Value, Option<Value>) {
    let swapped = || (json!({"type": "cas_ok"}), Some(request["to"].clone()));
    match (request["type"].as_str().unwrap_or_default(), value) {
        ("read", Some(value)) => (json!({"type": "read_ok", "value": value}), None),
        ("write", _) => (json!({"type": "write_ok"}), Some(request["value"].clone())),
        ("cas", Some(value)) if *value == request["from"] => swapped(),
        ("cas", Some(value)) => (
            error(ErrorCode::PreconditionFailed, &format!("the value is {value}, not {}", request["from"])),
            None,
        ),
        ("cas", None) if request["create_if_not_exists"] == true => swapped(),
        ("read" | "cas", None) => (error(ErrorCode::KeyDoesNotExist, "key does not exist"), None),
        _ => (error(ErrorCode::NotSupported, "expected read, write or cas"), None),
    }
}

impl Services {
    /// Handles a request and returns the response body.
    pub fn serve(&mut self, service: &str, node: NodeId, request: &Value, rng: &mut impl Rng) -> Value {
        let key = &request["key"];
        match service {
            "lin-kv" => {
                let (response, written) = apply(request, self.linearizable.get(key));
                self.linearizable.extend(written.map(|value| (key.clone(), value)));
                response
            }
            "seq-kv" => self.sequential.serve(node, request, rng),
            "lww-kv" => self.serve_lww(request, rng),
            "lin-tso" if request["type"] == "ts" => {
                self.timestamp += 1;
                json!({"type": "ts_ok", "ts": self.timestamp - 1})
            }
            "lin-tso" => error(ErrorCode::NotSupported, "expected ts"),
            _ => error(ErrorCode::NodeNotFound, &format!("there is no node or service {service:?}")),
        }
    }

    fn serve_lww(&mut self, request: &Value, rng: &mut impl Rng) -> Value {
        let [first, second] = &mut self.last_write_wins;
        let key = &request["key"];
        let at = rng.random_range(0..2);
        let (replica, other) = if at == 0 { (first, second) } else { (second, first) };
        if rng.random_bool(0.25) {
            replica.merge(other);
        }
        let (response, written) = apply(request, replica.values.get(key).map(|(_, value)| value));
        if let Some(value) = written {
            replica.clock += 1;
            replica.values.insert(key.clone(), ((replica.clock, at), value));
            replica.unmerged.push(key.clone());
        }
        response
    }
}

impl Replica {
    fn merge(&mut self, other: &mut Self) {
        self.clock = self.clock.max(other.clock);
        for key in other.unmerged.drain(..) {
            let theirs = &other.values[&key];
            if self.values.get(&key).is_none_or(|(ours, _)| *ours < theirs.0) {
                self.values.insert(key, theirs.clone());
            }
        }
    }
}

impl Sequential {
    /// Serves a request from a random recent state, no older than the last one that the node observed. If the request
    /// would modify that state, it is applied to the latest state instead.
    fn serve(&mut self, node: NodeId, request: &Value, rng: &mut impl Rng) -> Value {
        let key = &request["key"];
        let seen = self.seen.entry(node).or_default();
        let behind = rng.random_range(0..=self.undo.len().min(self.changes - *seen));
        let undone = self.undo.iter().take(behind).rfind(|(changed, _)| changed == key);
        let old = undone.map_or(self.newest.get(key), |(_, value)| value.as_ref());
        let (response, written) = apply(request, old);
        if written.is_none() || written.as_ref() == old {
            *seen = self.changes - behind;
            return response;
        }
        let (response, written) = apply(request, self.newest.get(key));
        if let Some(value) = written {
            self.undo.push_front((key.clone(), self.newest.insert(key.clone(), value)));
            self.undo.truncate(OLD_STATES);
            self.changes += 1;
        }
        *seen = self.changes;
        response
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    /// Returns what n2 reads after each of n1's 200 writes, followed by 100 further reads.
    fn reads(service: &str) -> Vec<Option<u64>> {
        let mut services = Services::default();
        let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(1);
        let mut send_request =
            |node, request| services.serve(service, NodeId::new(node), &request, &mut rng)["value"].as_u64();
        let step = |value| {
            if value < 200 {
                send_request(1, json!({"type": "write", "key": 1, "value": value}));
            }
            send_request(2, json!({"type": "read", "key": 1}))
        };
        (0..300).map(step).collect()
    }

    #[test]
    fn each_store_provides_exactly_its_consistency_level() {
        let [lin, seq, lww] = ["lin-kv", "seq-kv", "lww-kv"].map(reads);
        assert!(lin.iter().copied().eq((0..300).map(|value| Some(value.min(199)))));
        assert!(seq != lin && seq.is_sorted() && seq.last() == lin.last());
        assert!(!lww.is_sorted() && lww[280..].iter().all(|value| *value == lww[299]));
    }
}
