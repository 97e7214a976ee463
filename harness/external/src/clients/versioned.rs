//! Compare-and-set for stores that compare a key's version rather than its value.

use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_node::{Body, ErrorCode};
use ordalia_runner::target::canonical;
use serde_json::json;

use super::NodeClient;
use super::call::refused;

impl NodeClient {
    /// Returns whether the request is a cas that must read the key's version first. This excludes a cas that creates
    /// its key, which a target file cannot express.
    pub(super) fn needs_version(&self, request: &Body) -> bool {
        request.kind() == "cas"
            && self.deployment.file.reads_versions()
            && request.get("create_if_not_exists").is_none()
    }

    /// Reads the key and, if it holds the expected value, sends the cas with the version that was read.
    pub(super) async fn cas_by_version(&mut self, request: &Body, time_limit: Duration) -> Reply {
        let field = |body: &Body, name| body.get(name).cloned().unwrap_or_default();
        let [key, from, to] = ["key", "from", "to"].map(|name| field(request, name));
        let found = match self.send(&Body::new(&json!({"type": "read", "key": key})), time_limit).await {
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
