//! Sends one node's probes to a long-running instance of the client program.
//!
//! Probes have short timeouts, and many of them expire while a node is down. A separate task owns the program, so
//! that the program can finish an abandoned request instead of being restarted.

use std::io;
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_node::Body;
use ordalia_runner::placement::LaunchSpec;
use serde_json::json;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::RawResponse;
use super::json_lines::ClientProgram;
use crate::deployment::{ProbeRequest, ProbeSender};
use crate::error::{ProtocolError, impossible};

/// A program that has not responded for this long is restarted.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Starts the task that owns `program`. The program is stopped when the last sender is dropped.
pub(crate) fn start(program: LaunchSpec) -> ProbeSender {
    let (sender, requests) = mpsc::unbounded_channel();
    tokio::spawn(serve(program, requests));
    sender
}

/// Sends a probe request of type `kind`. An error response means that the node is unreachable.
pub(crate) async fn query(prober: &ProbeSender, kind: &str) -> io::Result<RawResponse> {
    let (sender, response) = oneshot::channel();
    prober.send((Body::new(&json!({"type": kind})), sender)).map_err(|_| ProtocolError::ClientEnded)?;
    match response.await.map_err(|_| ProtocolError::ClientEnded)?? {
        Reply::Response(body) => Ok(RawResponse::text(body.to_string())),
        Reply::Refused(refusal) => Err(io::Error::other(refusal.text)),
        Reply::NotSent(error) | Reply::Lost(error) => Err(io::Error::other(error.to_string())),
    }
}

async fn serve(program: LaunchSpec, mut requests: mpsc::UnboundedReceiver<ProbeRequest>) {
    let mut started = ClientProgram::start(program.clone()).await;
    while let Some((request, response)) = requests.recv().await {
        if response.is_closed() {
            continue;
        }
        let reply = match &mut started {
            Ok(exec) => timeout(RESPONSE_TIMEOUT, exec.exchange(&request))
                .await
                .unwrap_or_else(|elapsed| Err(elapsed.into())),
            Err(error) => Err(impossible(error.to_string())),
        };
        let must_restart = reply.is_err() && started.is_ok();
        // The probe may have timed out in the meantime.
        let _ = response.send(reply);
        if must_restart {
            drop(started);
            started = ClientProgram::start(program.clone()).await;
        }
    }
}
