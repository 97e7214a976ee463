//! Socket options that let the proxy imitate a firewall. None of them requires privileges.

#![expect(unsafe_code, reason = "neither nix nor socket2 wraps TCP_INFO or IP_MINTTL")]

use std::os::fd::AsRawFd;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc;

/// Field offsets in `struct tcp_info` (`linux/tcp.h`), in 32-bit words.
const LAST_DATA_SENT: usize = 11;
const LAST_DATA_RECEIVED: usize = 13;
const SEGMENTS_IN: usize = 35;

/// Sets whether the kernel silently drops all segments that arrive for a socket. Accepted sockets inherit this
/// setting from their listener.
///
/// This works by requiring incoming packets to have a TTL of 255 (RFC 5082), which ordinary packets do not have. A
/// socket filter would be more direct, but recent kernels do not let ordinary users attach one to a TCP socket.
pub(super) fn set_dropping(socket: &impl AsRawFd, is_dropping: bool) {
    let min_ttl: libc::c_int = if is_dropping { 255 } else { 0 };
    // SAFETY: the pointer and length describe `min_ttl`, which the kernel only reads.
    let result = unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            libc::IPPROTO_IP,
            libc::IP_MINTTL,
            (&raw const min_ttl).cast(),
            size_of_val(&min_ttl) as libc::socklen_t,
        )
    };
    // Some sandboxes lack this option. That is not fatal, because a cut still blocks all data.
    if let Err(error) = Errno::result(result) {
        tracing::debug!(%error, "cannot set IP_MINTTL");
    }
}

/// Returns the number of segments that a socket has received, or `None` if the kernel does not count them.
pub(super) fn segments_received(socket: &impl AsRawFd) -> Option<u32> {
    Some(tcp_info(socket)?[SEGMENTS_IN]).filter(|segments| *segments > 0)
}

/// Returns the time since a socket last sent or received data, or zero if it is unknown.
pub(super) fn idle_time(socket: &impl AsRawFd) -> Duration {
    let Some(info) = tcp_info(socket) else { return Duration::ZERO };
    Duration::from_millis(info[LAST_DATA_SENT].min(info[LAST_DATA_RECEIVED]).into())
}

fn tcp_info(socket: &impl AsRawFd) -> Option<[u32; SEGMENTS_IN + 1]> {
    let mut info = [0_u32; SEGMENTS_IN + 1];
    let mut length = size_of_val(&info) as libc::socklen_t;
    // SAFETY: the kernel writes at most `length` bytes, which is the size of `info`, and any bytes are a valid `u32`.
    let result = unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::IPPROTO_TCP,
            libc::TCP_INFO,
            info.as_mut_ptr().cast(),
            &raw mut length,
        )
    };
    (result == 0).then_some(info)
}
