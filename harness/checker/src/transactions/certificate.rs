//! A proof of a verdict, which can be verified without a search.
//!
//! Transactions are numbered from 0 in completion order, and versions from 0 in order of first appearance.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::Outcome;
use ordalia_history::verdict::{Budget, Verdict};
use serde::{Deserialize, Serialize};

use super::cases::Cases;
use super::claim::Claim;
use super::edge_kind::Kind;
use crate::transactions::finding::{Edge, Proof, Step, is_closed};
use crate::transactions::graph::{Graph, View};
use crate::transactions::history::Access;
use crate::transactions::search::Chain;
use crate::transactions::{
    Analysis, BaseIsolationLevel, Id, Level, NONE, OrderConstraint, TransactionHistory, cursor,
};

/// A proof that a history satisfies or violates an isolation level.
#[derive(Debug, Serialize, Deserialize)]
pub struct Certificate {
    /// The name of the level.
    pub level: String,
    proof: Claim,
}

/// The error returned when a [`Certificate`] fails verification against a history.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// The certificate is for a different isolation level, for which it may still be valid.
    #[error(
        "expected a proof for {expected}, found one for {found}; use --level to select a different level"
    )]
    OtherLevel {
        /// The requested level.
        expected: Level,
        /// The name of the level in the certificate.
        found: String,
    },
    /// The proof is malformed or does not hold for this history. The message identifies the failing step.
    #[error("{0}")]
    Refuted(String),
}

fn demand(holds: bool, why: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(why.to_owned()) }
}

impl Analysis<'_> {
    /// Returns a certificate for the verdict, or `None` if the verdict is unknown.
    pub fn certificate(&self) -> Option<Certificate> {
        let history = self.facts.history;
        let proof = match self.violation(self.level) {
            Some(finding) => Claim::new(finding),
            None if self.verdict(self.level) != Verdict::Valid || !self.doubts().is_empty() => return None,
            None if history.has_open_reads => {
                let (_, versions) = self.held.iter().find(|(held, _)| held.implies(self.level))?;
                let chosen = Cases::new(history, self.level).chosen(versions)?;
                Claim::Chosen(
                    versions.clone(),
                    Analysis::begin(&chosen, self.level, &self.budget).execution()?,
                )
            }
            None => Claim::Execution(self.execution()?),
        };
        Some(Certificate { level: self.level.to_string(), proof })
    }

    /// The graph of a level below snapshot isolation.
    fn weak_graph(&self) -> Option<Graph> {
        if self.level.0.is_of_visibility() {
            return self.visible(self.level).ok()?.ok();
        }
        let mut edges = self.dependencies();
        edges.add_real_time();
        Some(edges.graph())
    }

    /// Each committed transaction twice, in an order that shows that the level holds.
    pub(crate) fn execution(&self) -> Option<Vec<Id>> {
        let is_weak = self.level.0 < BaseIsolationLevel::SnapshotIsolation && self.level != cursor::LEVEL;
        let weak = if is_weak { Some(self.weak_graph()?) } else { None };
        let view = View::new(weak.as_ref().unwrap_or_else(|| &self.whole().0), self.level);
        let vertices =
            if weak.is_some() { view.sorted(|vertex| vertex)? } else { self.search(self.level).ok()? };
        let txns = vertices
            .into_iter()
            .filter_map(|vertex| view.txn(vertex))
            .filter(|txn| self.facts.is_committed[*txn as usize]);
        Some(
            txns.flat_map(|txn| {
                std::iter::repeat_n(
                    txn,
                    if self.level.0 == BaseIsolationLevel::SnapshotIsolation { 1 } else { 2 },
                )
            })
            .collect(),
        )
    }

    fn verify_execution(&self, execution: &[Id]) -> Result<(), String> {
        let history = self.facts.history;
        self.doubts().into_iter().next().map_or(Ok(()), Err)?;
        demand(!history.has_open_reads, "the versions of absent rows are not specified")?;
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
        demand(is_serial || self.level.0 == BaseIsolationLevel::SnapshotIsolation, "transactions overlap")?;
        demand(respects(history, self.level.1, &spans), "session order or real-time order is not respected")?;
        let span = |version: &Id| &spans[history.writer(*version) as usize];
        let is_in_order =
            |[earlier, later]: [&[Id]; 2]| earlier.iter().map(span).max() < later.iter().map(span).min();
        demand(self.facts.successions().all(is_in_order), "the commit timestamps are not respected")?;
        demand(self.violation(self.level).is_none(), "the history has an anomaly")?;
        if self.level.0 >= BaseIsolationLevel::SnapshotIsolation {
            return execute(history, execution, &spans, self.level.0 == BaseIsolationLevel::RepeatableRead);
        }
        if self.level == cursor::LEVEL {
            demand(
                cursor::is_stable(&self.facts, execution),
                "a write comes between the read and the write of an update",
            )?;
        }
        let graph = self.weak_graph().ok_or("the history has an anomaly")?;
        let view = View::new(&graph, Level(self.level.0, OrderConstraint::Any));
        let is_forward = |txn| view.hops(txn).all(|hop| spans[txn as usize] < spans[hop.to as usize]);
        demand((0..history.count()).all(is_forward), "a transaction comes before one that it depends on")
    }

    /// Each step may rest on assumptions. It discharges the opposite of itself, and the last cycle must rest on none.
    fn verify_proof(&self, proof: &Proof) -> Result<(), String> {
        let history = self.facts.history;
        let heads: BTreeSet<Id> = self.unplaced().pairs().map(|(_, version)| version).collect();
        let mut assumed: BTreeMap<Id, BTreeSet<(Id, Id)>> = BTreeMap::new();

        // Checks that the history has a cycle, and returns the assumptions of the steps that the cycle uses.
        let rests_on = |cycle: &[Edge], assumed: &BTreeMap<Id, BTreeSet<_>>| {
            let steps: Option<Vec<_>> =
                cycle.iter().filter_map(|edge| edge.step).map(|step| assumed.get(&step)).collect();
            let steps = steps.ok_or("a step refers to a later one")?;

            demand(
                !cycle.is_empty()
                    && is_closed(cycle)
                    && cycle.iter().all(|edge| self.is_justified(proof, *edge)),
                "the history does not contain this cycle",
            )?;
            Ok::<BTreeSet<(Id, Id)>, String>(steps.into_iter().flatten().copied().collect())
        };
        for (id, &Step { earlier, later, ref otherwise }) in &proof.steps {
            demand(heads.contains(&later) && earlier != later, "a step does not identify two chains")?;
            let key = history.key_of(later);
            let is_first = earlier == self.facts.root(key) && self.facts.version(earlier).child != later;
            demand(
                is_first || heads.contains(&earlier) && history.key_of(earlier) == key,
                "a step does not identify two chains",
            )?;

            // The first chain of a key precedes the others without any assumption. A step without a cycle assumes its own
            // order. Any other step inherits the assumptions of the cycle that refutes the opposite order.
            let mut open = match otherwise[..] {
                _ if is_first => BTreeSet::new(),
                [] => [(earlier, later)].into(),
                _ => rests_on(otherwise, &assumed)?,
            };
            open.remove(&(later, earlier));
            assumed.insert(*id, open);
        }
        demand(rests_on(&proof.cycle, &assumed)?.is_empty(), "the cycle depends on an assumption")?;

        // The cycle is real. It is a violation only if the level forbids its class.
        let (shape, order) = proof.class();
        let is_forbidden = match self.level.0 {
            BaseIsolationLevel::CursorStability => {
                order == OrderConstraint::Any && proof.cycles().flatten().all(|edge| edge.kind != Kind::Rw)
            }
            BaseIsolationLevel::RepeatableRead => order == OrderConstraint::Any && !self.has_phantom(proof),
            _ => self.level.implies(Level(shape.base(), order)),
        };
        demand(is_forbidden, "this level allows such a cycle")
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

    /// Verifies a claim that the level is violated, whichever versions the open reads have seen.
    pub(crate) fn verify_violation(&self, claim: &Claim) -> Result<(), String> {
        match claim {
            Claim::Cycle(proof) => self.verify_proof(proof),
            Claim::Anomaly(name, level) => {
                self.verify_anomaly(name, level.parse::<Level>().map_err(|error| error.to_string())?)
            }
            _ => Err("a case is neither a cycle nor an anomaly".to_owned()),
        }
    }

    fn verify_anomaly(&self, name: &str, level: Level) -> Result<(), String> {
        let is_direct = self.violation(level).is_some();
        let is_there = is_direct
            || level.0.is_of_visibility() && self.visible(level)?.is_err()
            || level == cursor::LEVEL && cursor::violation(&self.facts).is_some();
        demand(
            is_there && self.level.implies(level),
            &format!("the history has no {name} that this level forbids"),
        )
    }
}

fn respects(history: &TransactionHistory, order: OrderConstraint, spans: &[Vec<usize>]) -> bool {
    // The last commit among the first transactions that were ok.
    let mut latest = vec![None];
    history.txns.iter().zip(spans).all(|(txn, span)| {
        let commit = if txn.outcome == Outcome::Ok { span.last() } else { None };
        latest.push(latest[latest.len() - 1].max(commit));
        let in_session = spans.get(txn.previous as usize).and_then(|span| span.last());
        let before = match order {
            OrderConstraint::Any => None,
            OrderConstraint::Session => in_session,
            OrderConstraint::RealTime => in_session.max(latest[txn.after as usize]),
        };
        span.is_empty() || before < span.first()
    })
}

/// Runs the transactions on a plain store. Each reads at its start, and holds the keys that it writes until its commit. With
/// `allows_phantoms`, a predicate read may leave out a row because of any committed version.
fn execute(
    history: &TransactionHistory,
    execution: &[Id],
    spans: &[Vec<usize>],
    allows_phantoms: bool,
) -> Result<(), String> {
    // For each key: all its versions, how many of them are committed, and who holds it.
    let mut store = vec![(Vec::new(), 0, NONE); history.keys.len()];
    for (at, &txn) in execution.iter().enumerate() {
        for op in history.ops.get(txn) {
            let (versions, committed, holder) = &mut store[op.key as usize];
            match (at == spans[txn as usize][0], op.kind) {
                (true, Access::Write) => {
                    demand(
                        [NONE, txn].contains(&std::mem::replace(holder, txn)),
                        "concurrent transactions write the same key",
                    )?;
                    versions.push(op.version);
                }
                (true, Access::Absent(_)) if allows_phantoms => demand(
                    history.seen(op).iter().all(|version| versions[..*committed].contains(version)),
                    "a predicate read depends on a later transaction",
                )?,
                (true, _) => {
                    let visible = if *holder == txn { &versions[..] } else { &versions[..*committed] };
                    let seen = history.seen(op);
                    if visible.last() != seen.last() || history.is_list(op.key) && visible != seen {
                        return Err(format!(
                            "in this order, {} would not read {} from key {}",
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
    pub fn verify(&self, history: &TransactionHistory, level: Level) -> Result<Verdict, CertificateError> {
        let analysis = Analysis::begin(history, level, &Budget::default());
        if self.level != analysis.level.to_string() {
            return Err(CertificateError::OtherLevel { expected: analysis.level, found: self.level.clone() });
        }
        let proved = match &self.proof {
            Claim::Execution(execution) => analysis.verify_execution(execution).map(|()| Verdict::Valid),
            Claim::Chosen(versions, execution) => Cases::new(history, analysis.level)
                .chosen(versions)
                .ok_or_else(|| "the versions do not explain the absent rows".to_owned())
                .and_then(|chosen| {
                    Analysis::begin(&chosen, level, &analysis.budget).verify_execution(execution)
                })
                .map(|()| Verdict::Valid),
            Claim::Cases(nodes) => {
                Cases::new(history, analysis.level).verify(nodes).map(|()| Verdict::Invalid)
            }
            claim => analysis.verify_violation(claim).map(|()| Verdict::Invalid),
        };
        proved.map_err(CertificateError::Refuted)
    }
}
