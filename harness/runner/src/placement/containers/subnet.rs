//! Chooses the IPv4 subnet for a run's network.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::str::FromStr;
use std::{fmt, fs};

use serde_json::{Map, Value};

use crate::target::TargetError;

/// A range of IPv4 addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Subnet {
    first: u32,
    mask: u32,
}

impl Subnet {
    /// Picks a random private /24 that does not overlap any of this machine's routes.
    pub(super) fn unused() -> Result<Self, TargetError> {
        let routes = machine_routes();
        let random = |(first, count): (u32, u32)| Self {
            first: first + (rand::random_range(0..count) << 8),
            mask: !0xff,
        };
        let mut candidates = [(0x0ac8_0000, 1 << 13), (0xac1c_0000, 1 << 10), (0xc0a8_8000, 1 << 7)]
            .into_iter()
            .flat_map(|range| [range; 20])
            .map(random);
        candidates.find(|subnet| !routes.iter().any(|route| route.overlaps(*subnet))).ok_or_else(|| {
            TargetError::Config("no private subnet is free; give a service an `ipv4_address`".to_owned())
        })
    }

    /// Finds the subnet declared in `networks` that contains all of `addresses`.
    pub(super) fn declared(
        networks: Option<&Value>,
        addresses: &BTreeSet<Ipv4Addr>,
    ) -> Result<Self, TargetError> {
        let networks = networks.and_then(Value::as_object).into_iter().flat_map(Map::values);
        let pools = networks.filter_map(|network| network.pointer("/ipam/config")?.as_array()).flatten();
        let mut subnets = pools.filter_map(|pool| pool["subnet"].as_str()?.parse::<Self>().ok());
        let has_all =
            |subnet: &Self| addresses.iter().all(|address| address.to_bits() & subnet.mask == subnet.first);
        subnets.find(has_all).ok_or_else(|| {
            TargetError::Config(
                "expected a `subnet` in `networks` that contains every `ipv4_address`".to_owned(),
            )
        })
    }

    fn overlaps(self, other: Self) -> bool {
        (self.first ^ other.first) & self.mask & other.mask == 0
    }

    /// Fails if this machine already has a route into the subnet, because clients could then reach real servers instead
    /// of the containers.
    pub(super) fn check_unused(self) -> Result<(), TargetError> {
        match machine_routes().into_iter().find(|route| route.overlaps(self)) {
            None => Ok(()),
            Some(route) => Err(TargetError::Config(format!(
                "the subnet {self} overlaps this machine's network {route}; remove all `ipv4_address` \
                 keys, or shut down your own Compose project if it owns that network"
            ))),
        }
    }

    /// Returns the address that the engine assigns to the host.
    pub(super) fn gateway(self) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.first.saturating_add(1))
    }

    /// Returns the subnet's addresses, excluding the gateway and the two reserved addresses.
    pub(super) fn hosts(self) -> impl DoubleEndedIterator<Item = Ipv4Addr> {
        (self.first.saturating_add(2)..self.first | !self.mask).map(Ipv4Addr::from_bits)
    }
}

fn machine_routes() -> Vec<Subnet> {
    routes(&fs::read_to_string("/proc/thread-self/net/route").unwrap_or_default())
}

/// Parses the destinations in `/proc/net/route`, ignoring catch-all routes wider than /8.
fn routes(table: &str) -> Vec<Subnet> {
    let field =
        |line: &str, at| u32::from_str_radix(line.split_whitespace().nth(at)?, 16).ok().map(u32::from_be);
    let routes =
        table.lines().filter_map(|line| Some(Subnet { first: field(line, 1)?, mask: field(line, 7)? }));
    routes.filter(|route| route.mask.leading_ones() >= 8).collect()
}

impl FromStr for Subnet {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (first, bits) = text.split_once('/').ok_or(())?;
        let mask = !u32::MAX.checked_shr(bits.parse().map_err(drop)?).ok_or(())?;
        Ok(Self { first: first.parse::<Ipv4Addr>().map_err(drop)?.to_bits() & mask, mask })
    }
}

impl fmt::Display for Subnet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", Ipv4Addr::from_bits(self.first), self.mask.leading_ones())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_route_is_ignored() {
        let hex = |octets: [u8; 4]| format!("{:08X}", u32::from_ne_bytes(octets));
        let row = |to, mask| format!("eth0\t{}\t0\t1\t0\t0\t0\t{}\n", hex(to), hex(mask));
        let table = row([0; 4], [0; 4]) + &row([10, 1, 0, 0], [255, 255, 0, 0]);
        assert_eq!(routes(&table), ["10.1.0.0/16".parse().unwrap()]);
    }
}
