//! The verdicts and metrics of one campaign over the commits that it has tested.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use ordalia_campaign::{CellLabels, CellSummary, GateOutcome, Summary};
use ordalia_history::verdict::Verdict;
use ordalia_store::metrics::MetricKind;
use ordalia_store::record::Commit;

use crate::format;
use crate::markup::{appearance, scrolling};
use crate::plots::figure::{Axis, DISTINCT_LINES, Figure, Line, Panel, Point};
use crate::plots::picture::Picture;

/// The table names this many issues of a gate.
const MAX_ISSUES: usize = 3;

/// One stored result of a campaign or a gate, without its runs.
pub struct TrendEntry {
    address: String,
    commit: Option<Commit>,
    started: String,
    verdict: Verdict,
    gate: Option<GateOutcome>,
    metrics: Vec<MetricKind>,
    cells: Vec<CellSummary>,
}

impl TrendEntry {
    /// Keeps what the trends need of a result whose page has this address.
    pub fn new(summary: Summary, address: String) -> Self {
        let verdict = summary.verdict_of_gate().unwrap_or(summary.verdict);
        let Summary { commit, started, gate, metrics, mut cells, .. } = summary;
        cells.retain(|cell| cell.cell.base_of.is_none());
        Self { address, commit, started, verdict, gate, metrics, cells }
    }

    /// The commit, or the day of a result without one.
    fn label(&self) -> String {
        self.commit.as_ref().map_or_else(|| self.started.chars().take(10).collect(), Commit::to_string)
    }
}

/// Renders the trends of results that are given in the order in which they were made. They are shown in the order of their commits.
pub fn trends(mut entries: Vec<TrendEntry>) -> Markup {
    entries.sort_by_key(|entry| entry.commit.as_ref().map(|commit| commit.time));
    let cells = BTreeMap::from_iter(
        entries.iter().flat_map(|entry| &entry.cells).map(|cell| (&cell.cell.name, &cell.cell)),
    );
    let labels = CellLabels::new(&Vec::from_iter(cells.values().copied()));
    let names = Vec::from_iter(cells.keys().map(|name| (name.as_str(), labels.label(name))));
    let mut seen = BTreeSet::new();
    let kinds = entries.iter().rev().flat_map(|entry| &entry.metrics);
    let kinds =
        kinds.filter(|kind| (kind.is_headline || kind.metric == "recovery_ms") && seen.insert(&kind.metric));
    html! {
        h2 { "Verdicts" }
        (scrolling(&verdicts(&entries, &names)))
        h2 { "Metrics" }
        p.note {
            "Each point is the median of a cell's runs in a commit's latest result, with its 95 % confidence interval. A + marks uncommitted changes. Real \
             latencies are comparable only on the same machine."
        }
        @for kind in kinds {
            @for names in names.chunks(DISTINCT_LINES) {
                @if let Some(picture) = picture(&entries, names, kind) { (picture.markup(false)) }
            }
        }
    }
}

fn cell_of<'a>(entry: &'a TrendEntry, name: &str) -> Option<&'a CellSummary> {
    entry.cells.iter().find(|cell| cell.cell.name == name)
}

/// A table with a line for each result, the latest first.
fn verdicts(entries: &[TrendEntry], names: &[(&str, &str)]) -> Markup {
    let pill = |verdict: Verdict| html! { span.pill.(appearance(verdict).0) { (verdict) } };
    html! {
        table {
            thead { tr { th { "commit" } th { "started (UTC)" } th { "verdict" } @for (name, label) in names { th title=(name) { "runs of " (label) } } } }
            tbody {
                @for entry in entries.iter().rev() {
                    tr {
                        td {
                            a href=(entry.address) { code { (entry.label()) } }
                            @if let Some(commit) = &entry.commit { " " (format::shorten(&commit.subject, 60)) }
                        }
                        td { (entry.started.replace(['T', 'Z'], " ")) }
                        td {
                            @match &entry.gate {
                                Some(GateOutcome::Update) => span.quiet { "baseline update" },
                                Some(GateOutcome::Compared { issues, .. }) => {
                                    (pill(entry.verdict))
                                    @for issue in issues.iter().take(MAX_ISSUES) { div.quiet { (format::shorten(issue, 160)) } }
                                },
                                None => (pill(entry.verdict)),
                            }
                        }
                        @for (name, _) in names { td { @if let Some(cell) = cell_of(entry, name) { (pill(cell.verdict)) } } }
                    }
                }
            }
        }
    }
}

fn picture(entries: &[TrendEntry], names: &[(&str, &str)], kind: &MetricKind) -> Option<Picture> {
    // A commit is plotted once, with the latest result that has the metric.
    let commits =
        Vec::from_iter(entries.chunk_by(|one, next| one.commit.is_some() && one.commit == next.commit));
    let line = |(style, (name, label)): (usize, &(&str, &str))| {
        let point = |(position, entries): (usize, &&[TrendEntry])| {
            let estimate =
                entries.iter().rev().find_map(|entry| cell_of(entry, name)?.metrics.get(&kind.metric))?;
            Some(Point {
                x: position as f64,
                y: estimate.median,
                interval: Some((estimate.low, estimate.high)),
                label: None,
            })
        };
        Line {
            label: (*label).to_owned(),
            style,
            is_theory: false,
            points: commits.iter().enumerate().map(point).collect(),
        }
    };
    let figure = Figure {
        x: Axis::at(
            "commit",
            (0..).map(f64::from).zip(commits.iter().map(|entries| entries[0].label())).collect(),
        ),
        y_title: kind.title.clone(),
        unit: kind.unit,
        panels: vec![Panel { lines: names.iter().enumerate().map(line).collect(), ..Panel::default() }],
    };
    Some(Picture::new(&kind.metric, &kind.title, "", figure.render()?))
}
