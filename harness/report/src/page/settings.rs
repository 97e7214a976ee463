//! The settings, and the command that reproduces the run.

use maud::{Markup, html};
use ordalia_store::plan::span;
use ordalia_store::record::RunInfo;

use crate::format;
use crate::load::LoadedRun;
use crate::markup::scrolling;

/// The section with the command, the settings and the phases.
pub(super) fn section(loaded: &LoadedRun) -> Markup {
    html! {
        section #settings {
            h2 { "Settings" }
            @match &loaded.info {
                None => p.absent { "The settings of this run cannot be read." },
                Some(info) => {
                    p.note { "To reproduce this run:" }
                    div.command {
                        code #command { (info.command) }
                        button type="button" data-copy="command" { "copy" }
                    }
                    (list(info))
                    (phases(info))
                },
            }
        }
    }
}

/// Every setting with its label.
fn list(info: &RunInfo) -> Markup {
    let options: Vec<String> =
        info.target.options.iter().map(|(name, value)| format!("--{name} {value}")).collect();
    let faults = match (info.plan.faults.as_deref(), info.plan.fault_interval) {
        (Some("none"), _) => "none".to_owned(),
        (Some(kinds), Some(interval)) => {
            format!("{kinds}; roughly one every {}", milliseconds(span::in_ms(interval)))
        }
        _ => "as in schedule.json".to_owned(),
    };
    let rate = info.rate().map_or("unlimited".to_owned(), |rate| format!("{rate} operations/s"));
    let settings = [
        ("Target", info.target.name.clone()),
        ("Options", none_if_empty(options.join(" "))),
        ("Workload", info.workload.clone()),
        ("Nodes", nodes(info)),
        ("Clients", info.concurrency().to_string()),
        ("Rate", rate),
        ("Load duration", milliseconds(info.load_duration_ms())),
        ("Client timeout", milliseconds(info.client_timeout_ms())),
        ("Faults", faults),
        ("Target assumptions", info.assumptions.clone().unwrap_or_else(|| "not recorded".to_owned())),
        ("Network between nodes", network(info).to_owned()),
        ("Seed", info.seed.to_string()),
    ];
    html! { dl.settings { @for (name, value) in &settings { div { dt { (name) } dd { (value) } } } } }
}

/// The phases of the run.
fn phases(info: &RunInfo) -> Markup {
    if info.phases.is_empty() {
        return html! { p.absent { "No phases were recorded." } };
    }
    let table = html! {
        table.narrow {
            thead { tr { th { "phase" } th.number { "start" } th.number { "end" } th.number { "duration" } } }
            tbody {
                @for phase in &info.phases {
                    tr {
                        td { (phase.name) }
                        td.number { (format::time(phase.start_ns)) }
                        td.number { (format::time(phase.end_ns)) }
                        td.number { (format::length(phase.end_ns.saturating_sub(phase.start_ns))) }
                    }
                }
            }
        }
    };
    scrolling(&table)
}

/// Formats a duration in milliseconds.
fn milliseconds(ms: u64) -> String {
    let ns = ms.saturating_mul(1_000_000);
    match ms.is_multiple_of(1000) && ms < 120_000 {
        true => format!("{} s", ms / 1000),
        false => format::duration(ns),
    }
}

/// The text, or `none` if it is empty.
fn none_if_empty(text: String) -> String {
    if text.is_empty() { "none".to_owned() } else { text }
}

/// The number of nodes, and their places if they were elsewhere.
fn nodes(info: &RunInfo) -> String {
    info.placed.as_ref().map_or_else(|| info.nodes.to_string(), |placed| format!("{}: {placed}", info.nodes))
}

/// How the nodes were connected.
fn network(info: &RunInfo) -> &'static str {
    match (info.simulated, info.proxied) {
        (true, _) => "simulated; all times are virtual",
        _ if info.namespaces && info.determinism.is_some() => "emulated, with an address for each node",
        _ if info.namespaces => "network namespaces, with a router between them",
        (false, true) if info.determinism.is_some() => "emulated, with a port for each link",
        (false, true) => "through Ordalia's proxies",
        _ if info.placed.is_some() => "the deployment's own network",
        (false, false) => "direct connections",
    }
}
