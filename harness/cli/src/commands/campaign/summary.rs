//! Prints the summary of a campaign.

use std::io::Write;

use ordalia_campaign::{
    CampaignDirectory, CellLabels, CellSummary, DistinctFinding, FirstDetection, RunCounts, Summary,
};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{count, many, one_line};

use crate::commands::table::table;
use crate::streams::{print_json, stdout};

/// Prints a summary as JSON or as text.
pub fn print(directory: &CampaignDirectory, summary: &Summary, json: bool) -> anyhow::Result<()> {
    let mut out = stdout();
    if json {
        return print_json(summary);
    }
    let RunCounts { jobs, done, valid, thin, unknown, invalid } = summary.totals;
    let thin = if thin > 0 { format!(", {} thin", count(thin)) } else { String::new() };
    let verdict = summary.verdict;
    let name = &summary.name;
    let runs = many(jobs, "run");
    let [done_text, valid, unknown, invalid] = [done, valid, unknown, invalid].map(count);
    writeln!(
        out,
        "{verdict}: {name}: {done_text} of {runs}, {valid} valid, {unknown} unknown, {invalid} invalid{thin}"
    )?;
    if let Some(why) = &summary.stopped {
        writeln!(out, "stopped early: {why}")?;
    }
    if summary.interrupted {
        writeln!(
            out,
            "interrupted: {} left; to continue, rerun the command with --resume",
            many(jobs - done, "run")
        )?;
    }
    for gap in &summary.gaps {
        writeln!(out, "incomplete: {gap}")?;
    }
    let labels = summary.labels();
    write!(out, "{}", super::matrix::text(summary, &labels))?;
    // The table below has the violations that were expected.
    for finding in summary.distinct_findings().iter().filter(|finding| !finding.is_expected) {
        write!(out, "{}", text(finding))?;
    }
    for cell in &summary.cells {
        if cell.cell.expected_violation().is_some() && cell.verdict == Verdict::Valid {
            continue;
        }
        if let Some(thin) = cell.coverage.describe_thin() {
            writeln!(out, "  {}: {thin}", labels.label(&cell.cell.name))?;
        }
        for unmet in cell.unmet() {
            writeln!(out, "  {}: {unmet}", labels.label(&cell.cell.name))?;
        }
    }
    for point in &summary.not_reached {
        writeln!(out, "  not reached in {point}")?;
    }
    write!(out, "{}", expected(summary, &labels))?;
    write!(out, "{}", planted(summary))?;
    Ok(writeln!(out, "page: {}", directory.page().display())?)
}

/// For each cell that expects a violation: how often it was found, and how long that took. Empty if there are no such cells.
fn expected(summary: &Summary, labels: &CellLabels) -> String {
    let mut rows = Vec::new();
    let mut met = 0;
    for cell in &summary.cells {
        let Some(expectation) = cell.cell.expected_violation() else { continue };
        let outcome = match cell.verdict {
            Verdict::Valid => "met",
            Verdict::Unknown => "UNKNOWN",
            Verdict::Invalid => "MISSED",
        };
        met += u64::from(cell.verdict == Verdict::Valid);
        let found = format!("{} of {}", cell.found, cell.runs());
        let seconds = cell
            .wall_ms
            .checked_div(cell.found)
            .map_or("–".to_owned(), |ms| format!("{:.1}", ms as f64 / 1e3));
        let mut expected = expectation.to_string();
        // Another violation may have ended the runs first, or the expected checker may be misspelled.
        let violations = cell.findings.iter().filter(|finding| finding.verdict == Verdict::Invalid);
        let others: Vec<&str> = violations.map(|finding| finding.checker.as_str()).collect();
        if cell.found == 0 && !others.is_empty() {
            expected += &format!(" (found instead: {})", others.join(", "));
        }
        rows.push([outcome.to_owned(), found, seconds, expected, labels.label(&cell.cell.name).to_owned()]);
    }
    if rows.is_empty() {
        return String::new();
    }
    let total = many(rows.len(), "expected violation");
    let header = ["", "found in", "seconds each", "expected", "cell"].map(ToOwned::to_owned);
    format!("{}{met} of {total} found\n", table([header].into_iter().chain(rows), &[1, 2]))
}

/// For each other cell with a planted bug: whether it was found, by which checkers, and how long that took. Empty if there are
/// no such cells.
fn planted(summary: &Summary) -> String {
    let cells =
        summary.cells.iter().filter(|cell| !cell.cell.plan.bugs.is_empty() && cell.cell.expect.is_none());
    let rows: Vec<[String; 4]> = cells.clone().map(detection).collect();
    if rows.is_empty() {
        return String::new();
    }
    let bugs = many(rows.len(), "planted bug");
    let found = cells.filter(|cell| cell.detection.is_some()).count();
    let header = ["planted bug", "found by", "runs", "seconds"].map(ToOwned::to_owned);
    let table = table([header].into_iter().chain(rows), &[2, 3]);
    format!("{table}{found} of {bugs} found\n")
}

/// The row of a cell with a planted bug.
fn detection(cell: &CellSummary) -> [String; 4] {
    let target = cell.cell.plan.target_words();
    let ran = cell.runs();
    match &cell.detection {
        Some(FirstDetection { checkers, runs, wall_ms, .. }) => {
            [target, checkers.join(", "), runs.to_string(), (wall_ms / 1000).to_string()]
        }
        None => [target, "missed".to_owned(), ran.to_string(), "–".to_owned()],
    }
}

/// A finding with its rate, its suspected faults, and the command that reproduces it.
fn text(finding: &DistinctFinding) -> String {
    let mut text = format!("  {}: {}, {}\n", finding.target, finding.title(), finding.rate());
    text += &format!("    example    {}\n", one_line(&finding.first.why));
    text.extend(finding.suspects().map(|suspects| format!("    suspected  {suspects}\n")));
    text + &format!("    reproduce  {}\n", finding.first.reproduce)
}
