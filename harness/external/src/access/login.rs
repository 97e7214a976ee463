//! Verifies the credentials before the load phase, so that a bad password or certificate is not mistaken for
//! a system failure.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ordalia_generator::Reply;
use ordalia_node::Body;
use ordalia_runner::target::{Client, TargetError};
use ordalia_store::record::MALFORMED_RESPONSE;
use serde_json::json;
use tokio::time::sleep;

use crate::clients::NodeClient;
use crate::deployment::Deployment;

const TIMEOUT: Duration = Duration::from_secs(3);
const INTERVAL: Duration = Duration::from_millis(100);
/// Request types with no side effects that a workload could observe.
const READ_ONLY: [&str; 3] = ["read", "echo", "generate"];

impl Deployment {
    /// Sends a harmless request to every client-facing node, if the target file configures credentials or
    /// TLS.
    ///
    /// Fails if a node rejects the credentials, or if no node responds within `start_timeout`.
    pub async fn log_in(self: &Arc<Self>) -> Result<(), TargetError> {
        if !self.file.client.has_credentials() {
            return Ok(());
        }
        let operations = self.file.operations();
        let kind = READ_ONLY.into_iter().find(|kind| operations.iter().any(|known| known == kind));
        let Some(kind) = kind else { return Ok(()) };
        let request = Body::new(&json!({"type": kind, "key": "k0", "echo": "hello"}));
        let started_at = Instant::now();
        loop {
            let replies = self.send_to_all(&request).await?;
            if replies.iter().any(is_logged_in) {
                break;
            }
            if started_at.elapsed() > self.file.start_limit() {
                match replies.iter().map(failure).collect::<Option<Vec<_>>>() {
                    Some(failures) => {
                        return Err(TargetError::Unavailable(format!(
                            "clients cannot log in: {}",
                            failures.join("; ")
                        )));
                    }
                    // At least one node responded, though with an error. Continue, and let the test interpret such
                    // errors.
                    None => break,
                }
            }
            sleep(INTERVAL).await;
        }
        for member in self.members.values() {
            member.access.is_accepted.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    async fn send_to_all(self: &Arc<Self>, request: &Body) -> Result<Vec<Reply>, TargetError> {
        let mut replies = Vec::new();
        for (node, _) in self.members.iter().filter(|(_, member)| member.role.takes_clients()) {
            replies.push(NodeClient::new(self, *node, "login").call(request, TIMEOUT).await);
            self.check()?;
        }
        Ok(replies)
    }
}

fn is_logged_in(reply: &Reply) -> bool {
    reply.is_handled() || matches!(reply, Reply::Lost(error) if error.kind == MALFORMED_RESPONSE)
}

/// Returns the reason why a request received no response, or `None` if it received one.
fn failure(reply: &Reply) -> Option<&str> {
    match reply {
        Reply::NotSent(error) | Reply::Lost(error) => Some(error.text.as_ref().unwrap_or(&error.kind)),
        Reply::Response(_) | Reply::Refused(_) => None,
    }
}
