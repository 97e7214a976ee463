//! Formats a campaign's matrix for the terminal, with one row per cell.

use std::cmp::Reverse;

use ordalia_campaign::{CellLabels, CellSummary, Summary};
use ordalia_history::verdict::text::{count, many, one_line};
use ordalia_store::metrics::MetricKind;

use crate::commands::table::table;

/// A larger matrix is reduced to its worst cells.
const MAX_ROWS: usize = 60;

/// The table has this many metrics.
const METRICS: usize = 4;

/// Returns the first headline metrics, each with its heading.
fn columns(summary: &Summary) -> Vec<(&str, &MetricKind)> {
    let mut columns: Vec<(&str, &MetricKind)> = Vec::new();
    let has_plain_latency = summary.metrics.iter().any(|kind| kind.metric == "p50_us" && kind.is_headline);
    for kind in summary.measured().filter(|kind| kind.is_headline) {
        let heading = match kind.metric.as_str() {
            "p50_us" => "p50",
            "p99_us" => "p99",
            // Only some cells have a fixed rate.
            "intended_p50_us" | "intended_p99_us" if has_plain_latency => continue,
            "intended_p50_us" => "intended p50",
            "intended_p99_us" => "intended p99",
            _ => &kind.title,
        };
        columns.push((heading, kind));
    }
    columns.truncate(METRICS);
    columns
}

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
        let columns = columns(summary);
        let headings =
            ["cell", "verdict", "valid runs"].into_iter().chain(columns.iter().map(|column| column.0));
        let mut rows = vec![Vec::from_iter(headings.map(str::to_owned))];
        rows.extend(cells.iter().take(MAX_ROWS).map(|cell| row(cell, labels, &columns)));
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

fn row(cell: &CellSummary, labels: &CellLabels, columns: &[(&str, &MetricKind)]) -> Vec<String> {
    let mut row = vec![
        labels.label(&cell.cell.name).to_owned(),
        cell.verdict.to_string().to_uppercase(),
        format!("{} of {}", count(cell.valid), count(cell.runs())),
    ];
    for (_, kind) in columns {
        row.push(
            cell.metrics
                .get(&kind.metric)
                .map_or("–".to_owned(), |estimate| kind.unit.text(estimate.median)),
        );
    }
    row
}
