//! The engine's replacement for the runner's TCP proxies, which would double the intercepted calls of each message.
//!
//! A relay is a loopback port that leads to a node. As with a proxy, the nodes share one network, and only connections to such
//! a port have faults. A cut holds back the packets in its direction until it ends, whichever node opened the connection.

use std::net::{Ipv4Addr, SocketAddr};

use nix::errno::Errno;

use super::packet::Segment;
use super::socket::{Role, Socket};
use super::{Network, Protocol};
use crate::{Host, Relay};

impl Network {
    /// Opens a relay, and returns its address.
    pub fn add_relay(&mut self, relay: Relay) -> Result<SocketAddr, Errno> {
        // This socket only keeps the port in use.
        let reservation = self.open(Host::FIRST, Protocol::Tcp);
        self.bind(reservation, (Ipv4Addr::LOCALHOST, 0).into())?;
        let address = self.local_address(reservation)?;
        self.relays.insert(address, relay);
        self.wire.is_relayed = true;
        Ok(address)
    }

    /// Resets both ends of all connections through the relay of a link.
    pub(super) fn reset_relayed(&mut self, from: Host, to: Host) {
        for id in Vec::from_iter(self.connections.values().copied()) {
            if let Some(Socket { role: Role::Stream(stream), .. }) = self.sockets.get_mut(&id)
                && stream.route.relay.is_some_and(|relay| relay.from == from && relay.to == to)
            {
                stream.receive(Segment::RESET, self.now_ns);
                self.note_change(id, false);
                self.flush(id);
            }
        }
    }
}
