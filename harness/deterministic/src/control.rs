//! The control channel between the first guest and the engine. The guest writes a request to a descriptor and
//! reads the reply.
//!
//! The engine responds during the write, so each request takes effect at an exact virtual time.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};

use ordalia_nemesis::{LinkState, ShaperStats};
use serde::{Deserialize, Serialize};

use crate::Host;

/// The path that opens the descriptor. It exists only for the first guest.
pub(crate) const DEVICE: &str = "/dev/ordalia-engine";

/// No reply is longer.
const MAX_REPLY_BYTES: usize = 512;

/// Cumulative traffic counters for a directed link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkCounts {
    /// The number of packets that were not dropped by a cut or by packet loss.
    pub passed: u64,
    /// The packets that were dropped or rejected.
    pub dropped: u64,
    /// The packets that other faults have affected.
    pub shaped: ShaperStats,
    /// The bytes that the link's [`Relay`] has delivered to its upstream.
    pub bytes: u64,
    /// The number of newlines that the link's relay has delivered.
    pub lines: u64,
    /// The number of connections made through the link's relay.
    pub connections: u64,
}

/// A port through which one host reaches another when both share the first host's network. It behaves like a
/// TCP proxy that applies the link's faults.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Relay {
    /// The host that connects.
    pub from: Host,
    /// The host that accepts.
    pub to: Host,
    /// The address that the accepting host listens on.
    pub upstream: SocketAddr,
    /// Whether to treat each line as a message and record its text.
    pub has_lines: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    AddAddress(Host, Ipv4Addr),
    SetLink(Host, Host, LinkState),
    AddRelay(Relay),
    Mute(Host),
    DestroyOrphans(Host),
    Count(Host, Host),
    Tell(String),
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    Done,
    Address(SocketAddr),
    Counts(LinkCounts),
    Interrupted,
}

/// A connection from the first guest to its engine. Its methods fail only if the engine does not understand
/// the request.
#[derive(Debug)]
pub struct Control(File);

impl Control {
    /// Connects to the engine.
    ///
    /// # Errors
    /// Fails if this process is not the first guest of an engine.
    pub fn open() -> io::Result<Self> {
        File::options().read(true).write(true).open(DEVICE).map(Self)
    }

    /// Assigns an address to a host, which gives the host its own network. Hosts in the same /16 subnet can
    /// reach each other.
    pub fn add_address(&mut self, host: Host, address: Ipv4Addr) -> io::Result<()> {
        self.ask(&Request::AddAddress(host, address)).map(drop)
    }

    /// Replaces the faults of a directed link.
    pub fn set_link(&mut self, from: Host, to: Host, state: LinkState) -> io::Result<()> {
        self.ask(&Request::SetLink(from, to, state)).map(drop)
    }

    /// Opens a relay, and returns its address.
    pub fn add_relay(&mut self, relay: Relay) -> io::Result<SocketAddr> {
        match self.ask(&Request::AddRelay(relay))? {
            Reply::Address(address) => Ok(address),
            other => Err(io::Error::other(format!("expected an address from the engine, found {other:?}"))),
        }
    }

    /// Drops a host's packets to all hosts except the first, until [`destroy_orphans`](Self::destroy_orphans)
    /// is called.
    pub fn mute(&mut self, host: Host) -> io::Result<()> {
        self.ask(&Request::Mute(host)).map(drop)
    }

    /// Removes the closed connections of a host without notifying their peers.
    pub fn destroy_orphans(&mut self, host: Host) -> io::Result<()> {
        self.ask(&Request::DestroyOrphans(host)).map(drop)
    }

    /// Returns the traffic counters for a directed link.
    pub fn count(&mut self, from: Host, to: Host) -> io::Result<LinkCounts> {
        match self.ask(&Request::Count(from, to))? {
            Reply::Counts(counts) => Ok(counts),
            other => Err(io::Error::other(format!("expected counts from the engine, found {other:?}"))),
        }
    }

    /// Sends a message to the controller. Returns whether the controller has [requested an
    /// interrupt](crate::Engine::interrupt).
    pub fn tell(&mut self, text: String) -> io::Result<bool> {
        Ok(matches!(self.ask(&Request::Tell(text))?, Reply::Interrupted))
    }

    fn ask(&mut self, request: &Request) -> io::Result<Reply> {
        self.0.write_all(&serde_json::to_vec(request)?)?;
        let mut reply = [0; MAX_REPLY_BYTES];
        let length = self.0.read(&mut reply)?;
        Ok(serde_json::from_slice(&reply[..length])?)
    }
}
