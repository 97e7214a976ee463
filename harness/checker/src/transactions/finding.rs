//! Anomalies, and the proofs of those that are cycles.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::claim::Node;
use super::edge_kind::Kind;
use crate::transactions::{BaseIsolationLevel, Id, Level, NONE, OrderConstraint, TransactionHistory};

/// The examples that are kept of each anomaly and level.
pub(crate) const EXAMPLES: usize = 3;

pub(crate) struct Finding {
    pub name: String,
    /// The weakest level that the anomaly violates.
    pub level: Level,
    pub evidence: Evidence,
}

pub(crate) enum Evidence {
    /// One pass over the transactions shows the anomaly.
    Direct(Case),
    Cycle(Proof),
    /// A read misses a write that is visible to it.
    Visibility(Case),
    /// Each version that some reads may have seen leads to an anomaly.
    Cases(Case, Vec<Node>),
}

/// A sentence about some transactions.
pub(crate) struct Case {
    pub sentence: String,
    pub txns: Vec<Id>,
    pub subject: Subject,
}

/// What an anomaly is about. `NONE` stands for nothing.
#[derive(Clone, Copy)]
pub(crate) struct Subject {
    /// The transaction whose result is wrong.
    pub wrong: Id,
    pub key: Id,
    /// The version that the transaction should not have read.
    pub found: Id,
}

impl Subject {
    /// A transaction has read this version.
    pub fn read(history: &TransactionHistory, reader: Id, version: Id) -> Self {
        Self { wrong: reader, key: history.key_of(version), found: version }
    }

    /// Several transactions contradict each other on this key, and the history does not show which one is wrong.
    pub fn key(key: Id) -> Self {
        Self { wrong: NONE, key, found: NONE }
    }
}

/// `from` must come before `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Edge {
    pub from: Id,
    pub kind: Kind,
    pub to: Id,
    /// The step that gives the order of its versions, if no read shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<Id>,
}

/// Whether each edge ends where the next one starts, and the last one where the first starts.
pub(crate) fn is_closed(cycle: &[Edge]) -> bool {
    cycle.iter().zip(cycle.iter().cycle().skip(1)).all(|(edge, next)| edge.to == next.from)
}

/// A statement that one [chain](crate::transactions::search::Chain) of versions comes before another. Each is named by its
/// first version.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Step {
    pub earlier: Id,
    pub later: Id,
    /// The cycle that the opposite would give. Without one it is an assumption, unless `earlier` is the initial version.
    pub otherwise: Vec<Edge>,
}

/// A cycle, and the steps that it rests on. Steps refer only to lower ones.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Proof {
    pub cycle: Vec<Edge>,
    pub steps: BTreeMap<Id, Step>,
}

/// Adya's cycles, by their anti-dependencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Shape {
    G0,
    G1c,
    Single,
    Nonadjacent,
    G2,
}

impl Shape {
    fn new(cycle: &[Edge]) -> Self {
        let is_rw = |edge: &&Edge| edge.kind == Kind::Rw;
        match cycle.iter().filter(is_rw).count() {
            0 if cycle.iter().any(|edge| edge.kind == Kind::Wr) => Shape::G1c,
            0 => Shape::G0,
            1 => Shape::Single,
            _ if cycle
                .iter()
                .zip(cycle.iter().cycle().skip(1))
                .any(|(edge, next)| is_rw(&edge) && is_rw(&next)) =>
            {
                Shape::G2
            }
            _ => Shape::Nonadjacent,
        }
    }

    /// The weakest level that forbids a cycle of this shape.
    pub fn base(self) -> BaseIsolationLevel {
        match self {
            Shape::G0 => BaseIsolationLevel::ReadUncommitted,
            Shape::G1c => BaseIsolationLevel::ReadCommitted,
            Shape::Single | Shape::Nonadjacent => BaseIsolationLevel::SnapshotIsolation,
            Shape::G2 => BaseIsolationLevel::Serializable,
        }
    }
}

impl Proof {
    pub fn cycles(&self) -> impl Iterator<Item = &[Edge]> {
        self.steps.values().map(|step| step.otherwise.as_slice()).chain([self.cycle.as_slice()])
    }

    /// Asserts that each edge starts where the previous one ends. Not for the proof in a certificate, which is input.
    pub fn assert_closed(&self) {
        assert!(!self.cycle.is_empty() && self.cycles().all(is_closed), "the cycles of a proof are closed");
    }

    /// The mildest of its cycles: whatever the order of the versions is, there is one at least as bad.
    pub fn class(&self) -> (Shape, OrderConstraint) {
        let order =
            self.cycles().flatten().map(|edge| edge.kind.order()).max().unwrap_or(OrderConstraint::Any);
        // Chains rest on the rule that no write comes between a read and a write of one transaction, which would be G-single.
        let min_shape = if self.steps.is_empty() { Shape::G0 } else { Shape::Single };
        (self.cycles().map(Shape::new).fold(min_shape, Shape::max), order)
    }
}

impl Finding {
    /// Creates the finding for a cycle. `has_phantom` indicates whether any of its anti-dependencies comes
    /// from a predicate read.
    pub fn new(proof: Proof, has_phantom: bool) -> Self {
        proof.assert_closed();
        let (shape, order) = proof.class();
        let g2 = if has_phantom { "G2" } else { "G2-item" };
        let name = ["G0", "G1c", "G-single", "G-nonadjacent", g2][shape as usize].to_owned()
            + ["", "-process", "-realtime"][order as usize];
        Self { name, level: Level(shape.base(), order), evidence: Evidence::Cycle(proof) }
    }
}
