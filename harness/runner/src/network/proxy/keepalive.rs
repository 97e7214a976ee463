//! Lets TCP keepalive detect a cut.
//!
//! A node's keepalive probes reach only the proxy's socket, whose kernel would acknowledge them even during a cut. To
//! prevent that, the proxy makes idle sockets drop all incoming segments during a cut. Busy sockets are exempt: their
//! senders would back off exponentially, which could make the cut last up to twice as long as scheduled.

use std::convert::Infallible;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::network::proxy::close_reason::CloseReason;
use crate::network::proxy::rules::Rules;
use crate::network::proxy::socket::{idle_time, set_dropping};

/// How long a socket must carry no data to be considered idle. This is also the minimum TCP keepalive time.
const IDLE: Duration = Duration::from_secs(1);

/// The proxy's socket for one of a connection's two nodes.
pub(super) struct Endpoint {
    pub stream: TcpStream,
    /// Whether the node at the other end of the connection has lost power. This endpoint's node is not notified.
    is_half_open: AtomicBool,
}

impl Endpoint {
    pub fn new(stream: TcpStream) -> Self {
        Self { stream, is_half_open: AtomicBool::new(false) }
    }

    pub fn is_half_open(&self) -> bool {
        self.is_half_open.load(Relaxed)
    }

    /// Marks the connection half-open and stops sending keepalive probes. The node's replies to them would count as
    /// traffic from the node, and so cause the connection to be reset.
    pub fn leave_half_open(&self) {
        self.is_half_open.store(true, Relaxed);
        self.stop_probing();
    }

    /// Drops the node's segments whenever the link is cut and the socket is idle. Fails when the network is dropped.
    pub async fn follow_cuts(&self, mut rules: Rules) -> Result<Infallible, CloseReason> {
        // The socket may have inherited this setting from its listener.
        set_dropping(&self.stream, false);
        loop {
            rules.wait_until_blocked(true).await?;
            if !self.becomes_idle(&mut rules).await {
                continue;
            }
            set_dropping(&self.stream, true);
            let healed = rules.wait_until_blocked(false).await;
            set_dropping(&self.stream, false);
            healed?;
            self.probe(&mut rules).await;
        }
    }

    /// Waits until the socket has been idle during a cut. Returns false if the cut ends first.
    async fn becomes_idle(&self, rules: &mut Rules) -> bool {
        let mut remaining = IDLE;
        while !remaining.is_zero() {
            if timeout(remaining, rules.wait_until_blocked(false)).await.is_ok() {
                return false;
            }
            remaining = IDLE.saturating_sub(idle_time(&self.stream));
        }
        true
    }

    /// Sends a keepalive probe after a cut, to detect whether the node gave up on the connection while its segments
    /// (including its RST) were being dropped. Otherwise, the proxy would acknowledge the other node's probes forever,
    /// on behalf of a socket that no longer exists.
    async fn probe(&self, rules: &mut Rules) {
        if self.is_half_open() {
            return;
        }
        let _ = SockRef::from(&self.stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(IDLE));
        let _ = timeout(2 * IDLE, rules.wait_until_blocked(true)).await;
        self.stop_probing();
    }

    fn stop_probing(&self) {
        // This cannot fail on an open socket.
        let _ = SockRef::from(&self.stream).set_keepalive(false);
    }
}
