//! Isolates a run's keys from existing data in a system that does not start empty.
//!
//! Otherwise the run would overwrite that data, and a checker would report a value left by an earlier run as one that
//! nobody wrote.

use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_node::{Body, Key, NodeId, Value};
use ordalia_runner::target::{BoxedFuture, Client};
use ordalia_vocabulary::revisions::{RevisionResponse, WatchResponse};
use serde_json::Map;

/// A client whose keys are scoped to one run. The history records the workload's original keys.
pub(crate) struct ScopedKeysClient {
    pub client: Box<dyn Client>,
    /// The run's unique token, as 16 hexadecimal digits. The key prefix and offset are derived from it.
    pub token: String,
}

fn prefix(token: &str) -> String {
    format!("ordalia-{token}-")
}

/// Scopes a key to the run. Strings get a prefix. Numbers get an offset instead, because a client may require numeric
/// keys; the offset is small enough for JavaScript to represent the result exactly.
fn scope_key(token: &str, key: &Value) -> Value {
    match key.as_u64() {
        Some(number) => {
            let run = u64::from_str_radix(token, 16).unwrap_or_default() >> 36 | 1 << 28;
            number.wrapping_add(run << 24).into()
        }
        None => (prefix(token) + &crate::plain(key)).into(),
    }
}

/// Returns the keys in a request or response: its key, its range bounds, or the keys of its transaction
/// steps.
fn keys(fields: &mut Map<String, Value>) -> impl Iterator<Item = &mut Value> {
    fields.iter_mut().flat_map(|(name, value)| match (name.as_str(), value) {
        ("key" | "start_key" | "end_key", key) => vec![key],
        ("txn", Value::Array(steps)) => steps.iter_mut().flat_map(step_keys).collect(),
        _ => Vec::new(),
    })
}

/// Returns a step's key or, for a predicate read, the bounds in its `["range", start, end]`.
fn step_keys(step: &mut Value) -> Vec<&mut Value> {
    let is_range = step[0] == "rp";
    let Some(key) = step.get_mut(1) else { return Vec::new() };
    if is_range { key.as_array_mut().into_iter().flatten().skip(1).collect() } else { vec![key] }
}

/// Returns the row lists in a response, from either a scan or a transaction's predicate reads.
fn row_lists(fields: &mut Map<String, Value>) -> impl Iterator<Item = &mut Value> {
    fields.iter_mut().flat_map(|(name, value)| match (name.as_str(), value) {
        ("rows", rows) => vec![rows],
        ("txn", Value::Array(steps)) => {
            steps.iter_mut().filter(|step| step[0] == "rp").filter_map(|step| step.get_mut(2)).collect()
        }
        _ => Vec::new(),
    })
}

/// Strips the run's prefix from row keys. A scan returns keys that were not in its request, so they cannot be mapped
/// back by lookup.
fn restore_row_keys(token: &str, rows: &mut Value) {
    let prefix = prefix(token);
    for row in rows.as_array_mut().into_iter().flatten() {
        if let Some(Value::String(key)) = row.get_mut(0) {
            *key = key.strip_prefix(&prefix).unwrap_or(key).to_owned();
        }
    }
}

/// Strips the run's prefix from the keys in watch events. A prefix watch reports keys that were not in its request.
fn restore_event_keys(token: &str, body: Body) -> Body {
    let Ok(RevisionResponse::WatchChangesOk { mut responses }) = body.read() else { return body };
    let prefix = prefix(token);
    for response in &mut responses {
        let WatchResponse::Events(events) = response else { continue };
        for Key(key) in events.iter_mut().map(|event| &mut event.key) {
            *key = key.strip_prefix(&prefix).unwrap_or(key).to_owned();
        }
    }
    Body::new(&RevisionResponse::WatchChangesOk { responses })
}

impl Client for ScopedKeysClient {
    fn call<'a>(&'a mut self, request: &'a Body, time_limit: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async move {
            let mut fields: Map<String, Value> = request.read().unwrap_or_default();
            let mut renamed = Vec::new();
            // Leave the key of a Kafka-style `send` unscoped, because the requests that read it back, such as `poll`,
            // carry their keys in fields that are not rewritten.
            if request.kind() != "send" {
                for key in keys(&mut fields) {
                    let sent = scope_key(&self.token, key);
                    let original = std::mem::replace(key, sent.clone());
                    renamed.push((sent, original));
                }
            }
            // The `watch` workload identifies a path by its last component, so add the prefix to that component.
            if request.kind() == "SET"
                && let Some(Value::String(path)) = fields.get_mut("path")
            {
                path.insert_str(path.rfind('/').map_or(0, |slash| slash + 1), &prefix(&self.token));
            }
            let response = match self.client.call(&Body::new(&fields), time_limit).await {
                Reply::Response(response) if response.get("txn").or(response.get("rows")).is_some() => {
                    response
                }
                Reply::Response(response) if response.get("responses").is_some() => {
                    return Reply::Response(restore_event_keys(&self.token, response));
                }
                other => return other,
            };
            let mut fields: Map<String, Value> = response.read().unwrap_or_default();
            for key in keys(&mut fields) {
                if let Some((_, original)) = renamed.iter().find(|(sent, _)| sent == key) {
                    key.clone_from(original);
                }
            }
            for rows in row_lists(&mut fields) {
                restore_row_keys(&self.token, rows);
            }
            Reply::Response(Body::new(&fields))
        })
    }

    fn start(&mut self) -> BoxedFuture<'_, ()> {
        self.client.start()
    }

    fn redirected_to(&self) -> Option<NodeId> {
        self.client.redirected_to()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Echoes the request's transaction, and includes the request exactly as it was received under `seen`.
    struct Echo;

    impl Client for Echo {
        fn call<'a>(&'a mut self, request: &'a Body, _: Duration) -> BoxedFuture<'a, Reply> {
            Box::pin(async move {
                Reply::Response(Body::new(&json!({"type": "ok", "txn": request.get("txn"), "seen": request})))
            })
        }
    }

    #[tokio::test]
    async fn keys_are_scoped_in_requests_and_restored_in_responses() {
        let mut client = ScopedKeysClient { client: Box::new(Echo), token: "ffffffffffffffff".to_owned() };
        let txn = json!([["r", 1, null], ["w", "k", 1]]);
        let request = Body::new(&json!({"type": "txn", "txn": txn}));
        let Reply::Response(response) = client.call(&request, Duration::ZERO).await else { panic!() };
        let seen =
            json!([["r", (1_u64 << 53) - (1 << 24) + 1, null], ["w", "ordalia-ffffffffffffffff-k", 1]]);
        assert_eq!((response.get("txn"), &response.get("seen").unwrap()["txn"]), (Some(&txn), &seen));
    }

    #[tokio::test]
    async fn range_bounds_are_prefixed_and_row_keys_are_restored() {
        let mut client = ScopedKeysClient { client: Box::new(Echo), token: "ff".to_owned() };
        let txn = json!([["rp", ["range", "a", "c"], [["ordalia-ff-b", 1]]]]);
        let request = Body::new(&json!({"type": "txn", "txn": txn}));
        let Reply::Response(response) = client.call(&request, Duration::ZERO).await else { panic!() };
        assert_eq!(
            response.get("seen").unwrap()["txn"][0][1],
            json!(["range", "ordalia-ff-a", "ordalia-ff-c"])
        );
        assert_eq!(response.get("txn"), Some(&json!([["rp", ["range", "a", "c"], [["b", 1]]]])));
    }

    #[tokio::test]
    async fn set_request_gets_prefix_on_last_path_component() {
        let mut client = ScopedKeysClient { client: Box::new(Echo), token: "ff".to_owned() };
        let request = Body::new(&json!({"type": "SET", "path": "/w/k1"}));
        let Reply::Response(response) = client.call(&request, Duration::ZERO).await else { panic!() };
        assert_eq!(response.get("seen").unwrap()["path"], "/w/ordalia-ff-k1");
    }

    #[test]
    fn watch_event_keys_are_restored() {
        let response = |key: &str| {
            let events = json!([{"revision": 2, "key": key, "type": "delete"}]);
            Body::new(&json!({"type": "watch_changes_ok", "responses": [{"events": events}]}))
        };
        assert_eq!(restore_event_keys("ff", response("ordalia-ff-in/a")), response("in/a"));
    }
}
