//! Truncates TCP segments in IPv4 packets, and forges TCP resets. See RFC 791 and RFC 9293 for the header layouts.

use internet_checksum::Checksum;

const PROTOCOL_TCP: u8 = 6;
const MIN_HEADER_BYTES: usize = 20;
/// ACK and PSH. Segments with any other flag, such as FIN, are never truncated.
const DATA_FLAGS: u8 = 0x18;
const FLAG_RST: u8 = 0x04;

/// One direction of a TCP connection: the source and destination addresses, and the source and destination ports.
pub(super) type Flow = ([u8; 8], [u8; 4]);

/// Returns the fixed part of a packet's TCP header. `None` for other protocols and for fragments.
fn tcp_header(packet: &[u8]) -> Option<&[u8; MIN_HEADER_BYTES]> {
    let ip = packet.first_chunk::<MIN_HEADER_BYTES>()?;
    if ip[9] != PROTOCOL_TCP || is_fragment(packet) {
        return None;
    }
    packet.get(usize::from(ip[0] & 0x0f) * 4..)?.first_chunk()
}

/// Returns whether the IPv4 header has the "more fragments" flag or a nonzero fragment offset.
pub(super) fn is_fragment(packet: &[u8]) -> bool {
    packet.get(6..8).is_none_or(|field| field[0] & 0x3f != 0 || field[1] != 0)
}

/// Returns the flow of a TCP segment, or `None` for any other packet.
pub(super) fn flow(packet: &[u8]) -> Option<Flow> {
    let ports = *tcp_header(packet)?.first_chunk()?;
    Some((*packet[12..].first_chunk()?, ports))
}

/// Builds a RST for the segment's receiver. It is valid only if this segment is the next one that the receiver expects.
pub(super) fn reset_for_receiver(packet: &[u8]) -> Option<Vec<u8>> {
    let sequence = &tcp_header(packet)?[4..8];
    reset(flow(packet)?, sequence)
}

/// Builds a RST for the segment's sender. It is valid only if the sender has received no data since sending the
/// segment.
pub(super) fn reset_for_sender(packet: &[u8]) -> Option<Vec<u8>> {
    let acknowledgement = &tcp_header(packet)?[8..12];
    let (mut addresses, mut ports) = flow(packet)?;
    addresses.rotate_left(4);
    ports.rotate_left(2);
    reset((addresses, ports), acknowledgement)
}

/// Builds a RST. TCP ignores it unless `sequence` is exactly the next expected number (RFC 5961, section 3).
fn reset((addresses, ports): Flow, sequence: &[u8]) -> Option<Vec<u8>> {
    let ip = [0x45, 0, 0, 0, 0, 0, 0, 0, 64, PROTOCOL_TCP, 0, 0];
    let rest = [0, 0, 0, 0, 0x50, FLAG_RST, 0, 0, 0, 0, 0, 0];
    with_checksum([&ip[..], &addresses, &ports, sequence, &rest].concat(), MIN_HEADER_BYTES)
}

/// Returns the offsets of the TCP header and the payload, or `None` unless the packet is a plain data segment.
pub(super) fn offsets(packet: &[u8]) -> Option<(usize, usize)> {
    let tcp = usize::from(packet.first()? & 0x0f) * 4;
    let header = packet.get(tcp..)?.first_chunk::<MIN_HEADER_BYTES>()?;
    let payload = tcp + usize::from(header[12] >> 4) * 4;
    let is_well_formed =
        tcp >= MIN_HEADER_BYTES && (tcp + MIN_HEADER_BYTES..=packet.len()).contains(&payload);
    (is_well_formed && packet[9] == PROTOCOL_TCP && header[13] & !DATA_FLAGS == 0).then_some((tcp, payload))
}

/// Truncates the payload to `length` bytes. The raw socket fills in the IP length and checksum when sending.
pub(super) fn truncated(packet: &[u8], length: usize) -> Option<Vec<u8>> {
    let (tcp, payload) = offsets(packet)?;
    with_checksum(packet.get(..payload + length)?.to_vec(), tcp)
}

/// Updates the checksum of the TCP header at the offset `tcp`.
fn with_checksum(mut packet: Vec<u8>, tcp: usize) -> Option<Vec<u8>> {
    let checksum_field = tcp + 16..tcp + 18;
    packet[checksum_field.clone()].fill(0);

    // The checksum also covers a pseudo-header: both addresses, the protocol and the segment length.
    let mut checksum = Checksum::new();
    checksum.add_bytes(&packet[12..20]);
    checksum.add_bytes(&[0, PROTOCOL_TCP]);
    checksum.add_bytes(&u16::try_from(packet.len() - tcp).ok()?.to_be_bytes());
    checksum.add_bytes(&packet[tcp..]);
    packet[checksum_field].copy_from_slice(&checksum.checksum());
    Some(packet)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A packet from 10.0.0.1 to 10.0.0.2 with these TCP flags.
    fn packet(flags: u8) -> Vec<u8> {
        let ip = [0x45, 0, 0, 45, 0, 0, 0, 0, 64, 6, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2];
        let tcp = [0, 1, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0x50, flags, 0, 0, 0xaa, 0xaa, 0, 0];
        [&ip[..], &tcp, &[1, 2, 3, 4, 5]].concat()
    }

    #[test]
    fn truncation_updates_the_checksum() {
        let sum: u16 = 0x0a01 + 0x0a02 + 6 + 23 + 1 + 2 + 0x5018 + 0x0102 + 0x0300;
        let short = truncated(&packet(DATA_FLAGS), 3).unwrap();
        assert_eq!(short[40..], [1, 2, 3]);
        assert_eq!(short[36..38], (!sum).to_be_bytes());
    }

    #[test]
    fn sender_reset_swaps_endpoints_and_uses_the_ack_number() {
        let mut segment = packet(DATA_FLAGS);
        segment[28..32].copy_from_slice(&[9, 8, 7, 6]);
        let reset = reset_for_sender(&segment).unwrap();
        assert_eq!(reset[12..28], [10, 0, 0, 2, 10, 0, 0, 1, 0, 2, 0, 1, 9, 8, 7, 6]);
    }

    #[test]
    fn fin_segment_is_not_truncated() {
        assert_eq!(truncated(&packet(0x19), 3), None);
    }
}
