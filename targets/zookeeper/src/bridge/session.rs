//! A session task, which handles its client's requests one at a time.
//!
//! The session uses the server whose endpoint received the last request. If the client sends a request to
//! another endpoint, the current request is cancelled, the session moves to that server, and the client
//! retries. The bridge pings ZooKeeper only when it receives a client heartbeat, so ZooKeeper expires the
//! session if the client is gone.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use ordalia_coordination::Message;
use ordalia_external::zookeeper::protocol::{Op, Outcome, Reply, WatchEvent};
use ordalia_external::zookeeper::{ZkError, ZkSession};
use ordalia_node::{ErrorCode, NodeId};
use ordalia_vocabulary::coordination::{
    CoordinationRequest, CoordinationResponse, Event, SessionNumber, WatchEventType, WatchMode,
};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::hub::{Hub, WAITING, unknown};
use super::marker::{Marker, write_unnumbered};
use super::outbox::Outbox;
use super::peers::PeerLink;
use super::request::BridgeRequest;
use super::terms::{self, BridgeResult, ReadRequest, WriteRequest, refuse};
use super::watches::Watches;

/// The time limit of a request.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The minimum time after which a session without requests is removed. ZooKeeper has ended it long before.
const MIN_IDLE: Duration = Duration::from_secs(60);

/// The state of a session.
#[derive(Debug)]
pub(super) struct Session {
    hub: Arc<Hub>,
    number: SessionNumber,
    idle: Duration,
    zk: ZkSession,
    marker: Marker,
    watches: Watches,
    outbox: Outbox,
    /// The link for events, if the client is a node.
    event_link: Option<Arc<PeerLink>>,
    is_over: bool,
}

/// How handling a request ended.
enum RequestOutcome {
    Completed(BridgeResult),
    /// Meanwhile the client sent a request to another member.
    Moved(BridgeRequest),
}

/// Opens a session on the server whose endpoint got the request, and sends the reply. Returns the session and its
/// queue of requests.
pub(super) async fn open(
    hub: &Arc<Hub>,
    timeout_ms: u64,
    request: BridgeRequest,
) -> Option<(Session, mpsc::Receiver<BridgeRequest>)> {
    let opened = timeout(REQUEST_TIMEOUT, try_open(hub, timeout_ms, &request)).await;
    let late = || ZkError::Unreachable(format!("no answer within {REQUEST_TIMEOUT:?}"));
    match opened.unwrap_or_else(|_| Err(late())) {
        Ok(session) => {
            let (sender, requests) = mpsc::channel(WAITING);
            let number = session.number;
            hub.add(number, sender);
            request.requester.respond(Ok(CoordinationResponse::SessionOpened { session: number }));
            Some((session, requests))
        }
        // If ZooKeeper has opened a session, it expires.
        Err(error) => {
            request.requester.respond(refuse(ErrorCode::TemporarilyUnavailable, error.to_string()));
            None
        }
    }
}

async fn try_open(hub: &Arc<Hub>, timeout_ms: u64, request: &BridgeRequest) -> Result<Session, ZkError> {
    let server = hub.servers.get(&request.requester.member);
    let server = *server.ok_or_else(|| ZkError::Unreachable("there is no such member".to_owned()))?;
    let span = Duration::from_millis(timeout_ms);
    let mut zk = ZkSession::open(server, span).await?;
    let marker = Marker::create(&mut zk).await?;
    Ok(Session {
        hub: Arc::clone(hub),
        number: terms::session_number(zk.id()),
        idle: MIN_IDLE.max(span * 10),
        zk,
        marker,
        watches: Watches::default(),
        outbox: Outbox::default(),
        event_link: request.requester.event_link(),
        is_over: false,
    })
}

impl Session {
    /// Handles requests until the session ends.
    pub async fn run(mut self, mut requests: mpsc::Receiver<BridgeRequest>) {
        let mut waiting = VecDeque::new();
        while !self.is_over {
            let request = match waiting.pop_front() {
                Some(request) => request,
                None => match self.next(&mut requests).await {
                    Some(request) => request,
                    None => break,
                },
            };
            match self.carry_out(&request, &mut requests, &mut waiting).await {
                RequestOutcome::Completed(result) => request.requester.respond(result),
                RequestOutcome::Moved(next) => {
                    self.zk.disconnect();
                    waiting
                        .retain(|request: &BridgeRequest| request.requester.member == next.requester.member);
                    waiting.push_front(next);
                }
            }
            // Events that arrived during the request are sent after its reply.
            self.handle_watch_events();
        }
        self.hub.remove(self.number);
        requests.close();
        while let Ok(request) = requests.try_recv() {
            waiting.push_back(request);
        }
        for request in &waiting {
            request.requester.respond(Err(unknown(self.number)));
        }
    }

    /// The next request; `None` after such a long time without requests that the session must have ended.
    async fn next(&mut self, requests: &mut mpsc::Receiver<BridgeRequest>) -> Option<BridgeRequest> {
        loop {
            tokio::select! {
                request = requests.recv() => return request,
                event = self.zk.listen() => self.on_watch_event(event),
                () = sleep(self.idle) => return None,
            }
        }
    }

    async fn carry_out(
        &mut self,
        request: &BridgeRequest,
        requests: &mut mpsc::Receiver<BridgeRequest>,
        waiting: &mut VecDeque<BridgeRequest>,
    ) -> RequestOutcome {
        let serving = self.serve(request);
        tokio::pin!(serving);
        loop {
            tokio::select! {
                biased;
                result = &mut serving => return RequestOutcome::Completed(result),
                Some(next) = requests.recv() => {
                    if next.requester.member != request.requester.member {
                        return RequestOutcome::Moved(next);
                    }
                    if waiting.len() < WAITING {
                        waiting.push_back(next);
                    }
                }
            }
        }
    }

    async fn serve(&mut self, request: &BridgeRequest) -> BridgeResult {
        let served = timeout(REQUEST_TIMEOUT, self.try_serve(request)).await;
        let late = || ZkError::Lost(format!("no answer within {REQUEST_TIMEOUT:?}"));
        match served.unwrap_or_else(|_| Err(late())) {
            Ok(result) => result,
            Err(ZkError::Ended) => {
                self.end();
                Err(unknown(self.number))
            }
            Err(error) => Err(terms::error_reply(&error)),
        }
    }

    async fn try_serve(&mut self, request: &BridgeRequest) -> Result<BridgeResult, ZkError> {
        use CoordinationRequest as Ask;
        use CoordinationResponse as Response;
        if let Some(read) = ReadRequest::new(&request.body) {
            return match read {
                Ok(read) => self.read(&read, request.requester.member).await,
                Err(refusal) => Ok(Err(refusal)),
            };
        }
        if let Some(writing) = WriteRequest::new(&request.body) {
            return match writing {
                Ok(writing) => self.write(&writing, request.requester.member).await,
                Err(refusal) => Ok(Err(refusal)),
            };
        }
        match &request.body {
            Ask::Heartbeat { seen, .. } => {
                self.outbox.acknowledge(*seen);
                self.event_link = request.requester.event_link();
                self.attach(request.requester.member).await?;
                self.zk.call_one(Op::Ping).await?;
                self.handle_watch_events();
                Ok(Ok(Response::Alive { events: self.outbox.unacknowledged() }))
            }
            Ask::CloseSession { .. } => {
                self.attach(request.requester.member).await?;
                self.zk.call_one(Op::Close).await?;
                self.is_over = true;
                Ok(Ok(Response::SessionClosed))
            }
            Ask::Unwatch { path, .. } => {
                self.watches.remove(path);
                self.attach(request.requester.member).await?;
                // It is not an error if there is no watch.
                self.zk.call_one(Op::RemoveWatches { path: path.clone() }).await?;
                Ok(Ok(Response::Unwatched))
            }
            _ => Ok(refuse(ErrorCode::NotSupported, "the bridge to ZooKeeper does not support this request")),
        }
    }

    async fn write(&mut self, writing: &WriteRequest, member: NodeId) -> Result<BridgeResult, ZkError> {
        self.attach(member).await?;
        match writing.seq {
            Some(seq) => self.marker.write(seq, writing, &mut self.zk).await,
            None => write_unnumbered(writing, &mut self.zk).await,
        }
    }

    /// Reads a node, and sets a watch if requested. Events of the watch are sent after the reply.
    async fn read(&mut self, read: &ReadRequest, member: NodeId) -> Result<BridgeResult, ZkError> {
        if read.watch.is_some() && !self.watches.has_room(&read.path) {
            return Ok(refuse(ErrorCode::TemporarilyUnavailable, "the session has too many watches"));
        }
        self.attach(member).await?;
        let was_persistent = self.watches.is_persistent(&read.path);
        let mut ops: Vec<Op> = self.hub.sync_reads.then_some(Op::Sync).into_iter().collect();
        if read.watch == Some(WatchMode::Persistent) && !was_persistent {
            ops.push(Op::AddWatch { path: read.path.clone() });
        }
        ops.push(read.op(read.watch == Some(WatchMode::Once) && !was_persistent));
        let Reply { outcome, .. } = last(self.zk.call(&ops).await?)?;
        // Events before the reply belong to earlier watches, or to this one if it was set first.
        self.handle_watch_events();
        let exists = !matches!(outcome, Outcome::Refused(_));
        let result = read.to_response(outcome);
        if let (Some(mode), Ok(_)) = (read.watch, &result) {
            self.watches.set(&read.path, read.view, mode, exists);
        }
        Ok(result)
    }

    /// Connects the session to the server of a member. On a new connection, sets its watches again.
    async fn attach(&mut self, member: NodeId) -> Result<(), ZkError> {
        let server = self.hub.servers.get(&member);
        let server = *server.ok_or_else(|| ZkError::Unreachable("there is no such member".to_owned()))?;
        self.handle_watch_events();
        if !self.zk.connect(server).await? {
            return Ok(());
        }
        for lists in self.watches.lists(self.zk.last_zxid()) {
            let reply = self.zk.call_one(Op::SetWatches(lists)).await?;
            if reply.outcome != Outcome::Done {
                self.zk.disconnect();
                return Err(ZkError::Lost(format!(
                    "unexpected result of setting the watches: {:?}",
                    reply.outcome
                )));
            }
        }
        self.handle_watch_events();
        Ok(())
    }

    /// Handles the watch events that were received during calls.
    fn handle_watch_events(&mut self) {
        for event in self.zk.take_watch_events() {
            self.on_watch_event(event);
        }
    }

    /// Sends an event to the client, if it has a watch for it.
    fn on_watch_event(&mut self, event: WatchEvent) {
        let Some(change) = self.watches.fire(&event.path, event.what) else { return };
        if self.outbox.is_full() {
            // The client does not acknowledge events, so it is probably gone. The session ends.
            return self.end();
        }
        let event = self.outbox.add(event.path, change, terms::zxid(self.zk.last_zxid()));
        self.push(event);
    }

    fn push(&self, event: Event) {
        if let Some(link) = &self.event_link {
            link.send(&Message::Events { session: self.number, events: vec![event] });
        }
    }

    /// The session has ended, but not by a request of its client.
    fn end(&mut self) {
        self.is_over = true;
        let zxid = terms::zxid(self.zk.last_zxid());
        let event = self.outbox.add("/".to_owned(), WatchEventType::Expired, zxid);
        self.push(event);
    }
}

/// The last reply, if none of the requests before it (a sync or a watch) was refused.
pub(super) fn last(replies: Vec<Reply>) -> Result<Reply, ZkError> {
    let mut last = Err(ZkError::Lost("no reply".to_owned()));
    for reply in replies {
        if let Ok(Reply { outcome: Outcome::Refused(code), .. }) = last {
            return Err(ZkError::Lost(format!("a sync, or a watch, was refused ({})", code.0)));
        }
        last = Ok(reply);
    }
    last
}
