//! A small history with the same anomaly.

use std::collections::BTreeSet;
use std::time::Instant;

use ordalia_history::{Event, EventType, Value};

use crate::transactions::finding::{Evidence, Finding};
use crate::transactions::history::{Access, Op};
use crate::transactions::search::Chain;
use crate::transactions::{Analysis, Builder, Id, NONE};

impl Analysis<'_> {
    /// The events of a part of the history that has its first anomaly, and no longer has it without any one transaction or
    /// key, if the time is enough to try that. Reads lose the values of the transactions that are left out.
    pub fn minimal(&self) -> Option<Vec<Event>> {
        let (history, finding, begun) = (self.facts.history, self.violation(self.level)?, Instant::now());
        let shows = |txns: &[Id], keys: &[Id]| {
            let is_same = |found: &Finding| found.name == finding.name && self.level.implies(found.level);
            begun.elapsed() < self.budget.time
                && Builder::assuming(history.assumptions.clone())
                    .finish_with(&self.part(txns, keys))
                    .is_ok_and(|part| {
                        Analysis::of(&part, self.level, &self.budget).facts.findings.iter().any(is_same)
                    })
        };
        let keys_of = |txns: &[Id]| {
            Vec::from_iter(
                txns.iter().flat_map(|txn| history.ops.get(*txn)).map(|op| op.key).collect::<BTreeSet<_>>(),
            )
        };
        let mut txns = self.involved(finding);
        let keys = keys_of(&txns);
        if !shows(&txns, &keys) {
            txns = (0..history.count())
                .filter(|txn| history.ops.get(*txn).iter().any(|op| keys.binary_search(&op.key).is_ok()))
                .collect();
        }
        let txns = reduce(txns, |txns| shows(txns, &keys));
        Some(self.part(&txns, &reduce(keys, |keys| shows(&txns, keys))))
    }

    fn involved(&self, finding: &Finding) -> Vec<Id> {
        let (history, mut txns) = (self.facts.history, BTreeSet::new());
        match &finding.evidence {
            Evidence::Direct(case) | Evidence::Visibility(case) => txns.extend(&case.txns),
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

    /// The events of some transactions on some keys. Both lists are sorted.
    fn part(&self, txns: &[Id], keys: &[Id]) -> Vec<Event> {
        let (history, mut events) = (self.facts.history, Vec::new());
        let is_kept = |version: &Id| {
            history.writer(*version) == NONE || txns.binary_search(&history.writer(*version)).is_ok()
        };
        let is_judged = |key| keys.binary_search(&key).is_ok() && history.key(key).flaw.is_none();
        let micro_op = |op: &Op| {
            history.micro_op(*op, Some(&history.seen(op).iter().copied().filter(is_kept).collect::<Vec<_>>()))
        };
        for &id in txns {
            let txn = history.txn(id);
            let ops = history
                .ops
                .get(id)
                .iter()
                .filter(|op| is_judged(op.key) && (op.kind != Access::Read || is_kept(&op.version)));
            let event = |end: usize, kind, value: Value| Event {
                index: txn.events[end].into(),
                time: txn.times[end],
                process: history.processes[txn.process as usize],
                kind,
                f: "txn".into(),
                key: None,
                value,
                error: None,
                node: history.nodes[usize::from(txn.node)].clone(),
                intended: None,
            };
            events.extend(history.has_invocations.then(|| {
                event(0, EventType::Invoke, ops.clone().map(|op| history.micro_op(*op, None)).collect())
            }));
            events.push(event(
                1,
                [EventType::Ok, EventType::Fail, EventType::Info][txn.outcome as usize],
                ops.map(micro_op).collect(),
            ));
        }
        events.sort_by_key(|event| event.index);
        (0..).zip(events).map(|(index, event)| Event { index, ..event }).collect()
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
