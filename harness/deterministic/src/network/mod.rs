//! TCP and UDP between hosts, in virtual time and without I/O.
//!
//! The kernel's TCP cannot be used, not even on the loopback interface: it retransmits and delays acknowledgements by real timers.
//! So all sockets of the families `AF_INET` and `AF_INET6` exist only here. Faults act on single packets, as they do between network namespaces.
//!
//! As in those namespaces, `::1` is the only IPv6 address. All addresses here are canonical: an IPv4-mapped one is an IPv4 address.
//!
//! The methods follow the system calls of the same names, and never block: they fail with `EAGAIN` instead.

mod addresses;
mod options;
mod packet;
mod relay;
mod socket;
mod stream;
mod table;
mod tcp;
#[cfg(test)]
mod tests;
mod udp;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};

use nix::errno::Errno;
use nix::libc::{self, SOL_SOCKET};
use ordalia_nemesis::{CutMode, LinkState};
use ordalia_store::record::Transfer;

use self::addresses::TimeWait;
use self::options::OptionName;
use self::packet::{End, Packet, Payload};
use self::socket::{Datagrams, Role, Socket};
pub(crate) use self::socket::{Readiness, SocketId};
use self::wire::Wire;
use crate::time::NEVER;
use crate::{Host, LinkCounts, Relay};

/// The size of `struct tcp_info`.
const TCP_INFO_BYTES: usize = 232;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Tcp,
    Udp,
}

/// The data that a read returned.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ReceivedData {
    /// A datagram is whole, even if it is longer than the limit of the read.
    pub bytes: Vec<u8>,
    /// The sender of a datagram.
    pub sender: Option<SocketAddr>,
}

/// All sockets of all hosts.
#[derive(Debug, Default)]
pub(crate) struct Network {
    now_ns: u64,
    addresses: BTreeMap<Host, Vec<Ipv4Addr>>,
    relays: BTreeMap<SocketAddr, Relay>,
    sockets: BTreeMap<SocketId, Socket>,
    /// The sockets that are bound to each port of each host.
    ports: BTreeMap<(Host, u16), Vec<SocketId>>,
    last_ports: BTreeMap<Host, u16>,
    connections: BTreeMap<End, SocketId>,
    time_waits: BTreeMap<SocketId, TimeWait>,
    /// The last number that a socket or a connection was given.
    last_number: u64,
    timers: BTreeSet<(u64, SocketId)>,
    wire: Wire,
    /// The sockets whose readiness may have changed, and whether each has got new input.
    changes: BTreeMap<SocketId, bool>,
}

impl Network {
    pub fn new(seed: u64) -> Self {
        Self { wire: Wire::new(seed), ..Self::default() }
    }

    /// Sets the time, delivers the packets that have arrived, and lets timers expire.
    pub fn advance(&mut self, now_ns: u64) {
        self.now_ns = now_ns;
        loop {
            if let Some(packet) = self.wire.take_arrived(now_ns) {
                self.deliver(&packet);
            } else if let Some(&(_, id)) = self.timers.first().filter(|(due_ns, _)| *due_ns <= now_ns) {
                self.timers.pop_first();
                if let Ok(Socket { role: Role::Stream(stream), .. }) = self.socket_mut(id) {
                    stream.expire(now_ns);
                }
                self.note_change(id, false);
                self.flush(id);
            } else {
                return;
            }
        }
    }

    /// Returns the next time at which [`advance`](Self::advance) has work to do.
    pub fn next_time_ns(&self) -> u64 {
        let timer_ns = self.timers.first().map_or(NEVER, |(due_ns, _)| *due_ns);
        timer_ns.min(self.wire.next_time_ns())
    }

    /// Drains the set of sockets changed by packets or timers, noting whether each received new input.
    pub fn take_changes(&mut self) -> BTreeMap<SocketId, bool> {
        std::mem::take(&mut self.changes)
    }

    pub fn take_transmissions(&mut self) -> Vec<Transfer> {
        std::mem::take(&mut self.wire.transmissions)
    }

    pub fn set_link(&mut self, from: Host, to: Host, state: LinkState) {
        self.wire.set((from, to), state, self.now_ns);
        if state.cut == Some(CutMode::Reject) {
            self.reset_relayed(from, to);
        }
    }

    /// Drops what a host sends to its peers, until [`destroy_orphans`](Self::destroy_orphans).
    pub fn mute(&mut self, host: Host) {
        self.wire.mute(host);
    }

    pub fn link_counts(&mut self, from: Host, to: Host) -> LinkCounts {
        self.wire.counts((from, to))
    }

    /// Creates a socket.
    pub fn open(&mut self, host: Host, protocol: Protocol) -> SocketId {
        let host = self.network_of(host);
        let role = match protocol {
            Protocol::Tcp => Role::Idle,
            Protocol::Udp => Role::Datagrams(Datagrams::default()),
        };
        self.insert(Socket::new(host, role))
    }

    /// Creates an `AF_INET6` socket, which also handles IPv4 unless `IPV6_V6ONLY` is set.
    pub fn open_ipv6(&mut self, host: Host, protocol: Protocol) -> SocketId {
        let id = self.open(host, protocol);
        self.sockets.entry(id).and_modify(|socket| socket.is_ipv6 = true);
        id
    }

    pub fn is_ipv6(&self, id: SocketId) -> bool {
        self.socket(id).is_ok_and(|socket| socket.is_ipv6)
    }

    /// Connects a socket. For TCP this only begins the handshake, and fails with `EINPROGRESS`.
    pub fn connect(&mut self, id: SocketId, to: SocketAddr) -> Result<(), Errno> {
        match self.socket(id)?.role {
            Role::Datagrams(_) => self.connect_datagrams(id, to),
            Role::Idle => self.begin_connection(id, to).and(Err(Errno::EINPROGRESS)),
            Role::Listener(_) | Role::Stopped => Err(Errno::EISCONN),
            Role::Stream(_) => match self.connection_result(id) {
                Err(Errno::EINPROGRESS) => Err(Errno::EALREADY),
                result => result,
            },
        }
    }

    /// Sends as many bytes as fit, and returns the number sent.
    pub fn send(&mut self, id: SocketId, bytes: &[u8], to: Option<SocketAddr>) -> Result<usize, Errno> {
        let sent = match &mut self.socket_mut(id)?.role {
            Role::Datagrams(_) => return self.send_datagram(id, bytes, to),
            Role::Stream(stream) => stream.write(bytes),
            Role::Idle | Role::Stopped | Role::Listener(_) => Err(Errno::EPIPE),
        };
        self.flush(id);
        sent
    }

    pub fn receive(&mut self, id: SocketId, limit: usize, is_peek: bool) -> Result<ReceivedData, Errno> {
        let bytes = match &mut self.socket_mut(id)?.role {
            Role::Datagrams(udp) => return udp.read(is_peek),
            Role::Stream(stream) => stream.read(limit, is_peek)?,
            Role::Idle | Role::Stopped | Role::Listener(_) => return Err(Errno::ENOTCONN),
        };
        self.flush(id);
        Ok(ReceivedData { bytes, sender: None })
    }

    pub fn shut_down(&mut self, id: SocketId, reading: bool, writing: bool) -> Result<(), Errno> {
        match &mut self.socket_mut(id)?.role {
            Role::Stream(stream) if !stream.is_over() => stream.shut_down(reading, writing),
            Role::Listener(_) if reading => self.stop_listening(id),
            Role::Listener(_) => {}
            // As in Linux, this wakes a reader even if the call fails.
            Role::Datagrams(udp) => {
                udp.is_closed |= reading;
                udp.has_stopped_sending |= writing;
                udp.peer.ok_or(Errno::ENOTCONN)?;
            }
            Role::Idle | Role::Stopped | Role::Stream(_) => return Err(Errno::ENOTCONN),
        }
        self.flush(id);
        Ok(())
    }

    /// Closes a socket after its last descriptor is closed.
    pub fn close(&mut self, id: SocketId) {
        let Ok(socket) = self.socket(id) else { return };
        if matches!(socket.role, Role::Stream(_)) {
            let resets = socket.options.resets_on_close();
            self.unbind(id);
            return self.close_stream(id, resets);
        }
        self.stop_listening(id);
        self.unbind(id);
        self.sockets.remove(&id);
    }

    pub fn readiness(&self, id: SocketId) -> Readiness {
        self.socket(id).map(Socket::readiness).unwrap_or_default()
    }

    pub fn protocol(&self, id: SocketId) -> Protocol {
        if self.socket(id).is_ok_and(Socket::is_udp) { Protocol::Udp } else { Protocol::Tcp }
    }

    pub fn local_address(&self, id: SocketId) -> Result<SocketAddr, Errno> {
        let socket = self.socket(id)?;
        match &socket.role {
            Role::Stream(stream) => Ok(stream.route.local),
            _ => Ok(socket.bound.unwrap_or(socket.wildcard())),
        }
    }

    pub fn peer_address(&self, id: SocketId) -> Result<SocketAddr, Errno> {
        match &self.socket(id)?.role {
            Role::Stream(stream) if stream.was_established() && !stream.is_over() => Ok(stream.route.peer),
            Role::Datagrams(Datagrams { peer: Some(peer), .. }) => Ok(*peer),
            _ => Err(Errno::ENOTCONN),
        }
    }

    /// The bytes that a read would return (`FIONREAD`), and those that the peer has not acknowledged (`TIOCOUTQ`).
    pub fn queued_bytes(&self, id: SocketId) -> (usize, usize) {
        match self.socket(id).map(|socket| &socket.role) {
            Ok(Role::Stream(stream)) => (stream.unread_bytes(), stream.unacknowledged_bytes()),
            Ok(Role::Datagrams(udp)) => (udp.queue.front().map_or(0, |(_, bytes)| bytes.len()), 0),
            _ => (0, 0),
        }
    }

    pub fn set_option(&mut self, id: SocketId, name: OptionName, value: Vec<u8>) -> Result<(), Errno> {
        let socket = self.socket_mut(id)?;
        options::check(name, &value)?;
        socket.options.set(name, value);
        if let Role::Stream(stream) = &mut socket.role {
            stream.tuning = socket.options.tuning();
        }
        self.flush(id);
        Ok(())
    }

    /// The value of an option. Reading `SO_ERROR` clears it.
    pub fn option(&mut self, id: SocketId, name: OptionName) -> Result<Vec<u8>, Errno> {
        let socket = self.socket_mut(id)?;
        let number = match (name, &mut socket.role) {
            ((SOL_SOCKET, libc::SO_ERROR), Role::Stream(stream)) => {
                stream.error.take().map_or(0, |error| error as i32)
            }
            ((SOL_SOCKET, libc::SO_ERROR), Role::Datagrams(udp)) => {
                udp.error.take().map_or(0, |error| error as i32)
            }
            ((SOL_SOCKET, libc::SO_TYPE), Role::Datagrams(_)) => libc::SOCK_DGRAM,
            ((SOL_SOCKET, libc::SO_TYPE), _) => libc::SOCK_STREAM,
            ((SOL_SOCKET, libc::SO_PROTOCOL), Role::Datagrams(_)) => libc::IPPROTO_UDP,
            ((SOL_SOCKET, libc::SO_PROTOCOL), _) => libc::IPPROTO_TCP,
            ((SOL_SOCKET, libc::SO_DOMAIN), _) if socket.is_ipv6 => libc::AF_INET6,
            ((SOL_SOCKET, libc::SO_DOMAIN), _) => libc::AF_INET,
            ((SOL_SOCKET, libc::SO_ACCEPTCONN), Role::Listener(_)) => 1,
            ((libc::IPPROTO_TCP, libc::TCP_INFO), role) => {
                // The structure begins with the state. All its measurements are zero.
                let mut info = vec![0; TCP_INFO_BYTES];
                info[0] = role.tcp_state();
                return Ok(info);
            }
            _ => return Ok(socket.options.get(name)),
        };
        Ok(number.to_ne_bytes().to_vec())
    }

    fn deliver(&mut self, packet: &Packet) {
        match packet.payload.clone() {
            Payload::Segment(end, segment) => self.deliver_segment(packet, end, segment),
            Payload::Datagram(bytes) => self.deliver_datagram(packet, bytes),
            Payload::Unreachable => self.deliver_unreachable(packet),
        }
    }

    /// Tells the sender of a packet that no socket takes it.
    fn refuse(&mut self, packet: &Packet) {
        if let Some(refusal) = packet.refusal(self.now_ns) {
            self.wire.send(refusal, self.now_ns);
        }
    }

    fn note_change(&mut self, id: SocketId, has_new_input: bool) {
        *self.changes.entry(id).or_default() |= has_new_input;
    }

    fn insert(&mut self, socket: Socket) -> SocketId {
        self.last_number += 1;
        let id = SocketId(self.last_number);
        self.sockets.insert(id, socket);
        id
    }

    fn socket(&self, id: SocketId) -> Result<&Socket, Errno> {
        self.sockets.get(&id).ok_or(Errno::EBADF)
    }

    fn socket_mut(&mut self, id: SocketId) -> Result<&mut Socket, Errno> {
        self.sockets.get_mut(&id).ok_or(Errno::EBADF)
    }
}
