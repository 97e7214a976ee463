//! The figures that the checkers of the workload have measured.

use maud::{Markup, html};

use super::scrolling;
use crate::load::Loaded;

/// A table of the figures; nothing if there are none.
pub(super) fn section(loaded: &Loaded) -> Markup {
    let figures = loaded.verdict.as_ref().map_or(&[][..], |verdict| &verdict.figures);
    let table = html! {
        table {
            @for figure in figures {
                tr { th scope="row" { (figure.title) } td.number { (figure.unit.text(figure.value)) } }
            }
        }
    };
    html! { @if !figures.is_empty() { section #figures { h2 { "Figures" } (scrolling(&table)) } } }
}
