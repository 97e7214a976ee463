//! Previews the captured messages from the time of a finding's write, and from just before the finding.

use std::collections::BTreeSet;

use maud::{Markup, html};
use ordalia_history::verdict::text::payload;
use ordalia_node::NodeId;
use ordalia_store::record::{CapturedEvent, Transfer};

use super::Explanation;
use crate::{format, pcapng};

/// The number of messages shown before the write, and for each of the two times.
const LEAD: usize = 10;
const MAX_MESSAGES: usize = 200;
/// The messages end this long after the damage.
const AFTERMATH_NS: u64 = 500_000_000;
const PREVIEW_CHARACTERS: usize = 200;

impl Explanation<'_> {
    /// The messages, with those marked that contain the value. Empty if no traffic was captured.
    pub(super) fn traffic(&self) -> Markup {
        let Some(capture) = self.loaded.capture() else { return html! {} };
        let time_ns = |transfer: &Transfer| capture.since_load(transfer.time_ns());
        let transfers = Vec::from_iter(capture.traffic.iter());
        let count_until = |ns: u64| transfers.iter().take_while(|transfer| time_ns(transfer) <= ns).count();
        let end = count_until(self.end_ns);
        let of_finding = end.saturating_sub(MAX_MESSAGES)..end;
        let of_write = self.damage().map_or(0..0, |(start_ns, end_ns)| {
            let first = count_until(start_ns).saturating_sub(LEAD);
            first..count_until(end_ns.saturating_add(AFTERMATH_NS)).min(first + MAX_MESSAGES)
        });
        let shown = BTreeSet::from_iter(of_write.chain(of_finding));
        let needle =
            self.trail().map(|trail| &trail.followed.needle).filter(|needle| needle.is_distinctive());
        html! {
            @if !transfers.is_empty() {
                h3 { "Messages at the time" }
                pre.traffic { @for &position in &shown {
                    @let transfer = transfers[position];
                    @if shown.first() != Some(&position) && !shown.contains(&(position - 1)) { "…\n" }
                    @let line = line(transfer, time_ns(transfer));
                    @if needle.is_some_and(|needle| needle.find(&transfer.payload).is_some()) { mark { (line) } } @else { (line) }
                    "\n"
                } }
                p.note {
                    @if needle.is_some() { "The highlighted messages contain the value. " }
                    "A dot stands for binary bytes. " a href=(pcapng::FILE) { (pcapng::FILE) } " has all captured traffic, for Wireshark."
                }
            }
        }
    }
}

fn line(transfer: &Transfer, time_ns: u64) -> String {
    // The port tells the connections of the clients apart.
    let name = |end: Option<NodeId>, port: u16| end.map_or(format!("client:{port}"), |node| node.to_string());
    format!(
        "{}  {} → {}{}  {}",
        format::precise_time(time_ns),
        name(transfer.from, transfer.ports.0),
        name(transfer.to, transfer.ports.1),
        if transfer.arrived_ns.is_none() { " (dropped)" } else { "" },
        payload(&transfer.payload, PREVIEW_CHARACTERS)
    )
}
