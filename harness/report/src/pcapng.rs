//! Exports the captured traffic for Wireshark.
//!
//! A capture has payloads and ports, so the IP, TCP and UDP headers are synthesized. Node `nI` has the address 10.77.I.2, as in a
//! network namespace, and the clients have 10.77.0.1. The epoch is the start of the load, so
//! Wireshark shows the times of the report. Earlier packets are at 0.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, Write};
use std::net::Ipv4Addr;
use std::time::Duration;

use etherparse::PacketBuilder;
use ordalia_node::NodeId;
use ordalia_store::record::{Capture, CapturedEvent, ConfinedPath, Framing, Transfer};
use pcap_file::DataLink;
use pcap_file::pcapng::PcapNgWriter;
use pcap_file::pcapng::blocks::enhanced_packet::{EnhancedPacketBlock, EnhancedPacketOption};
use pcap_file::pcapng::blocks::interface_description::InterfaceDescriptionBlock;
use pcap_file::pcapng::blocks::name_resolution::{Ipv4Record, NameResolutionBlock, Record};
use pcap_file::pcapng::blocks::opt_common::CommonOption;

use crate::ReportError;

/// The name of the file in the report's directory.
pub(crate) const FILE: &str = "traffic.pcapng";

/// The most data in one packet, so that its length fits the IP header.
const MAX_DATA_BYTES: usize = 65_000;
const TTL: u8 = 64;

/// Writes the file.
pub(crate) fn write(path: &ConfinedPath, capture: &Capture, nodes: &[NodeId]) -> Result<(), ReportError> {
    let written = path.replace(|file| export(capture, nodes, BufWriter::new(file))?.flush());
    written.map_err(|source| ReportError::Write { path: path.path().to_owned(), source })
}

fn export<W: Write>(capture: &Capture, nodes: &[NodeId], file: W) -> io::Result<W> {
    let mut writer = PcapNgWriter::new(file).map_err(io::Error::other)?;
    writer.write_pcapng_block(InterfaceDescriptionBlock::new(DataLink::RAW, 0)).map_err(io::Error::other)?;
    let records = nodes.iter().copied().map(Some).chain([None]).map(|node| {
        let name = node.map_or("clients".to_owned(), |node| node.to_string());
        Record::Ipv4(Ipv4Record { ip_addr: address(node), names: vec![name.into()] })
    });
    let names = NameResolutionBlock { records: records.collect(), options: Vec::new() };
    writer.write_pcapng_block(names).map_err(io::Error::other)?;

    // The next sequence number of each flow.
    let mut sequences = BTreeMap::new();
    for transfer in capture.traffic.iter() {
        let sequence = match transfer.framing {
            Framing::Segment(sequence) => sequence,
            _ => sequences.get(&transfer.flow()).copied().unwrap_or(1),
        };
        sequences.insert(transfer.flow(), sequence.wrapping_add(transfer.length));
        let (source_port, destination_port) = transfer.ports;
        let reverse = (transfer.to, transfer.from, (destination_port, source_port));
        let acknowledged = sequences.get(&reverse).copied();

        for (number, data) in transfer.payload.chunks(MAX_DATA_BYTES).enumerate() {
            let sequence = sequence.wrapping_add((number * MAX_DATA_BYTES) as u32);
            let packet = packet(transfer, sequence, acknowledged, data)?;
            let block = EnhancedPacketBlock {
                interface_id: 0,
                timestamp: timestamp(capture, transfer),
                original_len: packet.len() as u32,
                data: packet.into(),
                options: Vec::from_iter(comment(transfer)),
            };
            writer.write_pcapng_block(block).map_err(io::Error::other)?;
        }
    }
    Ok(writer.into_inner())
}

fn address(node: Option<NodeId>) -> Ipv4Addr {
    let Some(node) = node else { return Ipv4Addr::new(10, 77, 0, 1) };
    let [high, low] = node.number().to_be_bytes();
    Ipv4Addr::new(10, 77_u8.wrapping_add(high), low, 2)
}

/// The time of the report, as seconds since the epoch.
fn timestamp(capture: &Capture, transfer: &Transfer) -> Duration {
    Duration::from_nanos(capture.since_load(transfer.time_ns()))
}

fn packet(transfer: &Transfer, sequence: u32, acknowledged: Option<u32>, data: &[u8]) -> io::Result<Vec<u8>> {
    let ip = PacketBuilder::ipv4(address(transfer.from).octets(), address(transfer.to).octets(), TTL);
    let (source_port, destination_port) = transfer.ports;
    let mut packet = Vec::new();
    let written = if transfer.framing == Framing::Datagram {
        ip.udp(source_port, destination_port).write(&mut packet, data)
    } else {
        let tcp = ip.tcp(source_port, destination_port, sequence, u16::MAX).psh();
        let tcp = match acknowledged {
            Some(acknowledged) => tcp.ack(acknowledged),
            None => tcp,
        };
        tcp.write(&mut packet, data)
    };
    written.map_err(io::Error::other)?;
    Ok(packet)
}

/// Says what the bytes of a packet cannot show.
fn comment(transfer: &Transfer) -> Option<EnhancedPacketOption<'static>> {
    let text = if transfer.arrived_ns.is_none() {
        "dropped by a fault".to_owned()
    } else if transfer.payload.len() < transfer.length as usize {
        format!("the start of {} bytes", transfer.length)
    } else {
        return None;
    };
    Some(EnhancedPacketOption::Common(CommonOption::Comment(text.into())))
}

#[cfg(test)]
mod tests {
    use etherparse::{SlicedPacket, TransportSlice};
    use pcap_file::pcapng::PcapNgParser;

    use super::*;

    /// The sequence number and the length of each exported segment, for transfers of these lengths in one flow.
    fn segments(lengths: &[usize]) -> Vec<(u32, usize)> {
        let mut capture = Capture::new(0);
        for &length in lengths {
            capture.traffic.push(Transfer {
                length: length as u32,
                payload: vec![0; length],
                ..Transfer::default()
            });
        }
        let file = export(&capture, &NodeId::all(1), Vec::new()).unwrap();
        let (mut rest, mut parser) = PcapNgParser::new(&file).unwrap();
        let mut segments = Vec::new();
        while !rest.is_empty() {
            let (later, block) = parser.next_block(rest).unwrap();
            rest = later;
            if let Some(packet) = block.into_enhanced_packet()
                && let Some(TransportSlice::Tcp(tcp)) = SlicedPacket::from_ip(&packet.data).unwrap().transport
            {
                segments.push((tcp.sequence_number(), tcp.payload().len()));
            }
        }
        segments
    }

    #[test]
    fn a_stream_becomes_consecutive_segments_that_fit_an_ip_packet() {
        assert_eq!(segments(&[4, 65_536, 2]), [(1, 4), (5, 65_000), (65_005, 536), (65_541, 2)]);
    }
}
