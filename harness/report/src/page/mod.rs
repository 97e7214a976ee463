//! The page: one self-contained HTML file. It begins with the verdict, the finding and the latency of all operations. Then
//! come the checkers, the settings, the other plots and the tables.

mod assertions;
mod details;
mod faults;
mod history;
mod links;
pub(crate) mod merged_log;
mod metrics;
mod nodes;
mod settings;
mod statistics;
mod verdict;
mod violation;

pub use history::HistoryReport;
use maud::{Markup, PreEscaped, html};
use ordalia_checker::transactions::IsolationChecker;
use ordalia_store::record::UNOPTIMISED_NOTE;

use crate::finding::{self, Explanation};
use crate::load::LoadedRun;
use crate::markup::{SCRIPT, STYLE, document};
use crate::plots::Plot;
use crate::section::VisibleSection;
use crate::{format, palette};

/// The file of the plot that is shown under the finding.
const VIOLATION_PLOT: &str = "violation.svg";

/// The file of the plot that is shown right after the verdict and the finding.
const LATENCY_PLOT: &str = "latency-raw.svg";

/// The file of the plot that is shown in the section of leaders.
const LEADERS_PLOT: &str = "leaders.svg";

/// Renders the whole page.
pub(crate) fn render(
    loaded: &LoadedRun,
    reporter: &crate::Reporter<'_>,
    plots: &[Plot],
    sections: &[VisibleSection],
) -> Markup {
    let find = |file: &str| plots.iter().find(|plot| plot.file == file);
    let title = loaded.title();
    let finding = Explanation::new(loaded);
    let is_of_isolation = finding.as_ref().is_some_and(|finding| finding.checker == IsolationChecker::NAME);
    let isolation = loaded.verdict.as_ref().and_then(|verdict| verdict.checkers.get(IsolationChecker::NAME));
    let violation_plot = if is_of_isolation { None } else { find(VIOLATION_PLOT) };
    let main = html! {
        (header(loaded, &title))
        (contents(loaded, finding.is_some(), sections))
        (verdict::banner(loaded, finding.as_ref().map(|finding| crate::FindingSummary::new(finding, reporter))))
        @if let Some(plot) = violation_plot { (plot.figure()) }
        @if let Some(judgement) = isolation { (crate::isolation::section(judgement, loaded.names())) }
        // A workload's own plots are more informative than client latency.
        @for section in sections { (section.markup()) }
        @if let Some(plot) = find(LATENCY_PLOT) { (plot.figure()) }
        @if loaded.info.as_ref().is_some_and(|info| info.unoptimised) {
            p.absent { "Latency and throughput were " (UNOPTIMISED_NOTE) "." }
        }
        @if let Some(finding) = &finding { (finding::page::details(finding, reporter)) }
        (merged_log::section(&merged_log::lines(loaded), finding.as_ref()))
        (violation::section(loaded))
        (verdict::section(loaded, finding.as_ref()))
        (metrics::section(loaded))
        (settings::section(loaded))
        section #plots {
            h2 { "Latency and throughput" }
            @let special = |p: &&Plot| [VIOLATION_PLOT, LATENCY_PLOT, LEADERS_PLOT].contains(&p.file);
            @let general = plots.iter().filter(|p| !special(p));
            @for plot in general { (plot.figure()) }
            @if !loaded.statistics.has_requests() {
                p.absent { "No client operations were recorded." }
            }
        }
        (nodes::leaders_section(loaded, find(LEADERS_PLOT)))
        (nodes::section(loaded))
        (links::section(loaded))
        (faults::section(loaded))
        (assertions::section(loaded))
        (statistics::section(loaded))
        (footer(loaded))
    };
    document(
        &format!("{} · {title}", verdict::word(loaded)),
        &palette::style(STYLE),
        &main,
        &html! { script { (PreEscaped(SCRIPT)) } },
    )
}

/// The heading of the page: the title and, if the settings of the run are known, a line with the main ones.
fn header(loaded: &LoadedRun, title: &str) -> Markup {
    // If the target has more options than this, those with a numeric value are left out.
    const MAX_OPTIONS: usize = 3;
    html! {
        header {
            p.kicker { "Ordalia · test report" }
            h1 { (title) }
            @if let Some(info) = &loaded.info {
                p.under {
                    (format::many(info.nodes, "node")) " · " (format::many(loaded.statistics.active_clients.len(), "client")) " · seed " (info.seed)
                    @if !info.target.bugs.is_empty() { " · planted bugs: " strong { (info.target.bugs.join(", ")) } }
                    @for (name, value) in &info.target.options {
                        // The simulator picks many numeric options at random. The section of settings lists them.
                        @if info.target.options.len() <= MAX_OPTIONS || value.parse::<f64>().is_err() { " · " (name) " " (value) }
                    }
                    " · " (info.started)
                }
            }
        }
    }
}

/// Links to the sections of this page.
fn contents(loaded: &LoadedRun, has_finding: bool, sections: &[VisibleSection]) -> Markup {
    let violated = crate::violation::Violation::new(loaded).is_some();
    html! {
        nav {
            a href="#verdict" { "Verdict" }
            @for section in sections { (section.link()) }
            @if has_finding { a href="#next" { "Reproduce" } }
            @if loaded.space_time && loaded.info.as_ref().is_some_and(|info| info.determinism.is_some()) { a href="#order" { "Merged log" } }
            @if violated { a href="#violation" { "Violation" } }
            a href="#why" { "Checkers" }
            @if loaded.space_time { a href=(crate::spacetime::PAGE) { "Space–time diagram ↗" } }
            a href="#settings" { "Settings" }
            a href="#plots" { "Plots" }
            a href="#leaders" { "Leaders" }
            a href="#nodes" { "Nodes" }
            a href="#links" { "Links" }
            a href="#faults" { "Faults" }
            @if assertions::recorded(loaded).is_some() { a href="#assertions" { "Assertions" } }
            a href="#operations" { "Operations" }
        }
    }
}

/// The version of the harness, and the meaning of times.
fn footer(loaded: &LoadedRun) -> Markup {
    html! {
        footer {
            @if let Some(info) = &loaded.info {
                "Ordalia " (info.version) " · binary " code { (info.binary) } " · "
            }
            "times are relative to the start of the load phase; the last recorded time is " (format::time(loaded.end_ns))
        }
    }
}
