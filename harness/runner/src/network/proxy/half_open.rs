//! Keeps a connection half-open after one of its nodes has lost power.
//!
//! A rebooted machine resets an old connection when any segment arrives for it. That includes keepalive
//! probes, which the kernel handles without waking the proxy, so the proxy watches its socket's segment
//! counter instead of the data.

#![expect(unsafe_code, reason = "neither nix nor socket2 wraps TCP_INFO")]

use std::os::fd::AsRawFd;
use std::time::Duration;

use nix::libc;
use tokio::net::TcpStream;
use tokio::time::timeout;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The position of `tcpi_segs_in` in `struct tcp_info` of `linux/tcp.h`, in 32-bit words.
const SEGMENTS_IN: usize = 35;

/// The surviving side of a connection.
pub(super) struct Survivor<'a> {
    stream: &'a TcpStream,
    /// The number of segments that it had sent until the power loss.
    segments: u32,
}

impl<'a> Survivor<'a> {
    /// Returns `None` if the kernel does not count segments.
    pub(super) fn new(stream: &'a TcpStream) -> Option<Self> {
        Some(Self { stream, segments: segments_received(stream)? })
    }

    /// Waits until the survivor has sent anything since the power loss.
    pub(super) async fn wait_for_segment(&self) {
        while segments_received(self.stream) == Some(self.segments) {
            if timeout(POLL_INTERVAL, self.stream.peek(&mut [0])).await.is_ok() {
                return;
            }
        }
    }
}

fn segments_received(stream: &TcpStream) -> Option<u32> {
    let mut info = [0_u32; SEGMENTS_IN + 1];
    let mut length = size_of_val(&info) as libc::socklen_t;
    // SAFETY: the kernel writes at most `length` bytes, which is the size of `info`, and any bytes are a valid `u32`.
    let result = unsafe {
        libc::getsockopt(
            stream.as_raw_fd(),
            libc::IPPROTO_TCP,
            libc::TCP_INFO,
            info.as_mut_ptr().cast(),
            &raw mut length,
        )
    };
    (result == 0 && info[SEGMENTS_IN] > 0).then_some(info[SEGMENTS_IN])
}
