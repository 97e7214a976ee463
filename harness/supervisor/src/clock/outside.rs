//! Notices when a process on the clock connects to a server that is not on it.
//!
//! Such a server may be a node that a container engine or a service manager has started, or a store that the nodes share.
//! Datagrams do not count, because they mostly carry name lookups, logs and metrics.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;

use nix::libc;
use nix::sys::socket::{SockType, UnixAddr, getpeername, getsockopt, sockopt};

use super::layout::BILLION;
use super::timeline::real_ns;
use crate::caller::Caller;
use crate::untraced::copy_descriptor;

/// The first two bytes of the addresses in a test's network namespaces.
pub const TEST_NETWORK: [u8; 2] = [10, 77];

/// The state of a listening socket in `/proc/net/tcp`.
const LISTENING: &str = "0A";

/// The C library asks these services for the names of hosts and users. They have no say in time.
const NAME_SERVER_PORT: u16 = 53;
const NAME_SERVICE_DIRECTORIES: [&str; 5] = ["systemd", "nscd", "sss", "dbus", "avahi-daemon"];

/// The listening sockets of the processes on a clock.
#[derive(Debug, Default)]
pub(super) struct Listeners {
    inodes: HashSet<u64>,
    processes: HashSet<i32>,
    /// The real time of the next look at each address. Reading the kernel's table takes milliseconds.
    next_looks_ns: HashMap<SocketAddr, i64>,
}

/// A call of `connect`.
pub(super) struct Connect {
    pub caller: Caller,
    pub pid: i32,
    pub descriptor: i32,
    /// The address of the `sockaddr`.
    pub address: u64,
}

impl Listeners {
    /// A thread of the process `pid` is about to listen on this descriptor.
    pub fn note_listen(&mut self, caller: Caller, pid: i32, descriptor: i32) {
        self.inodes.extend(fs::metadata(caller.link(descriptor)).map(|socket| socket.ino()));
        self.processes.insert(pid);
    }

    /// Whether a call is about to connect to another machine, or to a TCP port on which only other processes listen.
    pub fn is_outside(&mut self, call: &Connect) -> bool {
        let Some(server) = call.internet_address().filter(may_be_outside) else { return false };
        let next_look_ns = self.next_looks_ns.entry(server).or_default();
        if real_ns() < *next_look_ns || call.stream().is_none() {
            return false;
        }
        // Only an address of this machine can be bound.
        if !server.ip().is_loopback() && UdpSocket::bind((server.ip(), 0)).is_err() {
            return true;
        }
        let tables = ["net/tcp", "net/tcp6"]
            .map(|name| fs::read_to_string(call.caller.entry(name)).unwrap_or_default());
        let inodes = Vec::from_iter(tables.iter().flat_map(|table| listeners(table, server.port())));
        *next_look_ns = if inodes.is_empty() { real_ns() + BILLION } else { i64::MAX };
        !inodes.is_empty() && !inodes.iter().any(|inode| self.inodes.contains(inode))
    }

    /// Whether a call has connected to a Unix socket on which another process listens.
    pub fn has_outside_peer(&self, call: &Connect) -> bool {
        let Some(socket) = call.stream() else { return false };
        let peer = getpeername::<UnixAddr>(socket.as_raw_fd()).ok();
        let mut parts = peer.iter().filter_map(UnixAddr::path).flatten();
        !parts.any(|part| NAME_SERVICE_DIRECTORIES.iter().any(|name| part == *name))
            && getsockopt(&socket, sockopt::PeerCredentials)
                .is_ok_and(|listener| !self.processes.contains(&listener.pid()))
    }
}

impl Connect {
    pub fn is_to_unix_socket(&self) -> bool {
        self.family() == Some(libc::AF_UNIX)
    }

    fn family(&self) -> Option<i32> {
        self.bytes(0).map(|family| u16::from_ne_bytes(family).into())
    }

    fn internet_address(&self) -> Option<SocketAddr> {
        let host = match self.family()? {
            libc::AF_INET => IpAddr::from(self.bytes::<4>(4)?),
            libc::AF_INET6 => IpAddr::from(self.bytes::<16>(8)?).to_canonical(),
            _ => return None,
        };
        Some(SocketAddr::new(host, u16::from_be_bytes(self.bytes(2)?)))
    }

    fn bytes<const N: usize>(&self, offset: u64) -> Option<[u8; N]> {
        self.caller.memory().read(self.address.checked_add(offset)?, N).ok()?.try_into().ok()
    }

    /// A copy of the socket, unless it is for datagrams.
    fn stream(&self) -> Option<OwnedFd> {
        let socket = copy_descriptor(self.pid, self.descriptor).ok()?;
        (getsockopt(&socket, sockopt::SockType).ok()? != SockType::Datagram).then_some(socket)
    }
}

fn may_be_outside(server: &SocketAddr) -> bool {
    let is_node = matches!(server.ip(), IpAddr::V4(host) if host.octets().starts_with(&TEST_NETWORK));
    !is_node && server.port() != NAME_SERVER_PORT
}

/// The inodes of the sockets in a table that listen on a port.
fn listeners(table: &str, port: u16) -> impl Iterator<Item = u64> {
    let suffix = format!(":{port:04X}");
    table.lines().filter_map(move |line| match Vec::from_iter(line.split_whitespace())[..] {
        [_, local, _, LISTENING, _, _, _, _, _, inode, ..] if local.ends_with(&suffix) => inode.parse().ok(),
        _ => None,
    })
}
