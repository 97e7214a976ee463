//! The findings, each with the command that repeats it.

use maud::{Markup, html};
use ordalia_campaign::{CellSummary, Finding, Summary};

use super::runs::report_of;
use crate::format;
use crate::markup::appearance;

/// The most seeds listed for a finding.
const LISTED: usize = 24;

/// The section with the findings, the worst first.
pub(super) fn section(summary: &Summary) -> Markup {
    let findings =
        summary.cells.iter().flat_map(|cell| cell.findings.iter().map(move |finding| (cell, finding)));
    let mut findings: Vec<(&CellSummary, &Finding)> = findings.collect();
    findings.sort_by_key(|(_, finding)| std::cmp::Reverse((finding.verdict, finding.count)));
    html! {
        section #findings {
            h2 { "Findings" }
            @if findings.is_empty() { p.absent { "No findings." } }
            @for (number, (cell, finding)) in findings.iter().enumerate() { (judgement(number, cell, finding)) }
        }
    }
}

fn judgement(number: usize, cell: &CellSummary, finding: &Finding) -> Markup {
    let (class, sign) = appearance(finding.verdict);
    let id = format!("repeat-{number}");
    let first = &finding.first;
    let runs = cell.valid + cell.unknown + cell.invalid;
    html! {
        div.judgement.(class) {
            h3 {
                (finding.checker) " "
                span class={ "pill " (class) } { (sign) " " (finding.verdict) }
            }
            p.reason { (cell.cell.name) " · " strong { (finding.count) } " of " (format::many(runs, "run")) " · "
                @if finding.seeds.len() == 1 { "seed " } @else { "seeds " } (seeds(finding)) }
            p.reason {
                "Seed " (first.seed) ": " (first.why)
                @if let Some(directory) = &first.directory {
                    " " a href=(report_of(directory, Some(&finding.checker))) { "See the run." }
                }
            }
            @if !first.repeat.is_empty() {
                div.command {
                    code #(id) { (first.repeat) }
                    button type="button" data-copy=(id) { "copy" }
                }
            }
        }
    }
}

/// The first seeds of a finding.
fn seeds(finding: &Finding) -> String {
    let mut seeds: Vec<String> = finding.seeds.iter().take(LISTED).map(u64::to_string).collect();
    if finding.seeds.len() > LISTED {
        seeds.push("…".to_owned());
    }
    seeds.join(", ")
}
