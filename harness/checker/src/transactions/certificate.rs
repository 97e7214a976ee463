//! A proof of a verdict, which can be verified without a search.
//!
//! Transactions are numbered in the order of their completion, and versions in that of their first appearance, both from 0.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::Outcome;
use ordalia_history::verdict::{Budget, Verdict};
use serde::{Deserialize, Serialize};

use super::edge_kind::Kind;
use crate::transactions::finding::{Edge, Evidence, Finding, Proof, Step};
use crate::transactions::graph::{Edges, Graph, View};
use crate::transactions::history::Access;
use crate::transactions::search::Chain;
use crate::transactions::{Analysis, Base, Id, Level, NONE, Order, Transactions};

/// The proof that an isolation level holds in a history, or that it does not.
#[derive(Debug, Serialize, Deserialize)]
pub struct Certificate {
    /// The name of the level.
    pub level: String,
    proof: Claim,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Claim {
    /// Each committed transaction twice: at its start, and at its commit. The commits give the order of all versions.
    Execution(Vec<Id>),
    Cycle(Proof),
    /// The name of an anomaly that one pass over the history finds, and the level that it violates.
    Anomaly(String, String),
}

/// Why a [`Certificate`] proves nothing about a history.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// The certificate is for another isolation level. It may be right for that one.
    #[error("expected a proof for {expected}, found one for {found}; --level selects another")]
    OtherLevel {
        /// The level that was to be proved.
        expected: Level,
        /// The name of the level in the certificate.
        found: String,
    },
    /// The proof is malformed, or does not hold in the history. The text names the step that fails.
    #[error("{0}")]
    Refuted(String),
}

fn demand(holds: bool, why: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(why.to_owned()) }
}

impl Analysis<'_> {
    /// The certificate of the verdict; `None` if the verdict is unknown.
    pub fn certificate(&self) -> Option<Certificate> {
        let proof = match self.violation(self.level) {
            Some(Finding { evidence: Evidence::Cycle(proof), .. }) => Claim::Cycle(proof.clone()),
            Some(Finding { name, level, .. }) => Claim::Anomaly(name.clone(), level.to_string()),
            None if self.verdict(self.level) == Verdict::Valid && self.doubts().is_empty() => {
                Claim::Execution(self.execution()?)
            }
            None => return None,
        };
        Some(Certificate { level: self.level.to_string(), proof })
    }

    /// The graph of a level below snapshot isolation.
    fn weak_graph(&self) -> Option<Graph> {
        if self.level.0 > Base::ReadCommitted {
            return self.visible(self.level).ok()?.ok();
        }
        let mut edges = Edges::dependencies(&self.facts, &self.unplaced);
        edges.add_real_time();
        Some(edges.graph())
    }

    fn execution(&self) -> Option<Vec<Id>> {
        let weak = if self.level.0 < Base::SnapshotIsolation { Some(self.weak_graph()?) } else { None };
        let view = View::new(weak.as_ref().unwrap_or_else(|| &self.whole().0), self.level);
        let vertices =
            if weak.is_some() { view.sorted(|vertex| vertex)? } else { self.search(self.level).ok()? };
        let txns = vertices
            .into_iter()
            .filter_map(|vertex| view.txn(vertex))
            .filter(|txn| self.facts.is_committed[*txn as usize]);
        Some(
            txns.flat_map(|txn| {
                std::iter::repeat_n(txn, if self.level.0 == Base::SnapshotIsolation { 1 } else { 2 })
            })
            .collect(),
        )
    }

    fn verify_execution(&self, execution: &[Id]) -> Result<(), String> {
        let history = self.facts.history;
        self.doubts().into_iter().next().map_or(Ok(()), Err)?;
        let mut spans = vec![Vec::new(); history.txns.len()];
        for (at, txn) in execution.iter().enumerate() {
            spans.get_mut(*txn as usize).ok_or("there is no such transaction")?.push(at);
        }
        let is_whole =
            |(span, is_committed): (&Vec<usize>, &bool)| span.len() == if *is_committed { 2 } else { 0 };
        demand(
            spans.iter().zip(&self.facts.is_committed).all(is_whole),
            "each committed transaction must start and commit once",
        )?;
        let is_serial = execution.chunks(2).all(|pair| pair[0] == pair[1]);
        demand(is_serial || self.level.0 == Base::SnapshotIsolation, "transactions overlap")?;
        demand(
            respects(history, self.level.1, &spans),
            "the order of sessions or of real time is not respected",
        )?;
        if self.level.0 >= Base::SnapshotIsolation {
            return execute(history, execution, &spans);
        }
        let graph = self
            .violation(self.level)
            .is_none()
            .then(|| self.weak_graph())
            .flatten()
            .ok_or("the history has an anomaly")?;
        let view = View::new(&graph, Level(self.level.0, Order::Any));
        let is_forward = |txn| view.hops(txn).all(|hop| spans[txn as usize] < spans[hop.to as usize]);
        demand((0..history.count()).all(is_forward), "a transaction comes before one that it depends on")
    }

    /// Each step may rest on assumptions. It discharges the opposite of itself, and the last cycle must rest on none.
    fn verify_proof(&self, proof: &Proof) -> Result<(), String> {
        let history = self.facts.history;
        let heads: BTreeSet<Id> = self.unplaced.pairs().map(|(_, version)| version).collect();
        let mut assumed: BTreeMap<Id, BTreeSet<(Id, Id)>> = BTreeMap::new();
        let rests_on = |cycle: &[Edge], assumed: &BTreeMap<Id, BTreeSet<_>>| {
            let steps: Option<Vec<_>> =
                cycle.iter().filter_map(|edge| edge.step).map(|step| assumed.get(&step)).collect();
            let steps = steps.ok_or("a step refers to a later one")?;
            let is_closed = !cycle.is_empty()
                && cycle.iter().zip(cycle.iter().cycle().skip(1)).all(|(edge, next)| edge.to == next.from);
            demand(
                is_closed && cycle.iter().all(|edge| self.is_justified(proof, *edge)),
                "the history does not have this cycle",
            )?;
            Ok::<BTreeSet<(Id, Id)>, String>(steps.into_iter().flatten().copied().collect())
        };
        for (id, &Step { earlier, later, ref otherwise }) in &proof.steps {
            demand(heads.contains(&later) && earlier != later, "a step does not name two chains")?;
            let key = history.key_of(later);
            let is_first = earlier == history.key(key).initial && !history.is_list(key);
            demand(
                is_first || heads.contains(&earlier) && history.key_of(earlier) == key,
                "a step does not name two chains",
            )?;
            let mut open = match otherwise[..] {
                _ if is_first => BTreeSet::new(),
                [] => [(earlier, later)].into(),
                _ => rests_on(otherwise, &assumed)?,
            };
            open.remove(&(later, earlier));
            assumed.insert(*id, open);
        }
        demand(rests_on(&proof.cycle, &assumed)?.is_empty(), "the cycle rests on an assumption")?;
        let (shape, order) = proof.class();
        demand(self.level.implies(Level(shape.base(), order)), "this level allows such a cycle")
    }

    fn is_justified(&self, proof: &Proof, edge: Edge) -> bool {
        let facts = &self.facts;
        if edge.from == edge.to
            || [edge.from, edge.to].iter().any(|txn| facts.is_committed.get(*txn as usize) != Some(&true))
        {
            return false;
        }
        let Some(step) = edge.step.and_then(|step| proof.steps.get(&step)) else {
            return facts.reason(edge).is_some();
        };
        let last = Chain::from(facts, step.earlier).last;
        let touches = match edge.kind {
            Kind::Ww => facts.history.writer(last) == edge.from,
            Kind::Rw => facts.reads.get(edge.from).iter().any(|item| item.1 == last),
            _ => false,
        };
        touches && facts.history.writer(step.later) == edge.to
    }

    fn verify_anomaly(&self, name: &str, level: Level) -> Result<(), String> {
        let is_direct = self.violation(level).is_some();
        let is_weak = (Base::MonotonicAtomicView..=Base::Causal).contains(&level.0);
        let is_there = is_direct || is_weak && self.visible(level)?.is_err();
        demand(
            is_there && self.level.implies(level),
            &format!("the history has no {name} that this level forbids"),
        )
    }
}

fn respects(history: &Transactions, order: Order, spans: &[Vec<usize>]) -> bool {
    // The last commit among the first transactions that were ok.
    let mut latest = vec![None];
    history.txns.iter().zip(spans).all(|(txn, span)| {
        latest.push(latest[latest.len() - 1].max(span.last().filter(|_| txn.outcome == Outcome::Ok)));
        let in_session = spans.get(txn.previous as usize).and_then(|span| span.last());
        let before = match order {
            Order::Any => None,
            Order::Session => in_session,
            Order::RealTime => in_session.max(latest[txn.after as usize]),
        };
        span.is_empty() || before < span.first()
    })
}

/// Runs the transactions on a plain store. Each reads at its start, and holds the keys that it writes until its commit.
fn execute(history: &Transactions, execution: &[Id], spans: &[Vec<usize>]) -> Result<(), String> {
    // For each key: all its versions, how many of them are committed, and who holds it.
    let mut store = vec![(Vec::new(), 0, NONE); history.keys.len()];
    for (at, &txn) in execution.iter().enumerate() {
        for op in history.ops.get(txn) {
            let (versions, committed, holder) = &mut store[op.key as usize];
            match (at == spans[txn as usize][0], op.kind) {
                (true, Access::Write) => {
                    demand(
                        [NONE, txn].contains(&std::mem::replace(holder, txn)),
                        "concurrent transactions write one key",
                    )?;
                    versions.push(op.version);
                }
                (true, _) => {
                    let (visible, seen) = (
                        if *holder == txn { &versions[..] } else { &versions[..*committed] },
                        history.seen(op),
                    );
                    if visible.last() != seen.last() || history.is_list(op.key) && visible != seen {
                        return Err(format!(
                            "in this order, {} would not read {} in key {}",
                            history.name(txn),
                            history.result(op),
                            history.key_name(op.key)
                        ));
                    }
                }
                (false, Access::Write) => (*committed, *holder) = (versions.len(), NONE),
                (false, _) => {}
            }
        }
    }
    Ok(())
}

impl Certificate {
    /// Verifies the certificate, and returns the verdict that it proves for the level.
    ///
    /// # Errors
    /// Fails if the certificate proves nothing about this history and level.
    pub fn verify(&self, history: &Transactions, level: Level) -> Result<Verdict, CertificateError> {
        let analysis = Analysis::begin(history, level, &Budget::default());
        if self.level != analysis.level.to_string() {
            return Err(CertificateError::OtherLevel { expected: analysis.level, found: self.level.clone() });
        }
        let proved = match &self.proof {
            Claim::Execution(execution) => analysis.verify_execution(execution).map(|()| Verdict::Valid),
            Claim::Cycle(proof) => analysis.verify_proof(proof).map(|()| Verdict::Invalid),
            Claim::Anomaly(name, level) => level
                .parse()
                .and_then(|level| analysis.verify_anomaly(name, level))
                .map(|()| Verdict::Invalid),
        };
        proved.map_err(CertificateError::Refuted)
    }
}
