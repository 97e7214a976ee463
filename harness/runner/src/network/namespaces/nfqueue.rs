//! The kernel's `nfnetlink_queue` packet queue, which hands packets to this process and holds each one until
//! it receives a verdict.
//!
//! The message layout follows `linux/netfilter/nfnetlink_queue.h`. The protocol is implemented here because existing
//! crates either cannot wait for a packet with a timeout or depend on a C library.

use std::io::{self, Read};

use nix::libc;
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::net::UdpSocket;

use super::rules::QUEUED;

/// The combined size of `nlmsghdr` and `nfgenmsg`, which start every message.
const HEADER: usize = 20;

/// The maximum number of packets that the kernel queues. Excess packets pass straight through, so a delay
/// never becomes a loss.
const MAX_PACKETS: u32 = 16_384;

/// A netlink socket bound to our queue, in the network namespace where it was opened. Tokio has no netlink socket type,
/// but its `UdpSocket` works with any datagram socket.
#[derive(Debug)]
pub(super) struct Queue(UdpSocket);

/// An IP packet awaiting a verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Packet {
    pub id: u32,
    pub bytes: Vec<u8>,
}

impl Queue {
    /// Binds the queue. GSO is left disabled, so the kernel splits large segments and fills in checksums before
    /// queueing them.
    pub(super) fn open() -> io::Result<Self> {
        let protocol = Protocol::from(libc::NETLINK_NETFILTER);
        let socket = Socket::new(Domain::from(libc::AF_NETLINK), Type::RAW, Some(protocol))?;
        socket.set_recv_buffer_size(1 << 22)?;
        let fail_open = (libc::NFQA_CFG_F_FAIL_OPEN as u32).to_be_bytes();
        let attributes: [(i32, &[u8]); 5] = [
            (libc::NFQA_CFG_CMD, &[libc::NFQNL_CFG_CMD_BIND as u8, 0, 0, 0]),
            (libc::NFQA_CFG_PARAMS, &[0, 0, 0xff, 0xff, libc::NFQNL_COPY_PACKET as u8]),
            (libc::NFQA_CFG_QUEUE_MAXLEN, &MAX_PACKETS.to_be_bytes()),
            (libc::NFQA_CFG_MASK, &fail_open),
            (libc::NFQA_CFG_FLAGS, &fail_open),
        ];
        socket.send(&message(libc::NFQNL_MSG_CONFIG, libc::NLM_F_ACK, &attributes))?;
        let mut response = [0; 256];
        let length = (&socket).read(&mut response)?;
        check_ack(&response[..length])?;
        socket.set_nonblocking(true).and_then(|()| UdpSocket::from_std(socket.into())).map(Self)
    }

    /// Waits for the next packet. `buffer` must be large enough for any packet.
    pub(super) async fn receive(&self, buffer: &mut [u8]) -> io::Result<Packet> {
        loop {
            match self.0.recv(buffer).await {
                // The socket buffer overflowed. The queue fails open, so the excess packets were not lost.
                Err(error) if error.raw_os_error() == Some(libc::ENOBUFS) => {}
                read => {
                    if let Some(packet) = Packet::parse(&buffer[..read?]) {
                        return Ok(packet);
                    }
                }
            }
        }
    }

    /// Accepts or drops a packet.
    pub(super) fn set_verdict(&self, id: u32, passes: bool) -> io::Result<()> {
        let verdict = if passes { libc::NF_ACCEPT } else { libc::NF_DROP } as u32;
        let header = [verdict.to_be_bytes(), id.to_be_bytes()].concat();
        let message = message(libc::NFQNL_MSG_VERDICT, 0, &[(libc::NFQA_VERDICT_HDR, &header)]);
        // The kernel processes the verdict synchronously, so this never blocks.
        SockRef::from(&self.0).send(&message).map(drop)
    }
}

/// Fails unless this kernel response is an acknowledgement.
pub(super) fn check_ack(response: &[u8]) -> io::Result<()> {
    match response.get(16..).and_then(|rest| rest.first_chunk()).map(|code| i32::from_ne_bytes(*code)) {
        Some(0) => Ok(()),
        code => Err(io::Error::from_raw_os_error(code.map_or(libc::EPROTO, |code| -code))),
    }
}

/// Builds a netlink message for our queue.
fn message(kind: i32, flags: i32, fields: &[(i32, &[u8])]) -> Vec<u8> {
    netfilter_message(libc::NFNL_SUBSYS_QUEUE << 8 | kind, flags, (0, QUEUED), fields)
}

/// Builds an nfnetlink request for the given address family and resource ID.
pub(super) fn netfilter_message(
    kind: i32,
    flags: i32,
    (family, resource): (u8, u16),
    fields: &[(i32, &[u8])],
) -> Vec<u8> {
    let mut bytes = [vec![0; HEADER], attributes(fields)].concat();
    let length = bytes.len() as u32;
    bytes[..4].copy_from_slice(&length.to_ne_bytes());
    bytes[4..6].copy_from_slice(&(kind as u16).to_ne_bytes());
    bytes[6..8].copy_from_slice(&((libc::NLM_F_REQUEST | flags) as u16).to_ne_bytes());
    bytes[16] = family;
    bytes[18..20].copy_from_slice(&resource.to_be_bytes());
    bytes
}

/// Encodes `(type, value)` pairs as netlink attributes.
pub(super) fn attributes(fields: &[(i32, &[u8])]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (kind, value) in fields {
        bytes.extend([(4 + value.len() as u16).to_ne_bytes(), (*kind as u16).to_ne_bytes()].as_flattened());
        bytes.extend(*value);
        bytes.resize(bytes.len().next_multiple_of(4), 0);
    }
    bytes
}

impl Packet {
    /// Returns `None` unless the message contains a queued packet.
    fn parse(message: &[u8]) -> Option<Self> {
        let number = |bytes: &[u8], at: usize| Some(u16::from_ne_bytes(*bytes.get(at..)?.first_chunk()?));
        if i32::from(number(message, 4)?) != libc::NFNL_SUBSYS_QUEUE << 8 | libc::NFQNL_MSG_PACKET {
            return None;
        }
        let mut rest = message.get(HEADER..)?;
        let mut id = None;
        let mut bytes = Vec::new();
        while let Some((length, kind)) = number(rest, 0).map(usize::from).zip(number(rest, 2)) {
            let value = rest.get(4..length)?;
            match i32::from(kind) {
                libc::NFQA_PACKET_HDR => id = value.first_chunk().copied().map(u32::from_be_bytes),
                libc::NFQA_PAYLOAD => bytes = value.to_vec(),
                _ => {}
            }
            rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
        Some(Self { id: id?, bytes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_accepts_only_complete_packet_messages() {
        let attributes: [(i32, &[u8]); 3] = [
            (libc::NFQA_PACKET_HDR, &[0, 0, 1, 2, 8, 0, 2]),
            (libc::NFQA_MARK, &[0; 4]),
            (libc::NFQA_PAYLOAD, b"hello"),
        ];
        let bytes = message(libc::NFQNL_MSG_PACKET, 0, &attributes);
        assert_eq!(Packet::parse(&bytes), Some(Packet { id: 258, bytes: b"hello".to_vec() }));
        assert_eq!(Packet::parse(&bytes[..bytes.len() - 4]), None);
        assert_eq!(Packet::parse(&message(libc::NFQNL_MSG_CONFIG, 0, &attributes)), None);
    }
}
