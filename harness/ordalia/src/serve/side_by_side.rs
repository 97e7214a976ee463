//! Any two runs beside each other.

use maud::html;

use super::layout::{encoded, frame, table};
use super::{Asked, Page, Site, run};
use crate::store::Differences;

pub(super) fn page(site: &Site, asked: &Asked) -> Page {
    let runs = [site.run(asked.text("a"))?, site.run(asked.text("b"))?];
    let content = html! {
        div.pair {
            @for (side, run) in ["A", "B"].into_iter().zip(&runs) { div { h2 { (side) } p { (run.name) } (run::head(site, run)) } }
            @for plot in ["latency-raw", "throughput", "leaders"] {
                @for run in &runs {
                    @let file = format!("{}/report/{plot}.svg", run.name);
                    div { @if site.inside(&file).is_some() { img src={ "/files/" (encoded(&file)) } alt={ (plot) " of " (run.name) }; } }
                }
            }
        }
        @match Differences::of(&site.results, &runs[0].root, &runs[1].root) {
            Ok(differences) => @for (title, rows) in differences.tables() {
                h2 { (title[..1].to_uppercase()) (title[1..]) }
                (table(title, &["name", "A", "B"], rows.iter().map(|row| html! { @for cell in row { td { (cell) } } })))
            },
            Err(why) => p.missing { (why) },
        }
    };
    Ok(frame("Side by side", &content))
}
