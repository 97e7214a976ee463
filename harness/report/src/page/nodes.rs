//! Leaders over time, and a table of the nodes.

use maud::{Markup, html};
use ordalia_node::{NodeId, Status};
use ordalia_store::record::NodeDeath;

use crate::format;
use crate::load::LoadedRun;
use crate::logs::Logs;
use crate::markup::{or_dash, scrolling};
use crate::plots::Plot;
use crate::terms::{Leadership, Outage, State, leaderships, outages, segments, terms_with_several_leaders};

/// The number of lines shown from the end of a node's log.
const LOG_LINES: usize = 12;

/// The maximum number of terms listed per node.
const MAX_TERMS: usize = 30;

/// Leaders and terms over time, with a warning if two nodes led in one term.
pub(super) fn leaders_section(loaded: &LoadedRun, plot: Option<&Plot>) -> Markup {
    let outages = outages(&loaded.faults, loaded.end_ns);
    let nodes = loaded.nodes();
    let leaderships: Vec<Leadership> =
        nodes.iter().flat_map(|node| leaderships_of(*node, loaded, &outages)).collect();
    html! {
        section #leaders {
            h2 { "Leaders and terms" }
            @for (term, nodes) in terms_with_several_leaders(&leaderships) {
                p.warning {
                    "Several nodes reported that they were the leader of term " (term) ": "
                    @for (at, node) in nodes.iter().enumerate() { @if at > 0 { ", " } (node) }
                    "."
                }
            }
            @match plot {
                Some(plot) => (plot.figure()),
                None => p.absent { "No node status was recorded." },
            }
        }
    }
}

/// The spans in which a node was the leader.
fn leaderships_of(node: NodeId, loaded: &LoadedRun, outages: &[Outage]) -> Vec<Leadership> {
    leaderships(node, &segments(node, &loaded.status, outages, loaded.end_ns))
}

/// A row for each node.
pub(super) fn section(loaded: &LoadedRun) -> Markup {
    let outages = outages(&loaded.faults, loaded.end_ns);
    let nodes = loaded.nodes();
    let table = html! {
        table {
            thead { tr {
                th { "node" } th { "last role" } th.number { "term" } th { "other status fields" }
                th.number { "kills" } th.number { "pauses" } th { "terms as leader" } th { "log" }
            } }
            tbody { @for node in &nodes { (row(*node, loaded, &outages)) } }
        }
    };
    html! {
        section #nodes {
            h2 { "Nodes" }
            @for death in loaded.info.iter().flat_map(|info| &info.deaths) { (unexpected_exit(death)) }
            @if let Some(info) = loaded.info.as_ref().filter(|info| !info.restarts.is_empty()) { (restarts(&info.restarts)) }
            @if nodes.is_empty() { p.absent { "No nodes were recorded." } } @else { (scrolling(&table)) }
            @let logs = Logs::new(loaded);
            @for node in &nodes { (log_tail(*node, &logs)) }
        }
    }
}

/// A process that exited although no fault killed it, with the end of its log.
fn unexpected_exit(death: &NodeDeath) -> Markup {
    html! {
        div.warning {
            (death.node) " exited unexpectedly at " (format::time(death.time)) ": " (death.how.to_string())
            @if !death.log_tail.is_empty() { pre { (death.log_tail.join("\n")) } }
        }
    }
}

/// The processes that the watchdog has started again. Only the first ones have the end of their log.
fn restarts(deaths: &[NodeDeath]) -> Markup {
    html! {
        details {
            summary { "Exits after which the watchdog restarted a node: " (deaths.len()) }
            @for death in deaths.iter().filter(|death| !death.log_tail.is_empty()).take(10) { (unexpected_exit(death)) }
        }
    }
}

/// The table row of one node.
fn row(node: NodeId, loaded: &LoadedRun, outages: &[Outage]) -> Markup {
    let last = loaded.status.iter().rev().find(|sample| sample.node == node);
    let status = loaded.status.iter().rev().filter(|s| s.node == node).find_map(|s| s.status.as_ref());
    let silent = last.is_some_and(|sample| sample.status.is_none());
    let took = |state: State| outages.iter().filter(|o| o.node == node && o.state == state).count();
    html! {
        tr {
            th scope="row" { (node) }
            td {
                (or_dash(status.map(|status| status.role.clone())))
                @if silent { " " span.quiet { "(no response since)" } }
            }
            td.number { (or_dash(status.and_then(|status| status.term).map(|term| term.to_string()))) }
            td { (fields(status)) }
            td.number { (took(State::Killed)) }
            td.number { (took(State::Paused)) }
            td { (terms_led(&leaderships_of(node, loaded, outages))) }
            td {
                @if loaded.root.join(log_path(node)).is_file() {
                    a href={ "../" (log_path(node)) } { "log" }
                } @else { "–" }
            }
        }
    }
}

/// The log's path relative to the run's directory.
fn log_path(node: NodeId) -> String {
    format!("nodes/{node}/log")
}

/// The other fields of a node's status, after role and term.
fn fields(status: Option<&Status>) -> Markup {
    html! {
        @for (name, value) in status.iter().flat_map(|status| &status.fields) {
            span.field { (name) " " b { (format::shorten(&format::value(value), 60)) } }
        }
    }
}

/// The terms in which a node was the leader, with the duration.
fn terms_led(leaderships: &[Leadership]) -> String {
    let mut terms: Vec<(Option<u64>, u64)> = Vec::new();
    for leadership in leaderships {
        let length = leadership.end_ns.saturating_sub(leadership.start_ns);
        match terms.last_mut() {
            Some((term, total)) if *term == leadership.term => *total += length,
            _ => terms.push((leadership.term, length)),
        }
    }
    let name = |(term, length): &(Option<u64>, u64)| {
        format!("{} ({})", or_dash(term.map(|term| term.to_string())), format::length(*length))
    };
    let mut names: Vec<String> = terms.iter().take(MAX_TERMS).map(name).collect();
    if terms.len() > MAX_TERMS {
        names.push(format!("and {} more", terms.len() - MAX_TERMS));
    }
    if names.is_empty() { "–".to_owned() } else { names.join(", ") }
}

/// The last lines of a node's log, folded.
fn log_tail(node: NodeId, logs: &Logs<'_>) -> Markup {
    let tail = logs.tail(node, LOG_LINES).join("\n");
    if tail.is_empty() {
        return html! {};
    }
    html! {
        details {
            summary { "Last lines of " (node) "'s log" }
            pre { (tail) }
        }
    }
}
