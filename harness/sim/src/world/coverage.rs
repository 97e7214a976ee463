//! The abstract states that a run reaches, for a [search](crate::Corpus).
//!
//! A state is a hash of something coarse, so that runs of different seeds reach the same one. How the nodes compare
//! counts, not their terms and indexes; and what happened to a node in which order, not when.

use std::collections::HashSet;
use std::fmt::{self, Debug, Write};
use std::hash::{Hash, Hasher};
use std::mem;

use ordalia_node::process::{Payload, Reply};
use ordalia_node::{NodeId, Refusal, Status};

use super::World;
use super::process::SimNode;
use crate::run::Reached;

/// The abstract states that a run has reached so far.
pub(super) struct Coverage {
    seen: HashSet<u64>,
    reached: Vec<Reached>,
    nodes: Vec<Last>,
}

/// The role of a node when the cluster was last looked at, its last event, and the last message that it received.
#[derive(Clone, Copy, Default)]
struct Last {
    role: u64,
    event: u64,
    message: u64,
}

impl Coverage {
    pub(super) fn new(nodes: u16) -> Self {
        let nodes = vec![Last::default(); usize::from(nodes)];
        Self { seen: HashSet::new(), reached: Vec::new(), nodes }
    }

    /// Adds a state, if it is new. States of different kinds differ in their first word.
    pub(super) fn add(&mut self, now_ns: u64, state: impl Hash) {
        let state = hash(state);
        if self.seen.insert(state) {
            self.reached.push(Reached { state, at_ns: now_ns });
        }
    }

    /// The states in order of time, which counts from the start of the load.
    pub(super) fn reached(self, load_start_ns: u64) -> Vec<Reached> {
        let of_load = |one: Reached| Reached { at_ns: one.at_ns.saturating_sub(load_start_ns), ..one };
        self.reached.into_iter().map(of_load).collect()
    }
}

impl World<'_> {
    /// A fault begins or ends, or a node reports an event.
    pub(super) fn cover(&mut self, event: Option<(NodeId, &str)>) {
        let Some(coverage) = &mut self.coverage else { return };
        let statuses: Vec<Option<Status>> = self.nodes.iter().map(SimNode::status).collect();
        coverage.add(self.now_ns, ("cluster", standings(&self.nodes, &statuses)));
        for (last, status) in coverage.nodes.iter_mut().zip(&statuses) {
            last.role = status.as_ref().map_or(last.role, |status| hash(&status.role));
        }
        let Some((id, event)) = event else { return };
        let last = &mut coverage.nodes[id.index()];
        let before = mem::replace(&mut last.event, hash(event));
        let state = ("event", last.role, before, last.event, lags(&statuses, id));
        coverage.add(self.now_ns, state);
    }

    /// A node receives a message.
    pub(super) fn cover_message(&mut self, to: NodeId, message: &Payload) {
        let Some(coverage) = &mut self.coverage else { return };
        let last = &mut coverage.nodes[to.index()];
        let before = mem::replace(&mut last.message, kind(message));
        let state = ("message", last.role, before, last.message);
        coverage.add(self.now_ns, state);
    }

    /// A node reaches an assertion in its code, for the first time with this condition.
    pub(super) fn cover_assertion(&mut self, message: &str, condition: bool) {
        if let Some(coverage) = &mut self.coverage {
            coverage.add(self.now_ns, ("assertion", message, condition));
        }
    }

    /// A node answers or refuses a request.
    pub(super) fn cover_reply(&mut self, from: NodeId, result: &Result<Reply, Refusal>) {
        let Some(coverage) = &mut self.coverage else { return };
        let answer = result.as_ref().map(kind).map_err(|refusal| refusal.code.number());
        let state = ("reply", coverage.nodes[from.index()].role, answer);
        coverage.add(self.now_ns, state);
    }
}

/// Whether a node is up, and if it responds, its role and how far its term is behind.
type Standing<'a> = (bool, Option<(&'a str, u64)>);

/// The nodes without their names. Of several equal ones only two count, so clusters of different sizes compare.
fn standings<'a>(nodes: &[SimNode], statuses: &'a [Option<Status>]) -> Vec<Standing<'a>> {
    let highest = statuses.iter().flatten().filter_map(|status| status.term).max();
    let standing = |status: &'a Status| (status.role.as_str(), behind(highest, status.term));
    let each = nodes.iter().zip(statuses);
    let mut all: Vec<Standing<'a>> =
        each.map(|(node, status)| (node.is_up(), status.as_ref().map(standing))).collect();
    all.sort_unstable();
    let is_third = |at: usize| at >= 2 && all[at] == all[at - 2];
    (0..all.len()).filter(|at| !is_third(*at)).map(|at| all[at]).collect()
}

/// How far each number in the status of a node is behind the highest one of the cluster.
fn lags(statuses: &[Option<Status>], id: NodeId) -> Vec<u64> {
    let number = |status: &Status, name: &str| status.fields.get(name).and_then(|value| value.as_u64());
    let Some(own) = &statuses[id.index()] else { return Vec::new() };
    let lag = |name: &String| {
        let highest = statuses.iter().flatten().filter_map(|status| number(status, name)).max();
        behind(highest, number(own, name))
    };
    own.fields.keys().map(lag).collect()
}

/// How far `own` is behind `highest`: 0 if not at all, 1 if by one, 2 if by more.
fn behind(highest: Option<u64>, own: Option<u64>) -> u64 {
    highest.zip(own).map_or(0, |(highest, own)| highest.saturating_sub(own).min(2))
}

/// The kind of a message: the names at the beginning of its `Debug` text, before its first field. This is much cheaper
/// than its JSON text.
fn kind(message: &impl Debug) -> u64 {
    let mut names = Names(Fnv::default());
    // It ends with an error at the first field.
    let _ = write!(names, "{message:?}");
    names.0.finish()
}

struct Names(Fnv);

impl Write for Names {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        if text.starts_with(|first: char| first != '(' && !first.is_ascii_alphabetic()) {
            return Err(fmt::Error);
        }
        self.0.write(text.as_bytes());
        Ok(())
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = Fnv::default();
    value.hash(&mut hasher);
    hasher.finish()
}

/// FNV-1a, because a search must be the same on every machine.
struct Fnv(u64);

impl Default for Fnv {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Fnv {
    fn write(&mut self, bytes: &[u8]) {
        let add = |sum: u64, byte: &u8| (sum ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
        self.0 = bytes.iter().fold(self.0, add);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[derive(Debug)]
    #[expect(dead_code, reason = "only their Debug text is read")]
    enum Message {
        Ping,
        Vote { term: u64 },
        Inner(Inner),
    }

    #[derive(Debug)]
    #[expect(dead_code, reason = "only their Debug text is read")]
    enum Inner {
        Ask(u64),
        Vote { term: u64 },
    }

    #[test]
    fn the_kind_of_a_message_does_not_depend_on_its_fields() {
        let kinds = [
            kind(&Message::Ping),
            kind(&Message::Vote { term: 1 }),
            kind(&Message::Inner(Inner::Ask(1))),
            kind(&Message::Inner(Inner::Vote { term: 1 })),
        ];
        assert_eq!(HashSet::from(kinds).len(), kinds.len());
        assert_eq!(kinds[1], kind(&Message::Vote { term: 2 }));
        assert_eq!(kinds[2], kind(&Message::Inner(Inner::Ask(2))));
    }

    #[test]
    fn lags_are_coarse() {
        let status = |number: u64| {
            let fields = [("index", Value::from(number)), ("name", Value::from("x"))];
            let fields = fields.map(|(name, value)| (name.to_owned(), value)).into();
            Some(Status { fields, ..Status::default() })
        };
        let statuses = [status(7), status(9), None, status(900), status(899)];
        let lags = |node| super::lags(&statuses, NodeId::new(node));
        assert_eq!([lags(1), lags(4), lags(5)], [[2, 0], [0, 0], [1, 0]]);
        assert!(lags(3).is_empty());
    }
}
