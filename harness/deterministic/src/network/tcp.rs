//! TCP sockets: listening, connecting, and the delivery of segments.

use std::collections::VecDeque;
use std::net::SocketAddr;

use nix::errno::Errno;

use super::packet::{Content, End, Packet, Payload, Segment};
use super::socket::{Listener, Role, Socket};
use super::stream::{Route, Stream};
use super::{Network, SocketId};
use crate::Host;
use crate::time::NEVER;

/// The longest queue of a listener (`somaxconn`).
const MAX_BACKLOG: usize = 4096;

impl Network {
    pub fn listen(&mut self, id: SocketId, backlog: usize) -> Result<(), Errno> {
        let backlog = backlog.min(MAX_BACKLOG);
        match &mut self.socket_mut(id)?.role {
            Role::Idle => {}
            Role::Listener(listener) => {
                listener.backlog = backlog;
                return Ok(());
            }
            Role::Stream(_) | Role::Stopped => return Err(Errno::EINVAL),
            Role::Datagrams(_) => return Err(Errno::EOPNOTSUPP),
        }
        let address = self.ensure_bound(id)?;
        self.check_free(id, address)?;
        self.socket_mut(id)?.role = Role::Listener(Listener { queue: VecDeque::new(), backlog });
        Ok(())
    }

    pub fn is_listening(&self, id: SocketId) -> bool {
        self.socket(id).is_ok_and(Socket::is_listening)
    }

    /// The connection that the next [`accept`](Self::accept) takes, and the address of its peer.
    pub fn next_connection(&self, id: SocketId) -> Result<(SocketId, SocketAddr), Errno> {
        let listener = match &self.socket(id)?.role {
            Role::Listener(listener) => listener,
            Role::Datagrams(_) => return Err(Errno::EOPNOTSUPP),
            _ => return Err(Errno::EINVAL),
        };
        let connection = *listener.queue.front().ok_or(Errno::EAGAIN)?;
        match &self.socket(connection)?.role {
            Role::Stream(stream) => Ok((connection, stream.route.peer)),
            _ => Err(Errno::ECONNABORTED),
        }
    }

    pub fn accept(&mut self, id: SocketId) {
        if let Ok(Socket { role: Role::Listener(listener), .. }) = self.socket_mut(id) {
            listener.queue.pop_front();
        }
    }

    /// Sends the SYN of a socket that is idle.
    pub(super) fn begin_connection(&mut self, id: SocketId, to: SocketAddr) -> Result<(), Errno> {
        let way = self.way(id, to)?;
        let local = SocketAddr::new(way.source, self.ensure_bound(id)?.port());
        self.last_number += 1;
        let end = End { connection: self.last_number, is_client: true };
        let relay = self.relays.get(&way.destination).copied();
        self.open_stream(id, Route { end, local, peer: way.destination, peer_host: way.host, relay })?;
        self.socket_mut(id)?.is_connecting = true;
        self.flush(id);
        Ok(())
    }

    /// The result of an attempt to connect: `EINPROGRESS` while it lasts. After a failure the socket is idle again.
    pub fn connection_result(&mut self, id: SocketId) -> Result<(), Errno> {
        let socket = self.socket_mut(id)?;
        let Role::Stream(stream) = &mut socket.role else { return Err(Errno::ECONNABORTED) };
        if stream.was_established() {
            return if std::mem::take(&mut socket.is_connecting) { Ok(()) } else { Err(Errno::EISCONN) };
        }
        if !stream.is_broken() {
            return Err(Errno::EINPROGRESS);
        }
        let error = stream.error.unwrap_or(Errno::ECONNABORTED);
        socket.role = Role::Idle;
        Err(error)
    }

    pub(super) fn deliver_segment(&mut self, packet: &Packet, end: End, segment: Segment) {
        let known = self.connections.get(&end).copied();
        let id = match known {
            Some(id) => id,
            None if segment.content == Content::Syn && !end.is_client => {
                let Some(id) = self.respond_to_syn(packet, end) else { return };
                id
            }
            None => return self.refuse(packet),
        };
        let now_ns = self.now_ns;
        let Ok(Socket { role: Role::Stream(stream), .. }) = self.socket_mut(id) else { return };
        let unread_before = stream.unread_bytes();
        stream.receive(segment, now_ns);
        let has_new_input = stream.unread_bytes() > unread_before;
        let is_established = stream.was_established();
        self.note_change(id, has_new_input);
        if is_established {
            self.hand_to_listener(id);
        }
        self.flush(id);
    }

    /// Makes the server's end of a new connection. A listener with a full queue ignores the SYN, which is then sent again.
    fn respond_to_syn(&mut self, packet: &Packet, end: End) -> Option<SocketId> {
        let mut listeners = self.bound_to(packet.to, packet.destination);
        listeners.retain(|(_, socket)| socket.is_listening());
        let Some(best) = listeners.first().map(|(_, socket)| socket.bound) else {
            self.refuse(packet);
            return None;
        };

        // Listeners that share their address get the connections in turn.
        listeners.retain(|(_, socket)| socket.bound == best);
        let (listener_id, listener) = listeners[usize::from(packet.source.port()) % listeners.len()];
        if matches!(&listener.role, Role::Listener(listener) if listener.queue.len() > listener.backlog) {
            return None;
        }

        let options = listener.options.clone();
        let id = self.insert(Socket {
            options,
            is_ipv6: listener.is_ipv6,
            listener: Some(listener_id),
            ..Socket::new(packet.to, Role::Idle)
        });
        let route = Route {
            end,
            local: packet.destination,
            peer: packet.source,
            peer_host: Some(packet.from),
            relay: packet.relay,
        };
        self.open_stream(id, route).ok()?;
        Some(id)
    }

    /// Puts a newly established connection into the queue of its listener, or resets it if that listener is gone.
    fn hand_to_listener(&mut self, id: SocketId) {
        let Some(listener_id) = self.sockets.get_mut(&id).and_then(|socket| socket.listener.take()) else {
            return;
        };
        if let Ok(Socket { role: Role::Listener(listener), .. }) = self.socket_mut(listener_id) {
            listener.queue.push_back(id);
            self.note_change(listener_id, true);
        } else {
            self.close_stream(id, true);
        }
    }

    fn open_stream(&mut self, id: SocketId, route: Route) -> Result<(), Errno> {
        let now_ns = self.now_ns;
        let socket = self.socket_mut(id)?;
        socket.role = Role::Stream(Box::new(Stream::new(route, socket.options.tuning(), now_ns)));
        self.connections.insert(route.end, id);
        Ok(())
    }

    /// Closes a connection. Its socket remains until the peer has acknowledged the end.
    pub(super) fn close_stream(&mut self, id: SocketId, resets: bool) {
        let now_ns = self.now_ns;
        if let Ok(Socket { role: Role::Stream(stream), .. }) = self.socket_mut(id) {
            stream.close(resets, now_ns);
            self.flush(id);
        }
    }

    /// Removes the closed connections of a host without notifying their peers, as a power loss does.
    pub fn destroy_orphans(&mut self, host: Host) {
        self.wire.unmute(host);
        self.time_waits.retain(|_, wait| wait.host != host);
        for (end, id) in self.connections.clone() {
            if let Some(socket @ Socket { role: Role::Stream(stream), .. }) = self.sockets.get(&id)
                && stream.route.relayed_host().unwrap_or(socket.host) == host
                && stream.is_orphan()
            {
                self.timers.remove(&(socket.timer_ns, id));
                self.time_waits.remove(&id);
                self.connections.remove(&end);
                self.sockets.remove(&id);
            }
        }
    }

    /// Lets a listener stop, and resets the connections that it has not handed out.
    pub(super) fn stop_listening(&mut self, id: SocketId) {
        let Ok(socket) = self.socket_mut(id) else { return };
        if let Role::Listener(listener) = std::mem::replace(&mut socket.role, Role::Stopped) {
            for connection in listener.queue {
                self.close_stream(connection, true);
            }
        }
    }

    /// Sends what a connection has to send, sets its timer, and forgets it when it is over.
    pub(super) fn flush(&mut self, id: SocketId) {
        self.update_time_wait(id);
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        let Role::Stream(stream) = &mut socket.role else { return };
        stream.flush(self.now_ns);
        let route = stream.route;
        let destination = match route.relay {
            Some(relay) if route.end.is_client => relay.upstream,
            _ => route.peer,
        };
        for segment in std::mem::take(&mut stream.outbox) {
            let Some(to) = route.peer_host else { continue };
            let fresh = segment.end().saturating_sub(socket.unsent.max(segment.sequence));
            socket.unsent += fresh;
            let payload = Payload::Segment(route.end.other(), segment);
            let packet = Packet {
                from: socket.host,
                to,
                source: route.local,
                destination,
                relay: route.relay,
                fresh: fresh as usize,
                sent_ns: self.now_ns,
                payload,
            };
            self.wire.send(packet, self.now_ns);
        }

        self.timers.remove(&(socket.timer_ns, id));
        socket.timer_ns = stream.next_time_ns();
        if socket.timer_ns != NEVER {
            self.timers.insert((socket.timer_ns, id));
        }

        if stream.is_over() {
            let has_no_owner = stream.is_orphan() || socket.listener.is_some();
            self.connections.remove(&route.end);
            self.unbind(id);
            if has_no_owner {
                self.sockets.remove(&id);
            }
        }
    }
}
