//! The rows of the table.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::{Metric, MetricDirection};
use serde::{Deserialize, Serialize};

use super::MetricUnit;
use super::alike::ComparisonInput;
use super::difference::Difference;
use crate::metrics::faults::FaultTransition;
use crate::metrics::statistics::median;
use crate::metrics::{FaultImpact, Metrics, Quantiles};

/// The general metrics on which the conclusion of a comparison is based.
const HEADLINES: [&str; 5] = ["ok_per_s", "p50_us", "p99_us", "availability", "messages_per_op"];
/// The conclusion also uses this many of the workload's own metrics.
const WORKLOAD_HEADLINES: usize = 2;
/// The probability that any interval of a headline metric misses its true value.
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

/// A summary of the runs of one side.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MetricSummary {
    /// The number of runs that have the metric.
    pub runs: usize,
    /// The median. `None` if no run has the metric.
    pub median: Option<f64>,
    /// The smallest value. `None` if no run has the metric.
    pub least: Option<f64>,
    /// The largest value. `None` if no run has the metric.
    pub greatest: Option<f64>,
}

impl MetricSummary {
    pub(crate) fn new(values: impl Iterator<Item = f64>) -> Self {
        let values: Vec<f64> = values.collect();
        Self {
            runs: values.len(),
            median: median(&values),
            least: values.iter().copied().reduce(f64::min),
            greatest: values.iter().copied().reduce(f64::max),
        }
    }
}

/// A metric with a row in the comparison.
#[derive(Clone, Copy, Debug)]
pub struct MetricInfo {
    /// The name of the metric in `compare.json`.
    pub name: &'static str,
    /// The title of the metric in tables and plots.
    pub title: &'static str,
    /// The unit of the metric's values.
    pub unit: MetricUnit,
    /// Whether higher or lower values of the metric are better.
    pub better: MetricDirection,
    /// The metric of a run; `None` if the run has none.
    pub of: fn(&Metrics) -> Option<f64>,
}

const fn info(
    name: &'static str,
    title: &'static str,
    unit: MetricUnit,
    better: MetricDirection,
    of: fn(&Metrics) -> Option<f64>,
) -> MetricInfo {
    MetricInfo { name, title, unit, better, of }
}

fn latency(metrics: &Metrics, of: fn(&Quantiles) -> f64) -> Option<f64> {
    metrics.latency.map(|latency| of(&latency.invocation))
}

/// The median recovery time after all starts, or after all heals, of a run.
fn recovery(metrics: &Metrics, mark: FaultTransition) -> Option<f64> {
    let marks = metrics.after.iter().filter(|after| after.phase == mark);
    median(&marks.filter_map(|after| after.recovery_ms).collect::<Vec<_>>())
}

use MetricDirection::{Higher, Lower, Neither};
use MetricUnit::{BytesPerOperation, Count, Fraction, Microseconds, Milliseconds, PerOperation, PerSecond};

/// The metrics of a run as a whole, in the order of the table.
pub const METRICS: [MetricInfo; 20] = [
    info("ok_per_s", "throughput", PerSecond, Higher, |run| Some(run.ok_per_s)),
    info("p50_us", "p50 latency", Microseconds, Lower, |run| latency(run, |quantiles| quantiles.p50_us)),
    info("p99_us", "p99 latency", Microseconds, Lower, |run| latency(run, |quantiles| quantiles.p99_us)),
    info("p999_us", "p99.9 latency", Microseconds, Lower, |run| latency(run, |quantiles| quantiles.p999_us)),
    info("max_us", "maximum latency", Microseconds, Lower, |run| latency(run, |quantiles| quantiles.max_us)),
    info("intended_p99_us", "p99 latency from the intended start", Microseconds, Lower, |run| {
        run.latency?.intended.map(|quantiles| quantiles.p99_us)
    }),
    info("availability", "availability", Fraction, Higher, |run| Some(run.availability)),
    info("unavailable_ms", "total unavailability", Milliseconds, Lower, |run| {
        Some(run.unavailable_ms as f64)
    }),
    info("longest_outage_ms", "longest outage", Milliseconds, Lower, |run| {
        Some(run.longest_outage_ms as f64)
    }),
    info("recovery_start_ms", "recovery after a fault", Milliseconds, Lower, |run| {
        recovery(run, FaultTransition::Start)
    }),
    info("recovery_heal_ms", "recovery after a heal", Milliseconds, Lower, |run| {
        recovery(run, FaultTransition::Heal)
    }),
    info("heal_ms", "recovery at the end", Milliseconds, Lower, |run| run.heal_ms.map(|ms| ms as f64)),
    info("messages_per_op", "messages per operation", PerOperation, Lower, |run| run.messages_per_op),
    info("bytes_per_op", "bytes per operation", BytesPerOperation, Lower, |run| run.bytes_per_op),
    info("fsyncs_per_op", "fsyncs per operation", PerOperation, Lower, |run| run.fsyncs_per_op),
    info("elections", "elections", Count, Neither, |run| run.elections.map(|number| number as f64)),
    info("response_rate", "operations with a response", Fraction, Higher, |run| Some(run.response_rate)),
    info("ok", "ok", Count, Higher, |run| Some(run.ok as f64)),
    info("fail", "fail", Count, Neither, |run| Some(run.fail as f64)),
    info("info", "info (unknown outcome)", Count, Lower, |run| Some(run.info as f64)),
];

/// The rows of whole runs, and those after faults.
pub(super) fn rows(sides: usize, entries: &[ComparisonInput]) -> (Vec<MetricRow>, Vec<MetricRow>) {
    let whole = METRICS.iter().map(|metric| {
        let head = (metric.name.to_owned(), metric.title.to_owned(), metric.unit, metric.better);
        row(sides, entries, head, |entry| (metric.of)(&entry.metrics))
    });
    let kinds: BTreeSet<(&str, FaultTransition)> = entries
        .iter()
        .flat_map(|entry| entry.metrics.after.iter().map(|after| (after.kind.as_str(), after.phase)))
        .collect();
    let after = kinds.into_iter().flat_map(|(kind, mark)| after_rows(sides, entries, kind, mark));
    (workload_rows(sides, entries).into_iter().chain(whole).collect(), after.collect())
}

/// The rows of the metrics that the checkers have measured.
fn workload_rows(sides: usize, entries: &[ComparisonInput]) -> Vec<MetricRow> {
    let mut seen = BTreeSet::new();
    let metrics =
        entries.iter().flat_map(|entry| &entry.verdict.metrics).filter(|metric| seen.insert(&metric.name));
    let of_metric = |Metric { name, title, unit, better, .. }: &Metric| {
        let value =
            |entry: &ComparisonInput| Some(entry.verdict.metrics.iter().find(|own| own.name == *name)?.value);
        row(sides, entries, (name.clone(), title.clone(), *unit, *better), value)
    };
    let mut rows = Vec::from_iter(metrics.map(of_metric));
    for row in rows.iter_mut().take(WORKLOAD_HEADLINES) {
        row.is_headline = true;
    }
    rows
}

/// The two rows for the time after one kind of fault, or after its heals.
fn after_rows(
    sides: usize,
    entries: &[ComparisonInput],
    kind: &str,
    mark: FaultTransition,
) -> [MetricRow; 2] {
    let (name, word) = match mark {
        FaultTransition::Start => ("start", "after injection"),
        FaultTransition::Heal => ("heal", "after healing"),
    };
    let of = |entry: &ComparisonInput, value: fn(&FaultImpact) -> Option<f64>| {
        let marks = entry.metrics.after.iter().filter(|after| after.kind == kind && after.phase == mark);
        marks.filter_map(value).collect::<Vec<f64>>()
    };
    let head = |metric: &str, title: &str| {
        (format!("{metric}/{kind}/{name}"), format!("{kind}: {title} {word}"), Milliseconds, Lower)
    };
    let unavailable = |entry: &ComparisonInput| {
        let times_ms = of(entry, |after| Some(after.unavailable_ms));
        (!times_ms.is_empty()).then(|| times_ms.iter().sum::<f64>() / times_ms.len() as f64)
    };
    [
        row(sides, entries, head("unavailable_ms", "unavailable"), unavailable),
        row(sides, entries, head("recovery_ms", "recovery"), |entry| {
            median(&of(entry, |after| after.recovery_ms))
        }),
    ]
}

fn row(
    sides: usize,
    entries: &[ComparisonInput],
    (metric, title, unit, better): (String, String, MetricUnit, MetricDirection),
    of: impl Fn(&ComparisonInput) -> Option<f64>,
) -> MetricRow {
    let by_side: Vec<BTreeMap<u64, f64>> = (0..sides)
        .map(|side| {
            let own = entries.iter().filter(|entry| entry.side == side);
            own.filter_map(|entry| Some((entry.info.seed, of(entry)?))).collect()
        })
        .collect();
    // The error rate is divided among all headline differences (Bonferroni).
    let error_rate =
        ERROR_RATE / ((HEADLINES.len() + WORKLOAD_HEADLINES) * sides.saturating_sub(1).max(1)) as f64;
    let difference = |other: &BTreeMap<u64, f64>| {
        let first = by_side.first().into_iter().flatten();
        let pairs = first.filter_map(|(seed, value)| Some((*value, *other.get(seed)?)));
        Difference::new(&pairs.collect::<Vec<_>>(), unit, error_rate)
    };
    MetricRow {
        is_headline: HEADLINES.contains(&metric.as_str()),
        differences: by_side.iter().skip(1).map(difference).collect(),
        sides: by_side.iter().map(|values| MetricSummary::new(values.values().copied())).collect(),
        metric,
        title,
        unit,
        better,
    }
}
