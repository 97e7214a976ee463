//! One end of a TCP connection (RFC 9293), as a state machine without I/O.
//!
//! It has what a program or a fault can observe: the handshake, flow control, retransmission with the timeouts of Linux,
//! keep-alive and resets. It leaves out congestion control, Nagle's algorithm and urgent data.

mod receiver;
mod sender;

use std::net::SocketAddr;

use nix::errno::Errno;

use self::receiver::Receiver;
use self::sender::Sender;
use super::Readiness;
use super::options::Tuning;
use super::packet::{Content, End, Segment};
use crate::time::{NEVER, SECOND};
use crate::{Host, Relay};

/// How long a connection whose socket is closed waits for a silent peer (`tcp_fin_timeout`).
const ORPHAN_TIMEOUT_NS: u64 = 60 * SECOND;

/// Where the segments of a connection go.
#[derive(Clone, Copy, Debug)]
pub(super) struct Route {
    pub end: End,
    pub local: SocketAddr,
    pub peer: SocketAddr,
    /// `None` if no host has the address of the peer.
    pub peer_host: Option<Host>,
    pub relay: Option<Relay>,
}

impl Route {
    /// The host at this end of a relayed connection.
    pub fn relayed_host(&self) -> Option<Host> {
        self.relay.map(|relay| if self.end.is_client { relay.from } else { relay.to })
    }
}

#[derive(Debug)]
pub(super) struct Stream {
    pub route: Route,
    pub tuning: Tuning,
    sender: Sender,
    receiver: Receiver,
    /// Whether the connection was reset or has timed out.
    is_broken: bool,
    /// The error that the next call will return.
    pub error: Option<Errno>,
    /// Whether the program has closed the socket.
    is_orphan: bool,
    last_heard_ns: u64,
    /// The keep-alive probes since then.
    probes: u32,
    /// The segments that the network has yet to send.
    pub outbox: Vec<Segment>,
}

impl Stream {
    /// A connection that sends its SYN with the next [`flush`](Self::flush).
    pub fn new(route: Route, tuning: Tuning, now_ns: u64) -> Self {
        Self {
            route,
            tuning,
            sender: Sender::default(),
            receiver: Receiver::default(),
            is_broken: false,
            error: None,
            is_orphan: false,
            last_heard_ns: now_ns,
            probes: 0,
            outbox: Vec::new(),
        }
    }

    /// Whether the handshake has succeeded. This stays true if the connection breaks later.
    pub fn was_established(&self) -> bool {
        self.sender.is_syn_acknowledged() && self.receiver.has_syn()
    }

    pub fn is_broken(&self) -> bool {
        self.is_broken
    }

    /// Whether no further segment is needed in either direction.
    pub fn is_over(&self) -> bool {
        self.is_broken || self.sender.is_fin_acknowledged() && self.receiver.has_fin
    }

    /// Whether this end has closed before its peer, so that it will enter `TIME_WAIT`.
    pub fn is_closing_first(&self) -> bool {
        self.sender.is_closed && !self.receiver.has_fin
    }

    pub fn is_orphan(&self) -> bool {
        self.is_orphan
    }

    pub fn unread_bytes(&self) -> usize {
        self.receiver.buffer.len()
    }

    pub fn unacknowledged_bytes(&self) -> usize {
        self.sender.buffered()
    }

    pub fn readiness(&self) -> Readiness {
        // As in Linux, a full socket becomes writable again only when a third of its buffer is free.
        let has_room = 3 * self.room() >= self.tuning.send_buffer;
        Readiness {
            is_readable: self.unread_bytes() > 0,
            is_writable: self.was_established() && (has_room || self.sender.is_closed),
            has_ended: self.receiver.has_fin || self.receiver.is_closed,
            is_broken: self.is_broken,
        }
    }

    /// Returns up to `limit` bytes, or none at the end of the stream. With `is_peek` they remain in the buffer.
    pub fn read(&mut self, limit: usize, is_peek: bool) -> Result<Vec<u8>, Errno> {
        if self.unread_bytes() > 0 {
            return Ok(self.receiver.read(limit, is_peek, self.tuning.receive_buffer));
        }
        if self.receiver.has_fin {
            return Ok(Vec::new());
        }
        match self.error.take() {
            Some(error) => Err(error),
            None if self.is_broken || self.receiver.is_closed => Ok(Vec::new()),
            None => Err(Errno::EAGAIN),
        }
    }

    /// Buffers as many bytes as fit, and returns the number accepted.
    pub fn write(&mut self, bytes: &[u8]) -> Result<usize, Errno> {
        if let Some(error) = self.error.take() {
            return Err(error);
        }
        if self.is_broken || self.sender.is_closed {
            return Err(Errno::EPIPE);
        }
        if !self.was_established() || self.room() == 0 {
            return Err(Errno::EAGAIN);
        }
        let taken = bytes.len().min(self.room());
        self.sender.push(&bytes[..taken]);
        Ok(taken)
    }

    pub fn shut_down(&mut self, reading: bool, writing: bool) {
        self.receiver.is_closed |= reading;
        self.sender.is_closed |= writing;
    }

    /// The program has closed the socket. Unread data resets the connection, so that the peer learns of its loss.
    pub fn close(&mut self, resets: bool, now_ns: u64) {
        self.is_orphan = true;
        self.sender.is_closed = true;
        self.last_heard_ns = now_ns;
        if resets || self.unread_bytes() > 0 || !self.was_established() {
            self.abort(Errno::ECONNRESET);
        }
    }

    pub fn receive(&mut self, segment: Segment, now_ns: u64) {
        if segment.content == Content::Reset {
            return self.receive_reset();
        }
        self.last_heard_ns = now_ns;
        self.probes = 0;
        self.sender.note_acknowledgement(&segment, now_ns);
        self.receiver.receive(segment, self.tuning.receive_buffer);
        if self.is_orphan && self.unread_bytes() > 0 {
            self.abort(Errno::ECONNRESET);
        }
    }

    fn receive_reset(&mut self) {
        if self.is_over() {
            return;
        }
        self.is_broken = true;
        self.error = Some(if !self.was_established() {
            Errno::ECONNREFUSED
        } else if self.receiver.has_fin {
            Errno::EPIPE
        } else {
            Errno::ECONNRESET
        });
    }

    /// When [`expire`](Self::expire) must be called.
    pub fn next_time_ns(&self) -> u64 {
        if self.is_over() {
            return NEVER;
        }
        if let Some(due_ns) = self.sender.next_time_ns(self.tuning.user_timeout_ns) {
            return due_ns;
        }
        match self.tuning.keep_alive {
            _ if self.is_orphan => self.last_heard_ns + ORPHAN_TIMEOUT_NS,
            Some(keep_alive) => {
                let probing_ns = keep_alive.interval_ns.saturating_mul(self.probes.into());
                (self.last_heard_ns + keep_alive.idle_ns).saturating_add(probing_ns)
            }
            None => NEVER,
        }
    }

    /// Retransmits, sends a keep-alive probe, or gives up.
    pub fn expire(&mut self, now_ns: u64) {
        let user_timeout_ns = self.tuning.user_timeout_ns;
        if self.sender.next_time_ns(user_timeout_ns).is_some() {
            if !self.sender.retransmit(user_timeout_ns, now_ns) {
                self.is_broken = true;
                self.error = Some(Errno::ETIMEDOUT);
            }
            return;
        }

        // The user's timeout replaces the number of probes.
        let has_given_up = match (self.tuning.keep_alive, user_timeout_ns) {
            (None, _) => true,
            (Some(_), Some(timeout_ns)) => self.probes > 0 && now_ns - self.last_heard_ns >= timeout_ns,
            (Some(keep_alive), None) => self.probes >= keep_alive.probes,
        };
        if has_given_up || self.is_orphan {
            self.abort(Errno::ETIMEDOUT);
        } else {
            self.probes += 1;
            self.emit(0, Content::Probe);
        }
    }

    /// Moves every segment that can be sent now to the outbox.
    pub fn flush(&mut self, now_ns: u64) {
        if self.is_broken {
            return;
        }
        while let Some((sequence, content)) = self.sender.next_segment(now_ns) {
            self.emit(sequence, content);
        }
        if self.receiver.owes_acknowledgement {
            self.emit(0, Content::Ack);
        }
    }

    fn abort(&mut self, error: Errno) {
        if !self.is_over() {
            self.emit(0, Content::Reset);
        }
        self.is_broken = true;
        self.error = Some(error);
    }

    fn emit(&mut self, sequence: u64, content: Content) {
        let (acknowledged, window_end) = self.receiver.advertise(self.tuning.receive_buffer);
        self.outbox.push(Segment { sequence, content, acknowledged, window_end });
    }

    fn room(&self) -> usize {
        self.tuning.send_buffer.saturating_sub(self.sender.buffered())
    }
}
