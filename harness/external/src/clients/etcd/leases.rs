//! etcd leases. One key is attached to each lease, and etcd deletes it when the lease expires or is revoked. Reading
//! the key therefore shows whether the lease still exists.

use ordalia_node::{ErrorCode, ErrorReply, Key};
use ordalia_vocabulary::lease::{LeaseRequest, LeaseResponse};
use serde_json::json;

use super::{Etcd, Failure, encode_key, number};

impl Etcd {
    pub(super) async fn serve_lease(&mut self, request: LeaseRequest) -> Result<LeaseResponse, Failure> {
        let key = |lease: u64| encode_key(&Key(format!("ordalia-lease-{lease}")));
        match request {
            LeaseRequest::GrantLease { lease, ttl_ms } => {
                self.request_ok("/v3/lease/grant", &json!({"ID": lease, "TTL": ttl_ms.div_ceil(1_000)}))
                    .await?;
                self.request_ok("/v3/kv/put", &json!({"key": key(lease), "lease": lease})).await?;
                Ok(LeaseResponse::GrantLeaseOk)
            }
            LeaseRequest::KeepAlive { lease } => self.keep_alive(lease).await,
            LeaseRequest::ReadLease { lease } => {
                let range = self.request_ok("/v3/kv/range", &json!({"key": key(lease)})).await?;
                Ok(LeaseResponse::ReadLeaseOk { exists: range.get("kvs").is_some() })
            }
        }
    }

    /// Renews a lease. The endpoint streams its response, so the HTTP status is 200 even on error. The response for
    /// an expired lease has no TTL.
    async fn keep_alive(&mut self, lease: u64) -> Result<LeaseResponse, Failure> {
        let reply = self.request_ok("/v3/lease/keepalive", &json!({"ID": lease})).await?;
        let refusal = match reply.get("result") {
            Some(result) if number(&result["TTL"]) > Some(0) => return Ok(LeaseResponse::KeepAliveOk),
            Some(_) => ErrorReply::new(ErrorCode::KeyDoesNotExist, "the lease has ended"),
            None => ErrorReply::new(ErrorCode::Crash, reply["error"].to_string()),
        };
        Err(Failure::Refused(refusal))
    }
}
