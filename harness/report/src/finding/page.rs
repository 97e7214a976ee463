//! The finding on the pages.

use maud::{Markup, html};

use super::Finding;
use crate::Reporter;

/// The three sentences.
pub(crate) fn sentences(finding: &Finding<'_>, reporter: &Reporter<'_>) -> Markup {
    html! {
        dl.story {
            dt { "Promised" } dd { (finding.promise(reporter)) }
            dt { "Happened" } dd { strong { (finding.happened()) } }
            dt { "Fault" } dd { (finding.cause()) }
        }
    }
}

/// The commands, and what the nodes were doing.
pub(crate) fn details(finding: &Finding<'_>, reporter: &Reporter<'_>) -> Markup {
    html! {
        section #next {
            @for (verb, command) in &reporter.commands {
                div.command { b { "To " (verb) } code id=(verb) { (command) } button type="button" data-copy=(verb) { "copy" } }
            }
            (finding.context())
        }
    }
}
