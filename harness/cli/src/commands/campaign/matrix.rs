//! Formats a campaign's matrix for the terminal, with one row per cell.

use std::cmp::Reverse;

use ordalia_campaign::{CellLabels, CellSummary, Summary};
use ordalia_history::verdict::MetricUnit;
use ordalia_history::verdict::text::{count, many, one_line};

use crate::commands::table::table;

/// A larger matrix is reduced to its worst cells.
const MAX_ROWS: usize = 60;

/// The heading, the name in the summary, and the unit of each metric.
const METRICS: [(&str, &str, MetricUnit); 4] = [
    ("throughput", "ok_per_s", MetricUnit::PerSecond),
    ("p50", "p50_us", MetricUnit::Microseconds),
    ("p99", "p99_us", MetricUnit::Microseconds),
    ("availability", "availability", MetricUnit::Fraction),
];

/// Returns the table between blank lines. Cells that expect a violation are left out, because they have their own table.
pub fn text(summary: &Summary, labels: &CellLabels) -> String {
    let mut cells =
        Vec::from_iter(summary.cells.iter().filter(|cell| cell.cell.expected_violation().is_none()));
    let mut text = String::new();
    if !cells.is_empty() {
        let omitted = cells.len().saturating_sub(MAX_ROWS);
        if omitted > 0 {
            cells.sort_by_key(|cell| Reverse(cell.verdict));
        }
        let headings = ["cell", "verdict", "valid runs"].into_iter().chain(METRICS.map(|metric| metric.0));
        let mut rows = vec![Vec::from_iter(headings.map(str::to_owned))];
        rows.extend(cells.iter().take(MAX_ROWS).map(|cell| row(cell, labels)));
        text += &table(rows, &[2, 3, 4, 5, 6]);
        if omitted > 0 {
            text += &format!("… and {} in the report\n", many(omitted, "more cell"));
        }
    }
    if !labels.shared().is_empty() {
        text += &format!("all cells: {}\n", one_line(labels.shared()));
    }
    if text.is_empty() { text } else { format!("\n{text}\n") }
}

fn row(cell: &CellSummary, labels: &CellLabels) -> Vec<String> {
    let mut row = vec![
        labels.label(&cell.cell.name).to_owned(),
        cell.verdict.to_string().to_uppercase(),
        format!("{} of {}", count(cell.valid), count(cell.runs())),
    ];
    for (_, name, unit) in METRICS {
        row.push(cell.metrics.get(name).map_or("–".to_owned(), |estimate| unit.text(estimate.median)));
    }
    row
}
