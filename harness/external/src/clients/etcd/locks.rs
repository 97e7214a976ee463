//! etcd's lock service. Each acquire creates its own lease, and the lock is a key attached to that lease.
//!
//! Leases are not renewed, because the workloads hold a lock for much less than the TTL. A lease can still expire
//! without its holder noticing, even while the holder is waiting for the lock. etcd's documentation therefore requires
//! holders to check that their key still exists in every transaction that relies on the lock. By default, this client
//! is *fenced*: it checks on acquire and on release. With `unfenced_locks`, it trusts the lock service instead.

use ordalia_node::{ErrorCode, ErrorReply, Key, Value};
use ordalia_vocabulary::lock::{LockRequest, LockResponse};
use serde_json::json;

use super::{Etcd, Failure, encode_key, field, revision};
use crate::lock;

/// The lease TTL in seconds: the minimum that etcd grants with its default election timeout.
const LEASE_S: u64 = 2;

impl Etcd {
    pub(super) async fn serve_lock(
        &mut self,
        request: LockRequest,
        is_fenced: bool,
    ) -> Result<LockResponse, Failure> {
        match request {
            LockRequest::Acquire { key, owner } => {
                let locked = self.lock(&key).await?;
                let token =
                    if is_fenced { self.create_revision(&locked["key"]).await? } else { revision(&locked)? };
                lock(&self.shared.locks.0).insert((key, owner), locked["key"].clone());
                Ok(LockResponse::Acquired { token })
            }
            LockRequest::Release { key, owner, token } => {
                let hold = (key, owner);
                let held = lock(&self.shared.locks.0).get(&hold).cloned();
                let held = held.ok_or_else(|| not_held("the owner has not acquired the lock"))?;
                let was_held = self.unlock(&held, is_fenced.then_some(token)).await?;
                lock(&self.shared.locks.0).remove(&hold);
                if was_held {
                    Ok(LockResponse::Released)
                } else {
                    Err(not_held("the lease of the lock has ended"))
                }
            }
        }
    }

    /// Waits until the lock is acquired. The response contains the lock's key.
    async fn lock(&mut self, key: &Key) -> Result<Value, Failure> {
        let granted = self.request_ok("/v3/lease/grant", &json!({"TTL": LEASE_S})).await;
        // The lock has not been requested yet, so the failure is definite even if the lease was granted.
        let granted = granted.map_err(|failure| failure.with_code(ErrorCode::TemporarilyUnavailable))?;
        self.request_ok("/v3/lock/lock", &json!({"name": encode_key(key), "lease": granted["ID"]})).await
    }

    /// Returns the revision that created a lock's key. Successive holders have increasing revisions, so the revision
    /// serves as a fencing token.
    async fn create_revision(&mut self, held: &Value) -> Result<u64, Failure> {
        let range = self.request_ok("/v3/kv/range", &json!({"key": held})).await?;
        let pair =
            range["kvs"].get(0).ok_or_else(|| not_held("the lease ended before the lock was confirmed"))?;
        Ok(field(pair, "create_revision")?)
    }

    /// Deletes a lock's key and returns whether the lock was still held. Without a fencing token, this always returns
    /// true, because the unlock endpoint does not report whether the key existed.
    async fn unlock(&mut self, held: &Value, token: Option<u64>) -> Result<bool, Failure> {
        let Some(token) = token else {
            return self.request_ok("/v3/lock/unlock", &json!({"key": held})).await.map(|_| true);
        };
        let is_held = json!({"key": held, "target": "CREATE", "result": "EQUAL", "create_revision": token});
        let txn = json!({"compare": [is_held], "success": [{"requestDeleteRange": {"key": held}}]});
        Ok(self.request_ok("/v3/kv/txn", &txn).await?["succeeded"] == true)
    }
}

fn not_held(why: &str) -> Failure {
    Failure::Refused(ErrorReply::new(ErrorCode::PreconditionFailed, why))
}
