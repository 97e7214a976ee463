//! Ports that stay reserved while a node is down.
//!
//! The controller binds a free port with `SO_REUSEPORT` but never listens on it. The node binds the same port and
//! listens. As a result, addresses are stable across restarts, connections to a dead node are refused, and parallel
//! runs cannot take each other's ports.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use socket2::{Domain, Protocol, SockAddr, Socket, Type};

/// A reserved port on 127.0.0.1, which is released when this value is dropped.
///
/// A socket is bound to the port but does not listen, so connections are refused. A program running as the
/// same user can also bind the port if it sets `SO_REUSEPORT`. It should set `SO_REUSEADDR` as well, because
/// lingering connections from an earlier incarnation can otherwise make the bind fail.
#[derive(Debug)]
pub struct PortReservation {
    /// The address with the reserved port.
    pub addr: SocketAddr,
    _socket: Socket,
}

/// Reserves a free port on 127.0.0.1, so that it cannot be assigned to another process.
///
/// # Errors
/// Fails if no port or file descriptor is available.
pub fn reserve_port() -> io::Result<PortReservation> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP))?;
    socket.set_reuse_port(true)?;
    socket.bind(&SockAddr::from(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))))?;
    let addr = socket
        .local_addr()?
        .as_socket()
        .ok_or_else(|| io::Error::other("the reserved port has no address"))?;
    Ok(PortReservation { addr, _socket: socket })
}

/// Raises the soft limit on open files to the hard limit, up to 65,536. The network links in a 25-node cluster need
/// more than the usual 1,024 descriptors.
pub fn allow_many_files() {
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        let _ = setrlimit(Resource::RLIMIT_NOFILE, soft.max(hard.min(65_536)), hard);
    }
}
