//! The runs: a row for each cell, and a square for each seed, coloured by its verdict.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia_campaign::{CellLabels, CellSummary, Plan, Row, Summary};

use super::runs::report_of;
use crate::format;
use crate::table::squares;

/// The section with the grid.
pub(super) fn section(summary: &Summary, labels: &CellLabels) -> Markup {
    let mut results = BTreeMap::<(&str, u64), Vec<&Row>>::new();
    for run in &summary.runs {
        results.entry((&run.cell, run.seed)).or_default().push(run);
    }
    // The summary of a larger campaign has no runs, so each row shows the number of seeds.
    let squares = summary.totals.jobs <= Plan::MAX_LISTED;
    html! {
        section #runs {
            h2 { "Runs" }
            div.scroll role="region" tabindex="0" {
                table.grid {
                    thead { tr { th { "cell" } th { "seeds" } th.number { "valid" } th.number { "unknown" } th.number { "invalid" } } }
                    tbody {
                        @for cell in &summary.cells { (row(cell, labels, &results, squares)) }
                    }
                }
            }
            (squares::legend())
            @if summary.cells.iter().any(|cell| cell.cell.plan.is_simulated()) {
                p.note { "Simulated runs are stored only if they are invalid or unknown, up to 20 per cell." }
            }
        }
    }
}

fn row(
    cell: &CellSummary,
    labels: &CellLabels,
    results: &BTreeMap<(&str, u64), Vec<&Row>>,
    squares: bool,
) -> Markup {
    html! {
        tr {
            th title=(cell.cell.name) { (labels.label(&cell.cell.name)) }
            td {
                @if squares {
                    div.squares {
                        @for seed in cell.cell.plan.seeds.iter() {
                            @match results.get(&(cell.cell.name.as_str(), seed)) {
                                Some(rounds) => @for run in rounds { (square(seed, Some(run))) },
                                None => (square(seed, None)),
                            }
                        }
                    }
                } @else { (format::count(cell.cell.plan.seeds.len())) }
            }
            td.number { (format::count(cell.valid)) }
            td.number { (format::count(cell.unknown)) }
            td.number.bad[cell.invalid > 0] { (format::count(cell.invalid)) }
        }
    }
}

/// The square of one run in the grid.
fn square(seed: u64, result: Option<&Row>) -> Markup {
    let Some(result) = result else {
        return html! { span.square title={ "seed " (seed) " · not run yet" } { (seed) } };
    };
    let checker = result.not_valid.first().map(|worst| worst.checker.as_str());
    squares::square(result, result.directory.as_ref().map(|directory| report_of(directory, checker)))
}
