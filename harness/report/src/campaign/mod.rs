//! The page of a campaign: the verdict, the runs, the findings, and the performance of the cells.

mod findings;
mod grid;
mod metrics;
mod runs;

use maud::{Markup, PreEscaped, html};
use ordalia_campaign::{CellLabels, CellSummary, GateOutcome, RunCounts, Summary};
use ordalia_history::verdict::Verdict;
use ordalia_store::record::ConfinedPath;

use crate::markup::{SCRIPT, STYLE, appearance, document};
use crate::{ReportError, RunTable, TableCell, format, palette};

/// The style sheet of this page alone.
const OWN_STYLE: &str = include_str!("style.css");

/// Writes a campaign's page, its CSV files and its figures. Its links to runs are relative to `results/campaigns/NAME/STAMP/`.
///
/// # Errors
/// Fails if the page cannot be written.
pub fn render_campaign(summary: &Summary, path: &ConfinedPath) -> Result<(), ReportError> {
    let cell = |(schedule, cell): (usize, &CellSummary)| TableCell {
        name: cell.cell.name.clone(),
        settings: cell.cell.plan.named_settings(),
        schedule,
    };
    let cells = Vec::from_iter(summary.cells.iter().enumerate().map(cell));
    let table = RunTable { cells: &cells, rows: &summary.runs };
    let labels = &summary.labels();
    let performance = metrics::section(summary, labels, &table, path)?;
    let exports = table.export(path)?;
    crate::error::write(path, &render(summary, labels, &performance, &exports).into_string())
}

/// Renders the whole page.
fn render(summary: &Summary, labels: &CellLabels, performance: &Markup, exports: &Markup) -> Markup {
    let main = html! {
        (header(summary, labels))
        (banner(summary, labels))
        nav {
            a href="#runs" { "Runs" }
            a href="#findings" { "Findings" }
            a href="#metrics" { "Performance" }
        }
        (grid::section(summary, labels))
        (findings::section(summary, labels))
        (performance)
        footer {
            (exports) " "
            "Ordalia " (summary.plan.version) " · binary " code { (summary.plan.binary) }
            " · matrix " code { (summary.plan.checksum) } " · started " (summary.started)
        }
    };
    document(
        &format!("{} · {}", summary.verdict_of_gate().unwrap_or(summary.verdict), summary.name),
        &(palette::style(STYLE) + OWN_STYLE),
        &main,
        &html! { script { (PreEscaped(SCRIPT)) } },
    )
}

fn header(summary: &Summary, labels: &CellLabels) -> Markup {
    html! {
        header {
            p.kicker {
                "Ordalia · "
                @match summary.gate { None => "campaign", Some(GateOutcome::Update) => "baseline update", Some(_) => "gate" }
            }
            h1 { (summary.name) }
            p.under {
                (format::many(summary.totals.jobs, "run")) " in " (format::many(summary.cells.len(), "cell")) " · "
                (summary.started)
                @if let Some(commit) = &summary.commit { " · commit " code { (commit) } }
            }
            @if !labels.shared().is_empty() { p.under { "All cells: " (labels.shared()) } }
        }
    }
}

/// The verdict in large letters, with its reason and the totals.
fn banner(summary: &Summary, labels: &CellLabels) -> Markup {
    let verdict = summary.verdict_of_gate().unwrap_or(summary.verdict);
    let (class, sign) = appearance(verdict);
    let RunCounts { jobs, done, valid, unknown, invalid, .. } = summary.totals;
    html! {
        section.verdict.(class) {
            div.word { span.sign aria-hidden="true" { (sign) } span { (verdict) } }
            @if let Some(GateOutcome::Compared { issues, .. }) = &summary.gate {
                @if verdict == Verdict::Valid { p.because { "The gate found no regression." } }
                @for issue in issues { p.because { (issue) "." } }
            }
            p.because { (because(summary, labels)) }
            @for cell in &summary.cells {
                @if let Some(why) = cell.missed_expectation() { p.because { (labels.label(&cell.cell.name)) ": " (why) "." } }
            }
            @for cell in &summary.cells {
                @for unmet in cell.unmet() { p.because { (labels.label(&cell.cell.name)) ": " (unmet) "." } }
                @if let Some(thin) = cell.coverage.describe_thin() { p.because { (labels.label(&cell.cell.name)) " has " (thin) "." } }
            }
            @for point in &summary.not_reached { p.because { "Not reached in " (point) } }
            @for gap in &summary.gaps { p.because { "Incomplete: " (gap) "." } }
            dl.metrics {
                @for (what, count) in [("valid", valid), ("thin", summary.totals.thin), ("unknown", unknown), ("invalid", invalid)] {
                    div { dt { (what) } dd { (format::count(count)) } }
                }
                div { dt { "done" } dd { (format::count(done)) " of " (format::count(jobs)) } }
            }
        }
    }
}

/// The reason for the verdict, in a few sentences.
fn because(summary: &Summary, labels: &CellLabels) -> String {
    if summary.cells.iter().any(|cell| cell.cell.expected_violation().is_some()) {
        let passed = summary.cells.iter().filter(|cell| cell.verdict == Verdict::Valid).count();
        return format!("{passed} of {} had the expected result.", format::many(summary.cells.len(), "cell"));
    }
    let RunCounts { jobs, done, unknown, invalid, .. } = summary.totals;
    let worst =
        summary.cells.iter().flat_map(|cell| cell.findings.iter().map(move |finding| (cell, finding)));
    let worst = worst.filter(|(_, finding)| finding.verdict == summary.verdict);
    let worst = worst.max_by_key(|(_, finding)| finding.count);
    let found = worst.map_or(String::new(), |(cell, finding)| {
        let runs = format::many(finding.count, "run");
        format!(
            " Most frequent finding in one cell: {} in {}, {runs}.",
            finding.checker,
            labels.label(&cell.cell.name)
        )
    });
    let runs = |count: u64| format::many(count, "run");
    let left = match (&summary.stopped, jobs - done) {
        (_, 0) => String::new(),
        (Some(why), left) => format!(" The campaign stopped early ({why}): {} not started.", runs(left)),
        (None, left) => format!(" {} left.", runs(left)),
    };
    match (invalid, unknown) {
        (1.., _) => format!("{} invalid.{found}{left}", runs(invalid)),
        (0, 1..) => format!("{} undecided.{found}{left}", runs(unknown)),
        (0, 0) if summary.totals.thin > 0 && summary.verdict == Verdict::Valid => {
            "No run found a violation, and each cell's runs collectively meet its requirements.".to_owned()
        }
        (0, 0) if summary.totals.thin > 0 => {
            format!("No run found a violation, but evidence is missing.{left}")
        }
        (0, 0) if done < jobs => format!("All finished runs are valid.{left}"),
        (0, 0) => "All runs are valid.".to_owned(),
    }
}
