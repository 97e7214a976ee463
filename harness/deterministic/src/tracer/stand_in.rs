//! A real descriptor that stands in for an emulated one.
//!
//! A guest can duplicate, inherit, send, poll and close its sockets and timers. The kernel does all that for a Unix socket, so
//! each emulated descriptor is one. No data passes through it. The engine holds the other end, the *twin*, and uses it to make the
//! stand-in exactly as ready as the emulated descriptor is:
//!
//! | to make it | the engine |
//! |---|---|
//! | readable | sends it a byte, and a further one for each new input, which is a new edge for `epoll` |
//! | not writable | fills its send buffer |
//! | ended | shuts down the twin |
//! | broken | closes the twin, which always has an unread byte, so that the kernel reports an error |

use std::io;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{
    self, AddressFamily, Backlog, MsgFlags, Shutdown, SockFlag, SockType, UnixAddr, sockopt,
};

use crate::network::Readiness;

/// A Unix socket is writable while at most a quarter of its buffer is used. The kernel doubles the size that is asked for.
const SEND_BUFFER_BYTES: usize = 8192;
const FILLER_BYTES: usize = 5000;

const NOW: MsgFlags = MsgFlags::MSG_DONTWAIT.union(MsgFlags::MSG_NOSIGNAL);

/// The socket to which each new stand-in is connected.
#[derive(Debug)]
pub(super) struct Exchange {
    listener: std::os::unix::net::UnixListener,
    address: UnixAddr,
}

impl Exchange {
    pub fn new() -> io::Result<Self> {
        let listener = socket::socket(AddressFamily::Unix, SockType::Stream, SockFlag::SOCK_CLOEXEC, None)?;
        let address = UnixAddr::new_abstract(b"ordalia-engine")?;
        socket::bind(listener.as_raw_fd(), &address)?;
        socket::listen(&listener, Backlog::new(1)?)?;
        Ok(Self { listener: listener.into(), address })
    }

    /// Turns a guest's new Unix socket into a stand-in, which is initially writable but not readable.
    pub fn connect(&self, guest_end: &OwnedFd) -> io::Result<StandIn> {
        socket::connect(guest_end.as_raw_fd(), &self.address)?;
        let (twin, _) = self.listener.accept()?;
        socket::setsockopt(guest_end, sockopt::SndBuf, &SEND_BUFFER_BYTES)?;
        socket::send(guest_end.as_raw_fd(), &[0], NOW)?;
        Ok(StandIn {
            twin: Some(twin.into()),
            tokens: 0,
            shown: Readiness { is_writable: true, ..Readiness::default() },
        })
    }
}

#[derive(Debug)]
pub(super) struct StandIn {
    /// `None` once it is broken.
    pub twin: Option<OwnedFd>,
    shown: Readiness,
    /// The bytes that make it readable.
    tokens: usize,
}

impl StandIn {
    /// Whether a poll would report nothing but room to write.
    pub fn is_idle(&self) -> bool {
        self.twin.is_some() && self.tokens == 0 && !self.shown.has_ended
    }

    /// Sends a short message to the guest's end. Only a seccomp listener carries data.
    pub fn send(&self, message: &[u8]) -> Result<usize, Errno> {
        socket::send(self.twin.as_ref().ok_or(Errno::EPIPE)?.as_raw_fd(), message, NOW)
    }

    /// Reads what was written to the guest's end.
    pub fn receive(&self, buffer: &mut [u8]) -> Result<usize, Errno> {
        socket::recv(self.twin.as_ref().ok_or(Errno::EPIPE)?.as_raw_fd(), buffer, NOW)
    }

    /// Changes the readiness. Without the guest's end it can only become more ready. That suffices, because only a call of
    /// the guest makes a descriptor less ready.
    pub fn show(
        &mut self,
        wanted: Readiness,
        guest_end: Option<&OwnedFd>,
        has_new_input: bool,
    ) -> Result<(), Errno> {
        if wanted.is_broken {
            self.twin = None;
        }
        let Some(twin) = self.twin.as_ref().map(AsRawFd::as_raw_fd) else { return Ok(()) };
        let guest_end = guest_end.map(AsRawFd::as_raw_fd);

        if wanted.is_readable && (has_new_input || self.tokens == 0) {
            // This fails if the guest has enough bytes already, or has closed its end.
            self.tokens += socket::send(twin, &[0], NOW).unwrap_or(0);
        }
        // At most one byte stays, so that there is room for the edges of later input.
        let spare = self.tokens.saturating_sub(wanted.is_readable.into());
        if spare > 0
            && let Some(guest_end) = guest_end
        {
            self.tokens -= socket::recv(guest_end, &mut vec![0; spare], NOW).unwrap_or(spare);
        }

        // The twin's queue has the single byte, or that byte, the filler and another single byte.
        if wanted.is_writable && !self.shown.is_writable {
            socket::recv(twin, &mut [0; 1 + FILLER_BYTES], NOW)?;
            self.shown.is_writable = true;
        } else if !wanted.is_writable
            && self.shown.is_writable
            && let Some(guest_end) = guest_end
        {
            socket::send(guest_end, &[0; FILLER_BYTES], NOW)?;
            socket::send(guest_end, &[0], NOW)?;
            self.shown.is_writable = false;
        }

        if wanted.has_ended && !self.shown.has_ended {
            socket::shutdown(twin, Shutdown::Write)?;
            self.shown.has_ended = true;
        }
        Ok(())
    }
}
