//! A host for conformance tests, which runs in virtual time with an in-memory disk and no network.
//!
//! It uses the real host's node loop, inbox, timers, storage and handles; only the sockets, file system and
//! clock are replaced. The test controls when the node loop runs.

mod memory;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use memory::{Image, MemoryDisk};
use ordalia_node::process::{Payload, program};
use ordalia_node::{
    Body, ErrorReply, HttpCallError, Node, NodeConfig, NodeEvent, NodeId, RecoveredState, RequestHandle,
    Status, Time,
};

use crate::HostError;
use crate::clock::Clock;
use crate::driver::{Inbound, NodeLoop, Outbound};
use crate::inbox::Inbox;
use crate::network::handles::{PendingRequest, PendingRequests};
use crate::storage::Storage;

/// The maximum number of waiting inputs.
const INBOX: usize = 1024;

/// An event emitted by a test host.
#[derive(Clone, Debug)]
pub enum Event<N: Node> {
    /// A message was sent.
    Sent {
        /// The peer that the message was sent to.
        to: NodeId,
        /// The message as the node wrote it.
        message: N::Message,
    },
    /// The reply to a request was sent.
    Replied {
        /// The number of the [request](TestHost::request).
        request_id: u64,
        /// The response body or error.
        result: Result<Body, ErrorReply>,
    },
    /// The node added an event to the history.
    NodeEvent(NodeEvent),
    /// The node sent an HTTP call.
    HttpCall {
        /// The ID that the node assigned to the call.
        call: u64,
        /// The URL that the node called.
        url: String,
    },
    /// A write became durable. Contains the state that would be recovered after a crash.
    Durable(RecoveredState<N::Record>),
}

/// An event before its handle or its disk image is resolved.
#[derive(Debug)]
enum RawEvent {
    Outbound(Outbound),
    Durable(Image),
}

type Journal = Arc<Mutex<Vec<RawEvent>>>;
type Outlet = Box<dyn FnMut(Vec<Outbound>) -> Result<(), HostError>>;

/// A host without sockets.
pub struct TestHost<N: Node> {
    config: NodeConfig,
    clock: Clock,
    disk: MemoryDisk,
    journal: Journal,
    /// The running process, if there is one, with its inbox and its handles.
    process: Option<(NodeLoop<MemoryDisk, Outlet>, Inbox, PendingRequests)>,
    incarnations: u32,
    durable: Image,
    events: Vec<Event<N>>,
    status: Option<Status>,
}

impl<N: Node> TestHost<N> {
    /// Creates a host with an empty disk, without starting its process.
    pub fn new(config: NodeConfig) -> Self {
        let journal = Journal::default();
        let disk = MemoryDisk::new(Arc::clone(&journal));
        Self {
            config,
            clock: Clock::manual(),
            disk,
            journal,
            process: None,
            incarnations: 0,
            durable: Image::default(),
            events: Vec::new(),
            status: None,
        }
    }

    /// Starts the process.
    ///
    /// # Errors
    /// Fails if the storage is damaged, if the disk failed, or if the node returned an error or panicked.
    pub fn start(&mut self) -> Result<(), NodeFailure> {
        self.disk.open();
        self.durable = self.disk.image();
        let journal = Arc::clone(&self.journal);
        let outlet: Outlet = Box::new(move |batch| {
            lock(&journal).extend(batch.into_iter().map(RawEvent::Outbound));
            Ok(())
        });
        self.incarnations += 1;
        let handles = PendingRequests::new(self.incarnations);
        let disk = self.disk.clone();
        let clock = self.clock.clone();
        let seed = u64::from(self.incarnations);
        let started = guarded(|| NodeLoop::start(program::<N>(), &self.config, seed, disk, clock, outlet));
        self.read_journal(&handles, started.is_ok());
        let process = started.inspect_err(|_| self.disk.crash())?;
        self.process = Some((process, Inbox::new(INBOX), handles));
        self.end_if_failed();
        Ok(())
    }

    /// Returns whether the process is running.
    pub fn is_up(&self) -> bool {
        self.process.is_some()
    }

    /// Moves the node's clock forward.
    pub fn advance_clock(&self, span: Duration) {
        self.clock.advance(span);
    }

    /// Returns the current time on the node's clock.
    pub fn now(&self) -> Time {
        self.clock.now()
    }

    /// Returns the next timer's deadline.
    pub fn next_deadline(&self) -> Option<Time> {
        self.process.as_ref()?.0.next_deadline()
    }

    /// Adds a client request to the inbox. [`Event::Replied`] echoes its `request_id`.
    pub fn request(&self, request_id: u64, request: Body) -> Option<RequestHandle> {
        let (_, inbox, handles) = self.process.as_ref()?;
        let handle = handles.issue(PendingRequest { client: "test".into(), msg_id: request_id })?;
        inbox.push(Inbound::Request { handle, request }).then_some(handle)
    }

    /// Adds a peer's message to the inbox.
    pub fn deliver(&self, from: NodeId, message: N::Message) {
        if let Some((_, inbox, _)) = &self.process {
            // As in a host, the message is lost if the inbox is full.
            let _ = inbox.push(Inbound::Message { from, message: Payload::new(message) });
        }
    }

    /// Adds the outcome of an HTTP call to the inbox.
    pub fn http_reply(&self, call: u64, outcome: Result<u16, HttpCallError>) {
        if let Some((_, inbox, _)) = &self.process {
            inbox.push_own(Inbound::HttpReply { call, outcome });
        }
    }

    /// Processes all pending inputs as one batch.
    pub fn batch(&mut self) {
        let Some((mut driver, inbox, handles)) = self.process.take() else { return };
        let outcome = guarded(|| driver.batch(&inbox));
        self.read_journal(&handles, outcome.is_ok());
        match outcome {
            Ok(()) => {
                self.process = Some((driver, inbox, handles));
                self.end_if_failed();
            }
            Err(_) => self.disk.crash(),
        }
    }

    /// Returns the node's status if it is running. This processes a batch, so the inbox must be empty.
    pub fn status(&mut self) -> Option<Status> {
        let (_, inbox, handles) = self.process.as_ref()?;
        let handle = handles.issue(PendingRequest { client: "test".into(), msg_id: u64::MAX })?;
        self.status = None;
        inbox.push(Inbound::Status { handle }).then_some(())?;
        self.batch();
        self.status.take()
    }

    /// Kills the process.
    pub fn kill(&mut self) {
        if self.process.take().is_some() {
            self.disk.crash();
        }
    }

    /// Interrupts the next write at the crash point selected by `number`, and kills the process. If `number`
    /// is out of range, the process is killed after the write.
    pub fn fail_next_write(&mut self, number: u32) {
        self.disk.fail_next_write(number);
    }

    /// Flips a bit in the first half of the log, or of the snapshot if the log is empty; false if nothing is stored.
    pub fn damage(&mut self) -> bool {
        self.disk.damage()
    }

    /// Removes and returns the events so far.
    pub fn events(&mut self) -> Vec<Event<N>> {
        std::mem::take(&mut self.events)
    }

    /// Kills the process if the planned failure of the disk is over.
    fn end_if_failed(&mut self) {
        if self.disk.failure_is_over() {
            self.kill();
        }
    }

    /// Converts the journal to events. Consecutive syncs count as one write. In a batch that failed, a write counts
    /// only if it changed the state that a restart would find.
    fn read_journal(&mut self, handles: &PendingRequests, succeeded: bool) {
        let journal = std::mem::take(&mut *lock(&self.journal));
        let mut written = None;
        for raw in journal {
            match raw {
                RawEvent::Durable(image) => written = Some(image),
                RawEvent::Outbound(outbound) => {
                    self.note_durable(written.take(), succeeded);
                    self.note_left(outbound, handles);
                }
            }
        }
        self.note_durable(written, succeeded);
    }

    fn note_left(&mut self, outbound: Outbound, handles: &PendingRequests) {
        // As in the router, which first looks for the connection of a handle.
        let redeem = |handle| {
            if PendingRequests::connection_of(handle) == self.incarnations {
                handles.redeem(handle)
            } else {
                None
            }
        };
        match outbound {
            Outbound::Send { to, message } => self.events.push(Event::Sent { to, message: message.take() }),
            Outbound::Reply { handle, result } => {
                let request = redeem(handle);
                self.events
                    .extend(request.map(|request| Event::Replied { request_id: request.msg_id, result }));
            }
            Outbound::NodeEvent(event) => self.events.push(Event::NodeEvent(event)),
            Outbound::HttpCall { call, url, .. } => self.events.push(Event::HttpCall { call, url }),
            Outbound::Status { handle, status, .. } => self.status = redeem(handle).map(|_| status),
        }
    }

    fn note_durable(&mut self, written: Option<Image>, succeeded: bool) {
        let Some(image) = written else { return };
        let before = self.recovered(&self.durable);
        let after = self.recovered(&image);
        if succeeded || format!("{before:?}") != format!("{after:?}") {
            self.events.extend(after.map(Event::Durable));
        }
        self.durable = image;
    }

    fn recovered(&self, image: &Image) -> Option<RecoveredState<N::Record>> {
        let disk = MemoryDisk::with_files(image.clone());
        Storage::open(disk, |json| serde_json::from_str(json)).ok().map(|(_, recovered)| recovered)
    }
}

/// Calls the driver. As in a host, a panic ends the process.
fn guarded<T>(call: impl FnOnce() -> Result<T, HostError>) -> Result<T, NodeFailure> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(outcome) => outcome.map_err(NodeFailure::Host),
        Err(_) => Err(NodeFailure::Panicked),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Why a node under test failed to start or to process its input.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NodeFailure {
    /// The host returned an error.
    #[error("{0}")]
    Host(#[source] HostError),
    /// The node panicked.
    #[error("it panicked")]
    Panicked,
}
