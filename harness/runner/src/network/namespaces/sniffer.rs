//! Captures the packets that the router delivers from one node to another; see `packet(7)`.

use std::io::{self, IoSliceMut};
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;

use etherparse::{NetSlice, SlicedPacket, TransportSlice};
use nix::libc;
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg, setsockopt, sockopt};
use ordalia_node::NodeId;
use ordalia_store::record::{Framing, Transfer};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};
use tokio::io::Interest;
use tokio::net::UdpSocket;

use super::address;
use crate::recording::capture::TrafficCapture;

/// Size of the socket's receive buffer.
const BUFFER_BYTES: usize = 8 << 20;

/// Maximum size of an IP packet.
const MAX_PACKET_BYTES: usize = 1 << 16;

/// Size of an IP packet that contains a bare TCP ACK with a timestamp option.
const ACK_BYTES: u32 = 52;

/// A packet socket that receives a copy of every data packet leaving the router. Tokio has no packet socket type, but
/// its `UdpSocket` works with any datagram socket.
#[derive(Debug)]
pub(super) struct Sniffer(UdpSocket);

impl Sniffer {
    /// Opens the socket in the calling thread's network namespace.
    pub(super) fn open() -> io::Result<Self> {
        let all_protocols = Protocol::from(i32::from((libc::ETH_P_ALL as u16).to_be()));
        let socket = Socket::new(Domain::PACKET, Type::DGRAM.nonblocking(), Some(all_protocols))?;
        socket.attach_filter(&filter())?;
        // Exceeding `net.core.rmem_max` requires real root, not just root in a user namespace.
        if setsockopt(&socket, sockopt::RcvBufForce, &BUFFER_BYTES).is_err() {
            socket.set_recv_buffer_size(BUFFER_BYTES)?;
        }
        setsockopt(&socket, sockopt::RxqOvfl, &1)?;
        UdpSocket::from_std(socket.into()).map(Self)
    }

    /// Adds all packets to a capture. Returns only if the socket fails.
    pub(super) async fn run(self, capture: TrafficCapture) {
        let mut packet = vec![0; MAX_PACKET_BYTES];
        let mut missed_before = 0;
        loop {
            let received = self.0.async_io(Interest::READABLE, || receive(&self.0, &mut packet)).await;
            let Ok((length, missed)) = received else { return capture.note_gap(u64::MAX) };
            let now_ns = ordalia_host::monotonic_ns();
            if std::mem::replace(&mut missed_before, missed) != missed {
                capture.note_gap(now_ns);
            }
            if let Some(transfer) = parse(&packet[..length], now_ns) {
                capture.push(transfer);
            }
        }
    }
}

/// Reads a packet. Returns its length and the total number of packets dropped because the receive buffer was full.
fn receive(socket: &UdpSocket, packet: &mut [u8]) -> io::Result<(usize, u32)> {
    let mut control = nix::cmsg_space!(u32);
    let mut buffers = [IoSliceMut::new(packet)];
    let message = recvmsg::<()>(socket.as_raw_fd(), &mut buffers, Some(&mut control), MsgFlags::empty())?;
    let missed = match message.cmsgs()?.next() {
        Some(ControlMessageOwned::RxqOvfl(missed)) => missed,
        _ => 0,
    };
    Ok((message.bytes, missed))
}

/// Returns a BPF program that discards client packets, bare ACKs, and the incoming copy of each forwarded packet.
fn filter() -> [SockFilter; 10] {
    let load = |size: u32, offset: i32| {
        SockFilter::new((libc::BPF_LD | size | libc::BPF_ABS) as u16, 0, 0, offset as u32)
    };
    // `if_true` and `if_false` are the number of instructions to skip.
    let jump = |test: u32, value: u32, if_true, if_false| {
        SockFilter::new((libc::BPF_JMP | test | libc::BPF_K) as u16, if_true, if_false, value)
    };
    let keep = |bytes: usize| SockFilter::new((libc::BPF_RET | libc::BPF_K) as u16, 0, 0, bytes as u32);
    [
        load(libc::BPF_W, libc::SKF_AD_OFF + libc::SKF_AD_PKTTYPE),
        jump(libc::BPF_JEQ, libc::PACKET_OUTGOING.into(), 0, 7),
        // The last byte of the source address distinguishes nodes from the router, where the clients run.
        load(libc::BPF_B, 15),
        jump(libc::BPF_JEQ, address(NodeId::new(1)).octets()[3].into(), 0, 5),
        // Keep all UDP packets, and any other packet that is larger than a bare ACK.
        load(libc::BPF_B, 9),
        jump(libc::BPF_JEQ, libc::IPPROTO_UDP as u32, 2, 0),
        load(libc::BPF_H, 2),
        jump(libc::BPF_JGT, ACK_BYTES, 0, 1),
        keep(MAX_PACKET_BYTES),
        keep(0),
    ]
}

/// Parses a TCP or UDP packet that carries data between two nodes. Returns `None` for any other packet.
fn parse(packet: &[u8], now_ns: u64) -> Option<Transfer> {
    let SlicedPacket { net: Some(NetSlice::Ipv4(ip)), transport, .. } = SlicedPacket::from_ip(packet).ok()?
    else {
        return None;
    };
    let (ports, framing, payload) = match transport? {
        TransportSlice::Tcp(tcp) => (
            (tcp.source_port(), tcp.destination_port()),
            Framing::Segment(tcp.sequence_number()),
            tcp.payload(),
        ),
        TransportSlice::Udp(udp) => {
            ((udp.source_port(), udp.destination_port()), Framing::Datagram, udp.payload())
        }
        _ => return None,
    };
    let from = Some(node_at(ip.header().source_addr())?);
    let to = Some(node_at(ip.header().destination_addr())?);
    (!payload.is_empty() && from != to).then(|| Transfer {
        from,
        to,
        ports,
        framing,
        sent_ns: now_ns,
        arrived_ns: Some(now_ns),
        length: payload.len() as u32,
        payload: payload.to_vec(),
    })
}

fn node_at(ip: Ipv4Addr) -> Option<NodeId> {
    let number = ip.octets()[2];
    (number > 0).then(|| NodeId::new(number.into())).filter(|node| address(*node) == ip)
}

#[cfg(test)]
mod tests {
    use etherparse::PacketBuilder;

    use super::*;

    fn segment(source: [u8; 4], payload: &[u8]) -> Option<Transfer> {
        let mut packet = Vec::new();
        PacketBuilder::ipv4(source, [10, 77, 2, 2], 64)
            .tcp(1000, 80, 7, 0)
            .write(&mut packet, payload)
            .unwrap();
        parse(&packet, 5)
    }

    #[test]
    fn peer_segment_is_captured_with_its_sequence_number() {
        let transfer = segment([10, 77, 1, 2], b"vote").unwrap();
        assert_eq!(transfer.flow(), (Some(NodeId::new(1)), Some(NodeId::new(2)), (1000, 80)));
        assert_eq!((transfer.framing, transfer.payload), (Framing::Segment(7), b"vote".to_vec()));
    }

    #[test]
    fn client_segment_is_not_captured() {
        assert_eq!(segment([10, 77, 2, 1], b"read"), None);
    }
}
