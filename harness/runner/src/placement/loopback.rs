//! Loopback addresses for programs that bind their ports without `SO_REUSEPORT`, and finding the process that listens
//! on an address.
//!
//! Such a program cannot bind a [reserved](crate::placement::reserve_port) port, because the reservation occupies it. But all of
//! 127.0.0.0/8 belongs to this machine. So the number of a reserved port determines an address 127.HIGH.LOW.1, and the
//! owner of the reservation may use all ports of this address.

use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use crate::lock;
use crate::placement::proc_stat::thread_states;

/// Returns the dedicated loopback address that corresponds to a reserved port.
pub fn own_address(reserved: SocketAddr) -> Ipv4Addr {
    let [high, low] = reserved.port().to_be_bytes();
    Ipv4Addr::new(127, high, low, 1)
}

/// Searches for a program in `PATH` and in sibling `sbin` directories. Returns `None` if it is not installed.
pub fn installed_program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    // Servers and network tools are there, but ordinary users do not have it in their path.
    let of_root = std::env::split_paths(&path)
        .filter(|directory| directory.ends_with("bin"))
        .map(|directory| directory.with_file_name("sbin"));
    std::env::split_paths(&path)
        .chain(of_root)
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

/// The process that listens on an address; `None` if there is none, or if it belongs to another user.
fn listening_process(address: SocketAddrV4) -> Option<u32> {
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    holders(listening_socket(&table, address.into())?).next()
}

/// Whether a process that is not paused listens on an IPv4 address, or on its port at all addresses, in the network of a
/// node's process. False if the listener belongs to another user.
pub(crate) fn has_running_listener(node_process: i32, address: SocketAddr) -> bool {
    let IpAddr::V4(own) = address.ip() else { return false };
    // Go and Java serve IPv4 through sockets of IPv6.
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

/// Whether a socket in the network of a process listens at all addresses, so that other containers can connect to it.
pub(crate) fn has_public_listener(process: i32) -> bool {
    for name in ["tcp", "tcp6"] {
        let table = fs::read_to_string(format!("/proc/{process}/net/{name}")).unwrap_or_default();
        // The wildcard address has only zeros.
        if listeners(&table).any(|(address, _)| address.trim_start_matches('0').starts_with(':')) {
            return true;
        }
    }
    false
}

fn is_running(process: u32) -> bool {
    let states = thread_states(process as i32);
    !states.is_empty() && !states.contains(&'T')
}

/// The processes that have the socket with this inode open.
fn holders(inode: &str) -> impl Iterator<Item = u32> + use<> {
    let socket = format!("socket:[{inode}]");
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let ids = processes.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    ids.filter(move |id| {
        // The process may have ended, or belong to another user.
        let Ok(files) = fs::read_dir(format!("/proc/{id}/fd")) else { return false };
        let mut targets = files.flatten().filter_map(|file| fs::read_link(file.path()).ok());
        targets.any(|target| target.as_os_str() == socket.as_str())
    })
}

/// The inode of the listening socket, from the table of sockets in /proc/net/tcp or tcp6 (see `proc_net_tcp` in the kernel
/// documentation). Addresses are words in the byte order of the machine, ports in network byte order; the state 0A is LISTEN.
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

/// The local address and the inode of each listening socket in such a table.
fn listeners(table: &str) -> impl Iterator<Item = (&str, &str)> {
    table.lines().filter_map(|row| match Vec::from_iter(row.split_whitespace())[..] {
        [_, address, _, "0A", _, _, _, _, _, inode, ..] => Some((address, inode)),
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
    fn a_socket_of_ipv6_is_found_by_its_mapped_address() {
        let ip = if cfg!(target_endian = "little") { "FFFF00000100007F" } else { "0000FFFF7F000001" };
        let table = format!("header\n0: 0000000000000000{ip}:0050 0:0 0A 0:0 0:0 0 0 0 4711");
        let address = SocketAddr::new(Ipv4Addr::LOCALHOST.to_ipv6_mapped().into(), 80);
        assert_eq!(listening_socket(&table, address), Some("4711"));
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
