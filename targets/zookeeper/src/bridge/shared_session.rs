//! Serves requests that have no session, using one bridge-owned session per server.

use std::net::SocketAddrV4;
use std::time::Duration;

use ordalia_external::zookeeper::protocol::Op;
use ordalia_external::zookeeper::{ZkError, ZkSession};
use ordalia_node::ErrorCode;
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::marker::write_unnumbered;
use super::request::BridgeRequest;
use super::session::{REQUEST_TIMEOUT, last};
use super::terms::{self, BridgeResult, ReadRequest, WriteRequest, refuse};

/// The timeout of the session. Nothing depends on it.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How often a ping is sent.
const PING_EVERY: Duration = Duration::from_secs(3);

/// The bridge's own session with one server.
#[derive(Debug)]
pub(super) struct SharedSession {
    server: SocketAddrV4,
    sync_reads: bool,
    zk: Option<ZkSession>,
}

impl SharedSession {
    pub fn new(server: SocketAddrV4, sync_reads: bool) -> Self {
        Self { server, sync_reads, zk: None }
    }

    /// Handles requests one at a time.
    pub async fn run(mut self, mut requests: mpsc::Receiver<BridgeRequest>) {
        loop {
            match timeout(PING_EVERY, requests.recv()).await {
                Ok(Some(request)) => {
                    let result = self.serve(&request.body).await;
                    request.requester.respond(result);
                }
                Ok(None) => return,
                Err(_) => self.ping().await,
            }
        }
    }

    /// Keeps the session alive. A lost connection is opened again with the next request.
    async fn ping(&mut self) {
        if let Some(zk) = &mut self.zk {
            let _ = timeout(REQUEST_TIMEOUT, zk.call_one(Op::Ping)).await;
        }
    }

    async fn serve(&mut self, request: &CoordinationRequest) -> BridgeResult {
        let served = timeout(REQUEST_TIMEOUT, self.try_serve(request)).await;
        let late = || ZkError::Lost(format!("no answer within {REQUEST_TIMEOUT:?}"));
        served.unwrap_or_else(|_| Err(late())).unwrap_or_else(|error| Err(terms::error_reply(&error)))
    }

    async fn try_serve(&mut self, request: &CoordinationRequest) -> Result<BridgeResult, ZkError> {
        let sync_reads = self.sync_reads;
        if let Some(read) = ReadRequest::new(request) {
            return match read {
                Ok(read) if read.watch.is_some() => {
                    Ok(refuse(ErrorCode::MalformedRequest, "session: expected a session for the watch"))
                }
                Ok(read) => {
                    let mut ops: Vec<Op> = sync_reads.then_some(Op::Sync).into_iter().collect();
                    ops.push(read.op(false));
                    let replies = self.connected().await?.call(&ops).await?;
                    Ok(read.to_response(last(replies)?.outcome))
                }
                Err(refusal) => Ok(Err(refusal)),
            };
        }
        match WriteRequest::new(request) {
            Some(Ok(writing)) => write_unnumbered(&writing, self.connected().await?).await,
            Some(Err(refusal)) => Ok(Err(refusal)),
            None if *request == CoordinationRequest::Sync {} => {
                let reply = self.connected().await?.call_one(Op::Sync).await?;
                Ok(Ok(CoordinationResponse::Synced { zxid: terms::zxid(reply.zxid) }))
            }
            None => {
                Ok(refuse(ErrorCode::NotSupported, "the bridge to ZooKeeper does not support this request"))
            }
        }
    }

    /// Returns the connected session. If it has expired, a new one is opened.
    async fn connected(&mut self) -> Result<&mut ZkSession, ZkError> {
        if let Some(mut zk) = self.zk.take() {
            match zk.connect(self.server).await {
                Ok(_) => return Ok(self.zk.insert(zk)),
                Err(ZkError::Ended) => {}
                Err(error) => {
                    self.zk = Some(zk);
                    return Err(error);
                }
            }
        }
        let zk = ZkSession::open(self.server, TIMEOUT).await?;
        Ok(self.zk.insert(zk))
    }
}
