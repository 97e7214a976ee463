//! Metrics for a sensor run: the number of rounds and the time spent waiting at the barrier.

use std::collections::BTreeSet;

use ordalia_history::Outcome;
use ordalia_history::verdict::{Metric, MetricInputs, MetricUnit, quantile};

use crate::shared::operations::number;

/// The rounds and the waits that began during the load.
pub(super) fn metrics(run: &MetricInputs<'_>) -> Vec<Metric> {
    let mut rounds = BTreeSet::new();
    let mut waits_ns = Vec::new();
    for wait in run.load("wait").filter(|wait| wait.outcome == Outcome::Ok) {
        rounds.extend(number(wait, "round"));
        waits_ns.extend(wait.completed_ns.map(|passed_ns| passed_ns.saturating_sub(wait.invoked_ns)));
    }
    waits_ns.sort_unstable();
    let wait_ms = |share| quantile(&waits_ns, share).map_or(f64::NAN, |ns| ns as f64 / 1e6);
    vec![
        Metric::quality("rounds", "rounds under load", MetricUnit::Count, rounds.len() as f64),
        Metric::quality("barrier_waits", "waits at the barrier", MetricUnit::Count, waits_ns.len() as f64),
        Metric::cost(
            "barrier_wait_p50_ms",
            "median wait at the barrier",
            MetricUnit::Milliseconds,
            wait_ms(0.5),
        ),
        Metric::cost(
            "barrier_wait_p99_ms",
            "p99 wait at the barrier",
            MetricUnit::Milliseconds,
            wait_ms(0.99),
        ),
    ]
}
