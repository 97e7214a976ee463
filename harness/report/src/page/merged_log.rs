//! The logs of all nodes, the operations and the faults of a deterministic run, in their exact order.

use std::collections::HashMap;

use maud::{Markup, html};
use ordalia_store::record::TraceEventKind;

use crate::finding::Explanation;
use crate::format::{self, one_line};
use crate::load::LoadedRun;
use crate::markup::scrolling;

/// The file with all lines, beside the page.
pub(crate) const FILE: &str = "merged.log";

/// The maximum number of log and fault lines on the page, and of operation lines.
const MAX_LOG_LINES: usize = 60;
const MAX_OPERATION_LINES: usize = 30;

/// One line of the merged log.
pub(crate) struct Line {
    /// Nanoseconds since the start of the load. Nodes log before that too.
    time_ns: i64,
    /// A node, a client, or `fault`.
    source: String,
    text: String,
    is_operation: bool,
}

/// All lines; none if the run was not deterministic.
pub(crate) fn lines(loaded: &LoadedRun) -> Vec<Line> {
    if loaded.info.as_ref().is_none_or(|info| info.determinism.is_none()) {
        return Vec::new();
    }
    let start_ns = loaded.load_start();
    let mut requests = HashMap::new();
    let mut lines = Vec::new();
    for event in &loaded.trace {
        let (source, text) = match &event.what {
            TraceEventKind::Logged { node, line } => (node.to_string(), line.clone()),
            TraceEventKind::Fault { text, .. } => ("fault".to_owned(), text.clone()),
            TraceEventKind::Asked { node, thread, call, text } => {
                requests.insert(*call, text);
                (format!("client {thread}"), format!("request to {node}: {text}"))
            }
            TraceEventKind::Ended { thread, call, outcome, text, .. } => {
                let request = requests.remove(call).map_or("", String::as_str);
                (format!("client {thread}"), format!("{outcome}: {request} → {text}"))
            }
            _ => continue,
        };
        let is_operation = matches!(event.what, TraceEventKind::Asked { .. } | TraceEventKind::Ended { .. });
        lines.push(Line {
            time_ns: event.at.wrapping_sub(start_ns) as i64,
            source,
            text: one_line(&text),
            is_operation,
        });
    }
    lines
}

/// The content of [`FILE`].
pub(crate) fn text(lines: &[Line]) -> String {
    String::from_iter(
        lines.iter().map(|line| format!("{:>12} {:<9} {}\n", seconds(line), line.source, line.text)),
    )
}

/// The lines that lead to the finding, or else the last lines.
pub(super) fn section(lines: &[Line], finding: Option<&Explanation<'_>>) -> Markup {
    if lines.is_empty() {
        return html! {};
    }
    let end_ns = finding.filter(|finding| finding.is_timed).map(|finding| finding.end_ns as i64);
    let before = &lines[..lines.partition_point(|line| end_ns.is_none_or(|end_ns| line.time_ns <= end_ns))];

    // Operations are so frequent that they would crowd out the logs, so each kind has a limit of its own.
    let mut room = [MAX_LOG_LINES, MAX_OPERATION_LINES];
    let mut shown = Vec::new();
    for line in before.iter().rev() {
        let left = &mut room[usize::from(line.is_operation)];
        if *left > 0 {
            *left -= 1;
            shown.push(line);
        }
    }
    let table = html! {
        table {
            thead { tr { th.number { "time (s)" } th { "from" } th { "what" } } }
            tbody {
                @for line in shown.iter().rev() {
                    tr {
                        td.number { (seconds(line)) }
                        td { @if line.source == "fault" { strong { (line.source) } } @else { (line.source) } }
                        td { code { (line.text) } }
                    }
                }
            }
        }
    };
    html! {
        section #order {
            h2 { "Logs, operations and faults in their exact order" }
            p.note {
                "The last " (MAX_LOG_LINES) " log and fault lines and the last " (MAX_OPERATION_LINES) " client lines "
                @if end_ns.is_some() { "up to the finding. " } @else { "of the run. " }
                a href=(FILE) { (FILE) } " contains all " (format::many(lines.len(), "line")) "."
            }
            (scrolling(&table))
        }
    }
}

fn seconds(line: &Line) -> String {
    format!("{:.6}", line.time_ns as f64 / 1e9)
}
