//! The metrics that the checkers of the workload have measured.

use maud::{Markup, html};

use crate::load::LoadedRun;
use crate::markup::scrolling;

/// A table of the metrics; nothing if there are none.
pub(super) fn section(loaded: &LoadedRun) -> Markup {
    let metrics = loaded.verdict.as_ref().map_or(&[][..], |verdict| &verdict.metrics);
    let table = html! {
        table {
            @for metric in metrics {
                tr { th scope="row" { (metric.title) } td.number { (metric.unit.text(metric.value)) } }
            }
        }
    };
    html! { @if !metrics.is_empty() { section #metrics { h2 { "Metrics" } (scrolling(&table)) } } }
}
