//! The dependencies between transactions, and their cycles.
//!
//! Real time relates almost all pairs of transactions. So it is a row of further vertices, one for each invocation, and the
//! graph stays linear.

use std::collections::VecDeque;

use foldhash::HashMap;

use super::logs::Logs;
use crate::components;

/// Why one transaction comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The second sent the message after one of the first.
    Ww,
    /// The second polled a message of the first.
    Wr,
    /// The first was ok before the second began.
    Realtime,
}

#[derive(Clone, Copy)]
pub(super) struct Edge {
    pub from: usize,
    pub to: usize,
    pub kind: Kind,
    /// The message that the second transaction sent or polled; 0 for real time.
    pub message: usize,
}

/// The vertices are the positions of the transactions, followed by their invocations.
pub(super) struct Graph {
    transactions: usize,
    outgoing: Vec<Vec<Edge>>,
}

impl Graph {
    pub fn new(logs: &Logs<'_>) -> Self {
        let txns = &logs.transactions.list;
        let count = logs.transactions.list.len();
        let mut graph = Self { transactions: count, outgoing: vec![Vec::new(); 2 * count] };
        for log in &logs.entries {
            for (first, second) in log.values().zip(log.values().skip(1)) {
                graph.add(logs.sender(first.message), Kind::Ww, logs.sender(second.message), second.message);
            }
        }
        for (at, txn) in txns.iter().enumerate() {
            for record in txn.polled() {
                graph.add(logs.sender(record.message), Kind::Wr, Some(at), record.message)
            }
            let invocation = |at: usize| (at < count).then_some(count + at);
            let end = if txn.is_ok() { txn.operation.complete_index } else { None };
            let next = end.map(|end| txns.partition_point(|other| other.operation.invoke_index < end));
            graph.add(Some(at), Kind::Realtime, next.and_then(invocation), 0);
            graph.add(invocation(at), Kind::Realtime, Some(at), 0);
            graph.add(invocation(at), Kind::Realtime, invocation(at + 1), 0);
        }
        graph
    }

    fn add(&mut self, from: Option<usize>, kind: Kind, to: Option<usize>, message: usize) {
        if let Some((from, to)) = from.zip(to).filter(|(from, to)| from != to) {
            self.outgoing[from].push(Edge { from, to, kind, message });
        }
    }

    /// For each strongly connected component of the edges of these kinds, a short cycle that begins with an edge of the first
    /// kind. The edges of a cycle connect transactions.
    pub fn cycles(&self, kinds: &[Kind]) -> Vec<Vec<Edge>> {
        let components = components::from_adjacency_lists(&self.outgoing, |edge| {
            kinds.contains(&edge.kind).then_some(edge.to)
        });
        let mut is_reported = vec![false; components.len()];
        let is_first = |edge: &&Edge| {
            let component = components[edge.from];
            kinds.first() == Some(&edge.kind)
                && component == components[edge.to]
                && !std::mem::replace(&mut is_reported[component], true)
        };
        let firsts = self.outgoing.iter().flatten().filter(is_first);
        let is_inside =
            |edge: &Edge| kinds.contains(&edge.kind) && components[edge.from] == components[edge.to];
        firsts.map(|first| self.close(*first, &is_inside)).collect()
    }

    /// The cycle through an edge with the fewest transactions.
    fn close(&self, first: Edge, is_inside: &dyn Fn(&Edge) -> bool) -> Vec<Edge> {
        // Search breadth-first until the source of the first edge is reached. An invocation is not a transaction and adds
        // nothing to the length of the cycle, so edges to invocations go to the front of the queue.
        let mut reached_by = HashMap::default();
        let mut waiting = VecDeque::from([first]);
        while let Some(edge) = waiting.pop_front() {
            if reached_by.contains_key(&first.from) {
                break;
            }
            if reached_by.contains_key(&edge.to) {
                continue;
            }
            reached_by.insert(edge.to, edge);
            for next in self.outgoing[edge.to].iter().filter(|next| is_inside(next)) {
                if next.to < self.transactions { waiting.push_back(*next) } else { waiting.push_front(*next) }
            }
        }

        // Walk back along the cycle. An edge to an invocation is merged with the edge that follows it.
        let mut cycle: Vec<Edge> = Vec::new();
        let back = |edge: &&Edge| if edge.to == first.to { None } else { reached_by.get(&edge.from) };
        for edge in std::iter::successors(reached_by.get(&first.from), back) {
            if edge.to >= self.transactions
                && let Some(later) = cycle.last_mut()
            {
                later.from = edge.from;
            } else {
                cycle.push(*edge);
            }
        }
        cycle.reverse();
        let is_closed =
            cycle.iter().zip(cycle.iter().cycle().skip(1)).all(|(edge, next)| edge.to == next.from);
        assert!(!cycle.is_empty() && is_closed, "an edge within a component lies on a cycle");
        cycle
    }
}
