//! The shared state of all endpoints: the servers, and the table of sessions.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ordalia_coordination::tree::TIMEOUTS_MS;
use ordalia_node::{ErrorCode, ErrorReply, NodeId};
use ordalia_vocabulary::coordination::{CoordinationRequest, SessionNumber};
use tokio::sync::{Semaphore, mpsc};

use super::request::BridgeRequest;
use super::session;
use super::terms::refuse;

/// The maximum number of sessions.
const MAX_SESSIONS: usize = 10_000;
/// The maximum number of sessions that are being opened.
const MAX_OPENING: usize = 256;
/// The maximum number of requests that wait for a session.
pub(super) const WAITING: usize = 256;

type Requests = mpsc::Sender<BridgeRequest>;

/// The shared state of all endpoints.
#[derive(Debug)]
pub(super) struct Hub {
    /// The client address of each server.
    pub servers: BTreeMap<NodeId, SocketAddrV4>,
    /// Whether a server syncs with its leader before each read.
    pub sync_reads: bool,
    sessions: Mutex<BTreeMap<SessionNumber, Requests>>,
    /// The sessions for requests without a session, by server.
    shared: BTreeMap<NodeId, Requests>,
    opening: Arc<Semaphore>,
}

impl Hub {
    pub fn new(
        servers: BTreeMap<NodeId, SocketAddrV4>,
        sync_reads: bool,
        shared: BTreeMap<NodeId, Requests>,
    ) -> Self {
        let opening = Arc::new(Semaphore::new(MAX_OPENING));
        Self { servers, sync_reads, sessions: Mutex::default(), shared, opening }
    }

    /// Passes a request to its session.
    pub fn handle(self: &Arc<Self>, request: BridgeRequest) {
        if let CoordinationRequest::OpenSession { timeout_ms } = request.body {
            return self.open(timeout_ms, request);
        }
        let requests = match request.body.session() {
            Some(number) => match self.lock().get(&number) {
                Some(requests) => requests.clone(),
                None => return request.requester.respond(Err(unknown(number))),
            },
            None => match self.shared.get(&request.requester.member) {
                Some(requests) => requests.clone(),
                None => {
                    return request
                        .requester
                        .respond(refuse(ErrorCode::NodeNotFound, "there is no such member"));
                }
            },
        };
        if let Err(error) = requests.try_send(request) {
            let (request, code, text) = match error {
                mpsc::error::TrySendError::Full(request) => {
                    (request, ErrorCode::TemporarilyUnavailable, "too many requests are waiting")
                }
                mpsc::error::TrySendError::Closed(request) => {
                    (request, ErrorCode::SessionExpired, "the session has just ended")
                }
            };
            request.requester.respond(refuse(code, text));
        }
    }

    fn open(self: &Arc<Self>, timeout_ms: u64, request: BridgeRequest) {
        if !TIMEOUTS_MS.contains(&timeout_ms) {
            let text = format!("timeout_ms: expected 200 to 600000, found {timeout_ms}");
            return request.requester.respond(refuse(ErrorCode::MalformedRequest, text));
        }
        let permit = Arc::clone(&self.opening).try_acquire_owned();
        let (true, Ok(permit)) = (self.lock().len() < MAX_SESSIONS, permit) else {
            return request
                .requester
                .respond(refuse(ErrorCode::TemporarilyUnavailable, "there are too many sessions"));
        };
        let hub = Arc::clone(self);
        tokio::spawn(async move {
            let opened = session::open(&hub, timeout_ms, request).await;
            drop(permit);
            if let Some((session, requests)) = opened {
                session.run(requests).await;
            }
        });
    }

    /// Adds a session.
    pub fn add(&self, number: SessionNumber, requests: Requests) {
        self.lock().insert(number, requests);
    }

    /// Removes a session that has ended.
    pub fn remove(&self, number: SessionNumber) {
        self.lock().remove(&number);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SessionNumber, Requests>> {
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) fn unknown(number: SessionNumber) -> ErrorReply {
    ErrorReply::new(ErrorCode::SessionExpired, format!("session {number} is unknown or has ended"))
}
