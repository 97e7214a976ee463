//! How the first guest talks to the engine: it writes a request to a descriptor, and reads the reply.
//!
//! The engine answers within the write, so a request takes effect at an exact virtual time.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};

use ordalia_nemesis::{LinkState, Shaped};
use serde::{Deserialize, Serialize};

use crate::Host;

/// The path that opens the descriptor. It exists only for the first guest.
pub(crate) const DEVICE: &str = "/dev/ordalia-engine";

/// No reply is longer.
const MAX_REPLY_BYTES: usize = 512;

/// The packets of a directed link so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkCounts {
    /// The packets that no cut or loss has stopped.
    pub passed: u64,
    /// The packets that were dropped or rejected.
    pub dropped: u64,
    /// The packets that other faults have affected.
    pub shaped: Shaped,
    /// The bytes that the link's [`Relay`] has delivered to its upstream.
    pub bytes: u64,
    /// The newlines among these bytes.
    pub lines: u64,
    /// The connections through that relay.
    pub connections: u64,
}

/// A port at which one host reaches another, if they share the network of the first host. It acts like a TCP proxy that has the
/// faults of their link.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Relay {
    /// The host that connects.
    pub from: Host,
    /// The host that accepts.
    pub to: Host,
    /// Where that host listens.
    pub upstream: SocketAddr,
    /// Whether each line is a message, whose text is recorded.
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

/// A connection from the first guest to its engine. All methods fail only if the engine does not understand them.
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

    /// Gives a host an address, and with it a network of its own. Hosts reach each other if their addresses share 16 bits.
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

    /// Drops what a host sends to all hosts but the first, until [`destroy_orphans`](Self::destroy_orphans).
    pub fn mute(&mut self, host: Host) -> io::Result<()> {
        self.ask(&Request::Mute(host)).map(drop)
    }

    /// Removes the closed connections of a host without notifying their peers.
    pub fn destroy_orphans(&mut self, host: Host) -> io::Result<()> {
        self.ask(&Request::DestroyOrphans(host)).map(drop)
    }

    /// The packets of a directed link so far.
    pub fn count(&mut self, from: Host, to: Host) -> io::Result<LinkCounts> {
        match self.ask(&Request::Count(from, to))? {
            Reply::Counts(counts) => Ok(counts),
            other => Err(io::Error::other(format!("expected counts from the engine, found {other:?}"))),
        }
    }

    /// Sends a text to the controller. Returns whether the controller has [asked for an interruption](crate::Engine::interrupt).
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
