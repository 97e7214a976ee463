//! The page that shows two runs side by side.

use maud::html;
use ordalia::results::RunDiff;

use super::layout::{encoded, frame, table};
use super::{Page, QueryParameters, Site, run};

/// The size of the largest history, in bytes, that a request may make the server load.
const MAX_BYTES: u64 = 16 << 20;

pub(super) fn page(site: &Site, query: &QueryParameters) -> Page {
    let runs = [site.run(query.text("a"))?, site.run(query.text("b"))?];
    let are_small =
        runs.iter().filter_map(|run| run.file("history.jsonl").bytes()).all(|bytes| bytes <= MAX_BYTES);
    let content = html! {
        div.pair {
            @for (side, run) in ["A", "B"].into_iter().zip(&runs) { div { h2 { (side) } p { (run.name) } (run::head(site, run)) } }
            @for plot in ["latency-raw", "throughput", "leaders"] {
                @for run in &runs {
                    @let file = format!("{}/report/{plot}.svg", run.name);
                    div { @if site.file(&file).is_some() { img src={ "/files/" (encoded(&file)) } alt={ (plot) " of " (run.name) }; } }
                }
            }
        }
        @match RunDiff::new(&site.results, &runs[0].root, &runs[1].root, are_small) {
            Ok(differences) => @for (title, rows) in differences.tables() {
                h2 { (title[..1].to_uppercase()) (title[1..]) }
                (table(title, &["name", "A", "B"], rows.iter().map(|row| html! { @for cell in row { td { (cell) } } })))
            },
            Err(why) => p.missing { (why) },
        }
        @if !are_small { p.quiet { "One of the histories is too large for this page. Use " code { "results diff" } " to compare the metrics." } }
    };
    Ok(frame("Side by side", &content))
}
