//! What the nodes of a finding were doing: their roles, their logs and their messages.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia_node::{NodeId, Status};
use ordalia_record::{Happened, LogMark, last_lines, read_json_lines};
use ordalia_schedule::{ClusterView, Leader};

use super::Explanation;
use crate::format;
use crate::page::scrolling;

/// The lines of each node at each moment, and the messages.
const LINES: usize = 5;
const MESSAGES: usize = 14;

impl Explanation<'_> {
    /// The last sample of each node.
    fn statuses_at(&self, ns: u64) -> BTreeMap<NodeId, Option<&Status>> {
        self.loaded
            .status
            .iter()
            .take_while(|sample| sample.time <= ns)
            .map(|sample| (sample.node, sample.status.as_ref()))
            .collect()
    }

    pub(super) fn leader_at(&self, ns: u64) -> Option<Leader> {
        let mut view = ClusterView::default();
        self.statuses_at(ns).into_iter().for_each(|(node, status)| view.update(node, status.cloned()));
        view.leader()
    }

    /// A row for each node at the beginning and at the end, and then the messages.
    pub(super) fn context(&self) -> Markup {
        let (mut moments, mut nodes) = (vec![self.start_ns, self.end_ns], self.nodes());
        moments.dedup();
        nodes.extend(moments.iter().filter_map(|at| Some(self.leader_at(*at)?.0)));
        let marks =
            read_json_lines(&self.loaded.root.join(LogMark::FILE), "the length of a log").unwrap_or_default();
        let role = |status: &Status| {
            format!("{}{}", status.role, status.term.map_or(String::new(), |term| format!(", term {term}")))
        };
        let table = html! {
            table.moments {
                thead { tr { th { "node" } th { "last known role" } th { "its log until about then" } } }
                tbody { @for node in &nodes {
                    @let logs: Vec<String> = moments.iter().map(|at| self.log(*node, *at, &marks)).collect();
                    @for (nth, at) in moments.iter().enumerate() {
                        tr {
                            th scope="row" { (node) div.quiet { (format::precise_time(*at)) } }
                            td { (self.statuses_at(*at).get(node).map_or("–".to_owned(), |status| status.map_or("no answer".to_owned(), role))) }
                            td { @if logs[nth].is_empty() || logs[..nth].contains(&logs[nth]) { span.quiet { "nothing new" } } @else { pre { (logs[nth]) } } }
                        }
                    }
                } }
            }
        };
        let messages = self.messages();
        html! {
            @if !nodes.is_empty() { h3 { "The nodes at those moments" } (scrolling(&table)) }
            @if !messages.is_empty() { h3 { "Their last messages" } pre { (messages) } }
        }
    }

    /// Logs have times in any format, or none. So their lengths were recorded.
    fn log(&self, node: NodeId, at: u64, marks: &[LogMark]) -> String {
        let own = marks
            .iter()
            .rfind(|mark| mark.node == node && mark.time <= at.saturating_add(LogMark::PERIOD_NS));
        if let Some(mark) = own {
            let lines = last_lines(&self.loaded.root.join(format!("nodes/{node}/log")), mark.bytes, LINES)
                .unwrap_or_default();
            return lines.iter().map(|line| format::abridge(line, 240)).collect::<Vec<_>>().join("\n");
        }
        self.traced(at, LINES, |what| match what {
            Happened::Traced { node: by, event, detail } if *by == node => Some(format!("{event}: {detail}")),
            Happened::Down { node: by, why } if *by == node => Some(format!("down: {why}")),
            _ => None,
        })
    }

    fn messages(&self) -> String {
        let nodes = self.nodes();
        let is_lost = |number: &u64| {
            self.loaded
                .trace
                .iter()
                .any(|event| matches!(&event.what, Happened::Lost { message, .. } if message == number))
        };
        self.traced(self.end_ns, MESSAGES, |what| match what {
            Happened::Sent { node, to, message, text } if nodes.contains(node) || nodes.contains(to) => Some(
                format!("{node} → {to}{}  {text}", if is_lost(message) { " (lost or held)" } else { "" }),
            ),
            _ => None,
        })
    }

    /// The last events of the trace that have a text, as lines.
    fn traced(&self, until_ns: u64, most: usize, text: impl Fn(&Happened) -> Option<String>) -> String {
        let zero = self.loaded.load_start();
        let earlier =
            self.loaded.trace.iter().rev().filter(|event| event.at <= zero.saturating_add(until_ns));
        let lines = earlier.filter_map(|event| {
            Some(format!(
                "{:.4} s  {}",
                (event.at as f64 - zero as f64) / 1e9,
                format::abridge(&text(&event.what)?, 160)
            ))
        });
        let mut lines: Vec<String> = lines.take(most).collect();
        lines.reverse();
        lines.join("\n")
    }
}
