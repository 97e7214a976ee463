//! The client that drives a protocol's connections. It applies timeouts, follows redirects and classifies failures.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_node::{Body, ErrorCode, ErrorReply, NodeId};
use ordalia_runner::target::{BoxedFuture, Client};
use tokio::time::timeout;

use super::call::{Call, Connection, Outcome, refused};
use super::json_lines::ClientProgram;
use super::spec::{Connector, Endpoint};
use crate::deployment::{Deployment, Member};
use crate::error::{ProtocolError, impossible};

/// The maximum number of nodes that one request is sent to.
const MAX_HOPS: usize = 3;

/// The environment variable with a client program's identity, which stays the same when the program is started again.
const SESSION_VARIABLE: &str = "ORDALIA_SESSION";

/// A client bound to one node. It follows redirects, and caches one connection per node that it contacts.
pub(crate) struct NodeClient {
    pub(super) deployment: Arc<Deployment>,
    node: NodeId,
    /// The node that received the most recent request.
    last: NodeId,
    name: String,
    connections: BTreeMap<NodeId, Box<dyn Connection>>,
    /// The error from starting the client program in advance, if that failed. The next request reports it.
    failed_start: Option<io::Error>,
    /// Whether to connect through the client proxies instead of directly to the nodes.
    is_proxied: bool,
}

impl Client for NodeClient {
    fn start(&mut self) -> BoxedFuture<'_, ()> {
        Box::pin(async move {
            let deployment = Arc::clone(&self.deployment);
            if !deployment.file.client.protocol.spec().runs_client_program() {
                return;
            }
            // This timeout bounds only the check of whether a program is still running, so its value hardly matters.
            match self.connection(self.member(&deployment, self.node), Duration::from_secs(1)).await {
                Ok(connection) => _ = self.connections.insert(self.node, connection),
                Err(error) => self.failed_start = Some(error),
            }
        })
    }

    fn stop_if_stuck(&mut self) -> BoxedFuture<'_, ()> {
        Box::pin(async move {
            if let Some(connection) = self.connections.get_mut(&self.node)
                && connection.awaits_late_response()
                && !connection.is_open().await
            {
                self.connections.remove(&self.node);
            }
        })
    }

    fn redirected_to(&self) -> Option<NodeId> {
        Some(self.last).filter(|last| *last != self.node)
    }

    fn call<'a>(&'a mut self, request: &'a Body, time_limit: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async move {
            if self.deployment.file.reads_versions() {
                self.send_versioned(request, time_limit).await
            } else {
                self.send(request, time_limit).await
            }
        })
    }
}

impl NodeClient {
    pub fn new(deployment: &Arc<Deployment>, node: NodeId, name: &str) -> Self {
        Self {
            deployment: Arc::clone(deployment),
            node,
            last: node,
            name: name.to_owned(),
            connections: BTreeMap::new(),
            failed_start: None,
            is_proxied: false,
        }
    }

    /// Routes all connections through the client proxies. Use this only if the test has such proxies.
    pub fn through_proxies(self) -> Self {
        Self { is_proxied: true, ..self }
    }

    /// Looks up a node, with its proxy addresses if this client is proxied.
    fn member<'d>(&self, deployment: &'d Deployment, node: NodeId) -> &'d Member {
        if self.is_proxied { &deployment.proxied_members[&node] } else { &deployment.members[&node] }
    }

    /// Sends a request, following redirects.
    pub(super) async fn send(&mut self, request: &Body, time_limit: Duration) -> Reply {
        let mut node = self.node;
        let mut hops = 1;
        loop {
            self.last = node;
            let leader = match self.send_to(node, request, time_limit).await {
                Outcome::Reply(reply) => return reply,
                Outcome::Redirect(leader) => leader,
            };
            match self.deployment.find(&leader).filter(|next| *next != node && hops < MAX_HOPS) {
                Some(next) => (node, hops) = (next, hops + 1),
                None => {
                    // Redact the destination, which may be a URL that contains credentials.
                    let leader = self.deployment.members[&node].access.redact(leader);
                    return refused(
                        ErrorCode::TemporarilyUnavailable,
                        format!("{node} redirects to {leader:?}"),
                    );
                }
            }
        }
    }

    async fn send_to(&mut self, node: NodeId, request: &Body, time_limit: Duration) -> Outcome {
        let deployment = Arc::clone(&self.deployment);
        let call = Call { request, file: &deployment.file, member: self.member(&deployment, node) };
        let failed = |kind: &'static str, error: io::Error| {
            deployment.abort_if_fatal(call.member, request, &error);
            OpError::with_text(
                ProtocolError::find_in(&error).map_or(kind, ProtocolError::kind),
                call.member.access.redact(error.to_string()),
            )
        };
        let mut connection = match self.connection(call.member, time_limit).await {
            Ok(connection) => connection,
            Err(error) => return Outcome::Reply(Reply::NotSent(failed("connect-failed", error))),
        };
        let error = match timeout(time_limit, connection.call(call)).await {
            Ok(Ok(mut outcome)) => {
                self.connections.insert(node, connection);
                if let Outcome::Reply(Reply::Refused(ErrorReply { text, .. })) = &mut outcome {
                    *text = call.member.access.redact(std::mem::take(text));
                }
                return outcome;
            }
            Ok(Err(error)) => failed("connection-lost", error),
            Err(_) => {
                if connection.awaits_late_response() {
                    self.connections.insert(node, connection);
                }
                OpError::with_text("timeout", format!("no reply within {time_limit:?}"))
            }
        };
        Outcome::Reply(Reply::Lost(error))
    }

    async fn connection(&mut self, member: &Member, time_limit: Duration) -> io::Result<Box<dyn Connection>> {
        if let Some(error) = self.failed_start.take() {
            return Err(error);
        }
        if let Some(mut connection) = self.connections.remove(&member.environment.node)
            && timeout(time_limit, connection.is_open()).await == Ok(true)
        {
            return Ok(connection);
        }
        let client = &self.deployment.file.client;
        match client.protocol.spec().connector {
            Connector::Network(connect) => {
                let endpoint = Endpoint { deployment: &self.deployment, member, client_name: &self.name };
                timeout(time_limit, connect(endpoint)).await?
            }
            // `time_limit` does not apply here, because starting a program has its own, much longer, timeout.
            Connector::Program => {
                let command =
                    client.command.as_ref().expect("validation requires a client program's command");
                let mut spec = self.deployment.launch_here(member, command);
                let session = format!("{}-{}", self.name, member.environment.node);
                spec.env.insert(SESSION_VARIABLE.to_owned(), session);
                Ok(Box::new(ClientProgram::start(spec).await?))
            }
            // A standalone client bypasses `NodeClient` unless the address is IPv6, which it does not support. A
            // missing feature is reported before the run starts.
            Connector::Standalone(_) | Connector::MissingFeature(_) => {
                Err(impossible(format!("there is no client for {:?}", client.protocol)))
            }
        }
    }
}
