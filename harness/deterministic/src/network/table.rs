//! The socket tables in `/proc/net`, from which `ss` and `netstat` list sockets; see `proc_net(5)`.

use std::net::{IpAddr, SocketAddr};

use super::{Network, Protocol, SocketId};
use crate::Host;

const HEADER: &str =
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";

impl Network {
    /// The table of a host's bound sockets of one protocol and family. `open` has the open sockets, with their inode numbers.
    pub fn table(&self, host: Host, protocol: Protocol, is_ipv6: bool, open: &[(SocketId, u64)]) -> String {
        let mut rows = Vec::new();
        let user = nix::unistd::getuid();
        for &(id, inode) in open {
            let (Ok(socket), Ok(local)) = (self.socket(id), self.local_address(id)) else { continue };
            let is_listed = (socket.host, self.protocol(id), socket.is_ipv6)
                == (self.network_of(host), protocol, is_ipv6);
            if !is_listed || local.port() == 0 {
                continue;
            }
            let peer = self.peer_address(id).unwrap_or(socket.wildcard());
            let [local, peer] = [local, peer].map(|address| hexadecimal(self.in_family(id, address)));
            let (unread, unsent) = self.queued_bytes(id);
            // Inode numbers differ between runs. Their fixed width keeps the length of the file the same.
            rows.push(format!(
                "{:4}: {local} {peer} {:02X} {unsent:08X}:{unread:08X} 00:00000000 00000000 {user} 0 {inode:10} 1 0\n",
                rows.len(),
                socket.role.tcp_state(),
            ));
        }
        HEADER.to_owned() + &rows.concat()
    }

    /// An address as a socket reports it: an `AF_INET6` socket maps IPv4 addresses.
    pub fn in_family(&self, id: SocketId, address: SocketAddr) -> SocketAddr {
        match address.ip() {
            IpAddr::V4(ip) if self.is_ipv6(id) => (ip.to_ipv6_mapped(), address.port()).into(),
            _ => address,
        }
    }
}

/// The kernel prints each 32-bit word of an address in the byte order of the processor.
fn hexadecimal(address: SocketAddr) -> String {
    let octets = match address.ip() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let words = octets.as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_ne_bytes(*word)));
    format!("{}:{:04X}", String::from_iter(words), address.port())
}
