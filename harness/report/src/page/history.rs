//! The report of a history that another tool has recorded. It has the sections of a run's page that need only a history and
//! its verdict.

use maud::{Markup, html};
use ordalia_checker::transactions::IsolationChecker;
use ordalia_history::verdict::{History, TestVerdict};

use super::{LATENCY_PLOT, VIOLATION_PLOT, faults, statistics, verdict, violation};
use crate::finding::Explanation;
use crate::load::LoadedRun;
use crate::markup::{STYLE, document};
use crate::names::Names;
use crate::{FindingSummary, Plot, ReportError, Reporter, format, isolation, palette, plots};

/// The report for a history recorded outside an Ordalia run.
#[derive(Debug)]
pub struct HistoryReport<'a> {
    /// The heading of the page, such as the name of the test.
    pub title: &'a str,
    /// The history. Its operations have the indices that the verdict cites, and are sorted by them.
    pub history: History,
    /// What the checkers have concluded.
    pub verdict: TestVerdict,
    /// Notes on how the history was parsed and which settings were used to check it.
    pub notices: &'a [String],
    /// The address of a [`LinearizationPage`](crate::LinearizationPage) of the history, if there is one.
    pub timeline: Option<&'a str>,
    /// Whether the history uses event positions instead of timestamps, in which case no times or latencies
    /// are shown.
    pub lacks_times: bool,
}

impl HistoryReport<'_> {
    /// Renders the page as a self-contained HTML file.
    ///
    /// # Errors
    /// Fails if a plot cannot be rendered.
    pub fn render(self, reporter: &Reporter<'_>) -> Result<String, ReportError> {
        let loaded =
            LoadedRun { verdict: Some(self.verdict), lacks_times: self.lacks_times, ..LoadedRun::default() }
                .with_history(self.history.into());
        let plots = plots::all(&loaded)?;
        let finding = Explanation::new(&loaded);
        let main = html! {
            header { p.kicker { "Ordalia · report of a recorded history" } h1 { (self.title) } }
            nav {
                a href="#verdict" { "Verdict" }
                a href="#why" { "Checkers" }
                @if let Some(timeline) = self.timeline { a href=(timeline) { "Timeline of all operations ↗" } }
                @if !self.lacks_times { a href="#plots" { "Plots" } }
                a href="#faults" { "Faults" }
                a href="#operations" { "Operations" }
                a href="#input" { "Input" }
            }
            (verdict::banner(&loaded, finding.as_ref().map(|finding| FindingSummary::new(finding, reporter))))
            (sections(&loaded, finding.as_ref(), &plots))
            section #input {
                h2 { "Input" }
                ul { @for notice in self.notices { li { (format::sentence(notice)) } } }
            }
        };
        let title = format!("{} · {}", verdict::word(&loaded), self.title);
        // The plots of this page have no files to link to.
        let style = palette::style(STYLE) + "figure a.file { display: none }";
        Ok(document(&title, &style, &main, &html! {}).into_string())
    }
}

fn sections(loaded: &LoadedRun, finding: Option<&Explanation<'_>>, plots: &[Plot]) -> Markup {
    let find = |file: &str| plots.iter().find(|plot| plot.file == file);
    let isolation = loaded.verdict.as_ref().and_then(|verdict| verdict.checkers.get(IsolationChecker::NAME));
    html! {
        @if let Some(judgement) = isolation { (isolation::section(judgement, Names::default())) }
        @else if let Some(plot) = find(VIOLATION_PLOT) { (plot.figure()) }
        @if let Some(plot) = find(LATENCY_PLOT) { (plot.figure()) }
        (violation::section(loaded))
        (verdict::section(loaded, finding))
        @if !loaded.lacks_times {
            section #plots {
                h2 { "Latency and throughput" }
                @for plot in plots.iter().filter(|plot| ![VIOLATION_PLOT, LATENCY_PLOT].contains(&plot.file)) { (plot.figure()) }
            }
        }
        (faults::section(loaded))
        (statistics::section(loaded))
    }
}
