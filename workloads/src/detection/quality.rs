//! Measures a failure detector's speed and error rate.
//!
//! Source: Chen, Toueg, Aguilera, *On the Quality of Service of Failure Detectors*, IEEE ToC 51(5), 2002, §2.
//! A paused or partitioned node has not crashed, so suspecting it is a mistake. A crash has no detection time
//! if the node restarts before it is detected, so interpret the detection time alongside the fraction of
//! crashes detected.

use std::collections::BTreeMap;

use ordalia_checker::{Metric, MetricInputs, MetricUnit};

use super::queries::{Query, monitored, queries};
use crate::shared::averages::{mean, quantile_ms};
use crate::shared::outages::Outages;

/// What one observer believes of one node, compared with the truth.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Belief {
    /// The node runs, and is trusted.
    Right,
    /// The node runs, but has been suspected since this time.
    Mistaken(u64),
    /// The node is down, but still trusted.
    Late,
    /// The node has not been trusted since it last started.
    Absent,
}

#[derive(Default)]
struct Totals {
    crashes: u32,
    detections_ns: Vec<u64>,
    mistakes: u32,
    corrections_ns: Vec<u64>,
    correct_responses: u32,
    wrong_responses: u32,
}

pub(super) fn metrics(run: &MetricInputs<'_>) -> Vec<Metric> {
    let outages = Outages::new(&run.history.events);
    let mut queries = queries(&run.history.operations);
    queries.retain(|query| query.invoked_ns < run.load_ns);
    let nodes = monitored(&queries);
    let mut totals = Totals::default();
    let mut observers: BTreeMap<&str, Vec<Belief>> = BTreeMap::new();
    for query in &queries {
        let beliefs = observers.entry(query.observer).or_insert_with(|| vec![Belief::Absent; nodes.len()]);
        for (node, belief) in nodes.keys().zip(beliefs).filter(|(node, _)| **node != query.observer) {
            *belief = totals.add(*belief, query, node, &outages);
        }
    }
    let pair_minutes = (observers.len() * nodes.len().saturating_sub(1)) as f64 * run.load_ns as f64 / 60e9;
    let detected = totals.detections_ns.len() as f64 / f64::from(totals.crashes);
    let mistake_ms = mean(totals.corrections_ns.iter().map(|ns| *ns as f64 / 1e6));
    let accuracy =
        f64::from(totals.correct_responses) / f64::from(totals.correct_responses + totals.wrong_responses);
    let messages = run.messages_per(run.nodes.into(), |sent| sent.maintenance) / (run.load_ns as f64 / 1e9);
    vec![
        Metric::cost(
            "detection_ms",
            "detection time",
            MetricUnit::Milliseconds,
            quantile_ms(totals.detections_ns, 0.5),
        ),
        Metric::quality("detected", "crashes detected before the restart", MetricUnit::Fraction, detected),
        Metric::cost(
            "false_suspicions",
            "false suspicions per node pair per minute",
            MetricUnit::Count,
            f64::from(totals.mistakes) / pair_minutes,
        ),
        Metric::cost("mistake_ms", "mistake duration", MetricUnit::Milliseconds, mistake_ms),
        Metric::quality("query_accuracy", "query accuracy", MetricUnit::Fraction, accuracy),
        Metric::cost("messages_per_node", "messages per node", MetricUnit::PerSecond, messages),
    ]
}

impl Totals {
    /// Tallies what a response reports about a node, and returns the new belief.
    fn add(&mut self, before: Belief, query: &Query<'_>, node: &str, outages: &Outages) -> Belief {
        let now_ns = query.completed_ns;
        let is_trusted = query.trusts(node);
        if outages.may_be_down(node, now_ns, now_ns) {
            if !matches!(before, Belief::Right | Belief::Late) {
                return Belief::Absent;
            }
            let Some(kill) = outages.kill(node, now_ns) else { return Belief::Absent };
            self.crashes += u32::from(before == Belief::Right);
            if is_trusted {
                return Belief::Late;
            }
            self.detections_ns.push(now_ns - kill.start_ns);
            return Belief::Absent;
        }
        // A detector may notice a short crash only after the restart. That is no mistake.
        let has_restarted = || outages.may_be_down(node, now_ns.saturating_sub(query.within_ns), now_ns);
        let after = match before {
            _ if is_trusted => Belief::Right,
            Belief::Right if !has_restarted() => Belief::Mistaken(now_ns),
            Belief::Mistaken(_) => before,
            _ => return Belief::Absent,
        };
        match (before, after) {
            (Belief::Right, Belief::Mistaken(_)) => self.mistakes += 1,
            (Belief::Mistaken(since_ns), Belief::Right) => {
                self.corrections_ns.push(now_ns.saturating_sub(since_ns))
            }
            _ => {}
        }
        self.correct_responses += u32::from(is_trusted);
        self.wrong_responses += u32::from(!is_trusted);
        after
    }
}
