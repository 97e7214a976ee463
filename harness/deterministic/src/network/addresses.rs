//! The addresses of hosts, and the ports of sockets.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::RangeInclusive;

use nix::errno::Errno;
use nix::libc::{SO_REUSEADDR, SO_REUSEPORT};

use super::socket::Socket;
use super::{Network, SocketId};
use crate::Host;

/// The ports that a socket gets if it asks for none, as in Linux.
const DYNAMIC_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// How a host reaches an address.
pub(super) struct Way {
    /// `None` if no host has the address, so that nothing answers.
    pub host: Option<Host>,
    pub source: Ipv4Addr,
    pub destination: SocketAddrV4,
}

impl Network {
    /// Gives a host an address. A host with an address has its own ports and its own loopback interface.
    pub fn add_address(&mut self, host: Host, address: Ipv4Addr) {
        self.addresses.entry(host).or_default().push(address);
    }

    pub fn bind(&mut self, id: SocketId, wanted: SocketAddrV4) -> Result<(), Errno> {
        let socket = self.socket(id)?;
        let host = socket.host;
        if socket.bound.is_some() || self.local_address(id)?.port() != 0 {
            return Err(Errno::EINVAL);
        }
        if !wanted.ip().is_unspecified() && !self.is_local(host, *wanted.ip()) {
            return Err(Errno::EADDRNOTAVAIL);
        }
        let port = if wanted.port() == 0 { self.free_port(host)? } else { wanted.port() };
        let address = SocketAddrV4::new(*wanted.ip(), port);
        self.check_free(id, address)?;
        self.ports.entry((host, port)).or_default().push(id);
        self.socket_mut(id)?.bound = Some(address);
        Ok(())
    }

    /// Binds a socket to any port, unless it has one. Returns its address.
    pub(super) fn ensure_bound(&mut self, id: SocketId) -> Result<SocketAddrV4, Errno> {
        if self.socket(id)?.bound.is_none() {
            self.bind(id, SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0))?;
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
    pub(super) fn check_free(&self, id: SocketId, address: SocketAddrV4) -> Result<(), Errno> {
        let socket = self.socket(id)?;
        for (other_id, other) in self.bound_to(socket.host, address) {
            let both_allow = |option| socket.options.is_on(option) && other.options.is_on(option);
            let may_share = both_allow(SO_REUSEPORT) || both_allow(SO_REUSEADDR) && !other.is_listening();
            if other_id != id && other.is_udp() == socket.is_udp() && !may_share {
                return Err(Errno::EADDRINUSE);
            }
        }
        Ok(())
    }

    /// The sockets whose addresses overlap with this one. Those with exactly this address come first.
    pub(super) fn bound_to(&self, host: Host, address: SocketAddrV4) -> Vec<(SocketId, &Socket)> {
        let mut found = Vec::new();
        for id in self.ports.get(&(host, address.port())).into_iter().flatten() {
            let Some(socket) = self.sockets.get(id) else { continue };
            let is_wildcard = socket.bound.is_some_and(|bound| bound.ip().is_unspecified());
            if is_wildcard || address.ip().is_unspecified() || socket.bound == Some(address) {
                found.push((*id, socket));
            }
        }
        found.sort_by_key(|(_, socket)| socket.bound != Some(address));
        found
    }

    /// Finds the way from a socket to an address.
    pub(super) fn way(&self, id: SocketId, mut destination: SocketAddrV4) -> Result<Way, Errno> {
        let socket = self.socket(id)?;
        if destination.ip().is_unspecified() {
            destination.set_ip(Ipv4Addr::LOCALHOST);
        }
        let ip = *destination.ip();
        let chosen = socket.bound.map(|bound| *bound.ip()).filter(|bound| !bound.is_unspecified());
        if self.is_local(socket.host, ip) {
            let default = if ip.is_loopback() { Ipv4Addr::LOCALHOST } else { ip };
            return Ok(Way { host: Some(socket.host), source: chosen.unwrap_or(default), destination });
        }

        // The source is the own address that shares the longest prefix with the destination. There is no default route, so an
        // address outside of the hosts' network is unreachable at once.
        let distance = |own: &Ipv4Addr| own.to_bits() ^ ip.to_bits();
        let nearest = self.addresses.get(&socket.host).into_iter().flatten().copied().min_by_key(distance);
        let nearest = nearest.filter(|own| distance(own) < 1 << 16).ok_or(Errno::ENETUNREACH)?;
        if chosen.is_some_and(|chosen| chosen.is_loopback()) {
            return Err(Errno::EINVAL);
        }
        let host = self.addresses.iter().find(|(_, all)| all.contains(&ip)).map(|(host, _)| *host);
        Ok(Way { host, source: chosen.unwrap_or(nearest), destination })
    }

    fn is_local(&self, host: Host, ip: Ipv4Addr) -> bool {
        ip.is_loopback() || self.addresses.get(&host).is_some_and(|own| own.contains(&ip))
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
