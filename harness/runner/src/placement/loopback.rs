//! Dedicated loopback addresses, and `/proc` lookups for the process that is listening on an address.
//!
//! A program that does not set `SO_REUSEPORT` cannot bind a [reserved](crate::placement::reserve_port) port. However,
//! all of 127.0.0.0/8 is loopback, so we map the reserved port number to the address 127.HIGH.LOW.1. The reservation's
//! owner can then use any port on that address.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use crate::lock;
use crate::placement::proc_stat::{children, thread_states};

/// Returns the dedicated loopback address that corresponds to a reserved port.
pub fn own_address(reserved: SocketAddr) -> Ipv4Addr {
    let [high, low] = reserved.port().to_be_bytes();
    Ipv4Addr::new(127, high, low, 1)
}

/// Searches for a program in `PATH` and in sibling `sbin` directories. Returns `None` if it is not installed.
pub fn installed_program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    // Servers and network tools are often installed in `sbin`, which is not on an ordinary user's `PATH`.
    let sbin_directories = std::env::split_paths(&path)
        .filter(|directory| directory.ends_with("bin"))
        .map(|directory| directory.with_file_name("sbin"));
    std::env::split_paths(&path)
        .chain(sbin_directories)
        .map(|directory| directory.join(name))
        .find(|file| file.is_file())
}

/// Finds the process that is listening on an address. Results are cached, because each lookup scans all
/// processes.
#[derive(Debug, Default)]
pub struct ListenerLookup(Mutex<BTreeMap<SocketAddrV4, u32>>);

impl ListenerLookup {
    /// Returns the process that is listening on an address, or `None` if there is no such process or it
    /// belongs to another user.
    pub fn process(&self, address: SocketAddrV4) -> Option<u32> {
        let is_alive = |id: &u32| Path::new(&format!("/proc/{id}/fd")).exists();
        let mut cache = lock(&self.0);
        if let Some(id) = cache.get(&address).copied().filter(is_alive) {
            return Some(id);
        }
        let found = listening_process(address)?;
        cache.insert(address, found);
        Some(found)
    }
}

/// Returns the process listening on an address, or `None` if there is none or it belongs to another user.
fn listening_process(address: SocketAddrV4) -> Option<u32> {
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    holders(listening_socket(&table, address.into())?).next()
}

/// Returns whether an unpaused process is listening on an IPv4 `address`, or on the wildcard address with the same
/// port, in the network namespace of `node_process`. Returns false if the listener belongs to another user.
pub(crate) fn has_running_listener(node_process: i32, address: SocketAddr) -> bool {
    let IpAddr::V4(own) = address.ip() else { return false };
    // Go and Java serve IPv4 through IPv6 sockets.
    let candidates: [(&str, IpAddr); 4] = [
        ("tcp", own.into()),
        ("tcp", Ipv4Addr::UNSPECIFIED.into()),
        ("tcp6", own.to_ipv6_mapped().into()),
        ("tcp6", Ipv6Addr::UNSPECIFIED.into()),
    ];
    for (name, ip) in candidates {
        let table = fs::read_to_string(format!("/proc/{node_process}/net/{name}")).unwrap_or_default();
        if let Some(socket) = listening_socket(&table, SocketAddr::new(ip, address.port())) {
            return holders(socket).any(is_running);
        }
    }
    false
}

/// Returns whether the process's network namespace has a wildcard listener, which other containers could connect to.
pub(crate) fn has_public_listener(process: i32) -> bool {
    for name in ["tcp", "tcp6"] {
        let table = fs::read_to_string(format!("/proc/{process}/net/{name}")).unwrap_or_default();
        // The wildcard address is all zeros.
        if listeners(&table).any(|(address, _)| address.trim_start_matches('0').starts_with(':')) {
            return true;
        }
    }
    false
}

/// Returns the ports on which a process or its descendants accept TCP connections or UDP datagrams, each with the name
/// of its protocol.
pub(crate) fn bound_ports(ancestor: i32) -> BTreeSet<(&'static str, u16)> {
    let mut open_files = BTreeSet::new();
    let mut waiting = vec![ancestor];
    while let Some(process) = waiting.pop() {
        // The process may have exited.
        let files = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
        open_files.extend(files.filter_map(|file| fs::read_link(file.path()).ok()));
        waiting.extend(children(process));
    }
    let mut ports = BTreeSet::new();
    for (protocol, name) in [("tcp", "tcp"), ("tcp", "tcp6"), ("udp", "udp"), ("udp", "udp6")] {
        let table = fs::read_to_string(format!("/proc/{ancestor}/net/{name}")).unwrap_or_default();
        for (address, state, inode) in sockets(&table) {
            if (protocol == "udp" || state == LISTEN)
                && open_files.contains(Path::new(&format!("socket:[{inode}]")))
            {
                let port = address.rsplit(':').next().and_then(|port| u16::from_str_radix(port, 16).ok());
                ports.extend(port.map(|port| (protocol, port)));
            }
        }
    }
    ports
}

fn is_running(process: u32) -> bool {
    let states = thread_states(process as i32);
    !states.is_empty() && !states.contains(&'T')
}

/// Iterates over the processes that have a socket inode open.
fn holders(inode: &str) -> impl Iterator<Item = u32> + use<> {
    let socket = format!("socket:[{inode}]");
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let ids = processes.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    ids.filter(move |id| {
        // The process may have exited, or may belong to another user.
        let Ok(files) = fs::read_dir(format!("/proc/{id}/fd")) else { return false };
        let mut targets = files.flatten().filter_map(|file| fs::read_link(file.path()).ok());
        targets.any(|target| target.as_os_str() == socket.as_str())
    })
}

/// Finds the inode of the socket listening on `address`, given the contents of `/proc/net/tcp` or `tcp6`. The table
/// prints addresses in hex as native-endian 32-bit words; see `proc_net_tcp` in the kernel documentation.
fn listening_socket(table: &str, address: SocketAddr) -> Option<&str> {
    let bytes = match address.ip() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let mut wanted = String::new();
    for word in bytes.as_chunks::<4>().0 {
        wanted += &format!("{:08X}", u32::from_ne_bytes(*word));
    }
    wanted += &format!(":{:04X}", address.port());
    let (_, inode) = listeners(table).find(|(address, _)| *address == wanted)?;
    Some(inode)
}

/// The state of a listening socket in a `/proc/net/tcp` table.
const LISTEN: &str = "0A";

/// Iterates over the local address and inode of each listening socket in a `/proc/net/tcp` table.
fn listeners(table: &str) -> impl Iterator<Item = (&str, &str)> {
    sockets(table).filter(|(_, state, _)| *state == LISTEN).map(|(address, _, inode)| (address, inode))
}

/// Iterates over the local address, state and inode of each socket in a `/proc/net/tcp` or `udp` table.
fn sockets(table: &str) -> impl Iterator<Item = (&str, &str, &str)> {
    table.lines().skip(1).filter_map(|row| match Vec::from_iter(row.split_whitespace())[..] {
        [_, address, _, state, _, _, _, _, _, inode, ..] => Some((address, state, inode)),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn each_reserved_port_has_its_own_address() {
        let reserved = crate::placement::reserve_port().unwrap();
        let own = own_address(reserved.addr);
        assert_eq!(own.octets()[1..3], reserved.addr.port().to_be_bytes());
        let listener = TcpListener::bind((own, reserved.addr.port())).unwrap();
        assert_eq!(listener.local_addr().unwrap().ip(), own);
    }

    #[test]
    fn ipv6_socket_is_found_by_its_ipv4_mapped_address() {
        let ip = if cfg!(target_endian = "little") { "FFFF00000100007F" } else { "0000FFFF7F000001" };
        let table = format!("header\n0: 0000000000000000{ip}:0050 0:0 0A 0:0 0:0 0 0 0 4711");
        let address = SocketAddr::new(Ipv4Addr::LOCALHOST.to_ipv6_mapped().into(), 80);
        assert_eq!(listening_socket(&table, address), Some("4711"));
    }

    #[test]
    fn only_the_ports_of_a_process_tree_are_found() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let socket = std::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let ports = bound_ports(std::process::id() as i32);
        assert!(ports.contains(&("tcp", listener.local_addr().unwrap().port())));
        assert!(ports.contains(&("udp", socket.local_addr().unwrap().port())));

        // `cat` echoes only after its `exec` has closed this process's sockets.
        let pipe = std::process::Stdio::piped;
        let mut other = std::process::Command::new("cat").stdin(pipe()).stdout(pipe()).spawn().unwrap();
        std::io::Write::write_all(other.stdin.as_mut().unwrap(), b"x").unwrap();
        std::io::Read::read_exact(other.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        assert_eq!(bound_ports(other.id() as i32), BTreeSet::new());
        drop(other.wait());
    }

    #[test]
    fn only_the_listening_process_is_found() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let port = listener.local_addr().unwrap().port();
        let here = SocketAddrV4::new(Ipv4Addr::LOCALHOST, port);
        assert_eq!(listening_process(here), Some(std::process::id()));
        assert_eq!(listening_process(SocketAddrV4::new(Ipv4Addr::new(127, 1, 2, 3), port)), None);
        drop(listener);
        assert_ne!(listening_process(here), Some(std::process::id()));
    }
}
