//! The operation that cannot be linearized, the results that would have been legal, and the longest linearization.

use maud::{Markup, html};
use ordalia_history::{Operation, Outcome};

use crate::format;
use crate::load::LoadedRun;
use crate::markup::{scrolling, time_cells};
use crate::violation::Violation;

/// How many operations are listed from the end of the longest linearization.
const LISTED: usize = 12;

/// The section, if the history is not linearizable.
pub(super) fn section(loaded: &LoadedRun) -> Markup {
    let Some(violation) = Violation::new(loaded) else { return html! {} };
    html! {
        section #violation {
            h2 { "Violation" }
            dl.facts {
                @if let Some(key) = &violation.key { (fact("Key", &html! { code { (format::value(key)) } })) }
                @if let Some(failing) = violation.failing {
                    (fact("Cannot be linearized", &describe(loaded, failing)))
                }
                @if let Some(missed) = violation.missed {
                    (fact("Missed operation", &html! { (text(missed)) " by " (loaded.names().actor(missed)) }))
                }
                @if !violation.states.is_empty() {
                    (fact("Preceding state", &html! { code { (violation.states.join(" or ")) } }))
                }
                @if !violation.legal.is_empty() {
                    (fact("Legal results", &html! { (violation.legal.join("; ")) }))
                }
                @if let Some(length) = violation.prefix_length {
                    (fact("Longest linearization", &html! { (format::many(length, "operation")) " on this key" }))
                }
                @if let Some(keys) = others(&violation) { (fact("Failing keys", &html! { (keys) })) }
            }
            @if loaded.visualization.is_some() {
                p.note { a href=(crate::linearization::LINEARIZATION) { "Timeline of all operations, with their linearization and the state after each" } }
            }
            @if loaded.minimal.is_some() {
                p.note {
                    a href="../minimal.jsonl" { "minimal.jsonl" }
                    " is a minimal history with the same failure."
                }
            }
            @if !violation.order.is_empty() { (order(loaded, &violation)) }
        }
    }
}

/// An operation as text. A linearization contains a failed one only for what its refusal says about the state.
fn text(operation: &Operation) -> String {
    let rejected = if operation.outcome == Outcome::Fail { "rejected " } else { "" };
    format!("{rejected}{}", format::operation(operation))
}

/// An entry of the list of facts.
fn fact(name: &str, text: &Markup) -> Markup {
    html! { div { dt { (name) } dd { (text) } } }
}

/// An operation with its process, node, events and times.
fn describe(loaded: &LoadedRun, operation: &Operation) -> Markup {
    html! {
        strong.bad { (text(operation)) }
        " by " (loaded.names().actor(operation))
        ", events " (operation.invoke_index)
        @if let Some(index) = operation.complete_index { " to " (index) }
        @if !loaded.lacks_times {
            ", from " (format::precise_time(operation.invoked_ns))
            @if let Some(end) = operation.completed_ns { " to " (format::precise_time(end)) }
        }
    }
}

/// The failing keys, if there are several.
fn others(violation: &Violation<'_>) -> Option<String> {
    let count = violation.failing_key_count.unwrap_or(violation.failing_keys.len() as u64);
    if count < 2 {
        return None;
    }
    let shown: Vec<String> = violation.failing_keys.iter().map(format::value).collect();
    Some(format!(
        "{}: {}{}",
        format::count(count),
        shown.join(", "),
        if count > shown.len() as u64 { ", …" } else { "" }
    ))
}

/// The end of the longest linearization, as a table.
fn order(loaded: &LoadedRun, violation: &Violation<'_>) -> Markup {
    let from = violation.order.len().saturating_sub(LISTED);
    let table = html! {
        table {
            thead { tr {
                th.number { "position" } th { "operation" } th.number { "by" } th { "node" }
                @if !loaded.lacks_times { th.number { "invoked" } th.number { "completed" } }
            } }
            tbody {
                @for operation in &violation.order[from..] {
                    tr {
                        td.number { @if let Some(position) = violation.position(operation) { (format::count(position)) } }
                        td { code { (text(operation)) } }
                        td.number { (loaded.names().client(operation.process)) }
                        td { (operation.node.as_deref().unwrap_or("–")) }
                        @if !loaded.lacks_times { (time_cells(operation)) }
                    }
                }
                @if let Some(failing) = violation.failing {
                    tr.bad {
                        td.number { "✕" }
                        td { code { (text(failing)) } }
                        td.number { (loaded.names().client(failing.process)) }
                        td { (failing.node.as_deref().unwrap_or("–")) }
                        @if !loaded.lacks_times { (time_cells(failing)) }
                    }
                }
            }
        }
    };
    html! {
        h3 { "End of the longest linearization" }
        (scrolling(&table))
        p.note { "The longest ordering of this key's operations that is consistent with both real time and \
             the model." }
    }
}
