//! Compare-and-set for stores that compare a key's version rather than its value.
//!
//! In many stores, a key's version starts again after a delete. If a delete and a write came between the read and the
//! conditional write of a cas, the cas could find its version and overwrite another value. No conditional write is
//! therefore ever in flight together with a delete of its key:
//! - While a cas is pending, a delete writes [`TOMBSTONE`] instead, which reads as a missing key.
//! - While a real delete is pending, a cas fails with a conflict.
//!
//! An indeterminate request stays pending forever. So that such deletes cannot block every key, every second key with a
//! cas always gets tombstones.

use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_node::{Body, ErrorCode};
use ordalia_runner::target::canonical;
use serde_json::json;

use super::NodeClient;
use super::call::refused;
use crate::{lock, plain};

/// The value of a deleted key that has kept its version.
const TOMBSTONE: &str = "ordalia-deleted";

/// The requests of all clients that may still take effect, by key.
#[derive(Default)]
pub(crate) struct PendingRequests(Mutex<Keys>);

#[derive(Default)]
struct Keys {
    pending: HashMap<String, Pending>,
    /// The number of keys that have had a cas.
    compared: u64,
}

#[derive(Default)]
struct Pending {
    cas: u64,
    deletes: u64,
    /// Whether every delete writes a tombstone. The key's first cas decides this.
    keeps_version: Option<bool>,
}

impl PendingRequests {
    /// Registers a cas, and returns whether it may write.
    fn begin_cas(&self, key: &str) -> bool {
        let Keys { pending, compared } = &mut *lock(&self.0);
        let pending = pending.entry(key.to_owned()).or_default();
        pending.keeps_version.get_or_insert_with(|| {
            *compared += 1;
            compared.is_multiple_of(2)
        });
        pending.cas += 1;
        pending.deletes == 0
    }

    /// Registers a real delete and returns true, unless the key must keep its version.
    fn begin_delete(&self, key: &str) -> bool {
        let mut keys = lock(&self.0);
        let pending = keys.pending.entry(key.to_owned()).or_default();
        let is_safe = pending.cas == 0 && pending.keeps_version != Some(true);
        pending.deletes += u64::from(is_safe);
        is_safe
    }

    /// Decrements a key's `count`, unless the request that got `reply` may still take effect.
    fn end(&self, key: &str, reply: &Reply, count: fn(&mut Pending) -> &mut u64) {
        let is_over = match reply {
            Reply::Response(_) | Reply::NotSent(_) => true,
            Reply::Refused(refusal) => refusal.code.is_definite(),
            Reply::Lost(_) => false,
        };
        if is_over && let Some(pending) = lock(&self.0).pending.get_mut(key) {
            *count(pending) -= 1;
        }
    }
}

impl NodeClient {
    /// Sends a request to a store whose cas compares versions.
    pub(super) async fn send_versioned(&mut self, request: &Body, time_limit: Duration) -> Reply {
        let key = request.get("key").map(plain).unwrap_or_default();
        match request.kind() {
            "read" => self.read(request, time_limit).await,
            // A target file cannot express a cas that creates its key.
            "cas" if request.get("create_if_not_exists").is_none() => {
                let may_write = self.deployment.pending.begin_cas(&key);
                let reply = self.cas(request, may_write, time_limit).await;
                self.deployment.pending.end(&key, &reply, |pending| &mut pending.cas);
                reply
            }
            "delete" if self.deployment.pending.begin_delete(&key) => {
                let reply = self.send(request, time_limit).await;
                self.deployment.pending.end(&key, &reply, |pending| &mut pending.deletes);
                reply
            }
            "delete" => {
                let write = Body::new(&json!({"type": "write", "key": key, "value": TOMBSTONE}));
                match self.send(&write, time_limit).await {
                    Reply::Response(_) => Reply::Response(Body::new(&json!({"type": "delete_ok"}))),
                    other => other,
                }
            }
            _ => self.send(request, time_limit).await,
        }
    }

    async fn read(&mut self, request: &Body, time_limit: Duration) -> Reply {
        match self.send(request, time_limit).await {
            Reply::Response(found) if found.get("value").is_some_and(|value| value == TOMBSTONE) => {
                refused(ErrorCode::KeyDoesNotExist, format!("the value is {TOMBSTONE:?}"))
            }
            other => other,
        }
    }

    /// Reads the key and, if it holds the expected value, sends the cas with the version that was read.
    async fn cas(&mut self, request: &Body, may_write: bool, time_limit: Duration) -> Reply {
        let field = |body: &Body, name| body.get(name).cloned().unwrap_or_default();
        let [key, from, to] = ["key", "from", "to"].map(|name| field(request, name));
        let found = match self.read(&Body::new(&json!({"type": "read", "key": key})), time_limit).await {
            Reply::Response(found) => found,
            // Only the read was sent, so the cas definitely did not happen.
            Reply::Lost(error) => return Reply::NotSent(error),
            other => return other,
        };
        let value = field(&found, "value");
        let version = field(&found, "version");
        if value != canonical(from.clone()) {
            return refused(ErrorCode::PreconditionFailed, format!("expected {from}, found {value}"));
        }
        if !may_write {
            return refused(ErrorCode::TxnConflict, "a delete of the key may still take effect".to_owned());
        }
        let cas = Body::new(&json!({"type": "cas", "key": key, "from": from, "to": to, "version": version}));
        match self.send(&cas, time_limit).await {
            // Report a conflict. A failed precondition would imply that the value differs, but another client may
            // have rewritten the same value.
            reply if reply.refusal() == Some(ErrorCode::PreconditionFailed) => refused(
                ErrorCode::TxnConflict,
                format!("the key was changed after its version {version} was read"),
            ),
            reply => reply,
        }
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::OpError;

    use super::*;

    #[test]
    fn cas_and_real_delete_exclude_each_other_until_their_outcome_is_known() {
        let requests = PendingRequests::default();
        let done = refused(ErrorCode::TxnConflict, String::new());
        assert!(requests.begin_cas("a") && !requests.begin_delete("a"));
        requests.end("a", &done, |pending| &mut pending.cas);
        assert!(requests.begin_delete("a"));
        requests.end("a", &Reply::Lost(OpError::new("timeout")), |pending| &mut pending.deletes);
        assert!(!requests.begin_cas("a"));

        assert!(requests.begin_cas("b"));
        requests.end("b", &done, |pending| &mut pending.cas);
        assert!(!requests.begin_delete("b"), "every second key keeps its version");
        assert!(requests.begin_delete("c") && requests.begin_delete("c"));
    }
}
