//! An incoming connection from a peer or client.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use ordalia_node::RequestHandle;

use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::Notify;

use super::handles::{PendingRequest, PendingRequests};
use super::lines::{LONGEST_LINE, Lines};
use super::outbox::{Limit, Outbox};
use super::router::Router;
use crate::throttle::Throttle;

/// The limit of unread replies. The connection of a client that exceeds it is closed.
const LIMIT: Limit = Limit { messages: 64 * 1024, bytes: 8 * 1024 * 1024 };

/// How long replies may be sent after the client has closed its sending direction.
const LINGER: Duration = Duration::from_secs(5);

/// The state of a connection.
#[derive(Debug)]
pub(super) struct Connection {
    /// Unique within one incarnation of the host.
    number: u32,
    pub(super) remote: SocketAddr,
    pub(super) outbox: Outbox,
    /// Limits the log lines about invalid input.
    pub(super) warnings: Throttle,
    pub(super) handles: PendingRequests,
    /// The last name of the client. Nearly all connections have only one.
    name: RefCell<Rc<str>>,
    half_closed: Cell<bool>,
    closed: Notify,
}

impl Connection {
    pub(super) fn new(number: u32, remote: SocketAddr, stream: OwnedWriteHalf) -> Self {
        let outbox = Outbox::new(LIMIT);
        outbox.connect(stream);
        Self {
            number,
            remote,
            outbox,
            warnings: Throttle::default(),
            handles: PendingRequests::new(number),
            name: RefCell::new("".into()),
            half_closed: Cell::new(false),
            closed: Notify::new(),
        }
    }

    /// Issues a handle for a request, or returns `None` if too many requests are pending.
    pub(super) fn handle(&self, client: &str, msg_id: u64) -> Option<RequestHandle> {
        self.handles.issue(PendingRequest { client: self.intern(client), msg_id })
    }

    /// Writes the waiting lines, as far as the socket accepts them now.
    pub(super) fn flush(&self) {
        self.outbox.flush();
        if self.half_closed.get() {
            // This may have been the last reply.
            self.outbox.wake();
        }
    }

    /// Closes the connection, even if a write to it blocks.
    pub(super) fn close(&self) {
        self.outbox.disconnect();
        self.closed.notify_one();
    }

    fn intern(&self, client: &str) -> Rc<str> {
        let mut name = self.name.borrow_mut();
        if **name != *client {
            *name = client.into();
        }
        name.clone()
    }

    /// Whether the client has shut down its write half and no requests are pending.
    fn is_over(&self) -> bool {
        self.half_closed.get() && self.handles.all_answered()
    }
}

/// Serves a connection until it ends.
pub(super) async fn serve(stream: TcpStream, remote: SocketAddr, router: Rc<Router>) {
    let (reading, writing) = stream.into_split();
    let connection = router.enter(remote, writing);
    let ended = tokio::select! {
        ended = read(reading, &connection, &router) => ended,
        ended = write(&connection) => ended,
        () = connection.closed.notified() => Ok(()),
    };
    router.leave(connection.number);
    match ended {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            tracing::error!(%remote, %error, "closing a connection because of invalid input");
        }
        ended => tracing::trace!(%remote, ?ended, "connection closed"),
    }
}

async fn read(stream: OwnedReadHalf, connection: &Connection, router: &Router) -> io::Result<()> {
    let mut lines = Lines::new(stream, LONGEST_LINE);
    while let Some(line) = lines.next().await? {
        if !line.trim_ascii().is_empty() {
            router.handle(connection, line);
        }
    }
    // The client may have closed only its sending direction, as `nc` does, and still wait for replies.
    connection.half_closed.set(true);
    connection.outbox.wake();
    tokio::time::sleep(LINGER).await;
    Ok(())
}

/// Writes the lines that the socket did not accept at once, until the connection is over.
async fn write(connection: &Connection) -> io::Result<()> {
    loop {
        connection.outbox.drain().await?;
        if connection.is_over() {
            return Ok(());
        }
    }
}
