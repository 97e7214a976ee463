//! The metrics of a run by name. Every table, plot and export of several runs reads them through [`MetricKind`].

use ordalia_history::verdict::MetricDirection::{self, Higher, Lower, Neither};
use ordalia_history::verdict::MetricUnit::{
    self, BytesPerOperation, Count, Fraction, Microseconds, Milliseconds, PerOperation, PerSecond,
};
use serde::{Deserialize, Serialize};

use crate::metrics::statistics::{Interval, median, median_with_interval};
use crate::metrics::{FaultTransition, Metrics, Quantiles};

/// This many of a workload's metrics are headlines.
const WORKLOAD_HEADLINES: usize = 4;

/// A metric that runs may have.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MetricKind {
    /// The name of the metric, which ends with its unit: `ok_per_s`, `p99_us`, …
    pub metric: String,
    /// The title of the metric in tables and plots.
    pub title: String,
    /// The unit of the metric's values.
    pub unit: MetricUnit,
    /// Whether higher or lower values are better.
    pub better: MetricDirection,
    /// Whether summaries and conclusions are based on this metric.
    pub is_headline: bool,
}

impl MetricKind {
    /// Returns the metrics of these runs' workloads, followed by the general ones.
    ///
    /// At a fixed rate, the headline latency counts from the intended start. Latency from the invocation would omit the
    /// requests that queued during an outage.
    pub fn all<'a>(runs: impl IntoIterator<Item = &'a Metrics>) -> Vec<Self> {
        let mut kinds: Vec<Self> = Vec::new();
        let mut has_rate = false;
        let mut lacks_rate = false;
        for run in runs {
            for (position, own) in run.workload.iter().enumerate() {
                if kinds.iter().all(|kind| kind.metric != own.name) {
                    let is_headline = position < WORKLOAD_HEADLINES;
                    kinds.push(Self::new(&own.name, &own.title, own.unit, own.better, is_headline));
                }
            }
            has_rate |= run.latency.is_some_and(|latency| latency.intended.is_some());
            lacks_rate |= run.latency.is_some_and(|latency| latency.intended.is_none());
        }
        for GeneralMetric { name, title, unit, better, .. } in GENERAL {
            let is_headline = match name {
                "ok_per_s" | "availability" | "messages_per_op" => true,
                "intended_p50_us" | "intended_p99_us" => has_rate,
                "p50_us" | "p99_us" => lacks_rate || !has_rate,
                _ => false,
            };
            if kinds.iter().all(|kind| kind.metric != name) {
                kinds.push(Self::new(name, title, unit, better, is_headline));
            }
        }
        kinds
    }

    /// Creates a kind.
    pub fn new(
        name: &str,
        title: &str,
        unit: MetricUnit,
        better: MetricDirection,
        is_headline: bool,
    ) -> Self {
        Self { metric: name.to_owned(), title: title.to_owned(), unit, better, is_headline }
    }

    /// Returns whether a workload defines this metric.
    pub fn is_of_workload(&self) -> bool {
        GENERAL.iter().all(|general| general.name != self.metric)
    }

    /// Returns a run's value, unless it has none or [stopped early](Metrics::stopped_early).
    pub fn of(&self, run: &Metrics) -> Option<f64> {
        let value = match run.workload.iter().find(|own| own.name == self.metric) {
            Some(own) => own.value,
            None => (GENERAL.iter().find(|general| general.name == self.metric)?.of)(run)?,
        };
        (value.is_finite() && !run.stopped_early).then_some(value)
    }

    /// Summarizes the values of several runs.
    pub fn summarize<'a>(&self, runs: impl IntoIterator<Item = &'a Metrics>) -> MetricSummary {
        MetricSummary::new(runs.into_iter().filter_map(|run| self.of(run)))
    }
}

/// One metric of several runs. All fields but the count are `None` if no run has the metric.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MetricSummary {
    /// The number of runs that have the metric.
    pub runs: usize,
    /// The median.
    pub median: Option<f64>,
    /// The confidence interval of the median.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<Interval>,
    /// The smallest value.
    pub least: Option<f64>,
    /// The largest value.
    pub greatest: Option<f64>,
}

impl MetricSummary {
    /// Summarizes finite values.
    pub fn new(values: impl Iterator<Item = f64>) -> Self {
        let values: Vec<f64> = values.collect();
        let runs = values.len();
        let least = values.iter().copied().reduce(f64::min);
        let greatest = values.iter().copied().reduce(f64::max);
        let (median, interval) = median_with_interval(values).unzip();
        Self { runs, median, interval, least, greatest }
    }
}

struct GeneralMetric {
    name: &'static str,
    title: &'static str,
    unit: MetricUnit,
    better: MetricDirection,
    of: fn(&Metrics) -> Option<f64>,
}

const fn general(
    name: &'static str,
    title: &'static str,
    unit: MetricUnit,
    better: MetricDirection,
    of: fn(&Metrics) -> Option<f64>,
) -> GeneralMetric {
    GeneralMetric { name, title, unit, better, of }
}

fn latency(metrics: &Metrics, of: fn(&Quantiles) -> f64) -> Option<f64> {
    metrics.latency.map(|latency| of(&latency.invocation))
}

/// The median recovery time after all starts, or after all heals, of a run.
fn recovery(metrics: &Metrics, mark: FaultTransition) -> Option<f64> {
    let marks = metrics.after.iter().filter(|after| after.phase == mark);
    median(&marks.filter_map(|after| after.recovery_ms).collect::<Vec<_>>())
}

/// The metrics that every workload has, in the order of the tables.
const GENERAL: [GeneralMetric; 22] = [
    general("ok_per_s", "throughput", PerSecond, Higher, |run| Some(run.ok_per_s)),
    general("p50_us", "p50 latency", Microseconds, Lower, |run| latency(run, |quantiles| quantiles.p50_us)),
    general("p99_us", "p99 latency", Microseconds, Lower, |run| latency(run, |quantiles| quantiles.p99_us)),
    general("p999_us", "p99.9 latency", Microseconds, Lower, |run| {
        latency(run, |quantiles| quantiles.p999_us)
    }),
    general("max_us", "maximum latency", Microseconds, Lower, |run| {
        latency(run, |quantiles| quantiles.max_us)
    }),
    general("intended_p50_us", "p50 latency from the intended start", Microseconds, Lower, |run| {
        run.latency?.intended.map(|quantiles| quantiles.p50_us)
    }),
    general("intended_p99_us", "p99 latency from the intended start", Microseconds, Lower, |run| {
        run.latency?.intended.map(|quantiles| quantiles.p99_us)
    }),
    general("availability", "availability", Fraction, Higher, |run| Some(run.availability)),
    general("unavailable_ms", "total unavailability", Milliseconds, Lower, |run| {
        Some(run.unavailable_ms as f64)
    }),
    general("longest_outage_ms", "longest outage", Milliseconds, Lower, |run| {
        Some(run.longest_outage_ms as f64)
    }),
    general("recovery_start_ms", "recovery after a fault", Milliseconds, Lower, |run| {
        recovery(run, FaultTransition::Start)
    }),
    general("recovery_heal_ms", "recovery after a heal", Milliseconds, Lower, |run| {
        recovery(run, FaultTransition::Heal)
    }),
    general("recovery_ms", "slowest recovery", Milliseconds, Lower, |run| {
        run.after.iter().filter_map(|after| after.recovery_ms).max_by(f64::total_cmp)
    }),
    general("heal_ms", "recovery at the end", Milliseconds, Lower, |run| run.heal_ms.map(|ms| ms as f64)),
    general("messages_per_op", "messages per operation", PerOperation, Lower, |run| run.messages_per_op),
    general("bytes_per_op", "bytes per operation", BytesPerOperation, Lower, |run| run.bytes_per_op),
    general("fsyncs_per_op", "fsyncs per operation", PerOperation, Lower, |run| run.fsyncs_per_op),
    general("elections", "elections", Count, Neither, |run| run.elections.map(|number| number as f64)),
    general("response_rate", "operations with a response", Fraction, Higher, |run| Some(run.response_rate)),
    general("ok", "ok", Count, Higher, |run| Some(run.ok as f64)),
    general("fail", "fail", Count, Neither, |run| Some(run.fail as f64)),
    general("info", "info (unknown outcome)", Count, Lower, |run| Some(run.info as f64)),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::Latency;

    fn headline_latencies(intended: Option<Quantiles>) -> Vec<String> {
        let run = Metrics { latency: Some(Latency { intended, ..Latency::default() }), ..Metrics::default() };
        let headlines = MetricKind::all([&run]).into_iter().filter(|kind| kind.is_headline);
        headlines.filter(|kind| kind.unit == Microseconds).map(|kind| kind.metric).collect()
    }

    #[test]
    fn at_a_fixed_rate_the_headline_latency_counts_from_the_intended_start() {
        assert_eq!(headline_latencies(Some(Quantiles::default())), ["intended_p50_us", "intended_p99_us"]);
        assert_eq!(headline_latencies(None), ["p50_us", "p99_us"]);
    }

    #[test]
    fn a_run_that_stopped_early_has_no_performance() {
        let whole = Metrics { ok_per_s: 100.0, ..Metrics::default() };
        let stopped = Metrics { ok_per_s: 33_000.0, stopped_early: true, ..Metrics::default() };
        let throughput = MetricKind::all([]).remove(0).summarize([&whole, &stopped]);
        assert_eq!((throughput.runs, throughput.greatest), (1, Some(100.0)));
    }
}
