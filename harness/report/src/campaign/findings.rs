//! The findings, each with the command that reproduces it.

use maud::{Markup, html};
use ordalia_campaign::{CellLabels, DistinctFinding, Summary};

use super::runs::report_of;
use crate::markup::appearance;

/// The maximum number of seeds listed per finding.
const LISTED: usize = 24;

/// The section with the findings, the worst first.
pub(super) fn section(summary: &Summary, labels: &CellLabels) -> Markup {
    let findings = summary.distinct_findings();
    html! {
        section #findings {
            h2 { "Findings" }
            @if findings.is_empty() { p.absent { "No findings." } }
            @for (number, finding) in findings.iter().enumerate() { (judgement(number, finding, labels)) }
        }
    }
}

fn judgement(number: usize, finding: &DistinctFinding, labels: &CellLabels) -> Markup {
    let (class, sign) = appearance(finding.verdict);
    let id = format!("reproduce-{number}");
    let first = &finding.first;
    html! {
        div.judgement.(class) {
            h3 {
                (finding.title()) " "
                span class={ "pill " (class) } { (sign) " " (finding.verdict) }
            }
            p.reason {
                (finding.target) " · " strong { (finding.rate()) }
                @if let Some(suspects) = finding.suspects() { " · suspected: " (suspects) }
            }
            @for (cell, all) in &finding.seeds {
                p.reason.quiet { (labels.label(cell)) @if all.len() == 1 { " · seed " } @else { " · seeds " } (seeds(all)) }
            }
            p.reason {
                "Seed " (first.seed) ": " (first.why)
                @if let Some(directory) = &first.directory {
                    " " a href=(report_of(directory, Some(&finding.checker))) { "See the run." }
                }
            }
            @if !first.reproduce.is_empty() {
                div.command {
                    code #(id) { (first.reproduce) }
                    button type="button" data-copy=(id) { "copy" }
                }
            }
        }
    }
}

/// The first seeds of a finding.
fn seeds(all: &[u64]) -> String {
    let mut seeds: Vec<String> = all.iter().take(LISTED).map(u64::to_string).collect();
    if all.len() > LISTED {
        seeds.push("…".to_owned());
    }
    seeds.join(", ")
}
