//! Outcomes, errors and latencies of each operation name.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia_history::Name;

use crate::format;
use crate::load::LoadedRun;
use crate::markup::scrolling;
use crate::quantiles::{Basis, Quantiles};
use crate::statistics::Tally;

/// The section with both tables.
pub(super) fn section(loaded: &LoadedRun) -> Markup {
    let tallies = &loaded.statistics.by_name;
    html! {
        section #operations {
            h2 { "Operations" }
            @if tallies.is_empty() {
                p.absent { "No operations were recorded." }
            } @else {
                (scrolling(&outcomes(tallies)))
            }
            @if !tallies.is_empty() && !loaded.lacks_times {
                h3 { "Latency of ok operations" }
                (scrolling(&latencies(tallies)))
                p.note {
                    @if loaded.statistics.is_exact {
                        "Exact nearest-rank quantiles, measured from invocation to completion."
                    } @else {
                        "Measured from invocation to completion. Because the run is long, all \
                         quantiles on this page come from histograms "
                        "and are accurate to within 0.4 %. Counts and maxima are exact."
                    }
                    @if tallies.values().any(|tally| tally.latency(Basis::Intended).is_some()) {
                        " Latency from the intended start includes time spent waiting for earlier, \
                         slow operations."
                    }
                }
            }
        }
    }
}

/// The operations by outcome, with their errors.
fn outcomes(tallies: &BTreeMap<Name, Tally>) -> Markup {
    html! {
        table {
            thead { tr {
                th { "operation" } th.number { "ok" } th.number { "fail" } th.number { "info (unknown)" }
                th.number { "ok fraction" } th { "errors" }
            } }
            tbody {
                @for (f, tally) in tallies {
                    tr {
                        th scope="row" { (f) }
                        td.number { (format::count(tally.counts.ok)) }
                        td.number { (format::count(tally.counts.fail)) }
                        td.number { (format::count(tally.counts.info)) }
                        td.number { (tally.counts.ok_fraction().map_or(String::new(), format::percent)) }
                        td {
                            @for ((kind, outcome), count) in &tally.errors {
                                span.field { (outcome) " " (kind) " " b { (format::count(*count)) } }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// The latency quantiles of each operation name.
fn latencies(tallies: &BTreeMap<Name, Tally>) -> Markup {
    html! {
        table {
            thead { tr {
                th { "operation" } th { "measured from" } th.number { "p50" } th.number { "p90" } th.number { "p99" }
                th.number { "p99.9" } th.number { "max" }
            } }
            tbody {
                @for (f, tally) in tallies {
                    (latency(f, "invocation", tally.latency(Basis::Invocation)))
                    (latency(f, "intended start", tally.latency(Basis::Intended)))
                }
            }
        }
    }
}

/// One row, if there are latencies.
fn latency(f: &str, basis: &str, quantiles: Option<Quantiles>) -> Markup {
    let Some(quantiles) = quantiles else { return html! {} };
    let metrics = [quantiles.p50, quantiles.p90, quantiles.p99, quantiles.p999, quantiles.max];
    html! {
        tr {
            th scope="row" { (f) }
            td { (basis) }
            @for metric in metrics { td.number { (format::duration(metric)) } }
        }
    }
}
