//! Captures the traffic that is delivered in one direction of a link.

use std::time::Duration;

use ordalia_history::nanos;
use ordalia_node::NodeId;
use ordalia_store::record::{Framing, Transfer};
use tokio::net::TcpStream;

use crate::recording::capture::TrafficCapture;

/// A connection's source and destination ports, as used by the programs at either end.
pub(crate) type Ports = (u16, u16);

/// Returns the peer ports of the proxy's two sockets, using 0 for a socket that was already reset.
pub(crate) fn ports(from: &TcpStream, to: &TcpStream) -> Ports {
    let port = |stream: &TcpStream| stream.peer_addr().map_or(0, |address| address.port());
    (port(from), port(to))
}

#[derive(Debug)]
pub(crate) struct TrafficLog {
    /// The sender, or `None` for the clients.
    pub from: Option<NodeId>,
    pub to: Option<NodeId>,
    pub capture: TrafficCapture,
}

impl TrafficLog {
    /// Captures bytes as they are delivered. `waited` is the time that they spent in the proxy.
    pub fn add(&self, bytes: &[u8], ports: Ports, waited: Duration, is_stream: bool) {
        let now_ns = ordalia_host::monotonic_ns();
        self.capture.push(Transfer {
            from: self.from,
            to: self.to,
            ports,
            framing: if is_stream { Framing::Stream } else { Framing::Lines },
            sent_ns: now_ns.saturating_sub(nanos(waited)),
            arrived_ns: Some(now_ns),
            length: bytes.len() as u32,
            payload: bytes.to_vec(),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transfer_records_time_spent_in_the_proxy() {
        let log = TrafficLog { from: None, to: None, capture: TrafficCapture::default() };
        log.add(b"vote\n", (1, 2), Duration::from_millis(3), false);
        let captured = log.capture.take();
        let transfer = captured.iter().next().unwrap();
        assert_eq!(transfer.arrived_ns, Some(transfer.sent_ns + 3_000_000));
    }
}
