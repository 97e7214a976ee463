//! The format of `traffic.json`: when the nodes exchanged how many bytes, around the moments that matter to a finding.

use std::collections::BTreeSet;

use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use super::Capture;
use crate::record::{RecordError, RunDirectory, read_json, write_whole};

const FILE: &str = "traffic.json";

/// The number of transfers that are kept on each side of a moment.
const NEIGHBOURS: usize = 1_500;

/// A part of the traffic between nodes, without its contents. Times are nanoseconds since the start of the load.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrafficExcerpt {
    /// The first and the last time of each part that is kept.
    pub spans: Vec<(u64, u64)>,
    /// The transfers, in the order in which they were sent.
    pub transfers: Vec<PeerTransfer>,
}

/// A piece of a TCP stream, or a UDP datagram, between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerTransfer {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// When the network took the bytes.
    pub sent_ns: u64,
    /// When the bytes reached the receiver's machine, or `None` if a fault dropped them.
    pub arrived_ns: Option<u64>,
    /// The number of bytes.
    pub length: u32,
}

impl TrafficExcerpt {
    /// Keeps the transfers of a capture that are nearest to each of these moments.
    pub fn around(capture: &Capture, moments: &[u64]) -> Self {
        let of_load = capture.traffic.iter().filter(|transfer| transfer.sent_ns >= capture.load_start_ns);
        let mut all = Vec::from_iter(of_load.filter_map(|transfer| {
            Some(PeerTransfer {
                from: transfer.from?,
                to: transfer.to?,
                sent_ns: capture.since_load(transfer.sent_ns),
                arrived_ns: transfer.arrived_ns.map(|ns| capture.since_load(ns)),
                length: transfer.length,
            })
        }));
        all.sort_by_key(|transfer| transfer.sent_ns);

        let neighbours = |moment: &u64| {
            let position = all.partition_point(|transfer| transfer.sent_ns < *moment);
            position.saturating_sub(NEIGHBOURS)..all.len().min(position + NEIGHBOURS)
        };
        let kept = Vec::from_iter(BTreeSet::from_iter(moments.iter().flat_map(neighbours)));
        // A part reaches to the transfers that were left out, because nothing was sent until then.
        let span = |part: &[usize]| {
            let start_ns = part[0].checked_sub(1).map_or(0, |before| all[before].sent_ns);
            (start_ns, all.get(part[part.len() - 1] + 1).map_or(u64::MAX, |after| after.sent_ns))
        };
        Self {
            spans: kept.chunk_by(|one, next| one + 1 == *next).map(span).collect(),
            transfers: kept.iter().map(|position| all[*position]).collect(),
        }
    }

    /// Reads the excerpt of a run. Returns `None` if it has none.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is corrupt.
    pub fn read(run: &RunDirectory) -> Result<Option<Self>, RecordError> {
        let file = run.file(FILE);
        file.exists().then(|| read_json(&file, "the times of the traffic")).transpose()
    }

    /// Stores the excerpt in a run, unless it is empty.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, run: &RunDirectory) -> Result<(), RecordError> {
        if self.transfers.is_empty() {
            return Ok(());
        }
        write_whole(&run.file(FILE), |writer| Ok(serde_json::to_writer(writer, self)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Transfer;

    #[test]
    fn an_excerpt_has_the_neighbours_of_each_moment_and_no_traffic_of_clients() {
        let mut capture = Capture::new(0);
        let [from, to] = [1, 2].map(|number| Some(NodeId::new(number)));
        for sent_ns in 0..20_000 {
            capture.traffic.push(Transfer { from, to, sent_ns, ..Transfer::default() });
            capture.traffic.push(Transfer { to, sent_ns, ..Transfer::default() });
        }
        let excerpt = TrafficExcerpt::around(&capture, &[5_000, 6_000, 19_999]);
        assert_eq!(excerpt.spans, [(3_499, 7_500), (18_498, u64::MAX)]);
        assert_eq!(excerpt.transfers.len(), 4_000 + 1_501);
    }
}
