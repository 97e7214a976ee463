//! The network interface on which a node finds its own address.
//!
//! All guests share one network namespace, but only one thread runs at a time. So a single interface suffices: it gets the caller's
//! address just before each query. No packet ever uses it.

use std::fs;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc;
use nix::sys::socket::{AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockType, getsockname, send, socket};

use super::state::OpenFile;
use super::{Tracer, sys};
use crate::{Failure, Host};

/// The two ends of a veth pair. An interface is running only if its peer is up.
const NAME: &str = "eth0";
const PEER_NAME: &str = "peer0";
/// The alias that has the address if the kernel has no veth devices.
const FALLBACK_NAME: &str = "lo:1";

const NETMASK: Ipv4Addr = Ipv4Addr::new(255, 255, 255, 0);
const VETH_INFO_PEER: u16 = 1;
/// The offset of the value in a `struct ifreq`.
const VALUE_OFFSET: usize = 16;

/// The interface, once a guest has asked for it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interface {
    name: &'static str,
    address: Ipv4Addr,
}

impl Tracer {
    /// Gives the interface the address of a host.
    pub(super) fn show_own_address(&mut self, host: Host) -> Result<(), Failure> {
        let Some(address) = self.network.address_of(host) else { return Ok(()) };
        let name = match self.interface {
            Some(interface) if interface.address == address => return Ok(()),
            Some(interface) => interface.name,
            None => create_pair().map_or(FALLBACK_NAME, |()| NAME),
        };
        for (request, ip) in [(libc::SIOCSIFADDR, address), (libc::SIOCSIFNETMASK, NETMASK)] {
            let value = [[libc::AF_INET as u8, 0, 0, 0], ip.octets()].concat();
            ask(request, name, &value).map_err(Failure::internal("set the address of an interface"))?;
        }
        self.interface = Some(Interface { name, address });
        Ok(())
    }
}

pub(super) fn is_netlink(file: &OpenFile) -> bool {
    getsockname::<NetlinkAddr>(file.copy.as_raw_fd()).is_ok()
}

pub(super) fn bring_up(name: &str) -> Result<(), Errno> {
    ask(libc::SIOCSIFFLAGS, name, &[libc::IFF_UP as u8]).map(drop)
}

/// Makes an `ioctl` about an interface, and returns the first byte of the resulting value.
fn ask(request: u64, name: &str, value: &[u8]) -> Result<u8, Errno> {
    let mut argument: sys::InterfaceRequest = [0; _];
    argument[..name.len()].copy_from_slice(name.as_bytes());
    argument[VALUE_OFFSET..][..value.len()].copy_from_slice(value);
    sys::ask_interface(request, &mut argument)?;
    Ok(argument[VALUE_OFFSET])
}

/// Stops new interfaces from configuring IPv6, which the kernel does in real time. `/proc/sys` must still be writable.
pub(super) fn disable_autoconfiguration() {
    // A kernel without IPv6 has no such setting.
    let _ = fs::write("/proc/sys/net/ipv6/conf/default/disable_ipv6", "1");
}

/// Creates the veth pair, and waits until it is running; see `rtnetlink(7)`.
fn create_pair() -> Result<(), Errno> {
    let peer = attribute(libc::IFLA_INFO_DATA, &attribute(VETH_INFO_PEER, &link(PEER_NAME, 2)));
    let kind = [attribute(libc::IFLA_INFO_KIND, b"veth"), peer].concat();
    let body = [link(NAME, 1), attribute(libc::IFLA_LINKINFO, &kind)].concat();
    let length = (size_of::<libc::nlmsghdr>() + body.len()) as u32;
    let flags = (libc::NLM_F_REQUEST | libc::NLM_F_CREATE) as u16;
    let message =
        [&length.to_ne_bytes()[..], &libc::RTM_NEWLINK.to_ne_bytes(), &flags.to_ne_bytes(), &[0; 8], &body]
            .concat();
    let netlink = socket(AddressFamily::Netlink, SockType::Raw, SockFlag::SOCK_CLOEXEC, None)?;
    send(netlink.as_raw_fd(), &message, MsgFlags::empty())?;

    bring_up(NAME)?;
    bring_up(PEER_NAME)?;
    // A kernel thread notices the carrier, within a second.
    for name in [NAME, PEER_NAME] {
        while ask(libc::SIOCGIFFLAGS, name, &[])? & libc::IFF_RUNNING as u8 == 0 {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
    Ok(())
}

/// An empty `struct ifinfomsg`, a name, and a fixed hardware address in place of a random one.
fn link(name: &str, number: u8) -> Vec<u8> {
    let name = attribute(libc::IFLA_IFNAME, format!("{name}\0").as_bytes());
    [vec![0; 16], name, attribute(libc::IFLA_ADDRESS, &[2, 0, 0, 0, 0, number])].concat()
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(4 + value.len() as u16).to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}
