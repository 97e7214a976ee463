//! What the nodes of a finding were doing: their roles, their logs and their messages.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia_nemesis::{ClusterView, Leader};
use ordalia_node::{NodeId, Status};
use ordalia_store::record::TraceEventKind;

use super::Explanation;
use crate::format;
use crate::logs::Logs;
use crate::markup::scrolling;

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

    /// Each new leader, with the time of the sample that first showed it.
    pub(super) fn leader_changes(&self) -> Vec<(u64, NodeId)> {
        let mut view = ClusterView::default();
        let mut changes = Vec::<(u64, NodeId)>::new();
        for sample in &self.loaded.status {
            if self.loaded.info.as_ref().is_none_or(|info| info.elects_main_leader(sample.node)) {
                view.update(sample.node, sample.status.clone());
            }
            let previous = changes.last().map(|(_, node)| *node);
            changes.extend(
                view.leader()
                    .filter(|(node, _)| Some(*node) != previous)
                    .map(|(node, _)| (sample.time, node)),
            );
        }
        changes
    }

    pub(super) fn leader_at(&self, ns: u64) -> Option<Leader> {
        let mut view = ClusterView::default();
        for (node, status) in self.statuses_at(ns) {
            if self.loaded.info.as_ref().is_none_or(|info| info.elects_main_leader(node)) {
                view.update(node, status.cloned());
            }
        }
        view.leader()
    }

    /// A row for each node at the beginning and at the end, and then the messages.
    pub(super) fn context(&self) -> Markup {
        let mut moments = vec![self.start_ns, self.end_ns];
        let mut nodes = self.nodes();
        moments.dedup();
        nodes.extend(moments.iter().filter_map(|at| Some(self.leader_at(*at)?.0)));
        let files = Logs::new(self.loaded);
        let role = |status: &Status| {
            format!("{}{}", status.role, status.term.map_or(String::new(), |term| format!(", term {term}")))
        };
        let group_of = |node| self.loaded.info.as_ref()?.group_of(node);
        let table = html! {
            table.moments {
                thead { tr { th { "node" } th { "last known role" } th { "recent log lines" } } }
                tbody { @for node in &nodes {
                    @let logs = self.logs(*node, &moments, &files);
                    @for (nth, at) in moments.iter().enumerate() {
                        tr {
                            th scope="row" { (node) @if let Some(group) = group_of(*node) { " (" (group) ")" } div.quiet { (format::precise_time(*at)) } }
                            td { (self.statuses_at(*at).get(node).map_or("–".to_owned(), |status| status.map_or("no response".to_owned(), role))) }
                            td { @if logs[nth].is_empty() { span.quiet { "nothing new" } } @else { pre { (logs[nth]) } } }
                        }
                    }
                } }
            }
        };
        let messages = self.messages().join("\n");
        html! {
            @if !nodes.is_empty() { h3 { "Node state at the time" } (scrolling(&table)) }
            @if !messages.is_empty() { h3 { "Recent messages" } pre { (messages) } }
        }
    }

    /// The last lines of a node's log at each moment, without those that an earlier moment shows.
    fn logs(&self, node: NodeId, moments: &[u64], files: &Logs<'_>) -> Vec<String> {
        let mut shown: Vec<String> = Vec::new();
        let new_lines = |at: &u64| {
            let mut lines = files.until(node, *at, LINES).unwrap_or_else(|| self.traced_log(node, *at));
            lines.retain(|line| !shown.contains(line));
            shown.extend(lines.iter().cloned());
            lines.join("\n")
        };
        moments.iter().map(new_lines).collect()
    }

    /// What a simulated node traced until then.
    fn traced_log(&self, node: NodeId, at: u64) -> Vec<String> {
        self.traced(at, LINES, |what| match what {
            TraceEventKind::Traced { node: by, event, detail, .. } if *by == node => {
                Some(format!("{event}: {detail}"))
            }
            TraceEventKind::Down { node: by, why } if *by == node => Some(format!("down: {why}")),
            _ => None,
        })
    }

    fn messages(&self) -> Vec<String> {
        // The capture of a real run has a section of its own.
        if self.loaded.capture().is_some() {
            return Vec::new();
        }
        let nodes = self.nodes();
        let is_lost = |number: &u64| {
            self.loaded
                .trace
                .iter()
                .any(|event| matches!(&event.what, TraceEventKind::Lost { message, .. } if message == number))
        };
        self.traced(self.end_ns, MESSAGES, |what| match what {
            TraceEventKind::Sent { node, to, message, text }
                if nodes.contains(node) || nodes.contains(to) =>
            {
                Some(format!(
                    "{node} → {to}{}  {text}",
                    if is_lost(message) { " (lost or held)" } else { "" }
                ))
            }
            _ => None,
        })
    }

    /// The last events of the trace that have a text, as lines.
    fn traced(
        &self,
        until_ns: u64,
        max_lines: usize,
        text: impl Fn(&TraceEventKind) -> Option<String>,
    ) -> Vec<String> {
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
        let mut lines: Vec<String> = lines.take(max_lines).collect();
        lines.reverse();
        lines
    }
}
