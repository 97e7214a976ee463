//! Ports for programs that bind without `SO_REUSEPORT` and therefore cannot share a
//! [reserved](crate::placement::reserve_port) port.
//!
//! Such a program gets a block of ports below the dynamic range, locked against other runs by an abstract socket. A
//! program with fixed ports is assigned a dedicated address instead: 127.HIGH.LOW.1, derived from a reserved port
//! number.

use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::Range;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use socket2::{Domain, Socket, Type};

/// The range from which blocks are allocated. It is below Linux's dynamic port range, so an outgoing connection cannot
/// take a node's port while the node is down.
const PORTS: Range<u16> = 12_000..32_000;

/// A block of consecutive free ports. No other run on this machine uses them until the block is dropped.
#[derive(Debug)]
pub struct PortBlock {
    /// The lowest port.
    pub first: u16,
    /// An abstract socket that serves as a lock: its name can be bound only once, and is released when the process
    /// exits.
    _lock: UnixDatagram,
}

impl PortBlock {
    /// The number of ports.
    pub const LENGTH: u16 = 4;

    /// Finds and locks a block.
    ///
    /// # Errors
    /// Fails if no block of ports is free.
    pub fn reserve() -> io::Result<Self> {
        PORTS
            .step_by(Self::LENGTH.into())
            .find_map(|first| Self::lock(first).ok())
            .ok_or(io::ErrorKind::AddrInUse.into())
    }

    fn lock(first: u16) -> io::Result<Self> {
        let lock =
            UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(format!("ordalia-ports-{first}"))?)?;
        for port in first..first + Self::LENGTH {
            // Check that the port is free. Do not set `SO_REUSEADDR`, because the program might not either, and its
            // bind would then fail on a port with lingering connections from an earlier run.
            let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
            socket.bind(&SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, port).into())?;
        }
        Ok(Self { first, _lock: lock })
    }
}
