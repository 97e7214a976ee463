//! The report as a short Markdown summary for a pull request.

mod escape;

use std::fmt::Write;

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;

use self::escape::{code, destination, fence, plain};
use crate::gate::issue::{CellChanges, GateIssue, GateReport};
use crate::gate::issue_text::{IssueText, short};

/// The number of issues with details.
const MAX_DETAILED: usize = 10;

/// The maximum length of a reason, in characters.
const MAX_REASON: usize = 400;

/// Formats the report as Markdown.
pub fn markdown(report: &GateReport) -> String {
    let mut text = String::new();
    let _ = writeln!(text, "## Ordalia: {}\n", headline(report));

    // Describe the first issue of each group in full, and only name the cells of the others.
    let groups = groups(report);
    for group in groups.iter().take(MAX_DETAILED) {
        let link = |issue| report.link(issue).map(|link| format!("[Report](<{}>)", destination(&link)));
        section(&mut text, group[0]);
        text.extend(link(group[0]).map(|link| link + "\n\n"));
        for other in group[1..].iter().take(MAX_DETAILED) {
            let GateIssue::NewFinding { cell, finding, runs, .. } = other else { continue };
            let rate = format!("{} of {}", finding.count, many(*runs, "run"));
            let _ =
                writeln!(text, "Also in {}, in {rate}. {}\n", code(cell), link(other).unwrap_or_default());
        }
        if let more @ 1.. = group.len().saturating_sub(MAX_DETAILED + 1) {
            let _ = writeln!(text, "… and in {}.\n", many(more, "more cell"));
        }
    }
    if let more @ 1.. = groups.len().saturating_sub(MAX_DETAILED) {
        let _ = writeln!(text, "… and {more} more.\n");
    }

    // Summarize the runs, and list the accepted findings and the notes.
    let runs = many(report.runs, "run");
    let cells = many(report.cells.len(), "cell");
    let _ = writeln!(text, "{runs} across {cells} took {:.0} s.", report.seconds(None));
    if report.verdict() == Verdict::Valid {
        let _ = writeln!(
            text,
            "\n<details><summary>What this pass could have missed (95 % confidence)</summary>\n"
        );
        for cell in &report.cells {
            sensitivity(&mut text, cell);
        }
        let _ = writeln!(text, "\n</details>");
    }
    if !report.known.is_empty() {
        let _ = writeln!(text, "\nThe baseline accepts these findings:\n");
        for line in &report.known {
            let _ = writeln!(text, "- {}", plain(line));
        }
    }
    if !report.notes.is_empty() {
        let _ = writeln!(text, "\n<details><summary>Notes</summary>\n");
        for note in &report.notes {
            let _ = writeln!(text, "- {}", plain(note));
        }
        let _ = writeln!(text, "\n</details>");
    }
    text
}

/// The issues. Findings of one kind in several cells of one target are together.
fn groups(report: &GateReport) -> Vec<Vec<&GateIssue>> {
    let kind = |issue: &GateIssue| {
        let GateIssue::NewFinding { target, finding, .. } = issue else { return None };
        let kind = finding.first.diagnosis.as_ref().map(|found| found.kind.clone());
        Some((target.clone(), finding.checker.clone(), finding.verdict, kind))
    };
    let mut groups: Vec<Vec<&GateIssue>> = Vec::new();
    for issue in &report.issues {
        match groups.iter_mut().find(|group| kind(issue).is_some() && kind(group[0]) == kind(issue)) {
            Some(group) => group.push(issue),
            None => groups.push(vec![issue]),
        }
    }
    groups
}

/// The result in a few words.
pub(crate) fn headline(report: &GateReport) -> String {
    let worst = groups(report).iter().filter(|group| group[0].verdict() == report.verdict()).count();
    match report.verdict() {
        Verdict::Valid if report.lacks_latency => "no regression (latency was not compared)".to_owned(),
        Verdict::Valid => "no regression".to_owned(),
        Verdict::Invalid => many(worst, "regression"),
        Verdict::Unknown => many(worst, "unknown result"),
    }
}

/// Adds one issue: what failed, where, and how to reproduce it.
fn section(text: &mut String, issue: &GateIssue) {
    let words = IssueText::new(issue);
    let _ = writeln!(text, "**{}** in {}", plain(&words.title), code(issue.cell()));
    let _ = writeln!(text, "\n> {}\n", plain(&short(&words.why, MAX_REASON)));
    if let Some(reproduce) = words.reproduce {
        let command = short(&reproduce, 2000);
        let fence = fence(&command, 3);
        let _ = writeln!(text, "{fence}sh\n{command}\n{fence}\n");
    }
}

/// Adds the largest regressions that a cell's runs do not rule out.
fn sensitivity(text: &mut String, cell: &CellChanges) {
    // A more frequent regression would have appeared in at least one run, 19 times out of 20.
    let percent = (100.0 * (1.0 - 0.05_f64.powf((cell.runs as f64).recip()))).ceil();
    let runs = many(cell.runs, "run");
    let _ = writeln!(
        text,
        "- {} ({runs}): a regression that affects fewer than {percent} % of runs",
        code(&cell.cell)
    );
    for (name, change) in &cell.changes {
        let bound = match change.bound {
            Some(bound) => format!("{} is not ruled out", change.unit.text(bound)),
            None => "too few runs for a bound".to_owned(),
        };
        let _ = writeln!(text, "  - {}: {change}; {bound}", plain(name));
    }
}

#[cfg(test)]
mod tests;
