//! Tracks whether a node's real port is open. While it refuses connections, so do the proxies that lead to it.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use socket2::{Domain, Socket, Type};
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::lock;
use crate::network::proxy::listener::Listener;

/// A closed port is polled at an interval of (time since it closed) / `INTERVAL_DIVISOR`. Polling backs off because
/// some nodes never listen.
const INTERVAL_DIVISOR: u32 = 100;
const MIN_INTERVAL: Duration = Duration::from_millis(2);
const MAX_INTERVAL: Duration = Duration::from_millis(50);

/// The state that all links to a node share.
#[derive(Debug, Default)]
pub(crate) struct Upstream {
    state: Mutex<State>,
    refreshed: Notify,
}

#[derive(Debug, Default)]
struct State {
    address: Option<SocketAddr>,
    /// The proxy listeners that open and close along with the node's port.
    mirrors: Vec<Arc<Listener>>,
    is_down: bool,
}

impl Upstream {
    /// The node's real address, once it is known.
    pub fn address(&self) -> Option<SocketAddr> {
        lock(&self.state).address
    }

    pub fn set_address(&self, address: SocketAddr) {
        lock(&self.state).address = Some(address);
        self.refresh();
    }

    /// Makes a listener mirror the port, starting at the next [`refresh`](Self::refresh).
    pub fn add_mirror(&self, listener: Arc<Listener>) {
        lock(&self.state).mirrors.push(listener);
    }

    /// Probes the port and updates the mirrors. Call this when the port may have opened or closed.
    pub fn refresh(&self) {
        self.update_mirrors();
        self.refreshed.notify_one();
    }

    /// Probes the port again if it was last seen closed.
    pub fn refresh_if_down(&self) {
        if self.is_down() {
            self.update_mirrors();
        }
    }

    /// Polls the port whenever it is closed. This never returns.
    pub async fn watch(self: Arc<Self>) {
        loop {
            self.refreshed.notified().await;
            let mut since = Instant::now();
            while self.is_down() {
                let interval = (since.elapsed() / INTERVAL_DIVISOR).clamp(MIN_INTERVAL, MAX_INTERVAL);
                match timeout(interval, self.refreshed.notified()).await {
                    // The node may have been restarted, so reset the backoff.
                    Ok(()) => since = Instant::now(),
                    Err(_) => self.update_mirrors(),
                }
            }
        }
    }

    fn is_down(&self) -> bool {
        lock(&self.state).is_down
    }

    fn update_mirrors(&self) {
        let state = &mut *lock(&self.state);
        if state.mirrors.is_empty() {
            return;
        }
        // Only a definite refusal closes the mirrors.
        let is_refused = state.address.is_none_or(|address| {
            probe(address).is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
        });
        state.is_down = is_refused;
        for mirror in &state.mirrors {
            if let Err(error) = mirror.set_upstream_down(is_refused) {
                tracing::warn!(address = %mirror.address(), %error, "cannot listen");
                // Mark the port as down, so that polling continues and retries this.
                state.is_down = true;
            }
        }
    }
}

/// Tests whether a local port is open, without blocking. The node never sees a connection: disabling quick ACKs delays
/// the handshake's final ACK, and closing the socket sends a reset in its place.
fn probe(address: SocketAddr) -> io::Result<()> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM.nonblocking(), None)?;
    socket.set_tcp_quickack(false)?;
    socket.set_linger(Some(Duration::ZERO))?;
    // `connect` returns `EINPROGRESS`, but on loopback the response has already arrived by then.
    let started = socket.connect(&address.into());
    socket.take_error()?.map_or(started, Err)
}
