//! Ports that stay reserved while a node is down.
//!
//! # Ports are reserved
//! The controller binds a free port with `SO_REUSEPORT` and never listens on it. The node binds the same port and listens. So
//! addresses stay the same after restarts, connections to a dead node are refused, and parallel runs cannot take each other's
//! ports.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use socket2::{Domain, Protocol, SockAddr, Socket, Type};

/// A reserved port of 127.0.0.1. It is free again when this is dropped.
///
/// A socket is bound to the port but does not listen, so connections are refused. A program of the same user can bind
/// the port too if it sets `SO_REUSEPORT`. It should also set `SO_REUSEADDR`, because otherwise remaining connections
/// of an earlier incarnation can prevent the bind.
#[derive(Debug)]
pub struct PortReservation {
    /// The address with the reserved port.
    pub addr: SocketAddr,
    _socket: Socket,
}

/// Reserves a free port of 127.0.0.1. No other process can get the same port.
///
/// # Errors
/// Fails if there is no free port or file descriptor.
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

/// Raises the soft limit of open files, as far as that is allowed. The links of 25 nodes need more than the usual 1,024.
pub fn allow_many_files() {
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        let _ = setrlimit(Resource::RLIMIT_NOFILE, soft.max(hard.min(65_536)), hard);
    }
}
