//! A small history with the same anomaly.

use std::collections::BTreeSet;
use std::time::Instant;

use ordalia_history::Event;

use crate::transactions::finding::{Evidence, Finding};
use crate::transactions::part::Part;
use crate::transactions::search::Chain;
use crate::transactions::{Analysis, Id, NONE, TransactionHistoryBuilder};

impl Analysis<'_> {
    /// Returns the events of a subhistory that exhibits the first anomaly. Time permitting, it is shrunk
    /// until removing any single transaction or key eliminates the anomaly. Values written by removed
    /// transactions are stripped from reads.
    pub fn minimal(&self) -> Option<Vec<Event>> {
        let history = self.facts.history;
        let finding = self.violation(self.level)?;
        let begun = Instant::now();
        // A key with duplicates can show only an anomaly of a single read.
        let duplicated = match &finding.evidence {
            Evidence::Direct(case) => case.subject.key,
            _ => NONE,
        };
        let part = |txns: &[Id], keys: &[Id]| Part { history, txns, keys, duplicated }.events();
        let shows = |txns: &[Id], keys: &[Id]| {
            let is_same = |other: &Finding| other.name == finding.name && self.level.implies(other.level);
            begun.elapsed() < self.budget.time
                && TransactionHistoryBuilder::assuming(history.assumptions.clone())
                    .finish_with(&part(txns, keys))
                    .is_ok_and(|part| {
                        Analysis::new(&part, self.level, &self.budget).facts.findings.iter().any(is_same)
                    })
        };
        let keys_of = |txns: &[Id]| {
            Vec::from_iter(
                txns.iter().flat_map(|txn| history.ops.get(*txn)).map(|op| op.key).collect::<BTreeSet<_>>(),
            )
        };
        let mut txns = self.involved(finding);
        let mut keys = keys_of(&txns);
        if !shows(&txns, &keys) {
            txns = (0..history.count())
                .filter(|txn| history.ops.get(*txn).iter().any(|op| keys.binary_search(&op.key).is_ok()))
                .collect();
        }
        // A predicate read needs the writers of all keys that it covers. So fewer keys may need fewer transactions.
        for _ in 0..1 + usize::from(history.has_predicates()) {
            txns = reduce(txns, |txns| shows(txns, &keys));
            keys = reduce(keys, |keys| shows(&txns, keys));
        }
        Some(part(&txns, &keys))
    }

    /// The transactions that a finding rests on, sorted.
    pub(crate) fn involved(&self, finding: &Finding) -> Vec<Id> {
        let history = self.facts.history;
        let mut txns = BTreeSet::new();
        match &finding.evidence {
            Evidence::Direct(case) | Evidence::Visibility(case) | Evidence::Cases(case, _) => {
                txns.extend(&case.txns)
            }
            Evidence::Cycle(proof) => {
                let of_edges = proof
                    .cycles()
                    .flatten()
                    .map(|edge| self.versions(proof, *edge).0)
                    .filter(|version| *version != NONE);
                let of_steps =
                    proof.steps.values().flat_map(|step| Chain::versions(&self.facts, step.earlier));
                txns.extend(of_edges.chain(of_steps).flat_map(|version| {
                    [history.writer(version), history.key(history.key_of(version)).witness]
                }));
                txns.extend(proof.cycles().flatten().map(|edge| edge.from));
            }
        }
        txns.into_iter().filter(|txn| *txn != NONE).collect()
    }
}

/// Removes ever smaller parts, while the rest passes a test.
fn reduce(mut items: Vec<Id>, passes: impl Fn(&[Id]) -> bool) -> Vec<Id> {
    let mut size = items.len();
    while size > 1 {
        size = size.div_ceil(2);
        for start in (0..items.len()).step_by(size).rev() {
            let rest = [&items[..start], &items[items.len().min(start + size)..]].concat();
            if passes(&rest) {
                items = rest;
            }
        }
    }
    items
}
