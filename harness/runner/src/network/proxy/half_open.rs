//! Keeps a connection half-open after one of its nodes has lost power.
//!
//! A rebooted machine resets an old connection when any segment arrives for it, even a keepalive probe. The kernel
//! handles probes without waking the proxy, so the proxy polls its socket's segment counter in addition to waiting for
//! data.

use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::network::proxy::socket::segments_received;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The side of a connection that did not lose power.
pub(super) struct Survivor<'a> {
    stream: &'a TcpStream,
    /// How many segments the survivor had sent at the time of the power loss.
    segments: u32,
}

impl<'a> Survivor<'a> {
    /// Returns `None` if the kernel does not count segments.
    pub(super) fn new(stream: &'a TcpStream) -> Option<Self> {
        Some(Self { stream, segments: segments_received(stream)? })
    }

    /// Waits until the survivor sends any segment after the power loss.
    pub(super) async fn wait_for_segment(&self) {
        while segments_received(self.stream) == Some(self.segments) {
            if timeout(POLL_INTERVAL, self.stream.peek(&mut [0])).await.is_ok() {
                return;
            }
        }
    }
}
