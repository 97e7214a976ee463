//! The page of a comparison: the conclusion and the plots over time, then the metrics, recoveries and runs.

use maud::{Markup, PreEscaped, html};
use ordalia_history::verdict::Verdict;
use ordalia_store::metrics::comparison::{ComparedRun, ComparedSystem, Comparison, Design, MetricUnit};

use super::table::{swatch, table};
use crate::{format, markup, palette};

/// The style sheet of this page alone.
const STYLE: &str = include_str!("comparison.css");

/// The script that shows the plots of the selected seed.
const SCRIPT: &str = include_str!("comparison.js");

/// The parts of the page that refer to other files.
pub(super) struct Parts {
    /// The figures of each plotted seed.
    pub seeds: Vec<(u64, Markup)>,
    pub headlines: Markup,
    pub percentiles: Markup,
    pub recoveries: Option<Markup>,
    pub faults: Markup,
    pub exports: Markup,
}

/// Renders the whole page.
pub(super) fn render(comparison: &Comparison, parts: &Parts) -> Markup {
    let body = html! {
        (header(comparison))
        div.outcome.judgement.(comparison.verdict) { @for sentence in &comparison.conclusion { p { (sentence) } } }
        (plots(&parts.seeds))
        section #headlines { h2 { "Headline metrics" } (table(comparison, comparison.headlines())) }
        section #verdicts.sides {
            @for (at, side) in comparison.sides.iter().enumerate() { (article(at, side)) }
        }
        @for note in &comparison.notes { p.warning { (note) } }
        section #distributions {
            h2 { "Distributions" }
            (parts.percentiles)
            p.note { "Below, each dot is a run, the bar is the median, and the band is its confidence interval." }
            (parts.headlines)
        }
        section #metrics {
            h2 { "Other metrics" }
            (table(comparison, comparison.rows.iter().filter(|row| !row.is_headline)))
            (reading(comparison))
        }
        @if let Some(recoveries) = &parts.recoveries {
            section #recovery {
                h2 { "Recovery" }
                (recoveries)
                h3 { "Unavailability and recovery time" }
                (table(comparison, &comparison.after_faults))
            }
        }
        (parts.faults)
        (runs(comparison))
        (command(&comparison.command, &parts.exports))
    };
    document(&format!("{} · {}", comparison.verdict, title(comparison)), &body, SCRIPT)
}

/// A page of a comparison with this content.
pub(super) fn document(title: &str, body: &Markup, script: &'static str) -> Markup {
    let rules = format!("{}{STYLE}", markup::STYLE);
    markup::document(
        title,
        &palette::style(&rules),
        body,
        &html! { script { (PreEscaped(script)) (PreEscaped(markup::SCRIPT)) } },
    )
}

fn title(comparison: &Comparison) -> String {
    let names: Vec<&str> = comparison.sides.iter().map(|side| side.name.as_str()).collect();
    names.join(" vs ")
}

fn header(comparison: &Comparison) -> Markup {
    let conditions = &comparison.conditions;
    let rate = conditions.rate.map_or("unlimited rate".to_owned(), |rate| format!("{rate} operations/s"));
    html! {
        header {
            p.kicker { "Ordalia · comparison" }
            h1 { (title(comparison)) }
            p.under {
                (conditions.workload) " · " (format::many(conditions.nodes, "node")) " · " (format::many(conditions.concurrency, "client")) " · "
                (rate) " · "
                (seconds(conditions.time_limit_ms)) " of load · " (seeds_text(&conditions.seeds)) " · "
                @if conditions.simulated { "simulated" } @else { "real processes" }
                " · " (comparison.made)
                @if let Some(commit) = &comparison.commit { " · commit " code { (commit) } }
            }
        }
    }
}

fn seconds(ms: u64) -> String {
    format!("{} s", ms as f64 / 1e3)
}

fn seeds_text(seeds: &[u64]) -> String {
    match seeds {
        [seed] => format!("seed {seed}"),
        [first, .., last] => format!("{} seeds, {first} to {last}", seeds.len()),
        [] => "no seed".to_owned(),
    }
}

/// A side with its verdict in words.
fn article(at: usize, side: &ComparedSystem) -> Markup {
    let runs = side.valid + side.unknown + side.invalid;
    let total = format::many(runs, "run");
    let result = match side.verdict {
        Verdict::Valid => format!("valid: {total}"),
        Verdict::Invalid => format!("invalid: {} of {total}", side.invalid),
        Verdict::Unknown => format!("unknown: {} of {total}", side.unknown),
    };
    html! {
        article.judgement.(side.verdict) {
            h3 { (swatch(at)) (side.name) @if at == 0 { span.field { " baseline" } } }
            p.side-word { (side.verdict) }
            p.reason { (result) }
            @if !side.why.is_empty() { p.reason.quiet { (format::shorten(&side.why, 360)) } }
        }
    }
}

/// How to read the table.
fn reading(comparison: &Comparison) -> Markup {
    let pairs = comparison.conditions.seeds.len();
    html! {
        p.note {
            "Each side is compared with the first one, the baseline. The runs are paired by seed: both runs of a pair have the "
            "same operations and the same fault schedule. A difference is the mean over "
            (format::many(pairs, "pair")) ", followed by its 95 % confidence interval. "
            @match comparison.design {
                Design::Fixed => "The interval and the p-value are those of the paired t-test. ",
                Design::Sequential => "The interval remains valid although seeds were added after inspecting the results. ",
            }
            "Whether a difference counts as significant also allows for the number of headline metrics and sides. \
             “Equivalent” means within 5 %, "
            "or within one percentage point for a proportion."
        }
        p.note {
            "Each cell shows the median of the side's runs, followed by its 95 % confidence interval. \
             Unavailability is the total length of the periods in "
            "which clients were waiting and none received a response for at least 100 ms. Messages, \
             bytes and fsyncs are counted across the whole "
            "cluster, per ok operation."
            @if comparison.runs.iter().any(|run| run.metrics.fsyncs_at_least) {
                " The number of fsyncs is a lower bound, because a killed process may not report its \
                 last few."
            }
        }
    }
}

fn plots(seeds: &[(u64, Markup)]) -> Markup {
    html! {
        section #plots {
            p.chooser {
                label for="seed" { "Seed " }
                select #seed { @for (seed, _) in seeds { option value=(seed) { (seed) } } }
            }
            @for (at, (seed, figures)) in seeds.iter().enumerate() {
                div.of-seed id={ "seed-" (seed) } hidden[at > 0] { (figures) }
            }
            p.note { "The plots cover the load phase. A gap in a line is a period without successful operations. "
                "All sides use the same fault schedule. The labels show which nodes were affected on \
                 the first side." }
        }
    }
}

fn runs(comparison: &Comparison) -> Markup {
    html! {
        section #runs {
            h2 { "Runs" }
            div.scroll role="region" tabindex="0" {
                table {
                    thead { tr {
                        th.number { "seed" } th { "side" } th { "verdict" } th.number { "ok" } th.number { "fail" }
                        th.number { "info" } th.number { "throughput" } th.number { "p99" } th.number { "unavailable" }
                        th { "report" }
                    } }
                    tbody { @for run in &comparison.runs { (run_row(comparison, run)) } }
                }
            }
        }
    }
}

fn run_row(comparison: &Comparison, run: &ComparedRun) -> Markup {
    let metrics = &run.metrics;
    let name = comparison.sides.get(run.side).map_or("", |side| side.name.as_str());
    html! {
        tr {
            td.number { (run.seed) }
            td { (swatch(run.side)) (format::shorten(name, 60)) }
            td { span class={ "pill " (run.verdict) } title=(run.why) { (run.verdict) } }
            td.number { (format::count(metrics.ok)) }
            td.number { (format::count(metrics.fail)) }
            td.number { (format::count(metrics.info)) }
            td.number { (MetricUnit::PerSecond.text(metrics.ok_per_s)) }
            td.number { (metrics.latency.map_or("–".to_owned(), |latency| MetricUnit::Microseconds.text(latency.intended.unwrap_or(latency.invocation).p99_us))) }
            td.number { (MetricUnit::Milliseconds.text(metrics.unavailable_ms as f64)) }
            td { a href={ (run.directory) "/report/index.html" } title=(run.reproduce) { "report" } }
        }
    }
}

pub(super) fn command(command: &str, exports: &Markup) -> Markup {
    html! {
        section #settings {
            h2 { "Settings" }
            p.note { "To reproduce this comparison, run:" }
            div.command { code #reproduce { (command) } button data-copy="reproduce" { "copy" } }
        }
        footer { a href="compare.json" { "compare.json" } " contains the data behind this page. " (exports) }
    }
}
