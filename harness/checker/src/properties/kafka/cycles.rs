//! Cycles of transactions, by the names of Adya and Elle.
//!
//! A consumer gets only committed messages, so a transaction commits after all whose messages it has polled. The order of the
//! messages in a log says nothing about the order of commits, so a cycle that needs it is tolerated.

use super::Anomalies;
use super::graph::Kind::{Realtime, Wr, Ww};
use super::graph::{Edge, Graph, Kind};
use super::logs::Logs;
use crate::wording::{describe, listed, wrong};
use crate::{Message, message};

/// The names of cycles and their kinds of edges. Each has at least one edge of its first kind.
const CLASSES: [(&str, &[Kind]); 6] = [
    ("G1c", &[Wr]),
    ("G1c-realtime", &[Wr, Realtime]),
    ("G0", &[Ww]),
    ("G0-realtime", &[Ww, Realtime]),
    ("G1c", &[Wr, Ww]),
    ("G1c-realtime", &[Wr, Ww, Realtime]),
];

/// Reports the cycles of each class, unless there is one with fewer kinds of edges.
pub(super) fn check(logs: &Logs<'_>, anomalies: &mut Anomalies) {
    let graph = Graph::new(logs);
    let mut found = Vec::<&[Kind]>::new();
    for (name, kinds) in CLASSES {
        let is_part = |known: &&[Kind]| known[0] == kinds[0] && known.iter().all(|kind| kinds.contains(kind));
        let cycles = if found.iter().any(is_part) { Vec::new() } else { graph.cycles(kinds) };
        found.extend(cycles.first().map(|_| kinds));
        for cycle in &cycles {
            anomalies.add_unless(kinds.contains(&Ww), name, || explain(logs, cycle));
        }
    }
}

fn explain(logs: &Logs<'_>, cycle: &[Edge]) -> Message {
    let transactions = logs.transactions;
    let operation = |at: usize| transactions.list[at].operation;
    let step = |edge: &Edge| {
        let first = describe(operation(edge.from));
        let second = describe(operation(edge.to));
        if edge.kind == Realtime {
            return message!("{} completed before {} began", first, second);
        }
        let content = transactions.show(edge.message);
        let key =
            transactions.keys[transactions.messages[edge.message].0].as_str().expect("keys are strings");
        if edge.kind == Wr {
            message!("{} sent {} to key {key} and {} polled it", first, content, second)
        } else {
            message!("{} sent to key {key} immediately before message {} from {}", first, content, second)
        }
    };
    let cycle_text = message!("these operations form a cycle: {}", listed(cycle.iter().map(step)));
    cycle_text.with(cycle.first().map(|edge| wrong(operation(edge.to))))
}
