//! `fairness`: measures how long clients wait for a lock and the order in which they acquire it. The verdict
//! is never invalid.
//!
//! An acquire is *overtaken* if another acquire of the same lock starts later and succeeds earlier. Fairness
//! is Jain's index (Jain, Chiu, Hawe, DEC-TR-301, 1984) of the per-node mean waiting times, which is 100 % if
//! they are equal.

use std::collections::BTreeMap;

use ordalia_checker::{Budget, Checker, HistoryView, Judgement, Metric, MetricInputs, MetricUnit, Verdict};
use ordalia_history::{Operation, Outcome};

use crate::shared::averages::{mean, quantile_ms};

/// Measures the entries into critical sections.
#[derive(Clone, Copy, Debug)]
pub struct Fairness;

impl Checker for Fairness {
    fn name(&self) -> &str {
        "fairness"
    }

    fn judge(&self, _: &HistoryView<'_>, _: &Budget) -> Judgement {
        Judgement::new(Verdict::Valid)
    }

    fn metrics(&self, run: &MetricInputs<'_>) -> Vec<Metric> {
        let entries: Vec<&Operation> =
            run.load("acquire").filter(|operation| operation.outcome == Outcome::Ok).collect();
        let wait_ms = |q| quantile_ms(entries.iter().filter_map(|operation| operation.latency_ns()), q);
        let messages = run.messages_per(entries.len(), |sent| sent.operation);
        vec![
            Metric::cost("messages_per_entry", "messages per entry", MetricUnit::Count, messages),
            Metric::cost("wait_p50_ms", "p50 waiting time", MetricUnit::Milliseconds, wait_ms(0.5)),
            Metric::cost("wait_p99_ms", "p99 waiting time", MetricUnit::Milliseconds, wait_ms(0.99)),
            Metric::quality("fairness", "fairness between nodes", MetricUnit::Fraction, jain(&entries)),
            Metric::cost(
                "overtaken",
                "entries that were overtaken",
                MetricUnit::Fraction,
                overtaken(&entries),
            ),
        ]
    }
}

fn jain(entries: &[&Operation]) -> f64 {
    let mut by_node: BTreeMap<_, Vec<f64>> = BTreeMap::new();
    for operation in entries {
        by_node.entry(&operation.node).or_default().extend(operation.latency_ns().map(|ns| ns as f64));
    }
    let waits = || by_node.values().map(|waits| mean(waits.iter().copied()));
    mean(waits()).powi(2) / mean(waits().map(|wait| wait * wait))
}

/// `entries` are in order of invocation.
fn overtaken(entries: &[&Operation]) -> f64 {
    let mut earliest_later = std::collections::HashMap::new();
    mean(entries.iter().rev().map(|operation| {
        let earliest = earliest_later.entry(&operation.key).or_insert(operation.complete_index);
        *earliest = operation.complete_index.min(*earliest);
        *earliest < operation.complete_index
    }))
}
