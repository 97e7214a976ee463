//! The traffic on each link.

use std::collections::BTreeSet;

use maud::{Markup, html};
use ordalia_store::record::LinkTotals;

use crate::format;
use crate::load::LoadedRun;
use crate::markup::scrolling;

/// A matrix of senders and receivers. A darker colour means more bytes.
pub(super) fn section(loaded: &LoadedRun) -> Markup {
    html! {
        section #links {
            h2 { "Links" }
            @if loaded.links.is_empty() {
                p.absent { "No link counters were recorded." }
            } @else {
                (scrolling(&matrix(&loaded.links)))
                p.note {
                    "Traffic from each row's node to each column's node: messages (bold), bytes, \
                     messages dropped by faults "
                    "(−) and messages duplicated by faults (×2). A darker colour means more bytes."
                }
            }
        }
    }
}

/// The table of all links, by sender and receiver.
fn matrix(links: &[LinkTotals]) -> Markup {
    let names: BTreeSet<&str> = links.iter().flat_map(|link| [link.from.as_str(), &link.to]).collect();
    let max_bytes = links.iter().map(|link| link.bytes).max().unwrap_or(0).max(1);
    html! {
        table.matrix {
            thead { tr { th { "from \\ to" } @for to in &names { th { (to) } } } }
            tbody {
                @for from in &names {
                    tr {
                        th scope="row" { (from) }
                        @for to in &names {
                            (cell(links.iter().find(|link| link.from == **from && link.to == **to), max_bytes))
                        }
                    }
                }
            }
        }
    }
}

/// The table cell of one link.
fn cell(link: Option<&LinkTotals>, max_bytes: u64) -> Markup {
    let Some(link) = link else { return html! { td.none {} } };
    let heat = (link.bytes as f64 / max_bytes as f64 * 45.0).round() as u64;
    html! {
        td.number style={ "--heat:" (heat) "%" } title=(format::many(link.connections, "connection")) {
            b { (format::count(link.messages)) }
            span.quiet { (format::bytes(link.bytes)) }
            @if link.dropped > 0 { span.dropped { "−" (format::count(link.dropped)) } }
            @if link.duplicated > 0 { span.quiet { "×2: " (format::count(link.duplicated)) } }
        }
    }
}
