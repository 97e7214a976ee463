//! The addresses of hosts, and the ports of sockets.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::RangeInclusive;

use nix::errno::Errno;
use nix::libc::{SO_REUSEADDR, SO_REUSEPORT};

use super::socket::{Role, Socket};
use super::{Network, SocketId};
use crate::Host;
use crate::time::SECOND;

/// The ports that a socket gets if it asks for none, as in Linux.
const DYNAMIC_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// The length of `TIME_WAIT` in Linux.
const TIME_WAIT_NS: u64 = 60 * SECOND;

/// An accepted connection that the server has closed first. It keeps the server's address in use.
#[derive(Debug)]
pub(super) struct TimeWait {
    pub host: Host,
    address: SocketAddr,
    /// Whether it had `SO_REUSEADDR`.
    is_reusable: bool,
    end_ns: u64,
}

/// How a host reaches an address.
pub(super) struct Way {
    /// `None` if no host has this address, in which case nothing responds.
    pub host: Option<Host>,
    pub source: IpAddr,
    pub destination: SocketAddr,
}

impl Network {
    /// Gives a host an address. A host with an address has its own ports and its own loopback interface.
    pub fn add_address(&mut self, host: Host, address: Ipv4Addr) {
        self.addresses.entry(host).or_default().push(address);
    }

    /// The host whose network a host uses. One without an address shares the first host's.
    pub fn network_of(&self, host: Host) -> Host {
        if self.addresses.contains_key(&host) { host } else { Host::FIRST }
    }

    /// The first address of a host's network, if it has one.
    pub fn address_of(&self, host: Host) -> Option<Ipv4Addr> {
        self.addresses.get(&self.network_of(host))?.first().copied()
    }

    pub fn bind(&mut self, id: SocketId, wanted: SocketAddr) -> Result<(), Errno> {
        let socket = self.socket(id)?;
        let host = socket.host;
        if socket.bound.is_some() || self.local_address(id)?.port() != 0 {
            return Err(Errno::EINVAL);
        }
        if !wanted.ip().is_unspecified() && !self.is_local(host, wanted.ip()) {
            return Err(Errno::EADDRNOTAVAIL);
        }
        if self.is_in_time_wait(socket, wanted) {
            return Err(Errno::EADDRINUSE);
        }
        let port = if wanted.port() == 0 { self.free_port(host)? } else { wanted.port() };
        let address = SocketAddr::new(wanted.ip(), port);
        self.check_free(id, address)?;
        self.ports.entry((host, port)).or_default().push(id);
        self.socket_mut(id)?.bound = Some(address);
        Ok(())
    }

    fn is_in_time_wait(&self, socket: &Socket, wanted: SocketAddr) -> bool {
        if wanted.port() == 0 || socket.is_udp() || socket.options.is_on(SO_REUSEPORT) {
            return false;
        }
        self.time_waits.values().any(|wait| {
            (wait.host, wait.address.port()) == (socket.host, wanted.port())
                && wait.end_ns > self.now_ns
                && socket.covers(wanted.ip(), wait.address.ip())
                && !(wait.is_reusable && socket.options.is_on(SO_REUSEADDR))
        })
    }

    /// Starts the `TIME_WAIT` of a connection that its server is closing, or cancels it after a reset.
    pub(super) fn update_time_wait(&mut self, id: SocketId) {
        let Some(socket @ Socket { role: Role::Stream(stream), .. }) = self.sockets.get(&id) else { return };
        if stream.is_broken() {
            self.time_waits.remove(&id);
        } else if stream.is_closing_first() && !stream.route.end.is_client {
            let is_reusable = socket.options.is_on(SO_REUSEADDR);
            let end_ns = self.now_ns + TIME_WAIT_NS;
            self.time_waits
                .insert(id, TimeWait { host: socket.host, address: stream.route.local, is_reusable, end_ns });
            while self.time_waits.first_key_value().is_some_and(|(_, oldest)| oldest.end_ns <= self.now_ns) {
                self.time_waits.pop_first();
            }
        }
    }

    /// Binds a socket to any port, unless it has one. Returns its address.
    pub(super) fn ensure_bound(&mut self, id: SocketId) -> Result<SocketAddr, Errno> {
        if self.socket(id)?.bound.is_none() {
            self.bind(id, self.socket(id)?.wildcard())?;
        }
        self.socket(id)?.bound.ok_or(Errno::EINVAL)
    }

    pub(super) fn unbind(&mut self, id: SocketId) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        let Some(address) = socket.bound.take() else { return };
        let key = (socket.host, address.port());
        let holders = self.ports.entry(key).or_default();
        holders.retain(|holder| *holder != id);
        if holders.is_empty() {
            self.ports.remove(&key);
        }
    }

    /// Fails if another socket has the address, and the two may not share it.
    pub(super) fn check_free(&self, id: SocketId, address: SocketAddr) -> Result<(), Errno> {
        let socket = self.socket(id)?;
        for &other_id in self.ports.get(&(socket.host, address.port())).into_iter().flatten() {
            let Ok(other @ Socket { bound: Some(taken), .. }) = self.socket(other_id) else { continue };
            let overlaps = socket.covers(address.ip(), taken.ip()) || other.covers(taken.ip(), address.ip());
            let both_allow = |option| socket.options.is_on(option) && other.options.is_on(option);
            let may_share = both_allow(SO_REUSEPORT) || both_allow(SO_REUSEADDR) && !other.is_listening();
            if other_id != id && overlaps && other.is_udp() == socket.is_udp() && !may_share {
                return Err(Errno::EADDRINUSE);
            }
        }
        Ok(())
    }

    /// The sockets that receive the traffic for an address. Those with exactly this address come first.
    pub(super) fn bound_to(&self, host: Host, address: SocketAddr) -> Vec<(SocketId, &Socket)> {
        let mut found = Vec::new();
        for id in self.ports.get(&(host, address.port())).into_iter().flatten() {
            let Some(socket) = self.sockets.get(id) else { continue };
            if socket.bound.is_some_and(|bound| socket.covers(bound.ip(), address.ip())) {
                found.push((*id, socket));
            }
        }
        found.sort_by_key(|(_, socket)| socket.bound != Some(address));
        found
    }

    /// Finds the way from a socket to an address.
    pub(super) fn way(&self, id: SocketId, mut destination: SocketAddr) -> Result<Way, Errno> {
        let socket = self.socket(id)?;
        if destination.is_ipv4() && socket.options.is_ipv6_only() {
            return Err(Errno::ENETUNREACH);
        }
        let localhost: IpAddr =
            if destination.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() };
        if destination.ip().is_unspecified() {
            destination.set_ip(localhost);
        }
        let ip = destination.ip();
        let chosen = socket.bound.map(|bound| bound.ip()).filter(|bound| !bound.is_unspecified());
        if self.is_local(socket.host, ip) {
            let default = if ip.is_loopback() { localhost } else { ip };
            return Ok(Way { host: Some(socket.host), source: chosen.unwrap_or(default), destination });
        }
        let IpAddr::V4(ip) = ip else { return Err(Errno::ENETUNREACH) };

        // The source is the local address that shares the longest prefix with the destination. There is no
        // default route, so an address outside the hosts' network is immediately unreachable.
        let distance = |own: &Ipv4Addr| own.to_bits() ^ ip.to_bits();
        let nearest = self.addresses.get(&socket.host).into_iter().flatten().copied().min_by_key(distance);
        let nearest = nearest.filter(|own| distance(own) < 1 << 16).ok_or(Errno::ENETUNREACH)?;
        if chosen.is_some_and(|chosen| chosen.is_loopback()) {
            return Err(Errno::EINVAL);
        }
        let host = self.addresses.iter().find(|(_, all)| all.contains(&ip)).map(|(host, _)| *host);
        Ok(Way { host, source: chosen.unwrap_or(nearest.into()), destination })
    }

    fn is_local(&self, host: Host, ip: IpAddr) -> bool {
        ip.is_loopback() || self.addresses.get(&host).is_some_and(|own| own.iter().any(|own| *own == ip))
    }

    /// Ports are given in turn, so a port that was just released is not used again soon.
    fn free_port(&mut self, host: Host) -> Result<u16, Errno> {
        let last = self.last_ports.entry(host).or_insert(*DYNAMIC_PORTS.end());
        for _ in DYNAMIC_PORTS {
            *last = if *last == *DYNAMIC_PORTS.end() { *DYNAMIC_PORTS.start() } else { *last + 1 };
            if !self.ports.contains_key(&(host, *last)) {
                return Ok(*last);
            }
        }
        Err(Errno::EADDRNOTAVAIL)
    }
}
