//! Socket addresses in the memory of guests; see `ip(7)` and `ipv6(7)`.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use nix::errno::Errno;
use nix::libc;

use crate::network::{Protocol, SocketId};
use crate::tracer::Tracer;
use crate::tracer::call::{Call, require};

/// The size of a `struct sockaddr_in`, and of a `struct sockaddr_in6` without its optional scope.
const IPV4_BYTES: u32 = 16;
const IPV6_BYTES: u32 = 24;

/// The size of the largest address.
pub(super) const MAX_ADDRESS_BYTES: u64 = 128;

/// Reads how many bytes the caller has for an address or an option.
pub(super) fn read_room(call: &Call, length_address: u64) -> Result<usize, Errno> {
    usize::try_from(call.memory.read_u32(length_address)? as i32).map_err(|_| Errno::EINVAL)
}

impl Tracer {
    /// Reads an address for a socket, in its canonical form.
    pub(super) fn read_address(
        &self,
        call: &Call,
        id: SocketId,
        address: u64,
        length: u64,
    ) -> Result<SocketAddr, Errno> {
        // An IPv6 socket takes a plain IPv4 address only as the destination of datagrams.
        let needs_ipv6 = self.network.is_ipv6(id)
            && (call.number == libc::SYS_bind || self.network.protocol(id) == Protocol::Tcp);
        let least_bytes = if needs_ipv6 { IPV6_BYTES } else { IPV4_BYTES };
        require((least_bytes..=MAX_ADDRESS_BYTES as u32).contains(&(length as u32)))?;
        let [first_word] = call.memory.read_words(address)?;
        let [family_low, family_high, port_high, port_low, ipv4 @ ..] = first_word.to_ne_bytes();
        let ip = match i32::from(u16::from_ne_bytes([family_low, family_high])) {
            libc::AF_INET if !needs_ipv6 => IpAddr::from(ipv4),
            libc::AF_INET6 if !self.network.is_ipv6(id) => return Err(Errno::EAFNOSUPPORT),
            libc::AF_INET6 if (length as u32) < IPV6_BYTES => return Err(Errno::EINVAL),
            libc::AF_INET6 => {
                let [_, high, low] =
                    call.memory.read_words(address)?.map(|word| u128::from(u64::from_be(word)));
                Ipv6Addr::from_bits(high << 64 | low).to_canonical()
            }
            _ => return Err(Errno::EAFNOSUPPORT),
        };
        Ok(SocketAddr::new(ip, u16::from_be_bytes([port_high, port_low])))
    }

    /// Writes as much of an address of a socket as fits, and then its length. A null `address` is skipped.
    pub(super) fn write_address(
        &self,
        call: &Call,
        id: SocketId,
        (address, length_address): (u64, u64),
        value: SocketAddr,
    ) -> Result<(), Errno> {
        if address == 0 {
            return Ok(());
        }
        let (family, rest) = match self.network.in_family(id, value).ip() {
            IpAddr::V4(ip) => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
            // The flow label and the scope are zero.
            IpAddr::V6(ip) => (libc::AF_INET6, [&[0; 4], &ip.octets()[..], &[0; 4]].concat()),
        };
        let bytes = [&(family as u16).to_ne_bytes()[..], &value.port().to_be_bytes(), &rest].concat();
        let room = read_room(call, length_address)?;
        call.memory.write(address, &bytes[..room.min(bytes.len())])?;
        call.memory.write_u32(length_address, bytes.len() as u32)
    }
}
