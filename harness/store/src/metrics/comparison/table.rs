//! The rows of the table.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::{MetricDirection, MetricUnit};
use serde::{Deserialize, Serialize};

use super::ComparedRun;
use super::difference::{Design, Difference};
use crate::metrics::statistics::median;
use crate::metrics::{FaultImpact, FaultTransition, MetricKind, MetricSummary, Metrics};

/// The probability that any headline metric is wrongly found to differ.
const ERROR_RATE: f64 = 0.05;

/// One metric of all sides.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MetricRow {
    /// The name of the metric: `ok_per_s`, `unavailable_ms/kill/start`, …
    pub metric: String,
    /// The title of the metric in tables and plots.
    pub title: String,
    /// The unit of the metric's values.
    pub unit: MetricUnit,
    /// Whether higher or lower values are better.
    pub better: MetricDirection,
    /// Whether the conclusion is based on this metric.
    pub is_headline: bool,
    /// The summary of each side's runs, in the order of the sides.
    pub sides: Vec<MetricSummary>,
    /// The difference between each remaining side and the first, in side order.
    pub differences: Vec<Difference>,
}

/// The runs of a comparison, and how its differences are decided.
struct Table<'a> {
    sides: usize,
    runs: &'a [ComparedRun],
    design: Design,
    /// The error rate of one decision.
    error_rate: f64,
}

/// The rows of whole runs, and those after faults.
pub(super) fn rows(sides: usize, runs: &[ComparedRun], design: Design) -> (Vec<MetricRow>, Vec<MetricRow>) {
    let kinds = MetricKind::all(runs.iter().map(|run| &run.metrics));
    // The error rate is divided among all headline differences (Bonferroni).
    let decisions = kinds.iter().filter(|kind| kind.is_headline).count() * sides.saturating_sub(1).max(1);
    let table = Table { sides, runs, design, error_rate: ERROR_RATE / decisions as f64 };
    let whole = kinds.iter().map(|kind| table.row(kind.clone(), |metrics| kind.of(metrics)));

    let impacts = runs.iter().flat_map(|run| &run.metrics.after);
    let events = BTreeSet::from_iter(impacts.map(|after| (after.kind.as_str(), after.phase)));
    let after = events.into_iter().flat_map(|(kind, phase)| table.rows_after(kind, phase));
    (whole.collect(), after.collect())
}

impl Table<'_> {
    /// The two rows for the time after one kind of fault, or after its heals.
    fn rows_after(&self, fault: &str, phase: FaultTransition) -> [MetricRow; 2] {
        let (name, word) = match phase {
            FaultTransition::Start => ("start", "after injection"),
            FaultTransition::Heal => ("heal", "after healing"),
        };
        let of = |metrics: &Metrics, value: fn(&FaultImpact) -> Option<f64>| {
            let impacts = metrics.after.iter().filter(|after| after.kind == fault && after.phase == phase);
            impacts.filter_map(value).collect::<Vec<f64>>()
        };
        let kind = |metric: &str, title: &str| {
            let metric = format!("{metric}/{fault}/{name}");
            let title = format!("{fault}: {title} {word}");
            MetricKind::new(&metric, &title, MetricUnit::Milliseconds, MetricDirection::Lower, false)
        };
        let unavailable = |metrics: &Metrics| {
            let times_ms = of(metrics, |after| Some(after.unavailable_ms));
            (!times_ms.is_empty()).then(|| times_ms.iter().sum::<f64>() / times_ms.len() as f64)
        };
        [
            self.row(kind("unavailable_ms", "unavailable"), unavailable),
            self.row(kind("recovery_ms", "recovery"), |metrics| {
                median(&of(metrics, |after| after.recovery_ms))
            }),
        ]
    }

    fn row(&self, kind: MetricKind, of: impl Fn(&Metrics) -> Option<f64>) -> MetricRow {
        let mut by_side = vec![BTreeMap::new(); self.sides];
        for run in self.runs.iter().filter(|run| !run.metrics.stopped_early) {
            by_side[run.side].extend(of(&run.metrics).map(|value| (run.seed, value)));
        }
        let MetricKind { metric, title, unit, better, is_headline } = kind;
        let difference = |other: &BTreeMap<u64, f64>| {
            let pairs = by_side[0].iter().filter_map(|(seed, value)| Some((*value, *other.get(seed)?)));
            Difference::new(&Vec::from_iter(pairs), unit, self.design, self.error_rate)
        };
        MetricRow {
            differences: by_side.iter().skip(1).map(difference).collect(),
            sides: by_side.iter().map(|values| MetricSummary::new(values.values().copied())).collect(),
            metric,
            title,
            unit,
            better,
            is_headline,
        }
    }
}
