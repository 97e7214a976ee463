//! What the nodes asserted, and which coverage points this run did not reach.

use maud::{Markup, html};
use ordalia_node::{Assertion, Assertions};

use crate::load::LoadedRun;
use crate::markup::scrolling;

/// What the nodes asserted; `None` if they asserted nothing.
pub(super) fn recorded(loaded: &LoadedRun) -> Option<&Assertions> {
    loaded.info.as_ref().map(|info| &info.assertions).filter(|assertions| !assertions.is_empty())
}

/// The section with every assertion; nothing if there is none.
pub(super) fn section(loaded: &LoadedRun) -> Markup {
    let Some(assertions) = recorded(loaded) else { return Markup::default() };
    let table = html! {
        table.narrow {
            thead { tr { th { "coverage point" } th { "in this run" } } }
            tbody {
                @for (message, assertion) in assertions.iter() {
                    tr { td { (message) } td { (outcome(assertion)) } }
                }
            }
        }
    };
    html! {
        section #assertions {
            h2 { "Assertions" }
            p.note { "Run a simulator sweep to see which coverage points are never reached." }
            (scrolling(&table))
        }
    }
}

fn outcome(assertion: Assertion) -> &'static str {
    match assertion.missing() {
        _ if assertion.is_violated() => "violated",
        Some(missing) => missing,
        None if assertion.is_hit() => "reached",
        None => "not reached, as required",
    }
}
