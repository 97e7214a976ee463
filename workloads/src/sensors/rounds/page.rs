//! The report section on the sensors' rounds, with summary metrics and plots.

use maud::{Markup, html};
use ordalia_report::{Plot, format};

use super::{Agreement, Rounds, decimal};

/// The maximum number of rounds listed individually.
const NAMED: usize = 8;

/// The content of the section.
pub(super) fn body(rounds: &Rounds, plots: &[Plot]) -> Markup {
    html! {
        (differing(rounds))
        p.note { "These numbers include the final phase." }
        (metrics(rounds))
        @for plot in plots { (plot.figure()) }
        @if rounds.skipped > 0 {
            p.note { "Not shown because of an unexpected format: " (format::many(rounds.skipped, "event")) "." }
        }
    }
}

/// A warning about each recorded mean that differs from the mean of the released values.
fn differing(rounds: &Rounds) -> Markup {
    let compared = rounds.compared();
    let found: Vec<(u64, f64, f64)> = compared
        .iter()
        .filter_map(|comparison| match comparison.agreement {
            Agreement::Differs(mean) => Some((comparison.record.round, comparison.record.mean, mean)),
            _ => None,
        })
        .collect();
    html! {
        @if !found.is_empty() {
            p.warning {
                "The recorded mean differs from the mean of the released values: "
                @for (at, (round, recorded, mean)) in found.iter().take(NAMED).enumerate() {
                    @if at > 0 { "; " }
                    "round " (round) " " strong { (decimal(*recorded)) } " instead of " (decimal(*mean))
                }
                @if found.len() > NAMED { "; and " (found.len() - NAMED) " more" }
                "."
            }
        }
    }
}

/// The key numbers, and the rounds with problems.
fn metrics(rounds: &Rounds) -> Markup {
    let compared = rounds.compared();
    let count = |wanted: fn(Agreement) -> bool| {
        compared.iter().filter(|comparison| wanted(comparison.agreement)).count()
    };
    let recorded = count(|agreement| agreement != Agreement::Repetition);
    let repeated = count(|agreement| agreement == Agreement::Repetition);
    let passes: usize = rounds.sensors.iter().map(|sensor| sensor.passes.len()).sum();
    let expiries: usize = rounds.sensors.iter().map(|sensor| sensor.expiries.len()).sum();
    let unrecorded = rounds.unrecorded();
    html! {
        dl.metrics {
            (number(rounds.sensors.len(), "sensor"))
            (number(rounds.counted().len(), "released round"))
            (number(passes, "passed barrier"))
            (number(rounds.leaderships.len(), "leadership"))
            (fact("session expiries that a sensor noticed", &html! { (expiries) }))
            (number(recorded, "recorded mean"))
            @if repeated > 0 { (number(repeated, "duplicate HTTP call")) }
        }
        @if !unrecorded.is_empty() || !rounds.marks.rounds.is_empty() {
            dl.facts {
                @if !unrecorded.is_empty() { (fact("Released without a recorded mean", &html! { "round " (list(&unrecorded)) })) }
                @if !rounds.marks.rounds.is_empty() { (fact("Violations", &named(rounds))) }
            }
        }
    }
}

/// A number with its noun.
fn number(count: usize, noun: &str) -> Markup {
    let name = if count == 1 { noun.to_owned() } else { format!("{noun}s") };
    fact(&name, &html! { (format::count(count as u64)) })
}

/// An entry with its label.
fn fact(name: &str, text: &Markup) -> Markup {
    html! { div { dt { (name) } dd { (text) } } }
}

/// The rounds with violations, and the checkers that found them.
fn named(rounds: &Rounds) -> Markup {
    let marks = &rounds.marks.rounds;
    html! {
        @for (at, (round, mark)) in marks.iter().take(NAMED).enumerate() {
            @if at > 0 { "; " }
            strong.bad { "round " (round) }
            " (" @for (at, property) in mark.properties.iter().enumerate() { @if at > 0 { ", " } (property) } ")"
        }
        @if marks.len() > NAMED { "; and " (marks.len() - NAMED) " more" }
    }
}

/// The first of some round numbers.
fn list(numbers: &[u64]) -> String {
    let shown: Vec<String> = numbers.iter().take(NAMED).map(u64::to_string).collect();
    let more = numbers.len().saturating_sub(NAMED);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    shown.join(", ") + &more
}
