//! The client side of a session.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use ordalia_node::{ErrorCode, ErrorReply, NodeId, Time};
use ordalia_vocabulary::coordination::{
    CoordinationRequest, CoordinationResponse, Event, SessionNumber, WatchEventType,
};

use super::clock::Clock;
use super::request::{self, PendingRequest};
use super::{CallId, SessionEvent, SessionSettings};
use crate::Message;

/// The maximum number of pending open requests or heartbeats for which late responses are still accepted.
const MAX_REMEMBERED: usize = 16;

/// The state of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Opening,
    Open(SessionNumber),
    Closing(SessionNumber),
    Ended,
}

/// A session with the coordination service. See the [module documentation](super).
#[derive(Debug)]
pub struct Session {
    members: Vec<NodeId>,
    /// The index of the member that gets new requests.
    member_index: usize,
    timeout: Duration,
    clock: Clock,
    state: State,
    last_id: u64,
    last_call: u64,
    last_seq: u64,
    /// When each open request was sent.
    open_requests: BTreeMap<u64, Time>,
    /// When each unacknowledged heartbeat was sent.
    heartbeats: BTreeMap<u64, Time>,
    /// When the last open request or heartbeat was sent.
    last_heartbeat: Time,
    /// When the last acknowledged open request or heartbeat was sent.
    confirmed: Time,
    is_suspended: bool,
    /// The number of the last watch event received.
    last_event: u64,
    pending_requests: BTreeMap<u64, PendingRequest>,
    /// Requests that are not sent yet, in order: writes while another one is outstanding, and all requests before the
    /// session is open.
    unsent: VecDeque<(CallId, CoordinationRequest)>,
    events: VecDeque<SessionEvent>,
    messages: Vec<(NodeId, Message)>,
}

impl Session {
    /// Creates a session between node `me` and the given ensemble members, using one member at a time.
    /// Nothing is sent until the first [`on_tick`](Self::on_tick).
    pub fn new(me: NodeId, ensemble: Vec<NodeId>, settings: &SessionSettings) -> Self {
        Self {
            // Different nodes start with different members.
            member_index: me.index() % ensemble.len().max(1),
            members: ensemble,
            timeout: settings.timeout,
            clock: Clock::default(),
            state: State::Opening,
            last_id: settings.first_request,
            // Makes call numbers unique among sessions.
            last_call: settings.first_request,
            last_seq: 0,
            open_requests: BTreeMap::new(),
            heartbeats: BTreeMap::new(),
            last_heartbeat: Time::ZERO,
            confirmed: Time::ZERO,
            is_suspended: false,
            last_event: 0,
            pending_requests: BTreeMap::new(),
            unsent: VecDeque::new(),
            events: VecDeque::new(),
            messages: Vec::new(),
        }
    }

    /// Returns the session number, or `None` if the session is not open yet or has ended.
    pub fn number(&self) -> Option<SessionNumber> {
        match self.state {
            State::Open(number) | State::Closing(number) => Some(number),
            State::Opening | State::Ended => None,
        }
    }

    /// Returns the number of the last watch event received, if `session` is this session's number.
    pub fn received(&self, session: SessionNumber) -> Option<u64> {
        (self.number() == Some(session)).then_some(self.last_event)
    }

    /// Returns whether the session is open and not suspended, as of the last input. Call
    /// [`on_tick`](Self::on_tick) first.
    pub fn is_live(&self) -> bool {
        matches!(self.state, State::Open(_)) && !self.is_suspended
    }

    /// Returns the time since the last acknowledged heartbeat was sent, according to the node's clock. The
    /// ensemble does not expire the session until this reaches the timeout.
    pub fn silence(&self) -> Duration {
        self.clock.now().since(self.confirmed)
    }

    /// Returns whether the session has ended, after which it only accepts late responses.
    pub fn is_ended(&self) -> bool {
        self.state == State::Ended
    }

    /// Returns the member that new requests are sent to.
    pub fn member(&self) -> Option<NodeId> {
        self.members.get(self.member_index).copied()
    }

    /// Submits a request and returns its ID. The session number and write sequence number are filled in
    /// automatically. Requests that the session manages itself (open, heartbeat, close), and simple API
    /// requests that write or wait, are rejected as malformed. A session that is closing or has ended rejects
    /// every request with a definite error.
    pub fn ask(&mut self, request: CoordinationRequest) -> CallId {
        self.last_call = self.last_call.wrapping_add(1);
        let call = CallId(self.last_call);
        if !request::is_allowed(&request) {
            let text = "this request is not allowed in a session";
            self.complete(call, Err(ErrorReply::new(ErrorCode::MalformedRequest, text)));
        } else if matches!(self.state, State::Closing(_) | State::Ended) {
            self.complete(call, Err(never_sent()));
        } else {
            self.unsent.push_back((call, request));
            self.send_unsent();
        }
        call
    }

    /// Closes the session. It ends when the ensemble confirms the close, or immediately if it was not open
    /// yet.
    pub fn close(&mut self) {
        match self.state {
            State::Opening => self.end(SessionEvent::Closed),
            State::Open(number) => {
                self.state = State::Closing(number);
                self.refuse_unsent();
                self.send(None, CoordinationRequest::CloseSession { session: number });
            }
            State::Closing(_) | State::Ended => {}
        }
    }

    /// Returns whether the session is waiting for the response with this ID. Useful for callers with several
    /// sessions.
    pub fn has_asked(&self, id: u64) -> bool {
        self.open_requests.contains_key(&id)
            || self.heartbeats.contains_key(&id)
            || self.pending_requests.contains_key(&id)
    }

    /// Handles a member's response. Returns true if it belongs to this session.
    pub fn on_response(
        &mut self,
        from: NodeId,
        id: u64,
        result: Result<CoordinationResponse, ErrorReply>,
        now: Time,
    ) -> bool {
        // Every message updates the clock; this matters most after a pause of the process.
        self.update_clock(now);
        if !self.members.contains(&from) {
            return false;
        }
        if let Some(sent) = self.open_requests.get(&id).copied() {
            self.on_open_response(from, sent, result);
        } else if let Some(sent) = self.heartbeats.get(&id).copied() {
            self.on_heartbeat_response(from, id, sent, result);
        } else if self.pending_requests.contains_key(&id) {
            self.on_request_response(from, id, result);
        } else {
            return false;
        }
        true
    }

    /// Handles watch events pushed by a member. Returns true if they belong to this session.
    pub fn on_events(&mut self, from: NodeId, session: SessionNumber, events: Vec<Event>, now: Time) -> bool {
        self.update_clock(now);
        if self.number() != Some(session) || !self.members.contains(&from) {
            return false;
        }
        self.take_events(events);
        true
    }

    /// Updates the time and sends what is due. May be called at any time; call it before you make a request or rely on
    /// the session.
    pub fn on_tick(&mut self, now: Time) {
        self.update_clock(now);
        match self.state {
            State::Opening => self.open_if_due(),
            State::Open(number) => {
                self.heartbeat_if_due(number);
                self.retry();
            }
            State::Closing(_) => self.retry(),
            State::Ended => {}
        }
    }

    /// Returns the time until [`on_tick`](Self::on_tick) is next due, according to the node's clock.
    pub fn until_tick(&self) -> Duration {
        if self.state == State::Ended {
            return self.timeout;
        }
        let now = self.clock.now();
        let mut due = match self.state {
            State::Opening if self.open_requests.is_empty() => now,
            State::Closing(_) => now + self.timeout,
            _ => self.next_heartbeat(),
        };
        for pending in self.pending_requests.values() {
            due = due.min(pending.due);
        }
        if !self.is_suspended && matches!(self.state, State::Open(_)) {
            due = due.min(self.confirmed + self.timeout);
        }
        due.since(now).max(Duration::from_millis(1))
    }

    /// Returns the next event. After each input, call this until it returns `None`.
    pub fn next_event(&mut self) -> Option<SessionEvent> {
        self.events.pop_front()
    }

    /// Takes the messages to send, in order.
    pub fn take_messages(&mut self) -> Vec<(NodeId, Message)> {
        std::mem::take(&mut self.messages)
    }

    fn update_clock(&mut self, now: Time) {
        self.clock.update(now);
        self.suspend_if_over();
    }

    fn suspend_if_over(&mut self) {
        let is_over = self.clock.now().since(self.confirmed) >= self.timeout;
        if is_over && !self.is_suspended && matches!(self.state, State::Open(_)) {
            self.is_suspended = true;
            self.events.push_back(SessionEvent::Suspended);
        }
    }

    fn open_if_due(&mut self) {
        if !self.open_requests.is_empty() {
            if self.clock.now() < self.next_heartbeat() {
                return;
            }
            self.leave_member(self.member_index);
        }
        let timeout_ms = u64::try_from(self.timeout.as_millis()).unwrap_or(u64::MAX);
        let id = self.send_request(CoordinationRequest::OpenSession { timeout_ms });
        self.last_heartbeat = self.clock.now();
        self.open_requests.insert(id, self.last_heartbeat);
        if self.open_requests.len() > MAX_REMEMBERED {
            self.open_requests.pop_first();
        }
    }

    fn on_open_response(
        &mut self,
        from: NodeId,
        sent: Time,
        result: Result<CoordinationResponse, ErrorReply>,
    ) {
        match (result, self.state) {
            (Ok(CoordinationResponse::SessionOpened { session }), State::Opening) => {
                self.state = State::Open(session);
                self.confirmed = sent;
                self.events.push_back(SessionEvent::Opened { session });
                // The response may have taken so long that the session has expired again.
                self.suspend_if_over();
                self.send_unsent();
            }
            // The open request was sent more than once; the second session is closed.
            (Ok(CoordinationResponse::SessionOpened { session }), _) if self.number() != Some(session) => {
                self.send_request(CoordinationRequest::CloseSession { session });
            }
            (Err(_), State::Opening) => self.retry_soon(from),
            _ => {}
        }
    }

    fn heartbeat_if_due(&mut self, number: SessionNumber) {
        if self.clock.now() < self.next_heartbeat() {
            return;
        }
        if !self.heartbeats.is_empty() {
            self.leave_member(self.member_index);
        }
        let id = self.send_request(CoordinationRequest::Heartbeat { session: number, seen: self.last_event });
        self.last_heartbeat = self.clock.now();
        self.heartbeats.insert(id, self.last_heartbeat);
        if self.heartbeats.len() > MAX_REMEMBERED {
            self.heartbeats.pop_first();
        }
    }

    fn on_heartbeat_response(
        &mut self,
        from: NodeId,
        id: u64,
        sent: Time,
        result: Result<CoordinationResponse, ErrorReply>,
    ) {
        match result {
            Ok(CoordinationResponse::Alive { events }) => {
                self.heartbeats = self.heartbeats.split_off(&id.saturating_add(1));
                self.confirm(sent);
                self.take_events(events);
            }
            Err(refusal) if refusal.code == ErrorCode::SessionExpired => self.end(SessionEvent::Expired),
            _ => self.retry_soon(from),
        }
    }

    /// The ensemble confirmed that the session was alive when the heartbeat was sent.
    fn confirm(&mut self, sent: Time) {
        self.confirmed = self.confirmed.max(sent);
        let is_fresh = self.clock.now().since(self.confirmed) < self.timeout;
        if is_fresh && self.is_suspended && matches!(self.state, State::Open(_)) {
            self.is_suspended = false;
            self.events.push_back(SessionEvent::Resumed);
        }
    }

    /// Accepts the events that are next in number. Events after a gap arrive again with the next heartbeat.
    fn take_events(&mut self, events: Vec<Event>) {
        for event in events {
            if event.what == WatchEventType::Expired {
                // Events that did not arrive before the end are lost.
                return self.end(SessionEvent::Expired);
            }
            if event.number == self.last_event.saturating_add(1) && self.state != State::Ended {
                self.last_event = event.number;
                self.events.push_back(SessionEvent::Watch(event));
            }
        }
    }

    /// When the next heartbeat or open request is due.
    fn next_heartbeat(&self) -> Time {
        let is_awaiting_response = self.state == State::Opening || !self.heartbeats.is_empty();
        self.last_heartbeat + self.timeout / if is_awaiting_response { 6 } else { 3 }
    }

    /// This member is unavailable: the next one is tried soon, but not at once.
    fn retry_soon(&mut self, from: NodeId) {
        if self.member() == Some(from) {
            let now = self.clock.now();
            self.last_heartbeat = self.last_heartbeat.min((now + self.timeout / 24) - self.timeout / 6);
        }
    }

    fn on_request_response(
        &mut self,
        from: NodeId,
        id: u64,
        result: Result<CoordinationResponse, ErrorReply>,
    ) {
        match &result {
            Err(refusal) if refusal.code == ErrorCode::SessionExpired => {
                return self.end(SessionEvent::Expired);
            }
            Err(refusal) if !request::is_final(refusal) => return self.on_unavailable(from, id),
            _ => {}
        }
        let Some(pending) = self.pending_requests.remove(&id) else { return };
        match pending.call {
            Some(call) => self.complete(call, result),
            None => return self.end(SessionEvent::Closed),
        }
        self.send_unsent();
    }

    /// Handles an unavailable member by trying the next one after a short delay.
    fn on_unavailable(&mut self, from: NodeId, id: u64) {
        let soon = self.clock.now() + self.timeout / 24;
        if let Some(pending) = self.pending_requests.get_mut(&id)
            && self.members.get(pending.member_index) == Some(&from)
        {
            pending.due = pending.due.min(soon);
        }
    }

    fn retry(&mut self) {
        let now = self.clock.now();
        let due: Vec<u64> = self
            .pending_requests
            .iter()
            .filter(|(_, pending)| pending.due <= now)
            .map(|(id, _)| *id)
            .collect();
        for id in due {
            if let Some(member_index) = self.pending_requests.get(&id).map(|pending| pending.member_index) {
                self.leave_member(member_index);
            }
            let member_index = self.member_index;
            let member = self.member();
            if let (Some(pending), Some(member)) = (self.pending_requests.get_mut(&id), member) {
                pending.member_index = member_index;
                pending.due = now + self.timeout / 6;
                let request = pending.request.clone();
                self.messages.push((member, Message::Ask { id, request }));
            }
        }
    }

    /// Switches to the next member, unless the session has already left the member at this index.
    fn leave_member(&mut self, member_index: usize) {
        if member_index == self.member_index {
            self.member_index = (self.member_index + 1) % self.members.len().max(1);
        }
    }

    /// Sends the requests that are allowed now: one write at a time, in order; all reads.
    fn send_unsent(&mut self) {
        let State::Open(number) = self.state else { return };
        let mut is_writing = self.pending_requests.values().any(|pending| pending.is_write);
        for (call, request) in std::mem::take(&mut self.unsent) {
            let is_write = request::is_write(&request);
            if is_write && is_writing {
                self.unsent.push_back((call, request));
                continue;
            }
            is_writing |= is_write;
            self.last_seq += u64::from(is_write);
            let request = request::with_session(request, number, self.last_seq);
            self.send(Some(call), request);
        }
    }

    fn send(&mut self, call: Option<CallId>, request: CoordinationRequest) {
        let is_write = request::is_write(&request);
        let member_index = self.member_index;
        let due = self.clock.now() + self.timeout / 6;
        let id = self.send_request(request.clone());
        self.pending_requests.insert(id, PendingRequest { call, request, member_index, due, is_write });
    }

    fn send_request(&mut self, request: CoordinationRequest) -> u64 {
        self.last_id = self.last_id.wrapping_add(1);
        if let Some(member) = self.member() {
            self.messages.push((member, Message::Ask { id: self.last_id, request }));
        }
        self.last_id
    }

    fn complete(&mut self, call: CallId, result: Result<CoordinationResponse, ErrorReply>) {
        self.events.push_back(SessionEvent::Completed { call, result });
    }

    fn refuse_unsent(&mut self) {
        for (call, _) in std::mem::take(&mut self.unsent) {
            self.complete(call, Err(never_sent()));
        }
    }

    /// Ends the session. Requests already sent may have been executed, even if their last copy was rejected.
    /// A closing session is treated as closed, even if another response (such as to an earlier heartbeat)
    /// reports its end first.
    fn end(&mut self, last: SessionEvent) {
        let last = match (self.state, last) {
            (State::Ended, _) => return,
            (State::Closing(_), SessionEvent::Expired) => SessionEvent::Closed,
            (_, last) => last,
        };
        self.state = State::Ended;
        self.is_suspended = false;
        for pending in std::mem::take(&mut self.pending_requests).into_values() {
            let Some(call) = pending.call else { continue };
            let code = if pending.is_write { ErrorCode::Timeout } else { ErrorCode::SessionExpired };
            let text = "the session ended before there was an answer";
            self.complete(call, Err(ErrorReply::new(code, text)));
        }
        self.refuse_unsent();
        self.heartbeats.clear();
        self.events.push_back(last);
    }
}

fn never_sent() -> ErrorReply {
    ErrorReply::new(ErrorCode::SessionExpired, "the session ended before this was sent")
}
