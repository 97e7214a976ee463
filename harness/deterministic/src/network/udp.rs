//! UDP sockets. A datagram reaches only one host, as between the network namespaces of ordinary tests.

use std::net::SocketAddr;

use nix::errno::Errno;

use super::packet::{Packet, Payload};
use super::socket::{Datagrams, Role};
use super::{Network, ReceivedData, SocketId};

const MAX_DATAGRAM_BYTES: usize = 65_507;

/// What each waiting datagram takes of the receive buffer beside its bytes, about as in Linux.
const OVERHEAD_BYTES: usize = 768;

impl Datagrams {
    pub(super) fn read(&mut self, is_peek: bool) -> Result<ReceivedData, Errno> {
        if let Some(error) = self.error.take() {
            return Err(error);
        }
        let next = if is_peek { self.queue.front().cloned() } else { self.queue.pop_front() };
        match next {
            Some((sender, bytes)) => Ok(ReceivedData { bytes, sender: Some(sender) }),
            None if self.is_closed => Ok(ReceivedData { bytes: Vec::new(), sender: None }),
            None => Err(Errno::EAGAIN),
        }
    }
}

impl Network {
    pub(super) fn connect_datagrams(&mut self, id: SocketId, to: SocketAddr) -> Result<(), Errno> {
        let way = self.way(id, to)?;
        let is_unbound = self.socket(id)?.bound.is_none();
        self.datagrams(id)?.has_implicit_address |= is_unbound;
        let port = self.ensure_bound(id)?.port();
        self.socket_mut(id)?.bound = Some(SocketAddr::new(way.source, port));
        self.datagrams(id)?.peer = Some(way.destination);
        Ok(())
    }

    /// Disconnects a UDP socket, so that it accepts datagrams from any sender again.
    pub fn disconnect(&mut self, id: SocketId) -> Result<(), Errno> {
        // The resolver of the C library reuses one socket to find the source address for each destination.
        if self.datagrams(id)?.peer.take().is_some()
            && std::mem::take(&mut self.datagrams(id)?.has_implicit_address)
        {
            self.unbind(id);
        }
        Ok(())
    }

    pub(super) fn send_datagram(
        &mut self,
        id: SocketId,
        bytes: &[u8],
        to: Option<SocketAddr>,
    ) -> Result<usize, Errno> {
        let udp = self.datagrams(id)?;
        if to.is_some_and(|to| to.port() == 0) {
            return Err(Errno::EINVAL);
        }
        let to = to.or(udp.peer).ok_or(Errno::EDESTADDRREQ)?;
        if bytes.len() > MAX_DATAGRAM_BYTES {
            return Err(Errno::EMSGSIZE);
        }
        if let Some(error) = udp.error.take() {
            return Err(error);
        }
        if udp.has_stopped_sending {
            return Err(Errno::EPIPE);
        }

        let way = self.way(id, to)?;
        let source = SocketAddr::new(way.source, self.ensure_bound(id)?.port());
        if let Some(to) = way.host {
            let from = self.socket(id)?.host;
            let payload = Payload::Datagram(bytes.to_vec());
            let packet = Packet {
                from,
                to,
                source,
                destination: way.destination,
                sent_ns: self.now_ns,
                payload,
                relay: None,
                fresh: 0,
            };
            self.wire.send(packet, self.now_ns);
        }
        Ok(bytes.len())
    }

    pub(super) fn deliver_datagram(&mut self, packet: &Packet, bytes: Vec<u8>) {
        let Some(id) = self.receiver_of(packet) else { return self.refuse(packet) };
        let capacity = self.socket(id).map_or(0, |socket| socket.options.tuning().receive_buffer);
        let Ok(udp) = self.datagrams(id) else { return };
        let used: usize = udp.queue.iter().map(|(_, bytes)| bytes.len() + OVERHEAD_BYTES).sum();
        if used < capacity {
            udp.queue.push_back((packet.source, bytes));
            self.note_change(id, true);
        }
    }

    /// Only a connected socket learns that its datagram was refused.
    pub(super) fn deliver_unreachable(&mut self, packet: &Packet) {
        if let Some(id) = self.receiver_of(packet)
            && let Ok(udp) = self.datagrams(id)
            && udp.peer.is_some()
        {
            udp.error = Some(Errno::ECONNREFUSED);
            self.note_change(id, true);
        }
    }

    fn receiver_of(&self, packet: &Packet) -> Option<SocketId> {
        for (id, socket) in self.bound_to(packet.to, packet.destination) {
            if matches!(&socket.role, Role::Datagrams(udp) if udp.peer.is_none_or(|peer| peer == packet.source))
            {
                return Some(id);
            }
        }
        None
    }

    fn datagrams(&mut self, id: SocketId) -> Result<&mut Datagrams, Errno> {
        match &mut self.socket_mut(id)?.role {
            Role::Datagrams(udp) => Ok(udp),
            _ => Err(Errno::EOPNOTSUPP),
        }
    }
}
