//! Traces a value through the traffic between nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use ordalia_store::record::{CapturedEvent, Transfer};

use super::needle::preview;
use super::{Needle, Query, TrailEvent, TrailStep, Visibility};

/// Returns the value's first delivery on each link, and the first dropped message before that delivery.
pub(super) fn follow(query: &Query<'_>) -> (Vec<TrailStep>, Visibility) {
    let capture = query.capture;
    if !capture.has_peer_traffic {
        return (Vec::new(), Visibility::NotCaptured);
    }
    let is_between_nodes = |transfer: &&Transfer| transfer.from.is_some() && transfer.to.is_some();
    let transfers = capture.traffic.iter().filter(is_between_nodes);
    let is_in_span =
        |transfer: &&Transfer| (query.start_ns..=query.last_copy_ns).contains(&transfer.time_ns());

    let mut steps = Vec::new();
    let mut seen = BTreeSet::new();
    // Keep the end of each flow's previous transfer, because the value may be split across two packets.
    let mut tails = BTreeMap::<_, &[u8]>::new();
    for transfer in transfers.clone().filter(is_in_span) {
        let (from, to) = transfer.from.zip(transfer.to).expect("the transfers are between nodes");
        let bytes = transfer.payload.as_slice();
        let tail = &bytes[bytes.len().saturating_sub(Needle::MAX_BYTES)..];
        let previous = tails.insert(transfer.flow(), tail).unwrap_or_default();
        if seen.contains(&(from, to, true)) {
            continue;
        }
        if let Some(position) = locate(query.needle, previous, bytes)
            && seen.insert((from, to, transfer.arrived_ns.is_some()))
        {
            steps.push(TrailStep {
                time_ns: capture.since_load(transfer.sent_ns.max(query.start_ns)),
                node: from,
                event: TrailEvent::Sent {
                    to,
                    arrived_ns: transfer.arrived_ns.map(|ns| capture.since_load(ns)),
                },
                preview: preview(bytes, position),
            });
        }
    }

    // A node may forward requests in plain text but replicate them encoded. Forwarding involves only two nodes, so
    // require the value to appear on three.
    let nodes = BTreeSet::from_iter(transfers.clone().flat_map(|transfer| [transfer.from, transfer.to]));
    let is_seen_spreading = |needle: &Needle, span: RangeInclusive<u64>| {
        let mut reached = BTreeSet::new();
        let in_span = transfers.clone().filter(|transfer| span.contains(&transfer.time_ns()));
        in_span.filter(|transfer| needle.find(&transfer.payload).is_some()).any(|transfer| {
            reached.extend([transfer.from, transfer.to]);
            reached.len() >= nodes.len().min(3)
        })
    };
    (steps, query.visibility(capture.traffic.complete_after_ns(), is_seen_spreading))
}

/// Returns the value's position in `bytes`, or 0 if the value starts in `previous` and continues into `bytes`.
fn locate(needle: &Needle, previous: &[u8], bytes: &[u8]) -> Option<usize> {
    needle.find(bytes).or_else(|| {
        let seam = [previous, &bytes[..bytes.len().min(Needle::MAX_BYTES)]].concat();
        let is_split =
            needle.find(previous).is_none() && needle.find(&seam).is_some_and(|at| at < previous.len());
        is_split.then_some(0)
    })
}
