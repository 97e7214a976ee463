//! etcd leases. Each lease stores its data in one key, which etcd deletes when the lease expires or is
//! revoked.

use ordalia_node::{ErrorCode, Key, Refusal};
use ordalia_vocabulary::lease::{LeaseAnswer, LeaseRequest};
use serde_json::json;

use super::{Etcd, Failure, name, number};

impl Etcd {
    pub(super) async fn serve_lease(&mut self, request: LeaseRequest) -> Result<LeaseAnswer, Failure> {
        let key = |lease: u64| name(&Key(format!("lease-{lease}")));
        match request {
            LeaseRequest::GrantLease { lease, ttl_ms } => {
                self.ask("/v3/lease/grant", &json!({"ID": lease, "TTL": ttl_ms.div_ceil(1_000)})).await?;
                self.ask("/v3/kv/put", &json!({"key": key(lease), "lease": lease})).await?;
                Ok(LeaseAnswer::GrantLeaseOk)
            }
            LeaseRequest::KeepAlive { lease } => self.keep_alive(lease).await,
            LeaseRequest::ReadLease { lease } => {
                let range = self.ask("/v3/kv/range", &json!({"key": key(lease)})).await?;
                Ok(LeaseAnswer::ReadLeaseOk { exists: range.get("kvs").is_some() })
            }
        }
    }

    /// The reply is a stream, so its status is 200 even with an error. A lease that has ended has no time to live.
    async fn keep_alive(&mut self, lease: u64) -> Result<LeaseAnswer, Failure> {
        let reply = self.ask("/v3/lease/keepalive", &json!({"ID": lease})).await?;
        let refusal = match reply.get("result") {
            Some(result) if number(&result["TTL"]) > Some(0) => return Ok(LeaseAnswer::KeepAliveOk),
            Some(_) => Refusal::new(ErrorCode::KeyDoesNotExist, "the lease has ended"),
            None => Refusal::new(ErrorCode::Crash, reply["error"].to_string()),
        };
        Err(Failure::Refused(refusal))
    }
}
