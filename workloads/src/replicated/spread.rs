//! Measures how quickly updates reach all nodes and how many messages they require.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::{Metric, MetricInputs, MetricUnit};
use ordalia_history::Operation;
use ordalia_vocabulary::replicated::LEARN;

use crate::shared::averages::mean;

/// The metrics of the updates that the nodes report with [`LEARN`].
pub(super) fn metrics(run: &MetricInputs<'_>) -> Vec<Metric> {
    let mut by_update: BTreeMap<&str, Vec<&Operation>> = BTreeMap::new();
    for event in run.history.operations.iter().filter(|operation| operation.f == LEARN) {
        let update = event.key.as_ref().and_then(|key| key.as_str()).unwrap_or_default();
        by_update.entry(update).or_default().push(event);
    }
    let spread_ms = mean(by_update.values().filter_map(|events| spread_ms(events, run.nodes)));
    let round_ms = by_update.values().flatten().find_map(|event| event.output.as_f64()).unwrap_or(f64::NAN);
    // One message carries many updates, so all that are sent in the meantime count for each of them.
    let messages =
        run.messages_per(run.nodes.into(), |sent| sent.operation) * spread_ms / (run.load_ns as f64 / 1e6);
    vec![
        Metric::cost(
            "rounds",
            "rounds until all nodes have an update",
            MetricUnit::Count,
            spread_ms / round_ms,
        ),
        Metric::cost("spread_ms", "time until all nodes have an update", MetricUnit::Milliseconds, spread_ms),
        Metric::cost("spread_messages", "messages per node to spread an update", MetricUnit::Count, messages),
    ]
}

/// The time from the first event until every node has had one.
fn spread_ms(events: &[&Operation], nodes: u16) -> Option<f64> {
    let mut reached = BTreeSet::new();
    let last =
        events.iter().find(|event| reached.insert(&event.node) && reached.len() == usize::from(nodes))?;
    Some(last.invoked_ns.saturating_sub(events.first()?.invoked_ns) as f64 / 1e6)
}
