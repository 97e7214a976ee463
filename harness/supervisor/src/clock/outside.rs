//! Notices when a process on the clock connects to a local server that is not on it.
//!
//! Such a server may be a node that a container engine or a service manager has started, or a store that the nodes share.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::os::unix::fs::MetadataExt;

use nix::libc;

use super::layout::BILLION;
use super::timeline::real_ns;
use crate::caller::Caller;

/// The state of a listening socket in `/proc/net/tcp`.
const LISTENING: &str = "0A";

/// The listening sockets of the processes on a clock.
#[derive(Debug, Default)]
pub(super) struct Listeners {
    inodes: HashSet<u64>,
    /// The real time of the next look at each loopback port. Reading the kernel's table takes milliseconds.
    next_looks_ns: HashMap<u16, i64>,
}

impl Listeners {
    /// A thread is about to listen on this descriptor.
    pub fn note_listen(&mut self, caller: Caller, descriptor: i32) {
        self.inodes.extend(fs::metadata(caller.link(descriptor)).map(|socket| socket.ino()));
    }

    /// Whether the `sockaddr` at `address` is a loopback port on which only other processes listen.
    pub fn is_outside(&mut self, caller: Caller, address: u64) -> bool {
        let Some(port) = loopback_port(caller, address) else { return false };
        let next_look_ns = self.next_looks_ns.entry(port).or_default();
        if real_ns() < *next_look_ns {
            return false;
        }
        let tables =
            ["net/tcp", "net/tcp6"].map(|name| fs::read_to_string(caller.entry(name)).unwrap_or_default());
        let inodes = Vec::from_iter(tables.iter().flat_map(|table| listeners(table, port)));
        *next_look_ns = if inodes.is_empty() { real_ns() + BILLION } else { i64::MAX };
        !inodes.is_empty() && !inodes.iter().any(|inode| self.inodes.contains(inode))
    }
}

fn loopback_port(caller: Caller, address: u64) -> Option<u16> {
    let start = caller.memory().read(address, 8).ok()?;
    let is_loopback = match u16::from_ne_bytes([start[0], start[1]]).into() {
        libc::AF_INET => Ipv4Addr::new(start[4], start[5], start[6], start[7]).is_loopback(),
        libc::AF_INET6 => {
            let host = <[u8; 16]>::try_from(caller.memory().read(address + 8, 16).ok()?).ok()?;
            Ipv6Addr::from(host).to_canonical().is_loopback()
        }
        _ => false,
    };
    // A name server is asked over UDP, and has no say in time.
    Some(u16::from_be_bytes([start[2], start[3]])).filter(|port| is_loopback && *port != 53)
}

/// The inodes of the sockets in a table that listen on a port.
fn listeners(table: &str, port: u16) -> impl Iterator<Item = u64> {
    let suffix = format!(":{port:04X}");
    table.lines().filter_map(move |line| match Vec::from_iter(line.split_whitespace())[..] {
        [_, local, _, LISTENING, _, _, _, _, _, inode, ..] if local.ends_with(&suffix) => inode.parse().ok(),
        _ => None,
    })
}
