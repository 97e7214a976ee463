//! Performance of each cell: the median over its runs, with its 95 % confidence interval.

use maud::{Markup, html};
use ordalia_campaign::{CellLabels, CellSummary, MedianEstimate, Summary};

use crate::markup::scrolling;

/// A metric's name in the summary, its heading, and its number format.
struct Column {
    name: &'static str,
    heading: &'static str,
    format: fn(f64) -> String,
}

const COLUMNS: [Column; 9] = [
    Column { name: "ok_per_s", heading: "ok ops/s", format: |value| format!("{value:.0}") },
    Column { name: "p50_us", heading: "p50, ms", format: |value| format!("{:.2}", value / 1000.0) },
    Column { name: "p99_us", heading: "p99, ms", format: |value| format!("{:.2}", value / 1000.0) },
    Column { name: "availability", heading: "available, %", format: |value| format!("{:.1}", value * 100.0) },
    Column { name: "unavailable_ms", heading: "down, ms", format: |value| format!("{value:.0}") },
    Column { name: "recovery_ms", heading: "slowest recovery, ms", format: |value| format!("{value:.0}") },
    Column { name: "messages_per_op", heading: "messages per op", format: |value| format!("{value:.1}") },
    Column { name: "fsyncs_per_op", heading: "fsyncs per op", format: |value| format!("{value:.2}") },
    Column { name: "elections", heading: "elections", format: |value| format!("{value:.0}") },
];

/// The section with the table.
pub(super) fn section(summary: &Summary, labels: &CellLabels) -> Markup {
    let known = |column: &&Column| summary.cells.iter().any(|cell| cell.metrics.contains_key(column.name));
    let columns: Vec<&Column> = COLUMNS.iter().filter(known).collect();
    html! {
        section #metrics {
            h2 { "Performance" }
            @if columns.is_empty() { p.absent { "No performance metrics were recorded." } }
            @else {
                (super::plots::figures(summary, labels))
                (scrolling(&table(summary, labels, &columns)))
                p.note {
                    "Each value is the median across a cell's runs, with its 95 % confidence interval \
                     below. With fewer than six runs, that interval understates the uncertainty. \
                     Simulated and deterministic runs use virtual time, so their metrics do not \
                     reflect this machine's performance."
                }
            }
        }
    }
}

fn table(summary: &Summary, labels: &CellLabels, columns: &[&Column]) -> Markup {
    html! {
        table.grid {
            thead {
                tr {
                    th { "cell" }
                    @for column in columns { th.number { (column.heading) } }
                }
            }
            tbody {
                @for cell in &summary.cells { (row(cell, labels, columns)) }
            }
        }
    }
}

fn row(cell: &CellSummary, labels: &CellLabels, columns: &[&Column]) -> Markup {
    html! {
        tr {
            th title=(cell.cell.name) { (labels.label(&cell.cell.name)) }
            @for column in columns {
                td.number {
                    @match cell.metrics.get(column.name) {
                        Some(spread) => (metric(spread, column.format)),
                        None => span.quiet { "–" },
                    }
                }
            }
        }
    }
}

fn metric(estimate: &MedianEstimate, format: fn(f64) -> String) -> Markup {
    html! {
        b { (format(estimate.median)) }
        @if estimate.low < estimate.high {
            span.interval { (format(estimate.low)) " to " (format(estimate.high)) }
        }
    }
}
