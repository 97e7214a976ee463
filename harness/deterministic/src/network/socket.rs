//! The state of one socket.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use nix::errno::Errno;

use super::options::Options;
use super::stream::Stream;
use crate::Host;
use crate::time::NEVER;

/// The number of a socket. No number is used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketId(pub(super) u64);

/// What `poll` says about a descriptor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Readiness {
    pub is_readable: bool,
    pub is_writable: bool,
    /// Whether nothing more will arrive (`POLLRDHUP`).
    pub has_ended: bool,
    /// Whether the socket has failed permanently (`POLLERR` and `POLLHUP`).
    pub is_broken: bool,
}

#[derive(Debug)]
pub(super) struct Socket {
    pub host: Host,
    /// Whether its family is `AF_INET6`.
    pub is_ipv6: bool,
    /// The address to which it is bound. An accepted socket has only the address of its connection.
    pub bound: Option<SocketAddr>,
    pub options: Options,
    pub role: Role,
    /// The listener that created the socket. Cleared when the handshake completes.
    pub listener: Option<SocketId>,
    /// True until a `connect` call has reported that the handshake succeeded.
    pub is_connecting: bool,
    /// The socket's deadline in the network's timer queue.
    pub timer_ns: u64,
    /// The first sequence number that it has never sent.
    pub unsent: u64,
}

#[derive(Debug)]
pub(super) enum Role {
    /// A TCP socket that neither listens nor connects.
    Idle,
    /// A listener that was shut down. That wakes the threads that wait for a connection.
    Stopped,
    Listener(Listener),
    Stream(Box<Stream>),
    Datagrams(Datagrams),
}

#[derive(Debug)]
pub(super) struct Listener {
    /// The established connections that the program has not accepted yet.
    pub queue: VecDeque<SocketId>,
    pub backlog: usize,
}

/// A UDP socket.
#[derive(Debug, Default)]
pub(super) struct Datagrams {
    /// The address to which it is connected.
    pub peer: Option<SocketAddr>,
    /// Whether `connect` has bound it, so that it is unbound again when it disconnects.
    pub has_implicit_address: bool,
    /// The unread datagrams, with their senders.
    pub queue: VecDeque<(SocketAddr, Vec<u8>)>,
    pub error: Option<Errno>,
    /// Whether the program has shut down reading.
    pub is_closed: bool,
    /// Whether the program has shut down writing.
    pub has_stopped_sending: bool,
}

impl Role {
    /// Returns the Linux TCP state number.
    pub fn tcp_state(&self) -> u8 {
        const ESTABLISHED: u8 = 1;
        const SYN_SENT: u8 = 2;
        const CLOSE: u8 = 7;
        const CLOSE_WAIT: u8 = 8;
        const LISTEN: u8 = 10;
        match self {
            Self::Listener(_) => LISTEN,
            Self::Stream(stream) if stream.is_over() => CLOSE,
            Self::Stream(stream) if !stream.was_established() => SYN_SENT,
            Self::Stream(stream) if stream.readiness().has_ended => CLOSE_WAIT,
            Self::Stream(_) => ESTABLISHED,
            _ => CLOSE,
        }
    }
}

impl Socket {
    pub fn new(host: Host, role: Role) -> Self {
        Self {
            host,
            is_ipv6: false,
            bound: None,
            options: Options::default(),
            role,
            listener: None,
            is_connecting: false,
            timer_ns: NEVER,
            unsent: 0,
        }
    }

    /// The unspecified address of its family, without a port.
    pub fn wildcard(&self) -> SocketAddr {
        if self.is_ipv6 { (Ipv6Addr::UNSPECIFIED, 0).into() } else { (Ipv4Addr::UNSPECIFIED, 0).into() }
    }

    /// Whether it would receive the traffic for `ip` if it were bound to `bound`.
    pub fn covers(&self, bound: IpAddr, ip: IpAddr) -> bool {
        let is_dual_stack = bound.is_ipv6() && !self.options.is_ipv6_only();
        bound == ip || bound.is_unspecified() && (bound.is_ipv4() == ip.is_ipv4() || is_dual_stack)
    }

    pub fn is_udp(&self) -> bool {
        matches!(self.role, Role::Datagrams(_))
    }

    pub fn is_listening(&self) -> bool {
        matches!(self.role, Role::Listener(_))
    }

    pub fn readiness(&self) -> Readiness {
        let none = Readiness::default();
        match &self.role {
            Role::Idle => Readiness { is_writable: true, ..none },
            Role::Stopped => Readiness { has_ended: true, ..none },
            Role::Listener(listener) => Readiness { is_readable: !listener.queue.is_empty(), ..none },
            Role::Stream(stream) => stream.readiness(),
            Role::Datagrams(udp) => {
                let is_readable = !udp.queue.is_empty() || udp.error.is_some();
                Readiness { is_readable, is_writable: true, has_ended: udp.is_closed, ..none }
            }
        }
    }
}
